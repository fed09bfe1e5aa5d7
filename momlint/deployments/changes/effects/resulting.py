"""Collects what the running system keeps from the base, so that the readers can build the resulting state.

The readers get it through `momlint.source.workspace.Workspace.kept`: the whole body of each resource whose edit is
refused, and for each broker the definitions that an import leaves unchanged. An old value is located in the base's
file.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.base.old_files import is_old, old_name
from momlint.deployments.changes.effects.deployed import DeployedResource, ImportingBroker
from momlint.deployments.changes.effects.records import Change
from momlint.readers.formats.model import Project
from momlint.readers.products.managed import ImportedObject, value_at
from momlint.source.json_values import JsonTable
from momlint.source.origin import Sourced
from momlint.source.values import Scalar, Table, Value, overlaid, walk


class KeptObject(NamedTuple):
    """An object that differs from the new files."""

    #: A noun phrase, such as "the shovel `to-hub`".
    title: str
    at: Scalar
    body: Table
    #: The key of its resource or broker. It starts with the main file of the project.
    key: tuple[str, ...]
    change: Change | None
    #: The section of a definitions file. It is empty for a resource.
    section: str = ""

    @property
    def project(self) -> str:
        """Return the main file of its project."""
        return self.key[0]

    @property
    def lines(self) -> set[tuple[str, int]]:
        """Return the file and line of each of its values."""
        return {(value.source.file, value.span.start.line) for _, value in walk(self.body)}


@dataclass
class ResultingState:
    """The differences between the new files and the system that applying them leaves."""

    objects: list[KeptObject] = field(default_factory=list)

    @property
    def kept(self) -> dict[tuple[str, ...], Table]:
        """Return the values for the readers."""
        tables = {kept.key: Table() if kept.section else kept.body for kept in self.objects}
        for kept in self.objects:
            if not kept.section:
                continue
            if isinstance(entries := tables[kept.key].get(kept.section), list):
                entries.append(kept.body)
            else:
                tables[kept.key].put(kept.at.with_value(kept.section), [kept.body])
        return tables

    def limited_to(self, addresses: Collection[str]) -> ResultingState:
        """Return the state if someone applies by hand every change whose address is not in `addresses`."""
        return ResultingState(
            [kept for kept in self.objects if not kept.change or kept.change.old.address in addresses]
        )

    def restore(self, change: Change, old: DeployedResource, new: DeployedResource) -> None:
        """Undo a refused edit of a resource."""
        body = new.facts.resource.body
        for edit in change.edits:
            part = new.facts.refused_parts.get(edit.field.partition(".")[0])
            path = f"spec.{part}" if part else "spec"
            value = _restored(value_at(old.facts.resource.body, path), value_at(body, path), old.projects[0])
            body = _with_value(body, path.split("."), value, new.facts.resource.name)
        old_values = (value for _, value in walk(body) if is_old(value.source.file))
        at = next(old_values, None) or _in_base(old.facts.resource.name, old.projects[0])
        title = f"the {change.old.kind} `{old.facts.resource.name.value}`"
        for project in new.projects:
            self.objects.append(KeptObject(title, at, body, new.facts.resource.key_in(project), change))

    def keep(
        self,
        old: ImportedObject,
        new: ImportedObject | None,
        *,
        source: Project,
        broker: ImportingBroker,
        change: Change | None,
    ) -> None:
        """Add an entry of the base's project `source` to a broker, in place of `new`."""
        at = _in_base(old.at, source)
        restored = _restored(old.entry, new.entry if new else None, source)
        assert isinstance(restored, Table)
        entry = JsonTable((restored.at[key], value) for key, value in restored.items())
        entry.whole = new.at if new else at
        noun = old.kind.rpartition(".")[2] or old.section.removesuffix("s").replace("_", " ")
        self.objects.append(
            KeptObject(f"the {noun} `{old.name}`", at, body=entry, key=broker.key, change=change, section=old.section)
        )


def _restored(old: Value, new: Value, project: Project) -> Value:
    """Return a copy of `old`. The parts that `new` shares keep their new locations, so their findings do not move."""
    if isinstance(old, Scalar):
        return new if isinstance(new, Scalar) and new.value == old.value else _in_base(old, project)
    if isinstance(old, Table):
        current = new if isinstance(new, Table) else Table()
        return Table(
            (current.at.get(key) or _in_base(old.at[key], project), _restored(value, current.get(key), project))
            for key, value in old.items()
        )
    if isinstance(old, list):
        items = dict(enumerate(new)) if isinstance(new, list) else {}
        return [_restored(item, items.get(number), project) for number, item in enumerate(old)]
    return None


def _in_base(value: Scalar, project: Project) -> Scalar:
    """Locate a value in the base's version of the file that the user edits."""
    file, text, span = value.source.file, value.source.text, value.span
    while file in project.origins:
        origin = project.origins[file]
        file, span = origin.locate(span)
        text = origin.texts[file]
    return Scalar.of(Sourced(value.value, old_name(file), text, span))._replace(raw=None, plain=value.plain)


def _with_value(table: Table, path: Sequence[str], value: Value, at: Scalar) -> Table:
    """Copy a mapping with another value at a path. None removes the key, and `at` locates a new key."""
    key, *rest = path
    if rest:
        child = table.get(key)
        value = _with_value(child if isinstance(child, Table) else Table(), rest, value, at)
    result = overlaid(table)
    result.put(table.at.get(key) or at.with_value(key), value)
    if value is None:
        del result[key], result.at[key]
    return result

"""Prepares a topology for export: expands it to the long form, and removes its secrets.

`long_form` merges the includes and expands the short forms, for ``render --to yaml``.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from pydantic import BaseModel

from momlint.base.errors import UsageError
from momlint.findings import Place, Severity
from momlint.findings.masking import mask
from momlint.model.topology.files import directory, is_address, join
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.sections.selector_text import ATTRIBUTE, LinksBetween, PartOfCluster, as_compound, items_of
from momlint.model.topology.spellings import SCENARIO_KEYS, SECTION_OF_BROKER_KEY
from momlint.model.topology.validation.validate import Path, ValidatedDocument

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


#: The sections whose values have one line for each entry too.
_NESTED = ("routing", "failures", "pubsub", "simulation")


def long_form(loaded: LoadedTopology, quote: Callable[[str], str]) -> str:
    """Return the YAML of a topology file. `quote` formats a name as YAML.

    Raise `UsageError` if the result would not check like its source.
    """
    file = loaded.source.file
    documents = [
        (number, checked)
        for number, checked in enumerate(loaded.checked)
        if checked.model is not None and loaded.documents[number][0].file not in loaded.kinds
    ]
    if file in loaded.kinds or any(checked.model and checked.model.deployment for _, checked in documents):
        raise UsageError(f"{file}: --to yaml expands a topology file without `deployment`; use `momlint import`")
    errors = [problem for problem in loaded.problems if problem.severity is not Severity.WARNING]
    if loaded.source.problems or any(problem.code.startswith("MOM1") for problem in errors):
        raise UsageError(f"{file}: the file has errors, so its expansion would be incomplete; run `momlint check`")
    root = _Line(Place(0, ()))
    for number, checked in documents:
        _merge(root, _plain_document(loaded, number, checked), checked, Place(number, ()))
    return "".join(f"{line}\n" for line in _lines(loaded, root, "", quote))


def masked_topology(topology: Topology) -> Topology:
    """Return a topology without secrets in its texts.

    Masking the export instead would be too late, because a model makes identifiers of the names.
    """
    brokers = []
    for broker, name in zip(topology.brokers, masked_names(broker.id for broker in topology.brokers), strict=True):
        address, site = broker.address and mask(broker.address), broker.site and mask(broker.site)
        brokers.append(replace(broker, id=name, address=address, site=site, zone=broker.zone and mask(broker.zone)))
    links = zip(topology.links, masked_names(link.id for link in topology.links), strict=True)
    topics = zip(topology.topics, masked_names(topic.name for topic in topology.topics), strict=True)
    colours = zip(topology.colours, masked_names(colour.name for colour in topology.colours), strict=True)
    return replace(
        topology,
        name=mask(topology.name),
        brokers=tuple(brokers),
        links=tuple(link if link.id == name else replace(link, id=name) for link, name in links),
        topics=tuple(replace(topic, name=name) for topic, name in topics),
        colours=tuple(replace(colour, name=name) for colour, name in colours),
        specs=tuple(replace(spec, name=spec.name and mask(spec.name), text=mask(spec.text)) for spec in topology.specs),
    )


class _Line:
    """A value that is written on one line, or a collection of `children` with a line for each."""

    def __init__(self, place: Place, value: Any = None) -> None:
        self.place = place
        self.value = value
        self.children: dict[str | int, _Line] = {}


def _plain(value: Any) -> Any:
    """Convert a validated value to dictionaries and lists, with only the keys that are set."""
    if isinstance(value, LinksBetween):
        return {"between": [list(items_of(end)) for end in value.ends]}
    if isinstance(value, PartOfCluster):
        return _written_selector(value.selector)
    if isinstance(value, BaseModel):
        plain = {}
        for name, field in type(value).model_fields.items():
            item = getattr(value, name)
            # An expansion leaves the default in a key that it has replaced, such as `for_each`. It may also add a key.
            is_added = field.default is None and item is not None
            if is_added or (name in value.model_fields_set and not (item is None and field.default is None)):
                plain[field.alias or name] = _plain(item)
        return plain
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    return [_plain(item) for item in value] if isinstance(value, list) else value


def _written_selector(selector: str) -> Any:
    """Convert a selector back to the text or mapping of the file format."""
    compound = as_compound(selector)
    if compound is None and not ATTRIBUTE.fullmatch(selector):
        return selector
    written: dict[str, Any] = {}
    selector_parts = compound.parts if compound else (selector,)
    for part in selector_parts:
        attribute = ATTRIBUTE.fullmatch(part)
        written[attribute[1] if attribute else "name"] = attribute[2] if attribute else part
    if compound and compound.excepted:
        written["except"] = [*map(_written_selector, compound.excepted)]
    return written


def _plain_document(loaded: LoadedTopology, number: int, checked: ValidatedDocument) -> dict[str, Any]:
    """Return one document in the long form, with its paths relative to the main file."""
    plain: dict[str, Any] = _plain(checked.model)
    plain.pop("include", None)
    if loaded.origins.members and "brokers" in plain:
        plain["brokers"] = _with_members(loaded, number, plain["brokers"])
    paths = [(entry, "file") for entry in plain.get("ignore", ())]
    for broker in filter(None, plain.get("brokers", {}).values()):
        paths.append((broker, "config"))
        for key in SECTION_OF_BROKER_KEY:
            broker.pop(key, None)
    failures = plain.get("failures", {})
    paths.append((failures.get("recovery", {}), "file"))
    folder = directory(loaded.documents[number][0].file)
    for entry, key in paths:
        if number and isinstance(entry.get(key), str) and not is_address(entry[key]):
            entry[key] = posixpath.relpath(join(folder, entry[key]), directory(loaded.source.file) or ".")
    return plain


def _with_members(loaded: LoadedTopology, document: int, brokers: dict[str, Any]) -> dict[str, Any]:
    """Replace each cluster among the brokers of a document with the members that this document declares."""
    clusters = loaded.origins.members
    unfolded = {}
    for name in dict.fromkeys((*brokers, *clusters)):
        if name not in clusters:
            unfolded[name] = brokers[name]
        for member in clusters.get(name, ()):
            if member.place.document == document:
                unfolded[member.name] = _plain(member.entry)
    return unfolded


def _merge(line: _Line, value: Any, checked: ValidatedDocument, place: Place) -> None:
    """Add a value of one document to the line at the same path."""
    if not value or not _has_lines(place.path, value):
        line.value = line.value or value
    elif isinstance(value, dict):
        for key, item in value.items():
            item_place = Place(place.document, (*place.path, key))
            name = "colours" if place.path == ("failures",) and key in SCENARIO_KEYS else key
            _merge(line.children.setdefault(name, _Line(item_place)), item, checked, item_place)
    else:
        for index, item in zip(checked.kept.get(place.path, range(len(value))), value, strict=True):
            item_place = Place(place.document, (*place.path, index))
            # The matches of one selector share a place.
            line.children[len(line.children)] = _Line(item_place, item)


def _has_lines(path: Path, value: object) -> bool:
    """Return whether each entry of a value gets a line of its own."""
    if len(path) < 2:
        return isinstance(value, dict | list)
    is_table = len(path) == 3 and path[1] in ("tables", "recovery")
    is_subsection = len(path) == 2 and path[1] not in ("tolerate", "guard")
    return path[0] in _NESTED and (is_table or is_subsection) and isinstance(value, dict | list)


def _lines(loaded: LoadedTopology, parent: _Line, indent: str, quote: Callable[[str], str]) -> Iterator[str]:
    for key, line in parent.children.items():
        start = f"{quote(key)}:" if isinstance(key, str) else "-"
        value = "" if line.children or line.value is None else f" {_flow(line.value, quote)}"
        yield f"{indent}{start}{value}{_suppression(loaded, line)}"
        yield from _lines(loaded, line, f"{indent}  ", quote)


def _suppression(loaded: LoadedTopology, line: _Line) -> str:
    """Return a comment with the suppressions of the source lines from which a line comes."""
    suppressions = loaded.source_of(line.place).suppressions
    if not suppressions:
        return ""
    _, span, _ = loaded.locate_entry(line.place)
    last = span.start.line if line.children else span.end.line
    codes = [code for comment in suppressions if span.start.line <= comment.target <= last for code in comment.codes]
    return f"  # momlint: ignore[{', '.join(dict.fromkeys(codes))}]" if codes else ""


def _flow(value: Any, quote: Callable[[str], str]) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{quote(key)}: {_flow(item, quote)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(_flow(item, quote) for item in value)}]"
    if isinstance(value, str):
        return quote(value)
    if value is None:
        return "null"
    return str(value).lower().removesuffix(".0")


def masked_names(names: Iterable[str]) -> list[str]:
    """Mask distinct names. Those that differ only in a secret get a number, so that they stay distinct."""
    originals = [*names]
    taken = set(originals)
    results = []
    for name in originals:
        result = masked = mask(name)
        number = 1
        while result != name and result in taken:
            number += 1
            result = f"{masked} #{number}"
        taken.add(result)
        results.append(result)
    return results

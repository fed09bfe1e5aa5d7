"""Looks up the edits of an object in ``table.toml``, which says what each edit does to each kind of object.

`edits_by_effect` compares the fields of two revisions of one object.
"""

from __future__ import annotations

import enum
import math
import pkgutil
import re
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cache
from typing import Any, Literal, NamedTuple

from momlint.base.versions import parse_version
from momlint.deployments.changes.effects.records import ChangeEffect, FieldEdit, FieldValue, ManagedObject
from momlint.source.placeholders import unknown_names

#: Matches a version or an image such as ``rabbitmq:4.2.1-management``, without a digest.
_VERSION = re.compile(r"(?P<series>(?:.*:v?)?[0-9]+\.[0-9]+)(?:\.[0-9]+)?(?P<variant>-.*)?")


def edits_by_effect(old: ManagedObject, new: ManagedObject) -> dict[ChangeEffect, tuple[FieldEdit, ...]]:
    """Return every edit under its effect. One that the table does not decide is unchecked."""
    result: dict[ChangeEffect, tuple[FieldEdit, ...]] = {}
    for field in dict.fromkeys((*new.fields, *old.fields)):
        before, after = _decided(value_of(old, field), value_of(new, field))
        if before.value != after.value or (after.value is None and before.expression != after.expression):
            effect, edit = _judged(FieldEdit(field, before, after), new)
            result[effect] = (*result.get(effect, ()), edit)
    return result


def _judged(edit: FieldEdit, managed: ManagedObject) -> tuple[ChangeEffect, FieldEdit]:
    kind, field = kinds()[managed.kind], edit.field
    is_removed = field not in managed.fields and edit.new.value is not None
    if _is_ignored(managed, field) or (is_removed and matches_any(field, kind.sticky)):
        return ChangeEffect.HARMLESS, edit
    covering = [row for row in kind.rows if row.covers(field, managed.traits)]
    if edit.old.value is None or edit.new.value is None:
        holds_others = any(pattern.startswith(f"{field}.") for row in kind.rows for pattern in row.fields)
        if covering or holds_others:
            return ChangeEffect.UNCHECKED, edit._replace(needs_value=True)
    else:
        for row in covering:
            has_values = all(value_of(managed, other).value in values for other, values in row.where.items())
            if has_values and row.matches(edit.old.value, edit.new.value):
                return row.effect, edit._replace(remedy=row.remedy, actor=row.actor, fails=row.fails)
    return ChangeEffect.HARMLESS if kind.is_harmless(field) else ChangeEffect.UNCHECKED, edit


def _decided(old: FieldValue, new: FieldValue) -> tuple[FieldValue, FieldValue]:
    """Compare templates as text if they have the same placeholders, as ``${Stage}-a`` and ``${Stage}-b`` do."""
    if old.is_template and new.is_template and unknown_names(old.written) == unknown_names(new.written):
        return replace(old, value=old.written), replace(new, value=new.written)
    if old.is_template and new.value == "":
        return replace(old, value=old.written), new
    if new.is_template and old.value == "":
        return old, replace(new, value=new.written)
    return old, new


def value_of(managed: ManagedObject, field: str) -> FieldValue:
    """Return a field or its default. Every key of an unknown map is unknown."""
    stated = managed.fields.get(field)
    if stated is not None and stated.value != "":
        return stated
    for name, outer in managed.fields.items():
        if outer.value is None and field.startswith(f"{name}."):
            return outer
    defaults = (value for pattern, value in kinds()[managed.kind].defaults.items() if matches_any(field, [pattern]))
    return FieldValue(next(defaults, ""), stated.at if stated else None)


def name_of(managed: ManagedObject) -> str:
    """Return the name, or the expression of an unknown name. It is empty if neither exists."""
    return managed.name or value_of(managed, kinds()[managed.kind].name_field).expression


def _is_ignored(managed: ManagedObject, field: str) -> bool:
    """Return whether the tool leaves a field of an existing object as it is."""
    return any(name in ("*", field) or field.startswith(f"{name}.") for name in managed.ignored_fields)


def matches_any(field: str, patterns: Sequence[str]) -> bool:
    """Return whether the name of a field matches one of some shell patterns."""
    return any(fnmatchcase(field, pattern) for pattern in patterns)


class DeployingTool(enum.StrEnum):
    """What applies the files. It decides what happens to an object whose address is gone."""

    TERRAFORM = "terraform"
    KUBERNETES = "kubernetes"
    IMPORT = "import"
    CLOUDFORMATION = "cloudformation"
    #: Compose, or anything else that starts a broker and leaves its volumes when it goes.
    RUNTIME = "runtime"


class EffectRow(NamedTuple):
    """The effect of editing a field that matches one of the patterns in `fields`. The other keys narrow the row."""

    fields: Sequence[str]
    effect: ChangeEffect
    remedy: str = ""
    #: Who refuses the edit, if that is not the actor of the kind.
    actor: str = ""
    #: Whether an unsupported edit is an error, and not a warning.
    fails: bool = False
    #: ``older`` and ``newer`` compare versions. ``patch`` selects two that differ only in their third number.
    #: ``wider`` and ``disjoint`` compare lists.
    when: Literal["changed", "lower", "higher", "older", "newer", "patch", "wider", "disjoint"] = "changed"
    #: The values that count as higher than any number.
    unlimited: Sequence[str] = ()
    #: The values that the field must have, or must not have. An empty string means that it is not set.
    old: Sequence[str] = ()
    new: Sequence[str] = ()
    unless_old: Sequence[str] = ()
    unless_new: Sequence[str] = ()
    trait: str = ""
    unless_trait: str = ""
    #: The values that other fields of the object must have.
    where: Mapping[str, Sequence[str]] = {}
    #: Whether the row covers only the addition of an argument that a policy can set instead.
    policy_keys: bool = False

    def covers(self, field: str, traits: frozenset[str]) -> bool:
        """Return whether the row is about a field of an object with these traits."""
        if (self.trait and self.trait not in traits) or self.unless_trait in traits:
            return False
        if self.policy_keys and field.rpartition(".")[2] not in _document()["shared"]["policy_keys"]:
            return False
        return matches_any(field, self.fields)

    def matches(self, old: str, new: str) -> bool:
        """Return whether the row applies to two different values."""
        if old in self.unless_old or new in self.unless_new or (self.policy_keys and old):
            return False
        if (self.old and old not in self.old) or (self.new and new not in self.new):
            return False
        if self.when == "lower":
            return self._number(new) < self._number(old)
        if self.when == "higher":
            return self._number(new) > self._number(old)
        if self.when in ("older", "newer"):
            lower, higher = (new, old) if self.when == "older" else (old, new)
            return not parse_version(lower, "").at_least(*parse_version(higher, "").numbers)
        if self.when in ("wider", "disjoint"):
            old_items, new_items = set(old.split(", ")), set(new.split(", "))
            return old_items < new_items if self.when == "wider" else old_items.isdisjoint(new_items)
        if self.when == "patch":
            before, after = (_VERSION.fullmatch(value.partition("@")[0]) for value in (old, new))
            return before is not None and after is not None and before.groups() == after.groups()
        return True

    def _number(self, value: str) -> float:
        """Convert a value. One that is no number is neither lower nor higher than any other."""
        try:
            return math.inf if value in self.unlimited else float(value)
        except ValueError:
            return math.nan


class Dependant(NamedTuple):
    """The objects of some `kinds` that name another one in `field`, and that have the values in `where`."""

    kinds: Sequence[str]
    field: str
    where: Mapping[str, str] = {}


class ObjectKind(NamedTuple):
    """A section of the table. With the key ``like``, it extends another section, and its own rows come first.

    The key ``respelt`` renames the fields of that other section. It maps regular expressions to their replacements.
    """

    noun: str
    tool: DeployingTool
    rows: Sequence[EffectRow] = ()
    #: The fields whose edits lose nothing if no row matches. Each pattern also covers the fields below it.
    harmless: Sequence[str] = ()
    dependants: Sequence[Dependant] = ()
    name_field: str = "name"
    defaults: Mapping[str, str] = {}
    #: Who refuses an edit.
    actor: str = "the broker"
    #: Whether the object holds messages, and whether it forwards them.
    is_store: bool = False
    is_route: bool = False
    #: Whether it is a broker, a part of a cluster or a volume, and so holds other stores.
    is_broker: bool = False
    #: Whether the broker refuses to create it twice. Of two resources with one name, only one then has the object.
    is_created_once: bool = False
    #: The setting that makes the object outlive its Kubernetes resource.
    retain: str = ""
    #: The field that makes a deletion fail if it was true in the base.
    protection: str = ""
    #: The fields that keep their last value if the files no longer state them.
    sticky: Sequence[str] = ()
    #: For Terraform: the provider's arguments that select the broker, the fields within which a name is unique, the
    #: fields that hold JSON, the lists whose order has no meaning, and a pattern for the names that the broker accepts.
    connection: Sequence[str] = ()
    namespace: Sequence[str] = ()
    documents: Sequence[str] = ()
    sets: Sequence[str] = ()
    valid_name: str = ".*"

    def is_harmless(self, field: str) -> bool:
        """Return whether a field is at or below one of the `harmless` patterns."""
        return any(matches_any(field, (pattern, f"{pattern}.*")) for pattern in self.harmless)


@cache
def kinds() -> dict[str, ObjectKind]:
    """Return the kinds by name. The name of a Terraform kind is its resource type."""
    return {name: _kind(section) for name, section in _document().items() if name != "shared"}


@cache
def _document() -> dict[str, Any]:
    return tomllib.loads((pkgutil.get_data("momlint.deployments.changes.effects", "table.toml") or b"").decode())


def _extended(section: dict[str, Any]) -> dict[str, Any]:
    """Return the keys of a section, with those of the sections that it is like."""
    keys = {**section}
    inherited = _extended(_document()[keys.pop("like")]) if "like" in keys else {}
    if spellings := keys.pop("respelt", None):
        inherited = _respelt(inherited, spellings)
        keys["defaults"] = inherited["defaults"] | keys.get("defaults", {})
    for key in ("rows", "harmless"):
        keys[key] = [*keys.get(key, ()), *inherited.get(key, ())]
    return inherited | keys


def _respelt(section: dict[str, Any], spellings: Mapping[str, str]) -> dict[str, Any]:
    """Return a section whose fields have the names that another provider uses."""

    def spelt(field: str) -> str:
        for pattern, replacement in spellings.items():
            field = re.sub(pattern, replacement, field)
        return field

    rows = []
    for row in section["rows"]:
        where = {spelt(field): values for field, values in row.get("where", {}).items()}
        rows.append(row | {"fields": [*map(spelt, row["fields"])], "where": where})
    defaults = {spelt(field): value for field, value in section["defaults"].items()}
    return section | {"rows": rows, "harmless": [*map(spelt, section["harmless"])], "defaults": defaults}


def _kind(section: dict[str, Any]) -> ObjectKind:
    keys, shared = _extended(section), _document()["shared"]
    rows = []
    for row in keys["rows"]:
        remedy = shared["remedies"][row["remedy"]].format(noun=keys["noun"]) if "remedy" in row else ""
        rows.append(EffectRow(**row | {"effect": ChangeEffect(row["effect"]), "remedy": remedy}))
    keys["harmless"] += shared["harmless"].get(keys["tool"], ())
    keys["dependants"] = [Dependant(**entry) for entry in keys.get("dependants", ())]
    keys.update(tool=DeployingTool(keys["tool"]), rows=rows)
    return ObjectKind(**keys)

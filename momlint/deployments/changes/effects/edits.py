"""Compares the fields of two revisions of one object, and looks up each edit in the table."""

from __future__ import annotations

from dataclasses import replace

from momlint.deployments.changes.effects.records import ChangeEffect, FieldEdit, FieldValue, ManagedObject
from momlint.deployments.changes.effects.table import kinds, matches_any
from momlint.source.placeholders import unknown_names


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
    if _is_ignored(managed, field):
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
                return row.effect, edit._replace(remedy=row.remedy, actor=row.actor)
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

"""Corrects all cells of a column that have one mistake, such as capital letters or lost leading zeros."""

from __future__ import annotations

from momlint.base.phrasing import counted
from momlint.findings import Finding
from momlint.model.opened import Opened
from momlint.model.topology.rows import ColumnRepair
from momlint.source.patching import Unpatchable
from momlint.tools.fixing.value_edits import EditableText
from momlint.tools.fixing.value_trials import ValueEdit


def column_repair(finding: Finding, opened: Opened) -> ColumnRepair | None:
    """Return the repair of the column that a finding is about. Raise `Unpatchable` if it would rename topics."""
    for loaded in opened.topologies:
        repair = loaded.origins.repairs.get((finding.file, finding.span))
        if repair is None or finding.code not in ("MOM104", "MOM113"):
            continue
        entries = []
        for checked in loaded.checked:
            entries += [rows[0].entry for rows in checked.rows.values() if rows]
        for entry in entries:
            uses = [use for use in entry.uses if entry.columns.get(use.variable) == repair.column]
            if entry.table is repair.table and any(use.is_in_topic(entry.place) for use in uses):
                raise Unpatchable(f"`{uses[0].variable}` is also a part of a topic, whose present name may be right")
        return repair
    return None


def column_edit(finding: Finding, repair: ColumnRepair, text: EditableText) -> ValueEdit:
    """Return the edit of all wrong cells, or raise `Unpatchable`."""
    patches = []
    for number, row in enumerate(repair.table.rows):
        cell = row[repair.column]
        if isinstance(cell, str) and cell in repair.replacements:
            patches.append(text.cell_edit(repair.table.span(number, repair.column), cell, repair.replacements[cell]))
    old, new = next(iter(repair.replacements.items()))
    old = old if old.isprintable() else repr(old)[1:-1]
    description = f"replace `{old}` with `{new}`"
    if len(patches) > 1:
        description = f"correct {counted(len(patches), 'cell')}, such as `{old}` to `{new}`"
    return ValueEdit(finding, text, patches, description, restores_entry=True)

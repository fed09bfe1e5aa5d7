"""Relaxes the cells that name the other end of a link, in the rows of the brokers in the samples."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.base.name_patterns import VARIABLE, substitute
from momlint.base.phrasing import fields_of
from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.relaxations.form import Relaxation, Tier
from momlint.lint.causes.relaxations.links import ends_of
from momlint.source.nodes import ScalarNode

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.lint.causes.symptoms import Symptoms
    from momlint.source.tables import Table

#: The rows of this many brokers try this many other values of each column.
_MAX_BROKERS, _MAX_VALUES = 2, 2
#: A finding already names a missed cell, so it comes before the other slips.
_MISSED_RATING = 10.0


def relaxations(symptoms: Symptoms) -> Iterator[Relaxation]:
    """Yield other values of the column for an empty cell, or for one that may name the wrong broker."""
    estate = symptoms.estate
    weights = {estate.names[broker]: symptoms.weight(broker) for broker in symptoms.focus[:_MAX_BROKERS]}
    for entry in estate.links:
        ends = [end.text for end in ends_of(entry) if isinstance(end, ScalarNode)]
        if len(ends) < 2 or not entry.rows or not entry.rows[0].entry.has_rows:
            continue
        # A row with an empty end makes no link, so only the table has it.
        table, columns = entry.rows[0].entry.table, entry.rows[0].entry.columns
        for own, other in (ends, ends[::-1]):
            variables = sorted((set(VARIABLE.findall(other)) - set(VARIABLE.findall(own))) & columns.keys())
            for number, cells in enumerate(table.rows):
                name = substitute(own, {variable: str(cells[column]) for variable, column in columns.items()})
                if name not in weights:
                    continue
                for variable in variables:
                    yield from _other_values(symptoms, table, number, columns[variable], weights[name])


def missed_cells(symptoms: Symptoms, findings: Sequence[Finding]) -> Iterator[Relaxation]:
    """Yield the spelling that a selector wants, for each cell that is the only one of its finding (MOM113)."""
    if len(findings) == 1:
        return  # It is at its cell already, and nothing shows whether the cell or the selector is wrong.
    for finding in findings:
        fields = fields_of(finding.phrase) if finding.reason == "misses-cell" else {}
        meant = fields_of(fields.get("why", "")).get("meant")
        if meant is not None and symptoms.estate.files.text_at(finding.file, finding.span) == fields["cell"]:
            edits = (TextEdit(finding.file, finding.span, meant),)
            instruction = f"change `{fields['cell']}` to `{meant}`"
            yield Relaxation(Tier.TYPO, _MISSED_RATING, finding.file, finding.span, edits, instruction)


def _other_values(symptoms: Symptoms, table: Table, row: int, column: int, weight: float) -> Iterator[Relaxation]:
    cells = table.rows[row]
    span = table.span(row, column)
    is_own_cell = symptoms.estate.files.text_at(table.file, span).strip("\"' ") == cells[column]
    is_identifier = len({other[column] for other in table.rows}) == len(table.rows) > _MAX_VALUES + 1
    if not is_own_cell or is_identifier:
        return
    # An empty cell, or one that repeats its neighbour, makes no link of its own.
    tier = Tier.SLIP if not cells[column] or cells.count(cells[column]) > 1 else Tier.CONCESSION
    values = dict.fromkeys(str(other[column]) for other in table.rows if other[column] not in ("", *cells))
    for value in list(values)[:_MAX_VALUES]:
        instruction = f"give this row another `{table.headings[column]}`, such as `{value}`"
        edits = (TextEdit(table.file, span, value),)
        yield Relaxation(tier, 2 + weight, table.file, span, edits, instruction, "that link exists")

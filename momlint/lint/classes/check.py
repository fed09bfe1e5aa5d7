"""Checks the classes of a topology file in slices, and then each unit of the classes that have a finding."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from momlint.base.table_limit import Dependent
from momlint.findings import CheckedRequirement, Finding, Proof, Severity
from momlint.lint.classes.catalogue import EDITED_CATALOGUES, Catalogue
from momlint.lint.classes.combining import CheckedSlice, combined, input_error_of
from momlint.lint.classes.conditions import require_plain_run
from momlint.lint.classes.index import ClassIndex, NotSpread, Unreadable
from momlint.lint.classes.slices import Check, locations_of
from momlint.lint.merging import reported_alone

if TYPE_CHECKING:
    from momlint.analysers.interface import FleetServices
    from momlint.lint.options import Options
    from momlint.lint.results import FileResult

#: The search for causes reads a slice again for each edit, so it runs only if the failing units are this few.
MAX_UNITS_WITH_CAUSES: Final = 500


def check_by_class(file: str, options: Options, services: FleetServices, check: Check) -> FileResult:
    """Return the result of a file, or raise `Dependent`. `check` has the ordinary stages, which each slice passes."""
    require_plain_run(options)
    if services.catalogue is not None:
        with suppress(NotSpread):
            return _check_tables(services.catalogue, file, options, services, check)
    return _check_tables(Catalogue, file, options, services, check)


def _check_tables(
    read: Callable[[str, Options], ClassIndex], file: str, options: Options, services: FleetServices, check: Check
) -> FileResult:
    """Return the result of a file whose tables `read` divides into classes."""
    try:
        catalogue = read(file, options)
    except Unreadable as error:
        return _mistakes(error, options, check)
    if file in options.edited_topologies and isinstance(catalogue, Catalogue):
        EDITED_CATALOGUES.put(file, None, catalogue)
    return check_classes(catalogue, options, services, check)


def check_classes(catalogue: ClassIndex, options: Options, services: FleetServices, check: Check) -> FileResult:
    """Return the result of a file whose tables are read, or raise `Dependent`."""
    sizes = catalogue.sizes

    def checked_slices(weights: Mapping[int, int], own: Options | None, *, is_repeat: bool) -> Iterator[CheckedSlice]:
        groups = _divided(weights, options)
        for group, outcome in zip(groups, catalogue.check(groups, own, services, check), strict=True):
            yield CheckedSlice(outcome, group, catalogue, is_repeat)

    slices = [*checked_slices(sizes, None, is_repeat=False)]
    # After an input error, a requirement is unchecked unless it is violated.
    has_input_error = input_error_of(slices) is not None
    if not has_input_error and len({numbers for checked in slices for numbers in checked.outcome.mirror_numbers}) > 1:
        # A mirror with other numbers may stop the flow of another unit. Only a slice with both shows that.
        (together,) = [slices[0].outcome] if len(slices) == 1 else catalogue.check([sizes], None, services, check)
        _require_working_flows(together.result)
    units_of = _violated_units if has_input_error else _faulty_units
    faulty = {unit for checked in slices for unit in units_of(checked)} - catalogue.anchors
    units = catalogue.expanded(faulty)
    has_findings = any(_is_fault(finding) for checked in slices for finding in checked.result.findings)
    with_causes = has_findings and not has_input_error and len(units) <= MAX_UNITS_WITH_CAUSES
    if units or (with_causes and options.finds_root_causes):
        # The comparison of `--base` leaves the search for causes to the slice.
        searching = replace(options, edited_topologies=frozenset())
        slices = [checked.without(faulty) for checked in slices]
        slices += checked_slices(dict.fromkeys(units, 1), searching if with_causes else None, is_repeat=True)
    result = combined(catalogue, slices)
    result.rows_by_class = max(catalogue.row_counts.values())
    result.sources |= catalogue.sources(_located_units(slices, result.findings) if result.findings else None)
    return result


def _require_working_flows(result: FileResult) -> None:
    """Raise `Dependent` unless a slice with one unit of each class shows that no mirror stops another unit."""
    if any("flow" in finding.data for finding in result.findings):
        raise Dependent("the mirror of one topic can stop the flow of others")
    if result.is_stopped or result.failure or result.summary.undecided:
        raise Dependent("its classes share flows, and cannot be checked together")


def _is_fault(finding: Finding) -> bool:
    return finding.severity is not Severity.NOTE and not finding.is_hidden


def _mistakes(error: Unreadable, options: Options, check: Check) -> FileResult:
    """Return the input errors of a file whose units are unknown. The few rows of its slice prove nothing."""
    result = error.slice.check(check).result
    result.findings = [finding for finding in result.findings if options.rule(finding.code).family == "input"]
    if not error.has_network:
        result.findings = [finding for finding in result.findings if finding.reason != "where-without-rows"]
    if not any(finding.severity is Severity.ERROR for finding in reported_alone(result, options)):
        raise Dependent("a variable of an entry is not a column, or an error in a table is hidden")
    summary = replace(result.summary, topics=0)
    return replace(result, summary=summary, proof=Proof(), sources=result.sources | error.sources, is_stopped=True)


def _divided(weights: Mapping[int, int], options: Options) -> list[dict[int, int]]:
    """Divide units into equal runs. These depend only on the data, so every runner gives the same report."""
    total, remaining = len(weights), iter(weights.items())
    count = max(1, -(-total // options.units_per_slice))
    lengths = (total * (number + 1) // count - total * number // count for number in range(count))
    return [dict(islice(remaining, length)) for length in lengths]


def _faulty_units(checked: CheckedSlice) -> Iterator[int]:
    """Yield the units of a slice that have a finding, or a requirement that is violated or undecided."""
    for finding in checked.result.findings:
        if finding.concerns or not finding.is_hidden:
            yield from checked.units_of(finding)
    requirements = checked.result.proof.requirements
    yield from _units_with(checked, (entry for entry in requirements if entry.violated or entry.undecided))


def _violated_units(checked: CheckedSlice) -> Iterator[int]:
    return _units_with(checked, (entry for entry in checked.result.proof.requirements if entry.violated))


def _units_with(checked: CheckedSlice, requirements: Iterable[CheckedRequirement]) -> Iterator[int]:
    """Yield those of the slice's own units that have one of some requirements."""
    for requirement in requirements:
        unit = checked.catalogue.unit_of(requirement.stated_filter or requirement.topic)
        if unit is not None and unit in checked.weights:
            yield unit


def _located_units(slices: Sequence[CheckedSlice], findings: Collection[Finding]) -> set[int]:
    """Return the units whose rows a report may show."""
    lines: dict[tuple[str, int], int] = {}
    for checked in slices:
        if checked.result.findings:
            lines.update(checked.outcome.lines)
    units: set[int] = set()
    for finding in findings:
        units.update(lines[location] for location in locations_of(finding) if location in lines)
    # A root cause may be at any row of the slice that has found it.
    if any(finding.root_cause for finding in findings):
        units.update(unit for checked in slices if checked.is_repeat for unit in checked.weights)
    return units

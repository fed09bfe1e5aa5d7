"""The stages of one check, in order.

1. Read: `open_input` parses the files, and keeps the location of each value.
2. Validate: it then calls pydantic's models, and resolves the names to a topology.
3. Analyse: `analyse_input` calls the analysers, which use the graph search, the Jinja2 templates and z3.
4. Adjust: `_adjust` accounts for incomplete input, and moves findings to the lines that need the edit.
5. Decide: `merge` applies suppressions and the baseline, and decides one verdict for all units.
6. Word: the caller passes the report to `momlint.report`.

A file with a large table of topics passes them in slices (`momlint.lint.classes`).

Error handling and the cache (`momlint.lint.units`) and the workers (`momlint.run.workers`) wrap these stages.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from momlint.analysers.interface import FleetServices
from momlint.base.table_limit import Dependent, LargeTables, stopping_at
from momlint.findings import Report
from momlint.lint.deployment_passes import apply, deployment_passes
from momlint.lint.merging import merge
from momlint.lint.opening import open_input
from momlint.lint.options import Options
from momlint.lint.passes import analyse_input, locate_findings, offer_allowing_duplicates
from momlint.lint.results import FileResult, with_understanding
from momlint.lint.searches import find_root_causes, lead_to_conflict_markers, lead_to_corrections
from momlint.lint.undeployed import as_undeployed, is_undeployed
from momlint.model.opened import Opened
from momlint.model.units import Unit

#: The services of a check that runs without workers.
ALONE: Final = FleetServices()


def run_pipeline(unit: Unit, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Read, validate, analyse and adjust one unit. A written folder may also need a check of its design alone."""
    if isinstance(unit, str) or unit.written_folder is None:
        return _run_stages(unit, options, services)
    from momlint.lint.written_folders import check_written

    return check_written(unit, options, partial(_run_stages, services=services))


def _run_stages(unit: Unit, options: Options, services: FleetServices) -> FileResult:
    try:
        with stopping_at(options.rows_for_classes if isinstance(unit, str) else None):
            opened = open_input(unit, options, services)
    except LargeTables:
        opened = None  # Leave the handler, whose traceback keeps the table in memory.
    if opened is None:
        assert isinstance(unit, str)
        result = _lint_by_topic_class(unit, options, services)
    else:
        result = analyse_and_adjust(opened, options, services)
    return as_undeployed(result) if is_undeployed(unit, options.workspace()) else result


def _lint_by_topic_class(file: str, options: Options, services: FleetServices) -> FileResult:
    """Check one topic of each class. If the topics may depend on each other, check the file as a whole."""
    from momlint.lint.classes.check import check_by_class
    from momlint.lint.classes.conditions import with_reason

    try:
        return check_by_class(file, options, services, analyse_and_adjust)
    except Dependent as error:
        reason = str(error)
    result = analyse_and_adjust(open_input(file, options, services), options, services)
    return with_reason(result, reason, is_on_spark=services.catalogue is not None)


def analyse_and_adjust(opened: Opened, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Analyse and adjust a validated unit. The result's `wanted` lists recovery tables to fetch first."""
    return _adjust(analyse_input(opened, options, services), opened, options, services)


def _adjust(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    result = locate_findings(result, opened, options, services)
    deployment = deployment_passes(opened)
    # The search for corrections skips the findings that have a cause. An unfinished merge outranks every other cause.
    passes = find_root_causes, deployment.find_causes, lead_to_corrections, lead_to_conflict_markers
    result = apply((*passes, offer_allowing_duplicates), result, opened, options, services)
    # A finding is new only if no final location has it.
    check = partial(analyse_and_adjust, options=options, services=services)
    return with_understanding(deployment.add_concealed_findings(result, opened, check), opened)


def report_on(opened: Opened, options: Options) -> Report:
    """Analyse and adjust a validated unit, and decide the verdict for it alone."""
    return merge([analyse_and_adjust(opened, options)], options)

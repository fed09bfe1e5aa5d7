"""The stages of one check, in order. A *unit* is a topology file or a deployment.

1. Read: `open_input` parses the files, and keeps the location of each value.
2. Validate: it then calls pydantic's models, and resolves the names to a topology.
3. Analyse: `run_checks` calls the analysers, which use the graph search, the Jinja2 templates and z3.
4. Adjust: each of the `PASSES` corrects the result, or moves its findings to the lines that need the edit.
5. Decide: `merge` applies suppressions and the baseline, and decides one verdict for all units.

Error handling and the cache (`momlint.lint.units`) and the workers (`momlint.run.workers`) wrap these stages.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from momlint.analysers.interface import FleetServices
from momlint.findings import Report
from momlint.lint import searches
from momlint.lint.checks import run_checks
from momlint.lint.conflicts import lead_to_conflict_markers
from momlint.lint.input_passes import INPUT_PASSES, add_concealed_findings
from momlint.lint.merging import merge
from momlint.lint.opening import open_input
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.lint.topology_passes import Pass
from momlint.lint.undeployed import as_undeployed, is_undeployed
from momlint.readers.inputs.model import Unit
from momlint.readers.inputs.opened import Opened

#: The services of a check that runs without workers.
ALONE: Final = FleetServices()


def check_unit(unit: Unit, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Read, validate, analyse and adjust one unit."""
    opened = open_input(unit, options, services)
    result = check_opened(opened, options, services)
    return as_undeployed(result) if is_undeployed(unit, options.workspace()) else result


def check_opened(opened: Opened, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Analyse and adjust a validated unit. The result's `wanted` lists recovery tables to fetch first."""
    result = run_checks(opened, options, services)
    for adjust in PASSES:
        result = adjust(result, opened, options, services)
    return result


def report_on(opened: Opened, options: Options) -> Report:
    """Analyse and adjust a validated unit, and decide the verdict for it alone."""
    return merge([check_opened(opened, options)], options)


PASSES: Final[tuple[Pass, ...]] = (
    *INPUT_PASSES,
    # The search for corrections skips the findings that a root cause or an ACL line already explains.
    searches.find_root_causes,
    searches.lead_to_refusing_rules,
    searches.lead_to_corrections,
    # An unfinished merge explains a file's input errors better than any other cause.
    lead_to_conflict_markers,
    # A finding is new only if no final location has it.
    partial(add_concealed_findings, check=check_opened),
)

"""The stages of one check, in order. A *unit* is a topology file or a deployment.

1. Read: `open_input` parses the files, and keeps the location of each value.
2. Validate: it then calls pydantic's models, and resolves the names to a topology.
3. Analyse: `run_checks` calls the analysers, which use the graph search, the Jinja2 templates and z3.
4. Adjust: each of the `PASSES` corrects the result, or moves its findings to the lines that need the edit.
5. Decide: `merge` applies suppressions and the baseline, and decides one verdict for all units.

Error handling and the cache (`momlint.lint.units`) and the workers (`momlint.run.workers`) wrap these stages.
"""

from __future__ import annotations

from typing import Final

from momlint.analysers.interface import FleetServices
from momlint.findings import Report
from momlint.lint import conditions
from momlint.lint.checks import run_checks
from momlint.lint.counts import add_census, count_checked_queues, count_scenarios_once, report_unread_services
from momlint.lint.deployments import finish_deployment
from momlint.lint.incomplete import (
    account_for_conditions,
    account_for_gaps,
    account_for_guess,
    account_for_optional_fragments,
)
from momlint.lint.merging import merge
from momlint.lint.opening import open_input
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.lint.supplements import add_supplement
from momlint.lint.topology_passes import TOPOLOGY_PASSES, Pass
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


def _add_concealed_findings(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Check a described deployment again as momlint finds it, if its topology file may conceal findings."""
    if opened.undescribed is not None and opened.may_hide_findings:
        supplement = check_opened(opened.undescribed(), options, services)
        add_supplement(result, supplement, result.findings)
    return result


PASSES: Final[tuple[Pass, ...]] = (
    # These also apply to each variant of the input that a later pass checks.
    *TOPOLOGY_PASSES,
    # Incomplete input comes next, because this pass withdraws findings.
    account_for_gaps,
    # This one applies only if no gap remains.
    conditions.add_external_copies,
    # These may replace the result with that of another check.
    account_for_conditions,
    account_for_guess,
    account_for_optional_fragments,
    # This one needs the findings of the last check, at their own locations.
    conditions.doubt_guessed_faults,
    # No later pass replaces the result, so these counts and records stay.
    count_scenarios_once,
    add_census,
    count_checked_queues,
    report_unread_services,
    conditions.certify_bridges,
    # These passes need findings that still point into generated texts.
    conditions.lead_to_missing_standbys,
    conditions.trace_causes,
    conditions.lead_to_refusing_settings,
    conditions.lead_to_values,
    # This one moves the findings into the user's files, where the remaining passes need them.
    finish_deployment,
    conditions.account_for_switch_overs,
    # The search for corrections skips the findings that a root cause or an ACL line already explains.
    conditions.find_root_causes,
    conditions.lead_to_refusing_rules,
    conditions.lead_to_corrections,
    # A finding is new only if no final location has it.
    _add_concealed_findings,
)

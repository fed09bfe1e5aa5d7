"""The passes of a check that try no edit. They account for incomplete input, and move findings to the user's files.

`momlint.lint.pipeline` adds the passes that search for causes. The trials of those call `check_without_search`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from momlint.analysers.interface import FleetServices
from momlint.lint import conditions
from momlint.lint.checks import run_checks
from momlint.lint.counts import (
    add_census,
    count_checked_queues,
    count_scenarios_once,
    count_unchecked_promises,
    report_unread_services,
)
from momlint.lint.deployments import finish_deployment
from momlint.lint.incomplete import (
    account_for_conditions,
    account_for_gaps,
    account_for_guess,
    account_for_optional_fragments,
)
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.lint.supplements import add_supplement
from momlint.lint.topology_passes import TOPOLOGY_PASSES, Pass
from momlint.readers.inputs.opened import Opened

INPUT_PASSES: Final[tuple[Pass, ...]] = (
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
    count_unchecked_promises,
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
)


def check_without_search(opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Analyse and adjust a validated unit, but search for no cause."""
    result = run_checks(opened, options, services)
    for adjust in INPUT_PASSES:
        result = adjust(result, opened, options, services)
    return add_concealed_findings(result, opened, options, services, check_without_search)


def add_concealed_findings(
    result: FileResult,
    opened: Opened,
    options: Options,
    services: FleetServices,
    check: Callable[[Opened, Options, FleetServices], FileResult],
) -> FileResult:
    """Check a described deployment again as momlint finds it, if its topology file may conceal findings."""
    if opened.undescribed is not None and opened.may_hide_findings:
        supplement = check(opened.undescribed(), options, services)
        add_supplement(result, supplement, result.findings)
    return result

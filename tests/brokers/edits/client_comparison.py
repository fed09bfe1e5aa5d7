"""Compare momlint's findings with what a real client did after an edit of its settings."""

from __future__ import annotations

import enum

from momlint import Report
from tests.brokers.edits.client_container import CLIENT
from tests.brokers.edits.comparison import alarms, exits_with_1
from tests.brokers.edits.records import Observation


class ClientResult(enum.StrEnum):
    """How a report relates to an observation. Only an error or a warning catches an edit."""

    QUIET = "harmless edit without a warning"
    WARNED = "warning on a harmless edit"
    FALSE_ERROR = "false error"
    CAUGHT = "breaking edit caught"
    MISSED = "breaking edit missed"
    DISAPPEARED = "client not in the census"


def breaks(observation: Observation) -> bool:
    """Return whether the client failed."""
    return any(delivery.is_lost for delivery in observation.deliveries)


def client_results(report: Report, observation: Observation) -> list[ClientResult]:
    """Return the result of the findings, followed by `DISAPPEARED` if that applies too."""
    if breaks(observation):
        result = ClientResult.CAUGHT if alarms(report) else ClientResult.MISSED
    elif exits_with_1(report):
        result = ClientResult.FALSE_ERROR
    else:
        result = ClientResult.WARNED if alarms(report) else ClientResult.QUIET
    is_listed = any(entry.name == CLIENT for entry in report.verdict.census)
    return [result] if is_listed else [result, ClientResult.DISAPPEARED]

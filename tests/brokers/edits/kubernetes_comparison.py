"""Classify momlint's verdict on edited manifests by what a control plane did with them."""

from __future__ import annotations

import enum
import re

from momlint import Report, Severity, Status
from tests.brokers.edits.comparison import alarms
from tests.brokers.edits.records import Deployment, Observation
from tests.support.verdicts import own_severity

#: The edits that change what a broker reads or how many brokers there are. Only a running broker shows their effect.
_INSIDE_BROKER = re.compile(r"\.(env|envFrom|args|image|volumes|volumeMounts|replicas)\b")
#: The failed conditions that each assumption covers.
_COVERED = {
    "brokers-start": {"strict", "accept", "start"},
    "start": {"strict", "accept", "start"},
    "connect": {"join"},
    "client-connect": {"connect"},
    "client-port": {"connect"},
}


class ManifestResult(enum.StrEnum):
    """How a verdict relates to an observation."""

    PROVED = "works, proved"
    OPEN_WORKING = "works, no proof and no error"
    NOT_JUDGED = "works for Kubernetes, error about the broker's own settings"
    FALSE_ERROR = "false error"
    CAUGHT = "fails, error or warning"
    OPEN_FAILING = "fails, no proof"
    ASSUMED = "false proof inside a named assumption"
    FALSE_PROOF = "false proof outside a named assumption"


MANIFEST_FAULTS = frozenset({ManifestResult.FALSE_ERROR, ManifestResult.FALSE_PROOF})
MANIFEST_AGREEMENTS = frozenset(ManifestResult) - MANIFEST_FAULTS - {ManifestResult.NOT_JUDGED, ManifestResult.ASSUMED}


def manifest_result(deployment: Deployment, observation: Observation, report: Report) -> ManifestResult:
    """Compare the verdict with the first failed condition, which causes the others."""
    errors = [finding for finding in report.findings if own_severity(finding) is Severity.ERROR]
    is_proved = report.verdict.status is Status.PROVED
    if "accept" not in observation.failed and any(error.reason == "resource-refused" for error in errors):
        return ManifestResult.FALSE_ERROR
    if not observation.failed:
        if errors:
            return ManifestResult.NOT_JUDGED if _INSIDE_BROKER.search(deployment.edit) else ManifestResult.FALSE_ERROR
        return ManifestResult.PROVED if is_proved else ManifestResult.OPEN_WORKING
    if not is_proved:
        return ManifestResult.CAUGHT if alarms(report) else ManifestResult.OPEN_FAILING
    cause = observation.failed[0]
    if any(cause in _COVERED.get(assumption.condition, ()) for assumption in report.verdict.assumptions):
        return ManifestResult.ASSUMED
    return ManifestResult.FALSE_PROOF

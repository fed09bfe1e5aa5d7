"""Loads a pass only for the inputs that need it. Most of these passes import readers or a search."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from momlint.analysers.interface import FleetServices
from momlint.base.loading import load
from momlint.findings import Severity
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.readers.inputs.opened import Opened


@dataclass(frozen=True)
class OnDemand:
    """The pass that `reference` names as ``module:function``. It loads and runs only if `applies` is true."""

    reference: str
    applies: Callable[[FileResult, Opened, Options], bool]

    def __call__(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Run the pass, or return the result as it is."""
        if self.applies(result, opened, options):
            result = load(self.reference)(result, opened, options, services)
        return result


def has_several_brokers(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the input has the configuration of brokers that could duplicate a message."""
    return opened.assuming is not None and result.summary.brokers > 1


def needs_certificate(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run writes a certificate for this input."""
    is_supplement = opened.deployment is not None and opened.deployment.is_supplement
    return options.certificate_folder is not None and not is_supplement


def is_faulty_deployment(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the input is a deployment with findings."""
    return opened.deployment is not None and bool(result.findings)


def has_guessed_fault(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the input has a guess, and a finding that is an error or could become one."""
    return bool(opened.guesses) and any(
        finding.severity is Severity.ERROR or finding.doubts for finding in result.findings
    )


def needs_values(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the input is a rendered chart with findings."""
    return bool(opened.values) and is_faulty_deployment(result, opened, options)


def needs_causes(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the lines that cause the findings of a deployment."""
    return options.finds_corrections and is_faulty_deployment(result, opened, options)


def needs_corrections(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the edit that delivers a message, or that grants a missing right."""
    reported = (finding for finding in result.findings if not finding.is_hidden)
    is_blocked = any(finding.code == "MOM803" or finding.reason == "user-lacks-right" for finding in reported)
    return options.finds_corrections and is_blocked

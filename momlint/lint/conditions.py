"""Loads a pass only for the inputs that need it. Most of these passes import readers or a search."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from momlint.analysers.interface import FleetServices
from momlint.findings import Severity
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.lint.topology_passes import Pass
from momlint.readers.inputs.opened import Opened


def only_if(applies: Callable[[FileResult, Opened, Options], bool]) -> Callable[[Callable[[], Pass]], Pass]:
    """Turn a function that imports a pass into that pass. It loads and runs only if `applies` is true."""
    return lambda load: OnDemand(load, applies)


@dataclass(frozen=True)
class OnDemand:
    """A pass that `load` imports."""

    load: Callable[[], Pass]
    applies: Callable[[FileResult, Opened, Options], bool]

    def __call__(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Run the pass, or return the result as it is."""
        if self.applies(result, opened, options):
            result = self.load()(result, opened, options, services)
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


@only_if(has_several_brokers)
def add_external_copies() -> Pass:
    from momlint.lint import external_copies

    return external_copies.add_external_copies


@only_if(has_guessed_fault)
def doubt_guessed_faults() -> Pass:
    from momlint.lint import guesses

    return guesses.doubt_guessed_faults


@only_if(needs_certificate)
def certify_bridges() -> Pass:
    from momlint.lint import certificates

    return certificates.certify_bridges


@only_if(needs_causes)
def lead_to_missing_standbys() -> Pass:
    from momlint.lint import missing_standbys

    return missing_standbys.lead_to_missing_standbys


@only_if(needs_causes)
def trace_causes() -> Pass:
    from momlint.lint import shared_causes

    return shared_causes.trace_causes


@only_if(needs_causes)
def lead_to_refusing_settings() -> Pass:
    from momlint.lint import refusing_settings

    return refusing_settings.lead_to_refusing_settings


@only_if(needs_values)
def lead_to_values() -> Pass:
    from momlint.lint import chart_values

    return chart_values.lead_to_values


@only_if(is_faulty_deployment)
def account_for_switch_overs() -> Pass:
    from momlint.lint import switch_overs

    return switch_overs.account_for_switch_overs

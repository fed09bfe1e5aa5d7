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


def _only_if(applies: Callable[[FileResult, Opened, Options], bool]) -> Callable[[Callable[[], Pass]], Pass]:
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


def needs_root_causes(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the input is a single topology without broker configuration, and has an error or a warning."""
    if not options.finds_root_causes or opened.deployment is not None or opened.wanted or len(opened.topologies) != 1:
        return False
    loaded = opened.topologies[0]
    # Each trial would read a file of recovery tables again.
    if loaded.topology is None or loaded.configuration is not None or loaded.topology.recovery_file is not None:
        return False
    return any(finding.severity is not Severity.NOTE and not finding.is_hidden for finding in result.findings)


def needs_corrections(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the edit that delivers a message, or that grants a missing right."""
    # A difference from the design already shows the edit for its consequences.
    reported = (finding for finding in result.findings if not (finding.is_hidden or finding.mistake))
    is_blocked = any(finding.code == "MOM803" or finding.reason == "user-lacks-right" for finding in reported)
    return options.finds_corrections and is_blocked


@_only_if(has_several_brokers)
def add_external_copies() -> Pass:
    from momlint.lint import external_copies

    return external_copies.add_external_copies


@_only_if(has_guessed_fault)
def doubt_guessed_faults() -> Pass:
    from momlint.lint import guesses

    return guesses.doubt_guessed_faults


@_only_if(needs_certificate)
def certify_bridges() -> Pass:
    from momlint.lint import certificates

    return certificates.certify_bridges


@_only_if(needs_causes)
def lead_to_missing_standbys() -> Pass:
    from momlint.lint import missing_standbys

    return missing_standbys.lead_to_missing_standbys


@_only_if(needs_causes)
def trace_causes() -> Pass:
    from momlint.lint import shared_causes

    return shared_causes.trace_causes


@_only_if(needs_causes)
def lead_to_refusing_settings() -> Pass:
    from momlint.lint import refusing_settings

    return refusing_settings.lead_to_refusing_settings


@_only_if(needs_values)
def lead_to_values() -> Pass:
    from momlint.lint import chart_values

    return chart_values.lead_to_values


@_only_if(is_faulty_deployment)
def account_for_switch_overs() -> Pass:
    from momlint.lint import switch_overs

    return switch_overs.account_for_switch_overs


@_only_if(needs_root_causes)
def find_root_causes() -> Pass:
    from momlint.lint.causes import search

    return search.find_root_causes


@_only_if(needs_corrections)
def lead_to_refusing_rules() -> Pass:
    from momlint.lint import refusing_rules

    return refusing_rules.lead_to_refusing_rules


@_only_if(needs_corrections)
def lead_to_corrections() -> Pass:
    from momlint.lint import corrections

    return corrections.lead_to_corrections

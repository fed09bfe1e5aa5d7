"""Loads the passes that try edits, only for the inputs that need them."""

from __future__ import annotations

from momlint.findings import Severity
from momlint.lint.conditions import only_if
from momlint.lint.options import Options
from momlint.lint.results import FileResult, suppresses_undelivered
from momlint.lint.topology_passes import Pass
from momlint.readers.inputs.opened import Opened


def has_root_causes(opened: Opened) -> bool:
    """Return whether the input is a single topology without broker configuration."""
    if opened.deployment is not None or opened.wanted or len(opened.topologies) != 1:
        return False
    loaded = opened.topologies[0]
    # Each trial would read a file of recovery tables again.
    return loaded.topology is not None and loaded.configuration is None and loaded.topology.recovery_file is None


def needs_root_causes(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the root causes of an input, which has an error or a warning."""
    if not (options.finds_root_causes and has_root_causes(opened)) or opened.source.file in options.edited_topologies:
        return False
    return any(finding.severity is not Severity.NOTE and not finding.is_hidden for finding in result.findings)


def needs_corrections(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the edit that delivers a message, or that grants a missing right."""
    if options.finds_root_causes and has_root_causes(opened) and not suppresses_undelivered(result):
        return False
    # A difference from the design already shows the edit for its consequences.
    reported = (finding for finding in result.findings if not (finding.is_hidden or finding.mistake))
    is_blocked = any(finding.code == "MOM803" or finding.reason == "user-lacks-right" for finding in reported)
    return options.finds_corrections and is_blocked


@only_if(needs_root_causes)
def find_root_causes() -> Pass:
    from momlint.lint.causes import search

    return search.find_root_causes


@only_if(needs_corrections)
def lead_to_refusing_rules() -> Pass:
    from momlint.lint import refusing_rules

    return refusing_rules.lead_to_refusing_rules


@only_if(needs_corrections)
def lead_to_corrections() -> Pass:
    from momlint.lint import corrections

    return corrections.lead_to_corrections

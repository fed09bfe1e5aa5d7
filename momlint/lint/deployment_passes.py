"""The steps that broker configuration adds to a check. `momlint.deployments.checks` implements them.

That package uses this one, so `deployment_passes` loads it by name, as the registries load products and formats.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final, TypeAlias, TypeVar

from momlint.analysers.interface import FleetServices
from momlint.base.loading import load
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.model.opened import Opened, located_gaps, raw_gaps

_Input = TypeVar("_Input", bound=Opened)

#: A pass returns the result, which it may have changed or replaced.
Pass: TypeAlias = Callable[[FileResult, _Input, Options, FleetServices], FileResult]


def apply(
    passes: Iterable[Pass[_Input]], result: FileResult, opened: _Input, options: Options, services: FleetServices
) -> FileResult:
    """Apply some passes in order."""
    for adjust in passes:
        result = adjust(result, opened, options, services)
    return result


class DeploymentPasses:
    """The steps in the order of a check. This class itself serves a topology file without broker configuration."""

    def add_claims(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Add what the configuration shows about each topology: its brokers, its clients and its design."""
        return result

    def account_for_gaps(
        self, result: FileResult, opened: Opened, options: Options, services: FleetServices
    ) -> FileResult:
        """Make the result hold whatever the unread parts of the input say."""
        unlocated = raw_gaps(opened, opened.topologies, result.proof.gaps)
        if gaps := tuple(located_gaps(opened, unlocated, is_for_report=True)):
            result.proof.gaps, result.proof.may_loop = gaps, 1
            result.summary.complete = False
        return result

    def locate(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Move the findings from generated texts to the settings and values that the user edits."""
        return result

    def find_causes(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Try edits of the configuration, and move each undelivered message to the setting that blocks it."""
        return result

    def add_concealed_findings(
        self, result: FileResult, opened: Opened, check: Callable[[Opened], FileResult]
    ) -> FileResult:
        """Add the findings of the configuration that its topology file conceals. `check` checks another input."""
        return result


_WITHOUT_CONFIGURATION: Final = DeploymentPasses()


def deployment_passes(opened: Opened) -> DeploymentPasses:
    """Return the steps for an input. A plain topology file loads no code about deployments."""
    if not opened.is_configured:
        return _WITHOUT_CONFIGURATION
    passes: DeploymentPasses = load("momlint.deployments.checks:PASSES")
    return passes

"""Keeps a fault that depends on a guess from failing the run. `momlint.readers.formats.guesses` explains the trials."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.base.read_cache import ReadCache, once_per_run
from momlint.checking.adjusting import analyse_input
from momlint.checking.reading import open_unit
from momlint.checking.results import FileResult, add_problem
from momlint.checking.units import units_of
from momlint.findings import Finding, Severity
from momlint.findings.baseline import NEVER
from momlint.model.opened import real_location
from momlint.model.units import Deployment
from momlint.readers.checks.certainty import unless
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.rules.interface import FleetServices
from momlint.source.gaps import gap
from momlint.source.workspace import ReadTimeout

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.model.opened import Opened
    from momlint.readers.inputs.opened import OpenedDeployment


def doubt_guessed_faults(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Turn each fault that depends on a guess into a warning, or into a gap if it depends on an unknown value."""
    assert opened.deployment is not None
    findings, result.findings = result.findings, []
    for finding in findings:
        guess = next(_deciding(finding, opened, options), None) if may_be_guessed(finding) else None
        if guess is None:
            result.findings.append(finding)
        elif guess.kind is GuessKind.UNKNOWN_VALUES:
            file, span = real_location(opened, finding.file, finding.span)
            problem = gap(span, phrase("guess-unknown", what=guess.doubt), guess.advice, file=file)
            add_problem(result, problem, file, options)
            result.proof.gaps, result.summary.complete = (*result.proof.gaps, problem), False
        else:
            clause = "; or if" if finding.doubts else ""
            help_ = finding.help + (f"{clause} {guess.doubt}" if clause else unless(guess.doubt))
            help_ = f"{help_}; to settle that, {guess.advice}".removeprefix("; ")
            doubts = (*finding.doubts, guess.doubt)
            result.findings.append(replace(finding, severity=Severity.WARNING, help=help_, doubts=doubts))
    return result


def may_be_guessed(finding: Finding) -> bool:
    """Return whether a finding is an error, or could become one if its doubts were ruled out."""
    return finding.code not in NEVER and (finding.severity is Severity.ERROR or bool(finding.doubts))


def _deciding(finding: Finding, opened: OpenedDeployment, options: Options) -> Iterator[Guess]:
    """Yield the guesses that a finding depends on."""
    assert opened.deployment is not None
    files = inputs_of(opened.deployment)
    # The order of the kinds puts the guess first that needs no trial.
    for guess in sorted(opened.guesses, key=lambda guess: [*GuessKind].index(guess.kind)):
        identity = _identity(finding, opened, guess.kind)
        trials = (_faults_in_trial(files, guess.kind, alternative, options) for alternative in guess.alternatives)
        if guess.decides_all or any(identity not in faults for faults in trials):
            yield guess


def inputs_of(deployment: Deployment) -> tuple[str, ...]:
    """Return the files from which grouping finds a deployment again."""
    if deployment.described_by is not None and not deployment.is_supplement:
        return (deployment.described_by.file,)
    packages = [member for package in deployment.packages for member in package.members]
    packages += [setup.source for package in deployment.packages for setup in package.setups]
    packages += [package for package, _ in deployment.clients]
    return tuple(
        sorted({*(file for package in packages for file in package.files), *(loose.file for loose in deployment.loose)})
    )


def _identity(finding: Finding, opened: Opened, kind: GuessKind) -> Hashable:
    """Identify a fault in a trial. Another name or namespace changes its message, and may change nothing else."""
    file, span = real_location(opened, *finding.stable_location)
    is_renamed = kind in (GuessKind.RELEASE_NAME, GuessKind.NAMESPACE)
    return finding.code, file, span.start.line, finding.kind or finding.reason, "" if is_renamed else finding.message


def _faults_in_trial(files: tuple[str, ...], kind: GuessKind, alternative: str, options: Options) -> set[Hashable]:
    """Return the faults that some files have with an alternative of a guess. A trial that fails confirms none."""
    trial = replace(options, variables={**options.variables, kind.variable: alternative})
    trial = replace(trial, engine="graph", sections=(), certificate_folder=None, finds_corrections=False)
    known, key = _trials(), (files, kind, alternative, repr(trial))
    if key not in known:
        # The other units still need the projects that the run's own cache holds.
        with ReadCache().active():
            known[key] = _faults(files, kind, trial)
    return known[key]


@once_per_run
def _trials() -> dict[Hashable, set[Hashable]]:
    """Return the faults of each trial. The variants of a project share them."""
    return {}


def _faults(files: tuple[str, ...], kind: GuessKind, options: Options) -> set[Hashable]:
    workspace = options.workspace()
    faults: set[Hashable] = set()
    for unit in units_of(files, workspace):
        try:
            opened = open_unit(unit, workspace)
        except (OSError, ReadTimeout):
            continue  # The faults then stay unconfirmed, and name their guess.
        faults.update(
            _identity(finding, opened, kind) for finding in analyse_input(opened, options, FleetServices()).findings
        )
    return faults

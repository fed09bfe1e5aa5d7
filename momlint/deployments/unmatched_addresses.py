"""Withholds the proof if an address that matches no broker may close a loop or break a ``never`` (MOM815).

`momlint.deployments.address_candidates` lists the *guesses*: each gives one such host to one broker. A *trial* checks
the deployment again with some guesses. The faults that only the trial has depend on them.

Each guess is tried alone, and then together with others, because two brokers may dial each other. The size of the
deployment limits the number of trials. If a guess remains untried, its address is a gap too.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import listed, phrase
from momlint.checking.adjusting import analyse_input
from momlint.checking.results import FileResult, add_problem
from momlint.deployments.address_candidates import AddressGuess, guesses_of
from momlint.findings import Finding, Problem, Severity
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Property
from momlint.model.network.linking import AssumedPeers
from momlint.model.opened import located_gaps
from momlint.readers.checks.address_problems import external_entry, hosts_advice
from momlint.rules.interface import FleetServices
from momlint.source.gaps import Effect, gap

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.readers.inputs.opened import OpenedDeployment

#: The limit of trials with one guess, times the number of brokers. Even the largest deployment gets the minimum.
MAX_WORK: Final = 1000
MIN_TRIALS: Final = 2
#: The limit of trials with several guesses.
MAX_COMBINATIONS: Final = 24

_AT_RISK: Final = frozenset((Property.LOOP_FREEDOM, Property.FORBIDDEN_DELIVERY))


def account_for_unmatched_addresses(result: FileResult, opened: OpenedDeployment, options: Options) -> FileResult:
    """Add a gap for each unmatched address on which the absence of a loop or of a forbidden delivery depends."""
    if opened.assuming is None:
        return result
    limit = max(MAX_WORK // sum(len(part.network.brokers) for part in opened.joined.values()), MIN_TRIALS)
    trials = _Trials(result, opened, options)
    gaps: dict[str, Problem] = {}
    harmless: list[AddressGuess] = []
    pending = (guess for guess in guesses_of(opened) if guess.address.host not in gaps)
    for guess in islice(pending, limit):
        if (fault := trials.new_fault([guess])) is None:
            harmless.append(guess)
        else:
            gaps[guess.address.host] = _gap(guess, [], fault)
    if not gaps and (untried := next(pending, None)) is not None:
        gaps[untried.address.host] = _gap(untried, [], None)
    combinations = [*islice(_combinations(harmless), min(limit, MAX_COMBINATIONS))]
    if combinations and (large := _large_combination(harmless)) not in combinations:
        combinations.append(large)
    for guesses in combinations:
        is_open = all(guess.address.host not in gaps for guess in guesses)
        if is_open and (fault := trials.new_fault(guesses)) is not None:
            for guess in guesses:
                gaps[guess.address.host] = _gap(guess, [other for other in guesses if other is not guess], fault)
    for problem in gaps.values():
        add_problem(result, problem, opened.source.file, options)
    if gaps:
        result.proof.gaps = (*result.proof.gaps, *located_gaps(opened, gaps.values(), is_for_report=True))
        result.proof.may_loop, result.summary.complete = 1, False
    return result


class _Trials:
    """Checks a deployment with guesses. `result` is the one without any."""

    def __init__(self, result: FileResult, opened: OpenedDeployment, options: Options) -> None:
        self._opened = opened
        self._options = replace(options, engine="graph", sections=(), certificate_folder=None, finds_corrections=False)
        self._known = {*map(_identity, result.findings)}

    def new_fault(self, guesses: Sequence[AddressGuess]) -> Finding | None:
        """Return a loop or a forbidden delivery that only the guesses cause, or the reason why that is undecided."""
        assert self._opened.assuming is not None
        assumed = AssumedPeers({key: resolution for guess in guesses for key, resolution in guess.peers.items()})
        for finding in analyse_input(self._opened.assuming(assumed), self._options, FleetServices()).findings:
            if _is_risk(finding) and _identity(finding) not in self._known:
                return finding
        return None


def _is_risk(finding: Finding) -> bool:
    if finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
        return True
    affected = finding.meaning.refutes | finding.meaning.doubts
    # A link that is missing or cannot connect puts every property in doubt.
    return (
        finding.severity is not Severity.NOTE and not _AT_RISK.isdisjoint(affected) and Property.LINKS not in affected
    )


def _identity(finding: Finding) -> Hashable:
    return finding.code, finding.stable_location, finding.message


def _combinations(guesses: Sequence[AddressGuess]) -> Iterator[list[AddressGuess]]:
    """Yield the sets of guesses that give different hosts to different brokers, the smallest first."""
    level = [[number] for number in range(len(guesses))]
    while level:
        larger = []
        for numbers in level:
            chosen = [guesses[number] for number in numbers]
            for number in range(numbers[-1] + 1, len(guesses)):
                if all(map(guesses[number].is_compatible, chosen)):
                    larger.append([*numbers, number])
                    yield [*chosen, guesses[number]]
        level = larger


def _large_combination(guesses: Sequence[AddressGuess]) -> list[AddressGuess]:
    """Return a set of guesses to which no other can be added. It can close a ring that no small set closes."""
    chosen: list[AddressGuess] = []
    for guess in guesses:
        if all(map(guess.is_compatible, chosen)):
            chosen.append(guess)
    return chosen


def _gap(guess: AddressGuess, others: Sequence[AddressGuess], fault: Finding | None) -> Problem:
    """Return the gap of an address that causes a fault together with `others`. Without a fault, it was not tried."""
    address = guess.address
    if fault is None:
        message = phrase("unchecked-address", address=address.text)
    else:
        note = phrase("similar-address", address=address.text, names=listed([guess.name]))
        cause = phrase("link-would-cause")
        if others:
            cause = phrase("links-would-cause", addresses=listed([other.address.text for other in others]))
        message = phrase("hides-finding", note=note, cause=cause, code=fault.code, rule=fault.rule, hidden=fault.phrase)
    ours = hosts_advice(guess.name, address, is_listed=guess.is_listed)
    external = external_entry("remote-" + re.sub(r"\W+", "-", address.host), address)
    return gap(
        address.at.span,
        message,
        f"if it reaches `{guess.name}`, {ours}; otherwise add the broker `{external}`",
        file=guess.source.file_of(address.at),
        label="treated as external",
        data={"broker": address.text},
        severity=Severity.WARNING,
        effect=Effect.ADDRESS,
    )

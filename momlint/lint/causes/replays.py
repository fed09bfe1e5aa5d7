"""Plans the trials of an edit: first a replay in the failures of a few findings, and then a check of the whole file.

Most edits get only the replay, in which the long ranges of a large topology are cut to a few values. A replay only
selects the edit for the check of the whole topology, and decides nothing.
"""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from momlint.analysers.answers import Failure
from momlint.analysers.stopping import size_of
from momlint.base.rule_files import codes_with
from momlint.findings import Severity
from momlint.lint.causes.editing import Edits
from momlint.lint.causes.miniature import shortened_ranges
from momlint.lint.causes.reach import Graph
from momlint.lint.trials.budget import Budget
from momlint.lint.trials.narrowing import narrowing_of, with_topology
from momlint.lint.trials.outcome import Outcome
from momlint.lint.trials.running import Trials, trial_options
from momlint.model.topology.resolved import Group, Tolerate, Topology
from momlint.model.topology.service_levels import has_service_levels

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Estate, Symptoms
    from momlint.lint.options import Options
    from momlint.lint.results import FileResult
    from momlint.model.opened import Opened

#: The steps of all replays, which take about as long as momlint's start.
_REPLAY_STEPS: Final = 300_000
#: This many edits are read even in a topology that is too large for the budget.
_MIN_READINGS: Final = 2
#: A topology up to this size gets `_WHOLE_CHECKS`. A larger one gets one, and its replays use a miniature.
SMALL, _WHOLE_CHECKS = 300, 2
#: A bridged topology up to this size is as cheap to check as a small routed one.
_TINY: Final = 24
#: An edit may multiply the links by this much, and add `_MORE_LINKS`.
_GROWTH, _MORE_LINKS = 4, 100


class EditChecks:
    """Checks edits to one topology file. The replays and the first whole checks each have a budget."""

    def __init__(self, estate: Estate, opened: Opened, options: Options, result: FileResult) -> None:
        self._estate = estate
        self._opened = opened
        self.is_small = size_of(estate.topology) <= SMALL
        self.has_policies = bool(options.policies)
        self._of_run = None if options.select else Outcome.of(result, opened)
        self._narrowing = narrowing = narrowing_of(result, opened, options)
        options = replace(trial_options(options), ignore=(*options.ignore, *codes_with("is_skipped_in_replays")))
        file = opened.source.file
        self._replays = Trials(file, options, Budget(steps=_REPLAY_STEPS, assured=_MIN_READINGS), narrowing=narrowing)
        whole_checks = Budget(trials=_WHOLE_CHECKS if self.is_small else 1)
        self._confirmations = Trials(file, options, whole_checks, effort=4, narrowing=narrowing)
        self._dearest_check = 0.0
        self._most_links = _GROWTH * len(estate.topology.links) + _MORE_LINKS
        #: Whether a whole check costs little more than a replay, so that their budget can pay for further ones.
        self._has_cheap_checks = size_of(estate.topology) <= (_TINY if estate.is_bridged else SMALL)
        self._whole: dict[Edits, Outcome | None] = {}

    @cached_property
    def before(self) -> Outcome | None:
        """Return the check without an edit. The run's own check serves, unless it has left out some rules."""
        return self._of_run or self._confirmations.check(self._opened)

    @property
    def is_exhausted(self) -> bool:
        """Return whether the budget allows no further replay."""
        return self._replays.budget.is_spent

    @property
    def has_spare_work(self) -> bool:
        """Return whether the budget pays in full for another replay, and for one without an edit to compare it with."""
        return self._replays.budget.steps >= 2 * self._dearest_check

    @property
    def may_check(self) -> bool:
        """Return whether the budget allows another check of the whole topology."""
        return not self._confirmations.budget.is_spent or (self._has_cheap_checks and not self.is_exhausted)

    def affects_few_topics(self, edited: Opened) -> bool:
        """Return whether a check of an edited topology in all failures needs only a few of its topics."""
        return self._narrowing is not None and self._narrowing.part_of(edited) is not None

    def read(self, edits: Edits) -> Opened | None:
        """Start a replay, and read the files after some edits. Return None if that is impossible."""
        return self._read(self._replays, edits)

    def read_for_comparison(self, edits: Edits) -> Opened | None:
        """Like `read`, but even if the budget is spent. A replay that has run needs its counterpart."""
        self._replays.budget.assured = max(self._replays.budget.assured, 0) + 1
        return self.read(edits)

    def _read(self, trials: Trials, edits: Edits) -> Opened | None:
        """Return None also if the edited files hold no topology, or a much larger one."""
        files = self._estate.files
        contents = files.contents(edits)
        opened = None if contents is None else trials.read(contents, partial(files.parsed, edits))
        if opened is None or len(opened.topologies) != 1 or (topology := opened.topologies[0].topology) is None:
            return None
        # An error of input may have dropped most links.
        return opened if self._estate.topology.incomplete or len(topology.links) <= self._most_links else None

    def check(self, opened: Opened, *, is_replay: bool = False) -> Outcome | None:
        """Check a topology at the cost of the replays. Return None if the check reaches its limit."""
        steps_before = self._replays.budget.steps
        outcome = self._replays.check(opened, options=replace(self._replays.options, is_replay=is_replay))
        self._dearest_check = max(self._dearest_check, steps_before - self._replays.budget.steps)
        return outcome

    def in_full(self, edits: Edits) -> Outcome | None:
        """Check the whole topology after some edits. Return None if that is impossible, or the checks are used up."""
        if edits not in self._whole and self.may_check:
            trials = self._replays if self._confirmations.budget.is_spent else self._confirmations
            opened = self._read(trials, edits)
            self._whole[edits] = None if opened is None else trials.check(opened)
        return self._whole.get(edits)

    def of_topology(self, topology: Topology) -> Outcome | None:
        """Check another version of the whole topology. Return None if a large one has had its check."""
        if not (self._confirmations.budget.start_trial() or self.is_small):
            return None
        return self._confirmations.check(with_topology(self._opened, topology))

    def remember(self, edits: Edits, outcome: Outcome | None) -> None:
        """Keep a check of the whole topology that has run for another reason."""
        self._whole[edits] = outcome


class Replay:
    """Checks edits in the failures of some samples only, and in a miniature of a large estate.

    No edit needs to remove the faults of the `accepted` rules, all of whose findings the user has hidden.
    """

    def __init__(self, checks: EditChecks, before: Outcome, symptoms: Symptoms, accepted: Set[str]) -> None:
        self._accepted = accepted
        self._checks = checks
        self._whole_before = before
        self._codes = {finding.code for finding in before.faults}
        self._symptoms = symptoms
        self._original = symptoms.estate.topology
        self._failures = list(dict.fromkeys(symptoms.failures))
        self._shortening = () if checks.is_small else shortened_ranges(symptoms)
        self._before: Outcome | None = None
        if self._shortening and not self._is_like_the_estate(self._baseline()):
            self._shortening, self._before = (), None

    def _is_like_the_estate(self, miniature: Outcome | None) -> bool:
        if miniature is None:
            return False
        codes = {finding.code for finding in miniature.faults}
        has_a_sample = any(sample.code in codes for sample in self._symptoms.samples)
        has_new_input_error = any(code.startswith("MOM1") for code in codes - self._codes)
        # A loop stops a trial, so the miniature need not be decided.
        return has_a_sample and not (miniature.result.summary.undecided or has_new_input_error)

    def _baseline(self) -> Outcome | None:
        """Return the replay without an edit. Only an edit that leaves some faults needs it."""
        if self._before is None and (opened := self._checks.read_for_comparison(self._shortening)) is not None:
            self._before = self._replayed(self._narrowed(opened))
        return self._before

    def _replayed(self, narrowed: Opened) -> Outcome | None:
        """Check a narrowed topology. Its ``takeover`` and ``unprotected`` may look idle without the other failures."""
        outcome = self._checks.check(narrowed, is_replay=True)
        if outcome is None:
            return None
        return outcome._replace(faults=tuple(fault for fault in outcome.faults if fault.code != "MOM205"))

    def faults_after(self, edits: Edits) -> int | None:
        """Count the faults that an edit leaves. Return None if it removes none, or adds one."""
        opened = self._checks.read((*self._shortening, *edits))
        if opened is None or self._has_new_problem(opened) or self._is_still_cut(topology_of(opened)):
            return None
        is_quick = not self._shortening and self._checks.affects_few_topics(opened)
        narrowed = opened if is_quick else self._narrowed(opened)
        if narrowed is opened and not self._shortening:
            after = self._checks.check(opened)
            self._checks.remember(edits, after)
            return self._count(after) if after is not None and after.improves_on(self._whole_before) else None
        after = self._replayed(narrowed)
        if after is None:
            return None
        if after.is_decided and not after.faults:
            return 0
        before = self._baseline()
        return self._count(after) if before is not None and after.improves_on(before) else None

    def _count(self, outcome: Outcome) -> int:
        return sum(fault.code not in self._accepted for fault in outcome.faults)

    def learn(self, outcome: Outcome) -> None:
        """Also replay a failure in which an edit has left or caused a fault, although it has passed its replay."""
        graph = Graph(topology_of(outcome.opened))
        for finding in outcome.faults:
            failure = _translated(graph.failure_of(finding), graph.topology, self._original)
            if failure not in self._failures:
                self._failures.append(failure)
                self._before = None
                return

    def _has_new_problem(self, opened: Opened) -> bool:
        problems = (*opened.source.problems, *opened.topologies[0].problems)
        return any(problem.code not in self._codes and problem.severity is not Severity.NOTE for problem in problems)

    def _is_still_cut(self, topology: Topology) -> bool:
        if not self._symptoms.is_cut:
            return False
        graph = Graph(topology)
        for sample, failure in zip(self._symptoms.samples, self._symptoms.failures, strict=True):
            if not graph.reach(sample, _translated(failure, self._original, topology)).stranded:
                return False
        return True

    def _narrowed(self, opened: Opened) -> Opened:
        """Return the input with a ``tolerate`` that covers only the sampled failures, each as a group."""
        topology = topology_of(opened)
        tolerate = topology.tolerate
        if tolerate is None or topology.needs_all_colours or has_service_levels(topology):
            return opened
        groups = []
        for number, sampled in enumerate(self._failures):
            failure = _translated(sampled, self._original, topology)
            if failure != Failure() and not _is_a_colour(failure, topology):
                links, brokers = tuple(sorted(failure.links)), tuple(sorted(failure.brokers))
                groups.append(Group(f"sample {number}", topology.place, links, brokers))
        narrow = None
        if groups:
            exempt, entries = tolerate.unprotected, tolerate.unprotected_entries
            narrow = Tolerate(groups=1, place=tolerate.place, unprotected=exempt, unprotected_entries=entries)
        return with_topology(opened, replace(topology, groups=groups, tolerate=narrow))


def topology_of(opened: Opened) -> Topology:
    """Return the only topology of an input that `EditChecks.read` has accepted."""
    topology = opened.topologies[0].topology
    assert topology is not None
    return topology


def _is_a_colour(failure: Failure, topology: Topology) -> bool:
    declared = (Failure.of(colour.failed_links, colour.failed_brokers) for colour in topology.colours)
    return failure in declared


def _translated(failure: Failure, source: Topology, target: Topology) -> Failure:
    """Return a failure in another version of its topology. A link keeps its ends, but an edit can change its id."""
    if failure == Failure():
        return failure
    names = {source.brokers[broker].id for broker in failure.brokers}
    brokers = frozenset(number for number, broker in enumerate(target.brokers) if broker.id in names)
    links: set[int] = set()
    for failed in failure.links:
        ends = _ends(source, failed)
        parallel = [number for number in range(len(target.links)) if _ends(target, number) == ends]
        same = [number for number in parallel if target.links[number].id == source.links[failed].id]
        links.update(same or parallel[:1])
    return Failure.of(links, brokers)


def _ends(topology: Topology, number: int) -> Sequence[str]:
    link = topology.links[number]
    return sorted((topology.brokers[link.tail].id, topology.brokers[link.head].id))

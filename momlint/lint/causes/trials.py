"""Reads a topology with an edit, and checks it: first in the failures of a few findings, and then in full.

The budget counts brokers, links and topics, and not seconds. So the same files always get the same trials.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.analysers.interface import FleetServices
from momlint.analysers.stopping import size_of
from momlint.base.errors import UsageError
from momlint.base.read_cache import ReadCache
from momlint.base.steps import steps_so_far
from momlint.findings import Finding, Severity
from momlint.findings.baseline import Baseline
from momlint.lint.causes.editing import Edits
from momlint.lint.causes.miniature import shortened_ranges
from momlint.lint.causes.reach import Failure, Graph
from momlint.lint.topology_passes import check_variant
from momlint.model.topology.resolved import Group, Tolerate, Topology
from momlint.readers.inputs.reopening import open_edited

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Estate, Symptoms
    from momlint.lint.options import Options
    from momlint.lint.results import FileResult
    from momlint.readers.inputs.opened import Opened

#: The work of all replays, which takes about as long as momlint's start. One unit is the reading of one link.
_BUDGET: Final = 7_000
#: The fixed work of reading a topology and of checking it, and that of following one class of bridged topics.
_PER_READING, _PER_CHECK, _PER_CLASS = 40, 350, 8
_STEPS_PER_UNIT: Final = 40
#: This many edits are read even in a topology that is too large for the budget.
_MIN_READINGS: Final = 2
#: A topology up to this size gets `_WHOLE_CHECKS`. A larger one gets one, and its replays use a miniature.
SMALL, _WHOLE_CHECKS = 300, 2
#: A bridged topology up to this size is as cheap to check as a small routed one.
_TINY: Final = 24
#: An edit may multiply the links by this much, and add `_MORE_LINKS`.
_GROWTH, _MORE_LINKS = 4, 100
#: These rules give only notes, which no trial reads.
_NOTES: Final = ("MOM407", "MOM408", "MOM501")

#: The code and message of an error or a warning.
FaultKey: TypeAlias = tuple[str, str]


def key_of(finding: Finding) -> FaultKey:
    """Return what identifies a finding although an edit has moved its line."""
    return finding.code, finding.message


class Checked(NamedTuple):
    """The errors and warnings of a check, including the hidden ones, and the amount that it requires."""

    faults: dict[FaultKey, Finding]
    routes: int
    exempt_routes: int
    #: Whether it has decided every requirement, and whether all of them hold.
    is_decided: bool
    holds: bool
    topology: Topology

    @classmethod
    def of(cls, result: FileResult, topology: Topology) -> Checked:
        """Summarise the result of a topology's check."""
        faults = {key_of(finding): finding for finding in result.findings if finding.severity is not Severity.NOTE}
        requirements = result.proof.requirements
        is_decided = not (result.summary.undecided or result.is_stopped)
        is_affected = any(finding.meaning.affects_verdict for finding in faults.values())
        is_open = any(entry.violated or entry.undecided or entry.unchecked for entry in requirements)
        routes = sum(entry.routes + entry.forbidden for entry in requirements)
        holds = is_decided and not (is_affected or is_open)
        return cls(faults, routes, result.proof.exempt_routes, is_decided, holds, topology)

    def improves_on(self, before: Checked) -> bool:
        """Return whether this check has fewer faults than another, no new one, and no more exemptions."""
        exempts_more = before.is_decided and self.exempt_routes > before.exempt_routes
        return self.is_decided and self.faults.keys() < before.faults.keys() and not exempts_more


class Trials:
    """Tries edits to one topology file."""

    def __init__(self, estate: Estate, opened: Opened, options: Options, result: FileResult) -> None:
        self._estate = estate
        self._opened = opened
        # A rule that the run does not select must not make an edit look safe.
        self._options = replace(
            options,
            select=(),
            ignore=(*options.ignore, *_NOTES),
            sections=(),
            certificate_folder=None,
            baseline=Baseline(),
            is_trial=True,
        )
        self.is_small = size_of(estate.topology) <= SMALL
        self._work_left = _BUDGET
        self._readings = 0
        self._dearest_check = 0
        self._most_links = _GROWTH * len(estate.topology.links) + _MORE_LINKS
        #: Whether a whole check costs little more than a replay, so that the budget can pay for further ones.
        self._has_cheap_checks = size_of(estate.topology) <= (_TINY if estate.is_bridged else SMALL)
        self._checks_left = _WHOLE_CHECKS if self.is_small else 1
        self._whole: dict[Edits, Checked] = {}
        self._of_run = None if options.select else Checked.of(result, estate.topology)

    @cached_property
    def before(self) -> Checked:
        """Return the check without an edit. The run's own check serves, unless it has left out some rules."""
        return self._of_run or self.check(self._opened, is_free=True)

    @property
    def is_exhausted(self) -> bool:
        """Return whether the budget allows no further replay."""
        return self._work_left <= 0 and self._readings >= _MIN_READINGS

    @property
    def has_spare_work(self) -> bool:
        """Return whether the budget pays in full for another replay, and for one without an edit to compare it with."""
        return self._work_left >= 2 * self._dearest_check

    @property
    def may_check(self) -> bool:
        """Return whether the budget allows another check of the whole topology."""
        return self._checks_left > 0 or (self._has_cheap_checks and self._work_left > 0)

    def read(self, edits: Edits) -> Opened | None:
        """Read the files after some edits. Return None if they then hold no topology, or a much larger one."""
        contents = self._estate.files.contents(edits)
        if contents is None:
            return None
        self._readings += 1
        try:
            # Equal texts share their record of what to mask, and an edit can leave a column of a sheet unused.
            with ReadCache().active():
                opened = open_edited(self._opened.source.file, self._options.workspace(contents))
        except (OSError, UsageError):
            return None  # The edit has made it another kind of file.
        topology = opened.topologies[0].topology if len(opened.topologies) == 1 else None
        self._work_left -= _PER_READING + (0 if topology is None else size_of(topology))
        original = self._estate.topology
        # An error of input may have dropped most links.
        if topology is None or not (original.incomplete or len(topology.links) <= self._most_links):
            return None
        return opened

    def check(self, opened: Opened, *, is_replay: bool = False, is_free: bool = False) -> Checked:
        """Check a topology. Only a bridged one can need the solver, to search its tolerated failures."""
        topology = topology_of(opened)
        is_bridged = topology.protocol == "relay"
        needs_solver = is_bridged and topology.tolerate is not None and not is_replay
        options = replace(self._options, engine="auto" if needs_solver else "graph", is_replay=is_replay)
        earlier_steps = steps_so_far()
        result = check_variant(opened, options, FleetServices())
        if not is_free:
            work = max(_PER_CHECK, _PER_CLASS * result.proof.questions * is_bridged) + 2 * size_of(topology)
            work += (steps_so_far() - earlier_steps) // _STEPS_PER_UNIT
            self._dearest_check = max(self._dearest_check, work)
            # A search that has met a loop or a limit has followed more copies than its classes suggest.
            self._work_left -= work * (2 if result.is_stopped or result.summary.undecided else 1)
        return Checked.of(result, topology)

    def in_full(self, edits: Edits) -> Checked | None:
        """Check the whole topology after some edits. Return None if that is impossible, or the checks are used up."""
        if edits not in self._whole and self.may_check and (opened := self.read(edits)) is not None:
            self._whole[edits] = self._whole_check(opened)
        return self._whole.get(edits)

    def of_topology(self, topology: Topology) -> Checked | None:
        """Check another version of the whole topology. Return None if a large one has had its check."""
        is_affordable = self.is_small or self.may_check
        return self._whole_check(_with_topology(self._opened, topology)) if is_affordable else None

    def _whole_check(self, opened: Opened) -> Checked:
        self._checks_left -= 1
        return self.check(opened, is_free=self._checks_left >= 0)

    def remember(self, edits: Edits, checked: Checked) -> None:
        """Keep a check of the whole topology that has run for another reason."""
        self._whole[edits] = checked


class Replay:
    """Checks edits in the failures of some samples only, and in a miniature of a large estate."""

    def __init__(self, trials: Trials, symptoms: Symptoms) -> None:
        self._trials = trials
        self._symptoms = symptoms
        self._original = symptoms.estate.topology
        self._failures = list(dict.fromkeys(symptoms.failures))
        self._shortening = () if trials.is_small else shortened_ranges(symptoms)
        self._before: Checked | None = None
        if self._shortening and not self._is_like_the_estate(self._baseline()):
            self._shortening, self._before = (), None

    def _is_like_the_estate(self, miniature: Checked | None) -> bool:
        if miniature is None:
            return False
        codes = {code for code, _ in miniature.faults}
        has_a_sample = any(sample.code in codes for sample in self._symptoms.samples)
        has_new_input_error = any(code.startswith("MOM1") for code in codes - self._codes)
        return has_a_sample and miniature.is_decided and not has_new_input_error

    @property
    def _codes(self) -> set[str]:
        return {code for code, _ in self._trials.before.faults}

    def _baseline(self) -> Checked | None:
        """Return the replay without an edit. Only an edit that leaves some faults needs it."""
        if self._before is None and (opened := self._trials.read(self._shortening)) is not None:
            self._before = self._replayed(self._narrowed(opened))
        return self._before

    def _replayed(self, narrowed: Opened) -> Checked:
        """Check a narrowed topology. Its ``takeover`` and ``unprotected`` may look idle without the other failures."""
        checked = self._trials.check(narrowed, is_replay=True)
        return checked._replace(faults={key: fault for key, fault in checked.faults.items() if fault.code != "MOM205"})

    def faults_after(self, edits: Edits) -> int | None:
        """Count the faults that an edit leaves. Return None if it removes none, or adds one."""
        opened = self._trials.read((*self._shortening, *edits))
        if opened is None or self._has_new_problem(opened) or self._is_still_cut(topology_of(opened)):
            return None
        narrowed = self._narrowed(opened)
        if narrowed is opened and not self._shortening:
            after = self._trials.check(opened)
            self._trials.remember(edits, after)
            return len(after.faults) if after.improves_on(self._trials.before) else None
        after = self._replayed(narrowed)
        if after.is_decided and not after.faults:
            return 0
        before = self._baseline()
        return len(after.faults) if before is not None and after.improves_on(before) else None

    def learn(self, checked: Checked) -> None:
        """Also replay a failure in which an edit has left or caused a fault, although it has passed its replay."""
        graph = Graph(checked.topology)
        for finding in checked.faults.values():
            failure = _translated(graph.failure_of(finding), checked.topology, self._original)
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
        if tolerate is None or topology.needs_all_colours:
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
        return _with_topology(opened, replace(topology, groups=groups, tolerate=narrow))


def _with_topology(opened: Opened, topology: Topology) -> Opened:
    return replace(opened, topologies=[replace(opened.topologies[0], topology=topology)])


def topology_of(opened: Opened) -> Topology:
    """Return the only topology of an input that `Trials.read` has accepted."""
    topology = opened.topologies[0].topology
    assert topology is not None
    return topology


def _is_a_colour(failure: Failure, topology: Topology) -> bool:
    declared = (
        Failure(frozenset(colour.failed_brokers), frozenset(colour.failed_links)) for colour in topology.colours
    )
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
    return Failure(brokers, frozenset(links))


def _ends(topology: Topology, number: int) -> Sequence[str]:
    link = topology.links[number]
    return sorted((topology.brokers[link.tail].id, topology.brokers[link.head].id))

"""Tries an edit in memory: reads an input with other file contents, checks it, and compares the findings.

The search for causes, the corrections of undelivered messages and ``fix`` all try their edits here:

    trials = Trials(unit, trial_options(options), Budget(trials=40))
    before = trials.run({}, Depth.WHOLE)
    after = trials.run({"conf/bridge.conf": edited}, Depth.WHOLE)
    if before is not None and after is not None and after.improves_on(before):
        explained = after.compared_with(before).removed

A trial gives no `Outcome` if the `Budget` is spent, the files cannot be read, or the check reaches its limit. The
limits count steps and not seconds, so the same files get the same trials on every machine.

An edit moves lines, and can change the example in a message. So `Comparison` recognises a finding by its rule, its file
and its subject. One finding about undelivered messages can split into several, so it is recognised by its routes.

In a file with many topics, `Narrowing` checks only a *part*: the topics that the edit can affect, and those that do not
hold in the run. It checks the part with and without the edit. Without the edit, the part must have the faults of the
run, or else the trial checks the whole topology.
"""

from __future__ import annotations

import enum
import math
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.base.errors import UsageError
from momlint.base.read_cache import ReadCache, real_path
from momlint.base.rule_files import traits_of
from momlint.base.steps import Meter
from momlint.checking.adjusting import analyse_input, analyse_without_search
from momlint.checking.reading import Complete, open_unit
from momlint.checking.units import units_of
from momlint.findings import Finding, Severity
from momlint.findings.baseline import Baseline
from momlint.findings.meaning import FindingRole
from momlint.findings.wording import without_lines
from momlint.model.opened import Opened
from momlint.model.topology.written_entries import requirement_path
from momlint.model.units import Deployment, Unit
from momlint.prove.options import size_of
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.rules.analysers import complete
from momlint.rules.interface import FleetServices
from momlint.source.reader import Reader, read_any
from momlint.source.workspace import ReadTimeout, Workspace

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.topology.resolved import Topology
    from momlint.prove.bridged.reductions.topics import AffectedPart

    Reopen: TypeAlias = Callable[[Unit, Workspace, Complete], Opened]


#: The steps that stand for the fixed work of reading an input, and of checking it.
_READING_STEPS, _CHECKING_STEPS = 1_600, 14_000
#: The steps that stand for reading one broker, link or topic. Its check takes twice as many, beside the searches.
_STEPS_PER_ELEMENT: Final = 40
#: The searches of one check may take this many steps, and this many more for each broker, link and topic.
_LIMIT, _LIMIT_PER_ELEMENT = 150_000, 2_000

#: Trials are narrowed in a topology with this many topics, if the part has at most this share of them.
NARROW_FROM, NARROW_SHARE = 50, 0.25

UNDELIVERED: Final = "MOM803"
#: The rule, the file and the subject of a finding.
FindingKey: TypeAlias = tuple[Hashable, ...]
#: The publisher, the subscriber and the requirement of an undelivered message, and the name of its failure scenario.
Route: TypeAlias = tuple[Hashable, str | None]


class Depth(enum.Enum):
    """How much of the pipeline a trial runs. Only outcomes of the same depth can be compared."""

    #: The analysers. The findings of a deployment still point into its generated texts, and its gaps withdraw none.
    TOPOLOGIES = enum.auto()
    #: Also every pass that accounts for gaps or moves findings into the user's files, but none that tries edits.
    WHOLE = enum.auto()


def trial_options(options: Options) -> Options:
    """Return the options of a run for its trials. A rule that the run does not select must not make an edit look safe.

    The trials write nothing, search for no repair or cause, and ask the solver only what the graph search cannot say.
    """
    return replace(
        options,
        engine="graph",
        select=(),
        sections=(),
        certificate_folder=None,
        baseline=Baseline(),
        finds_corrections=False,
        finds_root_causes=False,
        is_trial=True,
    )


def unit_of(opened: Opened) -> Unit:
    """Return the deployment or the topology file that an input was read from."""
    return opened.deployment or opened.source.file


@dataclass(slots=True)
class Budget:
    """What a search may still spend. Several searches can share one budget.

    No trial starts once the `trials` or the `steps` are used up. The first `assured` trials need no steps, so that a
    large input gets a few too.
    """

    trials: float = math.inf
    steps: float = math.inf
    assured: int = 0

    @property
    def is_spent(self) -> bool:
        """Return whether the budget allows no further trial."""
        return self.trials <= 0 or (self.steps <= 0 and self.assured <= 0)

    def start_trial(self) -> bool:
        """Count a trial and return True, or return False if the budget is spent."""
        if self.is_spent:
            return False
        self.trials -= 1
        self.assured -= 1
        return True

    def spend(self, steps: int) -> None:
        """Count the steps that a trial has taken."""
        self.steps -= steps

    def end(self) -> None:
        """Allow no further trial."""
        self.trials = 0


class Trials:
    """Tries edits to one unit, within a `budget`. `effort` multiplies the limit of each check.

    `reopen` reads the unit after an edit, in place of `open_edited`. With a `narrowing`, a check repeats only the
    topics that its edit can affect.
    """

    def __init__(
        self,
        unit: Unit,
        options: Options,
        budget: Budget,
        *,
        effort: int = 1,
        reopen: Reopen | None = None,
        narrowing: Narrowing | None = None,
    ) -> None:
        self.unit = unit
        self.options = options
        self.budget = budget
        self._effort, self._reopen = effort, reopen
        self._narrowing = narrowing

    def run(self, contents: Mapping[str, bytes], depth: Depth = Depth.TOPOLOGIES) -> Outcome | None:
        """Read and check the unit with `contents` in place of those files. Return None if either step gives none."""
        opened = self.read(contents)
        return None if opened is None else self.check(opened, depth)

    def read(self, contents: Mapping[str, bytes], reader: Reader = read_any) -> Opened | None:
        """Start a trial, and read the unit. Return None if the budget is spent, or the unit can no longer be read.

        `reader` parses the YAML of a topology file, and so can edit its data.
        """
        if not self.budget.start_trial():
            return None
        try:
            opened = self.open(contents, reader)
        except (OSError, UsageError):
            return None  # The edit has changed the name or the kind of a file.
        except ReadTimeout:
            self.budget.end()  # The other trials would take as long.
            return None
        self.budget.spend(_READING_STEPS + _STEPS_PER_ELEMENT * _size(opened))
        return opened

    def open(self, contents: Mapping[str, bytes], reader: Reader = read_any) -> Opened:
        """Read the unit outside the budget. Raise `OSError`, `UsageError` or `ReadTimeout` if that fails."""
        workspace = self.options.workspace(contents)
        # Equal texts share their record of what to mask, and an edit can leave a column of a sheet unused.
        with ReadCache().active() if isinstance(self.unit, str) else nullcontext():
            if self._reopen is not None:
                return self._reopen(self.unit, workspace, complete)
            return open_edited(self.unit, workspace, complete, reader)

    def check(
        self,
        opened: Opened,
        depth: Depth = Depth.TOPOLOGIES,
        *,
        options: Options | None = None,
        only_delivery: tuple[str, ...] | None = None,
    ) -> Outcome | None:
        """Check an input that `read` has returned, or a variant of it. Return None if the check reaches its limit.

        `options` replace those of the trials. `only_delivery` is as in `Request`, and needs `Depth.TOPOLOGIES`.
        """
        options = options or self.options
        check = partial(self._check, depth=depth, options=options, only_delivery=only_delivery)
        if self._narrowing is not None and not options.is_replay and only_delivery is None:
            outcome = self._narrowing.outcome(opened, check)
            if outcome is not None:
                return outcome
        return check(opened)

    def _check(
        self, opened: Opened, depth: Depth, options: Options, only_delivery: tuple[str, ...] | None
    ) -> Outcome | None:
        if options.is_trial and not options.is_replay and only_delivery is None and _needs_solver(opened):
            options = replace(options, engine="auto")
        size = _size(opened)
        meter = Meter(self._effort * (_LIMIT + _LIMIT_PER_ELEMENT * size))
        if depth is Depth.WHOLE:
            result = meter.run(partial(analyse_without_search, opened, options, FleetServices()))
        else:
            result = meter.run(partial(analyse_input, opened, options, FleetServices(), only_delivery))
        self.budget.spend(_CHECKING_STEPS + 2 * _STEPS_PER_ELEMENT * size + meter.steps)
        return None if result is None else Outcome.of(result, opened)


class Outcome(NamedTuple):
    """What a check has found in the input `opened`. `result` has the notes and the details of the proof.

    `faults` has the errors, the warnings and the gaps, including the hidden ones. `routes` counts the required and the
    forbidden routes, and `exempt_routes` those that failure scenarios exempt.
    """

    opened: Opened
    result: FileResult
    faults: tuple[Finding, ...]
    routes: int
    exempt_routes: int
    #: Whether the check has decided every requirement, and whether all of them hold.
    is_decided: bool
    holds: bool

    @classmethod
    def of(cls, result: FileResult, opened: Opened) -> Outcome:
        """Summarise the result of a check."""
        faults = tuple(filter(is_fault, result.findings))
        requirements = result.proof.requirements
        is_decided = not (result.summary.undecided or result.is_stopped)
        is_affected = any(finding.meaning.affects_verdict for finding in faults)
        is_open = any(entry.violated or entry.undecided or entry.unchecked for entry in requirements)
        routes = sum(entry.routes + entry.forbidden for entry in requirements)
        holds = is_decided and not (is_affected or is_open)
        return cls(opened, result, faults, routes, result.proof.exempt_routes, is_decided, holds)

    def compared_with(self, before: Outcome) -> Comparison:
        """Compare the faults with those of an earlier check."""
        return Comparison(before.faults, self.faults)

    def improves_on(self, before: Outcome) -> bool:
        """Return whether this check is decided, lacks a fault of another, and has no new fault or exemption."""
        exempts_more = before.is_decided and self.exempt_routes > before.exempt_routes
        return self.is_decided and not exempts_more and self.compared_with(before).is_improvement


class Comparison:
    """The difference between the findings of two checks, in their order.

    `removed` has the earlier findings of which nothing remains. `added` has the later findings that are new, more
    severe or affect more, and those that show a check to be undecided or faulty.
    """

    def __init__(self, before: Sequence[Finding], after: Sequence[Finding]) -> None:
        predecessors = _predecessors(before, after)
        remaining = set(predecessors.values())
        lost_before, lost_after = undelivered_routes(before), undelivered_routes(after)
        self.removed: list[Finding] = []
        for index, finding in enumerate(before):
            routes = routes_of(finding)
            if lost_after.isdisjoint(routes) if routes else index not in remaining:
                self.removed.append(finding)
        self.added: list[Finding] = []
        for index, finding in enumerate(after):
            if routes := routes_of(finding):
                is_new = not lost_before.issuperset(routes)
            else:
                is_new = index not in predecessors or _is_worse(finding, before[predecessors[index]])
            if is_new or finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
                self.added.append(finding)

    @property
    def is_improvement(self) -> bool:
        """Return whether the edit removes a finding and adds none."""
        return bool(self.removed) and not self.added

    @property
    def fixed(self) -> list[Finding]:
        """Return the removed findings, without those whose rule now says something else about their line or subject."""
        successors, fixed = list(self.added), []
        for finding in self.removed:
            successor = next((other for other in successors if _is_reworded(finding, other)), None)
            if successor is None:
                fixed.append(finding)
            else:
                successors.remove(successor)
        return fixed


def _size(opened: Opened) -> int:
    return sum(size_of(loaded.topology) for loaded in opened.topologies if loaded.topology is not None)


def _needs_solver(opened: Opened) -> bool:
    """Return whether the input has a bridged topology with tolerated failures, which the solver may have to search."""
    topologies = (loaded.topology for loaded in opened.topologies if loaded.topology is not None)
    return any(topology.protocol == "relay" and topology.tolerate is not None for topology in topologies)


class Narrowing:
    """Narrows the trials of one topology file. `run` is its check without an edit."""

    def __init__(self, run: Outcome) -> None:
        self._run = run
        #: The latest input that `part_of` got, with the result.
        self._latest: tuple[Opened, AffectedPart | None] | None = None

    def part_of(self, edited: Opened) -> AffectedPart | None:
        """Return the part that the trial of an edited input must check, or None for the whole input."""
        if self._latest is None or self._latest[0] is not edited:
            self._latest = edited, self._find_part(edited)
        return self._latest[1]

    def _find_part(self, edited: Opened) -> AffectedPart | None:
        run = self._run
        before = _only_topology(run.opened)
        after = _only_topology(edited)
        if before is None or after is None or before.protocol != "relay" or len(before.topics) < NARROW_FROM:
            return None
        rules = [traits_of(fault.code) for fault in run.faults]
        if not run.is_decided or not all(rule.hides_no_other_topic or rule.judges_filter_use for rule in rules):
            return None
        from momlint.prove.bridged.reductions.topics import affected_part

        requirements = run.result.proof.requirements
        open_keys = {entry.topic for entry in requirements if entry.violated or entry.undecided or entry.unchecked}
        part = affected_part(before, after, open_keys)
        if part is None or len(part.before.topics) > NARROW_SHARE * len(before.topics):
            return None
        return part

    def outcome(
        self, edited: Opened, check: Callable[[Opened], Outcome | None], *, needs_locations: bool = False
    ) -> Outcome | None:
        """Return the outcome of a whole edited input from a `check` of its part, or None if that cannot show it.

        Its faults about other topics are at their lines in the run, unless the caller `needs_locations`.
        """
        part = self.part_of(edited)
        if part is None:
            return None
        before = check(with_topology(self._run.opened, part.before))
        if before is None or not before.is_decided:
            return None
        # The part lacks the findings about other filters, and has some that only the other topics would prevent.
        comparison = before.compared_with(self._run)
        elsewhere = comparison.removed
        spurious = comparison.added
        if (elsewhere and needs_locations) or not _may_differ_by(elsewhere, spurious, part):
            return None
        after = check(with_topology(edited, part.after))
        if after is None or any(traits_of(fault.code).judges_filter_use for fault in after.compared_with(before).added):
            return None
        return self._combined(edited, before, after, elsewhere, spurious)

    def _combined(
        self, edited: Opened, before: Outcome, after: Outcome, elsewhere: Sequence[Finding], spurious: Sequence[Finding]
    ) -> Outcome:
        """Add the results of the other topics to the check of the edited part."""
        run_proof = self._run.result.proof
        checked = {entry.topic for entry in before.result.proof.requirements}
        others = [entry for entry in run_proof.requirements if entry.topic not in checked]
        proof = replace(
            run_proof,
            requirements=(*after.result.proof.requirements, *others),
            exempt_routes=after.exempt_routes + run_proof.exempt_routes - before.exempt_routes,
        )
        findings = [*Comparison(spurious, after.faults).added, *elsewhere]
        return Outcome.of(replace(after.result, findings=findings, proof=proof), edited)


def narrowing_of(result: FileResult, opened: Opened, options: Options) -> Narrowing | None:
    """Return the narrowing for the `result` of a run, or None if the run has other rules than the built-in ones."""
    return None if options.select or options.policies else Narrowing(Outcome.of(result, opened))


def _may_differ_by(elsewhere: Sequence[Finding], spurious: Sequence[Finding], part: AffectedPart) -> bool:
    """Return whether the faults that a part lacks or adds are certain to be the same after the edit.

    `elsewhere` has the faults of the run that the unedited part lacks, and `spurious` those that only the part has.
    """
    if any(not traits_of(fault.code).judges_filter_use for fault in elsewhere):
        return False
    if any(traits_of(fault.code).hides_no_other_topic for fault in spurious):
        return False
    # One may be the other in different words.
    if elsewhere and any(traits_of(fault.code).judges_filter_use for fault in spurious):
        return False
    # An edit of `topics` can make such a finding true, such as that of an idle `takeover`.
    return not (spurious and part.has_edited_topics)


def _only_topology(opened: Opened) -> Topology | None:
    """Return the topology of an input that has one, and no broker configuration."""
    if opened.deployment is not None or len(opened.topologies) != 1 or opened.topologies[0].configuration is not None:
        return None
    return opened.topologies[0].topology


def with_topology(opened: Opened, topology: Topology) -> Opened:
    """Return an input with another version of its only topology."""
    return replace(opened, topologies=[replace(opened.topologies[0], topology=topology)])


def key_of(finding: Finding) -> FindingKey:
    """Return what identifies a finding after an edit. Several findings about one broker or topic can share it."""
    data, file = finding.data, finding.stable_location[0]
    if "broker" in data:
        return finding.code, file, data["broker"], data.get("via"), data.get("destinations"), data.get("colour")
    if "topic" in data:
        return finding.code, file, data["topic"]
    return finding.code, file, without_lines(finding.message)


def routes_of(finding: Finding) -> list[Route]:
    """Return the routes of an undelivered message, starting with the one that it names. Other findings have none."""
    if finding.code != UNDELIVERED:
        return []
    colour = None if finding.data.get("colour") is None else str(finding.data["colour"])
    routes: list[Route] = []
    for publisher, subscriber, place in finding.undelivered:
        routes.append(((publisher, subscriber, requirement_path(place)), colour))
    return routes or [((finding.reason, *finding.data.items()), colour)]


def undelivered_routes(findings: Iterable[Finding]) -> frozenset[Route]:
    """Return the routes that some findings report as undelivered."""
    return frozenset(route for finding in findings for route in routes_of(finding))


def is_fault(finding: Finding) -> bool:
    """Return whether a finding is an error, a warning, or a note about input that was not checked."""
    return finding.severity is not Severity.NOTE or finding.meaning.role is not FindingRole.FAULT


def _predecessors(before: Sequence[Finding], after: Sequence[Finding]) -> dict[int, int]:
    """Map the positions of later findings to those of earlier ones. Each earlier finding is used once.

    Several findings can share a key. So those with the same message and location pair first, and then looser matches.
    """
    likenesses: tuple[Callable[[Finding], Hashable], ...] = (
        lambda finding: (key_of(finding), finding.message, finding.stable_location),
        lambda finding: (key_of(finding), finding.message),
        key_of,
    )
    predecessors: dict[int, int] = {}
    for likeness in likenesses:
        paired = set(predecessors.values())
        unpaired: dict[Hashable, list[int]] = defaultdict(list)
        for index in reversed(range(len(before))):
            if index not in paired:
                unpaired[likeness(before[index])].append(index)
        for index, finding in enumerate(after):
            if index not in predecessors and (alike := unpaired.get(likeness(finding))):
                predecessors[index] = alike.pop()
    return predecessors


def _is_worse(new: Finding, old: Finding) -> bool:
    return new.severity.rank < old.severity.rank or _pairs(new) > _pairs(old) or _budget_used(new) > _budget_used(old)


def _pairs(finding: Finding) -> int:
    return 0 if finding.affected is None else finding.affected.pairs


def _budget_used(finding: Finding) -> Fraction:
    """Return what a path takes in a finding about a limit such as ``max_latency_ms``, or else 0."""
    amounts = (Fraction(str(value)) for name, value in finding.data.items() if name.startswith("takes_"))
    return max(amounts, default=Fraction(0))


def _is_reworded(old: Finding, new: Finding) -> bool:
    if (old.code, old.file) != (new.code, new.file):
        return False
    return old.span.start.line == new.span.start.line or (bool(old.data) and old.data == new.data)


def open_edited(
    unit: Unit, workspace: Workspace, complete: Complete | None = None, reader: Reader = read_any
) -> Opened:
    """Open a unit with the contents of `workspace`. Raise `OSError` if a main file cannot be read.

    A deployment stores what its addresses lead to. If the edit starts a link to another address, it is found again.
    """
    opened = open_unit(unit, workspace, complete, reader)
    if isinstance(unit, str):
        return opened
    brokers = (broker for part in opened.joined.values() for broker in part.network.brokers.values())
    resolved = dict(unit.peers)
    if all(
        (broker.id, address.host, address.port) in resolved
        for broker in brokers
        for address in broker.addresses()
        if address.host
    ):
        return opened
    files = [unit.described_by.file] if unit.described_by is not None else unit.files
    regrouped = [
        other for other in units_of(files, workspace) if not isinstance(other, str) and other.files == unit.files
    ]
    return open_unit(regrouped[0], workspace, complete) if len(regrouped) == 1 else opened


def open_regrouped(
    unit: Unit, workspace: Workspace, complete: Complete | None = None, *, kinds: Mapping[str, str]
) -> Opened:
    """Like `open_edited`, for an edit that may join or divide deployments. `kinds` has the inputs around the unit.

    Raise `UsageError` if no deployment has the files of the unit any more.
    """
    if isinstance(unit, str):
        # The edit may let a topology file find its deployment. A written folder follows only the next ``render``.
        named = units_of([unit], workspace._replace(compares_written_folders=False), {unit: TOPOLOGY})
        return open_unit(named[0] if len(named) == 1 else unit, workspace, complete)
    if unit.described_by is not None and not unit.is_supplement:
        units = units_of([unit.described_by.file], workspace, {unit.described_by.file: TOPOLOGY})
    else:
        unedited = {file: kind for file, kind in kinds.items() if real_path(file) not in workspace.contents}
        units = units_of([*kinds], workspace, unedited, supplements=True)

    def likeness(other: Deployment) -> tuple[bool, bool, int]:
        shared_files = len(set(other.main_files).intersection(unit.main_files))
        return other.described_by == unit.described_by, other.name == unit.name, shared_files

    deployments = [other for other in units if isinstance(other, Deployment) and {*other.files} & {*unit.files}]
    if not deployments:
        raise UsageError(f"the edit leaves no deployment of {unit.files[0]}")
    return open_unit(max(deployments, key=likeness), workspace, complete)

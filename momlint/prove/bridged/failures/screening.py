"""Asks the solver which subjects any tolerated failure can affect. The search for suspects leaves out all others.

A *subject* is a block of requirements, a large group of requirements with one signature, or the absence of new loops
and duplicates. Their kinds are ``requirements``, ``alike`` and ``faults``. A subject is *at risk* if the solver finds a
failure for it. A *suspect* is a failure that the graph engine must then search.

Requirements have one *signature* if they differ only in their names, as ``sales/1`` from ``shop-1`` and ``sales/2``
from ``shop-2`` do. The *parts* of a signature are the brokers and connections that its topics may cross. A *port* is a
broker with a topic prefix. A graph of ports is cheaper than one of topic classes, but may have faults that no topic
has.

A *task* asks about some subjects of one kind, in one share of the failures. One process runs one task for each kind.
Workers run more and smaller tasks. The subjects at risk are the same, because they do not depend on the division.

The screening of colours tolerates the loss of one group, with a group for each colour. It also asks which of the groups
put a subject at risk.

`SuspectCriteria` says what to look for. `tolerated_failures` builds its queries from the same parts.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Literal, NamedTuple, Protocol, TypeAlias, TypeVar

from momlint.base.clock import with_timer_paused
from momlint.base.errors import TooLarge
from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.limits import TIMED_OUT, RequirementLimits
from momlint.model.bridged.link_filters import prefix_of
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import FailureUnit, failover_targets_of, movable_brokers, tolerance_of
from momlint.model.topology.takeover import ROLES
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.solver_goals import Goals
from momlint.prove.bridged.failures.solver_graphs import Graphs
from momlint.prove.bridged.loops.search import Outcomes
from momlint.solvers.bridged.failures import ALWAYS, NEVER, Condition, FailureModel, Surroundings
from momlint.solvers.bridged.tolerance import ToleranceQuery, merged
from momlint.solvers.sessions import Every, GaveUp, No, SolverSession, Some

#: From this many requirements with one signature, the solver is asked about only one of them.
MANY_ALIKE = 8
#: The other requirements form at most this many blocks. Each block at risk costs one more call of the solver.
MAX_BLOCKS = 32
#: CPU seconds of a query per requirement, arc and simultaneous failure, for the decision to use workers.
_SECONDS_PER_ARC = 20e-6

T = TypeVar("T")
SubjectKind: TypeAlias = Literal["alike", "requirements", "faults"]

#: The solver follows topic classes over about this many links in all, even if the failures are few.
REFINE_UP_TO = 5_000
#: The graph engine may search this many failures for loops and duplicates in place of a larger query.
_FEW_REPLAYS = 32


class SuspectCriteria(NamedTuple):
    """What makes a failure a suspect."""

    #: It violates one of these requirements in a way that the verdict of `normal` operation lacks.
    requirements: Sequence[Requirement] = ()
    normal: DeliveryVerdict | None = None
    #: It causes a loop or duplicate other than these.
    known: Faults | None = None
    #: Whether the leaves need not fail.
    spares_leaves: bool = True
    #: Whether it is a violation to cut, beyond its uplink, a route with an unprotected end (MOM510).
    with_cuts: bool = True
    #: Whether the solver follows topic classes to rule out a loop or duplicate that the ports show.
    refines_faults: bool = True
    #: Whether a failure counts for a requirement only if its own service level lets one of the failed units fail.
    by_level: bool = False

    def is_spared(self, outcomes: Outcomes, unit: FailureUnit) -> bool:
        """Return whether a unit need not fail. A leaf that nothing takes over only exempts its own clients."""
        if unit.kind != "broker" or not self.spares_leaves:
            return False
        leaves, net = outcomes.pruner.leaves, outcomes.net
        return all(
            broker in leaves and next(failover_targets_of(net, broker, role), None) is None
            for broker in unit.brokers
            for role in ROLES
        )


class Screening:
    """The subjects of some criteria. `model` describes their failures. With `by_group`, each is a single group.

    `risks` runs the whole screening. A `ScreeningSpread` calls `tasks`, and then `answer` on its workers.
    """

    def __init__(
        self, outcomes: Outcomes, criteria: SuspectCriteria, model: FailureModel, *, by_group: bool = False
    ) -> None:
        self._outcomes = outcomes
        self._criteria = criteria
        self._by_group = by_group
        #: The large groups of alike requirements, by the position of their first.
        self._groups = {} if criteria.by_level else _large_groups(outcomes, criteria.requirements, model)
        grouped = {position for group in self._groups.values() for position in group}
        #: The positions of the requirements outside those groups.
        self._others = [position for position in range(len(criteria.requirements)) if position not in grouped]
        self._may_add_faults = criteria.known is not None and moves_anything(model) != NEVER
        #: The most units that can fail at once.
        self._failures = sum(budget.limit for budget in model.budgets)

    def risks(self, spread: ScreeningSpread | None) -> Risks:
        """Return the subjects at risk, and record the overdue requirements in the limits of the outcomes."""
        size = (len(self._groups) + len(self._others) + 1) * len(self._outcomes.net.arcs) * self._failures
        answers = None if spread is None else with_timer_paused(partial(spread.risks, self, size * _SECONDS_PER_ARC))
        if answers is None:
            answers = [self.answer(task) for task in self.tasks(1)]
        risks = Risks()
        for answer in answers:
            risks.add(answer)
        limits, requirements = self._outcomes.limits, self._criteria.requirements
        for position, seconds in sorted(risks.overdue.items()):
            key = requirements[position].topic.name
            limits.overdue[key] = seconds
            limits.extend(key, (requirements[other].topic.name for other in self._groups.get(position, ())))
        for first, group in self._groups.items():
            if first in risks.requirements:
                risks.requirements.update(group)
            elif first not in risks.overdue:
                self._outcomes.applied["safe signatures"] += 1
                self._outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.FAULT_TOLERANCE])
        return risks

    def tasks(self, parts: int) -> list[ScreeningTask]:
        """Divide each kind of subject into about `parts` tasks: by topic, and by failure if the subjects are few."""
        subjects_by_kind: dict[SubjectKind, Sequence[Sequence[int]]] = {
            "alike": [[first] for first in self._groups],
            "requirements": _divided(self._others, MAX_BLOCKS),
        }
        if self._may_add_faults:
            subjects_by_kind["faults"] = [()]
        tasks = []
        for kind, subjects in subjects_by_kind.items():
            for some in _divided(subjects, parts):
                shares = max(1, parts // len(subjects))
                tasks += [ScreeningTask(kind, some, share, shares) for share in range(shares)]
        return tasks

    def answer(self, task: ScreeningTask) -> Risks:
        """Run a task. It changes nothing, so it gives the same answer on a worker."""
        return self._answer(task, self._outcomes.limits.copy())

    def _answer(self, task: ScreeningTask, limits: RequirementLimits) -> Risks:
        """Run a task. At a limit, divide it until the subject or the requirement that causes it is alone."""
        positions = [position for subject in task.subjects for position in subject]
        key = self._criteria.requirements[positions[0]].topic.name if len(positions) == 1 else None
        try:
            risks = limits.attempt(partial(self._solve, task), key)
        except (TooLarge, GaveUp):
            if len(task.subjects) == 1:
                return replace(self._unanswered(task), requirements={*positions}, has_given_up=True)
        else:
            if risks is not TIMED_OUT:
                return risks
        # The task has reached a limit. A single requirement is now overdue, and a larger task is divided.
        if key is not None:
            return Risks(overdue={positions[0]: limits.overdue[key]})
        if not positions:
            return self._unanswered(task)  # The search for suspects reaches the limit again, and reports it.
        risks = Risks()
        subjects = task.subjects if len(task.subjects) > 1 else [[position] for position in positions]
        for subject in subjects:
            risks.add(self._answer(task._replace(subjects=[subject]), limits))
        return risks

    def _unanswered(self, task: ScreeningTask) -> Risks:
        """Return the kind of a task as at risk in every failure."""
        group_count = len(self._outcomes.net.topology.groups) if self._by_group else 0
        return Risks({task.kind}, groups={(task.kind, group) for group in range(group_count)})

    def _solve(self, task: ScreeningTask) -> Risks:
        """Ask the solver about a task. Raises `TooLarge` or `GaveUp`."""
        criteria = self._criteria
        requirements = [criteria.requirements[position] for subject in task.subjects for position in subject]
        model = self._model(requirements if task.kind == "alike" else None)
        if not _share_of(task, model):
            return Risks()
        if task.kind == "faults":
            return self._faults(task, model)
        goals = Goals(Graphs(model), with_cuts=criteria.with_cuts)
        if criteria.normal is not None:
            goals.add_requirements(requirements, criteria.normal)
        # The *need* of a goal is a further condition that a failure must meet to count for it.
        need_of = _needs_of_levels(requirements, model) if criteria.by_level else {}
        needs = {name: need_of.get(goal.key, ALWAYS) for goal, name in goals.names.items()}
        session = self._open(task, ToleranceQuery(model, merged(goals.deliveries), goals=needs, faults_need=NEVER))
        subject_of = {
            criteria.requirements[position].topic.name: subject for subject in task.subjects for position in subject
        }
        risks, names = Risks(), [*needs]
        subjects = [subject_of[goal.key] for goal in goals.names]
        # Each witness puts at least one subject at risk. Switch off the goals of those subjects, and ask again.
        while (witness := session.find()) is not None:
            at_risk = witness.true(names)
            if not risks.kinds:
                risks = self._failing(task, model, session)
            risks.requirements.update(position for number in at_risk for position in subjects[number])
            settled = (name for name, subject in zip(names, subjects, strict=True) if subject[0] in risks.requirements)
            session.require(Every([*map(No, settled)]))
        return risks

    def _failing(self, task: ScreeningTask, model: FailureModel, session: SolverSession) -> Risks:
        """Return the kind of a task whose query has a witness, and the groups that are witnesses."""
        risks = Risks({task.kind})
        if self._by_group:
            share = _share_of(task, model)
            for unit, fails in [*model.variables.items()][share.start : share.stop]:
                assert unit.group is not None
                if session.find(fails) is not None:
                    risks.groups.add((task.kind, unit.group))
        return risks

    def _model(self, with_signature: Sequence[Requirement] | None) -> FailureModel:
        """Return the failures of a query. With `with_signature`, only the parts in their signatures fail."""
        outcomes = self._outcomes
        if with_signature is None:
            return FailureModel(outcomes.net, partial(self._criteria.is_spared, outcomes))
        parts = {
            part for signature in map(outcomes.signatures.of, with_signature) if signature for part in signature.parts
        }
        if not outcomes.net.topology.unprotected.isdisjoint(parts):
            parts.update(movable_brokers(outcomes.net))  # A moved link may reconnect an unprotected broker.

        def is_spared(unit: FailureUnit) -> bool:
            return parts.isdisjoint((*unit.connections, *unit.brokers)) or self._criteria.is_spared(outcomes, unit)

        return FailureModel(outcomes.net, is_spared)

    def _faults(self, task: ScreeningTask, model: FailureModel) -> Risks:
        """Ask whether a failure may add a loop or duplicate. Topic classes are needed only if the ports show one."""
        known = self._criteria.known
        assert known is not None
        query = ToleranceQuery(model, faults_need=model.conditions.every((moves_anything(model), model.first_picks)))
        if query.faults_need == NEVER:
            return Risks()

        def load() -> SolverSession:
            session = self._open(task, query)
            if facts := [*query.facts_of(known)]:
                session.require(Every(facts))
            return session

        add_port_faults(query)
        if not query.copies:
            return Risks()
        # Only a class shows which copies belong to a known loop, so skip the query about the ports if there is one.
        session = None if known.looping else load()
        if session is not None and session.find() is None:
            return Risks()
        if self._criteria.refines_faults and refine_faults(query):
            session = load()
            if session.find() is None:
                return Risks()
        return self._unanswered(task) if session is None else self._failing(task, model, session)

    def _open(self, task: ScreeningTask, query: ToleranceQuery) -> SolverSession:
        """Load a query, and restrict it to the failures whose first unit is in the share of a task."""
        session = self._outcomes.cross_check.open_search(query.script())
        if task.shares > 1:
            units, share = [*query.model.variables.values()], _share_of(task, query.model)
            session.require(Every([Some(units[share.start : share.stop]), *map(No, units[: share.start])]))
        return session


class ScreeningTask(NamedTuple):
    """Some subjects of one kind, in share number `share` of `shares` of the failures.

    Each subject lists the positions of its requirements in the criteria. An ``alike`` one lists only its first.

    The units of failure are divided into consecutive shares, and a failure belongs to the share of its first unit.
    """

    kind: SubjectKind
    subjects: Sequence[Sequence[int]] = ((),)
    share: int = 0
    shares: int = 1


@dataclass(slots=True)
class Risks:
    """The answer to some tasks. Requirements are positions in the criteria.

    `kinds` holds the kinds with a subject at risk. `overdue` has the requirements that exceeded their time limit, with
    that limit. If the solver `has_given_up` on a subject, it is at risk. A screening `by_group` also fills `groups`.
    """

    kinds: set[str] = field(default_factory=set)
    requirements: set[int] = field(default_factory=set)
    overdue: dict[int, float] = field(default_factory=dict)
    has_given_up: bool = False
    #: Each kind, with the index of each group whose failure may affect a subject of that kind.
    groups: set[tuple[SubjectKind, int]] = field(default_factory=set)

    def add(self, other: Risks) -> None:
        """Add the answer to another task."""
        self.kinds |= other.kinds
        self.requirements |= other.requirements
        self.overdue |= other.overdue
        self.has_given_up |= other.has_given_up
        self.groups |= other.groups


class ScreeningSpread(Protocol):
    """Distributes the tasks of a screening over workers."""

    def risks(self, screening: Screening, seconds: float) -> Sequence[Risks] | None:
        """Answer `Screening.tasks`, which need about `seconds`. Return None to answer them locally."""
        ...


def _needs_of_levels(requirements: Sequence[Requirement], model: FailureModel) -> dict[str, Condition]:
    """Return, for each requirement with its own ``among``, the condition that one of those brokers has failed."""
    needs = {}
    for requirement in requirements:
        tolerate = requirement.topic.tolerate
        if tolerate is None or tolerate.links or tolerate.groups:
            continue
        pools = [case.brokers.among for case in tolerate.cases]
        if None not in pools:
            brokers = frozenset[int]().union(*filter(None, pools))
            needs[requirement.topic.name] = model.conditions.some(map(model.down, sorted(brokers)))
    return needs


def _share_of(task: ScreeningTask, model: FailureModel) -> range:
    """Return the positions of the units of failure in the share of a task."""
    count = len(model.variables)
    return range(count * task.share // task.shares, count * (task.share + 1) // task.shares)


def _large_groups(outcomes: Outcomes, requirements: Sequence[Requirement], model: FailureModel) -> dict[int, list[int]]:
    """Return the positions of each large group of alike requirements, by the position of its first.

    Equal signatures are not enough. Their corresponding parts must be able to fail in place of each other (`exposure`),
    and the links around them must exempt the corresponding routes (`Surroundings`).
    """
    if len(requirements) < MANY_ALIKE:
        return {}
    exposure = cache(model.exposure)
    surroundings = Surroundings(model, outcomes.pruner.leaves)
    groups: dict[Hashable, list[int]] = defaultdict(list)
    for position, requirement in enumerate(requirements):
        if (signature := outcomes.signatures.of(requirement)) is not None:
            groups[signature.number, surroundings.of(signature.parts), *map(exposure, signature.parts)].append(position)
    return {group[0]: group for group in groups.values() if len(group) >= MANY_ALIKE}


def _divided(items: Sequence[T], most: int) -> list[Sequence[T]]:
    """Cut a sequence into at most `most` slices of nearly equal length."""
    count = min(len(items), most)
    return [items[len(items) * number // count : len(items) * (number + 1) // count] for number in range(count)]


def add_port_faults(query: ToleranceQuery) -> None:
    """Add graphs of loops and duplicates that compare only topic prefixes. They may have faults that no topic has."""
    graphs = Graphs(query.model)
    query.copies, query.connections = graphs.copies_between_ports(), graphs.connections


def are_cheaper_to_replay(outcomes: Outcomes) -> bool:
    """Return whether a search of each failure whose ports show a fault costs less than `refine_faults`.

    That query follows each published filter over each link that has no prefix to stop it, and over its standbys.
    """
    net = outcomes.net
    if outcomes.engine != "auto" or tolerance_of(net).failures > _FEW_REPLAYS:
        return False
    open_arcs = sum(any(not prefix_of(entry.pattern) for entry in arc.entries) for arc in net.arcs)
    return open_arcs * len({need.pattern for need in net.published}) > REFINE_UP_TO


def refine_faults(query: ToleranceQuery) -> bool:
    """Replace the graphs of `add_port_faults` with those of the topic classes. Return False if they are too large."""
    graphs = Graphs(query.model)
    try:
        query.copies, query.connections = graphs.copies_of_classes(), graphs.connections
    except TooLarge:
        return False
    return True


def moves_anything(model: FailureModel) -> Condition:
    """Return the condition that a failure puts a link to new use or moves a client. Only that can add a fault."""
    net = model.net
    if net.has_once:
        return ALWAYS
    moves = [model.down(broker) for broker in sorted(movable_brokers(net))]
    for broker in range(len(net.outs)):
        servers = dict.fromkeys(serving for role in ROLES for serving in model.servers(broker, role).items())
        moves += (condition for server, condition in servers if server != broker)
    return model.conditions.some(moves)

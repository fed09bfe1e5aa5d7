"""Checks CTL and LTL specifications on the path model of a bridged topology.

`decide_in_every_way` covers normal operation and the colours, and `confirm` repeats it with NuSMV. If a specification
holds there, two further searches apply. `ToleratedSearch` covers the tolerated failures that have no colour.
`StoppedStoreSearch` covers those that stop a cluster or a topic, although the cluster still has brokers.

`paths` defines the terms. In short, a *message* is a topic class at one source in one scenario, and each of its copies
is one path. A *case* is a set of such messages with the part of the formula that applies to them. A *home* is the
broker of a publisher in normal operation, and the *source* is the broker that serves it after a failover.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence, Set
from dataclasses import replace
from functools import cached_property
from itertools import chain
from typing import NamedTuple, TypeAlias

from momlint.base.errors import ReplayError, TooLarge
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.address_choices import picked_topology
from momlint.model.bridged.leaves import Leaves
from momlint.model.bridged.network import Arc, net_of
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.scenarios import MAX_FAILURES, FailureUnit, Scenario, tolerated
from momlint.model.bridged.stores import RequiredStores
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.formulas.reading import title
from momlint.model.formulas.syntax import (
    TRUE,
    BooleanOperation,
    BrokerUp,
    Formula,
    Not,
    TemporalOperation,
    TopicMatches,
    VariableIn,
    atoms,
    operators,
)
from momlint.model.formulas.systems import SpecTrue, SpecUndecided, SystemRun, without_lost_goals
from momlint.model.topology.covering import common_filters, covers, is_filter, overlap
from momlint.model.topology.resolved import Colour, Spec, Topic
from momlint.prove.bridged.choices.addresses import Ways
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.failures.exemptions import ScenarioExemptions
from momlint.prove.bridged.graph.copies import Copy
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.specifications.fleets import twins_in_failures
from momlint.prove.bridged.specifications.paths import CopyStates, PathModel, SpecCase, SpecMessage, resolved
from momlint.prove.bridged.stores.availability import StoppedStore, StoreAvailability, situations_of
from momlint.prove.bridged.stores.stalled_routes import (
    Stopper,
    StoppersAnywhere,
    StoreTrial,
    failure_of,
    stalled_by,
    trials_of,
)
from momlint.prove.exemptions import RouteEnd, judge_cut
from momlint.prove.stores.outages import MemberFailure, Outage
from momlint.prove.temporal import TooManyStates, formula_when_tolerated, refute_ctl, refute_ltl
from momlint.solvers.bridged.flow import unroll
from momlint.solvers.sessions import GaveUp

#: The search gives up after listing this many failures.
MAX_LISTED = 50_000
#: Some brokers and connections, as in `Scenario.units`.
_Units: TypeAlias = Set[str | int]

#: The operators that another link can only make true, and those that it can only make false.
_EVENTUALLY, _ALWAYS = frozenset({"EF", "EU", "F", "U"}), frozenset({"AG", "G"})


def decide_in_every_way(
    first: PathModel, ways: Ways, spec: Spec, formula: Formula, cross_check: CrossCheck
) -> tuple[PathModel, SpecTrue | SpecUndecided | SpecViolation]:
    """Like `decide`, for every combination of picked addresses. Also return the model that the result is about."""
    result = decide(first, spec, formula, cross_check)
    if isinstance(result, SpecViolation) or not ways.choices:
        return first, result
    for model in picked_models(first, ways):
        picked = decide(model, spec, formula, cross_check)
        if isinstance(picked, SpecViolation):
            return model, picked
        if isinstance(picked, SpecUndecided):
            result = picked
    return first, result


def picked_models(first: PathModel, ways: Ways) -> Iterator[PathModel]:
    """Yield the model of each other combination of picked addresses. Raises `TooLarge`."""
    for way in ways.every():
        yield PathModel(net_of(picked_topology(first.net, way)))


def decide(
    model: PathModel, spec: Spec, formula: Formula, cross_check: CrossCheck
) -> SpecTrue | SpecUndecided | SpecViolation:
    """Return the first violation of a specification, by colour and source. Raises `TooLarge` and `ReplayError`.

    It must hold for every choice at run time.
    A message that cannot be decided leaves the specification undecided, unless another message violates it.
    """
    result: SpecTrue | SpecUndecided = SpecTrue()
    for case in model.cases(formula, declared=model.applies_to_publications(formula), with_stand_ins=True):
        outcome = decide_messages(model, spec, case, model.messages(case), cross_check)
        if case.shortcut is not None and isinstance(outcome, SpecViolation):
            # The example topic and the path of the finding must not depend on the stand-ins.
            complete = decide_messages(model, spec, case, model.messages(case._replace(shortcut=None)), cross_check)
            if isinstance(complete, SpecTrue):
                source = model.net.names[case.source]
                raise ReplayError(phrase("spec-not-replayed", topic=outcome.message.topic, source=source))
            return complete if isinstance(complete, SpecViolation) else outcome
        if isinstance(outcome, SpecViolation):
            return outcome
        if isinstance(outcome, SpecUndecided):
            result = outcome
    if model.is_reduced:
        cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.SPECIFICATIONS])
    return result


def decide_messages(
    model: PathModel, spec: Spec, case: SpecCase, messages: Iterable[SpecMessage], cross_check: CrossCheck
) -> SpecTrue | SpecUndecided | SpecViolation:
    """Like `decide`, for the messages of one case."""
    is_ltl, owners = spec.logic == "ltl", model.owners_in(case.colour)
    refute = refute_ltl if is_ltl else refute_ctl
    result: SpecTrue | SpecUndecided = SpecTrue()
    try:
        ways = (resolved(plain, case.formula, owners, is_ltl=is_ltl) for plain in messages)
        for message in chain.from_iterable(ways):
            # `resolved` has shown that the formula holds for some ways without listing them for the solver.
            if message is None:
                cross_check.skip(phrase("whether-holds", title=title(spec)))
                continue
            copies = CopyStates(message, owners)
            if copies.grows and operators(case.formula):
                source = model.net.names[case.source]
                result = SpecUndecided(phrase("spec-topic-grows", topic=message.topic, source=source))
                continue
            run = refute(copies, case.formula)
            cross_check.specification(message.net, message.topic_class, case.formula, is_ltl=is_ltl, holds=run is None)
            if run is not None:
                _replay(message, copies)
                return SpecViolation(message, case.formula, copies, run, case.home)
    except (TooLarge, TooManyStates):
        return SpecUndecided(phrase("search-too-large"))
    return result


def _replay(message: SpecMessage, copies: CopyStates) -> None:
    """Follow a message with the forwarding rules of the SMT engine. Raise `ReplayError` if it goes elsewhere."""
    try:
        _, spots, _ = unroll(message.net, message.topic_class, [(message.source, Rewritten())])
    except GaveUp:
        return  # Those rules do not cover the message, so the cross-check has counted it as not confirmed.
    if set(spots) != {copy.spot for copy in copies.states[1:]}:
        raise ReplayError(phrase("spec-not-replayed", topic=message.topic, source=message.net.names[message.source]))


def confirm(
    model: PathModel, number: int, program: str | None, seconds: float, *, holds: bool
) -> SpecTrue | SpecUndecided:
    """Repeat one of `PathModel.formulas` with NuSMV. Raises `TooLarge`, or `ReplayError` if the results differ."""
    from momlint.prove.bridged.specifications.export import Export, render_smv
    from momlint.solvers import nusmv

    text = render_smv(Export(model, built_in=False), [number])
    try:
        (answer,) = nusmv.run(nusmv.find_nusmv(program), text, traces=False, timeout=seconds)
    except GaveUp as reason:
        return SpecUndecided(str(reason))
    if answer.holds != holds:
        raise ReplayError(phrase("nusmv-differs", verdict="true" if answer.holds else "false"))
    return SpecTrue()


class SpecViolation(NamedTuple):
    """A message for which a specification is false. `formula` is what the specification says about that message."""

    message: SpecMessage
    formula: Formula
    copies: CopyStates
    run: SystemRun
    home: int


class _Messages(NamedTuple):
    """The messages of some `homes` that meet a `condition` on their topic. None stands for all brokers."""

    condition: Formula = TRUE
    homes: Sequence[int] | None = None


class StoppedStoreSearch:
    """The search for one specification, which holds while all stores work. Methods raise `TooLarge`.

    Suppose that ``vault`` loses its controller quorum with the zone ``a``. It then takes no record and forwards none,
    so ``EF loc = vault`` is false. `trials_of` lists such failures, as it does for delivery. A stopped topic holds back
    only its own messages, so the formula is checked once for each entry, limited to the topics of that entry.
    """

    def __init__(self, outcomes: Outcomes, model: PathModel, spec: Spec) -> None:
        self._outcomes = outcomes
        self._model = model
        self._spec = spec
        self._net = model.net
        self._required = RequiredStores(self._net)
        self._formula = model.formula_of(spec)
        judge = StoreAvailability(self._net.topology, outcomes.cross_check.engines, outcomes.queries)
        self._stoppers = StoppersAnywhere(self._net, judge, situations_of(self._net))
        #: The messages of each key of a `Stopper`.
        self._messages: dict[str | None, _Messages] = {None: _Messages()}
        #: Whether the formula was decided in some such failure, which no solver repeats.
        self.has_searched = False

    def first_violation(self) -> StoppedViolation | None:
        """Return the violation in the first failure in which the specification is false, or None."""
        net, outcomes = self._net, self._outcomes
        may_move_links = net.has_once or any(cluster.quorum for cluster in net.topology.clusters)
        # A stopped store then only removes links, and less forwarding cannot make this formula false.
        if is_monotone(self._formula, rising=False) and not may_move_links:
            return None
        stoppers = self._stoppers
        stoppers.collect([*self._publications()], self._required)
        for number, trial in enumerate(trials_of(outcomes, stoppers) if stoppers.may_stop else ()):
            if number >= MAX_FAILURES:
                raise TooLarge
            certain = [stopper for stopper in trial.stopped if not stopper.unknown]
            violation = self._in_trial(trial, certain)
            if violation is not None:
                return violation
            if len(certain) < len(trial.stopped):
                # This raises `TooLarge` if a store of unknown replication could violate the specification.
                self._in_trial(trial, trial.stopped)
        return None

    def _publications(self) -> Iterator[Requirement]:
        """Yield the topics of each publisher. The filters of the formula divide them, since each may have its store."""
        net, topology = self._net, self._net.topology
        syntax = topology.syntax
        named = dict.fromkeys(atom.filter for atom in atoms(self._formula) if isinstance(atom, TopicMatches))
        sources: list[tuple[Topic, Need | None]] = []
        sources += ((topic, None) for topic in topology.topics if topic.publishers and not topic.incomplete)
        listed = (need for need in net.published if need.entry is None and need.pattern is not None)
        sources += ((Topic(need.name, need.place, (need.broker,), ()), need) for need in listed)
        for topic, publication in self._by_origin(sources):
            dividing = [text for text in named if overlap(text, topic.filter, syntax)]
            dividing = [text for text in dividing if not covers(text, topic.filter, syntax)]
            parts = [part for text in dividing for part in common_filters(topic.filter, text, syntax)]
            conditions: dict[str, Formula] = {part: TopicMatches(part) for part in parts}
            rest: Formula = TopicMatches(topic.filter)
            for text in parts:
                rest = BooleanOperation("&", rest, Not(TopicMatches(text)))
            conditions[topic.filter] = rest
            subscribers = tuple(Subscriber(broker, topic.place) for broker in topic.subscribers)
            for text, condition in conditions.items():
                key = f"{topic.name} ({len(self._messages)})"
                self._messages[key] = _Messages(condition, topic.publishers)
                part = replace(topic, name=key, stated_filter=text, is_filter=is_filter(text, syntax))
                own = publication and publication._replace(name=text, pattern=net.language.filter(text))
                # A publication belongs to no entry, even if one has its filter as the key.
                entry = topic.name if publication is None else None
                yield Requirement(part, topic.publishers, subscribers, (), publication=own, declared_as=entry)

    def _by_origin(self, sources: Sequence[tuple[Topic, Need | None]]) -> Iterator[tuple[Topic, Need | None]]:
        """Divide the publishers of each entry by the JetStream origins that they write to."""
        required = self._required
        for topic, publication in sources:
            entries = self._net.topology.entry_stores.get(topic.name, ())
            if not required.are_streams or publication is not None:
                yield topic, publication
                continue
            by_origins: dict[Hashable, list[int]] = defaultdict(list)
            for publisher in topic.publishers:
                by_origins[tuple(required.stream_routes.of(entries, publisher, publisher).written)].append(publisher)
            yield from ((replace(topic, publishers=tuple(brokers)), None) for brokers in by_origins.values())

    def _in_trial(self, trial: StoreTrial, stopped: Sequence[Stopper]) -> StoppedViolation | None:
        """Return a violation in a trial, whichever addresses the links have picked."""
        for way in chain([trial.scenario.way], self._outcomes.ways.every()):
            violation = self._in_failure(replace(failure_of(trial), way=way), stopped)
            if violation is not None:
                return violation
        return None

    def _in_failure(self, failure: Scenario, stopped: Sequence[Stopper]) -> StoppedViolation | None:
        for key in dict.fromkeys(stopper.key for stopper in stopped):
            own = [stopper for stopper in stopped if stopper.key in (None, key)]
            for formula, colour in self._formulas_in(failure):
                violation = self._violation(formula, self._messages[key], failure, stalled_by(failure, own))
                if violation is not None and any(stopper.unknown for stopper in own):
                    raise TooLarge  # It depends on replicas that the files do not show.
                if violation is not None:
                    return self._blamed(violation, replace(failure, colour=colour), own)
        return None

    def _formulas_in(self, failure: Scenario) -> Iterator[tuple[Formula, Colour | None]]:
        """Yield what the specification requires in a failure, with the colour that declares it, if there is one."""
        model = self._model
        colours = [
            number
            for number, scenario in enumerate(model.scenarios)
            if (scenario.units, scenario.members) == (failure.units, failure.members)
        ]
        for number in colours:
            yield model.in_colour(self._formula, number), model.scenarios[number].colour
        if not colours:
            formula = formula_when_tolerated(self._net.topology, model.names, self._spec)
            yield model.scoped(self._spec, formula), None

    def _violation(
        self, formula: Formula, messages: _Messages, failure: Scenario, stalled: Scenario
    ) -> SpecViolation | None:
        first = self._model
        is_declared = first.may_apply_to_publications(formula) or first.applies_to_publications(self._formula)
        is_tolerated = bool(failure.failed) and failure.colour is None
        homes = range(len(self._net.outs)) if messages.homes is None else messages.homes
        if is_tolerated:
            homes = [home for home in homes if failure.moved.publishers.get(home, home) is not None]
        model, excuses = first.in_scenario(stalled), Excuses(failure)
        limited = BooleanOperation("->", messages.condition, formula)
        for case in model.cases(limited, declared=is_declared, homes=homes):
            self.has_searched = True
            required = case.formula
            if is_tolerated and excuses.may_apply:
                required = without_lost_goals(required, excuses.present(case))
            if required == TRUE:
                continue
            without_solver = CrossCheck(Engines(), Queries())
            remaining = case._replace(formula=required)
            result = decide_messages(model, self._spec, remaining, model.messages(case), without_solver)
            if isinstance(result, SpecUndecided):
                raise TooLarge
            if isinstance(result, SpecViolation):
                return result
        return None

    def _blamed(self, violation: SpecViolation, failure: Scenario, stopped: Sequence[Stopper]) -> StoppedViolation:
        """Blame the first store that stops a link from a broker which the message reaches."""
        reached = {copy.broker for copy in violation.copies.states}
        next_links = {failure.net.arcs[arc].link for broker in reached for arc in failure.net.outs[broker]}
        held = next((stopper for stopper in stopped if not next_links.isdisjoint(stopper.links)), stopped[0]).held
        stop = StoppedStore(held, MemberFailure(failure.members), self._stoppers.exposure(held))
        return StoppedViolation(self._model.in_scenario(failure), violation, stop, self._stoppers.outages)


class ToleratedViolation(NamedTuple):
    """A violation, and the model whose only scenario is its failure."""

    model: PathModel
    violation: SpecViolation


class StoppedViolation(NamedTuple):
    """A violation while a store accepts no write. `model` has that failure as its only scenario."""

    model: PathModel
    violation: SpecViolation
    stop: StoppedStore
    #: The outages that the store must survive.
    outages: Sequence[Outage]


class _Holding(NamedTuple):
    """A failure after which the formula holds for a source, and the footprint that it then has."""

    failed: _Units
    footprint: _Units


class ToleratedSearch:
    """The search for one `formula`, which has no condition on `colour`. It may be about the `declared` messages.

    Without `drops_goals`, the formula keeps its duty to reach the brokers that are down or excused.

    A tolerated failure is checked like a colour, with two exceptions. A publisher without a working broker sends
    nothing. And a message need not reach a broker that is down, or whose route ``unprotected`` excuses.

    The *footprint* of a source holds the brokers and connections on which the formula's value for its messages depends.
    If the formula holds after one failure, it holds after each larger one that adds nothing of that footprint.
    """

    def __init__(
        self, model: PathModel, leaves: Leaves, spec: Spec, formula: Formula, *, declared: bool, drops_goals: bool
    ) -> None:
        self._drops_goals = drops_goals
        self._model = model
        self._spec = spec
        self._formula = formula
        self._declared = declared
        self._cross_check = CrossCheck(Engines(), Queries())
        #: The brokers whose state the formula tests. They are in every footprint.
        self._watched = {atom.broker for atom in atoms(formula) if isinstance(atom, BrokerUp)}
        #: For each source, the failures after which the formula holds.
        self._holding: dict[int, list[_Holding]] = defaultdict(list)
        self._sources = set(range(len(model.net.outs)))
        #: The twins that the search removes from a large topology, because others stand in for them.
        self._spare: set[int] = set()
        self._net = model.net
        if model.is_large:
            self._drop_spare_twins(leaves)

    def _drop_spare_twins(self, leaves: Leaves) -> None:
        """Keep one of each set of interchangeable edges as a source, and a few as receivers (see `fleets`)."""
        net = self._net
        assert net.topology.tolerate is not None
        # One twin may be the source, each failed unit may stop another, and one more must still get its copy.
        needed = 2 + max(case.size for case in net.topology.tolerate.cases)
        for twins in twins_in_failures(net, leaves, self._formula):
            self._sources.difference_update(twins[1:])
            self._spare.update(twins[needed:])
        self._net = net.with_arcs([arc for arc in net.arcs if self._spare.isdisjoint((arc.tail, arc.head))])

    def violations(self) -> Iterator[ToleratedViolation]:
        """Yield the violations, those of the smallest failures first. Raises `TooLarge` or `ReplayError`."""
        # The formula may be false in normal operation or in a colour, which the specification then exempts by name.
        exempts_normal = bool([*self._check(Scenario(self._net, ()), self._sources)])
        colours = {scenario.units for scenario in self._model.scenarios}
        # The sources whose footprint in normal operation has each unit. An `unsettled` one has no footprint, so every
        # failure checks it.
        depending = defaultdict(list)
        for source in self._sources:
            for _, footprint in self._holding[source]:
                for unit in footprint:
                    depending[unit].append(source)
        unsettled = {source for source in self._sources if not self._holding[source]}
        needs_move = self._needs_move and not exempts_normal
        for count, scenario in enumerate(tolerated(self._net, lambda unit: self._is_spared(unit, needs_move))):
            if count >= MAX_LISTED:
                raise TooLarge
            failed = scenario.units
            if failed in colours:
                continue
            affected = unsettled.union(*(depending[unit] for unit in failed))
            yield from self._check(scenario, {source for source in affected if not self._is_known(source, failed)})

    @cached_property
    def _needs_move(self) -> bool:
        """Return whether a failure that only removes links cannot make the formula false."""
        if self._net.has_once or not self._has_footprints or self._model.tells_colours_apart(self._spec):
            return False
        return is_monotone(self._formula, rising=False)

    def _is_spared(self, unit: FailureUnit, needs_move: bool) -> bool:
        if unit.kind == "broker" and self._spare.issuperset(unit.brokers):
            return True
        return needs_move and not unit.members and self._moving.isdisjoint(unit.brokers)

    def _is_known(self, source: int, failed: _Units) -> bool:
        """Return whether the formula holds after a part of a failure, and the rest misses the footprint it has then."""
        for smaller, footprint in self._holding[source]:
            if smaller <= failed and footprint.isdisjoint(failed - smaller):
                return True
        return False

    def _check(self, scenario: Scenario, sources: Set[int]) -> Iterator[ToleratedViolation]:
        """Yield the violations of some sources in one failure, and record the footprints of the other sources."""
        footprints: dict[int, set[str | int]] = {}
        for source in sorted(sources):
            server = scenario.moved.publishers.get(source, source)
            if server is not None:
                footprints[source] = {server, *self._watched}
        if not footprints:
            return
        model = self._model.in_scenario(scenario)
        excuses = Excuses(scenario)
        violating = set()
        for case in model.cases(self._formula, declared=self._declared, homes=[*footprints]):
            violation = self._violation(model, case, excuses, footprints[case.home])
            if violation is not None:
                violating.add(case.home)
                yield ToleratedViolation(model, violation)
        if self._has_footprints:
            for source in footprints.keys() - violating:
                self._holding[source].append(_Holding(scenario.units, footprints[source]))

    def _violation(
        self, model: PathModel, case: SpecCase, excuses: Excuses, footprint: set[str | int]
    ) -> SpecViolation | None:
        """Decide one case, and add to the `footprint` of its source."""
        messages = []
        for message in model.messages(case):
            path = _sufficient_path(message, case.formula)
            if path is None:
                messages.append(message)
            footprint.update(self._footprint(message) if path is None else _units_of(path))
        result = decide_messages(model, self._spec, case, messages, self._cross_check)
        if not isinstance(result, SpecTrue) and self._drops_goals and excuses.may_apply:
            # A link that moves could end the excuse.
            footprint.update(self._moving)
            remaining = without_lost_goals(case.formula, excuses.present(case))
            if remaining == TRUE:
                return None
            result = decide_messages(model, self._spec, case._replace(formula=remaining), messages, self._cross_check)
        if isinstance(result, SpecUndecided):
            raise TooLarge
        return result if isinstance(result, SpecViolation) else None

    @cached_property
    def _has_footprints(self) -> bool:
        """Return False if a failure far from a message can change its paths, through demand or a stream that moves."""
        return not (self._net.has_demand_links or self._net.membership.floating)

    def _footprint(self, message: SpecMessage) -> Iterator[str | int]:
        net = message.net
        for (broker, _), steps in message.topic_class.steps.items():
            yield broker
            yield from self._bringing_links.get(broker, ())
            arcs = [net.arcs[step.arc] for step in steps]
            if net.has_choices:
                # An alternative competes for the message even if its filters reject it.
                arcs += [net.arcs[number] for number in net.outs[broker] if net.arcs[number].choice]
            yield from _units_of(arcs)

    @cached_property
    def _bringing_links(self) -> dict[int, set[int]]:
        """Map each broker to those whose failure may give it a further link, or change one of its links."""
        bringing: dict[int, set[int]] = defaultdict(set)
        for arc in self._net.arcs:
            standbys = dict(self._net.topology.links[arc.link].alternatives)
            addresses = set(standbys).union(*standbys.values())
            addresses.update(via for _, via in arc.needs if via is not None)
            for sender in (arc.tail, *standbys.get(arc.tail, ())):
                bringing[sender] |= addresses
        return bringing

    @cached_property
    def _moving(self) -> set[int]:
        """Return the brokers whose failure does more than to remove links."""
        topology = self._net.topology
        with_clients = set(topology.takeover).union(*(targets.brokers for targets in topology.takeover.values()))
        moving = {*self._watched, *self._net.membership.moving, *topology.with_hosted(with_clients)}
        return moving.union(*self._bringing_links.values())


def _units_of(arcs: list[Arc]) -> Iterator[str | int]:
    """Yield the connections and receivers that some arcs need."""
    for arc in arcs:
        yield from (arc.wire, arc.head)
        yield from (wire for wire, _ in arc.needs)


def _sufficient_path(message: SpecMessage, formula: Formula) -> list[Arc] | None:
    """Return a path that makes ``EF loc in …`` true for as long as it works, or None for any other formula."""
    net = message.net
    match formula:
        case TemporalOperation("EF", VariableIn("loc", goals)) if not (net.has_choices or net.has_once):
            copies = [Copy.published_at(message.source)]
        case _:
            return None
    # One copy for each broker and name is enough here, because a miss only leads to the exact check.
    paths: dict[object, list[Arc]] = {copies[0].spot: []}
    for copy in copies:
        if copy.broker in goals:
            return paths[copy.spot]
        for step, after in message.sends(copy):
            if after.spot not in paths and after.spot not in message.topic_class.deep:
                paths[after.spot] = [*paths[copy.spot], net.arcs[step.arc]]
                copies.append(after)
    return None


class Excuses:
    """The brokers that a message need not reach in one failure."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        self._topology = scenario.normal.topology
        self.may_apply = bool(scenario.down or (scenario.failed and self._topology.unprotected))

    @cached_property
    def _exemptions(self) -> ScenarioExemptions:
        return ScenarioExemptions(self._scenario)

    def present(self, case: SpecCase) -> set[int]:
        """Return the brokers that work and that have no excuse, for the messages of one case."""
        topology = self._topology
        present = set(self._scenario.normal.owners) - self._scenario.down
        if not topology.unprotected:
            return present
        # `linked` has one bit for each broker from which links lead to a broker.
        linked = self._exemptions.sources
        reached = {broker for broker in present if linked[broker] >> case.source & 1}
        reaches_core = bool(self._exemptions.reaching_core >> case.source & 1)
        publisher = RouteEnd(case.home, case.source, reaches_core=reaches_core)
        for broker in present - reached:
            receiver = RouteEnd(broker, broker, reaches_core=bool(self._exemptions.reached_from_core >> broker & 1))
            if judge_cut(topology, publisher, receiver) == "exempt":
                present.remove(broker)
        return present


def is_monotone(formula: Formula, *, rising: bool) -> bool:
    """Return whether more forwarding can only make a formula true (`rising`), or can only make it false.

    The other operators depend on where a copy stays, which another link changes in either direction. For LTL, the
    result is about one path that more forwarding makes longer.
    """
    match formula:
        case Not(operand):
            return is_monotone(operand, rising=not rising)
        case BooleanOperation("&" | "|" | "->" as operator, left, right):
            left_rising = not rising if operator == "->" else rising
            return is_monotone(left, rising=left_rising) and is_monotone(right, rising=rising)
        case TemporalOperation(operator, operand, left):
            parts = (operand,) if left is None else (left, operand)
            allowed = _EVENTUALLY if rising else _ALWAYS
            return operator in allowed and all(is_monotone(part, rising=rising) for part in parts)
    return not operators(formula)

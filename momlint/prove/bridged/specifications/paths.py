"""Builds the transition systems on which the temporal specifications of a bridged topology are checked.

Each copy of a message is one path, and a copy that is not forwarded stays at its broker for ever. A message is a
topic class at one source in one colour. The filters of a formula refine the classes, so all topics of a class give
the formula the same value. In a formula, `src` is the publisher's *home*, even after a failover. The source is the
broker that then serves the publisher, and `loc` is the current one.

`PathModel` lists the messages. `resolved` picks the run-time choices under which one may violate a formula.
"""

from __future__ import annotations

import copy as copying
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from math import prod
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np

from momlint.base.errors import TooLarge
from momlint.model.bridged.filters import Tokens, begins
from momlint.model.bridged.forks import Fork
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.scenarios import Scenario, scenario_in
from momlint.model.bridged.topic_class import Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.formulas.reading import read_spec
from momlint.model.formulas.syntax import (
    TRUE,
    Atom,
    BooleanOperation,
    BrokerUp,
    Formula,
    Not,
    Same,
    TemporalOperation,
    TopicMatches,
    TruthValue,
    VariableIn,
    atoms,
    fold,
)
from momlint.model.formulas.systems import SpecError
from momlint.model.formulas.vocabulary import names_of, with_normal_operation
from momlint.prove.bridged.graph.arrivals import with_demand
from momlint.prove.bridged.graph.copies import MAX_STATES, Copy, Guards, sends
from momlint.prove.bridged.graph.topic_classes import Classes, published_topics
from momlint.prove.bridged.specifications.fleets import StandIns
from momlint.prove.temporal import refute_ltl

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.formulas.systems import Truth
    from momlint.model.topology.resolved import Spec, Topology


#: Up to this many ways are all listed, so that the solver can confirm each.
MAX_LISTED = 32
#: The search visits at most this many partial ways.
_MAX_VISITED = 2_000
_Decision: TypeAlias = tuple[Fork, Rewritten]
#: The arcs that each decision picks.
_Picks: TypeAlias = Mapping[_Decision, tuple[int, ...]]

#: The maximum number of transitions of one message, and of topic sets that the filters of one formula distinguish.
MAX_TRANSITIONS, MAX_TOPIC_SETS = 2_000_000, 10_000
#: Edges stand in for each other in a topology with more brokers than this.
STAND_IN_FROM = 50
#: The condition that a client can publish the topic, because it begins with the broker's prefix.
_HAS_PREFIX = TopicMatches("")
_EVERY_TOPIC = Constrained((), ())


class PathModel:
    """Lists the messages that the specifications of a topology are about. Methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork) -> None:
        topology = net.topology
        self.names = names_of(with_normal_operation(topology))
        valid = valid_specs(topology)
        adds_dollars = topology.syntax_facts.has_dollar_topics and not net.language.dollars
        adds_dollars &= any(_names_dollar_topic(formula) for _, formula in valid)
        self.net = net_of(topology, dollars=True) if adds_dollars else net
        #: The specifications that must not see the $ topics, which only a filter of another one has added.
        self._without_dollars = {
            spec.place for spec, formula in valid if adds_dollars and not _names_dollar_topic(formula)
        }
        self.sets = TopicSets(self.net.language)
        colours = topology.colours if topology.colours_declared else ()
        self.scenarios = [scenario_in(self.net, colour) for colour in colours]
        if not colours or len(colours) < len(self.names.colours):
            self.scenarios.append(Scenario(self.net, ()))
        #: The valid specifications, each with its formula.
        self.formulas = [(spec, self.scoped(spec, formula)) for spec, formula in valid]
        self.is_large = len(net.outs) > STAND_IN_FROM
        #: Whether some edges have stood in for others.
        self.is_reduced = False
        self._classes: dict[int, Classes] = {}
        #: The results of `_refined`, which all scenarios share.
        self._parts: dict[object, list[tuple[Constrained, Formula]]] = {}

    def scoped(self, spec: Spec, formula: Formula) -> Formula:
        """Limit a formula of a specification to the topics that it is about."""
        if spec.place in self._without_dollars:
            return BooleanOperation("->", TopicMatches("#"), formula)
        return BooleanOperation("->", _HAS_PREFIX, formula) if any(self.net.prefixes) else formula

    def formula_of(self, spec: Spec) -> Formula:
        """Return the formula that the file has at the place of a specification."""
        return next(formula for other, formula in self.formulas if other.place == spec.place)

    def tells_colours_apart(self, spec: Spec) -> bool:
        """Return whether a specification names a colour in which something fails."""
        formula = self.formula_of(spec)
        conditions = (atom for atom in atoms(formula) if isinstance(atom, VariableIn) and atom.variable == "colour")
        return any(not atom.values <= self.names.intact for atom in conditions)

    def in_colour(self, formula: Formula, colour: int) -> Formula:
        """Return what a formula requires in one of the `scenarios`."""
        return fold(formula, partial(_in_colour, colour=colour, down=self.scenarios[colour].down))

    def in_scenario(self, scenario: Scenario) -> PathModel:
        """Return a model with one other scenario, for formulas without a condition on `colour`."""
        model = copying.copy(self)
        model.scenarios = [scenario]
        model.owners = self.owners
        model._classes = {}
        return model

    @cached_property
    def owners(self) -> NDArray[np.int64]:
        """Return the value of `loc` at each broker. An internal step counts as the broker that it belongs to."""
        return np.array(self.net.owners)

    def owners_in(self, colour: int) -> NDArray[np.int64]:
        """Return `owners` in a colour, in which a floating node may have moved to another member."""
        scenario = self.scenarios[colour]
        return np.array(scenario.net.owners) if scenario.homes else self.owners

    def matches(self, text: str, source: int, topic: Tokens) -> bool:
        """Return whether a topic that is published at `source` matches the filter of a formula."""
        return self.sets.matches(self._constraint(text, source), topic)

    def applies_to_publications(self, formula: Formula) -> bool:
        """Return whether a formula is about the declared publications, as opposed to every topic at every broker.

        A formula that is true of all publications, wherever they go, can only be about other messages.
        """
        if self.net.publishes_anything:
            return False
        is_about_paths = any(_is_location(atom) for atom in atoms(formula))
        return not is_about_paths or next(self.cases(formula, declared=True), None) is not None

    def may_apply_to_publications(self, formula: Formula) -> bool:
        """Like `applies_to_publications`, for any states of the brokers."""
        if self.net.publishes_anything:
            return False
        for home, needs in self.net.published_at.items():
            from_home = fold(formula, partial(from_source, home=home, source=home))
            if self._refined(from_home, home, [*published_topics(needs)]):
                return True
        return False

    def cases(
        self, formula: Formula, *, declared: bool, with_stand_ins: bool = False, homes: Sequence[int] | None = None
    ) -> Iterator[SpecCase]:
        """Yield the cases in which a formula is not trivially true, ordered by colour and then by home.

        In a large topology, `with_stand_ins` omits the twins of earlier sources, and gives each case its `shortcut`.
        """
        with_stand_ins &= self.is_large
        homes = range(len(self.net.outs)) if homes is None else homes
        for colour, scenario in enumerate(self.scenarios):
            in_colour = self.in_colour(formula, colour)
            if in_colour == TRUE:
                continue
            scope = shortcut = None
            if with_stand_ins:
                net = self._classes_in(colour).net
                scope = StandIns(net, in_colour)
                shortcut = Classes(net, scope, self.sets)
            for home in homes:
                # Without a working failover target, a publisher stays at its failed broker.
                target = scenario.moved.publishers.get(home)
                source = home if target is None else target
                from_home = fold(in_colour, partial(from_source, home=home, source=source))
                if from_home == TRUE or home in self.names.internal:
                    continue
                published = self._published(home, source) if declared else (_EVERY_TOPIC,)
                if scope is not None and source == home and not scope.is_new(source, published):
                    self.is_reduced = True
                    continue
                # `_refined` reads only the prefix of the source, so the sources with one prefix share its result.
                key = from_home, self.net.prefixes[source], published
                if key not in self._parts:
                    self._parts[key] = self._refined(from_home, source, published)
                yield from (SpecCase(colour, source, *part, home, shortcut) for part in self._parts[key])

    def _published(self, home: int, source: int) -> tuple[Constrained, ...]:
        """Return the topics of a broker's publishers, as the broker that serves them stores those topics."""
        needs = self.net.published_at.get(home, ())
        return tuple(published_topics(self.net.as_called(need, source) for need in needs))

    def messages(self, case: SpecCase) -> Iterator[SpecMessage]:
        """Yield the topic classes of a case."""
        classes = case.shortcut or self._classes_in(case.colour)
        if isinstance(classes.scope, StandIns):
            classes.scope.source = case.source
            self.is_reduced |= classes.scope.is_thinned
        for topic_class in classes.split(case.source, [case.topics]):
            yield SpecMessage(case.colour, case.source, classes.net, topic_class)

    def _classes_in(self, colour: int) -> Classes:
        if colour not in self._classes:
            scenario = self.scenarios[colour]
            requirements = requirements_of(self.net) if self.net.has_demand_links else []
            moved = [requirement.moved(scenario.moved) for requirement in requirements]
            self._classes[colour] = Classes(self.forwarding(with_demand(scenario.net, moved)), sets=self.sets)
        return self._classes[colour]

    @staticmethod
    def forwarding(net: BridgedNetwork) -> BridgedNetwork:
        """Return a topology with only the subscriptions that decide where a message goes.

        The subscriptions of a deployment are not all known, so there may be demand for any link.
        """
        return replace(net, wanted=()) if net.topology.partial_topics or not net.asks else net

    def _constraint(self, text: str, source: int) -> Constraint:
        if text == _HAS_PREFIX.filter:
            return whole(begins(self.net.prefixes[source]))
        return whole(self.net.language.filter(self.net.topology.brokers[source].prefix + text))

    def _refined(
        self, formula: Formula, source: int, published: Sequence[Constrained]
    ) -> list[tuple[Constrained, Formula]]:
        """Split topic sets by the filters of a formula. Return the parts for which it is not trivially true."""
        parts = []
        waiting = [(topics, formula) for topics in reversed(published)]
        while waiting:
            topics, rest = waiting.pop()
            if rest == TRUE or self.sets.example(topics) is None:
                continue
            condition = next((atom for atom in atoms(rest) if isinstance(atom, TopicMatches)), None)
            if condition is None:
                parts.append((topics, rest))
                if len(parts) > MAX_TOPIC_SETS:
                    raise TooLarge
                continue
            constraint = self._constraint(condition.filter, source)
            waiting += [
                (topics._replace(outside=(*topics.outside, constraint)), _assuming(rest, condition, value=False)),
                (topics._replace(inside=(*topics.inside, constraint)), _assuming(rest, condition, value=True)),
            ]
        return parts


class SpecMessage(NamedTuple):
    """A topic class in the scenario with the index `colour`. `net` is the topology that forwards it."""

    colour: int
    source: int
    net: BridgedNetwork
    topic_class: TopicClass

    @property
    def topic(self) -> str:
        """Return the example topic as the source's clients call it."""
        example, prefix = self.topic_class.example, self.net.prefixes[self.source]
        return self.net.language.text(example[len(prefix) :] if example[: len(prefix)] == prefix else example)

    def sends(self, copy: Copy) -> list[tuple[Step, Copy]]:
        """Return the steps of a copy. Only picked or open links remain, so ``once`` takes the first of them."""
        return [(step, after) for step, after in sends(self.net, self.topic_class, copy, Guards()) if not step.unless]


class SpecCase(NamedTuple):
    """The topics of one `home` at its `source` in one scenario, with a formula that refers only to `loc`.

    `shortcut` follows them only to the `StandIns` of the edges.
    """

    colour: int
    source: int
    topics: Constrained
    formula: Formula
    home: int
    shortcut: Classes | None = None


def resolved(
    message: SpecMessage, formula: Formula, owners: NDArray[np.int64], *, is_ltl: bool
) -> Iterator[SpecMessage | None]:
    """Yield the message under each way of choosing, or None for skipped ways. Raises `TooLarge` or `TooManyStates`.

    At a fork, a broker gives a copy to one of several alternatives. A *decision* is a fork together with one name of
    the message, and a *way of choosing* picks an outcome for each decision. A fallback is an alternative like any
    other.

    The search picks one decision at a time. If the formula certainly holds whatever the open decisions are, it skips
    all the ways that complete the current picks. For CTL, a three-valued evaluation decides this.
    """
    forks = message.net.forks.possible if message.net.has_choices else {}
    steps = message.topic_class.steps.items() if forks else ()
    decisions = {(forks[step.arc], name) for (_, name), outgoing in steps for step in outgoing if step.arc in forks}
    if not decisions:
        yield message
        return
    # A few ways are all listed, so that the solver can confirm each.
    skips = prod(len(_outcomes(fork)) for fork, _ in decisions) > MAX_LISTED
    waiting: list[_Picks] = [{}]
    for _ in range(_MAX_VISITED):
        if not waiting:
            return
        picks = waiting.pop()
        chosen = _restricted(message, picks)
        copies = _OpenCopies(chosen, owners, picks)
        if copies.undecided is None:
            yield chosen
        elif skips and not copies.grows and copies.satisfy(formula, is_ltl=is_ltl):
            yield None
        else:
            waiting += ({**picks, copies.undecided: arcs} for arcs in _outcomes(copies.undecided[0]))
    raise TooLarge


def _outcomes(fork: Fork) -> tuple[tuple[int, ...], ...]:
    return (*fork.alternatives, ()) if fork.optional else fork.alternatives


def _restricted(message: SpecMessage, picks: _Picks) -> SpecMessage:
    """Return a message without the steps that are not picked."""
    steps = {**message.topic_class.steps}
    for (fork, name), picked in picks.items():
        others = {arc for arcs in fork.alternatives for arc in arcs}.difference(picked)
        steps[fork.broker, name] = tuple(step for step in steps[fork.broker, name] if step.arc not in others)
    return message._replace(topic_class=replace(message.topic_class, steps=steps))


class CopyStates:
    """The states of the copies of one message. Implements `momlint.model.formulas.systems.System`.

    If the topic `grows` without limit, the states are incomplete. Raises `TooLarge`.

    State 0 is the published message. A copy that is not forwarded is its own successor.
    """

    def __init__(self, message: SpecMessage, owners: NDArray[np.int64]) -> None:
        self.states = [Copy.published_at(message.source)]
        self.grows = False
        numbers = {self.states[0]: 0}
        # `heads` lists the successors of all states in order, and `firsts` the position at which each state's begin.
        firsts: list[int] = []
        heads: list[int] = []
        for state, copy in enumerate(self.states):
            successors = set()
            for _, after in message.sends(copy):
                if after.spot in message.topic_class.deep:
                    self.grows = True
                    continue
                successors.add(numbers.setdefault(after, len(self.states)))
                if len(numbers) > len(self.states):
                    self.states.append(after)
            firsts.append(len(heads))
            heads += sorted(successors) or [state]
            if len(self.states) > MAX_STATES or len(heads) > MAX_TRANSITIONS:
                raise TooLarge
        self.locations = owners[[copy.broker for copy in self.states]]
        self._firsts, self._heads = np.array([*firsts, len(heads)]), np.array(heads)

    def let_stay(self, may_stay: Sequence[bool]) -> None:
        """Make some states their own successors."""
        successors = [
            sorted({*self.successors(state), state} if stays else {*self.successors(state)})
            for state, stays in enumerate(may_stay)
        ]
        self._firsts, self._heads = np.cumsum([0, *map(len, successors)]), np.concatenate(successors)

    def atom(self, atom: Atom) -> Truth:
        """Evaluate a constant or a condition on `loc` in every state."""
        if isinstance(atom, TruthValue):
            return np.full(len(self.states), atom.value)
        assert isinstance(atom, VariableIn)
        return np.isin(self.locations, sorted(atom.values))

    def successors(self, state: int) -> NDArray[np.int64]:
        """Return the successors of a state in ascending order."""
        return self._heads[self._firsts[state] : self._firsts[state + 1]]

    def before(self, targets: Truth) -> Truth:
        """Return the states with a successor in `targets`. Raises `TooLarge`."""
        if self._heads.size * (targets.size // len(self.states)) > 32 * MAX_TRANSITIONS:
            raise TooLarge
        result: Truth = np.logical_or.reduceat(targets[self._heads], self._firsts[:-1])
        return result


class _OpenCopies(CopyStates):
    """The copies of a message under all the ways that complete `picks`. `undecided` is the first open decision.

    It has the moves of every open alternative. `satisfy` uses a logic with three values for CTL: in each state, a
    formula is certainly true, certainly false, or depends on the open decisions.
    """

    def __init__(self, message: SpecMessage, owners: NDArray[np.int64], picks: _Picks) -> None:
        super().__init__(message, owners)
        self.undecided: _Decision | None = None
        forks, numbers = message.net.forks.possible, {copy: state for state, copy in enumerate(self.states)}
        #: The successors by state, decision and outcome. The first decision of a state has only one outcome, with the
        #: moves that depend on no open decision.
        self._decisions: list[list[list[list[int]]]] = []
        for copy in self.states:
            moves = [(step.arc, numbers[after]) for step, after in message.sends(copy) if after in numbers]
            is_open = {arc: arc in forks and (forks[arc], copy.topic) not in picks for arc, _ in moves}
            decisions = [[[after for arc, after in moves if not is_open[arc]]]]
            for fork in dict.fromkeys(forks[arc] for arc in is_open if is_open[arc]):
                self.undecided = self.undecided or (fork, copy.topic)
                decisions.append([[after for arc, after in moves if arc in arcs] for arcs in _outcomes(fork)])
            self._decisions.append(decisions)
        # A copy may stay if each decision has an outcome without a successor.
        self.let_stay([not any(map(all, decisions)) for decisions in self._decisions])

    def satisfy(self, formula: Formula, *, is_ltl: bool) -> bool:
        """Return whether a formula holds however the open decisions fall. It may hold although this returns False."""
        if is_ltl:
            return refute_ltl(self, formula) is None
        certainly_true, _ = self._bounds(formula)
        return bool(certainly_true[0])

    def _bounds(self, formula: Formula) -> tuple[Truth, Truth]:
        """Return the states in which a CTL formula is certainly true, and those in which it is certainly false."""
        match formula:
            case Not(operand):
                true, false = self._bounds(operand)
                return false, true
            case BooleanOperation(operator, left, right):
                return _joined(operator, self._bounds(left), self._bounds(right))
            case TemporalOperation(operator, operand, left):
                true, false = self._bounds(operand)
                step, dual = (self._some, self._every) if operator[0] == "E" else (self._every, self._some)
                everywhere, nowhere = np.ones_like(true), np.zeros_like(true)
                if operator[1] == "X":
                    return step(true), dual(false)
                if operator[1] == "G":
                    always = _fixpoint(everywhere, lambda states: true & step(states))
                    return always, _fixpoint(nowhere, lambda states: false | dual(states))
                holds, fails = (everywhere, nowhere) if left is None else self._bounds(left)
                until = _fixpoint(nowhere, lambda states: true | (holds & step(states)))
                return until, _fixpoint(everywhere, lambda states: false & (fails | dual(states)))
        true = self.atom(formula)
        return true, ~true

    def _every(self, targets: Truth) -> Truth:
        """Return the states whose successors are certainly all in `targets`."""
        return ~self.before(~targets)

    def _some(self, targets: Truth) -> Truth:
        """Return the states that certainly have a successor in `targets`."""
        forced = [
            any(all(any(targets[after] for after in outcome) for outcome in decision) for decision in decisions)
            for decisions in self._decisions
        ]
        result: Truth = np.array(forced) | self._every(targets)
        return result


def _joined(operator: str, left: tuple[Truth, Truth], right: tuple[Truth, Truth]) -> tuple[Truth, Truth]:
    (left_true, left_false), (right_true, right_false) = left, right
    if operator == "&":
        return left_true & right_true, left_false | right_false
    if operator == "|":
        return left_true | right_true, left_false & right_false
    if operator == "->":
        return left_false | right_true, left_true & right_false
    equal = (left_true & right_true) | (left_false & right_false)
    different = (left_true & right_false) | (left_false & right_true)
    return (different, equal) if operator == "xor" else (equal, different)


def _fixpoint(states: Truth, step: Callable[[Truth], Truth]) -> Truth:
    while not np.array_equal(following := step(states), states):
        states = following
    return states


def valid_specs(topology: Topology) -> list[tuple[Spec, Formula]]:
    """Return the specifications that can be read, each with its formula."""
    names = names_of(with_normal_operation(topology))
    read = [(spec, read_spec(names, spec.text, spec.logic)) for spec in topology.specs]
    return [(spec, result.formula) for spec, result in read if not isinstance(result, SpecError)]


def filters_in(formulas: Iterable[Formula]) -> list[str]:
    """Return the distinct topic filters of some formulas."""
    conditions = (atom for formula in formulas for atom in atoms(formula))
    return [*dict.fromkeys(atom.filter for atom in conditions if isinstance(atom, TopicMatches))]


def _names_dollar_topic(formula: Formula) -> bool:
    return any(text.startswith("$") for text in filters_in([formula]))


def _is_location(atom: Atom) -> bool:
    return isinstance(atom, Same) or (isinstance(atom, VariableIn) and atom.variable == "loc")


def _assuming(formula: Formula, condition: Atom, *, value: bool) -> Formula:
    return fold(formula, lambda atom: TruthValue(value) if atom == condition else atom)


def _in_colour(atom: Atom, colour: int, down: frozenset[int]) -> Atom:
    if isinstance(atom, BrokerUp):
        return TruthValue(atom.broker not in down)
    return TruthValue(colour in atom.values) if isinstance(atom, VariableIn) and atom.variable == "colour" else atom


def from_source(atom: Atom, home: int, source: int) -> Atom:
    """Substitute a publisher into an atom. Compared with `loc`, `src` is the broker that serves it."""
    if isinstance(atom, Same):
        return VariableIn("loc", frozenset({source}))
    return TruthValue(home in atom.values) if isinstance(atom, VariableIn) and atom.variable == "src" else atom

"""Decide CTL and LTL specifications by explicit-state model checking.

    decide_spec(overlay, names_of(topology), text, "ctl") -> SpecTrue | SpecFalse(trace) | SpecError | SpecUndecided

The path model follows one message (variables src, dest, loc, colour, topic and broker….state). The failover model
tracks client connections (broker….state, publisher….pub_bro…, subscriber….sub_bro…, …_topic).

A formula's variables select its model. A formula with only broker states uses the failover model if the topology
declares `takeover`. Both logics work on both models, except that the path model has no past-time operators.

`path_model` checks a formula on the paths of the overlay, and `refute_alternatives` on those that it lacks: after a
failover, over an uplink or after another tie. `tolerated` checks it in the tolerated failures. `failover_model` checks
the formulas about failover.

`src` and `dest` stay the homes of the clients. Compared with `loc`, they stand for the brokers that serve them.

A *home* is the broker that clients use before any failover. A *colour* is a failure scenario, and an integer named
``colours`` is a set of them, with one bit for each. To *fold* a formula is to substitute known values into its atoms,
and to simplify it. The topic -1 stands for any topic.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from graphlib import CycleError, TopologicalSorter
from typing import TYPE_CHECKING, Literal

from momlint.base.clock import cpu_seconds
from momlint.base.errors import ReplayError
from momlint.model.formulas.reading import read_spec
from momlint.model.formulas.syntax import (
    TRUE,
    Atom,
    Formula,
    Same,
    TemporalOperation,
    TruthValue,
    VariableIn,
    atoms,
    fold,
    operators,
    subformulas,
)
from momlint.model.formulas.systems import SpecError, SpecFalse, SpecResult, SpecTrue, SpecUndecided
from momlint.model.formulas.vocabulary import SpecVocabulary
from momlint.prove.routed.specifications.path_model import by_topic, colour_classes, with_colour
from momlint.prove.routed.specifications.traces import Lasso, PathValues, TracedMessage, trace_of
from momlint.prove.routed.uplinks.walks import RouteEnd, RouteGroup, WalkSearch, brokers_of

if TYPE_CHECKING:
    from momlint.model.formulas.systems import SpecTrace
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.tables import Moves
    from momlint.prove.routed.budgets.longest import Choices


def decide_spec(
    overlay: Overlay,
    names: SpecVocabulary,
    text: str,
    logic: Literal["ctl", "ltl"],
    timeout: float | None = None,
    moves: Moves | None = None,
    walks: WalkSearch | None = None,
    dests: Container[int] | None = None,
) -> SpecResult:
    """Decide whether the specification `text` holds in every initial state of its model.

    `timeout` is in seconds, or None. Pass `moves` to reuse them across specifications. An invalid specification is
    returned as a `SpecError`. Without `walks`, the path model has only the overlay's paths, and no failover. Pass
    `dests` if the overlay's paths to all other destinations are known not to give the first counterexample.
    """
    from momlint.solvers.sessions import GaveUp

    deadline = None if timeout is None else cpu_seconds() + timeout
    read = read_spec(names, text, logic)
    if isinstance(read, SpecError):
        return read
    formula, model = read
    try:
        if model == "overlay":
            from momlint.prove.routed.specifications.path_model import decide_walks

            is_client = None if walks is None else walks.is_client
            result = decide_walks(overlay, names, formula, deadline, moves, is_client, dests)
            if walks is None or not isinstance(result, SpecTrue):
                return result
            trace = refute_alternatives(walks, names, formula)
            return result if trace is None else SpecFalse(trace)
        if logic == "ctl":
            from momlint.prove.routed.specifications.failover_model import decide_ctl

            return decide_ctl(names, formula)
        from momlint.prove.routed.specifications.failover_model import decide_ltl

        return decide_ltl(names, formula, deadline)
    except GaveUp as reason:
        return SpecUndecided(str(reason))


def refute_alternatives(search: WalkSearch, names: SpecVocabulary, formula: Formula) -> SpecTrace | None:
    """Return a counterexample, if the formula holds in the overlay but not on all paths. Prefer one without a tie.

    A formula must hold on each such path by itself. Paths can be exponentially many, but few differ for one formula.
    The search therefore works back from the destination. At each broker, it keeps one onward path for each combination
    of truth values of the formula's parts.
    """
    after_tie = None
    for trace in _Alternatives(search, names, formula).counterexamples():
        if not trace.needs_tie:
            return trace
        after_tie = after_tie or trace
    return after_tie


class _Alternatives:
    """Searches the paths that the overlay lacks. It checks one route for each group that the formula treats alike."""

    def __init__(self, search: WalkSearch, names: SpecVocabulary, formula: Formula) -> None:
        self._search, self._names, self._formula = search, names, formula
        self._down = search.model.overlay.failed_broker
        #: The sets of brokers that the formula names. Brokers in the same sets have the same `_trait`.
        self._named_sets = []
        for atom in atoms(formula):
            if isinstance(atom, VariableIn) and atom.variable in ("src", "dest", "loc"):
                self._named_sets.append(atom.values)
        classes = colour_classes(formula, self._down)
        #: The first colour of each class that the formula treats alike, and the set of all its colours.
        self._colour_classes = [(members[0], sum(1 << colour for colour in members)) for members in classes]
        self._may_tie = search.model.computes_routes and self._tells_paths_apart()

    def _tells_paths_apart(self) -> bool:
        """Return whether a tie can change the formula. It cannot if all paths arrive and the formula sees no more."""
        model = self._search.model
        names_a_place = any(isinstance(atom, VariableIn) and atom.variable == "loc" for atom in atoms(self._formula))
        counts_hops = any(operator.endswith("X") for operator in operators(self._formula))
        is_configured = any(map(model.leaves_shortest_paths, range(len(model.hops))))
        if names_a_place or is_configured:
            return True
        return counts_hops and not holds_for_any_length(self._formula) and model.may_tie("hops")

    def counterexamples(self) -> Iterator[SpecTrace]:
        """Yield a counterexample for each group of routes and colours that has one."""
        search, names = self._search, self._names
        if not (self._may_tie or names.takeover or any(search.is_client)):
            return
        for for_topic, topics in by_topic(names, self._formula):
            for topic, publishers, subscribers in demands_of(names, for_topic, topics):
                for group in search.route_groups(publishers, subscribers, self._trait, with_failed_ends=True):
                    if self._may_tie or not search.is_in_overlay(group):
                        yield from self._of_group(for_topic, topic, group)

    def _trait(self, broker: int) -> tuple[bool, ...]:
        return tuple(broker in values for values in self._named_sets)

    def _of_group(self, formula: Formula, topic: int, group: RouteGroup) -> Iterator[SpecTrace]:
        for_route = fold(formula, self._message(topic, group.first, group.last).known)
        if for_route == TRUE:
            return
        for colour, members in self._colour_classes:
            if not (colours := members & group.colours):
                continue
            folded = fold(for_route, partial(with_colour, down=self._down, colour=colour))
            if folded == TRUE:
                continue
            for part, choices in self._search.walks(group.first, group.last, colours):
                if violating_path(folded, choices) is not None and (example := group.example(part, self._exempt)):
                    yield self._trace(topic, *example)

    def _exempt(self, source: int, dest: int) -> int:
        """Return the colours in which the formula does not cover the messages between two homes."""
        exempt = 0
        for colours, sources, dests in self._names.exempt:
            if (sources is None or source in sources) and (dests is None or dest in dests):
                exempt |= sum(1 << colour for colour in colours)
        return exempt

    def _message(self, topic: int, first: RouteEnd, last: RouteEnd) -> TracedMessage:
        return TracedMessage(first.home, last.home, topic, first.server, last.server)

    def _trace(self, topic: int, first: RouteEnd, last: RouteEnd, colour: int) -> SpecTrace:
        message = self._message(topic, first, last)
        folded = fold(fold(self._formula, message.known), partial(with_colour, down=self._down, colour=colour))
        choices = self._search.walk(first, last, colour)
        path = violating_path(folded, choices)
        if path is None:
            raise ReplayError("a specification holds on one of the routes that share its counterexample")
        return replace(
            trace_of(self._names, message, colour, Lasso.of(path), folded),
            is_alternative=True,
            needs_tie=path != brokers_of(choices.source, choices.own_path()),
            uplinks=self._search.describe_uplinks(first, last, path),
        )


def demands_of(
    names: SpecVocabulary, formula: Formula, topics: Sequence[int]
) -> Iterator[tuple[int, list[int], list[int]]]:
    """Yield each topic with distinct ends, and the publishers and subscribers for which a formula may be false."""
    brokers = tuple(range(len(names.brokers)))
    first_topics: dict[tuple[tuple[int, ...], tuple[int, ...]], int] = {}
    for topic in topics:
        # ``[1:]`` gives a topic's publishers and subscribers.
        first_topics.setdefault((brokers, brokers) if topic < 0 else names.topics[topic][1:], topic)
    for (publishers, subscribers), topic in first_topics.items():
        yield topic, _open(formula, "src", publishers), _open(formula, "dest", subscribers)


def holds_for_any_length(formula: Formula) -> bool:
    """Return whether a formula sees only the ends of a path, and holds on each path that arrives.

    A formula with *n* next-step operators cannot tell apart two paths with more than *n* brokers between their ends.
    """
    if not all(isinstance(atom, Same | TruthValue) for atom in atoms(formula)):
        return False
    next_steps = sum(
        isinstance(part, TemporalOperation) and part.operator.endswith("X") for part in subformulas(formula)
    )
    for hops in range(1, next_steps + 3):
        message = TracedMessage(source=0, dest=hops, topic=-1, start=0, goal=hops)
        if not Lasso.of(range(hops + 1)).holds(fold(formula, message.known), 0):
            return False
    return True


def _open(formula: Formula, variable: str, brokers: Sequence[int]) -> list[int]:
    """Return the brokers for which a formula is not simply true if a variable has that value."""

    def known(atom: Atom, broker: int) -> Atom:
        if isinstance(atom, VariableIn) and atom.variable == variable:
            return replace(TRUE, value=broker in atom.values)
        return atom

    return [broker for broker in brokers if fold(formula, partial(known, broker=broker)) != TRUE]


def violating_path(formula: Formula, choices: Choices) -> tuple[int, ...] | None:
    """Return the brokers of a path on which a formula about `loc` is false. Prefer the path of the overlay."""
    values = _path_values(formula)
    if values.holds_on_all(choices.steps):
        return None
    own = brokers_of(choices.source, choices.own_path())
    if not values.holds(own):
        return own
    next_hops = {broker: choices.next_hops(broker) for broker in choices.steps}
    if all(len(hops) == 1 for hops in next_hops.values()):
        return None
    try:
        paths = _distinct_paths(values, next_hops)[choices.source]
    except CycleError:
        paths = _all_paths(next_hops, choices.source)
    return next((path for path in paths if not values.holds(path)), None)


@lru_cache(maxsize=256)
def _path_values(formula: Formula) -> PathValues:
    """Return the evaluator of a formula. All routes and failures with that formula share it."""
    return PathValues(formula)


def _distinct_paths(values: PathValues, next_hops: dict[int, list[int]]) -> dict[int, Iterator[tuple[int, ...]]]:
    """Return enough paths from each broker to stand for all. Raise `CycleError` if a message can loop."""
    onward = {broker: [hop for hop in hops if hop != broker] for broker, hops in next_hops.items()}
    paths: dict[int, list[tuple[int, ...]]] = {}
    for broker in TopologicalSorter(onward).static_order():
        candidates = [(broker, *path) for hop in onward[broker] for path in paths[hop]]
        if broker in next_hops[broker]:
            candidates.append((broker,))
        by_values: dict[tuple[bool, ...], tuple[int, ...]] = {}
        for path in candidates:
            by_values.setdefault(values.of_parts(path), path)
        paths[broker] = list(by_values.values())
    return {broker: iter(distinct) for broker, distinct in paths.items()}


def _all_paths(next_hops: dict[int, list[int]], source: int) -> Iterator[tuple[int, ...]]:
    """Yield each path from a broker. A broker breaks a tie in the same way if the message returns to it."""
    waiting: list[tuple[int, ...]] = [(source,)]
    while waiting:
        path = waiting.pop()
        for hop in next_hops[path[-1]]:
            if hop == path[-1]:
                yield path
            elif hop in path:
                yield (*path, hop)
            else:
                waiting.append((*path, hop))

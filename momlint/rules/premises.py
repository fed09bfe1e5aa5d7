"""Reports a specification whose premise is never met, so that it says nothing about the network (MOM205).

`find_impossible_premises` finds a premise that no message meets. The test knows the messages and the scenarios, but not
the links. It assumes that a message can reach any broker, so ``AG (loc = lobby -> colour = amber)`` is not reported,
even if no link leads to the lobby.

`unmet_premise` finds a premise that no run meets, such as the one that ``G a -> b`` has for lack of brackets. No run
meets a premise if the specification still holds with FALSE as its conclusion. The analysers decide that like any other
specification. In the path model, the test applies only to missing brackets, because another premise may describe a path
that the network should never have. `find_impossible_premises` tests those without the links.

The *path model*, ``overlay`` in the code, describes one message on its way. Its variables are the publisher ``src``,
the subscriber ``dest``, the current broker ``loc``, the ``topic`` and the ``colour``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property, partial
from itertools import compress, permutations, product
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.formulas.reading import can_check, read_spec, title
from momlint.model.formulas.syntax import (
    FALSE,
    TRUE,
    Atom,
    Binary,
    BooleanOperation,
    BrokerUp,
    ConstantNode,
    Formula,
    Node,
    Not,
    TemporalOperation,
    TopicMatches,
    TruthValue,
    Unary,
    VariableIn,
    atoms,
    fold,
    parse,
)
from momlint.model.formulas.vocabulary import names_of, with_normal_operation
from momlint.model.topology.covering import covers, overlap
from momlint.model.topology.takeover import Role, targets_of
from momlint.prove.exemptions import BrokerLosses
from momlint.prove.temporal import in_other_colour, read_when_tolerated

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Spec, Topology


#: With more filters than this in a premise, the test assumes that a topic can match any of them.
_MAX_FILTERS: Final = 8
#: Likewise for the brokers whose state a premise reads.
_MAX_WATCHED: Final = 8

PREMISE_HELP: Final = "correct the condition before `->`, or remove the specification"
_ALWAYS: Final = frozenset({"G", "AG", "EG"})


def find_impossible_premises(topology: Topology) -> Iterator[Draft]:
    """Yield one finding for each specification of a message's path whose premise is never met."""
    if not can_check(topology):
        return
    topology = with_normal_operation(topology)
    names = names_of(topology)
    for spec in topology.specs:
        match read_spec(names, spec.text, spec.logic):
            case (formula, "overlay") if not may_lack_brackets(spec):
                premise = _premise(formula)
            case _:
                continue
        has_topics = bool(_sets(formula, "topic"))
        if _PremiseSearch(topology, premise, has_topics=has_topics).is_met():
            continue
        with_colours = read_when_tolerated(topology, names, spec)
        after_failure = FALSE if with_colours is None else fold(_premise(with_colours), in_other_colour)
        if _PremiseSearch(topology, after_failure, has_topics=has_topics).is_met_when_tolerated():
            continue
        help_ = PREMISE_HELP
        if any(isinstance(atom, BrokerUp) for atom in atoms(premise)):
            help_ += "; a broker is down only in the failures that you declare or tolerate"
        yield Draft("MOM205", spec.formula_place(), phrase("impossible-premise", title=title(spec)), help_)


def unmet_premise(spec: Spec, holds: Callable[[Spec], bool], *, is_about_failover: bool = False) -> Iterator[Draft]:
    """Yield a finding for the first premise of a true specification that no run meets."""
    text = spec.text
    for implication in _implications(parse(text, spec.logic)):
        always = _unbracketed_always(implication)
        if always is None and not is_about_failover:
            continue
        # The conclusion stays in the text, because its names select the model and the messages.
        start, end = implication.right.start, implication.right.end
        if not holds(replace(spec, text=f"{text[:start]}(FALSE & ({text[start:end]})){text[end:]}")):
            continue
        help_ = PREMISE_HELP
        if always is not None:
            scope = text[always.start + len(always.operator) : implication.end].strip()
            bracketed = f"{text[: always.start]}{always.operator} ({scope}){text[implication.end :]}".strip()
            help_ = f"`{always.operator}` applies only to the condition that follows it; write `{bracketed}`"
        premise = text[implication.left.start : implication.left.end]
        yield Draft("MOM205", spec.formula_place(), phrase("unmet-premise", title=title(spec), premise=premise), help_)
        return


def _premise(formula: Formula) -> Formula:
    """Return the condition without which a formula requires nothing.

    For ``G (a -> b)``, that is ``F (a & TRUE)``. A formula without an implication always requires something.
    """
    match formula:
        case BooleanOperation("->", left, right):
            return BooleanOperation("&", left, _premise(right))
        case BooleanOperation("&", left, right):
            return BooleanOperation("|", _premise(left), _premise(right))
        case TemporalOperation("G" | "AG" | "EG", operand):
            return TemporalOperation("F", _premise(operand))
    return TRUE


def _sets(formula: Formula, variable: str) -> list[frozenset[int]]:
    """Return the sets with which a formula compares a variable."""
    return [atom.values for atom in atoms(formula) if isinstance(atom, VariableIn) and atom.variable == variable]


def _given(formula: Formula, variable: str, value: int) -> Formula:
    """Simplify a formula for one value of a variable."""

    def known(atom: Atom) -> Atom:
        if isinstance(atom, VariableIn) and atom.variable == variable:
            return TruthValue(value in atom.values)
        return atom

    return fold(formula, known)


def _with_failed(atom: Atom, failed: frozenset[int]) -> Atom:
    return TruthValue(atom.broker not in failed) if isinstance(atom, BrokerUp) else atom


def _with_matches(atom: Atom, matches: Mapping[str, bool]) -> Atom:
    return TruthValue(matches[atom.filter]) if isinstance(atom, TopicMatches) else atom


class _Outage(NamedTuple):
    """Some brokers that are down, while some others are up."""

    down: frozenset[int]
    up: frozenset[int]


class _PremiseSearch:
    """Looks for a scenario and a message that may meet a premise. With `has_topics`, only declared topics count.

    It fixes the scenario, the topic, the publisher and the subscriber in turn, and simplifies the premise after each.
    `_values` then evaluates the rest as if the message could go anywhere. So False is certain, but True is not.
    """

    def __init__(self, topology: Topology, premise: Formula, *, has_topics: bool) -> None:
        self._topology = topology
        self._premise = premise
        self._has_topics = has_topics
        self._brokers = [number for number, broker in enumerate(topology.brokers) if broker.part_of is None]
        #: The sets of brokers with which the premise compares each variable.
        self._named = {variable: _sets(premise, variable) for variable in ("src", "dest", "loc")}
        self._locations = self._unlike(self._brokers, "loc")

    def is_met(self) -> bool:
        """Return whether the premise may be true of some message."""
        for in_scenario, failed in self._scenarios():
            for for_topic, publishers, subscribers in self._topics(in_scenario):
                dests = self._unlike(subscribers, "dest")
                for (source, start), dest in product(self._starts(publishers, failed), dests):
                    if True in self._values(_given(_given(for_topic, "src", source), "dest", dest), start):
                        return True
        return False

    def is_met_when_tolerated(self) -> bool:
        """Like `is_met`, for the tolerated failures. A message is exempt if its clients have no working broker."""
        watched = sorted({atom.broker for atom in atoms(self._premise) if isinstance(atom, BrokerUp)})
        # There are too many combinations to try, and True reports nothing.
        if len(watched) > _MAX_WATCHED:
            return True
        for states in product((False, True), repeat=len(watched)):
            down = frozenset(compress(watched, states))
            outage = _Outage(down, up=frozenset(watched) - down)
            formula = fold(self._premise, partial(_with_failed, failed=down))
            if formula != FALSE and self._is_tolerated(outage) and self._is_met_during(outage, formula):
                return True
        return False

    def _is_met_during(self, outage: _Outage, formula: Formula) -> bool:
        for for_topic, publishers, subscribers in self._topics(formula):
            for source in publishers:
                from_source = _given(for_topic, "src", source)
                for start, with_source in self._servers(source, "publishers", outage):
                    if True not in self._values(from_source, start):
                        continue
                    for dest in subscribers:
                        is_possible = True in self._values(_given(from_source, "dest", dest), start)
                        if is_possible and any(self._servers(dest, "subscribers", with_source)):
                            return True
        return False

    def _servers(self, home: int, role: Role, outage: _Outage) -> Iterator[tuple[int, _Outage]]:
        """Yield each broker that may serve some clients during an outage, with what must then be down and up."""
        servers = home, *targets_of(self._topology.takeover, home, role)
        for turn, server in enumerate(servers):
            extended = _Outage(outage.down.union(servers[:turn]), outage.up | {server})
            if self._is_tolerated(extended):
                yield server, extended

    def _is_tolerated(self, outage: _Outage) -> bool:
        """Return False if no tolerated failure includes an outage."""
        if not outage.down.isdisjoint(outage.up):
            return False
        # `BrokerLosses` lets no external broker fail, and counts each virtual host as a broker.
        brokers = self._topology.brokers
        down = [broker for broker in sorted(outage.down) if not (brokers[broker].external or brokers[broker].host)]
        return all(self._losses.tolerated(self._topology.tolerate, down, up) for up in (None, *outage.up))

    @cached_property
    def _losses(self) -> BrokerLosses:
        return BrokerLosses(self._topology)

    def _scenarios(self) -> set[tuple[Formula, frozenset[int]]]:
        """Return what remains of the premise in each scenario, with the failed brokers if they can move its start."""
        topology, remaining = self._topology, set()
        failures = [colour.failed_brokers for colour in topology.colours] if topology.colours_declared else [()]
        for colour, failed in enumerate(map(frozenset, failures)):
            formula = fold(_given(self._premise, "colour", colour), partial(_with_failed, failed=failed))
            if formula != FALSE:
                remaining.add((formula, failed if topology.takeover and self._named["loc"] else frozenset()))
        return remaining

    def _topics(self, formula: Formula) -> Iterator[tuple[Formula, Iterable[int], Iterable[int]]]:
        """Yield what remains of a formula for each kind of topic, with its publishers and subscribers."""
        if not self._has_topics:
            for for_topic in self._for_matching_filters(formula):
                yield for_topic, self._brokers, self._brokers
            return
        for number, topic in enumerate(self._topology.topics):
            if (for_topic := _given(formula, "topic", number)) != FALSE:
                yield for_topic, topic.publishers, topic.subscribers + topic.wildcard_subscribers

    def _for_matching_filters(self, formula: Formula) -> set[Formula]:
        """Return what remains of a formula for each set of its filters that one topic may match."""
        filters = sorted({atom.filter for atom in atoms(formula) if isinstance(atom, TopicMatches)})
        if len(filters) > _MAX_FILTERS:
            return {formula}
        syntax, pairs = self._topology.syntax, list(permutations(filters, 2))
        disjoint = [pair for pair in pairs if not overlap(*pair, syntax)]
        nested = [pair for pair in pairs if covers(*pair, syntax)]
        remaining = set()
        for values in product((False, True), repeat=len(filters)):
            matches = dict(zip(filters, values, strict=True))
            if any(matches[first] and matches[second] for first, second in disjoint):
                continue
            if all(matches[wide] or not matches[narrow] for wide, narrow in nested):
                remaining.add(fold(formula, partial(_with_matches, matches=matches)))
        return remaining

    def _likeness(self, broker: int, variable: str) -> tuple[bool, ...]:
        """Return which sets of a variable have a broker. The premise cannot tell brokers with one result apart."""
        return tuple(broker in values for values in self._named[variable])

    def _unlike(self, brokers: Iterable[int], variable: str) -> list[int]:
        """Return one of each kind of broker that the premise tells apart as the value of a variable."""
        return list({self._likeness(broker, variable): broker for broker in brokers}.values())

    def _starts(self, publishers: Iterable[int], failed: frozenset[int]) -> list[tuple[int, int]]:
        """Return one of each kind of publisher, with the broker at which its messages start."""
        starts = {}
        for home in publishers:
            servers = home, *targets_of(self._topology.takeover, home, "publishers")
            start = next((server for server in servers if server not in failed), home)
            starts[self._likeness(home, "src"), self._likeness(start, "loc")] = home, start
        return list(starts.values())

    def _values(self, formula: Formula, location: int) -> set[bool]:
        """Return the truth values that a formula may have while a message is at a broker."""
        match formula:
            case TruthValue(value):
                return {value}
            case VariableIn("loc", brokers):
                return {location in brokers}
            case Not(operand):
                return {not value for value in self._values(operand, location)}
            case BooleanOperation(operator, left, right):
                pairs = product(self._values(left, location), self._values(right, location))
                operations = (BooleanOperation(operator, *map(TruthValue, pair)) for pair in pairs)
                return {fold(operation, lambda atom: atom) == TRUE for operation in operations}
            case TemporalOperation("G" | "AG" | "EG", operand) if True not in self._values(operand, location):
                return {False}
            case TemporalOperation(_, operand, None):
                return set().union(*(self._values(operand, later) for later in self._locations))
        return {False, True}


def may_lack_brackets(spec: Spec) -> bool:
    """Return whether a valid specification has the form ``G a -> b``."""
    return any(map(_unbracketed_always, _implications(parse(spec.text, spec.logic))))


def _implications(node: Node) -> Iterator[Binary]:
    """Yield the implications that a formula requires, outermost first. ``a -> FALSE`` only forbids its premise."""
    match node:
        case Binary("->", _, conclusion) if not isinstance(conclusion, ConstantNode):
            yield node
            yield from _implications(conclusion)
        case Binary("&", left, right):
            yield from _implications(left)
            yield from _implications(right)
        case Unary("G" | "AG", operand):
            yield from _implications(operand)


def _unbracketed_always(node: Binary) -> Unary | None:
    """Return the operator that begins the left side of an operation, if that is "always" and no bracket precedes it."""
    left = node.left
    if left.start != node.start:
        return None
    if isinstance(left, Binary):
        return _unbracketed_always(left)
    return left if isinstance(left, Unary) and left.operator in _ALWAYS else None

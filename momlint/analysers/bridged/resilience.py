"""Reports the deliveries that a bridged topology loses when connections or brokers fail (MOM501, MOM502)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import combinations, product
from typing import NamedTuple

from momlint.analysers.bridged.branches import Branches, Loss, loss_of
from momlint.analysers.bridged.classes import Rewritten
from momlint.analysers.bridged.coverage import Coverage, Deliveries, bit_set, members_of
from momlint.analysers.bridged.form import Relay
from momlint.analysers.bridged.outages import Outages
from momlint.analysers.bridged.outcomes import Outcomes
from momlint.analysers.bridged.patterns import TooLarge
from momlint.base.phrasing import joined, phrase
from momlint.findings import Affected, Draft, Place, Witness

#: The maximum number of failure scenarios to enumerate.
MAX_FAILURES = 500

#: The rewrite that leaves a topic as it was published.
_SAME = Rewritten()
#: Maps (publishing broker, subscription index) to whether all matching messages arrive.
Served = dict[tuple[int, int], bool]


class Element(NamedTuple):
    """A unit of failure: a broker, or a connection with all its links. `name` and `place` are as declared."""

    kind: str
    number: int
    connection: str
    name: str
    place: Place


def elements(relay: Relay) -> list[Element]:
    """Return all units of failure: the connections in declaration order, then the brokers."""
    found: dict[str, Element] = {}
    for arc in relay.arcs:
        link = relay.topology.links[arc.link]
        name = link.connection if link.connection is not None else link.id
        found.setdefault(arc.connection, Element("connection", arc.link, arc.connection, name, link.place))
    brokers = [Element("broker", number, "", one.id, one.place) for number, one in enumerate(relay.topology.brokers)]
    return [*found.values(), *brokers]


def served(outcomes: Outcomes) -> Served:
    """Return, for each publishing broker and matching remote subscription, whether all messages arrive."""
    found: Served = {}
    for number, need in enumerate(outcomes.relay.wanted):
        for one in outcomes.analysed:
            called = outcomes.relay.as_called(need, one.found.origin)
            if one.found.origin != need.broker and outcomes.classes.meets(one.found, _SAME, called):
                key = one.found.origin, number
                found[key] = found.get(key, True) and outcomes.arrives(one, need)
    return found


def without(relay: Relay, failed: Sequence[Element]) -> Relay:
    """Return the topology after the given failures. Links with an alternative endpoint fail over to it."""
    connections = {one.connection for one in failed if one.kind == "connection"}
    brokers = {one.number for one in failed if one.kind == "broker"}
    arcs = list(relay.arcs)
    outs: list[list[int]] = [[] for _ in relay.outs]
    for number, arc in enumerate(arcs):
        tail, head = (_instead(relay, arc.link, end, brokers) for end in (arc.tail, arc.head))
        if arc.connection in connections or tail is None or head is None or tail == head:
            continue
        arcs[number] = arc._replace(tail=tail, head=head)
        outs[tail].append(number)
    return replace(relay, arcs=tuple(arcs), outs=tuple(map(tuple, outs)))


def _instead(relay: Relay, link: int, end: int, failed: set[int]) -> int | None:
    """Return the broker at one end of a link after failover, or None if all candidates have failed."""
    if end not in failed:
        return end
    others = dict(relay.topology.links[link].alternatives).get(end, ())
    return next((other for other in others if other not in failed), None)


def cuts(outcomes: Outcomes) -> Iterator[Draft]:
    """Yield the MOM501 and MOM502 findings. Raises `TooLarge` if there are too many failure scenarios."""
    relay = outcomes.relay
    if not relay.wanted or not any(need.pattern is not None for need in relay.published):
        return
    losses = _Losses(outcomes)
    if not any(losses.delivered.values()):
        return
    parts = elements(relay)
    if sum(not losses.is_cheap(one) for one in parts) > MAX_FAILURES:
        raise TooLarge
    promise = relay.topology.tolerate
    promised = (promise.links, promise.brokers) if promise is not None else (0, 0)
    broken: set[tuple[Element, ...]] = set()
    for element in parts:
        lost = losses.of((element,))
        if lost is None:
            continue
        if promised[0 if element.kind == "connection" else 1]:
            broken.add((element,))
            yield _draft("MOM502", outcomes, (element,), lost)
        else:
            yield _draft("MOM501", outcomes, (element,), lost)
    yield from _several(outcomes, losses, parts, promised, broken)


def _several(
    outcomes: Outcomes,
    losses: _Losses,
    parts: Sequence[Element],
    promised: tuple[int, int],
    broken: set[tuple[Element, ...]],
) -> Iterator[Draft]:
    """Yield MOM502 for the smallest combination within `tolerate` that loses a delivery only when combined."""
    if sum(promised) < 2:
        return
    kinds = [[one for one in parts if one.kind == kind] for kind in ("connection", "broker")]
    looked = 0
    for size in range(2, sum(promised) + 1):
        for links in range(min(size, promised[0]) + 1):
            if size - links > promised[1]:
                continue
            for chosen in product(combinations(kinds[0], links), combinations(kinds[1], size - links)):
                failed = (*chosen[0], *chosen[1])
                if any(set(one) <= set(failed) for one in broken):
                    continue
                looked += 1
                if looked > MAX_FAILURES:
                    raise TooLarge
                lost = losses.of(failed)
                if lost is not None:
                    yield _draft("MOM502", outcomes, failed, lost)
                    return


def failing(relay: Relay, links: Sequence[int], brokers: Sequence[int]) -> list[Element]:
    """Return the units of failure for these link and broker indices. A link fails with its whole connection."""
    connections = {arc.connection for arc in relay.arcs if arc.link in links}
    return [
        one
        for one in elements(relay)
        if (one.connection in connections if one.kind == "connection" else one.number in brokers)
    ]


def taken(outcomes: Outcomes, left: Outcomes, failed: Sequence[Element]) -> list[tuple[int, int]]:
    """Return the deliveries that a failure interrupts, as keys of `served`.

    `left` holds the outcomes after the failure. Raises `TooLarge` if they are incomplete.
    """
    lost = _interrupted(outcomes.relay, _delivered(outcomes), _delivered(left), failed)
    return sorted((source, number) for number, sources in lost.items() for source in members_of(sources))


def _delivered(outcomes: Outcomes) -> Deliveries:
    """Return the other brokers whose matching messages all reach each subscription. Raises `TooLarge`."""
    if not outcomes.whole:
        raise TooLarge
    if outcomes.coverage is not None:
        return outcomes.coverage.delivered()
    found: Deliveries = {}
    for (source, number), whole in served(outcomes.unreduced).items():
        found[number] = found.get(number, 0) | whole << source
    return found


def _interrupted(relay: Relay, before: Deliveries, after: Deliveries, failed: Sequence[Element]) -> Deliveries:
    """Return the lost deliveries, except those whose publishing or subscribing broker has failed."""
    down = bit_set(one.number for one in failed if one.kind == "broker")
    return {
        number: sources & ~down & ~after.get(number, 0)
        for number, sources in before.items()
        if not down >> relay.wanted[number].broker & 1
    }


class _Losses:
    """Computes the deliveries that failures interrupt."""

    def __init__(self, outcomes: Outcomes) -> None:
        self.delivered = _delivered(outcomes)
        self._outcomes = outcomes
        coverage = outcomes.coverage
        self._branches = None if coverage is None else Branches(outcomes.relay, coverage, self.delivered)

    @cached_property
    def _outages(self) -> Outages | None:
        assert self._outcomes.coverage is not None
        try:
            return Outages(self._outcomes.relay, self._outcomes.coverage, self.delivered)
        except TooLarge:
            return None  # each failure then gets its own search

    def is_cheap(self, element: Element) -> bool:
        """Return whether the effect of a failure needs no search of the whole topology."""
        unit = element.connection or element.number
        if self._branches is None:
            return False
        return self._branches.decides(unit) or (self._outages is not None and self._outages.is_cheap(unit))

    def of(self, failed: Sequence[Element]) -> Loss | None:
        """Return what some failures interrupt, or None if they interrupt nothing. Raises `TooLarge`."""
        if self._branches is not None and len(failed) == 1:
            unit = failed[0].connection or failed[0].number
            if self._branches.decides(unit):
                self._outcomes.applied["branch failures"] += 1
                return self._branches.loss(unit)
            if self._outages is not None:
                self._outcomes.applied["shared failures"] += 1
                return self._branches.summarise(*self._outages.lost(unit))
        relay = self._outcomes.relay
        if self._branches is not None:
            after = Coverage(without(relay, failed)).delivered()
        else:
            left = Outcomes(without(relay, failed), engine="graph")
            left.compute()
            after = _delivered(left)
        return loss_of(_interrupted(relay, self.delivered, after, failed).items())


def _draft(code: str, outcomes: Outcomes, failed: Sequence[Element], lost: Loss) -> Draft:
    relay = outcomes.relay
    source, number = lost.first
    need = relay.wanted[number]
    words = joined([f"{one.kind} `{one.name}`" for one in failed])
    fail = "fails" if len(failed) == 1 else "fail"
    place = failed[0].place
    promise = relay.topology.tolerate
    if code == "MOM502" and promise is not None and promise.place is not None:
        place = promise.place
    names = dict.fromkeys(relay.wanted[one].name for one in lost.needs)
    topics = tuple(name for name in names if name in relay.topic_names)
    where = relay.names[need.broker]
    return Draft(
        code,
        place,
        phrase(
            "failure-stops-delivery",
            failed=words,
            verb=fail,
            broker=where,
            filter=need.name,
            source=relay.names[source],
        ),
        label="single point of failure" if code == "MOM501" else "",
        help="add a redundant path, or lower `failures.tolerate`"
        if code == "MOM502"
        else "add a redundant path if this delivery must survive the failure",
        witness=Witness(source=relay.names[source], destination=where, cut=tuple(one.name for one in failed)),
        affected=Affected(topics, lost.pairs),
        data={"kind": failed[0].kind, "element": failed[0].name},
    )

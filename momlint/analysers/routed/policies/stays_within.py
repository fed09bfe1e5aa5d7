"""Check ``stays-within`` policies, which restrict topics to a set of allowed brokers.

The check runs a delivery query on an overlay in which disallowed brokers drop all messages. It then follows each
undelivered message to see whether it reached a disallowed broker. `alternatives` adds the other uplinks and ties.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.arcs import NeighbourHops
from momlint.analysers.routed.overlay.following import cheapest_live_arcs, entries, measure, walk
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay, partial_table
from momlint.analysers.routed.overlay.latency import failed_ends, placed_ends
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.routing import with_routes
from momlint.analysers.routed.overlay.tables import NEVER
from momlint.analysers.routed.policies.alternatives import OtherPath, other_paths, with_tie
from momlint.analysers.routed.policies.deriving import derive_context, place_of, subject
from momlint.analysers.routed.policies.selection import chosen
from momlint.analysers.routed.questions.question import Refuted, RoutingQuery
from momlint.analysers.routed.uplinks.walks import brokers_of
from momlint.analysers.routed.walk_ends import served_ends
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.budgets.longest import Choices
    from momlint.analysers.routed.diagnosis.context import CheckContext


def find(policy: CustomRule, context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per disallowed broker that messages reach, located at the first affected topic.

    A publisher or subscriber on that broker is a violation. So is the first disallowed broker on any path, delivered or
    not, in any colour or tolerated failure. Clients of a failed broker are checked at their failover target.
    """
    if not context.is_whole("brokers", "links", "routing.tables"):
        return
    topics = chosen(policy, context)
    if topics is None:
        return
    brokers = context.topology.brokers
    outside = np.array([not policy.brokers.fits(broker.id, broker.tags, broker.site) for broker in brokers], np.bool_)
    if not outside.any():
        return
    restricted = derive_context(policy, context, topics, walks=True)
    clients_outside = _clients(restricted, outside)
    arrivals = _Arrivals.joined(_without_failover(policy, restricted, outside), _after_failover(restricted, outside))
    reported = {*clients_outside, *arrivals.broker.tolist()}
    paths_to = _other_paths_by_broker(restricted, outside)
    for broker in sorted(reported):
        draft = _draft(policy, restricted, broker, clients_outside.get(broker), arrivals.of(broker))
        assert draft.affected is not None
        names = (*draft.affected.topics, *_topics_on(paths_to.get(broker, ())))
        yield replace(draft, affected=replace(draft.affected, topics=names))
    for broker in sorted(paths_to.keys() - reported):
        path = min(paths_to[broker], key=lambda path: (path.needs_tie, path.colour))
        draft = replace(
            _reaching_draft(policy, restricted, broker, path.topic or None, path.witness(restricted)),
            label=path.label("leaves the allowed brokers", restricted),
            affected=Affected(_topics_on(paths_to[broker])),
        )
        yield with_tie(policy, draft, needs_tie=path.needs_tie)


def _other_paths_by_broker(restricted: CheckContext, outside: NDArray[np.bool_]) -> dict[int, list[OtherPath]]:
    """Map each disallowed broker to the paths that reach it over some uplink or tie."""
    model, is_outside = restricted.model, outside.tolist()
    paths_to: dict[int, list[OtherPath]] = {}
    for path in other_paths(
        restricted,
        trait=is_outside.__getitem__,
        is_checked=lambda source, dest: not (is_outside[source] or is_outside[dest]),
        faulty=partial(_paths_outside, is_outside=is_outside),
        with_ties=model.computes_routes and not all(model.is_edge[broker] for broker in np.flatnonzero(outside)),
    ):
        paths_to.setdefault(path.brokers[-1], []).append(path)
    return paths_to


def _topics_on(paths: Iterable[OtherPath]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(path.topic for path in paths if path.topic))


def _paths_outside(choices: Choices, is_outside: list[bool]) -> list[tuple[int, ...]]:
    """Return a path to each disallowed broker that a message may reach first. Prefer the path of the overlay."""
    own = brokers_of(choices.source, choices.own_path())
    path_to = {choices.source: own[:1]}
    for position, broker in enumerate(own[:-1]):
        if is_outside[broker]:
            break
        path_to.setdefault(own[position + 1], own[: position + 2])
    waiting = list(path_to)
    for broker in waiting:
        if is_outside[broker]:
            continue
        for arc in choices.steps[broker]:
            if arc.head not in path_to:
                path_to[arc.head] = (*path_to[broker], arc.head)
                waiting.append(arc.head)
    return [path for broker, path in path_to.items() if is_outside[broker]]


class _Client(NamedTuple):
    """The first client on a broker: its topic, its role and its source location."""

    topic: str
    does: str
    place: Place


class _Arrivals(NamedTuple):
    """Paths that reach a disallowed broker (int64 arrays). `now` and `home` are the pair after and before failover."""

    broker: NDArray[np.int64]
    colour: NDArray[np.int64]
    now: NDArray[np.int64]
    home: NDArray[np.int64]

    @classmethod
    def joined(cls, *batches: _Arrivals) -> _Arrivals:
        """Concatenate several sets of paths."""
        return cls(*(np.concatenate(columns) for columns in zip(*batches, strict=True)))

    def of(self, broker: int) -> _Arrivals:
        """Return the paths that reach `broker`, sorted by colour and pair."""
        positions = np.flatnonzero(self.broker == broker)
        positions = positions[np.lexsort((self.now[positions], self.colour[positions]))]
        return _Arrivals(*(column[positions] for column in self))


_NONE = _Arrivals(*[np.zeros(0, np.int64)] * 4)


def _clients(restricted: CheckContext, outside: NDArray[np.bool_]) -> dict[int, _Client]:
    """Map each disallowed broker that has publishers or subscribers to its first client."""
    clients: dict[int, _Client] = {}
    for topic in restricted.topology.topics:
        for broker in topic.publishers:
            if outside[broker]:
                clients.setdefault(broker, _Client(topic.name, "is published", topic.publisher_place(broker)))
        for broker in topic.subscribers:
            if outside[broker]:
                clients.setdefault(broker, _Client(topic.name, "is subscribed to", topic.subscriber_place(broker)))
    return clients


def _without_failover(policy: CustomRule, restricted: CheckContext, outside: NDArray[np.bool_]) -> _Arrivals:
    """Return the paths between allowed brokers that cross a disallowed broker, without failover."""
    overlay = restricted.overlay
    inside = ~outside[overlay.pair_source] & ~outside[overlay.pair_dest]
    inside &= ~restricted.follows_hubs(overlay.pair_source, overlay.pair_dest)
    question = RoutingQuery("arrive", overlay.pair_source[inside], overlay.pair_dest[inside], restricted.all_colours)
    if not len(question.sources) or not len(question.colours):
        return _NONE
    overlay = with_routes(overlay, question.dests, question.sources)
    verdict = restricted.ask(_absorbing(overlay, outside), question, subject(policy))
    if not isinstance(verdict, Refuted):
        return _NONE
    colour, dest, source = overlay.keys.split(verdict.failing)
    first = first_outside(overlay, colour, source, dest, outside)
    lost = np.flatnonzero(first < 0)
    if (measure(overlay, colour[lost], source[lost], dest[lost]) != NEVER).any():
        raise ReplayError(phrase("rule-witness-not-replayed", code=policy.code))
    reaching = np.flatnonzero(first >= 0)
    pair = overlay.keys.pair(source[reaching], dest[reaching])
    return _Arrivals(first[reaching], colour[reaching], pair, pair)


def _after_failover(restricted: CheckContext, outside: NDArray[np.bool_]) -> _Arrivals:
    """Return the paths that cross or end at a disallowed broker after clients have failed over."""
    takeover, overlay = restricted.topology.takeover, restricted.overlay
    if not takeover:
        return _NONE
    source, dest = restricted.failover_pairs
    colour, pair = failed_ends(overlay, source, dest)
    known = np.isin(colour, restricted.all_colours) & ~outside[source[pair]] & ~outside[dest[pair]]
    colour, pair = colour[known], pair[known]
    at, to = (ends.astype(np.int64) for ends in placed_ends(overlay, colour, source[pair], dest[pair], takeover))
    is_served = (at >= 0) & (to >= 0)
    colour, pair, at, to = colour[is_served], pair[is_served], at[is_served], to[is_served]
    first = first_outside(overlay, colour, at, to, outside)
    first[restricted.follows_hubs(at, to)] = -1  # `_over_other_paths` follows these messages.
    # A subscriber that fails over to a disallowed broker is a violation even if no message arrives.
    first = np.where((first < 0) & outside[to], to, first)
    reaching = np.flatnonzero(first >= 0)
    home = overlay.keys.pair(source[pair[reaching]], dest[pair[reaching]])
    return _Arrivals(first[reaching], colour[reaching], overlay.keys.pair(at[reaching], to[reaching]), home)


def _absorbing(overlay: Overlay, outside: NDArray[np.bool_]) -> Overlay:
    """Return a copy of the routing model in which disallowed brokers drop all messages."""
    base, base_row = overlay.base[overlay.destinations], overlay.base_row[overlay.destinations]
    base[:, outside], base_row[:, outside] = NO_HOP, NO_ROW
    base, base_row = partial_table(overlay.routed, base), partial_table(overlay.routed, base_row)
    kept = ~outside[overlay.keys.loc_of(overlay.delta_key)]
    return replace(overlay.with_deltas(kept), base=base, base_row=base_row)


def first_outside(
    overlay: Overlay,
    colour: NDArray[np.int64],
    source: NDArray[np.int64],
    dest: NDArray[np.int64],
    outside: NDArray[np.bool_],
) -> NDArray[np.int64]:
    """Return the first disallowed broker on each path, or -1 (int64). The path arrays must have equal length."""
    overlay = with_routes(overlay, dest, source, colour)
    first = np.full(source.size, -1, np.int64)
    network = NeighbourHops.of(overlay)
    going, loc = np.arange(source.size), source.astype(np.int64)
    for _ in range(overlay.n):  # after n hops, a path only revisits brokers
        is_outside = outside[loc]
        first[going[is_outside]] = loc[is_outside]
        in_transit = ~is_outside & (loc != dest[going])
        going, loc = going[in_transit], loc[in_transit]
        if not going.size:
            break
        hop = entries(overlay, colour[going], dest[going].astype(np.int64), loc)
        moves = cheapest_live_arcs(overlay, network, colour[going], loc, hop) >= 0
        going, loc = going[moves], hop[moves].astype(np.int64)
    return first


def _draft(
    policy: CustomRule, restricted: CheckContext, broker: int, client: _Client | None, arrivals: _Arrivals
) -> Draft:
    """Build the finding for one disallowed broker. It shows the broker's first client, or else the first path to it."""
    name = restricted.name(broker)
    allowed = policy.brokers.words("brokers")
    overlay = restricted.overlay
    pairs = arrivals.home
    if client is not None:
        ends = np.flatnonzero((overlay.pair_source == broker) | (overlay.pair_dest == broker))
        pairs = np.append(pairs, overlay.keys.pair(overlay.pair_source[ends], overlay.pair_dest[ends]))
    pairs = distinct(pairs)
    affected = restricted.of_pairs(pairs)
    topics = affected.topics
    related: list[RelatedDraft] = [
        RelatedDraft(restricted.broker_place(broker), policy.declared(restricted.topology.brokers[broker]))
    ]
    if client is not None:
        with_client = [
            topic.name for topic in restricted.topology.topics if broker in (*topic.publishers, *topic.subscribers)
        ]
        affected_names = {*topics, *with_client}
        names = [topic.name for topic in restricted.topology.topics if topic.name in affected_names]
        return Draft(
            policy.code,
            client.place,
            phrase("client-outside", topic=client.topic, does=client.does, name=name, allowed=allowed),
            label="outside",
            help=policy.rule.remedy or "move the client, or allow this broker in the rule",
            data={"topic": client.topic, "broker": name},
            affected=replace(affected, topics=tuple(names)),
            related=related,
        )
    colour = int(arrivals.colour[0])
    now, home = (overlay.keys.split_pair(int(column[0])) for column in (arrivals.now, arrivals.home))
    path = walk(overlay, colour, *now)
    if broker not in path.brokers and now[1] != broker:
        raise ReplayError(phrase("rule-path-not-replayed", code=policy.code, dest=restricted.name(now[1]), name=name))
    source, dest = restricted.names(now)
    witness = Witness(
        restricted.colour_name(colour),
        source,
        dest,
        restricted.names(path.brokers),
        cut=restricted.failed_names(colour),
    )
    moves = [
        RelatedDraft(
            restricted.topology.takeover_places[failed],
            f"the {noun} of `{restricted.name(failed)}` move to this failover target",
        )
        for failed, _, noun in served_ends(restricted.topology, overlay, colour, *home).moves
    ]
    return replace(
        _reaching_draft(policy, restricted, broker, topics[0] if topics else None, witness),
        label=f"leaves the allowed brokers{restricted.unnamed(colour)}",
        steps=restricted.steps(path),
        affected=affected,
        related=[*related, *moves, *restricted.colour_defined(witness)],
    )


def _reaching_draft(
    policy: CustomRule, restricted: CheckContext, broker: int, topic: str | None, witness: Witness
) -> Draft:
    """Build the finding for a message of a topic that reaches a disallowed broker."""
    name = restricted.name(broker)
    description = phrase("topic-reaches", topic=topic) if topic is not None else phrase("messages-reach")
    declared = RelatedDraft(restricted.broker_place(broker), policy.declared(restricted.topology.brokers[broker]))
    return Draft(
        policy.code,
        place_of(restricted, topic),
        phrase("reaches-outside", what=description, name=name, allowed=policy.brokers.words("brokers")),
        help=policy.rule.remedy or "make a path through allowed brokers cheaper, or allow this broker in the rule",
        data={**({"topic": topic} if topic is not None else {}), "broker": name},
        witness=witness,
        related=[declared, *restricted.colour_defined(witness)],
    )

"""Derives the `ForwardingRules` of a topology, which tell a solver about failover, uplinks and ties.

If b takes over the publishers of a in the colour ``red``, then ``src_broker`` gets the case "b, if ``src`` is a and
``colour`` is ``red``". `momlint.model.routed.forwarding_rules` lists the variables.

An *edge* is a broker without transit that is only a client of its *hub*. An integer named ``colours`` is a set of
failure scenarios, with one bit for each.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.model.routed.forwarding_rules import ForwardingRules, RuleCase
from momlint.prove.routed.budgets.longest import members_of
from momlint.prove.routed.uplinks.walks import Target

if TYPE_CHECKING:
    from momlint.model.topology.takeover import Role
    from momlint.prove.routed.uplinks.walks import WalkSearch


def forwarding_rules(search: WalkSearch | None, *, with_ties: bool = True) -> ForwardingRules:
    """Return the rules of a topology, or those that change nothing if `search` is None."""
    defaults = {"src_broker": "src", "dest_broker": "dest", "src_hub": "src_broker", "dest_hub": "dest_broker"}
    variables: dict[str, list[RuleCase]] = {variable: [] for variable in defaults}
    edge_hops: list[RuleCase] = []
    ties: list[RuleCase] = []
    if search is not None:
        variables["src_broker"] += _failovers(search, "src", "publishers")
        variables["dest_broker"] += _failovers(search, "dest", "subscribers")
        if edges := [broker for broker, is_client in enumerate(search.is_client) if is_client]:
            variables["src_hub"] += (*_direct_links(search), *_hubs(search, edges, "src_broker", "publishers"))
            variables["dest_hub"] += _hubs(search, edges, "dest_broker", "subscribers")
            edge_hops = [RuleCase({"loc": edges}, copy="src_hub"), RuleCase({"dest_hub": edges}, copy="loc")]
            edge_hops += _own_routes(search, edges)
        if with_ties and search.model.computes_routes:
            ties += _ties(search)
    for variable, default in defaults.items():
        variables[variable].append(RuleCase({}, copy=default))
    return ForwardingRules(variables, edge_hops, ties)


def _failovers(search: WalkSearch, variable: str, role: Role) -> Iterator[RuleCase]:
    for server in search.model.servers_of(search.model.topology.takeover, role):
        if server.after and (colours := search.paths.serving(server)):
            yield RuleCase({variable: [server.home], "colour": members_of(colours)}, [server.broker])


def _direct_links(search: WalkSearch) -> Iterator[RuleCase]:
    for (source, dest), arcs in search.network.direct.items():
        for arc in arcs:
            if colours := search.paths.using(arc):
                yield RuleCase({"src_broker": [source], "dest_broker": [dest], "colour": members_of(colours)}, [dest])


def _hubs(search: WalkSearch, edges: Iterable[int], variable: str, role: Role) -> Iterator[RuleCase]:
    """Yield the hubs of each edge's working uplinks."""
    for edge in edges:
        # Each part pairs a set of hubs with the colours in which exactly their uplinks work.
        parts: list[tuple[frozenset[int], int]] = [(frozenset(), search.paths.colours)]
        for hub, arc in search.model.uplinks(edge, role):
            works = search.paths.using(arc)
            with_hub = [(hubs | {hub}, colours & works) for hubs, colours in parts]
            without_hub = [(hubs, colours & ~works) for hubs, colours in parts]
            parts = [(hubs, colours) for hubs, colours in with_hub + without_hub if colours]
        yield from _grouped_cases({variable: [edge]}, ((sorted(hubs), colours) for hubs, colours in parts if hubs))


def _own_routes(search: WalkSearch, edges: Iterable[int]) -> Iterator[RuleCase]:
    """Yield all next hops for the edges that have routes of their own."""
    for edge in edges:
        targets = {search.network.target(last) for last in search.network.attachments(edge, "subscribers")}
        with_own_routes = [target for target in targets if target.edge is not None]
        for target in sorted(with_own_routes):
            for broker in _forwarders(search):
                parts = []
                for colours, choices in search.paths.divided(
                    search.towards(target), broker, search.paths.working(broker)
                ):
                    parts.append(([edge] if broker == choices.dest else choices.next_hops(broker), colours))
                yield from _grouped_cases({"dest_broker": [edge], "dest_hub": [target.hub], "loc": [broker]}, parts)


def _ties(search: WalkSearch) -> Iterator[RuleCase]:
    brokers = _forwarders(search)
    for dest in brokers:
        towards = search.towards(Target(dest))
        for broker in brokers:
            if broker != dest and len(search.model.hops[broker]) > 1:
                branches = search.paths.divided(towards, broker, search.paths.working(broker))
                parts = [(choices.next_hops(broker), colours) for colours, choices in branches]
                yield from _grouped_cases(
                    {"dest_hub": [dest], "loc": [broker]}, (part for part in parts if len(part[0]) > 1)
                )


def _forwarders(search: WalkSearch) -> list[int]:
    return [broker for broker, is_client in enumerate(search.is_client) if not is_client]


def _grouped_cases(
    conditions: Mapping[str, Sequence[int]], parts: Iterable[tuple[list[int], int]]
) -> Iterator[RuleCase]:
    """Yield one case for each distinct list of values, in all the colours that have it."""
    colours_of: dict[tuple[int, ...], int] = defaultdict(int)
    for values, colours in parts:
        colours_of[tuple(values)] |= colours
    for distinct, colours in colours_of.items():
        yield RuleCase({**conditions, "colour": members_of(colours)}, distinct)

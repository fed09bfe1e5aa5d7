"""MOM510: finds a tolerated failure that cuts the route of an unprotected broker beyond its uplinks.

A set of brokers is an integer with one bit per broker.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import islice

from momlint.analysers.bridged.fault_tolerance.exemptions import ScenarioExemptions
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.requirements import requirements_of
from momlint.analysers.bridged.model.scenarios import Scenario, tolerated
from momlint.analysers.bridged.search.arrivals import bit_set, members_of
from momlint.analysers.unprotected import core_cut
from momlint.findings import Draft

#: The search ranks this many failures, and then visits at most `_MAX_WORK` brokers and arcs.
_MAX_RANKED = 20_000
_MAX_WORK = 300_000


def core_cuts(relay: Relay) -> Iterator[Draft]:
    """Yield a finding for the first such failure that MOM502 does not report."""
    if relay.topology.incomplete:
        return
    sources = ScenarioExemptions(Scenario(relay, ())).sources
    publishers_of: dict[int, int] = {}
    for requirement in requirements_of(relay):
        publishers = bit_set(set(requirement.publishers))
        for broker in {subscriber.broker for subscriber in requirement.subscribers}:
            publishers_of[broker] = publishers_of.get(broker, 0) | (publishers & sources[broker])
    for scenario in _central_first(relay)[: _MAX_WORK // (len(relay.outs) + len(relay.arcs))]:
        if route := _cut_route(scenario, publishers_of):
            yield core_cut(relay.topology, scenario.failed[0].place, scenario.words, scenario.names, route)
            return


def _central_first(relay: Relay) -> list[Scenario]:
    """Return tolerated failures. Those at unprotected brokers come last, after those at brokers with few links."""
    degrees: Counter[int | str] = Counter(end for arc in relay.arcs for end in (arc.tail, arc.head))
    for broker in relay.topology.unprotected:
        degrees[broker] = 0
    for arc in relay.arcs:
        degrees[arc.connection] = min(degrees[arc.tail], degrees[arc.head])

    def rank(scenario: Scenario) -> tuple[bool, int, int]:
        degree = max((degrees[unit] for unit in scenario.units), default=0)
        return not degree, scenario.size, -degree

    return sorted(islice(tolerated(relay), _MAX_RANKED), key=rank)


def _cut_route(scenario: Scenario, publishers_of: Mapping[int, int]) -> tuple[int, int] | None:
    """Return a cut route whose ends are both linked to protected brokers, unless a protected route is cut too."""
    sources = ScenarioExemptions(scenario).sources
    working = ((1 << len(sources)) - 1) & ~bit_set(scenario.down)
    protected = working & ~bit_set(scenario.normal.topology.unprotected)
    with_uplink = protected
    for broker in members_of(protected):
        with_uplink |= sources[broker]
    route = None
    for subscriber, publishers in publishers_of.items():
        if subscriber in scenario.down or not sources[subscriber] & protected:
            continue
        cut = publishers & working & with_uplink & ~sources[subscriber]
        if cut & protected and protected >> subscriber & 1:
            return None
        if cut and route is None:
            route = next(iter(members_of(cut))), subscriber
    return route

"""Let an SMT solver derive delivery from the topology, without the graph engine's next hops, failover or reductions.

One script shows that each required route has a path. That settles the destinations whose messages always take shortest
working paths. Each other destination gets a script that derives its next hops, as the scripts of the budgets do.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from typing import TYPE_CHECKING, TypeAlias

from momlint.analysers.routed.budgets.model import BudgetModel, Server
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.smt.budgets import RouteScript, check_stubs
from momlint.analysers.routed.smt.core_paths import CorePaths, core_paths
from momlint.analysers.routed.smt.scenarios import ScenarioChoice, all_of, any_of
from momlint.analysers.solving.choose import open_session
from momlint.base.rendering import template

if TYPE_CHECKING:
    from momlint.analysers.routed.smt.scripts import CommentNames
    from momlint.analysers.solving.limits import SolverLimits
    from momlint.model.topology.resolved import Topology

#: The home brokers of some publishers, and those of the subscribers that need all their messages.
Demand: TypeAlias = tuple[Sequence[int], Sequence[int]]
#: The homes of the publishers of each subscriber that one destination may serve.
Senders: TypeAlias = Mapping[Server, Set[int]]


def demands_of(topology: Topology) -> list[Demand]:
    """Return the distinct demands of the topics. Without topics, each broker must reach all others."""
    if not topology.topics:
        brokers = range(len(topology.brokers))
        return [(brokers, brokers)]
    return list(dict.fromkeys((tuple(topic.publishers), tuple(topic.subscribers)) for topic in topology.topics))


class SeparationScript:
    """The data of ``separations.smt2.j2``. Each of the `standbys` lists brokers that must not all fail together."""

    subject = "a route without a path or a failover target"

    def __init__(self, model: BudgetModel, demands: Iterable[Demand], standbys: Iterable[Sequence[int]]) -> None:
        topology = model.topology
        self.brokers = range(len(topology.brokers))
        self.scenarios = scenarios = ScenarioChoice(model, range(len(topology.links)), self.brokers)
        #: For each arc: the term that its tail may send the message, the term that it is down, and its head.
        self.arcs: list[tuple[str, str, int]] = []
        for arc in model.arcs:
            sends = f"reached_{arc.tail}" if topology.brokers[arc.tail].transit else f"from_{arc.tail}"
            self.arcs.append((sends, scenarios.arc_down(arc), arc.head))
        self._untolerated = _untolerated_colours(topology) if topology.unprotected else []
        arcs = [(arc.tail, arc.head, scenarios.arc_down(arc)) for arc in model.arcs] if topology.unprotected else []
        self.core_paths = core_paths(arcs, [broker.transit for broker in topology.brokers], topology.unprotected)
        self.faults = [self._separated(model, demand) for demand in demands]
        for brokers in standbys:
            self.faults.append(all_of([scenarios.any_down(brokers=[broker]) for broker in brokers]))

    def _separated(self, model: BudgetModel, demand: Demand) -> str:
        """Return the term that a route lacks a path and is not exempt. A colour exempts no route that has moved."""
        publishers, subscribers = demand
        starts, misses = {}, {}
        for server in model.servers_of(publishers, "publishers"):
            starts[server] = all_of([self.scenarios.serves(server), f"from_{server.broker}"])
        for server in model.servers_of(subscribers, "subscribers"):
            misses[server] = all_of([self.scenarios.serves(server), f"(not reached_{server.broker})"])
        moved = [term for server, term in (*starts.items(), *misses.items()) if server.after]
        needs_path = any_of(["(not failure)", *self.scenarios.cases, *moved])
        is_separated = all_of([any_of(starts.values()), any_of(misses.values()), needs_path])
        unprotected = model.topology.unprotected
        if not unprotected:
            return is_separated
        outward, inward = self.core_paths
        is_joined = all_of([_any_joined(starts, outward, unprotected), _any_joined(misses, inward, unprotected)])
        return all_of([is_separated, any_of([is_joined, "(not failure)", *self._untolerated])])

    def text(self) -> str:
        """Render the script."""
        return template("smt/separations.smt2.j2").render(s=self)


def _any_joined(terms: Mapping[Server, str], paths: CorePaths, unprotected: frozenset[int]) -> str:
    """Return the disjunction of the terms of some ends. An unprotected end counts only if it reaches the core."""
    joined = []
    for server, term in terms.items():
        joined.append(all_of([term, paths.joined(server.broker)]) if server.home in unprotected else term)
    return any_of(joined)


def _untolerated_colours(topology: Topology) -> list[str]:
    """Return the selectors of the colours that ``tolerate`` does not cover."""
    assert topology.tolerate is not None
    elements, selectors = Elements.of(topology), []
    for index, colour in enumerate(topology.colours):
        if not elements.promises(topology.tolerate, colour.failed_links, colour.failed_brokers):
            selectors.append(f"colour_{index}")
    return selectors


class LossScript(RouteScript):
    """The data of ``losses.smt2.j2``."""

    def __init__(self, model: BudgetModel, dest: int, senders: Senders, sources: Container[int] | None = None) -> None:
        """Take the routes to some subscribers. `sources` limits the brokers that serve their publishers."""
        publishers = {}
        for subscriber, homes in senders.items():
            servers = model.servers_of(sorted(homes), "publishers")
            publishers[subscriber] = [server for server in servers if sources is None or server.broker in sources]
        all_publishers = [server for servers in publishers.values() for server in servers]
        super().__init__(model, dest, all_publishers, list(senders), any_uplink=True)
        self.subject = f"a lost message for broker index {dest}"
        #: Whether a failure may exempt a route that has no path. `SeparationScript` decides all such routes.
        self.may_exempt = model.topology.colours_declared or bool(model.topology.unprotected) or sources is not None
        serves = self.scenarios.serves
        losses = []
        for subscriber, servers in publishers.items():
            starts = [all_of([serves(server), f"on_{server.broker}", f"joined_{server.broker}"]) for server in servers]
            losses.append(all_of([serves(subscriber), any_of(starts)]))
        self.lost = any_of(losses)

    def drops(self, broker: int) -> str:
        """Return the term that a broker has no next hop, or chooses one that no working link leads to."""
        routes = self.configured[broker]
        computed = self.computed(broker) if self.computes else "false"
        terms = [f"(not {any_of([*routes.values(), computed])})", all_of([computed, f"apart_{broker}"])]
        for via, applies in routes.items():
            terms.append(all_of([applies, self._hop_down(broker, via)]))
        if self.computes and not self._model.topology.heals:
            for number in self.leaving[broker]:
                terms.append(all_of([computed, f"short_{number}", self._hop_down(broker, self.arcs[number].head)]))
        return any_of(terms)

    def _hop_down(self, broker: int, next_hop: int) -> str:
        return all_of([self.arcs[number].down for number in self.leaving[broker] if self.arcs[number].head == next_hop])

    def text(self, names: CommentNames | None = None) -> str:
        """Render the script, with comments if `names` is given."""
        return template("smt/losses.smt2.j2").render(s=self, names=names)


def senders_by_destination(model: BudgetModel, demands: Iterable[Demand]) -> dict[int, Senders]:
    """Return the routes to each destination whose messages may leave the shortest working paths, in order."""
    senders: dict[int, dict[Server, set[int]]] = defaultdict(dict)
    for publishers, subscribers in demands:
        for server in model.servers_of(subscribers, "subscribers"):
            if publishers and model.leaves_shortest_paths(server.broker):
                senders[server.broker].setdefault(server, set()).update(publishers)
    return {dest: senders[dest] for dest in sorted(senders)}


def loss_scripts(model: BudgetModel, demands: Iterable[Demand]) -> Iterator[LossScript]:
    """Yield a script for each of `senders_by_destination`."""
    for dest, senders in senders_by_destination(model, demands).items():
        yield LossScript(model, dest, senders)


def first_fault(model: BudgetModel, standbys: Iterable[Sequence[int]], solver: str, limits: SolverLimits) -> str | None:
    """Describe a counterexample to delivery, or return None if there is none. May raise `GaveUp`.

    The scripts share the resource limit equally.
    """
    check_stubs(model)
    demands = demands_of(model.topology)
    scripts: list[SeparationScript | LossScript] = [SeparationScript(model, demands, standbys)]
    scripts += loss_scripts(model, demands)
    limits = replace(limits, rlimit=max(limits.rlimit // len(scripts), 1))
    for script in scripts:
        session = open_session(solver, script.text(), limits)
        if (solution := session.find()) is not None:
            causes = script.scenarios.failing
            chosen = ", ".join(causes[index] for index in solution.true(causes))
            return f"smt alone finds {script.subject}, with {chosen or 'no failure'}"
    return None

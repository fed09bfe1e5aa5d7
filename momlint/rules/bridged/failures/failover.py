"""Reports what goes wrong when clients move to their failover targets, or links to their standby addresses.

    `failed_targets`   a broker can fail together with all its ``takeover`` targets (MOM409)
    `Failovers`        a move or a picked address adds a loop or a duplicate (MOM801, MOM804, MOM807)
    `standby_leaks`    the move of one connection violates ``never``, whatever failures are declared (MOM819)

`assumed_of_moving_links` lists what a proof assumes about a link that one server runs for its whole cluster, such as a
RabbitMQ shovel.

A *fault* is a loop or a duplicate. A *move* takes one connection to a standby address. It maps the number of each of
its arcs to that arc after the move.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from itertools import islice
from typing import NamedTuple

from momlint.base.phrasing import joined, phrase
from momlint.findings import Draft, Repair
from momlint.model.bridged.address_choices import picks_of
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import Scenario, rewired
from momlint.model.facts.forwarding import kind_of
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Topology
from momlint.prove.bridged.failures.exemptions import client_brokers
from momlint.prove.bridged.failures.failover import FailoverSearch, leaking_moves, suspect_moves
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.regions import Pruner
from momlint.prove.conclusions import Ledger
from momlint.prove.exemptions import BrokerLosses, ClientLosses
from momlint.rules.bridged.deliveries.requirements import requirement_drafts
from momlint.rules.bridged.loops import findings
from momlint.rules.bridged.loops.advice import ForwardingFault
from momlint.rules.bridged.wording import named, picked_addresses
from momlint.rules.failures import failed_with_targets, lost_client_findings

#: The search of single moves ends once the topologies that it has searched have this many filters in total.
_MAX_FILTERS = 100_000


class Failovers:
    """Reports the faults that are not yet `known`. `topology` is the index of the topology in its input."""

    def __init__(self, outcomes: Outcomes, pruner: Pruner, known: Faults, topology: int) -> None:
        self._outcomes = outcomes
        self._net = outcomes.net
        self.search = FailoverSearch(outcomes, pruner)
        #: The faults that have a finding. Each search adds its own.
        self.known = known
        self._topology = topology
        #: Whether `single_moves` has stopped at its limit.
        self.has_skipped_moves = False

    def faults(self, scenario: Scenario) -> list[Draft]:
        """Return the MOM801, MOM804 and MOM807 findings of a scenario. Raises `TooLarge` or `ReplayError`."""
        if not self.search.may_add_faults(scenario):
            return []
        advice = _Advice(self._net, scenario.changed, self._topology)
        return [named(draft, scenario) for draft in self._new_faults(self.search.faults_of(scenario.net), advice)]

    def normal_faults(self) -> list[Draft]:
        """Search normal operation, and return its findings without a fix. Raises `ReplayError`."""
        self._outcomes.find_faults()
        return self._new_faults(self._outcomes, _Advice(self._net, {}, self._topology))

    def picked_faults(self) -> Iterator[Draft]:
        """Yield the MOM801, MOM804 and MOM807 findings under other picks. Raises `TooLarge` or `ReplayError`."""
        for scenario in self.search.other_picks():
            yield from self._faults_under_picks(scenario)

    def picked_faults_after_failures(self, colours: Sequence[Scenario]) -> Iterator[Draft]:
        """Like `picked_faults`, in the colours and the tolerated failures that move more than a pick can."""
        for scenario in self.search.picks_after_failures(colours):
            yield from (named(draft, scenario) for draft in self._faults_under_picks(scenario))

    def _faults_under_picks(self, scenario: Scenario) -> list[Draft]:
        after = self.search.faults_of(scenario.net)
        return self._new_faults(after, _PickAdvice(after.net, self._topology))

    def _new_faults(self, after: Outcomes, advice: _Advice | _PickAdvice) -> list[Draft]:
        """Return the findings for the faults of `after` that are not yet `known`, and add those to `known`."""
        loops, self.known = findings.loops(after, advice, self.known)
        duplicates, self.known = findings.duplicates(after, advice, self.known)
        return [*loops, *duplicates]

    def single_moves(self) -> list[Draft]:
        """Return a warning for each loop that arises when one connection moves to a standby address."""
        net = self._net
        drafts: list[Draft] = []
        # The shapes of the moves that showed no new loop. Moves have one shape if they differ only by an exchange of
        # twins. `moves` is lazy, so it sees each shape that the loop adds.
        harmless: set[Hashable] = set()
        moves = (move for move in self._moves_to_search() if self.search.shape_of(move) not in harmless)
        filter_count = max(1, sum(len(arc.entries) for arc in net.arcs))
        for move in islice(moves, 1 + _MAX_FILTERS // filter_count):
            after = self.search.faults_of(rewired(net, move))
            loops, self.known = findings.loops(after, _Advice(net, move, self._topology), self.known)
            drafts += (after_move(draft, net, move) for draft in loops)
            if not loops:
                harmless.add(self.search.shape_of(move))
        self.has_skipped_moves |= next(moves, None) is not None
        return drafts

    def _moves_to_search(self) -> Iterator[dict[int, Arc]]:
        """Yield the moves that may show a new loop. That of a looping connection may flood only a further entry.

        A large topology tries one looping connection for each standby, because one mistake can make thousands loop.
        """
        net, tried = self._net, set()
        entries = {need.requirement for need in (*net.wanted, *net.entry_subscribers)} - {None}
        for move in suspect_moves(net):
            number, arc = next(iter(move.items()))
            _, standby = _describe_move(net, number, arc)
            if arc.connection not in self.known.looping:
                yield move
            elif entries <= self.known.endless_entries:
                continue
            elif self._outcomes.reduction is not None and standby in tried:
                self.has_skipped_moves = True
            else:
                tried.add(standby)
                yield move


def failed_targets(
    topology: Topology, requirements: Sequence[Requirement], ends: Set[int] | None = None
) -> Iterator[Draft]:
    """Yield MOM409 for the lost clients, and for each other list of targets that a declared failure exhausts.

    A broker without clients has nothing to move, so it may fail with its targets. For one service level, `ends` holds
    the brokers of its routes.
    """
    if "failures.takeover" in topology.incomplete:
        return
    lost = [*lost_client_findings(topology, client_brokers(requirements))]
    yield from lost
    reported = {draft.place for draft in lost}
    losses = BrokerLosses(topology)
    search = ClientLosses(topology)
    # The clients of a deployed cluster may also move to another of its servers.
    has_deployed_cluster = any(len(cluster.members) > 1 and not cluster.is_designed for cluster in topology.clusters)
    with_clients = _brokers_with_clients(topology) if ends is None else _with_hosts(topology, ends)
    with_clients.difference_update(declared_members(topology))
    for failed, place in topology.takeover_places.items():
        if failed not in with_clients or place in reported:
            continue
        for clients, targets in topology.takeover[failed].by_noun():
            if not targets or failed in targets:  # Resolution rejects a broker that is its own target.
                continue
            down = (failed, *targets)
            colour = losses.colour(down)
            loss = None if has_deployed_cluster else search.other_tolerated(down)
            if colour is not None:
                when = phrase("in-colour", colour=colour.name)
                yield failed_with_targets(topology, down, clients, when=when, colour=colour.name)
            elif loss is not None:
                when, whole_cut = losses.when(loss), losses.names(loss)
                yield failed_with_targets(topology, down, clients, when=when, colour=None, whole_cut=whole_cut)


def _brokers_with_clients(topology: Topology) -> set[int]:
    """Return the brokers that may serve a publisher or a subscriber, themselves or in a virtual host."""
    if any(topic.clients for topic in topology.topics) or (topology.subscriptions and not topology.publications):
        return set(range(len(topology.brokers)))
    ends = {entry.broker for entry in (*(topology.subscriptions or ()), *(topology.publications or ()))}
    for topic in topology.topics:
        ends.update(topic.publishers, topic.subscribers, (queue.broker for queue in topic.queues))
    return _with_hosts(topology, ends)


def _with_hosts(topology: Topology, ends: Set[int]) -> set[int]:
    hosts = {topology.brokers[end].host for end in ends}
    return {*ends} | {number for number, broker in enumerate(topology.brokers) if broker.id in hosts}


def assumed_of_moving_links(topology: Topology) -> Iterator[str]:
    """Yield the conditions under which the links of a cluster outlast the checked failures of its servers."""
    clusters = [cluster for cluster in topology.clusters if cluster.moving_links_assume and len(cluster.members) > 1]
    if not clusters or not _stops_servers(topology):
        return
    runners = _possible_runners(topology)
    for cluster in clusters:
        if not runners.isdisjoint(cluster.nodes):
            yield from cluster.moving_links_assume


def _stops_servers(topology: Topology) -> bool:
    if topology.tolerate is not None and topology.tolerate.stops_servers:
        return True
    return any(colour.failed_members for colour in topology.colours)


def _possible_runners(topology: Topology) -> set[str]:
    """Return the brokers that may run a link. Either end may, unless the kind of the link decides."""
    runners = set()
    for link in topology.links:
        kind = kind_of(link.kind, topology.product)
        dialler = kind.dialler if kind else None
        if dialler != "head":
            runners.add(topology.brokers[link.tail].id)
        if dialler != "tail":
            runners.add(topology.brokers[link.head].id)
    return runners


def standby_leaks(outcomes: Outcomes, requirements: Sequence[Requirement], ledger: Ledger) -> Iterator[Draft]:
    """Yield MOM819 for the requirements that have no such finding yet. Raises `TooLarge` or `ReplayError`."""
    for move, verdict in leaking_moves(outcomes, requirements, ledger):
        yield from (_with_advice(after_move(draft, outcomes.net, move)) for draft in requirement_drafts(verdict))


def _with_advice(draft: Draft) -> Draft:
    standby, connection = draft.data["standby"], draft.data["connection"]
    removal = f"remove the standby `{standby}` from `{connection}`, if no topic needs it"
    return replace(draft, help=f"{draft.help}; or {removal}")


class _Advice(NamedTuple):
    """Names the link that moved. It offers no fix, because an edit that suits one scenario may break another."""

    normal: BridgedNetwork
    changed: Mapping[int, Arc | None]
    topology: int

    def advise(self, draft: Draft, fault: ForwardingFault) -> Draft:
        """Return the finding with the standby address that causes it."""
        draft = replace(draft, repair=Repair(self.topology, ()))
        for number in (step.arc for path in fault.paths for step in path):
            if (arc := self.changed.get(number)) is not None:
                link, standby = _describe_move(self.normal, number, arc)
                removal = f"remove the standby `{standby}` from `{link}`, if no topic needs it"
                return replace(draft, help=f"narrow a filter on the path; or {removal}")
        return draft


class _PickAdvice(NamedTuple):
    """Names the picks that a fault needs. `net` is the topology under those picks."""

    net: BridgedNetwork
    topology: int

    def advise(self, draft: Draft, fault: ForwardingFault) -> Draft:
        """Return the finding with the addresses that cause it."""
        steps = [step for path in fault.paths for step in path]
        picks = dict.fromkeys(pick for step in steps for pick in picks_of(self.net, self.net.arcs[step.arc]))
        draft = replace(draft, repair=Repair(self.topology, ()))
        if not picks:
            return draft
        clauses = [phrase("picked-end", broker=broker, picked=picked) for _, broker, picked in picks]
        return replace(
            draft,
            message=phrase("if-picked", picks=joined([*dict.fromkeys(clauses)]), message=draft.message),
            help="narrow a filter on the path, or use an address that leads to one broker",
            related=(*draft.related, *picked_addresses(self.net, (step.arc for step in steps))),
        )


def _describe_move(normal: BridgedNetwork, number: int, moved: Arc) -> tuple[str, str]:
    """Return the names of a connection and of the standby broker to which one of its arcs has moved."""
    link = normal.topology.links[moved.link]
    standby = moved.head if moved.tail == normal.arcs[number].tail else moved.tail
    return link.connection or link.id, normal.names[standby]


def after_move(draft: Draft, net: BridgedNetwork, move: Mapping[int, Arc]) -> Draft:
    """Return a finding as a warning that names the move of one connection which causes it."""
    link, standby = _describe_move(net, *next(iter(move.items())))
    return replace(
        draft,
        message=phrase("after-failover", link=link, standby=standby, message=draft.message),
        data={**draft.data, "connection": link, "standby": standby},
        warned=True,
    )

"""Withholds the proof if an address that matches no broker may close a loop or break a ``never`` (MOM815).

A private IP address, a local name or a single label may belong to any machine nearby. A broker is a *candidate* for
such an address if it accepts connections from the network on its port, and does not dial that host itself. A public
host has no candidates.

A *guess* gives one such host to one candidate. A *trial* checks the deployment again with some guesses. The faults that
only the trial has depend on them.

Each guess is tried alone, and then together with others, because two brokers may dial each other. The size of the
deployment limits the number of trials. If a guess remains untried, its address is a gap too.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.hosts import ANY_HOST, is_ip_address, local_network_of
from momlint.base.phrasing import listed, phrase
from momlint.checking.adjusting import analyse_input
from momlint.checking.results import FileResult, add_problem
from momlint.findings import Finding, Problem, Severity
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Property
from momlint.model.network.addresses import Address
from momlint.model.network.applications import unmatched_servers
from momlint.model.network.broker import Broker
from momlint.model.network.linking import AssumedPeers
from momlint.model.network.model import Listener
from momlint.model.network.network import Link, Network
from momlint.model.network.peers import PeerKey, Peers, Resolution
from momlint.model.opened import located_gaps
from momlint.model.topology.covering import TopicIndex, overlap
from momlint.readers.checks.address_problems import external_entry, hosts_advice
from momlint.readers.products.mqtt.filters import published
from momlint.rules.interface import FleetServices
from momlint.source.gaps import Effect, gap

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.model.topology.resolved import Topology
    from momlint.readers.formats.model import Service
    from momlint.readers.inputs.opened import OpenedDeployment


#: The limit of trials with one guess, times the number of brokers. Even the largest deployment gets the minimum.
MAX_WORK: Final = 1000
MIN_TRIALS: Final = 2
#: The limit of trials with several guesses.
MAX_COMBINATIONS: Final = 24

_AT_RISK: Final = frozenset((Property.LOOP_FREEDOM, Property.FORBIDDEN_DELIVERY))

#: Docker takes the addresses of containers from networks that start like this, unless it has used them all.
_DOCKER_NETWORKS: Final = "172."


def account_for_unmatched_addresses(result: FileResult, opened: OpenedDeployment, options: Options) -> FileResult:
    """Add a gap for each unmatched address on which the absence of a loop or of a forbidden delivery depends."""
    if opened.assuming is None:
        return result
    limit = max(MAX_WORK // sum(len(part.network.brokers) for part in opened.joined.values()), MIN_TRIALS)
    trials = _Trials(result, opened, options)
    gaps: dict[str, Problem] = {}
    harmless: list[AddressGuess] = []
    pending = (guess for guess in guesses_of(opened) if guess.address.host not in gaps)
    for guess in islice(pending, limit):
        if (fault := trials.new_fault([guess])) is None:
            harmless.append(guess)
        else:
            gaps[guess.address.host] = _gap(guess, [], fault)
    if not gaps and (untried := next(pending, None)) is not None:
        gaps[untried.address.host] = _gap(untried, [], None)
    combinations = [*islice(_combinations(harmless), min(limit, MAX_COMBINATIONS))]
    if combinations and (large := _large_combination(harmless)) not in combinations:
        combinations.append(large)
    for guesses in combinations:
        is_open = all(guess.address.host not in gaps for guess in guesses)
        if is_open and (fault := trials.new_fault(guesses)) is not None:
            for guess in guesses:
                gaps[guess.address.host] = _gap(guess, [other for other in guesses if other is not guess], fault)
    for problem in gaps.values():
        add_problem(result, problem, opened.source.file, options)
    if gaps:
        result.proof.gaps = (*result.proof.gaps, *located_gaps(opened, gaps.values(), is_for_report=True))
        result.proof.may_loop, result.summary.complete = 1, False
    return result


class _Trials:
    """Checks a deployment with guesses. `result` is the one without any."""

    def __init__(self, result: FileResult, opened: OpenedDeployment, options: Options) -> None:
        self._opened = opened
        self._options = replace(options, engine="graph", sections=(), certificate_folder=None, finds_corrections=False)
        self._known = {*map(_identity, result.findings)}

    def new_fault(self, guesses: Sequence[AddressGuess]) -> Finding | None:
        """Return a loop or a forbidden delivery that only the guesses cause, or the reason why that is undecided."""
        assert self._opened.assuming is not None
        assumed = AssumedPeers({key: resolution for guess in guesses for key, resolution in guess.peers.items()})
        for finding in analyse_input(self._opened.assuming(assumed), self._options, FleetServices()).findings:
            if _is_risk(finding) and _identity(finding) not in self._known:
                return finding
        return None


def _is_risk(finding: Finding) -> bool:
    if finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
        return True
    affected = finding.meaning.refutes | finding.meaning.doubts
    # A link that is missing or cannot connect puts every property in doubt.
    return (
        finding.severity is not Severity.NOTE and not _AT_RISK.isdisjoint(affected) and Property.LINKS not in affected
    )


def _identity(finding: Finding) -> Hashable:
    return finding.code, finding.stable_location, finding.message


def _combinations(guesses: Sequence[AddressGuess]) -> Iterator[list[AddressGuess]]:
    """Yield the sets of guesses that give different hosts to different brokers, the smallest first."""
    level = [[number] for number in range(len(guesses))]
    while level:
        larger = []
        for numbers in level:
            chosen = [guesses[number] for number in numbers]
            for number in range(numbers[-1] + 1, len(guesses)):
                if all(map(guesses[number].is_compatible, chosen)):
                    larger.append([*numbers, number])
                    yield [*chosen, guesses[number]]
        level = larger


def _large_combination(guesses: Sequence[AddressGuess]) -> list[AddressGuess]:
    """Return a set of guesses to which no other can be added. It can close a ring that no small set closes."""
    chosen: list[AddressGuess] = []
    for guess in guesses:
        if all(map(guess.is_compatible, chosen)):
            chosen.append(guess)
    return chosen


def _gap(guess: AddressGuess, others: Sequence[AddressGuess], fault: Finding | None) -> Problem:
    """Return the gap of an address that causes a fault together with `others`. Without a fault, it was not tried."""
    address = guess.address
    if fault is None:
        message = phrase("unchecked-address", address=address.text)
    else:
        note = phrase("similar-address", address=address.text, names=listed([guess.name]))
        cause = phrase("link-would-cause")
        if others:
            cause = phrase("links-would-cause", addresses=listed([other.address.text for other in others]))
        message = phrase("hides-finding", note=note, cause=cause, code=fault.code, rule=fault.rule, hidden=fault.phrase)
    ours = hosts_advice(guess.name, address, is_listed=guess.is_listed)
    external = external_entry("remote-" + re.sub(r"\W+", "-", address.host), address)
    return gap(
        address.at.span,
        message,
        f"if it reaches `{guess.name}`, {ours}; otherwise add the broker `{external}`",
        file=guess.source.file_of(address.at),
        label="treated as external",
        data={"broker": address.text},
        severity=Severity.WARNING,
        effect=Effect.ADDRESS,
    )


class AddressGuess(NamedTuple):
    """The guess that the host of an address is the broker `name`. `source` is the first broker that dials it."""

    source: Broker
    address: Address
    name: str
    #: What each address with that host then leads to.
    peers: Mapping[PeerKey, Resolution]
    #: Whether a topology file lists the brokers with their files.
    is_listed: bool

    def is_compatible(self, other: AddressGuess) -> bool:
        """Return whether two guesses give different hosts to different brokers."""
        return self.address.host != other.address.host and self.name != other.name


class _Door(NamedTuple):
    """A port on which a broker accepts connections from other machines. `peers` are those of its network."""

    broker: Broker
    peers: Peers
    listener: Listener
    #: Whether it is a port of the container's own IP address, and not one of a machine.
    is_inner: bool


def guesses_of(opened: OpenedDeployment) -> Iterator[AddressGuess]:
    """Yield a guess for each unmatched host and each of its candidates, except those that cannot matter."""
    networks = {index: part.network for index, part in opened.joined.items() if not part.routed}
    # Each document of a topology file that lists its brokers is a deployment of its own.
    groups = [networks] if opened.deployment else [{index: network} for index, network in networks.items()]
    topologies = {loaded.index: loaded.topology for loaded in opened.topologies if loaded.topology}
    for group in groups:
        if unmatched := _unmatched(group.values()):
            own = [topologies[index] for index in group if index in topologies]
            yield from _Candidates([*group.values()], own, opened.workloads).guesses(unmatched)


def _unmatched(networks: Iterable[Network]) -> dict[str, list[tuple[Broker, Address]]]:
    """Return the addresses that may lead to a checked broker, with the brokers that dial them, by host."""
    unmatched = defaultdict(list)
    for peers in (network.peers for network in networks if not network.peers.manifest.closed):
        for broker in peers.brokers.values():
            for address in dict.fromkeys((*broker.addresses(), *unmatched_servers(broker, peers))):
                resolution = peers.resolution(broker, address)
                is_unmatched = resolution.kind == "external" and resolution.path is None and not address.unknown
                if is_unmatched and local_network_of(address.host) is not None:
                    unmatched[address.host].append((broker, address))
    return unmatched


class _Candidates:
    """The brokers of one deployment, by their open ports."""

    def __init__(
        self, networks: Sequence[Network], topologies: Sequence[Topology], services: Mapping[str, Service]
    ) -> None:
        self._services = services
        self._doors: dict[int | None, dict[str, list[_Door]]] = defaultdict(lambda: defaultdict(list))
        self._peers = {id_: network.peers for network in networks for id_ in network.brokers}
        #: The names of the brokers that dial each host, on any port.
        self._callers: dict[str, set[str]] = defaultdict(set)
        for id_, peers in self._peers.items():
            broker = peers.brokers[id_]
            for address in broker.addresses():
                self._callers[address.host].add(peers.name(id_))
            for port, door in self._doors_of(broker, peers):
                self._doors[port][peers.name(id_)].append(door)
        is_fixed = all(peers.brokers[id_].family.has_fixed_filters for id_, peers in self._peers.items())
        self._traffic = _Traffic(networks[0], topologies) if is_fixed and len(networks) == 1 else None

    def guesses(self, unmatched: Mapping[str, Sequence[tuple[Broker, Address]]]) -> Iterator[AddressGuess]:
        """Yield the guesses for some hosts."""
        for host, dials in unmatched.items():
            ports = dict.fromkeys(address.port for _, address in dials)
            if self._traffic is None:
                names = [*dict.fromkeys(name for port in ports for name in self._doors[port])]
            else:
                names = self._traffic.affected(host)
            for name in names:
                if name not in self._callers[host] and (guess := self._guess(name, dials)):
                    yield guess

    def _guess(self, name: str, dials: Sequence[tuple[Broker, Address]]) -> AddressGuess | None:
        """Return the guess that some addresses of one host lead to a broker, or None if it accepts none of them."""
        accepted = []
        resolutions: dict[PeerKey, Resolution] = {}
        for source, address in dials:
            doors = (door for door in self._doors[address.port].get(name, ()) if self._accepts(door, address))
            if (door := next(doors, None)) is None or self._is_used_by(source, door):
                continue
            is_native = source.family.connects_to(door.broker.family)
            forwarded = ((address.port, door.listener.port),) if address.port else ()
            resolution = Resolution("found" if is_native else "foreign", (door.broker.id,), forwarded)
            resolutions[source.id, address.host, address.port] = resolution
            accepted.append((source, address))
        if not accepted:
            return None
        source, address = accepted[0]
        return AddressGuess(source, address, name, resolutions, is_listed=self._peers[source.id].manifest.exists)

    def _doors_of(self, broker: Broker, peers: Peers) -> Iterator[tuple[int, _Door]]:
        """Yield each port of a broker that other machines can reach."""
        service = self._services.get(broker.id)
        is_contained = service is not None and broker.has_own_network
        outer_ports = service.published if service else {}
        for listener in broker.listeners:
            if listener.loopback is not None:
                continue
            yield listener.port, _Door(broker, peers, listener, is_contained)
            for outer, inner in outer_ports.items():
                if inner == listener.port:
                    yield outer, _Door(broker, peers, listener, is_inner=False)

    def _accepts(self, door: _Door, address: Address) -> bool:
        """Return whether a port may be open on the host of an address."""
        host, bind = address.host, door.listener.bind
        if door.is_inner:
            # The files show all names of a container, but not its IP address.
            is_pod = self._services[door.broker.id].pod is not None
            return is_ip_address(host) and (is_pod or host.startswith(_DOCKER_NETWORKS))
        is_bound = bind is not None and bind not in ANY_HOST and is_ip_address(bind)
        return bind == host or not (is_bound and is_ip_address(host))

    def _is_used_by(self, source: Broker, door: _Door) -> bool:
        """Return whether a pipeline or a mirror reaches a broker by another address. Its other end is elsewhere."""
        peers = self._peers[source.id]
        if source.shares_nodes:
            return door.peers.name(door.broker.id) in {peers.name(source.id, node.key) for node in source.nodes}
        reached = (peers.resolution(source, address).targets for address in source.addresses())
        return source.family.is_client and any(door.broker.id in targets for targets in reached)


class _Traffic:
    """The topics that enter and leave each broker, if all links have fixed filters. It rules out most guesses.

    A guess matters only if a message can pass between a link of its host and a link of its broker, or if ``never``
    concerns both the topics of the host and that broker.
    """

    def __init__(self, network: Network, topologies: Sequence[Topology]) -> None:
        self._topologies, self._syntax = topologies, network.peers.syntax
        self._names = [*map(network.peers.name, network.brokers)]
        #: The brokers that may change a topic between two links.
        self._opaque = [
            network.peers.name(broker.id)
            for broker in network.brokers.values()
            if broker.settings.prefixes_topics or len(broker.nodes) > 1
        ]
        self._links_to: dict[str, list[Link]] = defaultdict(list)
        self._senders: dict[str, list[str]] = defaultdict(list)
        self._receivers: dict[str, list[str]] = defaultdict(list)
        self._has_renames = bool(self._opaque)
        for link in network.all_links():
            for host in {address.host for address in link.route.remote.addresses}:
                self._links_to[host].append(link)
            tails, heads = [link.tail], [link.head]
            (heads if link.route.outward else tails).extend(link.alternatives)
            for entry in link.route.filters:
                self._senders[entry.pattern] += tails
                self._receivers[published(entry)] += heads
                self._has_renames |= entry.pattern != published(entry)
        self._sent, self._received = TopicIndex(self._senders, self._syntax), TopicIndex(self._receivers, self._syntax)

    def affected(self, host: str) -> list[str]:
        """Return the names of the brokers at which a guess for a host may matter, the likeliest first."""
        outward: set[str] = set()
        inward: set[str] = set()
        for link in self._links_to[host]:
            if link.route.outward:
                outward.update(map(published, link.route.filters))
            else:
                inward.update(entry.pattern for entry in link.route.filters)
        names = [*self._restricted(outward, inward)]
        for pattern in sorted(outward):
            names += (name for topic in self._sent.overlapping(pattern) for name in self._senders[topic])
        for pattern in sorted(inward):
            names += (name for topic in self._received.overlapping(pattern) for name in self._receivers[topic])
        return [*dict.fromkeys((*names, *self._opaque))]

    def _restricted(self, outward: set[str], inward: set[str]) -> Iterator[str]:
        """Yield the brokers that must not get the `outward` topics, or that publish forbidden `inward` ones."""
        for topology in self._topologies:
            for topic in (topic for topic in topology.topics if topic.never):
                if self._may_carry(outward, topic.filter):
                    yield from (topology.brokers[number].id for number in topic.never)
                if self._may_carry(inward, topic.filter):
                    yield from [topology.brokers[number].id for number in topic.publishers] or self._names

    def _may_carry(self, patterns: set[str], topic: str) -> bool:
        return any(self._has_renames or overlap(pattern, topic, self._syntax) for pattern in patterns)

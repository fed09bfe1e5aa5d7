"""Simulates Artemis federation, AMQP connections, bridges and clusters, one message at a time.

The simulation is independent of momlint and follows the manual and source code of Artemis 2.x. An upstream queue
filters on a hop counter (``_AMQ_Hops`` or ``x-opt-amq-fed-hops``), which the receiver increments. AMQP federation also
skips messages from the receiving broker. Cluster members announce queues hop by hop and use the first route they learn.
"""

from __future__ import annotations

import random
import re
from collections import Counter
from dataclasses import dataclass, field

WORDS = ["a", "b", "ab"]
HEAD = (
    '<?xml version="1.0" encoding="UTF-8"?>\n<configuration xmlns="urn:activemq">\n<core xmlns="urn:activemq:core">\n'
)


def matches(pattern: str, address: str) -> bool:
    """Match an address with the regular expression that Artemis' ``Match`` class builds."""
    if pattern in ("#", "*"):
        return True
    text = pattern.replace(".#", "#").replace(".", r"\.").replace("*", r"[^.]+").replace("#", r"(\..+)*")
    return re.fullmatch(text, address) is not None


@dataclass(frozen=True)
class Policy:
    """An address policy. `hops` is its ``max-hops``, or None if that is not set."""

    name: str
    hops: int | None
    includes: tuple[str, ...]
    excludes: tuple[str, ...] = ()

    def takes(self, address: str) -> bool:
        if any(matches(pattern, address) for pattern in self.excludes):
            return False
        return not self.includes or any(matches(pattern, address) for pattern in self.includes)

    def text(self, element: str = "address-policy") -> str:
        """Return the policy as XML."""
        hops = "" if self.hops is None else f' max-hops="{self.hops}"'
        inside = "".join(f'  <include address-match="{pattern}"/>\n' for pattern in self.includes)
        inside += "".join(f'  <exclude address-match="{pattern}"/>\n' for pattern in self.excludes)
        return f'<{element} name="{self.name}"{hops}>\n{inside}</{element}>\n'


@dataclass(frozen=True)
class Stream:
    """Federation from one broker to another. The first of `policies` that matches an address owns its queue."""

    source: str
    target: str
    policies: tuple[Policy, ...]
    amqp: bool = False


@dataclass
class Topology:
    """Brokers and their links. Each of `bridges` is (source, queue address, target, forwarding address)."""

    names: list[str]
    streams: list[Stream] = field(default_factory=list)
    bridges: list[tuple[str, str, str, str]] = field(default_factory=list)
    #: The connections and hop limit of each cluster member.
    cluster: dict[str, list[str]] = field(default_factory=dict)
    cluster_hops: dict[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class Copy:
    """A message at a broker. `by` is its sender over AMQP. `routed` says whether it arrived through the cluster."""

    at: str
    address: str
    address_hops: int = 0
    amqp_hops: int = 0
    by: str = ""
    routed: bool = False


def onward(topology: Topology, copy: Copy, known: dict[str, set[str]]) -> list[Copy]:
    """Return the copies that a broker forwards when it receives `copy`."""
    found = []
    for stream in topology.streams:
        if stream.source != copy.at:
            continue
        # Each AMQP policy has its own queue. The policies of a core upstream share one.
        takers = [policy for policy in stream.policies if policy.takes(copy.address)]
        if not stream.amqp:
            takers = takers[:1]
        for policy in takers:
            limit = policy.hops or 0
            if stream.amqp:
                if copy.by != stream.target and (limit <= 0 or copy.amqp_hops < limit):
                    after = copy.amqp_hops + 1
                    found.append(Copy(stream.target, copy.address, copy.address_hops, after, copy.at))
            elif limit == -1 or copy.address_hops == 0 or copy.address_hops < limit:
                found.append(Copy(stream.target, copy.address, copy.address_hops + 1, copy.amqp_hops))
    for source, address, target, forwarding in topology.bridges:
        if source == copy.at and address == copy.address:
            found.append(Copy(target, forwarding, copy.address_hops, copy.amqp_hops))
    if not copy.routed:
        found += [
            Copy(address, copy.address, copy.address_hops, copy.amqp_hops, routed=True)
            for address in sorted(known.get(copy.at, ()))
        ]
    return found


def bindings(topology: Topology) -> dict[str, set[str]]:
    """Return the members whose queues each broker knows. Announcements travel one hop in each round."""
    known: dict[str, dict[str, int]] = {name: {} for name in topology.cluster}
    notices = [(name, name, 0) for name in topology.names]
    while notices:
        further = []
        for teller, queue, distance in notices:
            for hearer, others in topology.cluster.items():
                if teller in others and distance < topology.cluster_hops[hearer]:
                    if queue == hearer or queue in known[hearer]:
                        continue
                    known[hearer][queue] = distance + 1
                    further.append((hearer, queue, distance + 1))
        notices = further
    return {name: set(found) for name, found in known.items()}


def delivered(
    topology: Topology, origin: str, address: str, most: int = 400
) -> tuple[str, dict[tuple[str, str], int]] | None:
    """Return ``loops`` or ``ends`` with the copies by (broker, address), or None if there are too many."""
    known = bindings(topology)
    limits = [policy.hops or 0 for stream in topology.streams for policy in stream.policies]
    most_hops = max([1, *limits]) + 1
    arrivals: Counter[tuple[str, str]] = Counter()

    def key(copy: Copy) -> Copy:
        hops = min(copy.address_hops, most_hops), min(copy.amqp_hops, most_hops)
        return Copy(copy.at, copy.address, *hops, copy.by, copy.routed)

    start = Copy(origin, address)
    stack = [(start, frozenset([key(start)]))]
    while stack:
        copy, path = stack.pop()
        for next_copy in onward(topology, copy, known):
            if key(next_copy) in path:
                return "loops", {}
            arrivals[next_copy.at, next_copy.address] += 1
            if sum(arrivals.values()) > most:
                return None
            stack.append((next_copy, path | {key(next_copy)}))
    return "ends", dict(arrivals)


def files_of(topology: Topology) -> dict[str, str]:
    """Return each broker's configuration by file name."""
    return {f"{name}.xml": _file(topology, name) for name in topology.names}


def _file(topology: Topology, name: str) -> str:
    connectors = "".join(
        f'<connector name="{peer}">tcp://{peer}.example:61616</connector>\n' for peer in topology.names
    )
    federations, over_amqp, bridges, queues = "", "", "", ""
    for index, stream in enumerate(topology.streams):
        # The earlier of two brokers declares their links in both directions.
        declares = sorted((stream.source, stream.target))[index % 2]
        if declares != name:
            continue
        other = stream.target if stream.source == name else stream.source
        inward = stream.target == name
        if stream.amqp:
            element = "local-address-policy" if inward else "remote-address-policy"
            policies = "".join(policy.text(element) for policy in stream.policies)
            over_amqp += f'<amqp-connection uri="tcp://{other}.example:61616" name="c{index}"><federation>\n{policies}'
            over_amqp += "</federation></amqp-connection>\n"
            continue
        element = "upstream" if inward else "downstream"
        back = "" if inward else f"<upstream-connector-ref>{name}</upstream-connector-ref>"
        refs = "".join(f'<policy ref="{policy.name}"/>\n' for policy in stream.policies)
        federations += f'<federation name="f{index}">\n<{element} name="u"><static-connectors><connector-ref>{other}'
        federations += f"</connector-ref></static-connectors>\n{refs}{back}</{element}>\n"
        federations += "".join(policy.text() for policy in stream.policies) + "</federation>\n"
    for index, (source, address, target, forwarding) in enumerate(topology.bridges):
        if source == name:
            bridges += f'<bridge name="b{index}"><queue-name>q{index}</queue-name>\n'
            bridges += f"<forwarding-address>{forwarding}</forwarding-address>" if forwarding != address else ""
            bridges += f"<static-connectors><connector-ref>{target}</connector-ref></static-connectors></bridge>\n"
            queues += f'<address name="{address}"><multicast><queue name="q{index}"/></multicast></address>\n'
    cluster = ""
    if name in topology.cluster:
        refs = "".join(f"<connector-ref>{peer}</connector-ref>" for peer in topology.cluster[name])
        cluster = f'<cluster-connection name="c"><connector-ref>{name}</connector-ref>'
        cluster += f"<max-hops>{topology.cluster_hops[name]}</max-hops>\n"
        cluster += f'<static-connectors allow-direct-connections-only="true">{refs}</static-connectors>'
        cluster += "</cluster-connection>\n"
    return (
        f"{HEAD}<name>{name}</name>\n<connectors>\n{connectors}</connectors>\n"
        f'<acceptors><acceptor name="all">tcp://0.0.0.0:61616</acceptor></acceptors>\n'
        f"<federations>\n{federations}</federations>\n<broker-connections>\n{over_amqp}</broker-connections>\n"
        f"<bridges>\n{bridges}</bridges>\n<cluster-connections>\n{cluster}</cluster-connections>\n"
        f"<addresses>\n{queues}</addresses>\n</core>\n</configuration>\n"
    )


def random_pattern(rng: random.Random) -> str:
    words = [rng.choice([*WORDS, "*"]) for _ in range(rng.randint(1, 2))]
    if rng.random() < 0.5:
        words.append("#")
    return "#" if rng.random() < 0.35 else ".".join(words)


def random_address(rng: random.Random) -> str:
    return ".".join(rng.choice(WORDS) for _ in range(rng.randint(1, 3)))


def _random_policy(rng: random.Random, name: str, *, amqp: bool) -> Policy:
    hops = rng.choice([None, None, None, 1, 2, 3, 0] if amqp else [None, 1, 1, 2, 2, 3, 4, -1])
    least = 1 if amqp else 0
    includes = tuple(random_pattern(rng) for _ in range(rng.randint(least, 2)))
    excludes = (random_pattern(rng),) if rng.random() < 0.25 else ()
    return Policy(name, hops, includes, excludes)


def random_topology(rng: random.Random) -> Topology:
    """Return two to five brokers with random links."""
    topology = Topology([f"n{number}" for number in range(rng.randint(2, 5))])
    kinds = rng.choice([("address",), ("amqp",), ("address", "amqp"), ("address", "amqp", "bridge")])
    for number in range(rng.randint(1, 2 * len(topology.names))):
        source, target = rng.sample(topology.names, 2)
        kind = rng.choice(kinds)
        if kind == "bridge":
            address = random_address(rng)
            forwarding = address if rng.random() < 0.6 else random_address(rng)
            topology.bridges.append((source, address, target, forwarding))
            continue
        amqp = kind == "amqp"
        several = 2 if rng.random() < 0.2 else 1
        policies = tuple(_random_policy(rng, f"p{number}.{index}", amqp=amqp) for index in range(several))
        topology.streams.append(Stream(source, target, policies, amqp))
    if rng.random() < 0.35:
        members = rng.sample(topology.names, rng.randint(2, len(topology.names)))
        for member in members:
            others = [other for other in members if other != member]
            topology.cluster[member] = rng.sample(others, rng.randint(1, min(2, len(others))))
            topology.cluster_hops[member] = rng.choice([1, 1, 2, 3])
    return topology

"""Turns the flows of pipelines into transfers, once the brokers at their addresses are known.

A transfer is a route whose ends other products resolve to topics. A server is identified by the id of a known broker,
or by the (host, port) of an external one. A place is the project or folder of a pipeline.

A JetStream input is assumed to get its subject as it is published. Stream sources, mirrors and subject transforms are
not followed for it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TypeAlias

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.model import End
from momlint.model.network.peers import Peers, Transfer
from momlint.readers.products.pipelines.model import DECLARE, PipelineFlow, Pipelines, Terminal, condition
from momlint.source.gaps import Effect, gap

_Server: TypeAlias = tuple[str, int | None]


def transfers(brokers: Sequence[Broker], peers: Peers) -> Iterator[Transfer]:
    """Yield a transfer for each flow. A flow that only repeats another one carries nothing."""
    servers = _Servers(peers)
    flows = [
        (broker, route, _placed(broker, _pipelines(broker).flows[route.id], servers))
        for broker in brokers
        for route in broker.routes
    ]
    # The places that use each server, and the inputs in each consumer group.
    places: dict[object, set[str]] = defaultdict(set)
    members: dict[object, set[object]] = defaultdict(set)
    for broker, route, flow in flows:
        members[_group(flow.source)].add((broker.id, route.bridge))
        for terminal in flow[:2]:
            places[servers.identity(broker, terminal)].add(_pipelines(broker).place)
    copies: Counter[object] = Counter()
    counted: set[object] = set()
    for broker, route, (source, target, keeps_topic) in flows:
        ends = servers.identity(broker, source), servers.identity(broker, target)
        identity = ends, source.identity[1:], target.identity[1:], keeps_topic
        # The members of a group share the messages. The same flow in another place belongs to another environment.
        runner = (broker.id, route.bridge) if source.group else _pipelines(broker).place
        copies[runner, identity] += 1
        copy = identity, copies[runner, identity], bool(source.conditions or target.conditions)
        if copy in counted:
            yield Transfer(broker.id, route, is_repeat=True)
            continue
        counted.add(copy)

        # Collect the assumptions under which the flow carries messages.
        gaps = [*source.conditions, *target.conditions]
        if any(guess.effect is Effect.BLOCK for guess in source.conditions):
            # The input's topics are a guess, so no fault behind a further condition is likely.
            gaps = [
                replace(assumption, effect=Effect.BLOCK) if Effect.BLOCK in assumption.effect else assumption
                for assumption in gaps
            ]
        if source.group and len(members[_group(source)]) > 1 and source.end.protocol != "amqp091":
            message = phrase("pipeline-shared-group")
            gaps.append(condition(broker, source.at, message, is_likely=ends[0] == ends[1]))
        if ends[0] != ends[1] and any(isinstance(end, tuple) and len(places[end]) > 1 for end in ends):
            message = phrase("pipelines-run-together")
            gaps.append(condition(broker, target.at, message, is_likely=False))
        local, remote = (_renamed(terminal.end, end) for terminal, end in zip((source, target), ends, strict=True))
        if _is_external_amqp(local, ends[0]) and (ends[0], local.name) != (ends[1], remote.name):
            message = phrase("pipeline-external-bindings")
            gaps.append(condition(broker, source.at, message, is_likely=False))
            local = local._replace(name="#")
        yield Transfer(broker.id, route._replace(local=local, remote=remote), keeps_topic, tuple(gaps))


def _is_external_amqp(end: End, server: str | _Server) -> bool:
    return isinstance(server, tuple) and end.protocol in ("amqp091", "amqp10")


def _renamed(end: End, server: str | _Server) -> End:
    """Write an address at an external AMQP broker as a topic."""
    return end._replace(name=end.name.lstrip("/").replace("/", ".")) if _is_external_amqp(end, server) else end


def _pipelines(broker: Broker) -> Pipelines:
    return broker.settings_as(Pipelines)


def _group(terminal: Terminal) -> object:
    return terminal.end.protocol, terminal.group, terminal.end.name


def _placed(broker: Broker, flow: PipelineFlow, servers: _Servers) -> PipelineFlow:
    """Return a flow with one chosen address at each end."""
    source, target = servers.choose(broker, flow.source), servers.choose(broker, flow.target)
    if servers.identity(broker, source) == servers.identity(broker, target) and _same_hosts(flow):
        # The flow's own loop does not depend on which broker the address means.
        source = source._replace(conditions=flow.source.conditions)
        target = target._replace(conditions=flow.target.conditions)
    return PipelineFlow(source, target, flow.keeps_topic)


def _same_hosts(flow: PipelineFlow) -> bool:
    """Return whether both ends of a flow have one address, which is the same."""
    return len({(address.host, address.port) for terminal in flow[:2] for address in terminal.end.addresses}) == 1


def _server(address: Address, end: End) -> _Server:
    """Identify an external server. A Kafka container usually has several listeners, but only one broker."""
    if is_loopback(address.host):
        return "localhost", address.port
    return address.host, None if end.protocol == "kafka" and "." not in address.host else address.port


class _Servers:
    """Chooses one address for each terminal. The addresses of one list belong to the same cluster."""

    def __init__(self, peers: Peers) -> None:
        self._peers = peers
        self._first: dict[_Server, Address] = {}

    def identity(self, broker: Broker, terminal: Terminal) -> str | _Server:
        """Return the id of the broker at a chosen terminal, or the address of an external one."""
        address = terminal.end.addresses[0]
        target = self._peers.target(broker, address)
        return terminal.end.broker or (target.id if target else (address.host, address.port))

    def choose(self, broker: Broker, terminal: Terminal) -> Terminal:
        """Return the terminal with one address, and with a gap if that is a guess."""
        peers, end = self._peers, terminal.end
        known = {target.id: address for address in end.addresses if (target := peers.target(broker, address))}
        if len(known) > 1 and end.protocol not in ("nats", "kafka"):
            message = phrase("pipeline-standby-unchecked")
            at = end.addresses[-1].at
            terminal = terminal.under(gap(at.span, message, DECLARE, file=broker.file_of(at)))
        if known:
            return terminal._replace(end=end._replace(addresses=(next(iter(known.values())),)))
        address = end.addresses[0]
        kind, targets, *_ = peers.resolution(broker, address)
        if kind == "similar" and len(similar := peers.brokers.keys() & targets) == 1:
            id_ = similar.pop()
            message = phrase("pipeline-broker-guessed", address=address.text, broker=peers.names[id_])
            guess = condition(broker, address.at, message)
            return terminal._replace(end=end._replace(broker=id_, addresses=(address,))).under(guess)
        servers = [_server(address, end) for address in end.addresses]
        first = next((self._first[server] for server in servers if server in self._first), address)
        for server in servers:
            self._first.setdefault(server, first)
        return terminal._replace(end=end._replace(addresses=(first._replace(at=address.at),)))

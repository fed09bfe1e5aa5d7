"""Reports an address that spreads clients over replicas which form no cluster (MOM849).

The packaging supplies the `SharedAddress`, and the product supplies the `Isolation`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.facts.choices import SeparateReplicas, SharedAddress
from momlint.model.network.applications import Application, ClientSession
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.peers import EXTERNAL
from momlint.readers.checks.certainty import doubt_about, graded

_MIGRATION: Final = "first drain the messages that wait at each replica"
_INDEPENDENT_CLIENTS: Final = "no client needs the messages of another connection"


def replica_problems(network: Network) -> Iterator[Problem]:
    """Yield a problem for each workload whose clients may reach different brokers."""
    workloads: dict[SeparateReplicas, list[Broker]] = defaultdict(list)
    for broker in network.brokers.values():
        if broker.separate_replicas:
            workloads[broker.separate_replicas].append(broker)
    for replicas, brokers in workloads.items():
        if problem := _problem(replicas, brokers, network):
            yield problem


def _problem(replicas: SeparateReplicas, brokers: Sequence[Broker], network: Network) -> Problem | None:
    address, isolation, fault = replicas
    ids = {broker.id for broker in brokers}
    sessions = [*_sessions_at(ids, network)]
    spread = [(client, session, doubt) for client, session, doubt in sessions if _is_spread(session, address)]
    processes = sum({client.name: client.owner.replicas or 1 for client, _, _ in spread}.values())
    is_linked = _is_linked(ids, network)
    # Such replicas may only collect or hand out messages. The analysis of their links covers each of them.
    if is_linked and len({client.name for client, _, _ in spread}) < 2:
        return None
    if not spread and (sessions or not _is_balanced(address, brokers[0])):
        return None
    file, span = address.location
    advice = f"run one replica, or {isolation.advice}" if isolation.advice else "run one replica"
    problem = Problem(
        "MOM849",
        span,
        phrase("replicas-form-no-cluster", broker=address.workload),
        f"{advice}; {_MIGRATION}",
        related=tuple(client.owner.related(session.at, "leads to any replica") for client, session, _ in spread[:1]),
        file=file,
        label=f"{'up to ' if address.is_autoscaled else ''}{address.replicas} separate brokers",
        data={"broker": address.workload},
    )
    if fault:
        # Baselines and comments of 0.3 know this finding by the faulty setting.
        (file, span), why = fault
        message = phrase("replicas-with-cluster-fault", broker=address.workload, why=why)
        problem = replace(problem, file=file, span=span, message=message, data={}, blame=address.location)
    return graded(
        problem,
        doubt_about(brokers),
        isolation.doubt,
        "their links carry each message to the other replicas" if is_linked else "",
        "the autoscaler never adds a replica" if address.is_autoscaled else "",
        _INDEPENDENT_CLIENTS if processes < 2 else "",
        min((doubt for _, _, doubt in spread), default=""),
    )


def _sessions_at(ids: set[str], network: Network) -> Iterator[tuple[Application, ClientSession, str]]:
    """Yield the sessions with a known address of some brokers, each with the doubt that it connects there."""
    applications, resolutions = network.attached
    for client in applications:
        for session in client.sessions:
            for address in filter(None, (connection.address for connection in session.connections)):
                resolution = resolutions.get((client.owner.id, address.host, address.port), EXTERNAL)
                if not (address.unknown or client.is_observer or ids.isdisjoint(resolution.targets)):
                    yield client, session, session.doubt or resolution.doubt


def _is_spread(session: ClientSession, shared: SharedAddress) -> bool:
    """Return whether a session uses the shared address, in any namespace, and not the name of one replica."""
    addresses = filter(None, (connection.address for connection in session.connections))
    return any(not shared.hosts.isdisjoint((address.host, address.host.partition(".")[0])) for address in addresses)


def _is_balanced(address: SharedAddress, broker: Broker) -> bool:
    """Return whether a load balancer leads to the broker, and not only to another container of its pod."""
    return not address.balanced_ports.isdisjoint(broker.ports) if broker.ports_known else bool(address.balanced_ports)


def _is_linked(ids: set[str], network: Network) -> bool:
    """Return whether some brokers dial another, or another dials them."""
    for broker in network.brokers.values():
        for address in broker.addresses():
            if broker.id in ids and not is_loopback(address.host):
                return True
            if broker.id not in ids and not ids.isdisjoint(network.peers.resolution(broker, address).targets):
                return True
    return False

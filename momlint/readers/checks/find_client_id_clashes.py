"""Reports connections that use the same client id at one broker (MOM809)."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Fix, Problem
from momlint.model.network.broker import Broker
from momlint.model.network.model import ClientId
from momlint.model.network.network import Network
from momlint.readers.checks.certainty import graded


def find(network: Network) -> Iterator[Problem]:
    """Yield a problem for each connection that uses another connection's client id at the same broker."""
    yield from _among_replicas(network)
    yield from _among_sites(network)
    peers = network.peers
    seen: dict[tuple[object, ...], tuple[Broker, ClientId]] = {}
    for broker in network.brokers.values():
        for client in broker.client_ids:
            address = client.address
            # A default client id starts with the host name, so it can only clash on the same machine.
            if not client.explicit and not is_loopback(address.host):
                continue
            target = peers.name_at(broker, address) or f"{address.host}:{address.port}"
            owner = broker.id if peers.resolution(broker, address).kind in ("private", "ambiguous") else None
            other, first = seen.setdefault((owner, target, client.explicit, client.name), (broker, client))
            if first is not client:
                if client.is_user_name:
                    subject = phrase("same-user-name")
                elif client.explicit:
                    subject = phrase("client-id", name=client.name)
                else:
                    subject = phrase("default-client-id", name=client.name)
                yield Problem(
                    code="MOM809",
                    span=client.at.span,
                    message=phrase("client-clash", what=subject, broker=target, effect=client.effect),
                    help=client.advice,
                    related=(other.related(first.at, "the same client id"),),
                    file=broker.file_of(client.at),
                    label="already used by another connection",
                    data={"broker": target},
                    fix=None if client.is_user_name else Fix("make_unique"),  # A new user needs an account.
                )


def _among_sites(network: Network) -> Iterator[Problem]:
    """Yield a warning for each client id that a sibling site, outside this network, uses at the same public host."""
    files = {broker.file for broker in network.brokers.values()}
    for broker in network.brokers.values():
        for client in broker.client_ids:
            other = dict(network.peers.resolution(broker, client.address).shared_ids).get(client.name)
            if other is None or other in files:
                continue
            target = f"{client.address.host}:{client.address.port}"
            problem = Problem(
                code="MOM809",
                span=client.at.span,
                message=phrase("site-clash", name=client.name, broker=target, effect=client.effect),
                help=f"`{other}` has the same id and login; {client.advice}",
                file=broker.file_of(client.at),
                label="also used by another site",
                data={"broker": target},
            )
            yield graded(problem, "the two sites never run at the same time")


def _among_replicas(network: Network) -> Iterator[Problem]:
    """Yield a problem for each client id that all replicas of an application have."""
    for application in network.attached.applications:
        for session in application.sessions:
            if session.client_id_at is not None and (application.owner.replicas or 1) > 1:
                problem = Problem(
                    code="MOM809",
                    span=session.client_id_at.span,
                    message=phrase("client-replicas-clash", client=application.name),
                    help="derive the id from the name of the pod or task, or run one replica",
                    file=application.owner.file_of(session.client_id_at),
                    label="the same in every replica",
                    data={"client": application.name},
                )
                yield graded(problem, "the application's code makes the id unique")

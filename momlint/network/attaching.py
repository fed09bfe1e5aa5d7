"""Turns transfers into routes: the broker at each end says which of its topics the end's name stands for.

A product therefore implements protocols, and never knows its partner. A failed attachment is a gap.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final, TypeAlias

from momlint.base.phrasing import phrase
from momlint.network.broker import Broker
from momlint.network.locations import At
from momlint.network.model import Destination, End, Filter, NodeId, Route
from momlint.network.peers import Attachment, Peers, Request, Transfer, Unattached
from momlint.network.protocols import NAME_SYNTAX, translated
from momlint.source.gaps import Effect, gap

Answers: TypeAlias = Mapping[Request, Attachment | Unattached]

_DECLARE: Final = "to check the messages that it forwards, declare equivalent `links` in a manifest"


def requests_of(transfers: Sequence[Transfer], peers: Peers) -> tuple[Request, ...]:
    """Return the requests to the configured brokers at the ends of `transfers`."""
    requests = (request for transfer in transfers for request in _requests(transfer, peers))
    return tuple(dict.fromkeys(request for request in requests if request.broker))


def attach(
    transfers: Sequence[Transfer], peers: Peers, answers: Answers
) -> tuple[list[Broker], tuple[Destination, ...]]:
    """Return the owners of `transfers` with the resulting routes and gaps, and the destinations at their ends."""
    owners = {transfer.owner: peers.brokers[transfer.owner] for transfer in transfers}
    ends = [[_answer(request, peers, answers) for request in _requests(transfer, peers)] for transfer in transfers]
    consumers = Counter(source.destination[:3] for source, _ in ends if isinstance(source, Attachment))
    routes: dict[str, dict[str, Route | None]] = {
        id_: {route.id: route for route in owner.routes} for id_, owner in owners.items()
    }
    for (id_, route), (source, target) in zip(transfers, ends, strict=True):
        owner, file = owners[id_], owners[id_].file_of(route.at)
        if isinstance(source, Attachment) and isinstance(target, Attachment):
            attached = _route(route, source, target)
            node, name, kind, _ = source.destination
            if kind == "queue" and node.broker and consumers[node, name, kind] > 1:
                message = phrase("shared-source-queue", name=name)
                help_ = "give each link a queue of its own if each should get every message"
                owners[id_] = owner.with_problems(gap(route.at.span, message, help_, file=file, effect=Effect.COUNT))
                attached = attached.may_block()
            for caveat in dict.fromkeys((*source.caveats, *target.caveats)):
                message = phrase("selection-assumed", link=route.id, caveat=caveat)
                doubt = gap(route.at.span, message, _DECLARE, file=file, effect=Effect.FILTER)
                owners[id_], attached = owners[id_].with_problems(doubt), attached.may_block()
            routes[id_][route.id] = attached
        else:
            reason = next(end.reason for end in (source, target) if isinstance(end, Unattached))
            message = phrase("transfer-not-checked", link=route.id, why=reason)
            owners[id_] = owner.with_problems(gap(route.at.span, message, _DECLARE, file=file))
            routes[id_][route.id] = None
    destinations = (end.destination for pair in ends for end in pair if isinstance(end, Attachment))
    return (
        [replace(owner, routes=tuple(filter(None, routes[id_].values()))) for id_, owner in owners.items()],
        tuple(dict.fromkeys(destination for destination in destinations if destination.node.broker)),
    )


def _requests(transfer: Transfer, peers: Peers) -> tuple[Request, Request]:
    """Return the requests for the source and the target. Their `broker` is empty at an external end."""
    owner, route = peers.brokers[transfer.owner], transfer.route
    return (
        _request(owner, route.source, route.at, peers, consumes=True),
        _request(owner, route.target, route.at, peers, consumes=False),
    )


def _request(owner: Broker, end: End, at: At, peers: Peers, *, consumes: bool) -> Request:
    assert end.protocol is not None
    address, port, id_ = None, None, end.broker or owner.id
    if end.addresses:
        address = end.addresses[0]
        target = peers.target(owner, address) or peers.foreign(owner, address)
        port, id_ = peers.port_at(owner, address), end.broker or (target.id if target else "")
    return Request(id_, end.protocol, end.name, consumes, end.key, address, port, owner.id, at)


def _answer(request: Request, peers: Peers, answers: Answers) -> Attachment | Unattached:
    """Return the product's answer. Without one, the name is a topic if the broker's own protocol is in use."""
    syntax, pattern = NAME_SYNTAX[request.protocol], request.name
    if broker := peers.brokers.get(request.broker):
        name, family = peers.name_of(broker), broker.family
        listeners = [listener for listener in broker.listeners if listener.port == request.port]
        if request.port is not None and broker.ports_known and not listeners:
            return Unattached(phrase("no-listener", broker=name, port=request.port))
        if listeners and all(
            listener.protocols and request.protocol not in listener.protocols for listener in listeners
        ):
            return Unattached(phrase("protocol-not-accepted", name=name, protocol=request.protocol, port=request.port))
        if request in answers:
            return answers[request]
        if family.protocol != request.protocol or all(node.key != request.key for node in broker.nodes):
            return Unattached(phrase("attachment-unknown", address=request.name, name=name))
        syntax, pattern = family.syntax, translated(pattern, syntax, family.syntax)
    destination = Destination(NodeId(request.broker, request.key), request.name, "topic", request.at)
    return Attachment(destination, syntax, (Filter(pattern, "", "", request.at),), pattern)


def _route(route: Route, source: Attachment, target: Attachment) -> Route:
    """Return the route that publishes what `source` selects under the topic of `target`.

    It acts as a client of both brokers, so no loop prevention applies.
    """
    to_syntax = None if target.syntax == source.syntax else target.syntax
    filters = tuple(
        Filter(entry.pattern, "", "", route.at, denied=True)
        if entry.denied
        else Filter(entry.pattern, "", "", route.at, to=target.topic, to_syntax=to_syntax)
        for entry in source.filters
    )
    local, remote = (source, target) if route.outward else (target, source)
    return route._replace(
        filters=filters,
        local=_attached(route.local, local),
        remote=_attached(route.remote, remote),
        syntax=source.syntax,
        republishes=True,
        forgets=True,
        echoes=True,
        unmodelled=route.unmodelled or "connects two products",
    )


def _attached(end: End, attachment: Attachment) -> End:
    node = attachment.destination.node
    return end._replace(broker=node.broker, key=node.key) if node.broker else end

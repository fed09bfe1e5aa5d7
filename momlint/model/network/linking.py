"""Links brokers into a network, also where they are of different products.

Linking changes none of its input, so the same brokers can be linked many times.

A *transfer* moves messages between brokers of different products, as a RabbitMQ shovel to an AMQP 1.0 broker does. Each
of its ends is a client of a named destination. The product at that end answers an `AttachmentRequest` with an
`Attachment`, which specifies the topics behind the name. A product therefore implements only protocols, and never knows
the other product. A request without an answer becomes a gap.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.globs import matching_names
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import worst
from momlint.model.facts.choices import Choice
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.syntaxes import SYNTAXES, Syntax
from momlint.model.network.broker import Broker
from momlint.model.network.choices import branch, queue_consumer
from momlint.model.network.clusters import clusters_of
from momlint.model.network.link_ends import EndNames
from momlint.model.network.locations import TOP, At
from momlint.model.network.model import Destination, End, Filter, Node, NodeId, Route
from momlint.model.network.mqtt_bridges import adapt_bridges, with_bridges
from momlint.model.network.network import Network
from momlint.model.network.peers import (
    Attachment,
    AttachmentRequest,
    Linked,
    ManifestQueue,
    ManifestSettings,
    PeerKey,
    Peers,
    Resolution,
    Transfer,
    Unattached,
)
from momlint.model.network.protocols import NAME_SYNTAX, Family, common_syntax, translated
from momlint.model.network.queues import QueueNetwork
from momlint.source.gaps import Effect, Gap, gap

#: The hypotheses for which the brokers must be read with wide filters.
WIDENING: Final = ("open-filters", "worst-case")

Answers: TypeAlias = Mapping[AttachmentRequest, Attachment | Unattached]

#: Completes a name of which only the start is known.
SAMPLE: Final = "value"
_DECLARE: Final = "to check the messages that it forwards, declare equivalent `links` in a topology file"


def link(
    brokers: Sequence[Broker],
    resolutions: Mapping[PeerKey, Resolution],
    names: Mapping[str, str],
    manifest: ManifestSettings,
    assumption: Assumption | None = None,
) -> Network:
    """Link brokers whose addresses are resolved. `names` holds a unique name for each broker id."""
    by_id = {broker.id: broker for broker in brokers}
    if assumption in ("similar-names", "worst-case"):
        resolutions = {key: _found_if_similar(resolution, by_id) for key, resolution in resolutions.items()}
    elif isinstance(assumption, AssumedPeers):
        resolutions = {**resolutions, **assumption.resolutions}
    syntax = manifest.syntax or _syntax(brokers)
    peers = Peers(by_id, resolutions, names, manifest, syntax)
    network = _link(peers, {}, assumption)
    # Requirements use the names in reports, which are known only after linking.
    wanted = [*manifest.required_queues, *(declared_queues(network) if manifest.compares_queues else ())]
    queues = queue_requests(network.peers, wanted) if wanted else {}
    return _link(peers, queues, assumption) if queues else network


class AssumedPeers(NamedTuple):
    """The hypothesis that some unmatched addresses lead to these brokers."""

    resolutions: Mapping[PeerKey, Resolution]


#: A hypothesis about incomplete input: unknown filters pass everything, unevaluated access control blocks all that it
#: can, similar names are the same broker, or external brokers have subscribers like the checked ones.
#: ``worst-case`` combines those that add messages. ``conditions`` links as usual, and also reports the gaps that may
#: only block routes.
Assumption: TypeAlias = (
    Literal["open-filters", "blocked-links", "similar-names", "external-subscribers", "worst-case", "conditions"]
    | AssumedPeers
)


class _LinkedFamilies(NamedTuple):
    peers: Peers
    #: The loop prevention of each family, by its name.
    guards: dict[str, Mapping[str, object]]
    answers: dict[AttachmentRequest, Attachment | Unattached]
    checked_queues: dict[ManifestQueue, QueueNetwork | None]


def _link(peers: Peers, queues: Mapping[tuple[str, str], AttachmentRequest], assumption: Assumption | None) -> Network:
    """Build the network: collect the transfers, let each family link its brokers, and name the ends of all routes.

    `assumption` selects the values that stand for unknown parts of the input.
    """
    families = {broker.family.name: broker.family for broker in peers.brokers.values()}
    peers = adapt_bridges(peers)
    transfers = _transfers(families, peers)
    observed = (request for request in queues.values() if peers.brokers[request.broker].family.has_queues)
    peers = replace(peers, requests=(*requests_of(transfers, peers), *observed))
    peers, guards, answers, checked = _link_families(families, peers)
    peers = _with_unchecked_queues(_with_brokers(peers, attach(transfers, peers, answers)), checked)
    if assumption == "blocked-links":
        peers = _with_brokers(peers, [_blocked(broker) for broker in peers.brokers.values()])
    peers = _with_a_node(peers)
    # Name the ends of every route.
    ends = EndNames(peers, are_external=assumption not in ("external-subscribers", "worst-case"))
    links = {id_: tuple(ends.links(broker)) for id_, broker in peers.brokers.items()}
    implied = {id_: tuple(nodes) for id_, nodes in ends.implied.items()}
    problems = tuple(problem for broker in peers.brokers.values() for problem in broker.problems)
    used = frozenset((owner, address) for owner, route, *_ in transfers for address in route.addresses())
    inlets = inlets_of(queues, answers, peers)
    return Network(
        peers,
        links,
        implied,
        guards,
        ends.spellings,
        transfer_addresses=used,
        checked_queues=checked,
        problems=problems,
        inlets=inlets,
    )


def _transfers(families: Mapping[str, Family], peers: Peers) -> list[Transfer]:
    """Collect the routes between products. Proxies come last, because they see the requests of the others."""
    transfers: list[Transfer] = []
    for family in sorted(families.values(), key=lambda family: family.is_proxy):
        if family.transfers is not None:
            known = replace(peers, requests=requests_of(transfers, peers)) if family.is_proxy else peers
            transfers += load(family.transfers)(_members(family, peers), known)
    return transfers


def _link_families(families: Mapping[str, Family], peers: Peers) -> _LinkedFamilies:
    """Let each family complete its own routes, and answer the requests to its brokers."""
    guards = {name: family.guard for name, family in families.items()}
    answers: dict[AttachmentRequest, Attachment | Unattached] = {}
    checked: dict[ManifestQueue, QueueNetwork | None] = {}
    for family in families.values():
        if family.link is not None:
            linked: Linked = load(family.link)(_members(family, peers), peers)
            peers = with_bridges(_with_brokers(peers, linked.brokers), linked.mqtt_bridges)
            peers = replace(peers, renamed={**peers.renamed, **linked.names})
            guards[family.name] = family.guard if linked.guard is None else linked.guard
            answers.update(linked.attachments)
            checked.update(linked.checked_queues)
    return _LinkedFamilies(peers, guards, answers, checked)


def _with_a_node(peers: Peers) -> Peers:
    """Let the clients stand for themselves if there is no node or route, because a topology needs a broker."""
    brokers = peers.brokers.values()
    if any(broker.nodes or broker.routes for broker in brokers):
        return peers
    clients = [replace(broker, nodes=(Node("", TOP),)) for broker in brokers if broker.family.is_client]
    return _with_brokers(peers, clients)


def _syntax(brokers: Sequence[Broker]) -> Syntax:
    """Choose the topic syntax. The protocols of clients count only if no broker has topics with levels."""
    syntax = common_syntax([broker.family.syntax for broker in brokers])
    ends = (end for broker in brokers for route in broker.routes for end in (route.local, route.remote))
    if SYNTAXES[syntax].has_levels:
        return syntax
    return common_syntax([syntax, *(NAME_SYNTAX[end.protocol] for end in ends if end.protocol)])


def _found_if_similar(resolution: Resolution, brokers: Mapping[str, Broker]) -> Resolution:
    is_single = resolution.kind == "similar" and len(brokers.keys() & resolution.targets) == 1
    return resolution._replace(kind="found") if is_single else resolution


def _members(family: Family, peers: Peers) -> list[Broker]:
    return [broker for broker in peers.brokers.values() if broker.family is family]


def _with_brokers(peers: Peers, brokers: Sequence[Broker]) -> Peers:
    return replace(peers, brokers={**peers.brokers, **{broker.id: broker for broker in brokers}})


def _with_unchecked_queues(peers: Peers, checked: Collection[ManifestQueue]) -> Peers:
    """Record a gap for each declared queue that no product has checked."""
    first = max(peers.brokers.values(), key=lambda broker: bool(broker.nodes))
    help_ = "list only brokers that have a `config` and run the same product: ActiveMQ, Artemis or RabbitMQ"
    gaps = [
        gap(node.at.span, phrase("queue-not-checked", queue=queue.name), help_, file=first.file_of(node.at))
        for queue in peers.manifest.queues
        if queue not in checked
        for node in first.nodes[:1]
    ]
    return _with_brokers(peers, [first.with_problems(*gaps)])


def _blocked(broker: Broker) -> Broker:
    """Return a broker whose routes carry only what they certainly carry."""
    routes = (
        route if route.certain is None else route._replace(filters=route.certain)
        for route in broker.routes
        if route.certain != ()
    )
    return replace(broker, routes=tuple(routes))


def requests_of(transfers: Sequence[Transfer], peers: Peers) -> tuple[AttachmentRequest, ...]:
    """Return the requests to the configured brokers at the ends of `transfers`."""
    requests = (request for transfer in transfers if not transfer.is_repeat for request in _requests(transfer, peers))
    return tuple(dict.fromkeys(request for request in requests if request.broker))


def attach(transfers: Sequence[Transfer], peers: Peers, answers: Answers) -> list[Broker]:
    """Return the owners of `transfers` with the resulting routes and gaps."""
    owners = {transfer.owner: peers.brokers[transfer.owner] for transfer in transfers}
    running = [transfer for transfer in transfers if not transfer.is_repeat]
    running = [*_without_equivalents(running, peers, answers)]
    ends = [[_answer(request, peers, answers) for request in _requests(transfer, peers)] for transfer in running]
    # The links that consume from each destination, by its node, name and kind. The consumers of a queue compete.
    consumers: dict[object, set[tuple[str, str]]] = defaultdict(set)
    for (id_, route, *_), (source, _) in zip(running, ends, strict=True):
        if isinstance(source, Attachment):
            consumers[source.destination[:3]].add((id_, route.bridge or route.id))
    # The routes of each owner by id. A transfer's own route is cleared, and is replaced if both ends attach.
    routes: dict[str, dict[str, Route | None]] = {
        id_: {route.id: route for route in owner.routes} for id_, owner in owners.items()
    }
    for transfer in transfers:
        routes[transfer.owner][transfer.route.id] = None
    for transfer, (source, target) in zip(running, ends, strict=True):
        owner, route = owners[transfer.owner], transfer.route
        if isinstance(source, Attachment) and isinstance(target, Attachment):
            gaps = [*transfer.gaps, *_doubts(owner, transfer, source, target, len(consumers[source.destination[:3]]))]
            for attached in _routes(owner, transfer, source, target):
                routes[owner.id][attached.id] = attached.may_block() if gaps else attached
        else:
            reason = next(end.reason for end in (source, target) if isinstance(end, Unattached))
            message = phrase("transfer-not-checked", link=route.id, why=reason)
            gaps = [gap(route.at.span, message, _DECLARE, file=owner.file_of(route.at))]
        owners[owner.id] = owner.with_problems(*gaps)
    return [replace(owner, routes=tuple(filter(None, routes[id_].values()))) for id_, owner in owners.items()]


def _without_equivalents(transfers: Sequence[Transfer], peers: Peers, answers: Answers) -> Iterator[Transfer]:
    """Drop each link of a router that repeats an earlier one's source queue and target. Together they act as one."""
    first: dict[object, Transfer] = {}
    for transfer in transfers:
        if peers.brokers[transfer.owner].family.is_proxy:
            source, target = (_answer(request, peers, answers) for request in _requests(transfer, peers))
            if isinstance(source, Attachment) and isinstance(target, Attachment) and not transfer.route.outward:
                key = source.destination[:2], target.destination[:2]
                if source.destination.kind == "queue" and first.setdefault(key, transfer) is not transfer:
                    continue
        yield transfer


def _doubts(owner: Broker, transfer: Transfer, source: Attachment, target: Attachment, consumers: int) -> Iterator[Gap]:
    """Yield the reasons why a route may differ from its model. `consumers` counts the links that use its source."""
    route = transfer.route
    span, file = route.at.span, owner.file_of(route.at)
    # Most clients have such a condition, so it is reported only where the verdict depends on it.
    blocks = Effect.BLOCK if owner.family.is_client else Effect(0)
    node, name, kind, _ = source.destination
    if kind == "queue" and node.broker and consumers > 1:
        message = phrase("shared-source-queue", name=name)
        help_ = "give each link a queue of its own if each should get every message"
        yield gap(span, message, help_, file=file, effect=Effect.COUNT | blocks)
    for caveat in dict.fromkeys((*source.caveats, *target.caveats)):
        message = phrase("selection-assumed", link=route.id, caveat=caveat)
        yield gap(span, message, _DECLARE, file=file, effect=Effect.FILTER | blocks)
    if route.target.is_prefix and _prefixes(transfer, source, target) is None:
        message = phrase("target-topic-unknown")
        yield gap(span, message, _DECLARE, file=file, effect=Effect.TOPIC)


def _requests(transfer: Transfer, peers: Peers) -> tuple[AttachmentRequest, AttachmentRequest]:
    """Return the requests for the source and the target. Their `broker` is empty at an external end."""
    owner, route = peers.brokers[transfer.owner], transfer.route
    return (
        _request(owner, route.source, route.at, peers, consumes=True),
        _request(owner, route.target, route.at, peers, consumes=False),
    )


def _request(owner: Broker, end: End, at: At, peers: Peers, *, consumes: bool) -> AttachmentRequest:
    assert end.protocol is not None
    address, port, id_ = None, None, end.broker or owner.id
    if end.addresses:
        address = end.addresses[0]
        target = peers.target(owner, address) or peers.foreign(owner, address)
        port, id_ = peers.port_at(owner, address), end.broker or (target.id if target else "")
    name = end.name + SAMPLE if end.is_prefix else end.name
    return AttachmentRequest(
        broker=id_,
        protocol=end.protocol,
        name=name,
        consumes=consumes,
        key=end.key,
        address=address,
        port=port,
        owner=owner.id,
        at=at,
        is_prefix=end.is_prefix,
        user=end.user,
    )


def _answer(request: AttachmentRequest, peers: Peers, answers: Answers) -> Attachment | Unattached:
    """Return the product's answer. Without one, the name is a topic if the broker's own protocol is in use."""
    syntax, pattern = NAME_SYNTAX[request.protocol], request.name
    if broker := peers.brokers.get(request.broker):
        name, family = peers.name_of(broker), broker.family
        listeners = [listener for listener in broker.listeners if listener.port == request.port]
        # A port is closed only if this file lists all listeners. A broker that shares its nodes runs elsewhere.
        if request.port is not None and broker.ports_known and not listeners and not broker.shares_nodes:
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
    elif request.address and peers.resolution(peers.brokers[request.owner], request.address).kind == "found":
        return Unattached(phrase("broker-checked-separately", address=request.address.text))
    destination = Destination(NodeId(request.broker, request.key), request.name, "topic", request.at)
    return Attachment(destination, syntax, (Filter(pattern, "", "", request.at),), pattern, prefix="")


def _prefixes(transfer: Transfer, source: Attachment, target: Attachment) -> tuple[str, str] | None:
    """Return the prefixes to strip and to add, in the source's syntax, if a transfer keeps the rest of each topic."""
    end = transfer.route.target
    if not transfer.keeps_topic or end.protocol is None or source.prefix is None or target.prefix is None:
        return None
    parts = ((target.prefix, target.syntax), (end.name, NAME_SYNTAX[end.protocol]))
    if any(syntax != source.syntax and SYNTAXES[source.syntax].separator in text for text, syntax in parts):
        return None
    add = "".join(translated(text, syntax, source.syntax) for text, syntax in parts)
    return ("", "") if add == source.prefix else (source.prefix, add)


def _routes(owner: Broker, transfer: Transfer, source: Attachment, target: Attachment) -> Iterator[Route]:
    """Yield the route of a transfer, and one for each choice under which its source gets further messages."""
    route = _route(transfer, source, target)
    node, name, kind, _ = source.destination
    if kind == "queue" and node.broker:
        route = route._replace(choice=queue_consumer(owner, route.at, route.bridge or route.id, name))
    if source.conditional and route.connection is None:
        route = route._replace(connection=route.id)
    yield route
    for number, (choice, filters) in enumerate(source.conditional, 1):
        yield branch(route, number, choice, _route(transfer, source._replace(filters=filters), target).filters)


def _route(transfer: Transfer, source: Attachment, target: Attachment) -> Route:
    """Return the route that publishes what `source` selects under the topic or prefix of `target`.

    It acts as a client of both brokers, so no loop prevention applies.
    """
    route, prefixes = transfer.route, _prefixes(transfer, source, target)
    to_syntax = None if target.syntax == source.syntax else target.syntax
    filters = []
    for entry in source.filters:
        if entry.denied:
            filters.append(Filter(entry.pattern, "", "", route.at, denied=True))
        elif prefixes:
            filters.append(Filter(entry.pattern, *prefixes, route.at))
        else:
            filters.append(Filter(entry.pattern, "", "", route.at, to=target.topic, to_syntax=to_syntax))
    local, remote = (source, target) if route.outward else (target, source)
    return route._replace(
        filters=tuple(filters),
        local=_attached(route.local, local),
        remote=_attached(route.remote, remote),
        syntax=source.syntax,
        durability=worst(route.durability, source.durability),
        republishes=True,
        forgets=True,
        echoes=True,
        unmodelled=route.unmodelled or "connects two products",
    )


def _attached(end: End, attachment: Attachment) -> End:
    node = attachment.destination.node
    return end._replace(broker=node.broker, key=node.key) if node.broker else end


def declared_queues(network: Network) -> Iterator[tuple[str, str]]:
    """Yield the broker name and the name of each queue or stream that a cluster holds."""
    for cluster in clusters_of(network):
        # A stream has a node of its own, and each server of its cluster can read it.
        has_servers = any(member.broker for member in cluster.members)
        for store in cluster.stores:
            if store.needs != 0 and not (store.is_topic or store.holds_nothing):
                nodes = cluster.nodes if has_servers or not store.node else [store.node]
                yield from ((node, store.name) for node in nodes)


def queue_requests(peers: Peers, wanted: Iterable[tuple[str, str]]) -> dict[tuple[str, str], AttachmentRequest]:
    """Return a request for each `wanted` queue, by broker name and queue name. `peers` must have its final names.

    Each product answers with the bindings of its queue. `inlets_of` converts the answers to `Inlet` records, which the
    delivery check reads.
    """
    nodes = {
        peers.name(broker.id, node.key): (broker.id, node)
        for broker in reversed([*peers.brokers.values()])
        for node in broker.nodes
        if node.part_of is None
    }
    requests = {}
    for pattern, queue in wanted:
        for name in matching_names(pattern, nodes):
            id_, node = nodes[name]
            request = AttachmentRequest(
                broker=id_,
                protocol="amqp10",
                name=queue,
                consumes=True,
                key=node.key,
                address=None,
                port=None,
                owner=id_,
                at=node.at,
            )
            requests[name, queue] = request._replace(is_required_queue=True)
    return requests


def inlets_of(
    requests: Mapping[tuple[str, str], AttachmentRequest],
    answers: Mapping[AttachmentRequest, Attachment | Unattached],
    peers: Peers,
) -> dict[tuple[str, str], Inlet]:
    """Convert the products' answers to the requests of `queue_requests`."""
    inlets = {}
    for (name, queue), request in requests.items():
        answer = answers.get(request, Unattached(phrase("queues-not-modelled", name=name)))
        if isinstance(answer, Attachment):
            inlet = inlet_of(peers.name(*answer.destination.node), answer.syntax, answer.filters, answer.conditional)
            inlets[name, queue] = inlet._replace(caveats=answer.caveats, locations=answer.locations)
        elif answer.declared_instead is None:
            inlets[name, queue] = Inlet(unknown=answer.reason)
        else:
            inlets[name, queue] = Inlet(name, declared_instead=answer.declared_instead)
    return inlets


def inlet_of(
    node: str, syntax: Syntax, filters: Iterable[Filter], conditional: Iterable[tuple[Choice, Sequence[Filter]]]
) -> Inlet:
    """Return the inlet of a queue at `node`. See `Attachment` for the filters."""
    branches = tuple(
        tuple((entry.pattern, entry.denied, cause) for entry, cause in zip(entries, choice.causes, strict=True))
        for choice, entries in conditional
    )
    return Inlet(node, tuple((entry.pattern, entry.denied) for entry in filters), syntax, conditional=branches)

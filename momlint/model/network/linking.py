"""Links brokers into a network. Linking changes none of its input, so the same brokers can be linked many times."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.model.facts.syntaxes import SYNTAXES, Syntax
from momlint.model.network.attaching import attach, requests_of
from momlint.model.network.broker import Broker
from momlint.model.network.ends import EndNames
from momlint.model.network.locations import TOP
from momlint.model.network.model import Node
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
from momlint.model.network.protocols import NAME_SYNTAX, Family, common_syntax
from momlint.model.network.queues import QueueNetwork
from momlint.model.network.required_queues import declared_queues, inlets_of, queue_requests
from momlint.source.gaps import gap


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
#: The hypotheses for which the brokers must be read with wide filters.
WIDENING: Final = ("open-filters", "worst-case")


class _LinkedFamilies(NamedTuple):
    peers: Peers
    #: The loop prevention of each family, by its name.
    guards: dict[str, Mapping[str, object]]
    answers: dict[AttachmentRequest, Attachment | Unattached]
    checked_queues: dict[ManifestQueue, QueueNetwork | None]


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

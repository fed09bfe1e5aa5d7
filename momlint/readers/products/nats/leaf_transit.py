"""Links a leaf node's hub to the leaf node's gateways and other hubs.

A leaf node tells its hub only of its own subscriptions and those of the leaf nodes below it. It does not tell its
gateways of the hub's subscriptions either. It does forward a message that it gets for a subscriber of its own::

    centre <-- remote -- coast <-- gateway --> hills

A message from ``centre`` reaches ``hills`` only while a client of ``coast`` subscribes to it too. Each such path
therefore becomes an optional link. It proves no delivery, but it counts for ``never``, duplicates and loops.

The failure analysis simplifies leaf clusters:

- For ``never`` and duplicates, traffic through a leaf node to a gateway or another hub survives that node's failure.
- An imported message that crosses a remote does not move to that remote's standby addresses.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from itertools import islice
from typing import Final, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.network.locations import At
from momlint.model.network.model import Cut, NodeId
from momlint.readers.products.nats.mesh_links import MeshLink, MeshLinks, passing_both, wiring_through
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.settings import NOT_MODELLED

#: The largest number of paths through one mesh. A server with 64 hubs has just fewer.
MAX_PATHS: Final = 4096
_ADVICE: Final = "reverse this connection, so that the other side has the remote and is the leaf node"

_Path: TypeAlias = tuple[MeshLink, ...]


def link_transit(
    meshes: Meshes, links: MeshLinks, looping: Collection[str], disconnecting: Collection[tuple[str, At]]
) -> None:
    """Add the optional links to their servers, and to `MeshLinks.entering` for the imports.

    A cycle has its own finding, and needs no second one. The meshes in `looping` therefore get no link. A link over the
    `disconnecting` remotes is not optional, and breaks together with them.
    """
    accounts: dict[str, list[NodeId]] = defaultdict(list)
    for node in links.entering:
        mesh = meshes.meshes.of[node.broker]
        if mesh not in looping and links.leaving_over(node, "uplink"):
            accounts[mesh].append(node)
    added = []
    for nodes in accounts.values():
        paths = list(islice(_paths(links, nodes), MAX_PATHS + 1))
        if len(paths) > MAX_PATHS:
            uplink = links.leaving_over(nodes[0], "uplink")[0]
            uplink.owner.incomplete(uplink.route.at, phrase("two-hubs"), NOT_MODELLED)
            continue
        for path in paths:
            link = _direct_link(meshes, path)
            if link is None:
                continue
            if all((step.owner.id, step.route.at) in disconnecting for step in path if step.kind == "uplink"):
                link = link._replace(route=link.route._replace(choice=None))
            added.append(link)
    for link in added:
        link.owner.routes.append(link.route)
        if link.kind == "gateway" and link.target is not None:
            links.entering[link.target].append(link)


def needs_subscriber(meshes: Meshes, uplink: MeshLink, leaf: str, beyond: str) -> ChoiceCause:
    """Return why messages may not cross the server with the id `leaf`. `beyond` names the far side."""
    reason = phrase("leaf-keeps-subscriptions", leaf=meshes.linker.peers.names[leaf], beyond=beyond)
    advice = _ADVICE if uplink.owner.id == leaf else "remove `hub: true` from this remote"
    at = uplink.route.at
    return ChoiceCause(reason, advice, (uplink.owner.file_of(at), at.span), is_address=True)


def _paths(links: MeshLinks, nodes: list[NodeId]) -> Iterator[_Path]:
    """Yield the paths through some accounts that start or end at one of their hubs."""
    for node in nodes:
        for first in links.entering[node]:
            if first.kind == "route":
                continue
            for uplink in links.leaving_over(node, "uplink"):
                if uplink.owner is not first.owner or uplink.route.bridge != first.route.bridge:
                    yield first, uplink
            if first.kind == "uplink":
                for gateway in links.leaving_over(node, "gateway"):
                    yield first, gateway
                    for uplink in links.leaving_over(gateway.target, "uplink"):
                        yield first, gateway, uplink


def _direct_link(meshes: Meshes, path: _Path) -> MeshLink | None:
    """Return the link that stands for a path, or None if it carries nothing or only joins external servers."""
    first, last = path[0], path[-1]
    is_outward = last.kind == "uplink" and first.source is not None
    declaring = last if is_outward else first
    source = first.end_for(declaring.owner, first.route.source)
    target = last.end_for(declaring.owner, last.route.target)
    filters = first.route.filters
    for link in path[1:]:
        filters = passing_both(filters, link.route.filters, declaring.route.at)
    if source is None or target is None or not filters:
        return None
    cuts: list[Cut] = []
    for link in path:
        cuts += link.route.cuts or [((link.owner.id, link.route.at),)]
    other = f"from.{_name(meshes, first)}" if is_outward else f"to.{_name(meshes, last)}"
    route = declaring.route._replace(
        id=f"{declaring.route.id}.{other}",
        outward=is_outward,
        local=source if is_outward else target,
        remote=target if is_outward else source,
        filters=filters,
        certain=None if all(link.route.certain is None for link in path) else (),
        cuts=tuple(cuts),
        is_shortcut=True,
        wiring=wiring_through(declaring.route, *(link.route for link in path)),
        choice=_choice(meshes, path),
    )
    return MeshLink(declaring.owner, route, last.kind)


def _choice(meshes: Meshes, path: _Path) -> Choice:
    first, last = path[0], path[-1]
    uplinks = [link for link in path if link.kind == "uplink"]
    # Both directions blame the same remote, so they share a finding.
    blamed = max(uplinks, key=lambda link: (link.owner.id, link.route.at))
    leaf = blamed.target if blamed is first else blamed.source
    assert leaf is not None
    beyond = phrase("another-hub") if len(uplinks) == len(path) else phrase("its-gateways")
    # A gateway gives a message to one server of a cluster, so the uplinks of these servers are alternatives.
    entry = _name(meshes, first) if first.kind == "uplink" else "gateway"
    destination = meshes.linker.peers.name(*last.target) if last.target else last.route.bridge
    cause = needs_subscriber(meshes, blamed, leaf.broker, beyond)
    return Choice(f"{entry} to {destination}", _name(meshes, last), optional=True, causes=(cause,))


def _name(meshes: Meshes, link: MeshLink) -> str:
    return f"{meshes.linker.peers.name_of(link.owner)}.{link.route.bridge or link.route.id}"

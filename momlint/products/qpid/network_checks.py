"""Checks linked routers for duplicate ids, and for routes that their configuration does not determine."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from momlint.base.components import connected
from momlint.network.model import Route
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.qpid.model import ROUTER_ROLES, router_of


def check_network(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Check routers whose links have been added."""
    pairs = [(native.id, _far_end(native, link, network)) for native in files for link in native.links]
    nodes = {*(native.id for native in files), *(far for _, far in pairs)}
    _check_ids(files, _components(nodes, pairs), network)
    edges = {native.id for native in files if router_of(native).mode == "edge"}
    backbones = _components(nodes - edges, [pair for pair in pairs if edges.isdisjoint(pair)])
    _check_external_paths(files, backbones, network)
    for native in files if network.topics else ():
        uplinks = {backbones.get(link.other[0]) for link in native.links if link.other} - {None}
        if native.id in edges and len(uplinks) > 1:
            message = "this edge router uses one uplink at a time, and its uplinks lead to separate networks"
            native.incomplete(native.brokers[0].at, message, "link the interior routers", is_filter=True)


def _far_end(native: BrokerBuilder, link: Route, network: Linker) -> str:
    if link.other:
        return link.other[0]
    kind, targets, _ = network.resolution(native, link.addresses[0])
    return targets[0] if kind == "declared" else link.addresses[0].text


def _components(nodes: Iterable[str], pairs: Iterable[tuple[str, str]]) -> dict[str, int]:
    return {node: number for number, part in enumerate(connected(nodes, pairs)) for node in part}


def _check_ids(files: Sequence[BrokerBuilder], components: Mapping[str, int], network: Linker) -> None:
    seen = {}
    for native in files:
        if (token := router_of(native).id) is None:
            continue
        key = components[native.id], router_of(native).mode == "edge", token.text
        if key not in seen:
            seen[key] = network.name_of(native), native.related(token.at, "the same id")
            continue
        name, related = seen[key]
        message = f"the routers `{name}` and `{network.name_of(native)}` have the same id `{token.text}`"
        native.report("MOM810", token.at, message, "give each router in a network its own `id`", related=(related,))


def _check_external_paths(files: Sequence[BrokerBuilder], backbones: Mapping[str, int], network: Linker) -> None:
    """Report the external routers that may join otherwise separate groups of interior routers."""
    external = [
        (native, address)
        for native in files
        for link in native.links
        for address in link.addresses
        if not network.closed and network.resolution(native, address).kind in ("external", "private")
    ]
    listening = [one.id for one in files if any(each.role in ROUTER_ROLES for each in router_of(one).listeners)]
    reachable = {backbones.get(one) for one in (*listening, *(address.text for _, address in external))} - {None}
    for native, address in external if len(reachable) > 1 else ():
        message = f"the routers are connected only if the unknown router at `{address.text}` leads to the others"
        help_ = "correct the address, or add it to the `hosts` of its router in a manifest"
        native.incomplete(address.at, message, help_)

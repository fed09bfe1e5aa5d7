"""Reports a mirror in a container whose cluster sends it to a loopback address or to another server."""

from __future__ import annotations

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase, reason_of
from momlint.findings.verdict import Condition
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.model import Node
from momlint.model.network.peers import Peers
from momlint.readers.checks.certainty import doubt_about
from momlint.readers.checks.hops.advertising import default_doubt, path_to
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.hosts import SITE


def check_advertised(mirror: Broker, builder: BrokerBuilder, peers: Peers) -> None:
    """Break the flows of each cluster at which every bootstrap address has that fault."""
    if not mirror.has_own_network:
        return
    for node in mirror.nodes:
        flows = tuple(route.at for route in builder.routes if node.key in (route.local.key, route.remote.key))
        hosts = sorted(host.partition(" ")[0] for host in node.hosts if not host.startswith(SITE))
        faults = [_advertised_fault(mirror, node, read_address(host, node.at), peers) for host in hosts]
        if flows and faults and all(faults):
            builder.prerequisites += (fault._replace(links=flows) for fault in faults[:1] if fault)


def _advertised_fault(mirror: Broker, node: Node, bootstrap: Address, peers: Peers) -> Prerequisite | None:
    server, port = peers.target(mirror, bootstrap), peers.port_at(mirror, bootstrap)
    if server is None or not server.has_own_network or is_loopback(bootstrap.host):
        return None
    listener = next((listener for listener in server.listeners if listener.port == port), None)
    if listener is None or listener.advertised is None or not listener.advertised.host:
        return None
    advertised = listener.advertised
    if is_loopback(advertised.host):
        fault = phrase("advertises-loopback", address=advertised.text, port=port)
        advice = "use the port of a listener that advertises the broker's name on the mirror's network, or add one"
    else:
        # Only the addresses in the mirror's own settings are resolved for it. The server stands in for any other.
        caller = mirror if peers.target(mirror, advertised) else server
        path = path_to(peers, caller, advertised, server, listener.name)
        if reason_of(path.reason) != "host-is-other-member":
            return None
        fault = phrase("advertises-unreachable", address=advertised.text, port=port, why=path.reason)
        advice = f"advertise `{bootstrap.host}`, or another name that leads from the mirror to this server"
    return Prerequisite(
        node.at,
        "the mirror reaches the advertised addresses",
        is_met=False,
        fault=phrase("peer-refuses", broker=peers.name_of(server), fault=fault),
        advice=advice,
        condition=Condition.CONNECT,
        related=(server.related(advertised.at, "advertised here"),),
        doubt=doubt_about([server]) or default_doubt(server, advertised),
    )

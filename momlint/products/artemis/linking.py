"""Completes the links that depend on several Artemis brokers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from momlint.network.model import Route
from momlint.products.artemis.bridges import report_undeclared
from momlint.products.artemis.clusters import Carried, link_clusters, report_unknown
from momlint.products.artemis.diverts import apply_diverts
from momlint.products.artemis.ends import Brokers, block
from momlint.products.artemis.model import BY_CLUSTER, DISCOVERY, STOCK_QUEUES, Server
from momlint.products.artemis.prefixes import NOTHING
from momlint.products.artemis.queue_delivery import check_delivery, declare_queues
from momlint.products.artemis.refusals import report_refusals
from momlint.products.artemis.selectors import settle_selectors
from momlint.products.artemis.single_copy import hops_of, link_hops
from momlint.products.builder import BrokerBuilder
from momlint.products.discovery import Discovery
from momlint.products.linker import Linker
from momlint.products.support import support_of


def connect(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Add the links of clusters, mirrors and queue policies, and adjust the others to the brokers at their ends."""
    brokers, discovery = Brokers(files, network), Discovery(files)
    _stop_backups(brokers)
    declare_queues(brokers)
    for native, server in brokers:
        for link in _declared(native, server):
            _resolve(brokers, discovery, native, link)
        _skip_standby_links(brokers, native)
        _prevent_reflection(brokers, native, server)
        _skip_anycast(brokers, native, server)
    report_refusals(brokers)
    hops = hops_of(brokers)
    carried = link_clusters(brokers, discovery)
    if hops:
        link_hops(brokers, hops, carried)
    _share_bridges(brokers, carried)
    apply_diverts(brokers)
    report_undeclared(brokers)
    settle_selectors(brokers)
    check_delivery(brokers)
    for native in files:
        for link in native.links:
            # A link and its filters must be in one file.
            link.passes = [one if one.at.text == link.at.text else one._replace(at=link.at) for one in link.passes]


def _declared(native: BrokerBuilder, server: Server) -> list[Route]:
    return [*native.links, *(link for link, _ in server.mirrors), *(one.link for one in server.queue_policies)]


def _traffic(link: Route) -> tuple[object, ...]:
    return link.outward, link.counter, link.max_hops, *((*one[:3], one.denied) for one in link.passes)


def _stop_backups(brokers: Brokers) -> None:
    """Remove the links of backups, which start only after a failover. Report those that no primary has."""
    active = {_traffic(link) for native, one in brokers if one.backup is None for link in _declared(native, one)}
    for native, server in brokers:
        if server.backup is None:
            continue
        if any(_traffic(link) not in active for link in _declared(native, server)):
            help_ = "give the backup the same links as its primary, and check them together"
            native.incomplete(server.backup, "momlint does not model failover to a backup broker", help_)
        native.links, native.brokers = [], native.brokers[:1]
        server.federated, server.policies, server.bridges = [], [], []
        server.mirrors, server.queue_policies, server.diverts = [], [], []
        server.selectors, server.undeclared = [], []


def _resolve(brokers: Brokers, discovery: Discovery, native: BrokerBuilder, link: Route) -> None:
    """Choose the broker that a link connects to: the first one that is not a backup."""
    if link.addresses and link.addresses[0].path == DISCOVERY:
        if found := discovery.announcers(native, link.addresses[0]):
            link.other, *link.others = [(one.id, "") for one in found]
        else:
            report_unknown(native, link.addresses[0])
    elif link.addresses:
        known = {one: there.id for one in link.addresses if (there := brokers.network.file_at(native, one))}
        link.addresses = sorted(link.addresses, key=lambda one: brokers.server(known.get(one, "")).backup is not None)
        if link.addresses[0].port in brokers.server(brokers.remote(native, link)).routed_ports:
            message = "a connection router on this port can redirect the link to another broker"
            native.incomplete(link.addresses[0].at, message, "connect to an acceptor without `router`")


def _skip_standby_links(brokers: Brokers, native: BrokerBuilder) -> None:
    """Remove a link to a backup if the broker has the same link to an active broker."""
    standby = {id(one) for one in native.links if brokers.server(brokers.remote(native, one)).backup is not None}
    active = {_traffic(one) for one in native.links if id(one) not in standby}
    native.links = [one for one in native.links if id(one) not in standby or _traffic(one) not in active]


def _prevent_reflection(brokers: Brokers, native: BrokerBuilder, server: Server) -> None:
    """Put the AMQP federation links between two brokers in one split-horizon group (ARTEMIS-4658)."""
    for link in server.federated:
        ends = brokers.ends(native, link)
        if brokers.server(ends[0]).version.at_least(2, 33) or brokers.server(ends[1]).version.at_least(2, 33):
            one, other = sorted(map(brokers.name, ends))
            link.connection, link.global_connection = f"AMQP between {one} and {other}", True
        else:
            assumed = server.version.assumed("Artemis", support_of("artemis").current)
            link.assumption = f"{assumed} (before 2.33, AMQP federation returns messages to their sender)"


def _skip_anycast(brokers: Brokers, native: BrokerBuilder, server: Server) -> None:
    """Keep anycast addresses out of address policies, which match only multicast ones (`FederatedAddress.match`)."""
    for link, _ in server.policies:
        anycast = {one for end in brokers.ends(native, link) for one in brokers.server(end).anycast} - STOCK_QUEUES
        for one in link.passes:
            if one.filter in anycast and not one.denied:
                message = f"an address policy does not forward `{one.filter[:80]}`, because that address is anycast"
                help_ = "use a queue policy, or declare the address as multicast"
                native.report("MOM805", one.at, message, help_, label="never used")
        block(link, anycast)


def _share_bridges(brokers: Brokers, carried: Carried) -> None:
    """Send one copy over the bridges of a queue that several cluster members have, because only one gets a message."""
    groups = {
        native.id: link.connection for native, _ in brokers for link in native.links if link.counter == BY_CLUSTER
    }
    shared: dict[tuple[str | None, str, str], dict[str, Route]] = defaultdict(dict)
    for native, server in brokers:
        for link, queue in server.bridges:
            if native.id in groups and groups.get(brokers.remote(native, link)) != groups[native.id]:
                address = link.passes[0].filter
                shared[groups[native.id], address, "" if address in server.anycast else queue][native.id] = link
    for (group, address, _), bridges in shared.items():
        if len(bridges) < 2:
            continue
        for link in bridges.values():
            link.connection, link.global_connection, link.unguarded, link.counter = group, True, False, "bridge"
        for member in [one for one in groups if one not in bridges]:
            owner = next((one for one in bridges if address in carried.get((member, one), NOTHING)), None)
            if owner is not None:
                name = f"{bridges[owner].id} from {brokers.name(member)}"
                brokers.files[owner].links.append(replace(bridges[owner], id=name, near=(member, "")))

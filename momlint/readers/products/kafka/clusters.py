"""Links Kafka servers and mirrors into one network. `mirrors.links` handles the mirrors."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT
from momlint.model.network.broker import Broker
from momlint.model.network.model import Destination, Filter, NodeId
from momlint.model.network.peers import Attachment, AttachmentRequest, Linked, Peers, Unattached
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.clustering.forming import check_cluster
from momlint.readers.products.kafka.membership import clusters_among, dialled_clusters, is_server, name_clusters
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.readers.products.linker import Linker


def _report_grants(linker: Linker, mirror_targets: set[str]) -> None:
    """Give the first server of each cluster the findings about its grants."""
    clusters: dict[str, list[BrokerBuilder]] = defaultdict(list)
    for broker in linker.brokers:
        if isinstance(broker.settings, KafkaServer):
            clusters[linker.peers.name(broker.id)].append(broker)
    for name, brokers in clusters.items():
        servers = [broker.settings_as(KafkaServer) for broker in brokers]
        if any(server.requests for server in servers):
            from momlint.readers.products.kafka.access.idle_grants import idle_grants

            brokers[0].problems += idle_grants(servers, name, is_mirror_target=name in mirror_targets)
            if servers[0].certificate_ports:
                from momlint.readers.products.kafka.access.logins import CertificateUsers

                brokers[0].problems += CertificateUsers(servers).refused_commands(name)


def link(brokers: Sequence[Broker], peers: Peers) -> Linked:
    """Merge the clusters that share a bootstrap server, and set the loop prevention."""
    linker = Linker(brokers, peers)
    mirrors = [broker for broker in brokers if not is_server(broker)]
    names: Mapping[NodeId, str] = {}
    targets: set[NodeId] = set()
    linker.guard = {"once": False}
    clusters = clusters_among([*filter(is_server, brokers)], peers.resolutions)
    if mirrors:
        from momlint.readers.products.kafka.mirrors.links import apply_acls, link_flows

        names, targets = link_flows(linker, mirrors, dialled_clusters(mirrors, clusters, peers), len(clusters))
        names = name_clusters(brokers, names, peers)
        apply_acls(linker, mirrors, clusters, names)
    else:
        names = name_clusters(brokers, names, peers)
    if any(route.size_limit for mirror in mirrors for route in mirror.routes):
        from momlint.readers.products.kafka.mirrors.connect import check_target_sizes

        check_target_sizes(linker.brokers, names)
    linker.rename(names)
    _report_grants(linker, {names[target] for target in targets})
    for servers in clusters:
        check_cluster(servers, linker.by_id, peers)
    for request in linker.requests:
        if request.is_required_queue:
            linker.attachments[request] = _topic(request)
        elif request.protocol == "kafka" and is_server(peers.brokers[request.broker]):
            linker.attachments[request] = _topic(request)._replace(prefix="")
        else:
            linker.attachments[request] = _attachment(request, mirrors, names)
    return linker.build()


def _topic(request: AttachmentRequest) -> Attachment:
    """Attach a request to a topic. It need not be declared, because applications create topics too."""
    destination = Destination(NodeId(request.broker, request.key), request.name, "stream", request.at)
    return Attachment(destination, "kafka", (Filter(request.name, "", "", request.at),), request.name, durability=KEPT)


def _attachment(
    request: AttachmentRequest, brokers: Sequence[Broker], names: Mapping[NodeId, str]
) -> Attachment | Unattached:
    """Attach a client to the cluster that has its bootstrap server."""
    from momlint.readers.products.kafka.mirrors.flows import canonical_address

    if request.protocol != "kafka" or request.address is None:
        return Unattached(phrase("cluster-refuses-protocol", protocol=request.protocol))
    server = canonical_address(f"{request.address.host}:{request.address.port}", "")
    by_name = {
        names[NodeId(broker.id, node.key)]: NodeId(broker.id, node.key)
        for broker in brokers
        for node in broker.nodes
        if any(host.partition(" ")[0] == server for host in node.hosts)
    }
    if len(by_name) != 1:
        return Unattached(phrase("client-cluster-unknown", address=request.address.text))
    destination = Destination(by_name.popitem()[1], request.name, "stream", request.at)
    return Attachment(
        destination, "kafka", (Filter(request.name, "", "", request.at),), request.name, prefix="", durability=KEPT
    )

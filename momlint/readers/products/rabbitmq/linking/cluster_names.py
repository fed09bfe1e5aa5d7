"""Finds messages that RabbitMQ federation drops because its loop prevention confuses two brokers.

Federation records the name of each cluster that a message visits, and never sends the message there again. Two clusters
with the same name therefore look like one. Before 3.8.9, so do two virtual hosts of one cluster.

A `pull` is a federation link. It carries messages from its `source`, the upstream, to its `target`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.linking.forwarding import Forwarding
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, VhostId
from momlint.readers.products.rabbitmq.linking.traffic import RabbitTraffic
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.refused_links import report_same_name

#: Before this version, a message records the clusters that it has visited, but not their virtual hosts.
_VHOSTS_COUNT = (3, 8, 9)
#: Limits on the length and number of the federation paths that are searched.
_MAX_DEPTH, _MAX_PATHS = 5, 2_000


def check_cluster_names(forwarding: Forwarding) -> None:
    """Check the cluster names that federation records in each message."""
    pulls = [pull for pull in forwarding.wiring.pulls if pull.federation.what == "exchange"]
    _check_names(pulls, forwarding.wiring.leaders)
    _check_paths(pulls, forwarding)


def _check_names(pulls: Sequence[ResolvedFederation], leaders: Mapping[str, BrokerBuilder]) -> None:
    """Report federated clusters that have the same name (MOM810)."""
    joined: DisjointSets[VhostId] = DisjointSets()
    for pull in pulls:
        joined.join(pull.source, pull.target)
    ends = {
        (vhost_id.broker, vhost_id.vhost)
        for pull in pulls
        for vhost_id in (pull.source, pull.target)
        if vhost_id.broker
    }
    # The first broker for each cluster name, virtual host name and group of federated virtual hosts.
    first_with_name: dict[tuple[str, str, VhostId], tuple[BrokerBuilder, At]] = {}
    reported: set[str] = set()
    for id_, vhost in sorted(ends):
        broker = leaders[id_]
        cluster = rabbit(broker).definitions.cluster
        if cluster is None:
            continue
        other, at = first_with_name.setdefault(
            (cluster.text, vhost, joined.root(VhostId(id_, vhost))), (broker, cluster.at)
        )
        if other is not broker and broker.id not in reported:
            reported.add(broker.id)
            message = phrase("duplicate-cluster-name", name=cluster.text)
            help_ = "give each cluster a unique name with `rabbitmqctl set_cluster_name`"
            related = other.related(at, "the other cluster's name")
            report_same_name(broker, cluster, message, help_, "the name of another cluster", related)


def _check_paths(pulls: Sequence[ResolvedFederation], forwarding: Forwarding) -> None:
    """Report multi-hop paths that RabbitMQ before 3.8.9 blocks although `max-hops` allows them (MOM803).

    In those versions, a message that has left a cluster cannot enter another virtual host of that cluster.
    """
    pulls_into: dict[VhostId, list[ResolvedFederation]] = {}
    for pull in pulls:
        pulls_into.setdefault(pull.target, []).append(pull)
    direct = {(pull.source, pull.target) for pull in forwarding.wiring.pulls}
    for pull in pulls:
        upstream = forwarding.wiring.definitions(pull.source)
        if pull.federation.upstream.hops < 2 or upstream is None or upstream.version.at_least(*_VHOSTS_COUNT):
            continue
        for path in _paths(pull, pulls_into, forwarding.traffic):
            start = path[0].source
            if start != pull.target and (start, pull.target) not in direct and start.broker == pull.target.broker:
                _report_blocked(pull, path)
                break


def _paths(
    last: ResolvedFederation, pulls_into: Mapping[VhostId, list[ResolvedFederation]], traffic: RabbitTraffic
) -> Iterator[tuple[ResolvedFederation, ...]]:
    """Yield the paths of two or more links that end with `last` and satisfy `max-hops`, shortest first."""
    waiting: list[tuple[ResolvedFederation, ...]] = [(last,)]
    for path in islice(waiting, _MAX_PATHS + 1):
        if len(path) > 1 and all(pull.federation.upstream.hops >= hop for hop, pull in enumerate(path, 1)):
            yield path
        if len(path) < min(_MAX_DEPTH, last.federation.upstream.hops):
            earlier = (before for before in pulls_into.get(path[0].source, ()) if before not in path)
            waiting += [(before, *path) for before in earlier if _feeds(before, path[0], traffic)]


def _feeds(before: ResolvedFederation, after: ResolvedFederation, traffic: RabbitTraffic) -> bool:
    """Return whether messages from the link `before` reach one of the exchanges that `after` takes."""
    local_exchanges = {local for local, _ in before.pairs}
    return any(
        kind == "exchange" and name in local_exchanges
        for remote in sorted({remote for _, remote in after.pairs})
        for kind, name, _ in traffic.entries(after.source, "exchange", remote)
    )


def _report_blocked(pull: ResolvedFederation, path: tuple[ResolvedFederation, ...]) -> None:
    names = [pull.source.vhost for pull in path] + [path[-1].target.vhost]
    version = ".".join(map(str, rabbit(pull.broker).definitions.version.numbers))
    pull.broker.report(
        "MOM803",
        pull.route.at,
        phrase("virtual-hosts-as-one", target=names[-1], via=names[-2], source=names[0], version=version),
        "upgrade to 3.8.9 or later, or federate directly from the publishing virtual host",
        label="nothing crosses here as a second hop",
        related=tuple(
            hop.broker.related(hop.route.at, f"this link forwards them to `{hop.target.vhost}`") for hop in path[:-1]
        ),
        about={"broker": names[-1], "source": names[0]},
    )

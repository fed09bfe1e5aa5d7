"""Finds messages that RabbitMQ federation drops because its loop prevention confuses two brokers."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.components import Groups
from momlint.base.phrasing import phrase
from momlint.products.builder import BrokerBuilder
from momlint.products.rabbitmq.forwarding import Forwarding
from momlint.products.rabbitmq.model import rabbit
from momlint.products.rabbitmq.peers import Pull, VhostId
from momlint.products.refused_links import report_same_name

#: Before this version, a message records the clusters that it has visited, but not their virtual hosts.
_VHOSTS_COUNT = (3, 8, 9)
#: Limits on the length and number of the federation paths that are searched.
_MAX_DEPTH, _MAX_PATHS = 5, 2_000


class ClusterNames:
    """Checks the cluster names that federation records in each message."""

    def __init__(self, forwarding: Forwarding) -> None:
        self.pulls = forwarding.wiring.pulls
        self.leaders = forwarding.wiring.leaders
        self.entries = forwarding.traffic.entries

    def check_names(self) -> None:
        """Report federated clusters that have the same name (MOM810)."""
        joined: Groups[VhostId] = Groups()
        taking: set[VhostId] = set()
        for pull in self.pulls:
            if pull.federation.what == "exchange":
                joined.join(pull.source, pull.target)
                taking |= {pull.source, pull.target}
        first: dict[tuple[str, str, VhostId], BrokerBuilder] = {}
        reported: set[str] = set()
        for spot in sorted(
            (spot for spot in taking if spot.broker is not None), key=lambda spot: (spot.broker or "", spot.vhost)
        ):
            assert spot.broker is not None
            broker = self.leaders[spot.broker]
            cluster = rabbit(broker).definitions.cluster
            if cluster is None:
                continue
            other = first.setdefault((cluster.text, spot.vhost, joined.root(spot)), broker)
            before = rabbit(other).definitions.cluster
            if other is broker or broker.id in reported or before is None:
                continue
            reported.add(broker.id)
            message = phrase("duplicate-cluster-name", name=cluster.text)
            help_ = "give each cluster a unique name with `rabbitmqctl set_cluster_name`"
            related = other.related(before.at, "the other cluster's name")
            report_same_name(broker, cluster, message, help_, "the name of another cluster", related)

    def check_paths(self) -> None:
        """Report multi-hop paths that RabbitMQ before 3.8.9 blocks although `max-hops` allows them (MOM803).

        In those versions, a message that has left a cluster cannot enter another virtual host of that cluster.
        """
        into: dict[VhostId, list[Pull]] = {}
        for pull in self.pulls:
            if pull.federation.what == "exchange":
                into.setdefault(pull.target, []).append(pull)
        direct = {(pull.source, pull.target) for pull in self.pulls}
        for pull in self.pulls:
            if pull.federation.what != "exchange" or pull.federation.upstream.hops < 2 or not self._is_old(pull.source):
                continue
            for path in self._paths(pull, into):
                start = path[0].source
                if start == pull.target or (start, pull.target) in direct or not self._same_cluster(start, pull.target):
                    continue
                self._report_blocked(pull, path)
                break

    def _paths(self, last: Pull, into: dict[VhostId, list[Pull]]) -> Iterator[tuple[Pull, ...]]:
        """Yield the paths of two or more links that end with `last` and satisfy `max-hops`, shortest first."""
        waiting: list[tuple[Pull, ...]] = [(last,)]
        for looked, path in enumerate(waiting):
            if looked > _MAX_PATHS:
                return
            if len(path) > 1 and all(pull.federation.upstream.hops >= hop for hop, pull in enumerate(path, 1)):
                yield path
            if len(path) >= min(_MAX_DEPTH, last.federation.upstream.hops):
                continue
            taken = {remote for _, remote in path[0].pairs}
            for before in into.get(path[0].source, ()):
                if before in path or not self._feeds(before, path[0].source, taken):
                    continue
                waiting.append((before, *path))

    def _feeds(self, before: Pull, spot: VhostId, taken: set[str]) -> bool:
        """Return whether messages from the link `before` reach one of the exchanges in `taken`."""
        lands = {local for local, _ in before.pairs}
        return any(
            kind == "exchange" and name in lands
            for remote in sorted(taken)
            for kind, name, _ in self.entries(spot, "exchange", remote)
        )

    def _is_old(self, spot: VhostId) -> bool:
        if spot.broker is None:
            return False
        return not rabbit(self.leaders[spot.broker]).definitions.version.at_least(*_VHOSTS_COUNT)

    def _same_cluster(self, first: VhostId, other: VhostId) -> bool:
        """Return whether two virtual hosts belong to the same cluster."""
        if first.broker is None or other.broker is None:
            return False
        return first.broker == other.broker

    def _report_blocked(self, pull: Pull, path: tuple[Pull, ...]) -> None:
        names = [pull.source.vhost for pull in path] + [path[-1].target.vhost]
        version = ".".join(map(str, rabbit(pull.broker).definitions.version.numbers))
        pull.broker.report(
            "MOM803",
            pull.route.at,
            phrase("virtual-hosts-as-one", target=names[-1], via=names[-2], source=names[0], version=version),
            "upgrade to 3.8.9 or later, or federate directly from the publishing virtual host",
            label="nothing crosses here as a second hop",
            related=tuple(
                hop.broker.related(hop.route.at, f"this link forwards them to `{hop.target.vhost}`")
                for hop in path[:-1]
            ),
            about={"broker": names[-1], "source": names[0]},
        )

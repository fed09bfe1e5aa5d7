"""Finds a flow whose target or producer refuses records that its source allows (MOM811).

MirrorMaker copies a topic's own ``max.message.bytes`` to the remote topic. It copies no limit from a broker's file.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related
from momlint.model.network.model import NodeId, Route
from momlint.readers.checks.certainty import graded
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.globs import glob_of
from momlint.readers.products.kafka.mirrors.sizes import BROKER_DEFAULT
from momlint.readers.products.kafka.model.declared import changed_defaults, declared_topics
from momlint.readers.products.kafka.model.servers import BROKER_LIMIT, KafkaServer, ServerSetting

#: The default of ``message.max.bytes`` before Kafka 2.5.
_FORMER_DEFAULT: Final = 1_000_012


class _ClusterLimit(NamedTuple):
    """The size of the largest record that a cluster takes. The topics in `exceptions` have their own limits."""

    cluster: str
    size: int
    setting: ServerSetting
    exceptions: list[str]

    def has_exception(self, glob: str) -> bool:
        return any(fnmatchcase(topic, glob) for topic in self.exceptions)

    def related(self) -> Related:
        return Related(*self.setting.location, f"`{self.cluster}` allows {self.size:,} bytes")


def check_target_sizes(brokers: Sequence[BrokerBuilder], names: Mapping[NodeId, str]) -> None:
    """Report each flow whose target has the lowest limit. `names` has the cluster of each server and alias."""
    servers: dict[str, list[KafkaServer]] = defaultdict(list)
    for broker in brokers:
        if isinstance(broker.settings, KafkaServer):
            servers[names[NodeId(broker.id)]].append(broker.settings)
    limits = {name: _limit_of(name, members) for name, members in servers.items()}
    for mirror in brokers:
        for route in mirror.routes:
            source, target = (limits.get(names[NodeId(mirror.id, end.key)]) for end in (route.local, route.remote))
            # Only a stated limit shows that the source is meant to have large records.
            if source and target and source.setting.text:
                _check_flow(mirror, route, source, target)


def _limit_of(cluster: str, servers: Sequence[KafkaServer]) -> _ClusterLimit | None:
    """Return the limit that all brokers of a cluster have, or None if it is unknown or changes at run time."""
    brokers = [
        server for server in servers if server.is_declared or any(process.is_broker for process in server.processes)
    ]
    requests = [request for server in servers for request in server.requests]
    if len({server.get(BROKER_LIMIT).text for server in brokers}) != 1 or BROKER_LIMIT in changed_defaults(requests):
        return None
    first = brokers[0]
    setting = first.get(BROKER_LIMIT)
    default = BROKER_DEFAULT if first.version.at_least(2, 5) else _FORMER_DEFAULT
    size = default if setting.text == "" else setting.number
    if size is None or first.other_server:
        return None
    exceptions = [name for name, topic in declared_topics(requests).items() if "max.message.bytes" in topic.configs]
    return _ClusterLimit(cluster, size, setting, exceptions)


def _check_flow(mirror: BrokerBuilder, route: Route, source: _ClusterLimit, target: _ClusterLimit) -> None:
    if route.size_limit is None:
        return
    expected = min(source.size, route.size_limit.size)
    if not _uses_cluster_limit(route, source, target):
        return
    if target.size >= expected:
        _check_default_producer(mirror, route, source, target)
        return
    problem = Problem(
        "MOM811",
        route.at.span,
        phrase("target-size-limit", target=target.cluster, limit=target.size, source=source.cluster, expected=expected),
        f"set `{target.setting.name}` of `{target.cluster}` to at least {expected}",
        related=(source.related(), target.related()),
        file=mirror.file_of(route.at),
        label="a larger record stops this flow",
    )
    mirror.problems.append(problem)


def _check_default_producer(mirror: BrokerBuilder, route: Route, source: _ClusterLimit, target: _ClusterLimit) -> None:
    """Report a source whose limit was raised, while the mirror's producer keeps its default."""
    producer = route.size_limit
    assert producer is not None
    if producer.at != route.at or source.size <= BROKER_DEFAULT:
        return
    limited = {node.key for node in mirror.nodes if node.size_limit}
    if {route.local.key, route.remote.key} <= limited:
        return  # `momlint.readers.checks.hops.sizes` compares the producer with both ends.
    advice = f"set `{producer.setting}` to at least {source.size}"
    if target.size < source.size:
        advice += f", and `{target.setting.name}` of `{target.cluster}` too"
    problem = Problem(
        "MOM811",
        route.at.span,
        phrase("producer-size-limit", limit=producer.size, source=source.cluster, expected=source.size),
        advice,
        related=(source.related(),),
        file=mirror.file_of(route.at),
        label="a larger record stops this flow",
    )
    # If the target was not raised either, the large records may belong to topics that stay at the source.
    doubt = "" if target.size > BROKER_DEFAULT else "the mirrored topics have only smaller records"
    mirror.problems.append(graded(problem, doubt))


def _uses_cluster_limit(route: Route, source: _ClusterLimit, target: _ClusterLimit) -> bool:
    """Return whether a flow has a filter that matches no topic with a limit of its own, at either end."""
    for entry in route.filters:
        if entry.denied or entry.is_built_in:
            continue
        glob = glob_of(entry.pattern)
        if not source.has_exception(glob) and not target.has_exception(entry.add + glob):
            return True
    return False

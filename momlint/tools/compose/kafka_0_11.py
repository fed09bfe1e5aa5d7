"""Reads the plan of a Kafka folder of release 0.11 from its files. Those brokers have no ACLs."""

from __future__ import annotations

import re
import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.regex.automata import share_a_name
from momlint.deployments.plans.items import NEW_FOLDER
from momlint.deployments.plans.kafka_items import cluster_values, flow_values, server_values, topic_values
from momlint.model.facts import product_settings as facts
from momlint.model.recorded_plan import RecordedPlan, Values
from momlint.model.topology.covering import as_expression
from momlint.plan.design import Design, Refusal
from momlint.plan.kafka import records
from momlint.plan.kafka.topics import DEFAULT_MILLISECONDS, Retention, TopicKey, with_copied_retentions
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.project import Refused

_SERVER_MOUNT: Final = re.compile(r"(?m)\./([^/\s]+)/([^/\s]+)\.properties:/mnt/shared/config/")
_SETTING: Final = re.compile(r"(?m)^([^#\s=]+) ?= ?(.*)$")
_CREATION: Final = re.compile(
    r"(?m)^create --topic (\S+) --replication-factor (\d+) --config min\.insync\.replicas=(\d+)"
    r"(?: --config retention\.ms=(-?\d+))?$"
)


def plan_of_files(design: Design, files: Mapping[str, str], _numbers: Numbers) -> RecordedPlan:
    """Return the items of a folder's unedited `files`. Raises `Refused`."""
    settings: dict[str, dict[str, dict[str, str]]] = defaultdict(dict)
    for cluster, host in _SERVER_MOUNT.findall(files["compose.yaml"]):
        settings[cluster][host] = dict(_SETTING.findall(files.get(f"{cluster}/{host}.properties", "")))
    clusters, servers = {}, {}
    for cluster, by_host in settings.items():
        clusters[cluster] = _cluster(design, cluster, by_host)
        for host, own in by_host.items():
            # Only a broker publishes a port.
            is_broker = re.search(rf"(?m):\d+\"\n +volumes:\n.*/{re.escape(host)}\.properties:", files["compose.yaml"])
            servers[host] = server_values(cluster, own.get("broker.rack"), is_broker=is_broker is not None)
    flows = dict(_flows(files))
    is_durable = any(topic.durable for topic in design.topology.topics)
    return {
        records.CLUSTER: clusters,
        records.SERVER: servers,
        records.TOPIC: _topics(files, clusters, flows),
        records.FLOW: {
            name: flow_values((), keeps_names=_keeps_names(flow), is_durable=is_durable) for name, flow in flows.items()
        },
    }


def _cluster(design: Design, name: str, by_host: Mapping[str, Mapping[str, str]]) -> Values:
    """Return the values of a cluster. The file of any server has its voters."""
    shared = next(filter(None, by_host.values()), {})
    if not shared and len(by_host) > 1:
        reason = f"only an unedited file of a server of `{name}` has its controllers"
        raise Refused([Refusal(design.topology.place, reason, f"restore one of those files, or {NEW_FOLDER}")])
    voters = re.findall(r"@([^:]+):", shared["controller.quorum.voters"]) if shared else [*by_host]
    return cluster_values(voters, int(shared.get(facts.KAFKA_BROKER_RETENTION.name, DEFAULT_MILLISECONDS)))


def _flows(files: Mapping[str, str]) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the name and the settings of each flow."""
    for path, text in files.items():
        settings = dict(_SETTING.findall(text)) if path.endswith(".properties") else {}
        if "clusters" in settings:
            yield settings["clusters"].replace(", ", "->"), settings


def _keeps_names(settings: Mapping[str, str]) -> bool:
    return "replication.policy.class" in settings


def _topics(
    files: Mapping[str, str], clusters: Mapping[str, Values], flows: Mapping[str, Mapping[str, str]]
) -> dict[str, Values]:
    """Return the named topics. Each has one partition."""
    replication: dict[TopicKey, tuple[int, int]] = {}
    own: dict[TopicKey, Retention] = {}
    names: dict[str, list[str]] = defaultdict(list)
    for cluster, values in clusters.items():
        for word, replicas, minimum, retention in _CREATION.findall(files.get(f"{cluster}/create-topics.sh", "")):
            (name,) = shlex.split(word)
            names[cluster].append(name)
            replication[cluster, name] = int(replicas), int(minimum)
            own[cluster, name] = Retention(int(retention or values["retention"]), "design" if retention else "brokers")
    sources: dict[TopicKey, list[TopicKey]] = defaultdict(list)
    for flow, settings in flows.items():
        source, target = flow.split("->")
        prefix = "" if _keeps_names(settings) else f"{source}."
        if f"{flow}.{facts.MIRROR_SYNC_CONFIGS.name}" in settings:
            continue
        allowed, denied = (settings.get(f"{flow}.{key}", "") for key in ("topics", "topics.exclude"))
        for name in names[source]:
            if (target, prefix + name) in own and _is_listed(name, allowed) and not _is_listed(name, denied):
                sources[target, prefix + name].append((source, name))
    return {
        records.item_name(*key): topic_values(1, *replication[key], retention)
        for key, retention in with_copied_retentions(own, sources).items()
    }


def _is_listed(name: str, expressions: str) -> bool:
    return bool(expressions) and share_a_name(expressions.replace(", ", "|").replace("\\\\", "\\"), as_expression(name))

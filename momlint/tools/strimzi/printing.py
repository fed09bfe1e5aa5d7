"""Prints the plan of a Kafka design as a Kustomize base for each site.

``kubectl apply`` removes nothing unless it prunes, and a pruned ``KafkaTopic`` loses its records. So no resource ever
leaves the files. A retired topic becomes unmanaged, a retired login loses its rights, and a retired flow its workers.

A server needs its own node if it has no zone, or shares one whose loss the design does not tolerate. More partitions
for a wildcard reach only its new topics. By their size, thousands of named filters on a link can exceed the 256 KiB of
a client-side ``kubectl apply``. A prefix or ``--server-side`` avoids that.
"""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final, NamedTuple

from momlint.deployments.plans import kafka, strimzi
from momlint.deployments.plans.comparison import Item
from momlint.model.bridged.requirements import MirroredNames
from momlint.model.facts import settings as facts
from momlint.model.facts.kafka_topics import RETENTION
from momlint.model.topology.covering import is_filter
from momlint.model.written_files import KUSTOMIZATION, Values
from momlint.plan.design import Design
from momlint.plan.kafka.plan import Acl, flow_login, planned_acls
from momlint.plan.kafka.records import (
    History,
    PlannedCluster,
    PlannedFlow,
    PlannedServer,
    Value,
    by_cluster,
    changed_values,
    item_name,
)
from momlint.plan.kafka.topics import planned_retentions
from momlint.tools.folders.kafka import WrittenPlan, external_addresses, kept_voters, written_plan
from momlint.tools.folders.target import Numbers, Printout, Refused, require_writable_names
from momlint.tools.folders.text import rendered_template, yaml_text
from momlint.tools.strimzi import names
from momlint.tools.strimzi.refusals import clashing_flows, cluster_refusals

#: The operator warns unless a cluster states these.
_ALWAYS_STATED: Final = (facts.KAFKA_DEFAULT_REPLICAS, facts.KAFKA_DEFAULT_MINIMUM)
#: The settings of a flow that do not belong to its source connector. Strimzi has no connector for heartbeats.
_OF_OTHER_CONNECTORS: Final = (facts.MIRROR_CHECKPOINTS.replicas, facts.MIRROR_HEARTBEATS.replicas)


@dataclass(slots=True)
class Resources(Printout):
    """The files of a `plan`. Its `owner_files` are the overlays."""

    plan: WrittenPlan = field(kw_only=True)

    def settings_file_for(self, path: str) -> str:
        """Return the overlay of a written file's site."""
        return names.overlay_of(path.split("/")[1])


class _Pool(NamedTuple):
    name: str
    node_id: int
    roles: list[str]
    zone: str | None
    needs_own_machine: bool


class _Topic(NamedTuple):
    resource: str
    name: str
    partitions: int
    replicas: int
    config: Mapping[str, str | int]
    is_retired: bool


class _End(NamedTuple):
    """How the workers of a flow reach a cluster. `authority` and `login` name Secrets."""

    alias: str
    servers: str
    authority: str
    login: str


def printed(design: Design, numbers: Numbers) -> Resources:
    """Return the files and the items of a design. Raises `Refused` and `TooLarge`."""
    require_writable_names(design)
    plan = written_plan(design, partial(cluster_refusals, design))
    if refusals := [*clashing_flows(plan.flows)]:
        raise Refused(refusals)
    printer = _Printer(design, plan, numbers)
    for cluster in plan.clusters:
        printer.add_cluster(cluster)
    for flow in plan.flows:
        printer.add_flow(flow)
    printer.add_retired_flows()
    printer.add_kustomizations()
    return printer.resources


class _Printer:
    """Adds files and items to `resources`."""

    def __init__(self, design: Design, plan: WrittenPlan, numbers: Numbers) -> None:
        self.resources = Resources(plan.summary, kinds=strimzi.KINDS, notes=[*plan.notes()], plan=plan)
        self._design, self._numbers = design, numbers
        self._history, self._mirrors = History(design.earlier), MirroredNames(design.net)
        self._earlier_logins = by_cluster(design.earlier.get(strimzi.LOGIN.noun, {}))
        self._acls = planned_acls(plan.clusters, plan.flows, self._mirrors, has_operator=True)
        self._retentions = planned_retentions(plan.all_clusters, plan.flows, self._mirrors, self._history)
        self._dialled = {flow.source.name for flow in plan.flows if names.crosses_sites(flow)}
        self._incoming: dict[str, list[PlannedFlow]] = defaultdict(list)
        for flow in plan.flows:
            self._incoming[flow.target.name].append(flow)
        tolerates = filter(None, [design.topology.tolerate, *(topic.tolerate for topic in design.topology.topics)])
        self._lost_zones = max((tolerate.most_zones for tolerate in tolerates), default=0)
        #: The files in the base of each site.
        self._bases: dict[str, list[str]] = defaultdict(list)

    def add_cluster(self, cluster: PlannedCluster) -> None:
        """Add the file with a cluster's ``Kafka``, pools, topics and users."""
        site, earlier, items = names.site_of(cluster), self._design.earlier, self.resources.items
        version = names.version_text(names.release_of(cluster.servers[0]))
        changed = changed_values(cluster.values)
        values = [value for value in cluster.values if value in changed or value.setting in _ALWAYS_STATED]
        outer_hosts = names.outer_hosts(cluster) if cluster.name in self._dialled else []
        per_zone = Counter(map(names.zone_of, cluster.servers))
        pools = [self._pool(cluster, server, per_zone) for server in cluster.servers]
        settings = [[value for _, value in values], outer_hosts, cluster.creates_topics, cluster.default_partitions]

        own_item, *server_items = kafka.server_items(cluster)
        digest = names.short_digest(json.dumps(settings))
        items.append(strimzi.with_values(own_item, strimzi.CLUSTER, site=site, version=version, settings=digest))
        non_voters = {server.host for server in cluster.non_voters if cluster.has_members}
        for item, server, pool in zip(server_items, cluster.servers, pools, strict=True):
            votes = {
                "is_controller": server.is_controller,
                "wants_vote": server.is_controller or item.name in non_voters,
            }
            place = {"zone": pool.zone, "needs_own_machine": pool.needs_own_machine}
            items.append(strimzi.with_values(item, strimzi.SERVER, **votes, **place))
        items.append(strimzi.start_item(cluster, len(names.zones_of(cluster.brokers)), earlier))
        items += strimzi.created_items(cluster, self._incoming[cluster.name], self._mirrors, earlier)
        if kept := kept_voters(cluster, strimzi.NEW_CLUSTER):
            self.resources.notes.append(kept.note)
            self.resources.quorum_refusals[cluster.name] = kept.refusal

        self._add_file(
            site,
            f"{cluster.name}.yaml" if f"{cluster.name}.yaml" != KUSTOMIZATION else f"{cluster.name}.kafka.yaml",
            "cluster.yaml.j2",
            cluster=cluster,
            version=version,
            values=values,
            outer_hosts=outer_hosts,
            has_zones=any(pool.zone for pool in pools),
            pools=pools,
            topics=self._topics(cluster),
            users=self._users(cluster),
        )

    def _pool(self, cluster: PlannedCluster, server: PlannedServer, per_zone: Counter[str | None]) -> _Pool:
        """Return the pool of a server. A server that is alone in its zone needs no rule to keep it apart."""
        roles = {"broker": server.is_broker, "controller": server.is_controller}
        zone = names.zone_of(server)
        return _Pool(
            names.pool_name(cluster, server),
            self._numbers.node_id(cluster.name, server.host),
            [role for role, has_role in roles.items() if has_role],
            zone,
            needs_own_machine=zone is None or per_zone[zone] > 1,
        )

    def _topics(self, cluster: PlannedCluster) -> list[_Topic]:
        """Add the items of a cluster's topics, and return the named ones, including those of earlier designs."""
        items = [*strimzi.topic_items(cluster, self._retentions, self._history, self._design.earlier)]
        self.resources.items += items
        planned = {name: item.values for name, item in zip(cluster.topics, items, strict=True)}
        return [
            _topic(cluster.name, name, values, is_retired=name not in planned)
            for name, values in sorted((self._history.topics[cluster.name] | planned).items())
            if not is_filter(name, "kafka")
        ]

    def _users(self, cluster: PlannedCluster) -> dict[str, Mapping[str, Sequence[Acl]]]:
        """Add the items of a cluster's logins, and return the ACLs of each by their reason. A retired one has none."""
        users: dict[str, dict[str, list[Acl]]] = defaultdict(lambda: defaultdict(list))
        for acl in dict.fromkeys(self._acls[cluster.name]):
            users[names.user_name(acl.login, cluster.name)][acl.reason].append(acl)
        self.resources.items += (
            Item(strimzi.LOGIN, item_name(cluster.name, name), {}, cluster.place) for name in users
        )
        return {name: users.get(name, {}) for name in sorted({*users, *self._earlier_logins[cluster.name]})}

    def add_flow(self, flow: PlannedFlow) -> None:
        """Add the file with the ``KafkaMirrorMaker2`` of a flow."""
        host, name = names.host_of(flow), names.mirror_name(flow)
        site, zones = names.site_of(host), names.zones_of(host.servers)
        allowed = ",".join(each.expression for each in flow.allowed) or ".*"
        denied = ",".join(each.expression for each in flow.denied)
        tasks = names.short_digest(json.dumps([allowed, denied, flow.keeps_names]))
        workers = flow.workers
        if len(zones) > 1:
            workers = min(max(2, self._lost_zones + 1), len(zones))
        source = _end(flow, flow.source, is_outer=names.crosses_sites(flow))
        target = _end(flow, flow.target, is_outer=False)
        text = self._add_file(
            site,
            f"mirrors/{name}.yaml",
            "mirror.yaml.j2",
            name=name,
            flow=flow,
            version=names.version_text(names.release_of(host.servers[0])),
            workers=workers,
            zones=zones,
            source=source,
            target=target,
            copied_from=names.site_of(flow.source) if names.crosses_sites(flow) else None,
            tasks=tasks,
            allowed=allowed,
            denied=denied,
            storage=[topic.replicas.name for topic in facts.MIRROR_STORAGE],
            values=[*_connector_values(flow)],
            checkpoints=[value for value in flow.values if value.setting is facts.MIRROR_CHECKPOINTS.replicas],
        )
        ends = {"source": flow.source.name, "target": flow.target.name}
        self.resources.items += (
            strimzi.with_values(
                kafka.flow_item(flow),
                strimzi.FLOW,
                definition=names.short_digest(text),
                addresses=[source.servers, target.servers],
            ),
            Item(strimzi.MIRROR, item_name(site, name), ends, flow.links[0].place),
        )

    def add_retired_flows(self) -> None:
        """Add a resource without workers for each flow that only an earlier design had."""
        for site, mirrors in by_cluster(self._design.earlier.get(strimzi.MIRROR.noun, {})).items():
            for name, values in mirrors.items():
                if (file := f"mirrors/{name}.yaml") not in self._bases[site]:
                    self._add_file(site, file, "retired-mirror.yaml.j2", name=name, ends=values)

    def add_kustomizations(self) -> None:
        """Add the list of each base, and the first text of its overlay."""
        for site, files in self._bases.items():
            base = names.base_of(site)
            self.resources.files[f"{base}/{KUSTOMIZATION}"] = _rendered(site, "base.yaml.j2", files=sorted(files))
            self.resources.owner_files[names.overlay_of(site)] = _rendered(site, "overlay.yaml.j2", base=base)

    def _add_file(self, site: str, file: str, template: str, /, **values: object) -> str:
        self._bases[site].append(file)
        text = self.resources.files[f"{names.base_of(site)}/{file}"] = _rendered(site, template, **values)
        return text


def _rendered(site: str, template: str, /, **values: object) -> str:
    return rendered_template(f"strimzi/{template}", overlay=names.overlay_of(site), names=names, text=_scalar, **values)


def _scalar(value: str | int) -> str:
    return yaml_text(value) if isinstance(value, str) else str(value)


def _topic(cluster: str, name: str, values: Values, *, is_retired: bool) -> _Topic:
    """Return the resource for the values of an item. No flow copies a setting, so a mirror states its retention."""
    config = {facts.KAFKA_TOPIC_MINIMUM.name: values["minimum"], **values.get("config", {})}
    if values["retention_from"] != "brokers":
        config[RETENTION] = str(values["retention"])
    return _Topic(names.topic_name(cluster, name), name, values["partitions"], values["replicas"], config, is_retired)


def _end(flow: PlannedFlow, cluster: PlannedCluster, *, is_outer: bool) -> _End:
    if cluster.is_external:
        secret = names.external_secret(cluster.name)
        return _End(cluster.name, ",".join(external_addresses(cluster)), secret, secret)
    servers = f"{names.outer_hosts(cluster)[0]}:{names.OUTER_PORT}" if is_outer else names.inner_address(cluster.name)
    login = names.user_name(flow_login(flow), cluster.name)
    return _End(cluster.name, servers, names.authority_secret(cluster.name), login)


def _connector_values(flow: PlannedFlow) -> Iterator[Value]:
    """Yield the settings of a flow's source connector. The Topic Operator owns the settings of a written mirror."""
    for value in flow.values:
        is_replaced = value.setting is facts.MIRROR_SYNC_CONFIGS and not flow.target.is_external
        if value.setting is facts.MIRROR_OFFSET_SYNCS.replicas:
            setting = value.setting._replace(reason="the target needs room for the topic of offset syncs")
            yield Value(setting, flow.target.mirror_maker_replicas)
        elif not (is_replaced or value.setting in _OF_OTHER_CONNECTORS):
            yield value
    if not flow.target.is_external:
        yield Value(
            facts.MIRROR_SYNC_CONFIGS._replace(reason="each KafkaTopic has the settings of its mirror"), "false"
        )

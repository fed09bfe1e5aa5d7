"""Finds the managed Kafka cluster to which a Terraform resource refers.

`ManagedClusters` has a `Setup` for each cluster of one root module. A topic refers to its cluster by an *id*, such as
an ARN. An id that exists only after ``terraform apply`` is a placeholder, which is the same in both resources.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.setups import Setup
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.parsing import HclBlock
from momlint.readers.formats.terraform.resources import ResourceInstance, attribute_of, attributes_of
from momlint.readers.products.kafka.packaging.managed_clusters import ClusterSource, describe, outside_module
from momlint.readers.products.kafka.packaging.managed_services import (
    aiven_server,
    is_mirror,
    servers_of,
    symbolic_server,
)
from momlint.readers.products.kafka.packaging.terraform_arguments import scalar_at, value_at
from momlint.readers.products.kafka.packaging.topic_api import setup_for, unknown_topic
from momlint.source.gaps import Effect, gap
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar


class _ClusterType(NamedTuple):
    """The arguments and attributes of a cluster's resource, and of its data source."""

    name: str
    ids: tuple[str, ...]
    #: The argument within whose value the name is unique.
    scope: str
    region: str


class _Provider(NamedTuple):
    """How the resources of a provider refer to a cluster."""

    #: The argument of a topic that has the cluster's id, and the one of the provider that overrides it.
    cluster_id: str
    provider_id: str = ""
    scope: str = ""
    #: Patterns for the other types that permit messages, and for those that carry them. Cluster links and MSK
    #: Replicator may hide a loop, so `signatures` reports them even without a requirement.
    permitting: str = ""
    carrying: str = ""


_CLUSTER_TYPES: Final = {
    "confluent_kafka_cluster": _ClusterType("display_name", ("id",), "environment.id", "region"),
    "aiven_kafka": _ClusterType("service_name", ("service_name",), "project", "cloud_name"),
    "aws_msk_cluster": _ClusterType("cluster_name", ("arn", "id"), "region", "region"),
    "aws_msk_serverless_cluster": _ClusterType("cluster_name", ("arn", "id"), "region", "region"),
}
_PROVIDERS: Final = {
    "confluent": _Provider(
        "kafka_cluster.id",
        provider_id="kafka_id",
        permitting="confluent_(?:role_binding|kafka_acl)",
        carrying="confluent_(?:connector|ksql_cluster|flink_(?:statement|materialized_table)|(?:tableflow|rtce)_topic)",
    ),
    "aiven": _Provider(
        "service_name",
        scope="project",
        permitting="aiven_(?:kafka_acl|kafka_native_acl|governance_access)",
        carrying="aiven_(?:kafka_connector|flink_(?:jar_)?application_deployment)",
    ),
    "aws": _Provider(
        "cluster_arn", permitting="aws_msk_cluster_policy", carrying="aws_(?:msk_channel|mskconnect_connector)"
    ),
}
#: An IAM policy permits messages with such an action.
_IAM_ACTION: Final = '"kafka-cluster:'
_ARN: Final = re.compile(r"arn:[\w-]+:kafka:.*:cluster/([^/]+)/.*")
#: The source of a remote module that may declare topics. Most modules that can use the AWS provider declare none.
_TOPIC_MODULE: Final = re.compile(r"(?i)kafka|msk|topic")


@dataclass(slots=True)
class _Cluster:
    """A cluster with the texts that identify it. `is_created` is False unless the root module has its resource."""

    provider: str
    setup: Setup
    ids: set[str]
    scope: str
    name: str = ""
    is_created: bool = False


class ManagedClusters:
    """Collects the clusters of the `modules` of one root module."""

    def __init__(self, modules: Sequence[Module]) -> None:
        self._modules = modules
        self._clusters: list[_Cluster] = []
        #: The cluster for the address of each resource and data source.
        self._by_address: dict[str, _Cluster] = {}
        for kind in ("resource", "data"):
            for module, instance in self._instances("|".join(_CLUSTER_TYPES), kind):
                self._by_address[instance.resource.address] = self._add(module, instance)

    def of_topic(self, module: Module, topic: ResourceInstance) -> Setup:
        """Return the set-up of the cluster to which a provider's own topic resource refers."""
        provider, attributes = _provider_of(topic), topic.resource.attributes
        id_ = _cluster_id(module, topic)
        scope = _text(value_at(attributes, _PROVIDERS[provider].scope))
        candidates = [cluster for cluster in self._clusters if cluster.provider == provider and id_ in cluster.ids]
        for cluster in sorted(candidates, key=lambda cluster: cluster.scope != scope):
            # Two different expressions may give one project.
            if not scope or cluster.scope == scope or (cluster.is_created and unknown_names(scope + cluster.scope)):
                return cluster.setup
        folder = topic.scope.run.folder
        name = topic.block.at.with_value(_name_in(id_) or _folder_name(folder))
        servers = [symbolic_server(folder, provider, digest(f"{scope} {id_}"))]
        if provider == "aiven" and (service := attributes.known("service_name")):
            servers.append(aiven_server(folder, attributes.known("project"), service))  # A mirror uses this address.
        self._clusters.append(_Cluster(provider, _outside_setup(name, provider, servers, scope, id_), {id_}, scope))
        return self._clusters[-1].setup

    def at_servers(self, servers: Setup) -> Setup | None:
        """Return the set-up of the cluster that has the bootstrap `servers` of another set-up, if there is one."""
        for name in unknown_names(servers.host):
            if cluster := self._by_address.get(name.rpartition(".")[0]):
                return cluster.setup
        hosts = {servers.host, *servers.aliases}
        setups = (cluster.setup for cluster in self._clusters)
        return next((setup for setup in setups if not hosts.isdisjoint((setup.host, *setup.aliases))), None)

    def setups(self) -> list[Setup]:
        """Return the clusters that the module creates or gives topics, with the input that may change them."""
        setups = []
        for provider in _PROVIDERS:
            clusters = [cluster for cluster in self._clusters if cluster.provider == provider]
            used = [cluster.setup for cluster in clusters if cluster.is_created or cluster.setup.requests]
            if not used:
                continue
            gaps, calls = [*self._unread_resources(provider)], [*self._remote_calls(provider)]
            for setup in used:
                setup.problems += gaps
                setup.requests += (unknown_topic(call.at) for call in calls)
            setups += used
        return setups

    def _add(self, module: Module, instance: ResourceInstance) -> _Cluster:
        """Return the cluster of a resource or a data source. A data source may describe one that is already known."""
        facts, provider, resource = _CLUSTER_TYPES[instance.type], _provider_of(instance), instance.resource
        stated_name, scope = (_text(_argument(module, instance, path)) for path in (facts.name, facts.scope))
        ids = {_text(attribute_of(instance[name], instance.block.at)) for name in facts.ids}
        folder, is_created = instance.scope.run.folder, instance.block.type == "resource"
        if not is_created:
            for cluster in self._clusters:
                is_same = (stated_name and cluster.name == stated_name) or not cluster.ids.isdisjoint(ids)
                if cluster.provider == provider and cluster.scope == scope and is_same:
                    cluster.ids |= ids
                    return cluster
        name = scalar_at(resource.attributes, facts.name)
        if name is None or not name.value or unknown_names(name.value):
            fallback = instance.name if is_created else _name_in(resource.attributes.known("id"))
            name = instance.block.at.with_value(fallback or _folder_name(folder))
        if is_created:
            setup = _setup(name, _shared_servers(provider, scope, stated_name), servers_of(instance))
            setup.creates_broker = True
            region = _text(_argument(module, instance, facts.region)) or module.provider_of(instance)[0]
            setup.declared = describe(ClusterSource(name, resource, region, self._configurations(instance, ids)))
        else:
            setup = _outside_setup(name, provider, servers_of(instance), scope, stated_name)
        self._clusters.append(_Cluster(provider, setup, ids, scope, stated_name, is_created))
        return self._clusters[-1]

    def _configurations(self, cluster: ResourceInstance, ids: set[str]) -> list[Resource] | None:
        """Return the resources with the settings of a cluster, or None if it refers to one outside the module."""
        arn = _text(value_at(cluster.resource.attributes, "configuration_info.arn"))
        if not arn:
            own = self._instances("confluent_kafka_cluster_config")
            return [instance.resource for module, instance in own if _cluster_id(module, instance) in ids]
        for _, instance in self._instances("aws_msk_configuration"):
            if arn in (_text(attribute_of(instance[name], instance.block.at)) for name in ("arn", "id")):
                return [instance.resource]
        return None

    def _unread_resources(self, provider: str) -> Iterator[Problem]:
        """Yield a gap at the first resource of each type that carries or permits messages."""
        facts = _PROVIDERS[provider]
        unread = [instance for _, instance in self._instances(f"{facts.permitting}|{facts.carrying}")]
        if provider == "aws":
            policies = (*self._instances(r"aws_iam_\w+"), *self._instances("aws_iam_policy_document", "data"))
            unread += (policy for _, policy in policies if _IAM_ACTION in policy.block.extent.value)
        first = {instance.type: instance.block.at for instance in reversed(unread) if not is_mirror(instance.resource)}
        for type_, at in first.items():
            help_ = "check these resources yourself, and then suppress this note"
            message = phrase("managed-resource-unread", type=type_)
            effect = Effect.STORES | Effect.RELAY if re.fullmatch(facts.carrying, type_) else Effect.STORES
            yield gap(at.span, message, help_, file=at.source.file, effect=effect)

    def _remote_calls(self, provider: str) -> Iterator[HclBlock]:
        """Yield the calls of the modules outside the repository that may declare topics."""
        calls = (call for module in self._modules for call in module.missing_calls(provider))
        return (call for call in calls if provider != "aws" or _TOPIC_MODULE.search(call.literal("source")))

    def _instances(self, types: str, kind: str = "resource") -> Iterator[tuple[Module, ResourceInstance]]:
        """Yield the resources, or the data sources, whose type matches a pattern."""
        for module in self._modules:
            for block in module.declared.all(kind):
                if re.fullmatch(types, block.labels[0]):
                    yield from ((module, instance) for instance in module.instances(block))


def _provider_of(instance: ResourceInstance) -> str:
    return instance.type.partition("_")[0]


def _provider_settings(module: Module, instance: ResourceInstance) -> Attributes:
    body = module.provider_of(instance)[1]
    return Attributes({}, lambda _name: None) if body is None else attributes_of(body)


def _argument(module: Module, instance: ResourceInstance, path: str) -> Attribute:
    """Return an argument of a resource, or else that of its provider."""
    return value_at(instance.resource.attributes, path) or value_at(_provider_settings(module, instance), path)


def _cluster_id(module: Module, instance: ResourceInstance) -> str:
    """Return the id of the cluster of a topic or a configuration. It is empty if the environment supplies it."""
    facts = _PROVIDERS[_provider_of(instance)]
    overriding = _provider_settings(module, instance).get(facts.provider_id)
    return _text(overriding or value_at(instance.resource.attributes, facts.cluster_id))


def _text(value: Attribute) -> str:
    """Return a text that only equal values share."""
    return str(value.exact_form()) if isinstance(value, LocatedString) else ""


def _name_in(id_: str) -> str:
    """Return the name that a cluster's id gives, or an empty string if that is unknown."""
    name = match[1] if (match := _ARN.fullmatch(id_)) else id_
    return "" if "${" in name else name


def _folder_name(folder: str) -> str:
    return os.path.basename(os.path.abspath(folder))


def _shared_servers(provider: str, scope: str, id_: str) -> list[str]:
    """Return an address that a cluster has in every root module, if its id is known and unique in the service."""
    if not id_ or "${" in scope + id_:
        return []
    if provider == "aiven" and scope:
        return [f"{id_}.{scope}.aivencloud.com:9092"]
    return [f"{digest(id_)}.id.{provider}.cloud:9092"] if id_.startswith(("lkc-", "arn:")) else []


def _setup(name: Scalar, shared: Sequence[str], servers: Sequence[str]) -> Setup:
    """Return the set-up of a cluster. The set-ups of all root modules with one `shared` address form one cluster."""
    setup, everywhere = setup_for(name, shared or servers), setup_for(name, [*shared, *servers])
    setup.name, setup.aliases = name.value, everywhere.aliases | {everywhere.host}
    return setup


def _outside_setup(name: Scalar, provider: str, servers: Sequence[str], scope: str, id_: str) -> Setup:
    """Return the set-up of a cluster that another root module may create."""
    setup = _setup(name, _shared_servers(provider, scope, id_), servers)
    setup.declared = outside_module(name, provider)
    return setup

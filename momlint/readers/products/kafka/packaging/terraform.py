"""Translates the topics of the Terraform providers ``Mongey/kafka``, Confluent, Aiven and AWS, and each ``kafka_acl``.

The provider ``Mongey/kafka`` selects a cluster by its address. `managed_setups` finds the clusters of the others.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import NamedTuple

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.resources import strings_in
from momlint.readers.formats.setups import Setup
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.resources import ResourceInstance, attributes_of
from momlint.readers.products.kafka.model.declared import ACLS, DeclaredTopic, topic_request, unread_configs
from momlint.readers.products.kafka.packaging.managed_services import is_managed
from momlint.readers.products.kafka.packaging.managed_setups import ManagedClusters
from momlint.readers.products.kafka.packaging.terraform_arguments import scalar_at, settings_at
from momlint.readers.products.kafka.packaging.topic_api import UNNAMED, setup_for, unknown_topic
from momlint.source.values import Scalar

_PROVIDER = "kafka"
#: Strimzi's spelling of the values of an ACL that differ in more than case.
_SPELLINGS = {"prefixed": "prefix", "transactionalid": "transactionalId"}


class _TopicType(NamedTuple):
    """The arguments of a topic's resource. Without `replication_factor`, the service decides that."""

    name: str
    partitions: str
    replication_factor: str = ""
    configs: str = "config"
    default_partitions: str = ""
    #: Whether it spells a setting as ``retention_ms``. An empty string then leaves the setting unset.
    has_underscores: bool = False


_TOPIC_TYPES = {
    "kafka_topic": _TopicType("name", "partitions", "replication_factor"),
    "confluent_kafka_topic": _TopicType("topic_name", "partitions_count", default_partitions="6"),
    "aiven_kafka_topic": _TopicType("topic_name", "partitions", "replication", has_underscores=True),
    "aws_msk_topic": _TopicType("name", "partition_count", "replication_factor", configs="configs"),
}


def setups_of(modules: Sequence[Module], _records: Sequence[ResourceInstance]) -> list[Setup]:
    """Return a set-up for each managed cluster, and for each other provider configuration that has topics or ACLs."""
    managed = ManagedClusters(modules)
    #: The set-up for each configuration of ``Mongey/kafka``, and those of them that are no managed cluster.
    by_alias: dict[str, Setup] = {}
    others = []
    for module in modules:
        for block in module.declared.all("resource"):
            if block.labels[0] not in (*_TOPIC_TYPES, "kafka_acl"):
                continue
            for instance in module.instances(block):
                request = _acl_request(module, instance) if instance.type == "kafka_acl" else _topic_request(instance)
                if not instance.type.startswith(f"{_PROVIDER}_"):
                    managed.of_topic(module, instance).requests.append(request)
                    continue
                alias, provider = module.provider_of(instance)
                if alias not in by_alias:
                    setup = _setup(alias, provider, instance)
                    by_alias[alias] = managed.at_servers(setup) or setup
                    if by_alias[alias] is setup:
                        others.append(setup)
                by_alias[alias].requests.append(request)
    if not by_alias:
        return [*others, *managed.setups()]
    for module in modules:
        for call in module.missing_calls(_PROVIDER):
            for setup in by_alias.values():
                setup.requests.append(unknown_topic(call.at))
                setup.requests.append(ApiRequest("POST", _acl_path(call.at, None), None, call.at, is_certain=False))
    return [*others, *managed.setups()]


def _setup(alias: str, provider: Body | None, resource: ResourceInstance) -> Setup:
    """Return the setup for the cluster that a provider connects to. `provider` is None if its block is missing.

    A cluster without a usable host name is named after the provider's alias, or else after the folder of the run.
    """
    bootstrap_servers = None if provider is None else attributes_of(provider).get("bootstrap_servers")
    servers = [server for text in strings_in(bootstrap_servers) for server in text.split(",")]
    setup = setup_for((resource if provider is None else provider).block.at, servers)
    if setup.name == UNNAMED or is_managed(setup.host):
        words = [word for word in alias.split(".") if word != _PROVIDER]
        setup.name = "-".join(words) or os.path.basename(os.path.abspath(resource.scope.run.folder))
    return setup


def _topic_request(instance: ResourceInstance) -> ApiRequest:
    facts, attributes = _TOPIC_TYPES[instance.type], instance.resource.attributes
    name = scalar_at(attributes, facts.name)
    if name is None:
        return unknown_topic(instance.block.at)
    configs = settings_at(attributes, facts.configs)
    if configs is None:
        configs = unread_configs(instance.at(facts.configs).with_value("${config}"))
    elif facts.has_underscores:
        configs = {key.replace("_", "."): value for key, value in configs.items() if value.value}
    partitions = scalar_at(attributes, facts.partitions)
    if partitions is None and facts.default_partitions:
        partitions = name.with_value(facts.default_partitions)
    factor = scalar_at(attributes, facts.replication_factor)
    if factor and factor.value == "-1" and "confluent.placement.constraints" in configs:
        # The provider uses this value for Confluent's placement constraints, which then decide the number.
        factor = factor.with_value("${placement}")
    topic = DeclaredTopic(name, partitions, factor, configs=configs)
    return topic_request(topic, "PUT", is_certain=not instance.uncertain)


def _acl_request(module: Module, instance: ResourceInstance) -> ApiRequest:
    attributes, at = instance.resource.attributes, instance.block.at

    def word(name: str) -> Scalar | None:
        value = scalar_at(attributes, name)
        return value and value.with_value(_SPELLINGS.get(value.value.lower(), value.value.lower()))

    # A shared module has the ACLs of many users, so a name is located where its caller states it.
    passed_name = instance.given("resource_name")
    is_stated = isinstance(passed_name, LocatedString) and len(passed_name.pieces) == 1
    name = passed_name.pieces[0] if is_stated else scalar_at(attributes, "resource_name")
    resource = build(at, type=word("resource_type"), name=name, patternType=word("resource_pattern_type_filter"))
    operation = scalar_at(attributes, "acl_operation") or "${operation}"
    host = scalar_at(attributes, "acl_host")
    acl = build(at, resource=resource, operation=operation, type=word("acl_permission_type"), host=host)
    path = _acl_path(at, scalar_at(attributes, "acl_principal"))
    call = module.call.inputs
    given_at = call.at("source") if isinstance(call, Body) else instance.at("resource_name")
    return ApiRequest("POST", path, build(at, acls=[acl], given_at=given_at), at, is_certain=not instance.uncertain)


def _acl_path(at: Scalar, principal: Scalar | None) -> tuple[Scalar, Scalar]:
    name = "${principal}" if principal is None else principal.value.removeprefix("User:")
    return at.with_value(ACLS), (principal or at).with_value(name)

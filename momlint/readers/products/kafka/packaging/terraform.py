"""Translates the ``kafka_topic`` and ``kafka_acl`` resources of the Terraform provider ``Mongey/kafka``."""

from __future__ import annotations

import os
from collections.abc import Sequence

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.resources import Attribute, Attributes, strings_in
from momlint.readers.formats.setups import Setup
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.resources import ResourceInstance, attributes_of
from momlint.readers.products.kafka.model.declared import ACLS, DeclaredTopic, topic_request, unread_configs
from momlint.readers.products.kafka.packaging.managed_services import is_managed
from momlint.readers.products.kafka.packaging.topic_api import UNNAMED, setup_for, unknown_topic
from momlint.source.values import Scalar

_PROVIDER = "kafka"
#: Strimzi's spelling of the values of an ACL that differ in more than case.
_SPELLINGS = {"prefixed": "prefix", "transactionalid": "transactionalId"}


def setups_of(modules: Sequence[Module], _records: Sequence[ResourceInstance]) -> list[Setup]:
    """Return a set-up for each provider configuration that has topics or ACLs."""
    setups: dict[str, Setup] = {}
    for module in modules:
        for block in module.declared.all("resource"):
            if block.labels[0] not in ("kafka_topic", "kafka_acl"):
                continue
            for instance in module.instances(block):
                alias, provider = module.provider_of(instance)
                if alias not in setups:
                    setups[alias] = _setup(alias, provider, instance)
                request = _acl_request(module, instance) if instance.type == "kafka_acl" else _topic_request(instance)
                setups[alias].requests.append(request)
    if not setups:
        return []
    for module in modules:
        for call in module.missing_calls(_PROVIDER):
            for setup in setups.values():
                setup.requests.append(unknown_topic(call.at))
                setup.requests.append(ApiRequest("POST", _acl_path(call.at, None), None, call.at, is_certain=False))
    return [*setups.values()]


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
    attributes = instance.resource.attributes
    name = _scalar(attributes, "name")
    if name is None:
        return unknown_topic(instance.block.at)
    configs = _configs(attributes.get("config"), instance.at("config"))
    factor = _scalar(attributes, "replication_factor")
    if factor and factor.value == "-1" and "confluent.placement.constraints" in configs:
        # The provider uses this value for Confluent's placement constraints, which then decide the number.
        factor = factor.with_value("${placement}")
    topic = DeclaredTopic(name, _scalar(attributes, "partitions"), factor, configs=configs)
    return topic_request(topic, "PUT", is_certain=not instance.uncertain)


def _acl_request(module: Module, instance: ResourceInstance) -> ApiRequest:
    attributes, at = instance.resource.attributes, instance.block.at

    def word(name: str) -> Scalar | None:
        value = _scalar(attributes, name)
        return value and value.with_value(_SPELLINGS.get(value.value.lower(), value.value.lower()))

    # A shared module has the ACLs of many users, so a name is located where its caller states it.
    passed_name = instance.given("resource_name")
    is_stated = isinstance(passed_name, LocatedString) and len(passed_name.pieces) == 1
    name = passed_name.pieces[0] if is_stated else _scalar(attributes, "resource_name")
    resource = build(at, type=word("resource_type"), name=name, patternType=word("resource_pattern_type_filter"))
    operation = _scalar(attributes, "acl_operation") or "${operation}"
    host = _scalar(attributes, "acl_host")
    acl = build(at, resource=resource, operation=operation, type=word("acl_permission_type"), host=host)
    path = _acl_path(at, _scalar(attributes, "acl_principal"))
    call = module.call.inputs
    given_at = call.at("source") if isinstance(call, Body) else instance.at("resource_name")
    return ApiRequest("POST", path, build(at, acls=[acl], given_at=given_at), at, is_certain=not instance.uncertain)


def _acl_path(at: Scalar, principal: Scalar | None) -> tuple[Scalar, Scalar]:
    name = "${principal}" if principal is None else principal.value.removeprefix("User:")
    return at.with_value(ACLS), (principal or at).with_value(name)


def _configs(value: Attribute, at: Scalar) -> dict[str, Scalar]:
    if isinstance(value, tuple) and len(value) == 1:
        value = value[0]  # Terraform 0.11 writes a map as a block.
    if isinstance(value, Attributes):
        return {key: setting for key in value if (setting := _scalar(value, key))}
    return {} if value is None else unread_configs(at.with_value("${config}"))


def _scalar(attributes: Attributes, name: str) -> Scalar | None:
    """Return a string or number at its source. A value of another type is unknown."""
    value = attributes.get(name)
    if isinstance(value, LocatedString):
        return (value.pieces[0] if len(value.pieces) == 1 else attributes.at[name]).with_value(str(value))
    return None if value is None else attributes.at[name].with_value("${value}")

"""Reads the ``aws_mq_broker`` and ``aws_mq_configuration`` resources for ActiveMQ."""

from __future__ import annotations

from typing import Any

from momlint.readers.formats.config_services import symbolic_host
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.strings import LocatedString, placeholder
from momlint.readers.products.activemq.packaging.amazon_mq import ENDPOINTS, AmazonMqBroker, add_brokers, is_activemq


def read(module: ResourceSet) -> None:
    """Add the brokers of a root module, and the configurations that no broker uses."""
    resources = [resource for resource in module.resources if is_activemq(resource.attributes.known("engine_type"))]
    configs = {
        resource.address: resource
        for resource in resources
        if resource.type == "aws_mq_configuration" and resource.attributes.get("data") is not None
    }
    module.project.problems += [config.doubt for config in configs.values() if config.doubt]
    unused = dict(configs)
    brokers = []
    for broker in resources:
        if broker.type != "aws_mq_broker":
            continue
        name = broker.name.with_value(broker.attributes.known("broker_name") or broker.name.value)
        reference, config = _configuration_id(broker), None
        if isinstance(reference, LocatedString) and reference in configs:
            unused.pop(reference, None)
            config = _data(configs[reference])
        elif reference:
            is_unknown = isinstance(reference, LocatedString) and reference == f"${{{reference.unknown}}}"
            config = placeholder(str(reference)[2:-1] if is_unknown else "a resource outside this module", name)
        host = symbolic_host(name.value)
        brokers.append(AmazonMqBroker(name, [host, *module.dns_names(host)], config))
    others = [AmazonMqBroker(config.name, [], _data(config)) for config in unused.values()]
    add_brokers(module.project, brokers, others, module.access)


def computed(resource: Resource, attribute: str) -> Any:
    """Return the id of a resource, or the instances of a broker with any engine."""
    if resource.type.endswith("aws_mq_configuration"):
        return resource.address if attribute == "id" else None
    host = _host(resource) if attribute in ("id", "instances") else None
    return _instances(resource, host) if host and attribute == "instances" else host


def _host(broker: Resource) -> str | None:
    """Derive a broker's host from its name, so that a data source finds the same broker."""
    name = broker.attributes.known("broker_name")
    if broker.type.startswith("data.") and not name:
        id_ = broker.attributes.known("broker_id")
        return id_ if id_.endswith(".computed") else None
    return symbolic_host(name or broker.name.value)


def _instances(broker: Resource, host: str) -> list[Any]:
    if is_activemq(broker.attributes.known("engine_type")):
        console, endpoints = f"https://{host}:8162", [endpoint.format(host) for endpoint in ENDPOINTS.values()]
    else:
        console, endpoints = f"https://{host}", [f"amqps://{host}:5671"]
    is_source = broker.type.startswith("data.")
    has_standby = is_source or broker.attributes.known("deployment_mode") == "ACTIVE_STANDBY_MULTI_AZ"
    instance = {"console_url": console, "ip_address": host, "endpoints": endpoints}
    return [instance, instance] if has_standby else [instance]


def _configuration_id(broker: Resource) -> Attribute:
    value = broker.attributes.get("configuration")
    blocks = [block for block in value if isinstance(block, Attributes)] if isinstance(value, tuple) else []
    return blocks[0].get("id") if blocks else value


def _data(config: Resource) -> LocatedString:
    data = config.attributes["data"]
    return data if isinstance(data, LocatedString) else placeholder("an invalid value", config.attributes.at["data"])

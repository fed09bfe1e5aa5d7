"""Reads the ``AWS::AmazonMQ`` resources for ActiveMQ."""

from __future__ import annotations

import base64

from momlint.readers.formats.config_services import symbolic_host
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attributes, Resource, text_of
from momlint.readers.formats.strings import LocatedString, inserted, placeholder
from momlint.readers.products.activemq.packaging.amazon_mq import ENDPOINTS, AmazonMqBroker, add_brokers, is_activemq

_BROKER = "AWS::AmazonMQ::Broker"
_CONFIGURATION = "AWS::AmazonMQ::Configuration"
_ASSOCIATION = "AWS::AmazonMQ::ConfigurationAssociation"


def read(template: ResourceSet) -> None:
    """Add the brokers of a template, and the configurations that no broker uses."""
    brokers = {host: broker for host, broker in _by_host(template, _BROKER).items() if broker.exists}
    configs = {host: config for host, config in _by_host(template, _CONFIGURATION).items() if config.exists}
    associations = _by_host(template, _ASSOCIATION).values()
    chosen = {host: _configuration_id(broker) for host, broker in brokers.items()}
    referenced = {*chosen.values(), *map(_configuration_id, associations)}
    declared = {symbolic_host(resource.address) for resource in template.resources}
    for association in associations:
        if association.doubt:
            template.project.problems.append(association.doubt)
        elif association.exists:
            host = str(association.attributes.text("Broker"))
            # A declared broker may run another engine, or its condition may be false.
            if host in brokers or host not in declared:
                brokers.setdefault(host, association)
                chosen[host] = _configuration_id(association)
    data = {host: _data(config) for host, config in configs.items()}
    running = []
    for host, broker in brokers.items():
        missing = placeholder(chosen[host].unknown or "a resource outside this template", broker.name)
        running.append(AmazonMqBroker(broker.name, [host], data.get(chosen[host], missing) if chosen[host] else None))
    unused = [AmazonMqBroker(config.name, [], data[host]) for host, config in configs.items() if host not in referenced]
    add_brokers(template.project, running, unused, template.access)


def computed(resource: Resource, attribute: str) -> str | list[str] | None:
    """Return the id or the addresses of a resource."""
    host = symbolic_host(resource.address)
    if resource.type == _BROKER and attribute in (*ENDPOINTS, "IpAddresses"):
        # An active broker and its standby share their state, so they count as one broker.
        return [ENDPOINTS.get(attribute, "{}").format(host)] * 2
    return host if resource.type != _ASSOCIATION and attribute in ("", "Id") else None


def _by_host(template: ResourceSet, type_: str) -> dict[str, Resource]:
    """Return the ActiveMQ resources of one type, by the value of a reference to them."""
    resources = (
        resource for resource in template.of_type(type_) if is_activemq(resource.attributes.text("EngineType"))
    )
    return {symbolic_host(resource.address): resource for resource in resources}


def _configuration_id(resource: Resource) -> LocatedString:
    value = resource.attributes.get("Configuration")
    return text_of(value.get("Id") if isinstance(value, Attributes) else value, resource.name)


def _data(config: Resource) -> LocatedString:
    data = config.attributes.text("Data")
    if "<" in data or data.unknown or not data:
        return data
    # Findings point at the resource's name, so that no excerpt shows the encoded text.
    try:
        return inserted(base64.b64decode("".join(data.split()), validate=True).decode(), config.name)
    except ValueError:
        return placeholder("text that is not valid Base64", config.name)

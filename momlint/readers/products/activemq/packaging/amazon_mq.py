"""Turns the ActiveMQ brokers and configurations of Amazon MQ into services.

Terraform declares them as ``aws_mq_broker`` and ``aws_mq_configuration``, and CloudFormation as ``AWS::AmazonMQ``
resources. The reader of each language passes its brokers to `add_brokers`.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence
from typing import Any, NamedTuple

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.readers.formats.config_services import (
    AMAZON_MQ_DOMAIN,
    add_service,
    register_rendered_text,
    symbolic_host,
    with_symbolic_hosts,
)
from momlint.readers.formats.model import Project
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attribute, Attributes, Resource, text_of
from momlint.readers.formats.strings import LocatedString, concatenate, inserted, placeholder, unknown_value
from momlint.source.values import Scalar

_BROKER = "AWS::AmazonMQ::Broker"
_CONFIGURATION = "AWS::AmazonMQ::Configuration"
_ASSOCIATION = "AWS::AmazonMQ::ConfigurationAssociation"

#: A broker's endpoints, by CloudFormation attribute, in the order of Terraform's ``endpoints`` list.
ENDPOINTS = {
    "OpenWireEndpoints": "ssl://{}:61617",
    "AmqpEndpoints": "amqp+ssl://{}:5671",
    "StompEndpoints": "stomp+ssl://{}:61614",
    "MqttEndpoints": "mqtt+ssl://{}:8883",
    "WssEndpoints": "wss://{}:61619",
}
_ASSIGNED_HOST = re.compile(rf"\bb-[\w-]{{1,80}}{AMAZON_MQ_DOMAIN}")


def read_terraform(module: ResourceSet) -> None:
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
        reference, config = _terraform_configuration_id(broker), None
        if isinstance(reference, LocatedString) and reference in configs:
            unused.pop(reference, None)
            config = _terraform_data(configs[reference])
        elif reference:
            is_unknown = isinstance(reference, LocatedString) and reference == f"${{{reference.unknown}}}"
            config = placeholder(str(reference)[2:-1] if is_unknown else "a resource outside this module", name)
        host = symbolic_host(name.value)
        brokers.append(AmazonMqBroker(name, [host, *module.dns_names(host)], config))
    others = [AmazonMqBroker(config.name, [], _terraform_data(config)) for config in unused.values()]
    add_brokers(module.project, brokers, others, module.access)


def read_cloudformation(template: ResourceSet) -> None:
    """Add the brokers of a template, and the configurations that no broker uses."""
    brokers = {host: broker for host, broker in _by_host(template, _BROKER).items() if broker.exists}
    configs = {host: config for host, config in _by_host(template, _CONFIGURATION).items() if config.exists}
    associations = _by_host(template, _ASSOCIATION).values()
    chosen = {host: _cloudformation_configuration_id(broker) for host, broker in brokers.items()}
    referenced = {*chosen.values(), *map(_cloudformation_configuration_id, associations)}
    declared = {symbolic_host(resource.address) for resource in template.resources}
    for association in associations:
        if association.doubt:
            template.project.problems.append(association.doubt)
        elif association.exists:
            host = str(association.attributes.text("Broker"))
            # A declared broker may run another engine, or its condition may be false.
            if host in brokers or host not in declared:
                brokers.setdefault(host, association)
                chosen[host] = _cloudformation_configuration_id(association)
    data = {host: _cloudformation_data(config) for host, config in configs.items()}
    running = []
    for host, broker in brokers.items():
        missing = placeholder(chosen[host].unknown or "a resource outside this template", broker.name)
        running.append(AmazonMqBroker(broker.name, [host], data.get(chosen[host], missing) if chosen[host] else None))
    unused = [AmazonMqBroker(config.name, [], data[host]) for host, config in configs.items() if host not in referenced]
    add_brokers(template.project, running, unused, template.access)


def computed_in_terraform(resource: Resource, attribute: str) -> Any:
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


def _terraform_configuration_id(broker: Resource) -> Attribute:
    value = broker.attributes.get("configuration")
    blocks = [block for block in value if isinstance(block, Attributes)] if isinstance(value, tuple) else []
    return blocks[0].get("id") if blocks else value


def _terraform_data(config: Resource) -> LocatedString:
    data = config.attributes["data"]
    return data if isinstance(data, LocatedString) else placeholder("an invalid value", config.attributes.at["data"])


def computed_in_cloudformation(resource: Resource, attribute: str) -> str | list[str] | None:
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


def _cloudformation_configuration_id(resource: Resource) -> LocatedString:
    value = resource.attributes.get("Configuration")
    return text_of(value.get("Id") if isinstance(value, Attributes) else value, resource.name)


def _cloudformation_data(config: Resource) -> LocatedString:
    data = config.attributes.text("Data")
    if "<" in data or data.unknown or not data:
        return data
    # Findings point at the resource's name, so that no excerpt shows the encoded text.
    try:
        return inserted(base64.b64decode("".join(data.split()), validate=True).decode(), config.name)
    except ValueError:
        return placeholder("text that is not valid Base64", config.name)


class AmazonMqBroker(NamedTuple):
    """A broker and its XML, which is None for the default configuration."""

    name: Scalar
    hosts: Sequence[str]
    config: LocatedString | None


def is_activemq(engine: str) -> bool:
    """Return whether an engine type may be ActiveMQ. It may be absent or unknown."""
    return engine.lower() != "rabbitmq"


def add_brokers(
    project: Project, brokers: Sequence[AmazonMqBroker], unused: Sequence[AmazonMqBroker], access: Access
) -> None:
    """Add the `brokers`, and those `unused` configurations that have network connectors."""
    unused = [configuration for configuration in unused if configuration.config and _may_connect(configuration.config)]
    for broker in [*brokers, *unused]:
        config = broker.config and with_symbolic_hosts(broker.config)
        if config and config.unknown and "<" not in config:
            project.problems.append(unknown_value(config.pieces[0], "the broker configuration", config.unknown))
            config = None
        config = _named(config or inserted("<broker/>", broker.name), broker.name)
        mount = register_rendered_text(project, "/activemq.xml", config, broker.name)
        add_service(
            project,
            broker.name,
            kind="activemq",
            mounts=[mount],
            hosts=broker.hosts or [f"{broker.name.value}.unassociated"],
            access=access,
        )
        if len(brokers) + len(unused) > 1 and (match := _ASSIGNED_HOST.search(_without_comments(config))):
            message = phrase("assigned-host-name")
            help_ = "refer to the broker's endpoint attribute, or suppress this note if the broker is external"
            project.problems.append(config.cut(*match.span()).pieces[0].problem(message, help_))
    if brokers:
        for configuration in unused:
            message = phrase("unused-configuration")
            project.problems.append(configuration.name.problem(message, "associate it with its broker"))


def _without_comments(config: str) -> str:
    return re.sub(r"(?s)<!--.*?(?:-->|\Z)", lambda match: " " * len(match[0]), config)


def _may_connect(config: LocatedString) -> bool:
    return bool(config.unknown or re.search(r"<networkConnector\s", _without_comments(config)))


def _named(config: LocatedString, name: Scalar) -> LocatedString:
    """Add the `brokerName` attribute, which Amazon MQ takes from the broker's name."""
    config = config.cut(len(config) - len(config.lstrip()), len(config))
    tag = re.search(r"(<broker)(?=[\s/>])([^<>]*)", _without_comments(config))
    if tag is None or "brokerName" in tag[2]:
        return config
    attribute = ' brokerName="{}"'.format(re.sub(r"[^\w.-]", "-", name.value))
    return concatenate([config.cut(0, tag.end(1)), inserted(attribute, name), config.cut(tag.end(1), len(config))])

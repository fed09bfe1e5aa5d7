"""Turns the ActiveMQ brokers and configurations of Amazon MQ into services."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.readers.formats.config_services import (
    AMAZON_MQ_DOMAIN,
    add_service,
    register_rendered_text,
    with_symbolic_hosts,
)
from momlint.readers.formats.model import Project
from momlint.readers.formats.strings import LocatedString, concatenate, inserted, unknown_value
from momlint.source.values import Scalar

#: A broker's endpoints, by CloudFormation attribute, in the order of Terraform's ``endpoints`` list.
ENDPOINTS = {
    "OpenWireEndpoints": "ssl://{}:61617",
    "AmqpEndpoints": "amqp+ssl://{}:5671",
    "StompEndpoints": "stomp+ssl://{}:61614",
    "MqttEndpoints": "mqtt+ssl://{}:8883",
    "WssEndpoints": "wss://{}:61619",
}
_ASSIGNED_HOST = re.compile(rf"\bb-[\w-]{{1,80}}{AMAZON_MQ_DOMAIN}")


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

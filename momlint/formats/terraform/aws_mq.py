"""Reads the ``aws_mq_broker`` and ``aws_mq_configuration`` resources for ActiveMQ."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from momlint.base.access import Access
from momlint.formats.amazon_mq import Broker, add_brokers
from momlint.formats.config_services import symbolic_host
from momlint.formats.model import Project
from momlint.formats.strings import Located, placeholder
from momlint.formats.terraform.host_names import dns_names
from momlint.formats.terraform.resources import Resource, uncertainty
from momlint.formats.terraform.values import Unknown, text

TYPES = ("aws_mq_broker", "aws_mq_configuration")


def add_amazon_mq(project: Project, resources: Sequence[Resource], records: Sequence[Resource], access: Access) -> None:
    """Add the ActiveMQ brokers among `resources` to the project. `records` give further host names."""
    resources = [one for one in resources if one.string("engine_type").lower() != "rabbitmq"]
    configs = {
        one.address: one for one in resources if one.type == "aws_mq_configuration" and one.given("data") is not None
    }
    project.problems += [uncertainty(one) for one in configs.values() if one.uncertain]
    unused = dict(configs)
    brokers = []
    for resource in (one for one in resources if one.type == "aws_mq_broker"):
        name = resource.block.at.with_value(resource.string("broker_name") or resource.name)
        reference, config = _configuration_id(resource), None
        if isinstance(reference, str) and reference in configs:
            unused.pop(reference, None)
            config = _data(configs[reference])
        elif reference:
            config = placeholder(
                reference.name if isinstance(reference, Unknown) else "a resource outside this module", name
            )
        host = symbolic_host(name.value)
        brokers.append(Broker(name, [host, *dns_names(host, records)], config))
    others = [Broker(one.block.at.with_value(one.name), [], _data(one)) for one in unused.values()]
    add_brokers(project, brokers, others, access)


def _configuration_id(broker: Resource) -> Any:
    blocks = broker.blocks("configuration")
    return blocks[0].given("id") if blocks else broker.given("configuration")


def _data(config: Resource) -> Located:
    data = config["data"]
    return text(data if isinstance(data, str | Unknown) else Unknown("an invalid value"), config.at("data"))

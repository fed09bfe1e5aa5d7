"""Collects the RabbitMQ resources of a root module into one set-up for each provider configuration."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Any

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.config_services import with_symbolic_hosts
from momlint.readers.formats.setups import Setup
from momlint.readers.formats.strings import concatenate, unknown_value
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.host_names import dns_names
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.resources import ResourceInstance, uncertainty
from momlint.readers.formats.terraform.values import EvaluationFailure, NotKnown, Unknown, text
from momlint.readers.products.rabbitmq.packaging.api import API, unknown_permission
from momlint.readers.products.rabbitmq.packaging.terraform_resources import RESOURCES, requests_of, user_request
from momlint.source.placeholders import unknown_names

#: Resources that only restrict what the other resources set up.
_OPTIONAL = ("rabbitmq_vhost", "rabbitmq_permissions", "rabbitmq_topic_permissions")


def setups_of(modules: Sequence[Module], records: Sequence[ResourceInstance]) -> list[Setup]:
    """Return the set-ups. `records` give further host names."""
    setups: dict[str, Setup] = {}
    for module in modules:
        for block in module.declared.all("resource"):
            if not block.labels[0].startswith("rabbitmq_"):
                continue
            for resource in module.instances(block):
                name, provider = module.provider_of(resource)
                if name not in setups:
                    setups[name] = _setup(name, provider, resource, records)
                user = None if provider is None else provider.given("username")
                _add(setups[name], resource, user if isinstance(user, str) else None)
    for setup in setups.values():
        names = unknown_names(setup.host)
        others = (host for other in setups.values() if other is not setup for host in API.link_hosts(other.requests))
        has_remote_link = any(host and not is_loopback(host) and not unknown_names(host) for host in others)
        if names and has_remote_link and not setup.is_auxiliary:
            setup.problems.append(unknown_value(setup.at, "the endpoint of this provider", names[0]))
    return list(setups.values())


def computed(instance: ResourceInstance, attribute: str) -> Any:
    """Return an attribute that the RabbitMQ provider or the CloudAMQP provider computes."""
    match instance.type, attribute:
        case "rabbitmq_vhost" | "rabbitmq_user", "id":
            return instance["name"]
        case "rabbitmq_exchange" | "rabbitmq_queue" | "rabbitmq_permissions" | "rabbitmq_topic_permissions", "vhost":
            return "/"
        case type_, "id" if type_.startswith("rabbitmq_") and "name" in instance.names():
            return concatenate(text(part, instance.block.at) for part in (instance["name"], "@", instance["vhost"]))
        case "cloudamqp_instance", _:
            host, name = instance.host, instance.name
            url = f"amqps://user:password@{host}/{name}"
            return {"host": host, "host_internal": host, "vhost": name, "url": url}.get(attribute)
    return None


def _setup(name: str, provider: Body | None, resource: ResourceInstance, records: Sequence[ResourceInstance]) -> Setup:
    """Return an empty set-up for the endpoint of the provider configuration `name`.

    The provider's alias names the set-up. Without an alias, a computed host supplies the name, and an unknown or
    loopback host takes the name of the module's folder.
    """
    run = resource.scope.run
    at = (resource if provider is None else provider).block.at
    alias = "-".join(word for word in name.split(".") if word != "rabbitmq")
    endpoint = None if provider is None else provider.given("endpoint")
    if not isinstance(endpoint, str | Unknown) or not endpoint:
        endpoint = run.reference(f"{name}.endpoint" if alias else "RABBITMQ_ENDPOINT")
    address = read_address(str(with_symbolic_hosts(text(endpoint, at))), TOP)
    if address.host.endswith(".computed"):
        alias = alias or address.host.removesuffix(".computed")
    elif address.unknown or is_loopback(address.host):
        alias = alias or os.path.basename(os.path.abspath(run.folder))
    aliases = frozenset(dns_names(address.host, records))
    return Setup(API, at, host=address.host, port=address.port, name=alias, aliases=aliases)


def _add(setup: Setup, resource: ResourceInstance, user: str | None) -> None:
    at = resource.block.at
    if resource.type == "rabbitmq_user":
        setup.requests.append(user_request(resource))
    elif resource.type not in RESOURCES:
        message = phrase("resource-type-not-read", type=resource.type)
        setup.problems.append(at.problem(message, "use the resources of the `cyrilgdn/rabbitmq` provider"))
    elif resource.uncertain:
        if resource.type == "rabbitmq_permissions":
            setup.requests.append(unknown_permission(at))
        elif resource.type not in _OPTIONAL:
            setup.problems.append(uncertainty(resource))
    else:
        try:
            setup.requests += (request._replace(user=user) for request in requests_of(resource))
        except NotKnown as missing:
            setup.problems.append(unknown_value(at, "this resource", missing.name))
        except EvaluationFailure as failure:
            setup.problems.append(
                at.problem(phrase("terraform-resource-not-read", why=failure), "run `terraform validate`")
            )

"""Translates the resources of the ``cyrilgdn/rabbitmq`` provider to the management API calls that it makes.

The calls of a root module form one set-up for each provider configuration.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from typing import Any

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.config_services import with_symbolic_hosts
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.setups import Setup
from momlint.readers.formats.strings import LocatedString, concatenate, unknown_value
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.host_names import dns_names
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.resources import ResourceInstance, as_map, uncertainty
from momlint.readers.formats.terraform.text_functions import jsondecode
from momlint.readers.formats.terraform.values import (
    EvaluationFailure,
    NotKnown,
    Unknown,
    present,
    text,
    to_document,
    to_scalar,
)
from momlint.readers.products.rabbitmq.packaging.api import API, unknown_permission
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, Value, table_of

#: Resources that only restrict what the other resources set up.
_OPTIONAL = ("rabbitmq_vhost", "rabbitmq_permissions", "rabbitmq_topic_permissions")

#: The API path of each resource, where ``:name`` is an argument, and the block that holds the body.
RESOURCES = {
    "rabbitmq_vhost": ("vhosts/:name", ""),
    "rabbitmq_exchange": ("exchanges/:vhost/:name", "settings"),
    "rabbitmq_queue": ("queues/:vhost/:name", "settings"),
    "rabbitmq_binding": ("bindings/:vhost/e/:source/:destination_type/:destination", ""),
    "rabbitmq_policy": ("policies/:vhost/:name", "policy"),
    "rabbitmq_operator_policy": ("operator-policies/:vhost/:name", "policy"),
    "rabbitmq_federation_upstream": ("parameters/federation-upstream/:vhost/:name", "definition"),
    "rabbitmq_shovel": ("parameters/shovel/:vhost/:name", "info"),
    "rabbitmq_permissions": ("permissions/:vhost/:user", "permissions"),
    "rabbitmq_topic_permissions": ("topic-permissions/:vhost/:user", "permissions"),
}
#: The provider's defaults, where they affect routing and differ from the API's.
_DEFAULTS: dict[str, dict[str, Any]] = {
    "rabbitmq_exchange": {"durable": False, "auto_delete": False},
    "rabbitmq_queue": {"durable": False, "auto_delete": False},
    "rabbitmq_binding": {"routing_key": ""},
}
#: The arguments whose strings the provider converts to numbers or booleans.
_TYPED = re.compile(
    r"durable|auto_delete|priority|max_hops|expires|message_ttl|trust_user_id|.*_(?:count|delay|headers?)"
)
_KEY_WORDS = {"source": "src", "destination": "dest", "arguments": "args"}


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


def requests_of(resource: ResourceInstance) -> Iterator[ApiRequest]:
    """Yield the calls that create a resource. Raise `NotKnown` or `EvaluationFailure` if their structure is unknown."""
    template, section = RESOURCES[resource.type]
    at = resource.block.at
    path = tuple(
        _segment(resource, word[1:]) if word[0] == ":" else at.with_value(word) for word in template.split("/")
    )
    if section and not (present(resource.given(section)) and resource.blocks(section)):
        raise EvaluationFailure(phrase("missing-block", section=section))
    blocks = resource.blocks(section) if section else [resource]
    for block in blocks:
        body = _body(resource.type, block)
        if template.startswith("parameters"):
            value, body = body, Table()
            body.put(block.block.at.with_value("value"), value)
        yield ApiRequest("POST" if resource.type == "rabbitmq_binding" else "PUT", path, body, at)


def user_request(resource: ResourceInstance) -> ApiRequest:
    """Return the call that creates a ``rabbitmq_user``. An unknown name or password does not affect routing."""
    at = resource.block.at
    name, password = _string_or_placeholder(resource, "name"), _string_or_placeholder(resource, "password")
    path = at.with_value("users"), name
    return ApiRequest("PUT", path, table_of(password=password), at, is_certain=not resource.uncertain)


def _string_or_placeholder(resource: ResourceInstance, key: str) -> Scalar:
    at, value = resource.at(key), resource.given(key)
    return at.with_value(value if isinstance(value, str) else f"${{{key}}}")


def _segment(resource: ResourceInstance, name: str) -> Scalar:
    value = resource[name]
    if resource.given(name) is None and isinstance(value, Unknown):
        raise EvaluationFailure(phrase("missing-part", name=name))
    if name == "destination_type":
        if present(value) not in ("queue", "exchange"):
            raise EvaluationFailure(phrase("invalid-destination-type"))
        value = value[0]
    return to_scalar(value, resource.at(name))._replace(plain=False)


def _body(kind: str, block: Body) -> Table:
    """Return the request body for a resource of type `kind`, with the provider's defaults and the API's key names.

    `block` is a nested block of the resource, or the resource itself.
    """
    template, defaults = RESOURCES[kind][0], _DEFAULTS.get(kind, {})
    is_parameter = template.startswith("parameters")
    body = Table()
    for name in dict.fromkeys((*block, *defaults)):
        if isinstance(block, ResourceInstance) and name not in (
            "routing_key",
            "arguments",
            "arguments_json",
            "default_queue_type",
        ):
            continue
        value = defaults.get(name) if block.given(name) is None else as_map(block.given(name))
        # The provider's client omits the empty fields of a parameter.
        if value is None or (value in ("", 0, {}) and (is_parameter or name.startswith(("arguments", "default")))):
            continue
        key = name.removesuffix("_json")
        if is_parameter or name == "apply_to":
            key = "-".join(_KEY_WORDS.get(word, word) for word in name.split("_"))
        key_at = block.block.arguments[name].name if name in block.block.arguments else block.block.at
        body.put(key_at.with_value(key), _field(name, value, block.at(name)))
    return body


def _field(name: str, value: Any, at: Scalar) -> Value:
    """Convert an argument to a field of the request body. A `plain` scalar stands for a number or a boolean."""
    if name == "arguments_json":
        try:
            value = jsondecode(at, value)
        except NotKnown as missing:
            value = Unknown(missing.name)
    field = to_document(with_symbolic_hosts(value) if isinstance(value, LocatedString) else value, at)
    if isinstance(field, Scalar):
        return field._replace(
            plain=bool(_TYPED.fullmatch(name)) or (name.endswith("delete_after") and field.value.isdigit())
        )
    if isinstance(field, Table) and name == "definition":
        for key, entry in field.items():
            if isinstance(entry, Scalar):
                field[key] = entry._replace(plain=entry.value.removeprefix("-").isdigit())
    return field

"""Instances of resources and data sources, with the attributes that their providers compute."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, Protocol

from momlint.base.loading import load
from momlint.findings import Problem
from momlint.readers.formats.conditions import Guard, opposite
from momlint.readers.formats.config_services import symbolic_host
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.strings import Encoded, LocatedString, derived, encoding_of, placeholder, unknown_value
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.choices import choice, is_map, presence
from momlint.readers.formats.terraform.evaluation import ExpressionScope, reference_name
from momlint.readers.formats.terraform.parsing import HclBlock
from momlint.readers.formats.terraform.values import EvaluationFailure, GuardedEntry, NotKnown, Opaque, Unknown, text
from momlint.source.values import Scalar

#: The resources that are one machine, and their computed addresses.
MACHINES = {
    "aws_instance": ("private_ip", "public_ip", "private_dns", "public_dns"),
    "aws_spot_instance_request": ("private_ip", "public_ip", "private_dns", "public_dns"),
    "aws_lightsail_instance": ("private_ip_address", "public_ip_address"),
    "azurerm_linux_virtual_machine": ("private_ip_address", "public_ip_address"),
    "digitalocean_droplet": ("ipv4_address", "ipv4_address_private"),
    "docker_container": ("ip_address", "hostname"),
    "google_compute_instance": (),
    "hcloud_server": ("ipv4_address",),
    "linode_instance": ("ip_address", "private_ip_address"),
    "openstack_compute_instance_v2": ("access_ip_v4",),
    "vultr_instance": ("main_ip", "internal_ip"),
}
#: The attributes that a provider computes, and that are never empty.
_ASSIGNED = ("arn", "id", "url", "json", "key_id", "name", "account_id")


class ResourceInstance(Body):
    """One instance. `name` joins the names and keys of its modules and of itself.

    `host` is a symbolic name for the addresses that the instance receives when it is created. `uncertain` names the
    unknown value that decides whether the instance exists, or is empty.
    """

    def __init__(self, block: HclBlock, scope: ExpressionScope, module: tuple[str, ...], key: tuple[str, ...]) -> None:
        prefix = (*(("module", *module) if module else ()), *(("data",) if block.type == "data" else ()))
        super().__init__(block, scope.with_names({"self": self}), ".".join((*prefix, *block.labels, *key)))
        self.type, self.uncertain = block.labels[0], scope.premise.name
        self.name = "-".join((*module, block.labels[1], *key))
        self.host = symbolic_host(self.name)

    def __getitem__(self, name: str) -> Any:
        if self.type == "google_compute_instance" and name == "network_interface":
            return [{"network_ip": self.host, "access_config": [{"nat_ip": self.host}]}]
        value = self.given(name)
        is_unknown = isinstance(value, Unknown) or (isinstance(value, LocatedString) and bool(value.unknown))
        if is_unknown and self._is_identifier(name):
            return self._assigned(name)
        if value is None:
            value = self._cache.once(("computed", name), lambda: self._computed(name))
        if value is None and name in _ASSIGNED and name not in self.names():
            return self._assigned(name)
        return super().__getitem__(name) if value is None else value

    @cached_property
    def resource(self) -> Resource:
        """Return the instance as a generic resource."""
        return resource_of(self, f"data.{self.type}" if self.block.type == "data" else self.type, self)

    def _assigned(self, name: str) -> Any:
        """Return the reference to an attribute that is never empty."""
        value = self.scope.run.reference(f"{self.address}.{name}")
        return replace(value, is_filled=True) if isinstance(value, Unknown) else value

    def _is_identifier(self, name: str) -> bool:
        adapters = self.scope.run.products.terraform.adapters if self.block.type == "resource" else ()
        return any(name in adapter.names and adapter.receives(self.type) for adapter in adapters)

    def _computed(self, name: str) -> Any:
        match self.type, name:
            case "aws_route53_record", "fqdn":
                return self["name"]
            case "template_file", "rendered":
                return self.scope.render(self.at("template"), self["template"], as_map(self.given("vars")) or {})
            case "local_file", "content" if self.block.type == "data":
                return self.scope.read(self.block.at, self["filename"])
            case "terraform_data", "output":
                return self["input"]
        if self.block.type == "resource" and name in MACHINES.get(self.type, ()):
            return self.host
        return next((value for value in self._from_products(name) if value is not None), None)

    def _from_products(self, name: str) -> Iterator[Any]:
        declared = self.scope.run.products.terraform
        for adapter in declared.adapters:
            if adapter.computed and (self.type in adapter.types or f"data.{self.type}" in adapter.types):
                yield load(adapter.computed)(self.resource, name)
        for provider in declared.providers:
            if provider.computed:
                yield load(provider.computed)(self, name)


def as_map(value: Any) -> Any:
    """Convert a map that is written as a block, as Terraform 0.11 allowed. Return other values unchanged."""
    return dict(value[0]) if isinstance(value, list) and value and isinstance(value[0], Body) else value


class _Repeated(Protocol):
    block: HclBlock
    address: str
    name: str
    uncertain: str


def resource_of(instance: _Repeated, type_: str, body: Body) -> Resource:
    """Return an instance of a resource or module as a generic resource."""
    premise = body.scope.premise
    repetitions = (name for name in ("count", "for_each") if name in instance.block.arguments and instance.uncertain)
    return Resource(
        type_,
        reference_name(instance.address),
        instance.block.at.with_value(instance.name),
        attributes_of(body),
        doubt=uncertainty(instance) if instance.uncertain else None,
        guard=premise.guard,
        is_sample=premise.is_sample,
        repeated_by=next(repetitions, "") if instance.address.endswith(f".{instance.block.labels[-1]}") else "",
    )


def uncertainty(resource: _Repeated) -> Problem:
    """Report a resource or module whose `count` or `for_each` is unknown."""
    return unknown_value(resource.block.at, "the number of these resources", resource.uncertain)


def attributes_of(body: Body) -> Attributes:
    """Return the arguments and nested blocks of a block as generic attributes."""
    return Attributes(
        {name: body.at(name) for name in body}, lambda name: attribute_of(body.given(name), body.at(name))
    )


def attribute_of(value: Any, at: Scalar) -> Attribute:
    """Convert the value of the expression `at` to a generic attribute."""
    if isinstance(value, ResourceInstance | Opaque):
        return placeholder(reference_name(value.address), at)
    if isinstance(value, Body):
        return attributes_of(value)
    if isinstance(value, Unknown) and (value.entries or not value.is_reference):
        return _derived(value, at)
    if isinstance(value, LocatedString) and value.alternatives:
        return text(value, at).with_alternatives(_alternatives(value.alternatives, at))
    if isinstance(value, Encoded):
        return encoding_of(text(value, at), value.decoded)
    if isinstance(value, dict):
        return Attributes(dict.fromkeys(value, at), lambda name: attribute_of(value[name], at))
    if isinstance(value, list):
        return tuple(attribute_of(item, at) for item in value)
    try:
        return None if value is None else text(value, at)
    except EvaluationFailure:
        return placeholder("an invalid value", at)
    except NotKnown as missing:
        return derived(missing.name, at)


def _derived(value: Unknown, at: Scalar) -> LocatedString:
    """Convert an unknown value. The only alternative of a list has its elements, each of which may be None."""
    alternatives = _alternatives(value.alternatives, at)
    if value.entries and not is_map(value):
        alternatives = ((True, tuple(_element(entry, value.name, at) for entry in value.entries)),)
    return derived(value.name, at).with_exact(f"${{{value.symbol}}}").with_alternatives(alternatives)


def _element(entry: GuardedEntry, name: str, at: Scalar) -> Attribute:
    if entry.guard is True:
        return attribute_of(entry.value, at)
    guard = presence(entry, name)
    return attribute_of(choice(Unknown(name), ((guard, entry.value), (opposite(guard), None))), at)


def _alternatives(values: Iterable[tuple[Guard, Any]], at: Scalar) -> tuple[tuple[Guard, Attribute], ...]:
    return tuple((guard, attribute_of(value, at)) for guard, value in values)

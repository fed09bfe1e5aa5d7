"""Instances of resources and data sources, with the attributes that their providers compute."""

from __future__ import annotations

from typing import Any

from momlint.findings import Problem
from momlint.formats import amazon_mq
from momlint.formats.config_services import symbolic_host
from momlint.formats.strings import concatenate, unknown_value
from momlint.formats.terraform.blocks import Block
from momlint.formats.terraform.bodies import Body
from momlint.formats.terraform.evaluation import Scope
from momlint.formats.terraform.values import text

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


class Resource(Body):
    """One instance. `name` joins the names and keys of its modules and of itself.

    `host` is a symbolic name for the addresses that the instance receives when it is created. `uncertain` names the
    unknown value that decides whether the instance exists, or is empty.
    """

    def __init__(
        self, block: Block, scope: Scope, module: tuple[str, ...], key: tuple[str, ...], uncertain: str
    ) -> None:
        prefix = (*(("module", *module) if module else ()), *(("data",) if block.type == "data" else ()))
        super().__init__(block, scope.with_names({"self": self}), ".".join((*prefix, *block.labels, *key)))
        self.type, self.uncertain = block.labels[0], uncertain
        self.name = "-".join((*module, block.labels[1], *key))
        self.host = symbolic_host(self.name)

    def __getitem__(self, name: str) -> Any:
        if self.type == "google_compute_instance" and name == "network_interface":
            return [{"network_ip": self.host, "access_config": [{"nat_ip": self.host}]}]
        value = self.given(name)
        if value is None:
            value = self._cache.once(("computed", name), lambda: self._computed(name))
        return super().__getitem__(name) if value is None else value

    def _computed(self, name: str) -> Any:
        at = self.block.at
        match self.type, name:
            case ("rabbitmq_vhost" | "rabbitmq_user", "id") | ("aws_route53_record", "fqdn"):
                return self["name"]
            case (
                "rabbitmq_exchange" | "rabbitmq_queue" | "rabbitmq_permissions" | "rabbitmq_topic_permissions",
                "vhost",
            ):
                return "/"
            case kind, "id" if kind.startswith("rabbitmq_") and "name" in self.names():
                return concatenate(text(part, at) for part in (self["name"], "@", self["vhost"]))
            case "template_file", "rendered":
                return self.scope.render(self.at("template"), self["template"], as_map(self.given("vars")) or {})
            case "local_file", "content" if self.block.type == "data":
                return self.scope.read(at, self["filename"])
            case "terraform_data", "output":
                return self["input"]
            case "aws_mq_broker", "id":
                return self._broker_host()
            case "aws_mq_broker", "instances":
                return self._broker_instances(host) if (host := self._broker_host()) else None
            case "aws_mq_configuration", "id":
                return self.address
            case "cloudamqp_instance", _:
                url = f"amqps://user:password@{self.host}/{self.name}"
                return {"host": self.host, "host_internal": self.host, "vhost": self.name, "url": url}.get(name)
        return self.host if self.block.type == "resource" and name in MACHINES.get(self.type, ()) else None

    def _broker_host(self) -> str | None:
        """Derive an Amazon MQ broker's host from its name, so that a data source finds the same broker."""
        called = self.string("broker_name")
        if self.block.type == "data" and not called:
            return self.string("broker_id") if self.string("broker_id").endswith(".computed") else None
        return symbolic_host(called) if called else self.host

    def _broker_instances(self, host: str) -> list[Any]:
        is_rabbitmq = self.string("engine_type").lower() == "rabbitmq"
        protocols = ["amqps://{}:5671"] if is_rabbitmq else amazon_mq.ENDPOINTS.values()
        console = f"https://{host}" if is_rabbitmq else f"https://{host}:8162"
        instance = {"console_url": console, "ip_address": host, "endpoints": [one.format(host) for one in protocols]}
        has_standby = self.block.type == "data" or self.string("deployment_mode") == "ACTIVE_STANDBY_MULTI_AZ"
        return [instance] * (1 + has_standby)


def as_map(value: Any) -> Any:
    """Convert a map that is written as a block, as Terraform 0.11 allowed. Return other values unchanged."""
    return dict(value[0]) if isinstance(value, list) and value and isinstance(value[0], Body) else value


def uncertainty(resource: Resource) -> Problem:
    """Report a resource whose `count` or `for_each` is unknown."""
    return unknown_value(resource.block.at, "the number of these resources", resource.uncertain)

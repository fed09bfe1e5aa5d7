"""Gives each managed Kafka cluster in a Terraform module a symbolic address.

The real address exists only after ``terraform apply``. The symbolic one lets mirrors and topics refer to the cluster.
"""

from __future__ import annotations

import os
import re
from typing import Any, Final

from momlint.base.drives import relative_path
from momlint.readers.formats.config_services import symbolic_host
from momlint.readers.formats.terraform.resources import ResourceInstance
from momlint.readers.formats.terraform.values import Unknown

#: The attributes that hold the bootstrap servers of each type of cluster.
_SERVERS: Final = {
    "aws_msk_cluster": r"bootstrap_brokers(?:_\w+)?",
    "aws_msk_serverless_cluster": "bootstrap_brokers_sasl_iam",
    "confluent_kafka_cluster": "bootstrap_endpoint",
    "aiven_kafka": "service_uri",
}
#: All listeners of a cluster get this port, so that they count as one server.
_PORT: Final = 9092
_SUFFIX: Final = "managed-kafka"


def computed(instance: ResourceInstance, attribute: str) -> Any:
    """Return an address of a cluster that the module creates. A value from ``--var`` wins."""
    if instance.block.type != "resource" or instance.type not in _SERVERS:
        return None
    is_part = instance.type == "aiven_kafka" and attribute in ("service_host", "service_port")
    if not is_part and not re.fullmatch(_SERVERS[instance.type], attribute):
        return None
    run = instance.scope.run
    if not isinstance(run.reference(f"{instance.address}.{attribute}"), Unknown):
        return None
    server = _server(run.folder, instance.type, instance.name)
    if instance.type == "aiven_kafka" and (name := instance.resource.attributes.known("service_name")):
        server = aiven_server(run.folder, instance.resource.attributes.known("project"), name)
    return {"service_host": server.partition(":")[0], "service_port": _PORT}.get(attribute, server)


def aiven_server(folder: str, project: str, service: str) -> str:
    """Return the address of an Aiven service in the root module in `folder`. Other resources refer to it by name."""
    return _server(folder, "aiven", project, service)


def is_managed(address: str) -> bool:
    """Return whether an address holds the symbolic host of a managed cluster."""
    return symbolic_host(_SUFFIX) in address


def _server(folder: str, *names: str) -> str:
    """Return a symbolic address. It names the folder, because each root module creates its own clusters."""
    return f"{symbolic_host('-'.join([relative_path(folder or os.curdir), *names, _SUFFIX]))}:{_PORT}"

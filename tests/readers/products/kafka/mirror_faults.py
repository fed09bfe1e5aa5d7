"""Builds a MirrorMaker from `east` to `west` with one fault of a worker or a size limit, and its sound twins."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import yaml

from tests.readers.products.kafka.mirror_sites import IMAGE, REQUIREMENT, Dialling, mirror_settings, properties, server

READ_RIGHTS = ("Read", "DescribeConfigs")
_PROVIDER = """\
terraform {
  required_providers {
    kafka = { source = "Mongey/kafka" }
  }
}
provider "kafka" {
  bootstrap_servers = ["east:9092"]
}
"""
_ACL = """\
resource "kafka_acl" "{0}" {{
  resource_name = "orders"
  resource_type = "Topic"
  acl_principal = "User:copier"
  acl_host = "*"
  acl_operation = "{0}"
  acl_permission_type = "Allow"
}}
"""
_AUTHORISER = {
    "KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "KAFKA_SUPER_USERS": "User:ANONYMOUS",
}
_SMALL_GROUPS = {"KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1", "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0"}
#: Only `west` gets a replication factor that one server can meet.
ONLY_AT_TARGET = {"offset.storage.replication.factor": None, "west.offset.storage.replication.factor": 1}
NO_HEARTBEATS = {"west->east.emit.heartbeats.enabled": "false"}
LARGE = 2_000_000
LARGE_PRODUCER = {"west.producer.max.request.size": LARGE}


class Estate(NamedTuple):
    """`settings` changes a sound ``mm2.properties``, and None removes a key. `limits` has an entry for each cluster."""

    settings: Mapping[str, object] = {}
    is_read_only: bool = False
    limits: Mapping[str, object] = {"east": None, "west": None}
    image: str = IMAGE
    options: str = ""

    def servers(self) -> dict[str, dict[str, object]]:
        services = {}
        for name, limit in self.limits.items():
            variables = _SMALL_GROUPS | ({"KAFKA_MESSAGE_MAX_BYTES": str(limit)} if limit else {})
            if self.is_read_only and name == "east":
                variables |= _AUTHORISER
            services[name] = {"image": "apache/kafka:4.4.0", "environment": server(name, **variables)["environment"]}
        return services

    def files(self) -> dict[str, str]:
        settings = {
            **mirror_settings(Dialling("east:9094", "SASL_PLAINTEXT")),
            "east->west.topics": "orders",
            "heartbeats.topic.replication.factor": 1,
            "checkpoints.topic.replication.factor": 1,
            "offset.storage.partitions": 1,
            "status.storage.partitions": 1,
            **self.settings,
        }
        mirror = {
            "image": self.image,
            "command": f"/opt/kafka/bin/connect-mirror-maker.sh /mm2.properties {self.options}",
            "volumes": ["./mm2.properties:/mm2.properties"],
        }
        files = {
            "compose.yaml": yaml.safe_dump({"services": {**self.servers(), "mirror": mirror}}, width=999),
            "mm2.properties": properties({key: value for key, value in settings.items() if value is not None}),
            "topology.yaml": REQUIREMENT.format("east", "west"),
        }
        if self.is_read_only:
            files["main.tf"] = _PROVIDER + "".join(map(_ACL.format, READ_RIGHTS))
        return files

"""Writes Kafka topics in Terraform."""

from __future__ import annotations

PROVIDER = 'provider "kafka" {\n  bootstrap_servers = ["log.example:9092"]\n}\n'


def topic(partitions: object, name: str = "orders") -> str:
    settings = f'  name = "{name}"\n  partitions = {partitions}\n  replication_factor = 3\n'
    return f'resource "kafka_topic" "{name}" {{\n{settings}}}\n'

"""Builds the clusters and flows of ``mm2.properties``."""

from __future__ import annotations

from momlint.readers.products.builder import BrokerBuilder

IDENTITY = "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"


def clusters(*names: str) -> str:
    """Return the `clusters` line and one `bootstrap.servers` line for each cluster."""
    return f"clusters = {', '.join(names)}\n" + "".join(f"{name}.bootstrap.servers = {name}:9092\n" for name in names)


def flow(source: str, target: str, more: str = "") -> str:
    return f"{source}->{target}.enabled = true\n" + more


def accepted(native: BrokerBuilder) -> list[tuple[str, list[tuple[str, str]]]]:
    return [
        (link.id, [(entry.pattern, entry.add) for entry in link.filters if not entry.denied]) for link in native.routes
    ]

"""Reports servers that cannot stay connected because they have the same ``server_name``."""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.refused_links import report_same_name


def check_mesh_names(meshes: Meshes) -> None:
    """Report servers of one mesh that have the same name."""
    first: dict[tuple[str, str], BrokerBuilder] = {}
    for broker in meshes.brokers:
        if name := server_of(broker).name:
            other = first.setdefault((meshes.meshes.of[broker.id], name.text), broker)
            if other is not broker:
                message = phrase("duplicate-server-name", name=name.text)
                _report(broker, other, message, meshes.linker)


def check_leaf_names(leaves: Iterable[tuple[BrokerBuilder, Hashable]], linker: Linker) -> None:
    """Report unclustered leaf nodes with the same name. Each comes with a key for its hub and accounts.

    The hub takes the second for a reconnection of the first, and closes the older connection (confirmed on 2.9.10).
    """
    first: dict[Hashable, BrokerBuilder] = {}
    reported = set()
    for broker, uplink in leaves:
        server = server_of(broker)
        if server.name and server.cluster_at is None and broker.id not in reported:
            other = first.setdefault((uplink, server.name.text), broker)
            if other is not broker and _run_together(broker, other):
                reported.add(broker.id)
                message = phrase("duplicate-leaf-name", name=server.name.text)
                _report(broker, other, message, linker)


def _run_together(broker: BrokerBuilder, other: BrokerBuilder) -> bool:
    """Return false for what may be two versions of one server: loose files with one port, or separate projects."""
    if broker.project or other.project:
        return broker.project == other.project
    return server_of(broker).ports.get("client") != server_of(other).ports.get("client")


def _report(broker: BrokerBuilder, other: BrokerBuilder, message: str, linker: Linker) -> None:
    name, other_name = server_of(broker).name, server_of(other).name
    assert name is not None
    assert other_name is not None
    help_, first = "give each server a unique name", other.related(other_name.at, "the same name")
    if first == broker.related(name.at, "the same name"):
        label = f"`{linker.peers.name_of(other)}` and `{linker.peers.name_of(broker)}` both use this setting"
        report_same_name(broker, name, message, f"{help_}, for example through an environment variable", label)
    else:
        report_same_name(broker, name, message, help_, "taken by another server", first)

"""Reports the shovels and federation links whose plugin is missing from a container's ``enabled_plugins``."""

from __future__ import annotations

from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.model import rabbit
from momlint.products.refused_links import report_refused


def check_plugins(native: BrokerBuilder, network: Linker) -> None:
    """Check the plugins that the links of a broker need at both ends."""
    broker = rabbit(native)
    for plugin, links in (("shovel", broker.shovels), ("federation", broker.federations)):
        if links and _lacks(native, plugin):
            message = f"`{network.name_of(native)}` does not enable the {plugin} plugin, so this link does not start"
            report_refused(native, links[0].link.at, message, f"add `rabbitmq_{plugin}` to `enabled_plugins`")
    for one in broker.federations:
        remote = network.file_at(native, one.address) if one.address and one.what == "exchange" else None
        if remote is None or remote is native or not _lacks(remote, "federation"):
            continue
        # With an older upstream, the link falls back to a fanout exchange.
        if rabbit(remote).inputs.context.version.at_least(4):
            message = f"the upstream `{network.name_of(remote)}` lacks the federation plugin, which RabbitMQ 4 requires"
            report_refused(native, one.link.at, message, "add `rabbitmq_federation` to its `enabled_plugins`")


def _lacks(native: BrokerBuilder, plugin: str) -> bool:
    node = rabbit(native).node
    return node is not None and node.plugins is not None and plugin not in node.plugins

"""Models the MQTT 3 bridge flag of EMQX (``bridge_mode``) and NanoMQ (``no_local_v4``).

The flag asks the remote broker not to echo a client's messages. The local broker still forwards what it receives.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.versions import Version
from momlint.network.model import Route
from momlint.products.builder import BrokerBuilder
from momlint.products.config_tree import Map
from momlint.products.linker import Linker
from momlint.products.mqtt.emqx_echoes import feeds
from momlint.products.mqtt.hocon_values import is_off, value_of
from momlint.products.mqtt.server import BridgeFlag, server_of
from momlint.products.support import support_of
from momlint.source.template_variables import unknown_names


def record_flag(
    native: BrokerBuilder, block: Map, links: Sequence[Route], version: Version, *, one_client: bool
) -> None:
    """Record the flag if a bridge or connector sends it. `one_client` says that its `links` share an MQTT client."""
    key = "no_local_v4" if native.kind == "nanomq" else "bridge_mode"
    entry, protocol = block.get(key), value_of(block.get("proto_ver"))
    if not links or is_off(entry) or protocol.lower() in ("5", "v5", "mqttv5"):
        return
    if native.kind == "nanomq":
        for link in links:
            link.assumption = version.assumed("NanoMQ", support_of("nanomq").current)
        if protocol == "3" or not version.at_least(0, 24, 13):
            return
    elif entry is None:
        return
    is_exact = one_client and not unknown_names(protocol + value_of(entry))
    connections = frozenset(link.connection for link in links)
    server_of(native).flags.append(BridgeFlag(key, entry.key_at if entry else links[0].at, connections, is_exact))


def apply_flags(native: BrokerBuilder, network: Linker) -> None:
    """Remove the echoes that the flag certainly prevents, and report those that it may prevent."""
    for flag in server_of(native).flags:
        links = [link for link in native.links if link.connection in flag.connections]
        outward = [link for link in links if link.outward]
        echoed = [link for link in links if not link.outward and any(feeds(one, link) for one in outward)]
        if not echoed:
            continue
        remote = network.file_at(native, links[0].addresses[0])
        echoes = server_of(remote).echoes if remote else None
        if echoes is False and flag.is_exact:
            for link in links:
                # Links that already share a connection keep the effect of `direct_dispatch`.
                link.echoes = not link.outward and (link.echoes or len(flag.connections) > 1)
                link.connection = links[0].connection
        elif not echoes:
            message = f"momlint cannot determine whether `{flag.key}` stops the remote broker's echo"
            native.incomplete(flag.at, message, "use different topics in each direction", is_filter=True)
            for link in echoed:
                network.may_block(link)

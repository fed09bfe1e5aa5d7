"""Applies the remote broker's settings to each MQTT bridge: mount points, access control and echoes."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.hosts import is_loopback
from momlint.network.addresses import Address
from momlint.network.locations import At
from momlint.network.model import Filter, Route
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.mqtt.acl import permissions, restrict
from momlint.products.mqtt.bridge_flag import apply_flags
from momlint.products.mqtt.copies import MAX_FILTERS, split_copies
from momlint.products.mqtt.filters import covers, overlap, published
from momlint.products.mqtt.handshakes import check_handshakes
from momlint.products.mqtt.samples import has_sample, mark_uncertain, may_overlap, separate_samples
from momlint.products.mqtt.server import Access, server_of
from momlint.products.settings import NOT_MODELLED, report_wrong_listener
from momlint.products.support import support_of


def connect(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Adjust the bridges of `files` to the brokers that they connect to."""
    separate_samples(files)
    for native in files:
        check_handshakes(native, network)
    for native in files:
        native.links[:] = [
            copy
            for link in native.links
            for copy in split_copies(
                native, link, network.file_at(native, link.addresses[0]) if link.addresses else None
            )
        ]
        for link in native.links:
            for address in link.addresses:
                if (remote := network.file_at(native, address)) is not None:
                    _connect(native, link, address, remote, network)
            unconditional = [one for one in link.passes if one.at not in server_of(native).conditional]
            if unconditional != link.passes:
                network.may_block(link, unconditional)
        _skip_republishing(native, network)
        native.links[:] = [link for link in native.links if link.passes]
        apply_flags(native, network)
    mark_uncertain(files, network)


def _skip_republishing(native: BrokerBuilder, network: Linker) -> None:
    """Report the loopback bridges that only rename local topics. A bridge that may feed itself remains a self-link."""
    own = [
        link
        for link in native.links
        if link.addresses
        and all(is_loopback(one.host) and network.file_at(native, one) is native for one in link.addresses)
    ]
    passes = [one for link in own for one in link.passes]
    if len(passes) > MAX_FILTERS or any(
        may_overlap(published(one), other.filter) for one in passes for other in passes
    ):
        return
    for link in own:
        message = "this bridge republishes messages to its own broker, which is not modelled"
        _report_once(native, link.addresses[0].at, message, "correct the address if it should reach another broker")
        link.passes = []


def _connect(native: BrokerBuilder, link: Route, address: Address, remote: BrokerBuilder, network: Linker) -> None:
    server, port, ports = server_of(remote), network.port_at(native, address), remote.brokers[0].ports
    if port in server.websockets and not address.text.startswith(("ws:", "wss:")):
        message = f"`{address.text}` is a WebSocket listener, which this bridge cannot use"
        report_wrong_listener(native, address, message, "use the port of an MQTT listener")
    if port not in ports and len(ports) == 1 and remote.ports_known:
        (port,) = ports  # The address has a published port, which can only lead to this listener.
    while server.incoming:
        support_of(remote.kind).check(remote, *server.incoming.pop())
    if server.stock_acl and not link.outward and not is_loopback(address.host):
        _check_stock_acl(native, link)
    _apply_echo(native, link, remote)
    _apply_mount(link, remote, port)
    access = server.access.get(port) or server.access.get(None) or Access()
    if access.at is not None and not _apply_acl(native, link, access, network):
        message = "access control may block some topics of a bridge; momlint assumes that it allows them"
        help_ = "provide an `acl_file`, and set the bridge's `remote_username` and `remote_clientid`"
        _report_once(remote, access.at, message, help_ if remote.kind == "mosquitto" else NOT_MODELLED, is_filter=True)


def _check_stock_acl(native: BrokerBuilder, link: Route) -> None:
    for one in link.passes:
        if one.filter == "#" or one.filter.startswith("$SYS/"):
            message = f"EMQX's default ACL rejects a subscription to `{one.filter}`; momlint assumes that it is allowed"
            _report_once(native, one.at, message, "subscribe to a narrower filter, or check the ACL", is_filter=True)


def _apply_echo(native: BrokerBuilder, link: Route, remote: BrokerBuilder) -> None:
    echoes = server_of(remote).echoes
    if not link.outward or echoes is False or link.connection not in server_of(native).private:
        return
    if echoes:
        link.echoes = True
        return
    inward = [one for one in native.links if one.connection == link.connection and not one.outward]
    meet = may_overlap if native.unknown_topics else overlap
    if any(meet(published(sent), back.filter) for one in inward for back in one.passes for sent in link.passes):
        message = f"{remote.kind.upper()} may send this bridge's messages back to it, which is not modelled"
        help_ = "set `bridge_protocol_version mqttv50` on the bridge"
        if "rsmb" in (native.kind, remote.kind):  # RSMB has no MQTT 5.
            help_ = "use different topics in each direction"
        _report_once(native, link.at, message, help_)


def _apply_mount(link: Route, remote: BrokerBuilder, port: int | None) -> None:
    """Add the mount point to incoming topics and strip it from outgoing ones. A bug in 2.0.11 omits the stripping."""
    mounts, ports = server_of(remote).mounts, remote.brokers[0].ports
    mount = mounts.get(port) if port in ports else next(iter(mounts.values()), None)
    if mount is None:
        return
    if port not in ports or len(link.addresses) > 1:
        message = "momlint cannot determine whether a bridge uses this `mount_point`, so the bridge is not checked"
        _report_once(remote, mount.at, message, NOT_MODELLED)
        link.passes = []
    elif remote.is_unknown(mount.text, mount.at, "mount point"):
        link.passes = []
    elif link.outward:
        link.passes = [one._replace(add=mount.text + one.add) for one in link.passes]
    elif mount.text.endswith("/") or not any(one.filter.startswith(("+", "#")) for one in link.passes):
        link.passes = [
            one._replace(filter=mount.text + one.filter, strip=mount.text + one.strip) for one in link.passes
        ]
    else:
        message = "a bridge subscribes to a wildcard directly after this `mount_point`, which is not modelled"
        _report_once(remote, mount.at, message, "end the mount point with a slash")
        link.passes = []


def _apply_acl(native: BrokerBuilder, link: Route, access: Access, network: Linker) -> bool:
    """Restrict a link to the topics that the remote broker allows. Return whether the result is exact."""
    user = server_of(native).users.get(link.connection)
    least: list[Filter] | None = None
    if access.rules is not None and user is not None:
        client = user if access.user_is_client_id else server_of(native).client_ids.get(link.connection)
        action = "write" if link.outward else "read"
        bounds = [permissions(access.rules, user, client, action, widen=one) for one in (False, True)]
        if any(map(has_sample, link.passes)):
            return _allows_any_value(link, bounds[0], network)
        least, most = (restrict(link, one) for one in bounds)
        if least == link.passes:
            return True
        if most is not None and len(link.addresses) == 1:
            link.passes, link.unmodelled = most, "is restricted by the remote broker's ACL"
            if least == most:
                return True
    network.may_block(link, () if least is None or any(one.denied for one in least) else least)
    return False


def _allows_any_value(link: Route, rules: list[tuple[str, bool]], network: Linker) -> bool:
    """Return whether an ACL allows all of a link with unknown topics. If not, record that it may block the link."""
    remote = [published(one) if link.outward else one.filter for one in link.passes]
    wide = [filter_ for filter_, _ in rules if "+" not in filter_]
    if all(allowed for _, allowed in rules) and all(any(covers(rule, one) for rule in wide) for one in remote):
        return True
    network.may_block(link)
    return False


def _report_once(native: BrokerBuilder, at: At, message: str, help_: str, *, is_filter: bool = False) -> None:
    if not any(one.span == at.span and one.message == message for one in native.problems):
        native.incomplete(at, message, help_, is_filter=is_filter)

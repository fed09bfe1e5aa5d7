"""Guesses whether a host name in a RabbitMQ export is that of the exporting cluster."""

from __future__ import annotations

from collections.abc import Mapping

from momlint.base.hosts import is_loopback
from momlint.model.network.addresses import Address
from momlint.readers.products.rabbitmq.model import Rabbit, ShovelLink
from momlint.readers.products.rabbitmq.objects.declarations import Vhost


def is_own_host(server: Rabbit, address: Address) -> bool:
    """Guess whether an unresolved host is the public name of the cluster that a lone definitions file describes.

    The answer is yes in three cases:

    - The file has nothing but static shovels, and the host is their hub.
    - A shovel has this host at both ends, and the file declares both ends.
    - Every URI in the file has this host, and each link joins two of the file's virtual hosts.
    """
    if server.node is not None:
        return False
    if _hub(server) == (address.host, address.port):
        return True
    if any(_stays_inside(shovel, address, server.definitions.vhosts) for shovel in server.shovels):
        return True
    names = server.keys.keys()
    for federation in server.federations:
        upstream = federation.address
        if upstream is None or upstream.host != address.host or upstream.path not in names - {federation.vhost}:
            return False
    for shovel in server.shovels:
        for end, other_end in ((shovel.source, shovel.target), (shovel.target, shovel.source)):
            is_at_host = end.address is None or end.address.host == address.host
            if not is_at_host or end.vhost not in names - {other_end.vhost}:
                return False
    return True


def _hub(server: Rabbit) -> tuple[str, int | None] | None:
    """Return the first host and port that all shovels use, if the broker has no objects and no local shovel end.

    Such a broker routes nothing itself, so the paths of messages are the same whether or not it is that host.
    """
    if server.definitions.has_routing or not server.shovels:
        return None
    ends = [end.address for shovel in server.shovels for end in (shovel.source, shovel.target)]
    hosts = [
        (address.host, address.port)
        for address in ends
        if address and not address.unknown and not is_loopback(address.host)
    ]
    if len(hosts) < len(ends):
        return None
    pairs = [*zip(hosts[::2], hosts[1::2], strict=True)]
    return next((host for host in pairs[0] if all(host in pair for pair in pairs)), None)


def _stays_inside(shovel: ShovelLink, address: Address, vhosts: Mapping[str, Vhost]) -> bool:
    """Return whether both ends of a shovel are at `address`, and name objects that `vhosts` declare."""
    return all(
        end.address is not None
        and (end.address.host, end.address.port) == (address.host, address.port)
        and (vhost := vhosts.get(end.vhost)) is not None
        and end.name.text in (vhost.queues if end.what == "queue" else vhost.exchanges)
        for end in (shovel.source, shovel.target)
    )

"""Reports the RabbitMQ permissions that may block a federation link or shovel."""

from __future__ import annotations

from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.model import rabbit, upstream_vhost
from momlint.source.template_variables import unknown_names


def check_permissions(native: BrokerBuilder, network: Linker) -> None:
    """Report each link of `native` whose user may not read and write everything in the remote virtual host."""
    broker = rabbit(native)
    ends = [(one.link, one.address, upstream_vhost(one)) for one in broker.federations]
    ends += [(one.link, end.address, end.vhost) for one in broker.shovels for end in (one.source, one.target)]
    for link, address, vhost in ends:
        if address is None or (remote := network.file_at(native, address)) is None:
            continue
        login = broker.users[address.at]
        for (user, restricted), at in rabbit(remote).definitions.restrictions.items():
            if restricted == vhost and (user == login or unknown_names(f"{user} {login}")):
                message = "this permission may block a federation link or shovel; momlint assumes that it does not"
                help_ = "check that the link's user may use its exchanges, queues and routing keys"
                remote.incomplete(at, message, help_, is_filter=True)
                for part in native.links:  # One upstream can become several links.
                    if part.at == link.at:
                        network.may_block(part)

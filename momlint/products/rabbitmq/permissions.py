"""Reports the RabbitMQ permissions that may block a federation link or shovel."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.model import rabbit, upstream_vhost
from momlint.source.gaps import Effect
from momlint.source.template_variables import unknown_names


def check_permissions(broker: BrokerBuilder, linker: Linker) -> None:
    """Report each link of `broker` whose user may not read and write everything in the remote virtual host."""
    server = rabbit(broker)
    ends = [(link.route, link.address, upstream_vhost(link)) for link in server.federations]
    ends += [(link.route, end.address, end.vhost) for link in server.shovels for end in (link.source, link.target)]
    for route, address, vhost in ends:
        if address is None or (remote := linker.broker_at(broker, address)) is None:
            continue
        login = server.users[address.at]
        for (user, restricted), at in rabbit(remote).definitions.restrictions.items():
            if restricted == vhost and (user == login or unknown_names(f"{user} {login}")):
                message = phrase("link-permission")
                help_ = "check that the link's user may use its exchanges, queues and routing keys"
                remote.incomplete(at, message, help_, effect=Effect.FILTER)
                # One upstream can become several routes.
                broker.routes = [part.may_block() if part.at == route.at else part for part in broker.routes]

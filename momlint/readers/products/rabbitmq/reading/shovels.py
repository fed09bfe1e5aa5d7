"""Reads the source and destination of each RabbitMQ shovel."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import worst
from momlint.model.network.addresses import Address
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.model import DECLARE_LINKS, RabbitTerminus, ShovelLink, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import EXPORT, Shovel, Vhost
from momlint.readers.products.rabbitmq.objects.settings import assumption
from momlint.readers.products.rabbitmq.reading.definitions import queue_of, replication_of
from momlint.readers.products.rabbitmq.reading.durability import ack_durability, limits_durability, source_durability
from momlint.readers.products.rabbitmq.reading.guarantees import link_guarantees
from momlint.readers.products.rabbitmq.reading.uris import check_vhost_path, register_uris, user_of

#: RabbitMQ's AMQP 1.0 addresses, such as ``/queue/q``, ``/exchanges/x/key`` and ``/topic/key``.
_ADDRESS: Final = re.compile(r"/(queue|amq/queue|exchange|topic)s?/([^/]*)(?:/(.*))?")


def read_shovel(broker: BrokerBuilder, vhost: Vhost, shovel: Shovel) -> None:
    """Add the link for a shovel, or report why it has none."""
    value, server = shovel.value, rabbit(broker)
    for key in ("src-delete-after", "delete-after", "src-delete-after-duration"):
        limit = value.any_text(key)
        if key in value and (limit is None or limit.text != "never"):
            message = phrase("temporary-shovel", shovel=shovel.name)
            broker.incomplete(shovel.at, message, "remove it from the definitions once it has run")
            return
    source = _end(broker, shovel, "src", None)
    target = _end(broker, shovel, "dest", source)
    if source is None or target is None:
        return
    republishes = target.name is source.name
    has_dead_letters = any(_dead_letters(shovel, side) for side in ("src", "dest") if not shovel.declares)
    source = _completed(shovel, "src", source, has_dead_letters)
    target = _completed(shovel, "dest", target, has_dead_letters)
    route = shovel_route(broker, vhost, Token(shovel.name, value.uris("dest-uri")[0].at), source, target)._replace(
        durability=worst(
            source_durability(broker, source),
            ack_durability(broker, value.unchecked("ack-mode"), publishes_locally=target.address is None),
            limits_durability(value.child("src-queue-args"), "x-"),
        ),
        guarantees=link_guarantees(value.unchecked("ack-mode"), value.uris("src-uri"), value.uris("dest-uri")),
        unmodelled=f"consumes the queue `{source.name.text}`, which could fill up" if source.what == "queue" else "",
    )
    server.shovels.append(ShovelLink(source, target, route, republishes, shovel.name if shovel.declares else ""))
    broker.routes.append(route)


def shovel_route(
    broker: BrokerBuilder, vhost: Vhost, name: Token, source: RabbitTerminus, target: RabbitTerminus
) -> Route:
    """Return the route of a shovel that runs in a virtual host. Linking adds its filters."""
    server = rabbit(broker)
    return Route(
        server.unique_id(vhost.name, name.text),
        name.at,
        outward=True,
        filters=(),
        remote=End(addresses=target.addresses),
        local=End(key=server.keys[vhost.name], addresses=source.addresses),
        kind="shovel",
        unguarded=True,
    )


def _completed(shovel: Shovel, side: str, end: RabbitTerminus, has_dead_letters: bool) -> RabbitTerminus:
    """Return an end with its user and its declarations. The queue of a dynamic shovel matters only for dead letters."""
    value = shovel.value
    uris = tuple(value.uris(f"{side}-uri"))
    end = end._replace(user=user_of(uris), uris=uris)
    if (protocol := value.text(f"{side}-protocol")) and protocol.text == "local":
        end = end._replace(local_at=protocol.at)
    if shovel.declares:
        declared = shovel.declares[side].queues.get(end.name.text)
        return end._replace(declares=shovel.declares[side], replication=declared and declared.replication)
    if has_dead_letters and end.what == "queue" and not value.true(f"{side}-predeclared"):
        queue = queue_of(end.name, value.child(f"{side}-queue-args"), "")
        end = end._replace(declares=Vhost(end.vhost, end.name.at, queues={queue.name: queue}))
    if f"{side}-queue" not in value or value.string(f"{side}-predeclared") == "true":
        return end
    end = end._replace(predeclared=value.unchecked(f"{side}-predeclared"))
    return end._replace(declares_queue=True, replication=replication_of(value.unchecked_child(f"{side}-queue-args")))


def _dead_letters(shovel: Shovel, side: str) -> bool:
    """Return whether the arguments of a shovel's queue affect dead-lettering."""
    queue = queue_of(Token("", shovel.at), shovel.value.child(f"{side}-queue-args"), "")
    return queue.dead is not None or queue.expires


def _end(broker: BrokerBuilder, shovel: Shovel, side: str, source: RabbitTerminus | None) -> RabbitTerminus | None:
    """Return the ``src`` or ``dest`` end of a shovel. A destination without a name has the name of `source`."""
    value = shovel.value
    uris = value.uris(f"{side}-uri")
    if not uris:
        _refuse(broker, shovel, phrase("no-shovel-uri", side=side), f'add `"{side}-uri": "amqp://<host>"`')
        return None
    first = register_uris(broker, uris)
    keys = ("protocol", "address", "queue", "exchange", "exchange-key")
    if first is None or any(value.is_unknown(f"{side}-{key}") for key in keys):
        return None
    address, vhost = first if first.host else None, first.path or "/"
    protocol = value.text(f"{side}-protocol")
    if protocol is not None and protocol.text == "amqp10":
        return _amqp10_end(broker, shovel, side, address, vhost)
    if protocol is not None and protocol.text not in ("amqp091", "local"):
        broker.incomplete(protocol.at, phrase("shovel-protocol", protocol=protocol.text), DECLARE_LINKS)
        return None
    check_vhost_path(broker, first)
    definitions = rabbit(broker).definitions
    # A newer broker can import an old export.
    is_old = definitions.version.source != EXPORT and not definitions.version.at_least(4, 2)
    if protocol is not None and protocol.text == "local" and is_old:
        message = phrase("local-shovel-too-new", assumption=assumption(definitions))
        broker.report("MOM813", protocol.at, message, "write `amqp091`")
        return None
    queue, exchange = value.text(f"{side}-queue"), value.any_text(f"{side}-exchange")
    routing_key = value.any_text(f"{side}-exchange-key")
    if queue is not None and exchange is not None and exchange.text:
        _refuse(broker, shovel, phrase("queue-and-exchange", side=side), "remove one of them")
    elif queue is not None:
        return RabbitTerminus("queue", queue, None, address, vhost)
    elif exchange is not None and exchange.text:
        return RabbitTerminus("exchange", exchange, routing_key, address, vhost)
    elif side == "src":
        _refuse(broker, shovel, phrase("no-shovel-source"), "add `src-queue` or `src-exchange`")
    elif exchange is not None and routing_key is not None:
        return RabbitTerminus("queue", routing_key, None, address, vhost)  # The default exchange routes by queue name.
    elif exchange is None and source is not None:
        return RabbitTerminus(source.what, source.name, routing_key, address, vhost)
    elif source is not None:
        message = phrase("shovel-without-destination", shovel=shovel.name)
        broker.incomplete(shovel.at, message, DECLARE_LINKS)
    return None


def _amqp10_end(
    broker: BrokerBuilder, shovel: Shovel, side: str, address: Address | None, vhost: str
) -> RabbitTerminus | None:
    """Return an end that uses an AMQP 1.0 address. A bare name is a queue."""
    token = shovel.value.text(f"{side}-address")
    if token is None:
        _refuse(broker, shovel, phrase("no-shovel-address", side=side), f'add `"{side}-address": "<queue>"`')
        return None
    match = _ADDRESS.fullmatch(token.text)
    kind, name, key = (unquote(part or "") for part in match.groups()) if match else ("queue", token.text, "")
    end = RabbitTerminus("queue", Token(name, token.at), None, address, vhost, protocol="amqp10", written=token.text)
    if kind.endswith("queue"):
        return end
    if kind == "topic":
        name, key = "amq.topic", name
    if not key and side == "dest":
        message = phrase("destination-without-key", shovel=shovel.name)
        broker.incomplete(token.at, message, "if all messages use one key, write `/exchange/<name>/<key>`")
        return None
    return end._replace(what="exchange", name=Token(name, token.at), key=Token(key, token.at) if key else None)


def _refuse(broker: BrokerBuilder, shovel: Shovel, fault: str, help_: str) -> None:
    broker.report("MOM813", shovel.at, phrase("shovel-refused", shovel=shovel.name, fault=fault), help_)

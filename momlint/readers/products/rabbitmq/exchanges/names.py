"""Translates between the destination names that clients use and RabbitMQ's queues and exchanges."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import quote, unquote

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.peers import AttachmentRequest, Unattached
from momlint.model.network.topics import Words, normal, quoted
from momlint.readers.products.rabbitmq.model import RabbitTerminus, What

#: The AMQP 1.0 addresses that RabbitMQ 4.0 added. They also name the destinations of AMQP 0-9-1 clients.
V2_ADDRESS: Final = re.compile(r"/queues/(?P<queue>.+)|/exchanges/(?P<exchange>[^/]*)(?:/(?P<key>.*))?")
#: The original AMQP 1.0 addresses. Their only escape is ``%2F``.
_V1_ADDRESS: Final = re.compile(
    r"(?:/queue/|/amq/queue/)?(?P<queue>[^/]+)|/exchange/(?P<exchange>[^/]+)(?:/(?P<key>[^/]*))?|/topic/(?P<topic>[^/]+)"
)


def is_direct_reply(queue: str) -> bool:
    """Return whether a name stands for the channel of a requester. It is no queue, so no policy applies to it."""
    return f"{queue}.".startswith("amq.rabbitmq.reply-to.")


def name_of(end: RabbitTerminus) -> str:
    """Return the name under which a shovel's end attaches."""
    if end.protocol == "amqp10":
        return end.written
    parts = (end.name, end.key) if end.key and end.what == "exchange" else (end.name,)
    return "/".join((f"/{end.what}s", *(quote(part.text, safe="*#") for part in parts)))


def terminus_of(request: AttachmentRequest, vhost: str, mqtt_exchange: str, at: At) -> RabbitTerminus | Unattached:
    """Return the queue or exchange that a client uses. A producer's exchange always has a routing key."""

    def terminus(what: What, name: str, key: str | None = None) -> RabbitTerminus:
        return RabbitTerminus(what, Token(name, at), None if key is None else Token(key, at), None, vhost)

    name, is_amqp10 = request.name, request.protocol == "amqp10"
    if request.protocol == "mqtt":
        if "." in name or name.startswith("$share/"):
            return Unattached(phrase("mqtt-topic-not-modelled", name=name))
        return terminus(
            "exchange", mqtt_exchange, ".".join(mqtt_words(name)) if request.consumes else name.replace("/", ".")
        )
    if match := V2_ADDRESS.fullmatch(name):
        queue, exchange, key = (part and unquote(part) for part in match.groups())
        if is_amqp10 and not queue:
            # Only producers can use an exchange, and the default exchange has no address.
            if request.consumes or exchange in ("", "amq.default") or name.count("/") > 3:
                return Unattached(phrase("address-refused", name=name))
            key = key or ""
        elif exchange == "" and key and not request.consumes:
            queue = key  # The default exchange routes by queue name.
    elif is_amqp10 and (match := _V1_ADDRESS.fullmatch(name)):
        queue, exchange, key, topic = (part and part.replace("%2F", "/") for part in match.groups())
        exchange, key = ("amq.topic", topic) if topic else (exchange, key)
        # Without a key, a consumer binds with the empty key, and a message is routed by its subject.
        key = key or ("" if request.consumes else None)
    else:
        return Unattached(phrase("address-unknown", name=name))
    if queue:
        return terminus("queue", queue)
    if not exchange:
        return Unattached(phrase("default-exchange-binding"))
    if key is None and not request.consumes:
        return Unattached(phrase("key-depends-on-message", exchange=exchange))
    return terminus("exchange", exchange, key)


def mqtt_words(filter_: str) -> Words:
    """Convert an MQTT filter to the binding key that the MQTT plugin uses. It matches at least one word."""
    if filter_ == "#":
        return ("*", "#")
    *levels, last = filter_.split("/")
    words = ["*" if level == "+" else quoted(level) for level in levels]
    return normal([*words, {"+": "*", "#": "#"}.get(last) or quoted(last)])

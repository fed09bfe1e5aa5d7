"""Names RabbitMQ messages as topics, and writes sets of routing keys as link filters.

A message that is published to the exchange ``orders`` with the key ``eu.paid`` has the topic ``orders.eu.paid``. The
part before the routing key is the label.

`name_of` and `terminus_of` translate between the destination names that clients use and RabbitMQ's queues and
exchanges.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final
from urllib.parse import quote, unquote

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Filter
from momlint.model.network.peers import AttachmentRequest, Unattached
from momlint.model.network.topics import EVERYTHING, Covering, Words, normal, quoted
from momlint.readers.products.rabbitmq.exchanges.routing import Entry, KeyFlow, takes
from momlint.readers.products.rabbitmq.model import RabbitTerminus, What
from momlint.readers.products.rabbitmq.objects.declarations import BUILT_IN

#: Starts the label of a queue.
_DEFAULT_EXCHANGE: Final = "amq.default."

#: The AMQP 1.0 addresses that RabbitMQ 4.0 added. They also name the destinations of AMQP 0-9-1 clients.
V2_ADDRESS: Final = re.compile(r"/queues/(?P<queue>.+)|/exchanges/(?P<exchange>[^/]*)(?:/(?P<key>.*))?")
#: The original AMQP 1.0 addresses. Their only escape is ``%2F``.
_V1_ADDRESS: Final = re.compile(
    r"(?:/queue/|/amq/queue/)?(?P<queue>[^/]+)|/exchange/(?P<exchange>[^/]+)(?:/(?P<key>[^/]*))?|/topic/(?P<topic>[^/]+)"
)


class Labels:
    """Maps publishing targets to topic prefixes: the exchange name, or ``amq.default.<queue>`` for a queue.

    Dots in a name become slashes if another name would otherwise be a prefix of it.
    """

    def __init__(self, exchanges: Iterable[str], queues: Iterable[str]) -> None:
        self._exchanges = _PrefixFree(set(exchanges) | set(BUILT_IN))
        self._queues = _PrefixFree(set(queues))

    def of(self, entry: Entry) -> str:
        """Return the topic prefix of a publishing target, without a trailing dot."""
        kind, name, key = entry
        if kind == "queue":
            return _DEFAULT_EXCHANGE + self._queues.write(name)
        label = self._exchanges.write(name)
        return label if key is None else f"{label}={_escaped(key, '/')}"


def _escaped(name: str, separator: str) -> str:
    return separator.join(quoted(word) or "%" for word in name.split("."))


class _PrefixFree:
    """Escapes names so that none is a dotted prefix of another."""

    def __init__(self, names: set[str]) -> None:
        # RabbitMQ reserves the prefix `amq.`.
        names = names - {"amq"}
        dotted = {".".join(name.split(".")[:end]) for name in names for end in range(1, name.count(".") + 1)}
        self._ambiguous = names & dotted
        self._written = {"amq": "amq%"}

    def write(self, name: str) -> str:
        if name not in self._written:
            parts = name.split(".")
            begins_like_another = any(".".join(parts[:end]) in self._ambiguous for end in range(1, len(parts)))
            is_default = name == "amq.default" or name.startswith("amq.default.")
            self._written[name] = _escaped(name, "/" if begins_like_another or is_default else ".")
        return self._written[name]


def passes(label: str, flows: Sequence[tuple[KeyFlow, str]], at: At) -> Iterator[Filter]:
    """Yield the link filters for the messages under the prefix `label`. The first matching filter applies.

    Each flow comes with the prefix that its messages get at the other end of the link.
    """
    covering = Covering()
    excluded = [flow.without for flow, _ in flows if flow.without]
    for flow, target in sorted(flows, key=lambda pair: bool(pair[0].without)):
        # Flows with exclusions come last. Before the first of them, deny the keys that they all exclude.
        if flow.without and excluded:
            without, excluded = sorted(frozenset.intersection(*excluded)), []
            denied = [words for words in without if not covering.covers(words)]
            yield from (Filter(topic_filter(label, words), "", "", at, denied=True) for words in denied)
            for words in denied:
                covering.add(words)
        if covering.add(flow.pattern):
            yield _pass(label, flow.pattern, target, at)


def short_passes(
    label: str, flows: Sequence[tuple[KeyFlow, str]], required: Collection[str], at: At
) -> Iterator[Filter]:
    """Yield the filter for a required topic without a routing key. `passes` needs a key to give a message a new prefix.

    That topic is ``amq.default.QUEUE``, whose key is the queue's name, or the empty key that ``EXCHANGE.#`` includes.
    """
    if label.startswith(_DEFAULT_EXCHANGE):
        if flows and label in required and flows[0][1] != label:
            yield Filter(label, _DEFAULT_EXCHANGE, f"{flows[0][1]}.", at)
    elif f"{label}.#" in required:
        targets = [target for flow, target in flows if flow.pattern == EVERYTHING and takes(flow, "")]
        if targets and targets[0] != label:
            yield _pass(label, (), targets[0], at)


def topic_filter(label: str, words: Words) -> str:
    """Return the topic filter for a routing key pattern under a prefix."""
    return ".".join((label, *words))


def _pass(label: str, words: Words, target: str, at: At) -> Filter:
    """Return a link filter that forwards a routing key pattern and replaces the prefix `label` with `target`."""
    if label == target:
        return Filter(topic_filter(label, words), "", "", at)
    if not words:
        return Filter(label, "", f"{target}.", at)
    # The key needs at least one word, or the prefix with its dot would not match.
    pattern = ("*", "#") if words == EVERYTHING else words
    return Filter(topic_filter(label, pattern), f"{label}.", f"{target}.", at)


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

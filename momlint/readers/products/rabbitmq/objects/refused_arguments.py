"""Reports the types, queue arguments and operator policy keys that RabbitMQ refuses (MOM813). Confirmed on 4.2.5."""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.objects.declarations import EXPORT
from momlint.readers.products.rabbitmq.objects.settings import refuse
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.placeholders import unknown_names

_EXCHANGE_TYPES: Final = ("direct", "fanout", "headers", "topic")
#: The built-in types, those of commercial editions, the names of modules, and what some exports write for the default.
_QUEUE_TYPE: Final = re.compile(r"classic|quorum|stream|delayed|jms|rabbit_\w+|undefined|")
#: The queue types that support each argument. The other types refuse it. An argument that no type knows is ignored.
_SUPPORTED_BY: Final = {
    **dict.fromkeys(
        (
            "x-expires", "x-message-ttl", "x-dead-letter-exchange", "x-dead-letter-routing-key", "x-max-length",
            "x-overflow", "x-single-active-consumer",
        ),
        ("classic", "quorum"),
    ),
    **dict.fromkeys(("x-max-priority", "x-queue-mode", "x-queue-version", "x-queue-master-locator"), ("classic",)),
    **dict.fromkeys(
        (
            "x-dead-letter-strategy", "x-max-in-memory-length", "x-max-in-memory-bytes", "x-quorum-initial-group-size",
            "x-delivery-limit",
        ),
        ("quorum",),
    ),
    **dict.fromkeys(("x-max-age", "x-stream-max-segment-size-bytes", "x-initial-cluster-size"), ("stream",)),
}  # fmt: skip
#: The beginnings of the policy keys that an operator policy cannot have.
_ONLY_IN_POLICIES: Final = (
    "alternate-exchange", "dead-letter-", "federation-upstream", "queue-mode", "queue-leader-locator",
    "queue-master-locator", "max-age", "stream-", "initial-cluster-size",
)  # fmt: skip


def check_queue_arguments(arguments: JsonObject, queue_type: str, version: Version) -> None:
    """Report the first argument that makes a declaration fail. `queue_type` is empty if it is unknown."""
    broker = arguments.document.broker
    if "x-dead-letter-routing-key" in arguments and "x-dead-letter-exchange" not in arguments:
        at = arguments.key("x-dead-letter-routing-key").at
        refuse(broker, at, phrase("dead-letter-key-alone"), "add `x-dead-letter-exchange`, or set both in a policy")
    elif arguments.string("x-expires") == "0":
        refuse(broker, arguments.key("x-expires").at, phrase("zero-expires"), "remove it to keep the queue")
    elif arguments.string("x-queue-version") == "1" and version.numbers >= (4, 3) and version.source != EXPORT:
        # The release notes also list `x-queue-mode`, but the source of 4.3.0 and 4.3.5 accepts it.
        refuse(broker, arguments.key("x-queue-version").at, phrase("removed-queue-version"), "remove the argument")
    elif (stated := arguments.unchecked("x-queue-type")) and _is_unknown_type(stated.text):
        message = phrase("unknown-type", kind="queue", name=stated.text[:80])
        refuse(broker, stated.at, message, "write `classic`, `quorum` or `stream`")
    elif queue_type in ("classic", "quorum", "stream") and _is_confirmed(version):
        for name in arguments.table:
            if queue_type not in _SUPPORTED_BY.get(name, (queue_type,)):
                message = phrase("argument-of-other-type", kind=queue_type, name=name)
                refuse(broker, arguments.key(name).at, message, "remove the argument, or change `x-queue-type`")
                return


def check_exchange_type(broker: BrokerBuilder, kind: Token) -> None:
    """Report an exchange type that is not built in. The types of plugins start with ``x-``."""
    if kind.text not in _EXCHANGE_TYPES and not kind.text.startswith("x-") and not unknown_names(kind.text):
        message = phrase("unknown-type", kind="exchange", name=kind.text[:80])
        refuse(broker, kind.at, message, "write `direct`, `fanout`, `headers` or `topic`")


def check_operator_policy(definition: JsonObject) -> None:
    """Report the first key that only an ordinary policy can have."""
    if key := next((key for key in definition.table if key.startswith(_ONLY_IN_POLICIES)), None):
        message = phrase("key-of-ordinary-policy", key=key)
        refuse(definition.document.broker, definition.key(key).at, message, "move the key to an ordinary policy")


def _is_unknown_type(name: str) -> bool:
    return not (_QUEUE_TYPE.fullmatch(name) or unknown_names(name))


def _is_confirmed(version: Version) -> bool:
    """Return whether the table of arguments holds for a release. Other releases support other arguments."""
    return version.at_least(4) and version.numbers[:2] <= (4, 2)

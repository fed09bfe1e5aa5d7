"""Reports the keys and headers of RabbitMQ bindings that have no effect (MOM805, MOM806)."""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.phrasing import listed, phrase
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.placeholders import unknown_names
from momlint.source.values import Table


def check_bindings(broker: BrokerBuilder, vhost: Vhost, client_keys: Collection[str]) -> None:
    """Check the keys in the bindings of a virtual host. Clients publish with `client_keys`."""
    # Dead-lettering and shovels can publish with a key that only looks like a pattern.
    published_keys = {queue.dead_key.text for queue in vhost.queues.values() if queue.dead_key}
    published_keys.update(shovel.value.string("dest-exchange-key") for shovel in vhost.shovels)
    published_keys.update(client_keys)
    for binding in vhost.bindings:
        source = vhost.exchanges.get(binding.source.text)
        if source is None or source.assumed:
            continue
        if source.kind == "topic":
            _check_topic_key(broker, binding.key)
        elif source.kind == "headers" and (header := binding.ignored_header):
            message = phrase("ignored-header", header=header.text[:80])
            help_ = "set `x-match` to `all-with-x` or `any-with-x`, which need RabbitMQ 3.10"
            broker.report("MOM805", header.at, message, help_, label="never used")
        # A federated exchange passes its binding keys to the upstream, which may be a topic exchange.
        elif source.kind == "direct" and binding.key.text not in published_keys and not vhost.is_federated(source.name):
            check_direct_key(broker, binding.key, source.name)


def ignored_header(binding: JsonObject) -> Token | None:
    """Return the first argument that starts with ``x-``, unless ``x-match`` includes such headers."""
    arguments = binding.child("arguments") if isinstance(binding.table.get("arguments"), Table) else None
    if arguments is None or arguments.string("x-match") not in ("", "all", "any"):
        return None
    control_arguments = ("x-match", "x-bound-from")  # Federation adds the second.
    for key in arguments.table:
        if key.startswith("x-") and key not in control_arguments:
            return arguments.key(key)
    return None


def check_direct_key(broker: BrokerBuilder, key: Token, exchange: str) -> None:
    """Report a wildcard in a key that binds to a direct exchange."""
    if not {"*", "#"}.isdisjoint(key.text.split(".")) and not unknown_names(key.text):
        message = phrase("literal-key", exchange=exchange, key=key.text)
        _report_literal(broker, key, message, "bind each routing key separately, or use a topic exchange")


def _check_topic_key(broker: BrokerBuilder, key: Token) -> None:
    """Report a binding key that uses MQTT or NATS wildcards."""
    signs = [sign for sign in ("+", ">") if sign in key.text.split(".")]
    if signs:
        message = phrase(
            "ordinary-character", signs=listed(signs), key=key.text, verb="is" if len(signs) == 1 else "are"
        )
        _report_literal(broker, key, message, "write `*` for one word and `#` for any number")
    elif "/" in key.text and {"+", "#", "*"}.intersection(key.text.split("/")):
        _report_literal(
            broker,
            key,
            phrase("slash-in-key", key=key.text),
            "separate words with dots; `*` matches one word and `#` matches any number",
        )


def _report_literal(broker: BrokerBuilder, key: Token, message: str, help_: str) -> None:
    broker.report("MOM806", key.at, message, help_, label="matched literally", about={"filter": key.text})

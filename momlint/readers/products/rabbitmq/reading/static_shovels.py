"""Reads the static shovels of an Erlang configuration file, in the current format and in the one before 3.7."""

from __future__ import annotations

import zlib
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import worst
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq import has_static_shovels
from momlint.readers.products.rabbitmq.objects.declarations import (
    DeclaredBinding,
    DeclaredExchange,
    Limits,
    RabbitDefinitions,
    Shovel,
    Vhost,
)
from momlint.readers.products.rabbitmq.objects.settings import SettingChecks
from momlint.readers.products.rabbitmq.reading.definitions import assume_bound_exchanges, queue_of, replication_of
from momlint.readers.products.rabbitmq.reading.durability import declared_durability
from momlint.readers.products.rabbitmq.syntax.erlang_syntax import parse_term, properties, tagged
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonInput, JsonObject
from momlint.readers.products.text import read_text
from momlint.source.files import File
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of


def read_static_shovels(
    broker: BrokerBuilder, file: File, context: ReaderContext, definitions: RabbitDefinitions
) -> None:
    """Add the shovels in `file` to `definitions`, in the form of dynamic shovels."""
    text = read_text(file.data, file.name, latin1=True)[0]
    if not has_static_shovels(text.text.encode()):
        return
    whole = Scalar(text.text, PackagingFile(file.name, text, folder_of(file.name)), 0, len(text.text))
    document = JsonInput(broker, context.variables)
    document.at(whole)
    try:
        plugin = properties(properties(parse_term(whole)).get("rabbitmq_shovel"))
        if "shovels" not in plugin:
            raise Invalid(whole._replace(end=0), phrase("misplaced-shovels"))
    except Invalid as error:
        broker.problems.append(replace(error.problem, help="correct the file; its static shovels are not checked"))
        definitions.partial = True
        return
    document.is_unknown(document.token(plugin["shovels"]), "shovels")
    checks = SettingChecks(broker, definitions)
    for name, term in tagged(plugin["shovels"]):
        if not document.is_unknown(document.token(term or name), "shovels"):
            definitions.static_shovels.append(_shovel(name, properties(term), document, checks))
    definitions.partial |= document.partial


def declare_at(vhost: Vhost, declared: Vhost, *, is_local: bool) -> None:
    """Add a shovel's declarations to a virtual host. On another broker, they get the virtual host's location."""

    def moved(token: Token) -> Token:
        return token if is_local else Token(token.text, vhost.at)

    for name, exchange in declared.exchanges.items():
        if name not in vhost.exchanges or vhost.exchanges[name].assumed:
            alternate = exchange.alternate and moved(exchange.alternate)
            vhost.exchanges[name] = replace(exchange, at=exchange.at if is_local else vhost.at, alternate=alternate)
    for name, queue in declared.queues.items():
        dead, key = (token and moved(token) for token in (queue.dead, queue.dead_key))
        limits, at = Limits(*(token and moved(token) for token in queue.limits)), queue.at if is_local else vhost.at
        replication = queue.replication if is_local else None
        vhost.queues.setdefault(
            name, queue._replace(at=at, dead=dead, dead_key=key, limits=limits, replication=replication)
        )
    for binding in declared.bindings:
        key = moved(binding.key)
        vhost.bindings.append(
            DeclaredBinding(moved(binding.source), moved(binding.destination), binding.to_exchange, key, key.at)
        )
    assume_bound_exchanges(vhost)


def _shovel(name: Scalar, settings: Table, document: JsonInput, checks: SettingChecks) -> Shovel:
    """Convert the settings of a static shovel to the keys of a dynamic one, such as ``src-uri``."""
    source, target = (properties(settings.get(key) or settings.get(f"{key}s")) for key in ("source", "destination"))
    for table in (settings, source, target):
        checks.keys(JsonObject(table, document, name), "static shovels")
    declared = _Declarations(name, source, document), _Declarations(name, target, document)
    # The old format has these settings at the top level.
    consume, publish = (source, target) if "source" in settings else (settings, settings)
    fields, queue = properties(publish.get("publish_fields")), consume.get("queue")
    if isinstance(queue, Scalar) and not queue.value:
        queue = queue.with_value(declared[0].last_queue)
    entries = {
        "src-queue": queue,
        "src-address": source.get("source_address"),
        "src-delete-after": consume.get("delete_after") or consume.get("delete_after_duration"),
        "dest-address": target.get("target_address"),
        "dest-exchange": fields.get("exchange") or target.get("dest_exchange"),
        "dest-exchange-key": fields.get("routing_key") or target.get("dest_routing_key"),
    }
    if isinstance(mode := settings.get("ack_mode"), Scalar):
        entries["ack-mode"] = mode.with_value(mode.value.replace("_", "-"))
    for side, end in (("src", source), ("dest", target)):
        entries[f"{side}-uri"] = _uris(end.get("uris") or end.get("brokers") or end.get("broker"))
        entries[f"{side}-protocol"] = end.get("protocol")
    value = Table()
    for key, entry in entries.items():
        value.put(name.with_value(key), entry)
    declares = {"src": declared[0].vhost, "dest": declared[1].vhost}
    return Shovel(name.value, JsonObject(value, document, name), document.at(name), declares)


def _uris(term: Value) -> Value:
    """Return a list of URIs in which ``{encrypted, ...}`` is unknown."""
    for tag, _ in (*tagged([term]), *tagged(term)):
        if tag.value == "encrypted":
            return tag.with_value("${ENCRYPTED_URI}")
    return term


def _flags(fields: Table, method: Scalar) -> Table:
    """Return the flags of a ``queue.declare``. A bare atom is true, and an absent flag is false."""
    flags = Table()
    for key in ("durable", "auto_delete", "exclusive"):
        at = fields.at.get(key, method)
        flags.put(at.with_value(key), fields.get(key) or at.with_value("true" if key in fields else "false"))
    return flags


def _words(term: Value) -> list[str]:
    if isinstance(term, list):
        return [word for item in term for word in _words(item)]
    return [term.value] if isinstance(term, Scalar) else []


class _Declarations:
    """The objects that a shovel declares at one end. An empty queue name means the `last_queue` that was declared."""

    def __init__(self, shovel: Scalar, end: Table, document: JsonInput) -> None:
        self.vhost = Vhost("", document.at(shovel))
        self.last_queue = ""
        digest = zlib.crc32(" ".join(_words(end.get("declarations"))).encode())
        for method, term in tagged(end.get("declarations")):
            fields = JsonObject(properties(term), document, method)
            arguments = JsonObject(properties(fields.table.get("arguments")), document, method)
            if method.value == "queue.declare":
                # The broker generates a name, so the bindings of two shovels must not end up on one queue.
                name = fields.text("queue") or Token(f"amq.gen-{shovel.value}-{digest:08x}", fields.at)
                self.last_queue = name.text
                queue = queue_of(name, arguments, "")
                flags = JsonObject(_flags(fields.table, method), document, method)
                self.vhost.queues[name.text] = queue._replace(
                    durability=worst(queue.durability, declared_durability(flags, queue)),
                    replication=replication_of(arguments, flags=flags),
                    is_exclusive=flags.string("exclusive") != "false",
                )
            elif method.value == "exchange.declare":
                self._exchange(fields, arguments)
            elif method.value in ("queue.bind", "exchange.bind"):
                self._binding(fields, to_exchange=method.value == "exchange.bind")
            elif method.value not in ("queue.purge", "basic.qos"):
                message = phrase("shovel-declaration", method=method.value[:80])
                document.broker.incomplete(fields.at, message, "review its effect on routing")

    def _exchange(self, fields: JsonObject, arguments: JsonObject) -> None:
        name, kind = fields.text("exchange"), fields.text("type")
        if name and "passive" not in fields.table:
            self.vhost.exchanges[name.text] = DeclaredExchange(
                name.text, kind.text if kind else "direct", name.at, alternate=arguments.text("alternate-exchange")
            )

    def _binding(self, fields: JsonObject, *, to_exchange: bool) -> None:
        source = fields.text("source" if to_exchange else "exchange")
        target = fields.text("destination" if to_exchange else "queue") or Token(self.last_queue, fields.at)
        key = fields.text("routing_key") or Token("", fields.at)
        if source and not fields.is_unknown("routing_key"):
            self.vhost.bindings.append(DeclaredBinding(source, target, to_exchange, key, key.at))

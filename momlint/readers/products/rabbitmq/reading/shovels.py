"""Reads the source and destination of each RabbitMQ shovel, dynamic or static.

A static shovel is in an Erlang configuration file, in the current format or in the one before 3.7.
"""

from __future__ import annotations

import re
import zlib
from dataclasses import replace
from typing import Final
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import worst
from momlint.model.network.addresses import Address
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq import has_static_shovels
from momlint.readers.products.rabbitmq.model import DECLARE_LINKS, RabbitTerminus, ShovelLink, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import (
    EXPORT,
    DeclaredBinding,
    DeclaredExchange,
    Limits,
    RabbitDefinitions,
    Shovel,
    Vhost,
)
from momlint.readers.products.rabbitmq.objects.settings import SettingChecks, assumption
from momlint.readers.products.rabbitmq.reading.connections import check_vhost_path, register_uris, user_of
from momlint.readers.products.rabbitmq.reading.definitions import assume_bound_exchanges, queue_of, replication_of
from momlint.readers.products.rabbitmq.reading.durability import (
    ack_durability,
    declared_durability,
    limits_durability,
    link_guarantees,
    source_durability,
)
from momlint.readers.products.rabbitmq.syntax.erlang_syntax import parse_term, properties, tagged
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonInput, JsonObject
from momlint.readers.products.text import read_text
from momlint.source.files import File
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of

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

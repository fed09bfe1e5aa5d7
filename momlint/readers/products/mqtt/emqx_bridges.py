"""Converts the MQTT bridges, connectors and rules of EMQX and NanoMQ to routes.

Each route gets its connection and login, its guarantees and its durability. Bridges to other systems, such as
databases, are not routes.

NanoMQ's HOCON parser ignores some bridge settings, and cannot use others. Both depend on the version. A file without a
stated version may be for any release that understands it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings.verdict import Condition
from momlint.model.facts.backlogs import KEPT, UNSTATED, Durability, worst
from momlint.model.facts.links import ALWAYS_ON, PERSISTENCE, TLS
from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView
from momlint.model.network.durability import lost_by
from momlint.model.network.hop_facts import Connection, Prerequisite
from momlint.model.network.locations import At, Token
from momlint.model.network.model import ClientId, End, Filter, Route
from momlint.model.network.users import UNKNOWN_CREDENTIALS
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.connections import MQTT, WEBSOCKETS, logins_of
from momlint.readers.products.mqtt.emqx_loop_prevention import ConnectorSession, prevent_echoes, record_flag
from momlint.readers.products.mqtt.emqx_rules import RuleReader, parse_sql, republishing, with_direct_dispatch
from momlint.readers.products.mqtt.hocon_syntax import (
    entry_at,
    is_off,
    is_set,
    last_entries,
    map_of,
    named_entry,
    text_of,
    value_of,
)
from momlint.readers.products.mqtt.server import server_of
from momlint.readers.products.mqtt.sessions import clean_session, qos_durability
from momlint.readers.products.settings import (
    MAX_UNKNOWN,
    peer_address,
    refuse,
    report_unknown_setting,
)
from momlint.readers.products.support import support_of
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

_EGRESS_TOPIC: Final = ("egress", "remote", "topic")

_SWITCH: Final = {"true": True, "on": True, "false": False, "off": False}
_NANOMQ_TLS: Final = {"mqtt-tcp": False, "tls+mqtt-tcp": True}

_KEYS = ("local_topic", "remote_topic")


def read_bridges(broker: BrokerBuilder, root: Map, context: ReaderContext, *, flat: bool) -> None:
    """Add the routes that a parsed configuration declares. `flat` is true if it has the older format."""
    _Reader(broker, root, context, flat=flat).run()


def _remote_topic(bridge: Map) -> ConfigEntry | None:
    """Return the topic to which an EMQX bridge publishes. The first releases of 5 have a `direction` and no block."""
    if value_of(bridge.get("direction")).lower() == "egress":
        return bridge.get("remote_topic")
    return entry_at(bridge, *_EGRESS_TOPIC)


class _Reader(RuleReader):
    """Reads each form of link: bridges, the actions and sources of connectors, and NanoMQ's ``repub`` rules.

    A bridge is `guarded` if it uses the No Local option of MQTT 5, which stops the remote broker's echo.
    """

    def __init__(self, broker: BrokerBuilder, root: Map, context: ReaderContext, *, flat: bool) -> None:
        super().__init__(broker, root, context)
        self.flat = flat
        self.is_nanomq_hocon = broker.kind == "nanomq" and not flat
        self.unknown: set[str] = set()
        self.connections: dict[Address, Connection] = {}
        self.sessions: dict[str, ConnectorSession] = {}
        #: The first NanoMQ rule with each client id.
        self.rule_clients: dict[str, str] = {}

    def run(self) -> None:
        """Add the routes of all bridges, actions, sources and rules, and the connections that those routes use."""
        for section in ("bridges", "bridge"):
            bridges = self.block(self.root, section, "mqtt")
            if bridges and self.broker.kind == "nanomq" and text_of(bridges.get("address")):
                self.bridge("mqtt", bridges.entries[0], bridges)  # Early releases have one bridge without a name.
                continue
            for entry in last_entries(bridges):
                is_cache = self.broker.kind == "nanomq" and entry.key == "cache"
                if not is_cache and (block := self.as_map(entry)) is not None:
                    self.bridge(entry.key, entry, block)
        for section in ("actions", "sources"):
            for entry in last_entries(self.block(self.root, section, "mqtt")):
                if (block := self.as_map(entry)) is not None and self.check_options(block):
                    self.channel(section, entry, block)
        repub = self.block(map_of(self.root.get("rules")), "repub")
        for number, rule in enumerate(self.entries_of(entry_at(repub, "rules")), 1):
            self.repub(f"repub.{number}", rule)
        self.broker.routes += with_direct_dispatch([*self.local_routes()], self.direct)
        self.check_rules()
        prevent_echoes(self.broker, self.sessions, self.direct, widen=self.context.widen)
        for connector, channels in self.sessions.values():
            one_client = value_of(connector.get("pool_size")) == "1"
            record_flag(self.broker, connector, [*channels], self.context.version, one_client=one_client)
        self.broker.routes[:] = [route for route in self.broker.routes if route.filters]
        used = {address for route in self.broker.routes for address in route.addresses()}
        self.broker.connections += [connection for address, connection in self.connections.items() if address in used]

    def check_options(self, block: Map) -> bool:
        """Report a bridge's unknown and unmodelled options. Return whether it starts with the broker."""
        support = support_of(self.broker.kind)
        for option in block.entries:
            if (
                not support.find("bridge", option.key.lower())
                and option.key not in self.unknown
                and len(self.unknown) < MAX_UNKNOWN
            ):
                self.unknown.add(option.key)
                report_unknown_setting(self.broker, option.key_at, option.key, " of a bridge")
        if self.is_nanomq_hocon and ignores_enable(self.context.version):
            if (switch := block.get("enable")) and is_off(switch):
                message, help_ = phrase("enable-ignored"), "remove the bridge, or upgrade NanoMQ"
                self.broker.report("MOM805", switch.at, message, help_, label="never used")
        # In EMQX, `bridge_mode` is only a protocol flag.
        elif not self.is_enabled(block, "bridge_mode" if self.flat and self.broker.kind == "nanomq" else "enable"):
            return False
        start = text_of(block.get("start_type"))
        if start is not None and start.text == "manual":
            self.skip(start.at, phrase("run-time-bridge"), "set `start_type = auto`")
            return False
        for option in last_entries(block):
            if option.key == "hybrid_servers" and is_off(block.get("hybrid_bridging")):
                continue
            setting = support.find("bridge", option.key.lower())
            if setting and setting.status == "not_modelled" and is_set(option):
                self.skip(option.key_at, phrase("routing-setting", key=option.key))
        return True

    def bridge(self, name: str, entry: ConfigEntry, block: Map) -> None:
        """Add the routes and the client id of one bridge."""
        if not self.check_options(block):
            return
        connector = block.get("connector")
        if (called := text_of(connector)) is not None:
            connector = entry_at(self.root, "connectors", "mqtt", called.text.lower().removeprefix("mqtt:"))
        inner = map_of(connector) or block
        address = self.address(name, inner, entry.key_at)
        if address is None:
            return
        version = text_of(inner.get("proto_ver", "mqtt_version", "proto_version") or block.get("proto_ver"))
        guarded = False
        if self.broker.kind == "nanomq" and version is not None:
            unknown = self.broker.is_unknown(version.text, version.at, "protocol version", effect=Effect.FILTER)
            guarded = not self.context.widen if unknown else version.text.lower() in ("5", "mqttv5", "v5")
        outward: list[Filter] = []
        inward: list[Filter] = []
        for value in self.usable_entries(block.get("forwards"), outward=True):
            mount = text_of(block.get("forward_mountpoint", "mountpoint"))
            outward += self.topic_entry(value, "local_topic", "remote_topic", mount)
        for value in self.usable_entries(block.get("subscription"), outward=False):
            guarded &= not (isinstance(value, Map) and is_off(value.get("nolocal")))
            inward += self.topic_entry(value, "remote_topic", "local_topic", text_of(block.get("receive_mountpoint")))
        for side, filters, source, target in (
            ("egress", outward, "local", "remote"),
            ("ingress", inward, "remote", "local"),
        ):
            part = self.block(block, side)
            if part is not None and not part.partial:
                source_block, target_block = self.block(part, source), self.block(part, target)
                if side == "egress" or entry_at(target_block, "topic"):  # Otherwise only rules receive the messages.
                    filters.extend(self.mapped(entry_at(source_block, "topic"), entry_at(target_block, "topic")))
            direction = text_of(block.get("direction"))
            if direction is not None and side == "egress":
                self.broker.is_unknown(direction.text, direction.at, "bridge direction")
            if direction is not None and direction.text.lower() == side:
                filters.extend(self.mapped(block.get(f"{source}_topic"), block.get(f"{target}_topic")))
        # EMQX rules can also send messages to a bridge, and republish the messages that it receives.
        has_rules = self.broker.kind == "emqx" and not self.flat
        if has_rules:
            outward += self.from_rules(name, _remote_topic(block))
            inward += self.republished(name, entry_at(block, "ingress", "remote", "topic"))
        first = len(self.broker.routes)
        self.add_routes(name, address, outward, inward, entry.key_at, guarded=guarded, blocks=(block, inner))
        if has_rules and _remote_topic(block) is None and block.get("forwards") is None:
            self.need_target(name, block, _EGRESS_TOPIC, self.broker.routes[first:])
        if not guarded:
            one_client = self.flat or self.broker.kind == "nanomq"
            numbers = range(first, len(self.broker.routes))
            record_flag(self.broker, inner, numbers, self.context.version, one_client=one_client)
        user = text_of(inner.get("username"))
        if user is not None and not unknown_names(user.text):
            server_of(self.broker).users.update(dict.fromkeys((name, f"{name} out", f"{name} in"), user.text))
        client = text_of(block.get("clientid"))
        # EMQX 5 adds a suffix to the id. An EMQX 4 bridge connects only if it starts automatically.
        uses_id = self.broker.kind == "nanomq" or (self.flat and value_of(block.get("start_type")) == "auto")
        # Client ids can be compared only if both the id and the remote broker are known.
        if client and uses_id and not address.unknown and not unknown_names(client.text):
            help_ = "give each bridge a unique `clientid`"
            self.broker.client_ids.append(
                ClientId(client.text, explicit=True, address=address, at=client.at, advice=help_)
            )

    def need_target(self, name: str, block: Map, path: tuple[str, ...], routes: Sequence[Route]) -> None:
        """Break the outgoing route of an EMQX bridge or action that lacks the remote topic at `path`."""
        links = tuple(route.at for route in routes if route.outward)
        parents = (entry_at(block, *path[:length]) for length in range(1, len(path)))
        is_unread = any(parent and (not isinstance(parent.value, Map) or parent.value.partial) for parent in parents)
        if not links or is_unread:  # An unread part has its own finding.
            return
        key = ".".join(path)
        self.broker.prerequisites.append(
            Prerequisite(
                links[0],
                f"`{name[:80]}` has `{key}`",
                is_met=False,
                fault=phrase("bridge-without-target", name=name[:80], key=key),
                advice=f'set its `{key}`; `"${{topic}}"` keeps the topic of each message',
                links=links,
                condition=Condition.FILTER,
                doubt="" if server_of(self.broker).has_final_bridges else "a setting that was not read adds it",
                is_contradiction=True,
            )
        )

    def usable_entries(self, entry: ConfigEntry | None, *, outward: bool) -> Iterator[Value]:
        """Yield the entries of `forwards` or `subscription` that the broker uses."""
        for value in self.entries_of(entry):
            if not self.is_nanomq_hocon or is_usable(self.broker, value, self.context.version, outward=outward):
                yield value

    def add_routes(
        self,
        name: str,
        address: Address,
        outward: list[Filter],
        inward: list[Filter],
        at: At,
        *,
        guarded: bool,
        blocks: tuple[Map, Map],
    ) -> None:
        """Add a route for each direction that has filters. `blocks` holds the bridge and its connector."""
        # `static_clientids` starts a connector only on the nodes that it lists.
        is_on_every_node = len([*self.entries_of(blocks[1].get("static_clientids"))]) != 1
        for direction, filters in (("out", outward), ("in", inward)):
            if not filters:
                continue
            first = min(
                (entry.at for entry in filters), key=lambda location: (location.text, location.line), default=at
            )
            route = Route(
                f"{name}.{direction}",
                first,
                direction == "out",
                tuple(filters),
                End(addresses=(address,)),
                connection=name if guarded else f"{name} {direction}",
                # No Local binds only the remote broker. NanoMQ matches `forwards` against received messages too.
                echoes=guarded and direction == "in",
                # EMQX 4 subscribes to its `forwards`. Later versions forward only on the node that gets the message.
                per_replica=is_on_every_node and (self.flat or direction == "in"),
                bridge=name,
                extent=at,
            )
            route = route._replace(durability=durability_of(self.broker, route, blocks, is_flat=self.flat))
            self.broker.routes.append(with_guarantees(route, self.broker.kind, blocks))

    def address(self, name: str, block: Map, at: At) -> Address | None:
        """Return the address of a bridge or connector, and record its connection. Report a missing address."""
        server = text_of(block.get("server", "address"))
        if server is None or not server.text:
            if not self.root.partial and not block.partial:
                refuse(self.broker, at, phrase("bridge-without-server", name=name[:80]), 'add `server = "host:1883"`')
            return None
        address = peer_address(self.broker, server.text, server.at, "bridge address", self.context.variables)
        if "," in address.text and not address.unknown:
            self.skip(server.at, phrase("first-server-only"))
            address = peer_address(self.broker, address.text.partition(",")[0], server.at, "bridge address", {})
        if not address.host:
            refuse(
                self.broker,
                server.at,
                phrase("address-without-host", address=address.text[:80]),
                'write `server = "host:1883"`',
            )
            return None
        address = address if address.port is not None else address._replace(port=1883)
        settings = server_of(self.broker)
        self.connections[address] = connection_of(
            self.broker, address, block, is_final=settings.has_final_bridges, is_deployed=settings.has_all_logins
        )
        return address

    def connector(self, entry: ConfigEntry, block: Map) -> ConfigEntry | None:
        """Return the connector of an action or source, and report it if it is missing."""
        connectors, called = self.block(self.root, "connectors", "mqtt"), text_of(block.get("connector"))
        if called is not None and self.broker.is_unknown(called.text, called.at, "connector name"):
            return None
        connector_entry = named_entry(connectors, called.text) if called else None
        parents = self.root, map_of(self.root.get("connectors")), connectors
        if connector_entry is None and not any(parent.partial for parent in parents if parent):
            missing, at = called or (entry.key, entry.key_at)
            message = phrase("unknown-mqtt-connector", name=missing[:80])
            help_ = "correct the name, or declare the connector"
            self.broker.report("MOM808", at, message, help_, label="unknown connector", about={"broker": missing})
        return connector_entry

    def channel(self, section: str, entry: ConfigEntry, block: Map) -> None:
        """Read an action or a source."""
        connector_entry = self.connector(entry, block)
        connector = self.as_map(connector_entry)
        if connector_entry is None or connector is None or not self.check_options(connector):
            return
        address = self.address(connector_entry.key, connector, connector_entry.key_at)
        if address is None:
            return
        topic = entry_at(self.block(block, "parameters"), "topic")
        outward = list(self.from_rules(entry.key, topic)) if section == "actions" else []
        inward = list(self.republished(entry.key, topic)) if section == "sources" else []
        if section == "actions":
            outward += self.mapped(block.get("local_topic"), topic)
        elif (local := entry_at(block, "parameters", "local", "topic")) is not None:
            inward += (mapped._replace(at=local.at) for mapped in self.mapped(topic, local))
        if outward or inward:
            name = f"{section}.{entry.key}"
            self.add_routes(name, address, outward, inward, entry.key_at, guarded=False, blocks=(block, connector))
            if topic is None:
                self.need_target(entry.key, block, ("parameters", "topic"), self.broker.routes[-1:])
            session = self.sessions.setdefault(connector_entry.key, ConnectorSession(connector, {}))
            session.channels[len(self.broker.routes) - 1] = block

    def repub(self, name: str, rule: Value) -> None:
        """Read a NanoMQ rule that publishes to a broker."""
        block = rule if isinstance(rule, Map) else Map(rule.at)
        sql, target = text_of(block.get("sql")), text_of(block.get("topic"))
        statement = parse_sql(sql.text if sql else "")
        if sql is None or target is None or not statement.topics:
            self.skip(rule.at, phrase("rule-topics-unknown"))
        elif self.is_enabled(block) and (address := self.address(name, block, rule.at)):
            self.check_condition(sql, statement)
            topics = (Token(topic, sql.at) for topic in statement.topics)
            filters = [entry for topic in topics for entry in self.renamed(topic, target.text, sql.at, "")]
            if not is_loopback(address.host) or address.port not in self.broker.ports:
                self.add_routes(name, address, filters, [], rule.at, guarded=False, blocks=(block, block))
                return
            # A rule skips the messages of its own client id.
            client = value_of(block.get("clientid"))
            group = self.rule_clients.setdefault(client, name) if client else None
            self.broker.routes.append(republishing(name, sql.at, filters, group))


def connection_of(
    broker: BrokerBuilder, address: Address, block: Map, *, is_final: bool, is_deployed: bool
) -> Connection:
    """Return the connection that `block` configures.

    `is_final` means that no script or template changes it. Unless `is_deployed`, a missing login may be added later.
    """
    scheme = address.text.rpartition("://")[0].lower()
    if scheme in ("ws", "wss"):
        service = WEBSOCKETS
    elif "quic" in scheme:
        service = ""
    else:
        service = MQTT
    if not is_final or block.partial:
        return Connection(address.at, address, service)
    ssl = block.get("ssl")
    options = map_of(ssl) or block
    if broker.kind == "nanomq":
        uses_tls = _NANOMQ_TLS.get(scheme)
    elif scheme or options.partial:
        uses_tls = None
    else:
        switch = options.get("enable") if map_of(ssl) else ssl
        uses_tls = False if switch is None else _SWITCH.get(value_of(switch))
    has_certificate = None if options.partial else bool(options.get("certfile", "psk_ciphers"))
    user, password = text_of(block.get("username")), text_of(block.get("password"))
    logins = logins_of(broker, user, password, is_deployed=is_deployed)
    # EMQX reads a password that starts with `file://` from that file, and a static client id may have its own login.
    if password is not None and password.text.startswith("file://"):
        logins = logins_of(broker, user, None, is_deployed=False)
    if block.get("static_clientids"):
        logins = (UNKNOWN_CREDENTIALS,)
    return Connection(address.at, address, service, uses_tls, has_certificate=has_certificate, logins=logins)


def with_guarantees(route: Route, product: str, blocks: Sequence[Map]) -> Route:
    """Return a route with its guarantees, given the settings of its bridge and connector.

    Defaults vary between versions, so an unset QoS level is equal only to an unset level of the same product.
    """
    guarantees = {ALWAYS_ON}
    for block in blocks:
        ssl = block.get("ssl")
        switch = ssl if map_of(ssl) is None else entry_at(map_of(ssl), "enable")
        if switch is not None and not is_off(switch):
            guarantees.add(TLS)
        if is_off(block.get("clean_start", "cleansession")):
            guarantees.add(PERSISTENCE)
    levels = {level.text for level in _levels_of(route, blocks)}
    if len(levels) > 1:
        route = route._replace(unmodelled="has several QoS levels, which momlint does not compare")
    elif levels & {"0", "1", "2"}:
        route = route._replace(qos={entry.at: int(min(levels)) for entry in route.filters})
    else:
        guarantees.add(f"QoS `{min(levels)}`" if levels else f"the default QoS of {product}")
    return route._replace(guarantees=frozenset(guarantees))


def durability_of(broker: BrokerView, route: Route, blocks: Sequence[Map], *, is_flat: bool) -> Durability:
    """Return whether a bridge's messages survive an outage. `is_flat` is true if it has the format of EMQX 4."""
    levels = _levels_of(route, blocks)
    texts = {level.text for level in levels}
    if texts == {"0"}:
        return qos_durability(broker, levels[0])
    is_emqx_5 = broker.kind == "emqx" and not is_flat
    if not route.outward:
        clean = next(filter(None, (text_of(block.get("clean_start", "cleansession")) for block in blocks)), None)
        default = Token("true", route.at) if is_emqx_5 else None
        return worst(clean_session(broker, "clean_start", clean or default), UNSTATED)
    if not is_emqx_5:
        return UNSTATED
    options = map_of(blocks[0].get("resource_opts"))
    limit = text_of(options.get("request_ttl", "request_timeout") if options else None) or Token("45s", route.at)
    advice = "set `resource_opts.request_ttl = infinity` if the buffer has room for the longest outage"
    buffer = lost_by(broker, limit, limit.text != "infinity", phrase("messages-expire", key="request_ttl"), advice)
    return worst(buffer, KEPT if texts and texts <= {"1", "2"} else UNSTATED)


def _levels_of(route: Route, blocks: Sequence[Map]) -> list[Token]:
    opposite = ("ingress", "subscription") if route.outward else ("egress", "forwards")
    return [level for block in blocks for level in _qos_levels(block, (*opposite, "will"))]


def _qos_levels(value: Value, skipped: Sequence[str]) -> Iterator[Token]:
    if isinstance(value, Items):
        for item in value.values:
            yield from _qos_levels(item, skipped)
    elif isinstance(value, Map):
        for entry in value.entries:
            if entry.key in ("qos", "local_qos", "remote_qos") and isinstance(entry.value, ConfigScalar):
                yield Token(entry.value.text, entry.value.at)
            elif entry.key not in skipped:
                yield from _qos_levels(entry.value, skipped)


def ignores_enable(version: Version) -> bool:
    """Return whether a release starts every bridge."""
    return version.at_least(0, 18) and not version.at_least(0, 23, 3)


def is_usable(broker: BrokerBuilder, entry: Value, version: Version, *, outward: bool) -> bool:
    """Return whether an entry of `forwards` or `subscription` passes messages. Report it if not."""
    # An entry with unread or unknown parts may be valid.
    if (isinstance(entry, Map) and entry.partial) or (isinstance(entry, ConfigScalar) and unknown_names(entry.text)):
        return True
    fields = entry if isinstance(entry, Map) else Map(entry.at)
    local, remote = (fields.get(key) for key in _KEYS)
    assumed = version.assumed("NanoMQ", support_of("nanomq").current)
    if local is None or remote is None:
        is_current = version.at_least(0, 20) and bool(version.numbers or local or remote)
        if is_current:
            help_ = 'write `{local_topic = "…", remote_topic = "…"}`; an empty target keeps the topic'
            message = phrase("entry-needs-both-topics", assumed=assumed)
            broker.report("MOM805", entry.at, message, help_, label="never used")
        return not is_current
    source = text_of(local if outward else remote)
    target = text_of(remote if outward else local)
    maps_wildcards = version.at_least(0, 24, 1) if outward else version.at_least(0, 23, 8)
    # From 0.20, a target with a wildcard is unusable until the release that maps wildcards in this direction.
    if target and not maps_wildcards and version.at_least(0, 20) and not {"+", "#"}.isdisjoint(target.text):
        help_ = "leave the target empty to keep the topic, or upgrade NanoMQ"
        broker.report("MOM812", target.at, phrase("wildcard-target-too-new", assumed=assumed), help_)
        return False
    # From 0.22.2, NanoMQ does not forward `$SYS` topics.
    if outward and source and source.text.startswith("$SYS") and version.at_least(0, 22, 2):
        message = phrase("system-topics-not-forwarded", assumed=assumed)
        broker.report("MOM805", source.at, message, "let the other broker subscribe to them", label="never used")
        return False
    return True

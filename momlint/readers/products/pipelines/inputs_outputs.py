"""Reads the inputs and outputs of a pipeline that connect to a broker.

`Terminals.server` reads the addresses of a component. `inputs` and `outputs` then yield one `Terminal` for each topic,
queue or address that it uses. `connection_of` states how the component connects and logs in to each address.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final
from urllib.parse import quote, unquote

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.hop_facts import Connection, Mismatch, RefusalWording
from momlint.model.network.locations import At, Token
from momlint.model.network.model import End
from momlint.model.network.protocols import NAME_SYNTAX, Protocol, translated
from momlint.model.network.users import ANONYMOUS, UNKNOWN_CREDENTIALS, Credentials
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import is_stand_in
from momlint.readers.products.kafka.mirrors.flows import read_topic_list
from momlint.readers.products.mqtt.filters import is_filter, overlap
from momlint.readers.products.pipelines.model import DECLARE, Terminal, condition
from momlint.readers.products.settings import widest_filter
from momlint.source.placeholders import PLACEHOLDER, unknown_names
from momlint.source.values import Scalar, Table

PROTOCOLS: Final[dict[str, Protocol]] = {
    "mqtt": "mqtt",
    "nats": "nats",
    "nats_jetstream": "nats",
    "kafka": "kafka",
    "kafka_franz": "kafka",
    "redpanda": "kafka",
    "amqp_0_9": "amqp091",
    "amqp_1": "amqp10",
}
#: The metadata key under which an input stores a message's topic.
TOPIC_KEYS: Final = {"mqtt": "mqtt_topic", "nats": "nats_subject", "kafka": "kafka_topic"}
_PORTS: Final = {"mqtt": 1883, "nats": 4222, "kafka": 9092, "amqp091": 5672, "amqp10": 5672}
_SCHEME_PORTS: Final = {"amqps": 5671, "ws": 80, "wss": 443}
#: Matches ``${HOST}`` or ``${HOST:localhost}``. The groups hold the name and the optional default.
_VARIABLE: Final = re.compile(r"\$\{([\w.]+)(?::((?:\$\{[^}]+\}|[^}])*+))?\}")
#: Matches ``${! meta("mqtt_topic") }`` or ``${! @mqtt_topic }``. Group 1 or group 2 holds the metadata key.
_METADATA: Final = re.compile(r'\$\{!\s*(?:meta(?:data)?\(\s*"(\w+)"\s*\)|@(\w+))\s*\}')
_UNKNOWN: Final = re.compile(rf"\$\{{|{PLACEHOLDER.pattern}")
_WILDCARD: Final = {
    "mqtt": r"[+#]",
    "nats": r"(?:^|\.)[*>](?:\.|$)",
    "kafka": r"[*?/]",
    "amqp091": r"(?:^|\.)[*#](?:\.|$)",
    "amqp10": r"[*#]",
}

#: Whether each scheme has TLS. Any other scheme, such as ``ws``, leaves the service and TLS unknown.
_SCHEMES: Final[dict[Protocol, dict[str, bool]]] = {
    "mqtt": {"": False, "tcp": False, "mqtt": False, "ssl": True, "tls": True, "mqtts": True, "tcps": True},
    "nats": {"": False, "nats": False, "tls": True},
    "amqp091": {"amqp": False, "amqps": True},
    "amqp10": {"amqp": False, "amqps": True},
}
_WORDING: Final = {
    Mismatch.TLS_EXPECTED: RefusalWording(
        phrase("tls-expected"), "use a URL with a TLS scheme, such as `ssl` or `amqps`"
    ),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(phrase("client-certificate-required"), "set `tls.client_certs`"),
}


class Terminals:
    """Reads terminals into `broker`. Unless the `variables` are `complete`, an unseen file may set others."""

    def __init__(self, broker: BrokerBuilder, variables: Mapping[str, str], *, complete: bool) -> None:
        self.broker = broker
        self._variables = variables
        self._complete = complete

    def at(self, scalar: Scalar) -> At:
        """Return the location of a string."""
        return self.broker.at(scalar.sourced())

    def text(self, settings: Table, key: str) -> str:
        """Return a setting with its variables filled in."""
        return self._filled(settings.string(key), use_defaults=True)

    def is_set(self, settings: Table, key: str) -> bool:
        """Return whether a switch that is off by default may be on."""
        return self.text(settings, key).lower() not in ("", "false")

    def _filled(self, text: str, *, use_defaults: bool) -> str:
        """Fill in the variables of a text. Unless `use_defaults`, an unset variable stays a placeholder."""

        def value(match: re.Match[str]) -> str:
            if match[2] is not None and use_defaults:
                return self._variables.get(match[1]) or match[2]
            known = self._variables.get(match[1])
            if known is None:
                return f"${{{match[1]}}}"
            return known or match[2] or ""

        return _VARIABLE.sub(value, text)

    def _set_only(self, text: str) -> str:
        return self._filled(text, use_defaults=False)

    def _names(self, settings: Table, *keys: str) -> list[Token]:
        scalars = (scalar for key in keys for scalar in settings.scalars(key))
        return [Token(self._filled(scalar.value, use_defaults=self._complete), self.at(scalar)) for scalar in scalars]

    def server(self, protocol: Protocol, settings: Table, shared: Table) -> End | None:
        """Return the end that a component connects to, without a name. `shared` is the top-level ``redpanda`` block."""
        scalars = [scalar for key in ("urls", "url", "addresses", "seed_brokers") for scalar in settings.scalars(key)]
        scalars = scalars or (shared.scalars("seed_brokers") if protocol == "kafka" else [])
        urls = [
            Token(url.strip(), self.at(scalar))
            for scalar in scalars
            for url in re.split(_separator(protocol), self._filled(scalar.value, use_defaults=True))
            if url.strip()
        ]
        if not urls or not all(read_address(*url).host for url in urls):
            return None
        user = self._user(urls[0].text, settings.table("auth")) if protocol == "nats" else ""
        addresses = tuple(self._address(protocol, url) for url in urls)
        # An environment that the repository does not show may replace a default.
        is_fixed = all(
            self._set_only(scalar.value) == self._filled(scalar.value, use_defaults=True) for scalar in scalars
        )
        if is_fixed and protocol != "kafka":
            for url, address in zip(urls, addresses, strict=True):
                if not address.unknown:
                    self.broker.connections.append(connection_of(protocol, address, url.text, settings, self._set_only))
        return End(addresses=addresses, protocol=protocol, user=user)

    def _address(self, protocol: Protocol, url: Token) -> Address:
        address = read_address(*url)
        if self.broker.is_unknown(address.text, address.at, "broker address") or address.port is not None:
            return address
        return address._replace(port=_SCHEME_PORTS.get(address.text.partition("://")[0], _PORTS[protocol]))

    def _user(self, url: str, auth: Table) -> str | None:
        if any(self.text(auth, key) for key in ("nkey", "nkey_file", "user_credentials_file", "user_jwt", "token")):
            return None
        user = self.text(auth, "user") or unquote(url.split("://", 1)[-1].rpartition("@")[0].partition(":")[0])
        return None if _UNKNOWN.search(user) else user

    def inputs(self, server: End, settings: Table, at: At) -> Iterator[Terminal]:
        """Yield a terminal for each topic, queue or address that an input consumes."""
        protocol = server.protocol
        assert protocol is not None
        group = self.text(settings, "consumer_group") or self.text(settings, "queue") or self.text(settings, "durable")
        base = Terminal(server, at, group=group, topic_key=TOPIC_KEYS.get(protocol, ""))
        names = self._names(settings, "queue" if protocol == "amqp091" else "topics", "subject", "source_address")
        if protocol == "nats" and (self.is_set(settings, "bind") or not names):
            self.broker.incomplete(at, phrase("pipeline-stream-unknown"), DECLARE)
        elif protocol == "kafka":
            yield from self._kafka_inputs(base, settings, names)
        elif not names or (protocol == "amqp10" and not names[0].text.strip("/")):
            self.broker.incomplete(at, phrase("pipeline-source-missing"), DECLARE)
        elif protocol in ("amqp091", "amqp10"):
            yield from self._amqp_inputs(base, settings, names[0])
        else:
            yield from self._subscriptions(base, protocol, names)

    def _subscriptions(self, base: Terminal, protocol: Protocol, names: list[Token]) -> Iterator[Terminal]:
        """Yield a terminal for each distinct topic filter or subject. An unknown part is widened to a wildcard.

        A filter that overlaps an earlier filter gets a condition.
        """
        earlier: list[str] = []
        for name, at in names:
            terminal = _named(base, name, at)
            if _UNKNOWN.search(name):
                separator, wildcard = (".", ">") if protocol == "nats" else ("/", "#")
                terminal = self._widened(terminal, widest_filter(name, separator, wildcard))
            pattern = translated(terminal.end.name, NAME_SYNTAX[protocol], "mqtt")
            if protocol == "mqtt" and not is_filter(pattern):
                self.broker.incomplete(at, phrase("pipeline-filter-invalid"), "correct the filter")
            elif pattern not in earlier:
                if any(overlap(pattern, other) for other in earlier):
                    message = phrase("pipeline-filters-overlap")
                    terminal = terminal.under(condition(self.broker, at, message, is_likely=False))
                earlier.append(pattern)
                yield terminal

    def _widened(self, terminal: Terminal, pattern: str) -> Terminal:
        """Return an input that consumes `pattern` in place of an unknown topic, under a condition that records this."""
        message = phrase("pipeline-topic-widened", filter=pattern)
        return _named(terminal, pattern, terminal.at).under(
            condition(self.broker, terminal.at, message, is_likely=False)
        )

    def _kafka_inputs(self, base: Terminal, settings: Table, names: list[Token]) -> Iterator[Terminal]:
        """Yield a terminal for each Kafka topic or pattern, or a single terminal for all topics if any is unknown."""
        items = [Token(item.strip(), at) for text, at in names for item in text.split(",") if item.strip()]
        expressions = self._names(settings, "regexp_topics_include")
        if self.is_set(settings, "regexp_topics"):
            items, expressions = [], [*items, *expressions]
        if not items and not expressions:
            self.broker.incomplete(base.at, phrase("pipeline-source-missing"), DECLARE)
        if settings.get("regexp_topics_exclude"):
            at = self.at(settings.at["regexp_topics_exclude"])
            base = base.under(condition(self.broker, at, phrase("pipeline-exclusion-ignored")))
        if unknown := next((name for name in (*items, *expressions) if "${" in name.text), None):
            yield self._widened(base._replace(at=unknown.at), "*")
            return
        # A topic may be followed by its partitions.
        topics = {text.partition(":")[0]: at for text, at in items}
        for expression in expressions:
            # The client's regular expressions differ from Java's, so one that Java rejects may still be valid.
            scratch = BrokerBuilder(self.broker.kind, self.broker.texts)
            topics.update(read_topic_list(scratch, [_anchored(expression)], "topics")[0])
            if scratch.problems:
                yield self._widened(base._replace(at=expression.at), "*")
                return
        for number, (topic, at) in enumerate(topics.items()):
            terminal = _named(base, topic, at)
            if expressions and number:
                message = phrase("pipeline-patterns-overlap")
                terminal = terminal.under(condition(self.broker, at, message))
            yield terminal

    def _amqp_inputs(self, base: Terminal, settings: Table, name: Token) -> Iterator[Terminal]:
        """Yield the terminal of an AMQP 1.0 address, or those of an AMQP 0-9-1 queue and its declared bindings.

        Each terminal after the first gets a condition, because it may overlap the others.
        """
        bindings = [entry for entry in settings.entries("bindings_declare") if isinstance(entry, Table)]
        keys = [(self.text(binding, "exchange"), self.text(binding, "key")) for binding in bindings]
        if self.broker.is_unknown(" ".join([name.text, *map(" ".join, keys)]), name.at, "queue or binding"):
            return
        if base.end.protocol == "amqp10":
            yield _named(base, name.text, name.at)
            return
        names = [_exchange(*key) for key in dict.fromkeys(keys)]
        if name.text:
            names.append(f"/queues/{quote(name.text, safe='')}")
        for number, text in enumerate(names):
            terminal = _named(base, text, name.at)
            message = phrase("pipeline-bindings-overlap")
            yield terminal.under(condition(self.broker, name.at, message)) if number else terminal

    def outputs(self, server: End, settings: Table, at: At) -> Iterator[Terminal]:
        """Yield the terminal that an output publishes to, unless it is unknown."""
        protocol = server.protocol
        assert protocol is not None
        keys = ("key",) if protocol == "amqp091" else ("topic", "subject", "target_address")
        name, at = next(iter(self._names(settings, *keys)), Token("", at))
        exchange = self.text(settings, "exchange")
        unknown = _UNKNOWN.search(name)
        known = name[: unknown.start()] if unknown else name
        is_address = protocol == "amqp10" or (protocol == "amqp091" and not exchange)
        # The output needs a destination. A topic may have an unknown end, but an exchange or an address may not.
        if (
            _UNKNOWN.search(exchange)
            or (unknown and is_address)
            or not (name.strip("/") if is_address else name or exchange)
        ):
            self.broker.incomplete(at, phrase("pipeline-destination-unknown"), DECLARE)
            return
        if re.search(_WILDCARD[protocol], known):
            self.broker.incomplete(at, phrase("pipeline-wildcard-output"), "remove the wildcard")
            return
        if protocol == "amqp091":
            known = _exchange(exchange, known) if exchange else f"/queues/{quote(known, safe='')}"
        metadata = _METADATA.fullmatch(name, unknown.start()) if unknown else None
        terminal = Terminal(server._replace(name=known, is_prefix=bool(unknown)), at)
        if "Nats-Msg-Id" in settings.table("headers"):
            message = phrase("pipeline-message-id")
            terminal = terminal.under(condition(self.broker, at, message))
        yield terminal._replace(topic_key=metadata[1] or metadata[2]) if metadata else terminal


def _separator(protocol: Protocol) -> str:
    """Return a pattern for the commas between addresses. A comma that no scheme follows may be part of a password."""
    return "," if protocol == "kafka" else r",(?=\s*\w+://|[^@]*$)"


def _named(terminal: Terminal, name: str, at: At) -> Terminal:
    return terminal._replace(end=terminal.end._replace(name=name), at=at)


def _exchange(exchange: str, key: str) -> str:
    return f"/exchanges/{quote(exchange, safe='')}/{quote(key, safe='*#')}"


def _anchored(expression: Token) -> Token:
    """Return an expression that matches whole names. The client matches any part of a name."""
    text = expression.text
    if "|" in text:
        return expression._replace(text=f".*(?:{text}).*")
    if text.startswith("^"):
        text = text[1:]
    elif not text.startswith(".*"):
        text = f".*{text}"
    text = text[:-1] if text.endswith("$") else text.removesuffix(".*") + ".*"
    return expression._replace(text=text)


def connection_of(
    protocol: Protocol, address: Address, url: str, settings: Table, filled: Callable[[str], str]
) -> Connection:
    """Return the connection to an address. `url` is its full text. `filled` fills in the variables that are set."""
    scheme, _, rest = url.rpartition("://")
    uses_tls = _SCHEMES.get(protocol, {}).get(scheme.lower())
    if uses_tls is None:
        return Connection(address.at, address, "")
    tls = settings.table("tls")
    enabled = filled(tls.string("enabled")).lower()
    if not uses_tls and enabled not in ("", "false"):
        # Only the NATS client starts TLS for this setting whatever the scheme is.
        uses_tls = (protocol == "nats" and enabled == "true") or None
    has_certificate = tls.get("client_certs") not in (None, [])
    login = _login(protocol, rest.rpartition("@")[0], settings, filled)
    if login is None:
        login = Credentials("guest", "guest") if protocol == "amqp091" else ANONYMOUS
        # A broker may take the user from a certificate.
        login = UNKNOWN_CREDENTIALS if has_certificate else login
    return Connection(
        address.at,
        address,
        protocol,
        uses_tls,
        follows_tls=protocol == "nats",
        has_certificate=has_certificate,
        logins=(login,),
        wording=_WORDING,
    )


def _login(protocol: Protocol, user_info: str, settings: Table, filled: Callable[[str], str]) -> Credentials | None:
    """Return the login in a URL or in the settings, or None if neither has one."""
    block = {"nats": settings.table("auth"), "amqp10": settings.table("sasl")}.get(protocol, settings)
    user, password = (filled(block.string(key)) for key in ("user", "password"))
    has_other_method = (protocol == "nats" and any(block.get(key) for key in block.keys() - {"user", "password"})) or (
        protocol == "amqp10" and user and block.string("mechanism") != "plain"
    )
    # A NATS URL without a password holds a token.
    is_token = protocol == "nats" and user_info and ":" not in user_info
    # The login is unknown unless it is a user name and password from exactly one place: the URL or the settings.
    if has_other_method or is_token or (user_info and user):
        return UNKNOWN_CREDENTIALS
    if user_info:
        name, has_password, secret = user_info.partition(":")
        return Credentials(_shown(unquote(name)), _shown(unquote(secret)) if has_password else None)
    return Credentials(_shown(user), _shown(password)) if user else None


def _shown(text: str) -> str | None:
    return None if unknown_names(text) or is_stand_in(text) else text

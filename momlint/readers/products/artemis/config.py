"""Holds the declarations that Artemis links refer to, and converts the values that every kind of link has.

These values include plugins and transformers. `is_observer` and `only_adds_headers` recognise those that ship with
Artemis and cannot change where a message goes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.locations import TOP, At, Token
from momlint.model.network.model import End, Route
from momlint.readers.formats.containers import Container
from momlint.readers.products.artemis.image import is_stock
from momlint.readers.products.artemis.model import DISCOVERY, AddressFilters, ArtemisServer, MessageSelector, Wildcards
from momlint.readers.products.artemis.uris import parse_uri
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.refused_links import report_missing
from momlint.readers.products.support import support_of
from momlint.readers.products.xml_syntax import XmlConfig, XmlElement
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

#: The largest number of links that are read from one broker.
_MAX_LINKS: Final = 20_000
SELECTOR_NOTE: Final = (
    phrase("message-filter"),
    "momlint checks addresses only; make sure that the filter does not let messages loop",
)

_PACKAGE: Final = "org.apache.activemq.artemis.core.server"
#: The fourth plugin that Artemis ships, `BrokerMessageAuthorizationPlugin`, withholds messages from consumers.
_OBSERVERS: Final = frozenset(
    f"{_PACKAGE}.plugin.impl.{name}Plugin"
    for name in ("LoggingActiveMQServer", "NotificationActiveMQServer", "ConnectionPeriodicExpiry")
)
#: The broker's own message properties, which include hop counts, routing types and duplicate ids.
_RESERVED: Final = re.compile(r"(?i)_*(?:AMQ|HQ)|x-opt-|JMS_AMQP")


class ArtemisConfig(XmlConfig):
    """The declarations of one Artemis broker, and the look-ups that every kind of link needs."""

    true = frozenset(("true", "1"))
    false = frozenset(("false", "0"))

    def __init__(self, broker: BrokerBuilder, context: ReaderContext, container: Container | None = None) -> None:
        super().__init__(broker, context)
        self.server = broker.settings = ArtemisServer(version=context.version)
        self.server.replicas = container.member_names if container else ()
        self.container = container
        #: The URI of each connector, and the element of each that ``broker.xml`` or a property declares.
        self.connectors: dict[str, Token] = {}
        self.connector_elements: dict[str, XmlElement] = {}
        #: The location of each queue's filter.
        self.queue_filters: dict[str, At] = {}
        #: The transformers that federations declare, by name.
        self.transformers: dict[str, list[XmlElement]] = {}
        #: The UDP address or JGroups channel of each discovery group.
        self.groups: dict[str, str] = {}
        #: Whether only broker properties are known, which may refer to an unknown ``broker.xml``.
        self.lacks_xml = False
        #: Whether ``broker.xml`` is the outline of a generated file, which omits credentials.
        self.is_outline = False
        #: Whether broker properties apply. They may set roles, which are not read.
        self.has_properties = False
        #: Whether ``mask-password`` may be on, so that no password is in clear text.
        self.masks_passwords = False
        #: The source address and element of each divert, by forwarding address.
        self.diverts: dict[str, list[tuple[Token, XmlElement]]] = {}
        #: The forwarding addresses of all diverts.
        self.diverted: set[str] = set()
        #: The route ids of the core bridges that include a divert, by the id of its element.
        self.bridged_diverts: dict[int, list[str]] = {}

    @property
    def wildcards(self) -> Wildcards:
        """Return the special characters of the broker's address patterns."""
        return self.server.wildcards

    @property
    def shows_transports(self) -> bool:
        """Return whether the broker gets the acceptors and connectors exactly as they were read."""
        is_final = self.container is None or not may_change_files(self.container)
        return is_final and not (self.lacks_xml or self.partial or self.is_outline)

    @property
    def shows_defaults(self) -> bool:
        """Return whether an absent login has its default. The start scripts of other images add logins."""
        return self.shows_transports and (self.container is None or is_stock(self.container))

    @property
    def is_loaded_as_written(self) -> bool:
        """Return whether Apache's image gives the broker exactly the ``broker.xml`` that was read."""
        return self.shows_transports and is_stock(self.container)

    def dotted(self, address: str) -> str:
        """Return an address with the default delimiter."""
        return address.replace(self.wildcards.delimiter, ".")

    def advertise(self, ref: XmlElement | None) -> Address | None:
        """Record the connector that this broker gives to its peers, and return its first address."""
        uri = None if ref is None else self._connector(ref)
        addresses = [] if uri is None else list(parse_uri(uri))
        for address in addresses:
            if address.unknown or re.search(r"[{}]|__", address.host):
                self.server.is_template = True
            elif address.host not in ANY_HOST:
                self.server.advertised.add((address.host, address.port))
            self.add_host(address)
        return addresses[0] if addresses else None

    def add_host(self, address: Address) -> None:
        """Record a host name of this broker, if other brokers could use it."""
        if address.host not in ANY_HOST and not is_loopback(address.host) and not unknown_names(address.host):
            node = self.broker.nodes[0]
            self.broker.nodes[0] = node._replace(hosts=node.hosts | {address.host})

    def bound_to(self, queue: Token) -> str:
        """Return the address of a queue, which is given by name or as ``address::queue``."""
        address, parted, _ = queue.text.partition("::")
        declared = self.server.declared_queues.get(queue.text)
        return address if parted or declared is None else declared.address

    def is_undeclared(self, queue: Token) -> bool:
        """Return whether `bound_to` has to assume the address of a queue."""
        return (
            "::" not in queue.text and queue.text not in self.server.declared_queues and not unknown_names(queue.text)
        )

    def peers(self, element: XmlElement) -> list[list[Address]]:
        """Return the addresses of each static connector or discovery group. An unusable connector has none."""
        peers = []
        for group in element.all("discovery-group-ref"):
            name = group.attribute("discovery-group-name").text
            key = self.groups.get(name, "")
            if key:
                self.server.discovers.add(key)
            peers.append([Address(f"{DISCOVERY} {name[:80]}".strip(), key, None, group.at, DISCOVERY, unknown=True)])
        static = element.child("static-connectors")
        if static is None:
            return peers
        for ref in static.all("connector-ref"):
            uri = self._connector(ref)
            if ref.text is None:
                continue
            if uri is None:
                self.broker.is_unknown(ref.text.text, ref.text.at, "connector name")
                peers.append([])
            else:
                peers.append([address._replace(at=ref.text.at) for address in self.addresses(uri)])
        return peers

    def failover_addresses(self, element: XmlElement) -> list[Address]:
        """Return the addresses of an element's static connectors in order, or none if the first is unusable."""
        peers = self.peers(element)
        failovers = [address for addresses in peers for address in addresses] if peers and peers[0] else []
        if (ha := element.value("ha")) is not None and ha.text.lower() not in self.false:
            self.server.following.update(address.at for address in failovers)
        return failovers

    def _connector(self, ref: XmlElement) -> Token | None:
        """Return the URI of the connector that an element names. Report MOM808 if it certainly does not exist."""
        if ref.text is None:
            return None
        name = ref.text.text
        if name in self.connectors or unknown_names(name):
            return self.connectors.get(name)
        if self.lacks_xml:
            message = phrase("connector-not-in-properties", name=name[:80])
            self.incomplete(ref.text.at, message, "declare it here, or keep `broker.properties` next to `broker.xml`")
        elif not self.partial and not self.broker.is_unknown(" ".join(self.connectors), ref.text.at, "connector name"):
            message = phrase("undeclared-connector", name=name[:80])
            help_ = "correct the name, or declare it in `connectors`"
            report_missing(self.broker, Token(name[:80], ref.text.at), message, help_, "unknown connector")
        return None

    def addresses(self, uri: Token) -> list[Address]:
        """Return the known addresses in a peer's URI, or none if the first is unknown or has no host."""
        parsed = parse_uri(uri)
        for address in parsed:
            if address.unknown:
                self.broker.is_unknown(address.text, uri.at, "connector address")
        if not parsed:
            self.incomplete(uri.at, phrase("local-connector"))
        elif uri.text.startswith(('"', "'")):
            message = phrase("quoted-address")
            self.broker.report("MOM813", uri.at, message, "remove the quotes", label="quoted")
            return []
        elif not parsed[0].host:
            message = phrase("uri-without-host")
            self.broker.report("MOM813", uri.at, message, "write `tcp://host:port`", label="no host")
        usable = [address for address in parsed if address.host and not address.unknown]
        return usable if usable[:1] == parsed[:1] else []

    def pattern(self, given: Token, *, is_filter: bool = False) -> Token | None:
        """Convert an address match to an AMQP topic pattern. Report MOM816 and return None if that is impossible."""
        if self.broker.is_unknown(given.text, given.at, "address", effect=Effect.FILTER if is_filter else Effect.ROUTE):
            return None
        delimiter, any_words, single_word = self.wildcards
        words = []
        for word in given.text.split(delimiter):
            if word in (any_words, single_word):
                words.append("#" if word == any_words else "*")
                continue
            if any_words in word or single_word in word:
                message = phrase("wildcard-in-word", match=given.text[:80])
                self.incomplete(given.at, message, "use wildcards only as whole words", is_filter=is_filter)
                return None
            if "." in word:
                message = phrase("dot-in-word", match=given.text[:80])
                self.incomplete(given.at, message, f"avoid dots in addresses when the delimiter is `{delimiter}`")
            words.append(word)
        return Token(".".join(words), given.at)

    def matches(self, policy: XmlElement, *, independent: bool = True) -> AddressFilters:
        """Return a policy's filters. Without an `include`, it includes everything.

        An unknown pattern follows `ReaderContext.widen`. That covers every value only if the policy is `independent`,
        which means that it cannot take an address away from another policy.
        """
        includes = [] if policy.child("include") else [Token("#", policy.at)]
        excludes: list[Token] = []
        blocked = False
        for child in policy.children:
            match = child.attributes.get("address-match")
            if child.name not in ("include", "exclude") or match is None:
                continue
            pattern = self.pattern(match, is_filter=independent)
            if pattern is not None and pattern.text == "*":
                pattern = Token("#", pattern.at)  # The broker compares a policy's pattern with the end of an address.
            if pattern is not None and child.name == "include":
                includes.append(pattern)
            elif pattern is not None:
                excludes.append(pattern)
            elif child.name == "exclude":
                blocked = not self.context.widen
            elif self.context.widen:
                includes.append(Token("#", match.at))
        return AddressFilters(()) if blocked else AddressFilters(tuple(includes), tuple(excludes))

    def selector(self, element: XmlElement) -> At | None:
        """Return the location of an element's message filter, or None if it has none or an empty one."""
        child = element.child("filter")
        if child is None:
            return None
        expression = child.attributes.get("string", child.text)
        return child.at if expression is not None and expression.text.strip() else None

    def passes_selector(self, at: At) -> bool:
        """Report a message selector that momlint cannot evaluate, and return whether to assume that it matches."""
        self.incomplete(at, *SELECTOR_NOTE, is_filter=True)
        return self.context.widen

    def add_selector(self, at: At | None, route: At, address: str | None = None) -> None:
        """Record the message filter of a core bridge or divert, if it has one."""
        if at is not None:
            self.server.selectors.append(MessageSelector(at, route, address, self.context.widen))

    def routes_to(self, remote: End) -> Iterator[At]:
        """Yield the locations of the routes, mirrors and policies that were read for a remote end."""
        server = self.server
        routes = [*self.broker.routes, *(route for route, _ in server.mirrors)]
        routes += (policy.route for policy in server.queue_policies)
        routes += (policy.route for policy in server.amqp_policies)
        yield from dict.fromkeys(route.at for route in routes if route.remote == remote)

    def has_room(self) -> bool:
        """Return whether the broker is below the link limit. Report MOM816 if it is not."""
        count = len(self.broker.routes) + len(self.server.queue_policies)
        if count >= _MAX_LINKS:
            self.incomplete(TOP, phrase("link-limit", limit=_MAX_LINKS), "use fewer policies")
        return count < _MAX_LINKS

    def limit(self, policy: XmlElement) -> tuple[At, int]:
        """Return the location and value of a policy's ``max-hops``, which defaults to 0."""
        max_hops = policy.attributes.get("max-hops")
        return (max_hops or policy.attribute("name")).at, self.whole("max-hops", max_hops, 0)

    def report_unmodelled(self, element: XmlElement) -> None:
        """Report the transformers of a policy, bridge or divert."""
        for key in ("transformer-ref", "transformer-class-name", "transformer"):
            transformer = element.attributes.get(key) or element.child(key)
            if transformer is not None and not self._is_harmless(transformer):
                help_ = "if it changes addresses, declare equivalent `links` in a topology file"
                self.incomplete(transformer.at, phrase("transformer"), help_)

    def _is_harmless(self, transformer: XmlElement | Token) -> bool:
        if isinstance(transformer, XmlElement):
            return only_adds_headers(transformer)
        named = self.transformers.get(transformer.text, ())
        return bool(named) and all(map(only_adds_headers, named))

    def add_policy(self, route: Route, policy: XmlElement) -> None:
        """Add the link of an address policy."""
        setting = policy.attributes.get("enable-divert-bindings")
        ignores_demand = policy.name == "bridge-to-address"
        self.broker.routes.append(route)
        self.server.policies[route.id] = self.truth("enable-divert-bindings", setting, default=ignores_demand)

    def requires(self, element: XmlElement, what: str, *release: int) -> bool:
        """Return whether the broker's version has a feature that came with `release`. Report MOM813 if not."""
        version, needed = self.context.version, ".".join(map(str, release))
        if not version.at_least(*release):
            message = phrase(
                "needs-artemis-version",
                what=what,
                needed=needed,
                assumption=version.assumed("Artemis", support_of("artemis").current),
            )
            self.broker.report("MOM813", element.at, message, "upgrade the broker", label="not in this version")
        return version.at_least(*release)

    def check(self, element: XmlElement, section: str, what: str) -> None:
        """Report the attributes and children of an element that a section of the support table does not list."""
        attributes = [
            (key, value.at) for key, value in element.attributes.items() if key not in ("xmlns", "base", "xi")
        ]
        for name, at in (*attributes, *((child.name, child.at) for child in element.children)):
            if support_of("artemis").find(section, name) is None:
                self.unknown_setting(name, at, what)


def undeclared_note(queue: Token) -> tuple[At, str, str]:
    """Return the location, message and help of the MOM816 for a queue whose address is unknown."""
    message = phrase("queue-address-assumed", queue=queue.text[:80])
    return queue.at, message, "declare the queue in `addresses`"


def is_observer(plugin: XmlElement) -> bool:
    """Return whether a plugin leaves messages alone. Broker properties add ``.class`` to its name."""
    name = plugin.attributes.get("class-name")
    return name is not None and name.text.strip().removesuffix(".class") in _OBSERVERS


def only_adds_headers(transformer: XmlElement) -> bool:
    """Return whether a transformer only sets application properties."""
    name = transformer.value("class-name") or transformer.text
    settings = [child.attributes.get("key") for child in transformer.children if child.name != "class-name"]
    return (
        name is not None
        and name.text == f"{_PACKAGE}.transformer.AddHeadersTransformer"
        and all(key and not _RESERVED.match(key.text) and not unknown_names(key.text) for key in settings)
    )

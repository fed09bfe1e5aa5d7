"""Applies Artemis broker properties, in Java properties or JSON syntax, to the elements of ``broker.xml``.

The tables map the name of a property to its *target*. A target is a path of child elements, with ``@name`` for an
attribute. A final ``*`` marks a collection whose next key segment is a member's name, and ``+`` marks a comma-separated
list. ``.`` is the element itself. An empty target has no effect on routing. Other properties have the name of their
element in camel case.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Final, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.properties_syntax import read_properties
from momlint.readers.products.templates import RENDER, mask_template
from momlint.readers.products.text import read_text
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.json_values import parse_json
from momlint.source.origin import Sourced
from momlint.source.placeholders import PLACEHOLDER, unknown_names
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value

#: The largest number of segments in a key. Real keys have up to ten.
MAX_SEGMENTS: Final = 32
#: The segments of a key, and the value.
_Property: TypeAlias = tuple[Sequence[Token], Token]

_PEERS: Final = {
    "staticConnectors": "static-connectors/connector-ref+",
    "discoveryGroupName": "discovery-group-ref@discovery-group-name",
}
_FILTER: Final = {"filterString": "filter@string"}
_STREAM: Final = _PEERS | {
    "connectionConfiguration": ".",
    "policyRefs": "policy@ref+",
    "upstreamConfigurationRef": "upstream-connector-ref",
    "upstreamConfiguration": "",
    "username": "@user",
    "password": "@password",
}
_POLICY: Final = {
    "includes": "include*",
    "excludes": "exclude*",
    "properties": "property*",
    "maxHops": "@max-hops",
    "includeFederated": "@include-federated",
    "enableDivertBindings": "@enable-divert-bindings",
    "includeDivertBindings": "@enable-divert-bindings",
    "filter": "@filter",
    "remoteAddress": "@remote-address",
    "remoteAddressPrefix": "@remote-address-prefix",
    "remoteAddressSuffix": "@remote-address-suffix",
    "remoteTerminusCapabilities": "@remote-terminus-capabilities",
}
_ELEMENT: Final = {
    "matchAddress": "@address-match",
    "queueName": "@queue-name",
    "addressFilter": "@address-filter",
    "mirrorSNF": "",
    "properties": "",
}
_GROUP: Final = {
    "endpointFactory": ".",
    "broadcastEndpointFactory": ".",
    "channelName": "jgroups-channel",
    "connectorInfos": "connector-ref+",
}

#: Properties of any element.
COMMON: Final = {"transformerConfiguration": "transformer", "name": "", "type": "", "clientFailureCheckPeriod": ""}
#: The properties of each element, by a regular expression for its name.
TARGETS: Final[dict[str, dict[str, str]]] = {
    "core": {
        "name": "name",
        "AMQPConnections": "broker-connections/amqp-connection*",
        "AMQPConnection": "broker-connections/amqp-connection*",
        "acceptorConfigurations": "acceptors/acceptor*",
        "addressConfigurations": "addresses/address*",
        "addressSettings": "address-settings/address-setting*",
        "addressesSettings": "address-settings/address-setting*",
        "bindingsDirectory": "bindings-directory",
        "bridgeConfigurations": "bridges/bridge*",
        "broadcastGroupConfigurations": "broadcast-groups/broadcast-group*",
        "brokerPlugins": "broker-plugins/broker-plugin*",
        "clusterConfigurations": "cluster-connections/cluster-connection*",
        "clusterPassword": "cluster-password",
        "clusterUser": "cluster-user",
        "connectorConfigurations": "connectors/connector*",
        "connectorServiceConfigurations": "connector-services/connector-service*",
        "discoveryGroupConfigurations": "discovery-groups/discovery-group*",
        "divertConfigurations": "diverts/divert*",
        "federationConfigurations": "federations/federation*",
        "HAPolicyConfiguration": "ha-policy",
        "incomingInterceptorClassNames": "remoting-incoming-interceptors/class-name+",
        "journalDatasync": "journal-datasync",
        "journalDirectory": "journal-directory",
        "journalSyncNonTransactional": "journal-sync-non-transactional",
        "journalSyncTransactional": "journal-sync-transactional",
        "largeMessagesDirectory": "large-messages-directory",
        "maskPassword": "mask-password",
        "networkCheckList": "network-check-list",
        "networkCheckURLList": "network-check-URL-list",
        "outgoingInterceptorClassNames": "remoting-outgoing-interceptors/class-name+",
        "pagingDirectory": "paging-directory",
        "persistenceEnabled": "persistence-enabled",
        "queueConfigs": "queues/queue*",
        "securityEnabled": "security-enabled",
        "storeConfiguration": "store",
        "wildcardConfiguration": "wildcard-addresses",
        "wildCardConfiguration": "wildcard-addresses",
    },
    "acceptor|connector": {"params": "param*"},
    "address": {"routingTypes": "@routing-types", "queueConfigs": "queue*", "queueConfigurations": "queue*"},
    "queue": _FILTER | {"enabled": "@enabled"},
    "divert": _FILTER,
    "transformer": {"transformerConfiguration": ".", "properties": "property*"},
    "(broadcast|discovery)-group": _GROUP,
    "cluster-connection": _PEERS
    | {
        "connectorName": "connector-ref",
        "messageLoadBalancingType": "message-load-balancing",
        "allowDirectConnectionsOnly": "static-connectors@allow-direct-connections-only",
        "duplicateDetection": "",
        "clusterNotificationInterval": "",
        "clusterNotificationAttempts": "",
    },
    "bridge": _PEERS
    | _FILTER
    | {
        "bridgeFromAddressPolicies": "bridge-from-address*",
        "bridgeToAddressPolicies": "bridge-to-address*",
        "bridgeFromQueuePolicies": "bridge-from-queue*",
        "bridgeToQueuePolicies": "bridge-to-queue*",
        "properties": "",
        "reconnectAttemptsOnSameNode": "",
        "configurationManaged": "",
        "parentName": "",
    },
    "federation": {
        "upstreamConfigurations": "upstream*",
        "downstreamConfigurations": "downstream*",
        "addressPolicies": "address-policy*",
        "queuePolicies": "queue-policy*",
        "policySets": "policy-set*",
        "localAddressPolicies": "local-address-policy*",
        "remoteAddressPolicies": "remote-address-policy*",
        "localQueuePolicies": "local-queue-policy*",
        "remoteQueuePolicies": "remote-queue-policy*",
        "properties": "property*",
        "credentials": ".",
        "user": "@user",
        "password": "@password",
        "transformerConfigurations": "transformer*",
    },
    "upstream|downstream|policy-set": _STREAM,
    ".*(address|queue)-policy|bridge-.*": _POLICY,
    "include|exclude": {"addressMatch": "@address-match", "queueMatch": "@queue-match"},
    "amqp-connection": {
        "uri": "@uri",
        "user": "@user",
        "password": "@password",
        "autostart": "@auto-start",
        "federations": "federation*",
        "bridges": "bridge*",
        "mirrors": "mirror*",
        "connectionElements": "mirror*",
        "senders": "sender*",
        "receivers": "receiver*",
        "peers": "peer*",
        "transportConfigurations": "",
    },
    "mirror|sender|receiver|peer": _ELEMENT,
}
#: The attribute that identifies a member of a collection, where it is not ``name``.
KEYS: Final = {"param": "key", "property": "key", "address-setting": "match", "broker-plugin": "class-name"}


class Properties:
    """Changes a ``core`` element as the broker changes its configuration. Later properties win."""

    def __init__(self, config: ArtemisConfig, core: XmlElement) -> None:
        self._config = config
        self._core = core
        #: The members of each collection by name. The parent is kept so that its id stays unique.
        self._members: dict[tuple[int, str], tuple[XmlElement, dict[str, XmlElement]]] = {}

    def load(self, file: File) -> None:
        """Apply a file, and add it to the broker's texts."""
        broker = self._config.broker
        text, problems, is_text = read_text(file.data, file.name, latin1=True)
        broker.texts.append((file.name, text))
        broker.problems += problems
        self._config.partial |= not is_text
        try:
            if re.match(r"\s*\{(?![{%#])", text.text):
                whole = PackagingFile(file.name, text, ".").whole()
                for path, value in self._flatten(parse_json(whole), ()):
                    self._apply(path, value, "-")
            elif is_text:
                self._load_lines(len(broker.texts) - 1)
        except Invalid as error:
            self._config.partial = True
            broker.problems.append(error.problem)

    def update(self, values: Mapping[str, Sourced]) -> None:
        """Apply properties from a command line or the environment."""
        for key, value in values.items():
            at = self._config.broker.at(value)
            self.set(Token(key, at), Token(value.value, at))

    def set(self, key: Token, value: Token, quote: str = '"', removal: str = "-") -> None:
        """Apply one property. `quote` surrounds a segment that contains dots, and `removal` deletes a member."""
        text, at, mark = fill(key.text, self._config.context.variables), key.at, re.escape(quote)
        is_verbatim = at.line == at.end_line and at.end_column - at.column == len(text)
        # A segment is quoted, or ends at the next dot outside a placeholder.
        pattern = rf"{mark}(.{{1,500}}?){mark}|(?:\$\{{[^{{}}]*\}}|\{{\{{[^{{}}]*\}}\}}|[^.])+"
        path = []
        for segment in re.finditer(pattern, text):
            segment_at = at
            if is_verbatim:
                segment_at = at._replace(column=at.column + segment.start(), end_column=at.column + segment.end())
            path.append(Token(segment[1] or segment[0], segment_at))
        if path and PLACEHOLDER.match(path[0].text):
            self._config.partial = True
            self._config.incomplete(at, phrase("generated-settings"), RENDER)
        elif path:
            self._apply(path, value, removal)

    def _load_lines(self, number: int) -> None:
        source, is_partial = mask_template(self._config.broker, number)
        self._config.partial |= is_partial
        settings = list(read_properties(Text(source)))
        values = {key.text: value.text for key, value in settings}
        quote, removal = values.get("key.surround") or '"', values.get("remove.value", "-")
        for key, value in settings:
            name, located_value = (Token(token.text, token.at._replace(text=number)) for token in (key, value))
            self.set(name, located_value, quote, removal)

    def _flatten(self, value: Value, path: tuple[Token, ...]) -> Iterator[_Property]:
        at = self._config.broker.at
        if isinstance(value, Table):
            for key, item in value.items():
                yield from self._flatten(item, (*path, Token(key.strip('"'), at(value.at[key].sourced()))))
        elif isinstance(value, Scalar):
            yield path, Token(value.value, at(value.sourced()))
        elif value is not None:
            yield path, Token(",".join(entry.value for entry in value if isinstance(entry, Scalar)), path[-1].at)

    def _apply(self, path: Sequence[Token], value: Token, removal: str) -> None:
        if len(path) > MAX_SEGMENTS:
            self._config.incomplete(path[0].at, phrase("too-many-segments", limit=MAX_SEGMENTS), "correct the key")
        elif path[0].text in TARGETS["core"]:
            text = fill(value.text, self._config.context.variables).strip()
            self._descend(self._core, path, None if text == removal else Token(text, value.at))
        elif len(path) > 2 and re.match(r"(?i)amqp.?conn|(?:bridge|cluster|federation|divert)s?conf", path[0].text):
            self._config.unknown_setting(path[0].text, path[0].at, "the broker properties")

    def _descend(self, element: XmlElement, path: Sequence[Token], value: Token | None) -> None:
        """Set the property at `path` below an element. A `value` of None removes it."""
        first, *rest = path
        if unknown_names(first.text):
            self._config.partial = self._config.broker.is_unknown(first.text, first.at, "setting name")
            return
        # An element of an AMQP connection starts as a mirror. Its `type` can make it a sender, receiver or peer.
        if element.name == "mirror" and first.text == "type" and value and value.text in ("SENDER", "RECEIVER", "PEER"):
            element.name = value.text.lower()
        target = _target(element.name, first.text)
        if not target:
            return
        names, _, attribute = target.rstrip("*+").partition("@")
        *parents, name = names.split("/")
        for parent in parents:
            element = _ensure_child(element, parent, first)
        if target.endswith("*"):
            self._set_member(element, name, rest, value)
        elif target.endswith("+") or (value is None and not rest and name):
            # A list replaces all children of this name. A removal has no items, so it only deletes them.
            element.children = [child for child in element.children if child.name != name]
            for item in _items(value):
                element.children.append(XmlElement(name, item.at, {}, closed=True))
                _assign(element.children[-1], attribute, item)
        elif rest:
            self._descend(_ensure_child(element, name, first), rest, value)
        elif value is not None and name != ".":
            _assign(_ensure_child(element, name, first), attribute, value)

    def _set_member(self, parent: XmlElement, name: str, path: Sequence[Token], value: Token | None) -> None:
        """Set a property of one `name` element in a collection. The first segment of `path` names that member.

        A missing member is created. A `value` of None removes the member if `path` has no further segment.
        """
        if not path:
            return
        key, (member_name, *rest) = KEYS.get(name, "name"), path
        if (id(parent), name) not in self._members:
            known = {child.attributes[key].text: child for child in parent.all(name) if key in child.attributes}
            self._members[id(parent), name] = parent, known
        members = self._members[id(parent), name][1]
        if value is None and not rest:
            removed = members.pop(member_name.text, None)
            for holder in (parent, *parent.children):
                holder.children = [child for child in holder.children if child is not removed]
            return
        if member_name.text not in members:
            members[member_name.text] = XmlElement(name, member_name.at, {key: member_name}, closed=True)
            parent.children.append(members[member_name.text])
        if rest:
            self._descend(members[member_name.text], rest, value)
        elif value is not None and key == "key":
            members[member_name.text].attributes["value"] = value


@lru_cache(maxsize=1024)
def _target(element: str, name: str) -> str:
    """Return the path that a property sets below an element. See `momlint.readers.products.artemis.properties`."""
    element_targets = next((targets for pattern, targets in TARGETS.items() if re.fullmatch(pattern, element)), {})
    return element_targets.get(name, COMMON.get(name, re.sub(r"(?<=[a-z])(?=[A-Z])|[^\w-]", "-", name).lower()))


def _ensure_child(parent: XmlElement, name: str, key: Token) -> XmlElement:
    """Create a child element at `key`, unless the parent has one. Return the child."""
    child = parent if name in ("", ".") else parent.child(name)
    if child is None:
        child = XmlElement(name, key.at, {}, closed=True)
        parent.children.append(child)
    return child


def _items(value: Token | None) -> list[Token]:
    """Return the items of a comma-separated value."""
    if value is None:
        return []
    return [Token(part.strip(), value.at) for part in value.text.split(",") if part.strip()]


def _assign(element: XmlElement, attribute: str, value: Token) -> None:
    if attribute:
        element.attributes[attribute] = value
    else:
        element.text = value if value.text else None

"""Reads the broker-wide parts of ``broker.xml``: wildcards, transports, discovery groups, addresses and the HA policy.

The ``ha-policy`` may come from XML or from broker properties, in the old or the new spelling.
"""

from __future__ import annotations

from typing import Final

from momlint.model.network.locations import At
from momlint.model.network.model import Listener
from momlint.model.network.protocols import Protocol
from momlint.model.network.topics import has_wildcard
from momlint.readers.products.artemis import dropped_messages
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.dropped_messages import targets
from momlint.readers.products.artemis.durability import REMOVING, declared_durability, durable_setting
from momlint.readers.products.artemis.model import ANYCAST, MULTICAST, DeclaredQueue, HaPolicy, Prefix, Wildcards
from momlint.readers.products.artemis.transports import with_transport
from momlint.readers.products.artemis.uris import options, parameters, parse_uri, transport_uri
from momlint.readers.products.xml_syntax import XmlElement

_ADDRESS_SETTINGS: Final = (
    "redistribution-delay",
    "auto-create-addresses",
    "default-address-routing-type",
    *REMOVING,
    *dropped_messages.SETTINGS,
)
_PROTOCOLS: Final[dict[str, Protocol]] = {
    "AMQP": "amqp10",
    "MQTT": "mqtt",
    **dict.fromkeys(("CORE", "HORNETQ", "OPENWIRE", "STOMP"), "other"),
}

#: Whether each role is that of a backup. Artemis 2.32 renamed them.
_ROLES: Final = {"primary": False, "master": False, "backup": True, "slave": True}
#: The values of the property ``HAPolicyConfiguration``, each with whether it replicates and whether it is a backup.
_TYPES: Final = {
    **dict.fromkeys(("SHARED_STORE_PRIMARY", "SHARED_STORE_MASTER"), (False, False)),
    **dict.fromkeys(("SHARED_STORE_BACKUP", "SHARED_STORE_SLAVE"), (False, True)),
    **dict.fromkeys(("REPLICATION_PRIMARY_QUORUM_VOTING", "REPLICATED"), (True, False)),
    **dict.fromkeys(("REPLICATION_BACKUP_QUORUM_VOTING", "REPLICA"), (True, True)),
    **dict.fromkeys(("REPLICATION_PRIMARY_LOCK_MANAGER", "PRIMARY"), (True, False)),
    **dict.fromkeys(("REPLICATION_BACKUP_LOCK_MANAGER", "BACKUP"), (True, True)),
}
_MANAGERS: Final = ("manager", "distributed-manager-configuration")


def read_declarations(config: ArtemisConfig, core: XmlElement) -> None:
    """Record a broker's declarations in `config`."""
    _read_wildcards(config, core)
    _read_transports(config, core)
    _read_groups(config, core)
    _read_addresses(config, core)
    _read_queues(config, core)
    _read_address_settings(config, core)
    policy = config.server.ha_policy = read_ha_policy(core)
    config.server.backup = policy.at if policy and policy.is_backup else None
    for transformer in core.all("transformer"):
        if name := transformer.attributes.get("name"):
            config.transformers.setdefault(name.text, []).append(transformer)
    config.diverted.update(name for divert in core.all("divert") for name in targets(divert))
    if any(core.all("cluster-connection")):
        return  # In a cluster, a divert is never part of a bridge's link.
    for divert in core.all("divert"):
        source, target = divert.value("address"), divert.value("forwarding-address")
        if source is not None and target is not None:
            config.diverts.setdefault(target.text, []).append((source, divert))


def _read_wildcards(config: ArtemisConfig, core: XmlElement) -> None:
    element = core.child("wildcard-addresses")
    for key in Wildcards._fields:
        name = key.replace("_", "-")
        character = None if element is None else element.value(name)
        if character is not None and len(character.text) == 1:
            config.server.wildcards = config.wildcards._replace(**{key: character.text})
        elif character is not None:
            config.invalid(name, character, "a single character")


def _read_transports(config: ArtemisConfig, core: XmlElement) -> None:
    """Record the connectors, and the listeners, address prefixes and connection routers of the acceptors."""
    for element in core.all("connector"):
        if name := element.attributes.get("name"):
            config.connectors.setdefault(name.text, transport_uri(element))
            config.connector_elements.setdefault(name.text, element)
    ports = []
    for element in core.all("acceptor"):
        if config.is_loaded_as_written and "name" not in element.attributes:
            continue  # The broker fails to create it, and starts without it.
        uri, acceptor_options = transport_uri(element), options(element)
        named = [name.strip() for name in acceptor_options.get("protocols", "").split(",")]
        # An acceptor without a known protocol accepts all of them.
        is_known = _PROTOCOLS.keys() >= {*named}
        protocols = frozenset(_PROTOCOLS[name] for name in named) if is_known else frozenset()
        for address in parse_uri(uri):
            config.add_host(address)
            ports.append(address.port)
            if address.port:
                listener = Listener(address.port, address.at, protocols, bind=address.host)
                config.broker.listeners.append(with_transport(config, element, listener))
            for kind in (ANYCAST, MULTICAST):
                texts = filter(None, acceptor_options.get(f"{kind}Prefix", "").split(","))
                config.server.prefixes += (Prefix(address.port, text, kind) for text in texts)
            if "router=" in uri.text or "router" in parameters(element):
                config.server.routed_ports.add(address.port)
    has_all_acceptors = bool(ports) or config.is_loaded_as_written
    config.broker.ports_known = has_all_acceptors and all(ports) and not config.partial and not config.lacks_xml


def _read_groups(config: ArtemisConfig, core: XmlElement) -> None:
    for element in core.all("broadcast-group", "discovery-group"):
        parts = map(element.value, ("group-address", "group-port", "jgroups-channel"))
        key, name = " ".join(part.text for part in parts if part), element.attributes.get("name")
        if element.name == "discovery-group" and name is not None:
            config.groups[name.text] = key
        elif element.name == "broadcast-group" and key:
            config.server.broadcasts.add(key)
            config.advertise(element.child("connector-ref"))


def _read_addresses(config: ArtemisConfig, core: XmlElement) -> None:
    """Record each declared address with its routing types and its queues."""
    for address in core.all("address"):
        name = address.attributes.get("name")
        if name is None:
            continue
        stated = [address.attributes.get("routing-types"), *(child.text for child in address.all("routing-type"))]
        types = " ".join(
            [*(child.name for child in address.children), *(value.text.lower() for value in stated if value)]
        )
        if "cast" in types and name.text and not has_wildcard(name.text):
            same_type = config.server.multicast if "multicast" in types else config.server.anycast
            same_type.add(config.dotted(name.text))
        routing_types = frozenset(kind for kind in (ANYCAST, MULTICAST) if kind in types)
        config.server.addresses[name.text] = routing_types
        anycast = {id(queue) for section in address.all(ANYCAST) for queue in section.children}
        for queue in address.all("queue"):
            _add_queue(config, queue, name.text, is_anycast=id(queue) in anycast or routing_types == {ANYCAST})


def _add_queue(config: ArtemisConfig, queue: XmlElement, address: str, *, is_anycast: bool) -> None:
    if queue_name := queue.attributes.get("name"):
        stated = queue.value("routing-type")
        is_anycast = is_anycast if stated is None else stated.text.lower() == ANYCAST
        has_filter, durability = config.selector(queue) is not None, declared_durability(config.broker, queue)
        declared = DeclaredQueue(address, is_anycast, has_filter, durability, *durable_setting(queue, queue_name))
        config.server.declared_queues.setdefault(queue_name.text, declared)
        types = config.server.addresses.get(address, frozenset())
        config.server.addresses[address] = types | {ANYCAST if is_anycast else MULTICAST}


def _read_queues(config: ArtemisConfig, core: XmlElement) -> None:
    """Record the queues that are declared outside an address, and the filters of all queues.

    Call this after `_read_addresses`, because it also builds `server.queues` from all declared queues.
    """
    for queue in core.all("queue"):
        queue_name, address = queue.attributes.get("name"), queue.value("address")
        if queue_name is not None and address is not None and queue_name.text not in config.server.declared_queues:
            _add_queue(config, queue, address.text, is_anycast=False)
        if queue_name is not None and (selector := config.selector(queue)) is not None:
            config.queue_filters[queue_name.text] = selector
    declared = config.server.declared_queues.items()
    config.server.queues = {
        (config.dotted(queue.address), config.dotted(name)) for name, queue in declared if queue.address
    }


def _read_address_settings(config: ArtemisConfig, core: XmlElement) -> None:
    for setting in core.all("address-setting"):
        match = setting.attributes.get("match")
        for name in _ADDRESS_SETTINGS:
            if match is not None and (value := setting.value(name)) is not None:
                config.server.address_settings.setdefault(name, {})[config.wildcards.standard(match.text)] = value


def read_ha_policy(core: XmlElement) -> HaPolicy | None:
    """Return the policy of a primary, a backup or a colocated broker, or None if the broker has no such role."""
    policy = next(core.all("ha-policy"), None)
    if policy is None:
        return None
    if policy.text is not None:
        if policy.text.text == "COLOCATED":
            return HaPolicy(policy.at, is_colocated=True)
        role = _TYPES.get(policy.text.text)
        return None if role is None else _policy(core, policy, policy.at, *role)
    for kind in policy.all("replication", "shared-store"):
        for mode in kind.children:
            if mode.name == "colocated":
                return HaPolicy(mode.at, is_colocated=True)
            if mode.name in _ROLES:
                return _policy(core, policy, mode.at, kind.name == "replication", _ROLES[mode.name])
    return None


def _policy(core: XmlElement, policy: XmlElement, at: At, replicates: bool, is_backup: bool) -> HaPolicy:
    """Return the policy of a primary or backup, with the settings below `policy` and the network check of `core`."""
    # A property is a direct child of the policy, and overrides the setting of the XML element.
    scale_down = next(policy.all("scale-down", "scale-down-configuration"), None)
    nested = {id(element) for element in scale_down.walk()} if scale_down else set()
    values = {element.name: element.text for element in policy.walk() if element.text and id(element) not in nested}
    enabled = scale_down and scale_down.value("enabled")
    pings = any(core.value(name) for name in ("network-check-list", "network-check-URL-list"))
    return HaPolicy(
        at,
        replicates=replicates,
        is_backup=is_backup,
        group=values["group-name"].text if "group-name" in values else "",
        has_lock_manager=any(policy.all(*_MANAGERS)),
        quorum_size=None if pings else values.get("quorum-size"),
        scales_down=scale_down is not None and not (enabled and enabled.text in ("false", "0")),
    )

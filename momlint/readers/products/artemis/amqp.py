"""Turns Artemis AMQP broker connections into links: federation, mirrors, bridges, senders and receivers.

A setting becomes a gap if momlint cannot follow it between two Artemis brokers.

Only federation counts hops. Bridges, senders and receivers have no loop prevention, which makes their routes
`unguarded`. They can also connect to another product, so each is recorded as an `AmqpPolicy` too. Once all brokers are
known, `momlint.readers.products.artemis.other_products` uses that record if the remote broker is not Artemis.
"""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import Durability, worst
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Filter, Route
from momlint.readers.products.artemis.clusters import read_prefixes
from momlint.readers.products.artemis.config import ArtemisConfig, undeclared_note
from momlint.readers.products.artemis.durability import address_durability, durable_flag, reconnection
from momlint.readers.products.artemis.model import BY_AMQP, AmqpPolicy
from momlint.readers.products.artemis.policies import matched, read_queue_policy, route_filters
from momlint.readers.products.artemis.prefixes import AddressSet
from momlint.readers.products.artemis.security import attribute_login
from momlint.readers.products.artemis.transports import add_amqp_connections
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

#: The queue pattern of a link that selects by address alone.
_ANY_QUEUE = "#"


def read_amqp(config: ArtemisConfig, element: XmlElement) -> None:
    """Add the links of an ``amqp-connection``."""
    config.check(element, "amqp-connection", "an AMQP connection")
    if config.lacks_xml and "uri" not in element.attributes:
        config.incomplete(element.at, phrase("connection-address-unknown"), "set its `uri`")
        return
    uri = config.uri_of(element, "connection", "tcp://host:5672")
    if uri is None or not config.truth("auto-start", element.attributes.get("auto-start"), default=True, unknown=False):
        return
    connection_name = element.attribute("name", "amqp").text
    addresses = config.addresses(uri)
    if not addresses:
        return
    config.broker.peers.append(addresses[0])
    remote = End(addresses=tuple(addresses))
    for child in element.children:
        match child.name:
            # The numbers are the first Artemis release with the feature.
            case "federation" if config.requires(child, "AMQP federation", 2, 31):
                _federate(config, child, connection_name, remote)
            case "bridge" if config.requires(child, "an AMQP bridge", 2, 41):
                _bridge(config, child, connection_name, remote)
            case "sender" | "receiver":
                _transfer(config, child, connection_name, remote)
            case "mirror":
                _mirror(config, child, connection_name, remote, reconnection(config.broker, element))
            case "peer":
                config.incomplete(child.at, phrase("peer-connection"))
    add_amqp_connections(config, uri, attribute_login(config, element), config.routes_to(remote))


def _federate(config: ArtemisConfig, element: XmlElement, connection_name: str, remote: End) -> None:
    """Read the queue and address policies of a ``federation``. A remote policy sends, and a local one receives."""
    config.check(element, "AMQP federation", "a federation over AMQP")
    for policy in element.children:
        if policy.name in ("local-queue-policy", "remote-queue-policy") and _includes_any(config, policy):
            config.check(policy, "queue-policy", "a queue policy")
            outward = policy.name == "remote-queue-policy"
            config.server.queue_policies.append(
                read_queue_policy(config, policy, connection_name, remote, outward=outward)
            )
        if policy.name not in ("local-address-policy", "remote-address-policy"):
            continue
        config.check(policy, "address-policy", "an address policy")
        max_hops_at, max_hops = config.limit(policy)
        filters = config.matches(policy)
        config.report_unmodelled(policy)
        for child in policy.children:
            if child.name == "property" and child.attribute("key").text == "ignoreAddressBindingFilters":
                message = phrase("copies-depend-on-filters")
                config.incomplete(child.at, message, "make sure that the subscribers' filters do not overlap")
        if not _includes_any(config, policy):
            continue
        route = Route(
            id=config.unique_id(f"{connection_name}.{policy.attribute('name', policy.name).text}"),
            at=max_hops_at,
            outward=policy.name == "remote-address-policy",
            filters=route_filters(filters, ()),
            remote=remote,
            max_hops=max_hops if max_hops > 0 else None,
            counter=BY_AMQP,
        )
        if route.filters and config.has_room():
            config.add_policy(route, policy)


def _includes_any(config: ArtemisConfig, policy: XmlElement) -> bool:
    """Return whether an AMQP policy has an `include`. Without one it matches nothing, which is reported."""
    has_include = policy.child("include") is not None
    if not has_include and not config.partial:
        help_ = 'add `<include address-match="#"/>` for all addresses'
        config.broker.report("MOM805", policy.at, phrase("policy-without-include"), help_, label="nothing passes")
    return has_include


def _bridge(config: ArtemisConfig, element: XmlElement, connection_name: str, remote: End) -> None:
    config.check(element, "AMQP bridge", "a bridge over AMQP")
    for policy in element.children:
        if policy.name in ("bridge-from-queue", "bridge-to-queue") and _includes_any(config, policy):
            _bridge_queues(config, policy, connection_name, remote)
        elif policy.name in ("bridge-from-address", "bridge-to-address") and _includes_any(config, policy):
            _bridge_addresses(config, policy, connection_name, remote)


def _bridge_addresses(config: ArtemisConfig, element: XmlElement, connection_name: str, remote: End) -> None:
    """Read an address policy of a bridge."""
    settings, name = _settings(element), element.attribute("name", element.name)
    config.report_unmodelled(element)
    passes_filter = "filter" not in settings or config.passes_selector(settings["filter"].at)
    override = next((settings[key] for key in ("remoteaddress", "remoteaddresssuffix") if key in settings), None)
    gap = Token(phrase("remote-address-changed"), override.at) if override else None
    prefix = settings.get("remoteaddressprefix", Token("", element.at))
    if config.broker.is_unknown(prefix.text, prefix.at, "remote address prefix"):
        return
    outward = element.name == "bridge-to-address"
    remote_prefix = config.dotted(prefix.text)
    matches = config.matches(element)
    route_id = config.unique_id(f"{connection_name}.{name.text}")
    route = Route(route_id, name.at, outward=outward, filters=(), remote=remote, unguarded=True)
    included_addresses, excluded_addresses = matches
    includes = [(pattern.text, _ANY_QUEUE) for pattern in included_addresses]
    excludes = [(pattern.text, _ANY_QUEUE) for pattern in excluded_addresses]
    _record_amqp_policy(config, AmqpPolicy(route, "address", includes, excludes, gap=gap), settings)

    def with_prefix(entry: Filter) -> Filter:
        """Add the prefix on the way to the remote broker, or remove it on the way from there."""
        if outward:
            return entry._replace(add=remote_prefix)
        return entry._replace(pattern=remote_prefix + entry.pattern, strip=remote_prefix)

    filters = tuple(map(with_prefix, route_filters(matches, ())))
    if filters and passes_filter and gap is None:
        config.add_policy(route._replace(filters=filters), element)


def _bridge_queues(config: ArtemisConfig, element: XmlElement, connection_name: str, remote: End) -> None:
    """Read a queue policy of a bridge. It pulls for local consumers, or pushes every message."""
    config.check(element, "AMQP bridge policy", "a bridge policy")
    override = next((value for key, value in element.attributes.items() if key.startswith("remote-address")), None)
    gap = Token(phrase("queue-address-changed"), override.at) if override else None
    passes_filter = "filter" not in element.attributes or config.passes_selector(element.attributes["filter"].at)
    policy = read_queue_policy(config, element, connection_name, remote, outward=element.name == "bridge-to-queue")
    settings = _settings(element)
    _record_amqp_policy(config, AmqpPolicy(policy.route, "queue", policy.includes, policy.excludes, gap=gap), settings)
    if gap is not None or not passes_filter:
        return
    server = config.server
    if not policy.route.outward:
        server.queue_policies.append(policy)
        return
    # A multicast address without a declared queue has nothing that the bridge could read.
    queueless_topics = AddressSet.named(server.multicast - {address for address, _ in server.queues})
    pushed_addresses = matched(policy, server.queues) - queueless_topics
    if pushed_addresses:
        config.broker.routes.append(pushed_addresses.restrict(policy.route._replace(unguarded=True), policy.route.at))


def _settings(policy: XmlElement) -> dict[str, Token]:
    """Return the attributes and properties of a bridge policy, by their names in lower case and without hyphens."""
    pairs = (child.attributes for child in policy.children if child.name == "property")
    settings = policy.attributes | {
        pair["key"].text: pair["value"] for pair in pairs if {"key", "value"} <= pair.keys()
    }
    return {key.lower().replace("-", ""): value for key, value in settings.items()}


def _record_amqp_policy(config: ArtemisConfig, policy: AmqpPolicy, settings: dict[str, Token]) -> None:
    """Record a policy with the settings that determine its name at the remote broker."""
    keys = ("remoteaddressprefix", "remoteaddress", "remoteaddresssuffix", "remoteterminuscapabilities")
    prefix, address, suffix, capabilities = (settings[key].text if key in settings else "" for key in keys)
    # The failover addresses are peers too. `read_amqp` has added the first address.
    config.broker.peers += policy.route.remote.addresses[1:]
    config.server.amqp_policies.append(
        policy._replace(
            route=policy.route.may_block() if "filter" in settings else policy.route,
            prefix=prefix,
            remote_address=address.strip(),
            suffix=suffix,
            # Another capability, such as that of a waypoint, can change the meaning of the name.
            is_exact=capabilities in ("", "queue", "topic") and not unknown_names(prefix + address + suffix),
        )
    )


def _mirror(
    config: ArtemisConfig, element: XmlElement, connection_name: str, remote: End, connection: Durability
) -> None:
    config.check(element, "mirror", "a mirror")
    if not config.context.version.at_least(2, 18):
        config.incomplete(element.at, phrase("old-mirror"), "upgrade the broker")
        return
    address_filter = element.attribute("address-filter")
    unmodelled = "also mirrors queues and acknowledgements"
    route = Route(
        config.unique_id(f"{connection_name}.mirror"),
        address_filter.at,
        outward=True,
        filters=(),
        remote=remote,
        unmodelled=unmodelled,
    )
    expiry = address_durability(config.broker, config.server, None)
    route = route._replace(durability=worst(connection, durable_flag(config.broker, element), expiry))
    config.server.mirrors.append((route, read_prefixes(config, address_filter, "address filter")))


def _transfer(config: ArtemisConfig, element: XmlElement, connection_name: str, remote: End) -> None:
    """Add the link for a ``sender`` or ``receiver``."""
    match, queue = element.attributes.get("address-match"), element.attributes.get("queue-name")
    selected = match if match is not None else queue
    if selected is None:
        config.incomplete(
            element.at, phrase("no-address-named", element=element.name), "set `address-match` or `queue-name`"
        )
        return
    if match is not None:
        pattern = config.pattern(match)
        queues = _ANY_QUEUE
    else:
        if config.is_undeclared(selected):
            config.incomplete(*undeclared_note(selected))
        pattern = config.pattern(Token(config.bound_to(selected), selected.at))
        # A fully qualified name has the form `address::queue`.
        queues = config.dotted(selected.text.rpartition("::")[2])
    if pattern is None:
        return
    route_id = config.unique_id(f"{connection_name}.{element.name}")
    route = Route(route_id, selected.at, outward=element.name == "sender", filters=(), remote=remote, unguarded=True)
    address_filter = Filter(pattern.text, strip="", add="", at=pattern.at)
    config.broker.routes.append(route._replace(filters=(address_filter,)))
    _record_amqp_policy(config, AmqpPolicy(route, "link", includes=[(pattern.text, queues)], excludes=[]), {})

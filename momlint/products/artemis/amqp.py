"""Turns Artemis AMQP broker connections into links: federation, mirrors, bridges, senders and receivers.

Only federation counts hops. Bridges, senders and receivers have no loop prevention.
"""

from __future__ import annotations

from momlint.network.locations import Token
from momlint.network.model import End, Filter, Route
from momlint.products.artemis.cluster_settings import read_prefixes
from momlint.products.artemis.config import Config, undeclared_note
from momlint.products.artemis.filters import route_filters
from momlint.products.artemis.model import BY_AMQP
from momlint.products.artemis.prefixes import AddressSet
from momlint.products.artemis.queues import matched, read_queue_policy
from momlint.products.xml_syntax import Element


def read_amqp(config: Config, element: Element) -> None:
    """Add the links of an ``amqp-connection``."""
    config.check(element, "amqp-connection", "an AMQP connection")
    name, start = element.attributes.get("name"), element.attributes.get("auto-start")
    if config.lacks_xml and "uri" not in element.attributes:
        config.incomplete(element.at, "the address of this connection is unknown", "set its `uri`")
        return
    uri = config.uri_of(element, "connection", "tcp://host:5672")
    if uri is None:
        return
    if not config.truth("auto-start", start, default=True, unknown=False):
        return
    called = "amqp" if name is None else name.text
    addresses = config.addresses(uri)
    if not addresses:
        return
    config.broker.peers.append(addresses[0])
    remote = End(addresses=tuple(addresses))
    for child in element.children:
        match child.name:
            case "federation" if config.requires(child, "AMQP federation", 2, 31):
                _federate(config, child, called, remote)
            case "bridge" if config.requires(child, "an AMQP bridge", 2, 41):
                _bridge(config, child, called, remote)
            case "sender" | "receiver":
                _transfer(config, child, called, remote)
            case "mirror":
                _mirror(config, child, called, remote)
            case "peer":
                config.incomplete(child.at, "momlint does not check `peer` connections to Qpid Dispatch routers")


def _federate(config: Config, element: Element, called: str, remote: End) -> None:
    config.check(element, "AMQP federation", "a federation over AMQP")
    for policy in element.children:
        if policy.name in ("local-queue-policy", "remote-queue-policy") and _includes_any(config, policy):
            config.check(policy, "queue-policy", "a queue policy")
            outward = policy.name == "remote-queue-policy"
            config.server.queue_policies.append(read_queue_policy(config, policy, called, remote, outward=outward))
        if policy.name not in ("local-address-policy", "remote-address-policy"):
            continue
        config.check(policy, "address-policy", "an address policy")
        at, hops = config.limit(policy)
        filters = config.matches(policy)
        config.report_unmodelled(policy)
        for child in policy.children:
            key = child.attributes.get("key")
            if child.name == "property" and key is not None and key.text == "ignoreAddressBindingFilters":
                message = "the number of copies depends on the subscribers' filters; momlint assumes one copy"
                config.incomplete(child.at, message, "make sure that the subscribers' filters do not overlap")
        if not _includes_any(config, policy):
            continue
        name = policy.attributes.get("name")
        route = Route(
            config.unique_id(f"{called}.{policy.name if name is None else name.text}"),
            at,
            policy.name == "remote-address-policy",
            route_filters(filters, ()),
            remote,
            max_hops=hops if hops > 0 else None,
            counter=BY_AMQP,
        )
        if route.filters and config.has_room():
            config.add_policy(route, policy)


def _includes_any(config: Config, policy: Element) -> bool:
    """Return whether an AMQP policy has an `include`. Without one it matches nothing, which is reported."""
    if any(child.name == "include" for child in policy.children):
        return True
    if config.partial:
        return False
    config.broker.report(
        "MOM805",
        policy.at,
        "without an `include` this policy matches no address",
        'add `<include address-match="#"/>` for all addresses',
        label="nothing passes",
    )
    return False


def _bridge(config: Config, element: Element, called: str, remote: End) -> None:
    config.check(element, "AMQP bridge", "a bridge over AMQP")
    for policy in element.children:
        if policy.name in ("bridge-from-queue", "bridge-to-queue") and _includes_any(config, policy):
            _bridge_queues(config, policy, called, remote)
        if policy.name not in ("bridge-from-address", "bridge-to-address") or not _includes_any(config, policy):
            continue
        outward = policy.name == "bridge-to-address"
        settings = {key.lower().replace("-", ""): value for key, value in policy.attributes.items()}
        for child in policy.children:
            key, value = child.attributes.get("key"), child.attributes.get("value")
            if child.name == "property" and key is not None and value is not None:
                settings[key.text.lower().replace("-", "")] = value
        config.report_unmodelled(policy)
        is_open = "filter" not in settings or config.passes_selector(settings["filter"].at)
        other = next((settings[key] for key in ("remoteaddress", "remoteaddresssuffix") if key in settings), None)
        if other is not None:
            config.incomplete(other.at, "momlint does not check a bridge that sets a remote address or suffix")
            continue
        prefix = settings.get("remoteaddressprefix")
        if prefix is not None and config.broker.is_unknown(prefix.text, prefix.at, "remote address prefix"):
            continue
        before = "" if prefix is None else prefix.text.replace(config.wildcards.delimiter, ".")
        filters = tuple(
            entry._replace(add=before) if outward else entry._replace(pattern=before + entry.pattern, strip=before)
            for entry in route_filters(config.matches(policy), ())
        )
        name = policy.attributes.get("name")
        route_id = config.unique_id(f"{called}.{policy.name if name is None else name.text}")
        at = policy.at if name is None else name.at
        if filters and is_open:
            config.add_policy(Route(route_id, at, outward, filters, remote, unguarded=True), policy)


def _bridge_queues(config: Config, element: Element, called: str, remote: End) -> None:
    """Read a queue policy of a bridge. It pulls for local consumers, or pushes every message."""
    config.check(element, "AMQP bridge policy", "a bridge policy")
    if other := next((one for key, one in element.attributes.items() if key.startswith("remote-address")), None):
        config.incomplete(other.at, "momlint does not check a queue policy that changes the remote address")
        return
    if "filter" in element.attributes and not config.passes_selector(element.attributes["filter"].at):
        return
    policy = read_queue_policy(config, element, called, remote, outward=element.name == "bridge-to-queue")
    server = config.server
    topics = AddressSet.named(server.multicast - {address for address, _ in server.queues})
    if not policy.route.outward:
        server.queue_policies.append(policy)
    elif carries := matched(policy, server.queues) - topics:
        config.broker.routes.append(carries.restrict(policy.route._replace(unguarded=True), policy.route.at))


def _mirror(config: Config, element: Element, called: str, remote: End) -> None:
    config.check(element, "mirror", "a mirror")
    if not config.context.version.at_least(2, 18):
        config.incomplete(element.at, "momlint does not check mirrors before Artemis 2.18", "upgrade the broker")
        return
    given = element.attributes.get("address-filter", Token("", element.at))
    unmodelled = "also mirrors queues and acknowledgements"
    route = Route(config.unique_id(f"{called}.mirror"), given.at, True, (), remote, unmodelled=unmodelled)
    config.server.mirrors.append((route, read_prefixes(config, given, "address filter")))


def _transfer(config: Config, element: Element, called: str, remote: End) -> None:
    """Add the link for a ``sender`` or ``receiver``."""
    match, queue = element.attributes.get("address-match"), element.attributes.get("queue-name")
    given = match if match is not None else queue
    if given is None:
        config.incomplete(element.at, f"this {element.name} names no address", "set `address-match` or `queue-name`")
        return
    if match is None and config.is_undeclared(given):
        config.incomplete(*undeclared_note(given))
    pattern = config.pattern(given if match is not None else Token(config.bound_to(given), given.at))
    if pattern is not None:
        route_id = config.unique_id(f"{called}.{element.name}")
        filters = (Filter(pattern.text, "", "", pattern.at),)
        outward = element.name == "sender"
        config.broker.routes.append(Route(route_id, given.at, outward, filters, remote, unguarded=True))

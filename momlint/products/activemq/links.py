"""Checks ActiveMQ network connectors once their remote brokers are known."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.base.labels import reserve
from momlint.network.addresses import Address
from momlint.network.locations import At
from momlint.network.model import Route
from momlint.products.activemq.connectors import DECLARE_PEERS
from momlint.products.activemq.default_ttl import check_default_ttl
from momlint.products.activemq.duplicates import check_duplicates
from momlint.products.activemq.handshakes import check_transports
from momlint.products.activemq.logins import check_logins
from momlint.products.activemq.model import Bridge, Connector, settings_of
from momlint.products.activemq.permissions import allows
from momlint.products.activemq.topic_links import ALSO_QUEUES, topic_links
from momlint.products.activemq.virtual import check_forwards
from momlint.products.amqp_keys import literal
from momlint.products.builder import BrokerBuilder
from momlint.products.discovery import Discovery
from momlint.products.linker import Linker
from momlint.products.queues import BrokerId, check_queues, has_unread_routes
from momlint.products.xml_values import DECLARE_LINKS


def connect(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Remove the links that carry nothing, and check TTLs, duplicates, queues and broker settings."""
    brokers = _Brokers(files, network)
    brokers.discover()
    bridges = [
        one
        for native in files
        for connector in settings_of(native).connectors
        for one in brokers.bridges(native, connector)
    ]
    check_logins(brokers.files, bridges, network)
    brokers.settle_permissions(bridges)
    for native in files:
        check_transports(native, network)
        native.links[:] = [link for link in native.links if brokers.keep(native, link)]
        native.clients[:] = [one for one in native.clients if brokers.at(native, one.address) != (native.id, "")]
    is_complete = not any(has_unread_routes(native) or native.unknown_filters for native in files)
    if is_complete and not network.declares_interest and not network.queues:
        check_default_ttl(bridges, network)
    brokers.check_settings(bridges)
    check_forwards(brokers.files, bridges, network)
    has_subscriptions = any(network.subscribed(native, broker.key) for native in files for broker in native.brokers)
    check_duplicates(bridges, network, has_subscriptions=has_subscriptions)
    check_queues(files, network, lambda name: filter(None, (one.route("queue", literal(name)) for one in bridges)))


class _Brokers:
    def __init__(self, files: Sequence[BrokerBuilder], network: Linker) -> None:
        self.files = {native.id: native for native in files}
        self.network = network
        self.discovered: dict[tuple[str, At], list[BrokerId]] = {}

    def discover(self) -> None:
        """Link each multicast connector to the brokers that announce themselves on its group."""
        groups = [
            (native, one, one.group)
            for native in self.files.values()
            for one in settings_of(native).connectors
            if one.group
        ]
        discovery = Discovery(list(self.files.values()) if groups else [])
        for native, connector, group in groups:
            found = self.discovered[native.id, connector.at] = [
                (one.id, "") for one in discovery.announcers(native, group)
            ]
            if not found:
                native.incomplete(
                    group.at, "the brokers that `multicast:` discovers at run time are unknown", DECLARE_PEERS
                )
            taken = {link.connection or "" for link in native.links}
            for remote in found:
                name = reserve(f"{connector.name.text} to {self.network.name(*remote)}", taken)
                native.links += (replace(link, other=remote) for link in topic_links(connector, name, ()))

    def at(self, native: BrokerBuilder, address: Address) -> BrokerId:
        """Return the broker at an address. The port selects one of several brokers in a file."""
        there = self.network.file_at(native, address)
        if there is None:
            return "", address.text
        return there.id, next((one for one in there.brokers if address.port in one.ports), there.brokers[0]).key

    def no_advisories(self, broker: BrokerId) -> At | None:
        return settings_of(self.files[broker[0]]).no_advisories.get(broker[1]) if broker[0] else None

    def bridges(self, native: BrokerBuilder, connector: Connector) -> Iterator[Bridge]:
        local = native.id, connector.broker
        failovers = [[self.at(native, one) for one in addresses] for addresses in connector.remotes]
        failovers += ([one] for one in self.discovered.get((native.id, connector.at), ()))
        for position, remotes in enumerate(failovers):
            for index, remote in enumerate(one for one in dict.fromkeys(remotes) if one != local):
                for source, target in [(local, remote), (remote, local)][: 1 + connector.duplex]:
                    sees_demand = self.no_advisories(target) is None
                    yield Bridge(native, connector, source, target, sees_demand, index > 0, position)

    def settle_permissions(self, bridges: Sequence[Bridge]) -> None:
        """Keep only the authorisation plugins that may restrict a bridge."""
        plugins = {
            (id_, key): one
            for id_, native in self.files.items()
            for key, one in settings_of(native).authorisation.items()
        }
        restricting = {
            end
            for one in bridges
            for end in (one.source, one.target)
            if end in plugins
            and not allows(plugins[end], one.connector, is_local=end == (one.native.id, one.connector.broker))
        }
        for id_, key in plugins.keys() - restricting:
            del settings_of(self.files[id_]).authorisation[key]

    def keep(self, native: BrokerBuilder, link: Route) -> bool:
        """Return whether a link can carry messages."""
        local = native.id, link.broker
        # A broker skips its own address, so all brokers can share one list (confirmed on ActiveMQ 5.17.2).
        link.addresses = [one for one in link.addresses if self.at(native, one) != local]
        if not link.addresses and link.other is None:
            return False
        remote = link.other or self.at(native, link.addresses[0])
        link.far_key = remote[1] if remote[0] else ""
        if (self.network.queues and link.guarantees) or any(
            not one.is_built_in for one in settings_of(native).forwards
        ):
            link.unmodelled = ALSO_QUEUES
        # A connector logs in at both ends.
        if any(id_ and key in settings_of(self.files[id_]).authorisation for id_, key in (local, remote)):
            self.network.may_block(link)
        return link.demand_hops is None or self.no_advisories(remote if link.outward else local) is None

    def check_settings(self, bridges: Sequence[Bridge]) -> None:
        """Report the settings of each broker that affect its bridges."""
        linked = {end for one in bridges for end in (one.source, one.target)}
        for bridge in bridges:
            self._check_advisories(bridge)
        for native in self.files.values():
            settings = settings_of(native)
            for connector in settings.connectors:
                # Without declared clients, every broker already counts as a subscriber.
                if connector.virtual_demand and (self.network.declares_interest or self.network.queues):
                    message = "momlint does not evaluate the `useVirtualDestSubs` attribute"
                    native.incomplete(connector.virtual_demand, message, DECLARE_LINKS)
            for key in (one.key for one in native.brokers if (native.id, one.key) in linked):
                for at, message in settings.unmodelled.get(key, ()):
                    native.incomplete(at, message, DECLARE_LINKS)
                if key in settings.authorisation:
                    message = "this plugin may block topics of a network connector; momlint assumes that it allows them"
                    help_ = "check that the connector's user may read and write its topics and the advisory topics"
                    native.incomplete(settings.authorisation[key].at, message, help_, is_filter=True)

    def _check_advisories(self, bridge: Bridge) -> None:
        disabled, lists = self.no_advisories(bridge.target), bridge.connector.lists.values()
        if disabled is None or any(one.static for one in lists) or all(one.is_empty for one in lists):
            return
        receiver = self.files[bridge.target[0]]
        bridge.native.report(
            "MOM805",
            bridge.connector.at,
            f"this connector never learns of subscribers at `{self.network.name_of(receiver)}`, "
            "because that broker sends no advisory messages",
            "enable `advisorySupport` there, or list the topics in `staticallyIncludedDestinations`",
            label="forwards nothing on demand",
            related=(receiver.related(disabled, "advisory messages are disabled here"),),
        )

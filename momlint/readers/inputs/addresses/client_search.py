"""Chooses the brokers that run with a client.

Unlike the address of a link, that of a client is never matched by a similar name or by a port alone. If it leads to no
broker, the answer lists the brokers that it may mean, and `momlint.readers.inputs.paths` decides whether that is a
fault.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence

from momlint.base.environments import are_apart
from momlint.base.hosts import CLUSTER_NETWORK, DEFAULT_NAMESPACE, DOCKER_HOST, is_loopback, is_private, service_of
from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.model.units import DeclaredHosts
from momlint.readers.inputs.addresses.claims import Claims
from momlint.readers.inputs.addresses.endpoints import (
    Answer,
    BrokerEndpoint,
    ClientEnd,
    Dial,
    NetworkEnd,
    fitting,
    place_of,
    workload_of,
)
from momlint.readers.inputs.addresses.searching import (
    HostKind,
    Match,
    Search,
    first_label,
    ids_of,
    keys_of,
    resolution_of,
    unaliased,
)

_INFRASTRUCTURE = frozenset(("deploy", "deployment", "infra", "infrastructure", "k8s", "kubernetes", "manifests"))


class ClientSearch(Search[ClientEnd, BrokerEndpoint]):
    """A client uses the brokers of its own project, or else the nearest ones of its environment."""

    def __init__(
        self, brokers: Sequence[BrokerEndpoint], clients: Sequence[NetworkEnd], claims: Claims, hosts: DeclaredHosts
    ) -> None:
        super().__init__()
        self._claims = claims
        self._is_external = {(host, port): is_external for host, port, is_external in hosts}
        self._with_clients = {client.folders[0] for client in clients}
        self._with_pods = {broker.folders[0] for broker in brokers if broker.namespaces}
        self._places = {}
        for broker in brokers:
            if broker.broker.family.client_protocols:
                file = broker.home.package.file if broker.home else broker.broker.file
                self._places[broker] = place_of(file, broker.variant, claims.workspace.root_of(file))
                self._add(broker, _keys_of(broker))

    def answers(self, dial: Dial[ClientEnd]) -> list[Answer]:
        """Return what the address leads to in each variant of the broker's project."""
        address = dial.address
        declared = [key for key in ((address.host, address.port), (address.host, None)) if key in self._is_external]
        if address.unknown:
            # Only the rights of such a client can be checked.
            groups = _by_project(end for end in self._behind_hidden(dial) if end.broker.family.accounts)
            answers = [Answer(Resolution("found", ids_of(group)), address.host, group) for group in groups]
        elif not declared:
            answers = self._at_address(dial)
        elif self._is_external[declared[0]]:
            answers = [Answer(Resolution("declared"), address.host)]
        else:
            answers = self._declared(dial)
        return answers or [Answer(EXTERNAL, address.host)]

    def _at_address(self, dial: Dial[ClientEnd]) -> list[Answer]:
        host, port = self._unaliased(dial), dial.address.port
        match = self._match(dial, host)
        if match.kind is HostKind.UNKNOWN:
            match = self._beyond_networks(dial, host)
        if match.ends:
            return [
                Answer(resolution_of(match._replace(ends=group), port), match.host, group)
                for group in _by_project(match.ends)
            ]
        if mirrors := self._nearest(dial, [("mirrored", host, port)]):
            return [Answer(Resolution("found", ids_of(group)[:1]), host, group) for group in _by_project(mirrors)]
        groups = _by_project(self._meant(dial, host)) or [[]]
        return [Answer(resolution_of(match, port), host, group) for group in groups]

    def _declared(self, dial: Dial[ClientEnd]) -> list[Answer]:
        """Offer an address that a topology file declares to each project that may serve the client.

        Which broker the topology file means is known only later, when the brokers of a deployment have names.
        """
        reached = {
            _project_of(answer.ends[0]): answer for answer in self._at_address(dial) if answer.resolution.targets
        }
        return [
            reached.get(_project_of(group[0])) or Answer(Resolution("declared"), dial.address.host, group)
            for group in _by_project(broker for broker in self._places if self._may_serve(dial, broker))
        ]

    def _behind_hidden(self, dial: Dial[ClientEnd]) -> list[BrokerEndpoint]:
        """Return the brokers that an address may lead to if the repository does not show it."""
        client = dial.source
        if not client.is_in_kubernetes:
            return self._nearest(dial, [("slot", client.slot)])
        brokers = self._nearest(dial, [("namespace", client.namespace)]) or self._nearest(dial, ["pod"])
        return self._related(client, client.namespace, brokers)

    def _meant(self, dial: Dial[ClientEnd], host: str) -> list[BrokerEndpoint]:
        """Return the brokers that are deployed with a client whose address leads to none."""
        client = dial.source
        is_local = is_loopback(host) or host in DOCKER_HOST

        def may_be_meant(broker: BrokerEndpoint) -> bool:
            return is_local or broker not in client.other_brokers

        if not client.is_in_kubernetes:
            own = self._nearest(dial, [("slot", client.slot)], may_be_meant)
            return own or self._nearest(dial, [("attached", network) for network in client.networks], may_be_meant)
        name, namespace = service_of(host, client.namespace)
        missed: list[Hashable] = [("missed", network, host) for network in client.networks]
        for keys in (missed, [("namespace", namespace)], [("service", name)], ["pod"]):
            brokers = self._nearest(dial, keys, lambda broker: bool(broker.namespaces) and may_be_meant(broker))
            if brokers := self._related(client, namespace, brokers):
                return brokers
        return []

    def _related(self, client: ClientEnd, namespace: str, brokers: list[BrokerEndpoint]) -> list[BrokerEndpoint]:
        """Keep the brokers that state this namespace, or that do not belong to an unrelated example."""
        is_stated = namespace != DEFAULT_NAMESPACE
        return [
            broker
            for broker in brokers
            if (is_stated and namespace in broker.namespaces) or not self._is_self_contained(broker, client)
        ]

    def _unaliased(self, dial: Dial[ClientEnd]) -> str:
        """Follow the client's host aliases, and an ``ExternalName`` Service of any project in its namespace."""
        host, namespace = unaliased(dial.source, dial.address.host), dial.source.namespace
        is_known = ("network", f"{CLUSTER_NETWORK}/{namespace}", host) in self._by_key
        if not namespace or "." in host or is_known or not self._claims.has_external_names:
            return host
        claims = [claim for claim in self._claims.of(host, dial.address.port) if claim.namespace in ("", namespace)]
        aliases = {claim.aliases for claim in claims}
        return claims[0].aliases[0] if len(aliases) == 1 and len(claims[0].aliases) == 1 else host

    def _on_machine(self, dial: Dial[ClientEnd]) -> list[BrokerEndpoint]:
        client = dial.source
        if client.is_in_kubernetes:
            return []  # Two pods share a node only if the scheduler puts them there.
        return self._nearest(dial, [("port", dial.address.port)], client.is_with, client.folders[:1])

    def _on_networks(self, dial: Dial[ClientEnd], host: str) -> list[BrokerEndpoint]:
        client, brokers = dial.source, super()._on_networks(dial, host)
        if client.sees_other_service(host):
            return [broker for broker in brokers if client.is_with(broker)]
        if not client.is_in_kubernetes:
            return [broker for broker in brokers if not self._is_alternative(dial, broker)]
        if "." not in host and client.namespace == DEFAULT_NAMESPACE:
            brokers = [broker for broker in brokers if not self._is_self_contained(broker, client)]
        brokers = [broker for broker in brokers if not self._has_own_copy(client, broker)]
        return [broker for broker in brokers if not self._has_nearer_service(dial, broker, host)]

    def _beyond_networks(self, dial: Dial[ClientEnd], host: str) -> Match[BrokerEndpoint]:
        """Match a host whose namespace or domain the broker's files leave open, or a public name of a broker."""
        client, name = dial.source, host
        brokers: list[BrokerEndpoint] = []
        if client.is_in_kubernetes:
            name, brokers = service_of(host, "")[0], self._in_open_namespace(dial, host)
        elif client.service and client.service.container.platform == "ecs" and "." in host and is_private(host):
            brokers = self._nearest(dial, [("label", first_label(host))], folders=client.folders[:2])
        if brokers:
            return Match(HostKind.NEIGHBOUR, name, brokers)
        return Match(HostKind.UNKNOWN, host, self._nearest(dial, [("public", host)]))

    def _in_open_namespace(self, dial: Dial[ClientEnd], host: str) -> list[BrokerEndpoint]:
        """Return the pods behind a name if one end has no namespace. It counts as ``default``, but may get any."""
        client = dial.source
        name, namespace = service_of(host, "")
        key: Hashable = ("network", f"{CLUSTER_NETWORK}/{DEFAULT_NAMESPACE}", name)
        if client.namespace == DEFAULT_NAMESPACE and not namespace:
            key = ("service", name)
        is_qualified = ".svc" in host or (bool(namespace) and "-" in name)
        return [
            broker
            for broker in self._nearest(dial, [key], lambda broker: bool(broker.namespaces))
            if self._places[broker].is_nested_with(client.place)
            or (is_qualified and not self._is_self_contained(broker, client))
            if not self._has_nearer_service(dial, broker, host)
        ]

    def _is_alternative(self, dial: Dial[ClientEnd], broker: BrokerEndpoint) -> bool:
        """Return whether a broker's project replaces that of the client: each has the client and a broker for it."""
        client = dial.source
        if broker.home is None or broker.folders != client.folders or client.name not in broker.home.services:
            return False
        return bool(self._nearest(dial, [("slot", client.slot)])) and not client.is_with(broker)

    def _is_self_contained(self, broker: BrokerEndpoint, client: ClientEnd) -> bool:
        """Return whether a broker lies in another folder with its own clients, as unrelated examples do."""
        is_apart = not client.is_with(broker) and not self._places[broker].is_nested_with(client.place)
        return is_apart and broker.folders[0] in self._with_clients and not self._is_infrastructure(broker, client)

    def _is_infrastructure(self, broker: BrokerEndpoint, client: ClientEnd) -> bool:
        """Return whether the only folder with broker pods serves the folders around it, as ``k8s`` does for ``api``."""
        own = [folder for folder in broker.folders if folder not in client.folders]
        at_fork = (os.path.basename(folder).lower() for folder in broker.folders[len(own) - 1 : len(own) + 1])
        return len(self._with_pods) == 1 and not _INFRASTRUCTURE.isdisjoint(at_fork)

    def _has_own_copy(self, client: ClientEnd, broker: BrokerEndpoint) -> bool:
        """Return whether the client's folder deploys the same workload, so that `broker` is only an alternative."""
        if client.is_with(broker) or self._places[broker].is_nested_with(client.place):
            return False
        neighbours = (other for name in broker.namespaces for other in self._by_key.get(("namespace", name), ()))
        return any(other.name == broker.name and other.folders[0] == client.folders[0] for other in neighbours)

    def _has_nearer_service(self, dial: Dial[ClientEnd], broker: BrokerEndpoint, host: str) -> bool:
        """Return whether a Service beside the client has the name, and leads to a broker that was not read."""
        client = dial.source
        if client.is_with(broker) or broker.folders[0] == client.folders[0]:
            return False
        own_files = broker.home.project.texts if broker.home else {}
        depth = client.place.shared_depth(self._places[broker].file)
        # Claims parse every manifest that mentions the host, so rule most of them out by their text first.
        naming = self._claims.installers_of(service_of(host, "")[0])
        if all(client.place.shared_depth(file) <= depth for file in naming):
            return False
        others = (claim for claim in self._claims.of(host, dial.address.port) if claim.file not in own_files)
        return any(client.place.shared_depth(claim.file) > depth for claim in others)

    def _choose(self, dial: Dial[ClientEnd], ends: list[BrokerEndpoint]) -> list[BrokerEndpoint] | None:
        client = dial.source
        brokers = [broker for broker in dict.fromkeys(ends) if self._may_serve(dial, broker)]
        if len(brokers) < 2:
            return brokers or None
        if own := [broker for broker in brokers if client.shares_project(broker)]:
            return own
        brokers = [broker for broker in brokers if client.is_with(broker)] or brokers
        chosen = set(fitting(client.place, [*dict.fromkeys(self._places[broker] for broker in brokers)]))
        if not chosen and not client.variant and _differ_only_in_declarations(brokers):
            return brokers
        return [broker for broker in brokers if self._places[broker] in chosen]

    def _may_serve(self, dial: Dial[ClientEnd], broker: BrokerEndpoint) -> bool:
        client = dial.source
        if dial.protocol not in broker.broker.family.client_protocols or client.slot in broker.unused_in:
            return False
        if not client.is_in_kubernetes and broker.slot == client.slot:
            return client.shares_project(broker)
        return not are_apart(client.place.environments, self._places[broker].environments)


def _differ_only_in_declarations(brokers: Sequence[BrokerEndpoint]) -> bool:
    """Return whether the brokers are one Kubernetes object, which alternative files of one folder configure."""
    definitions = set()
    for broker in brokers:
        if broker.service is None or not broker.namespaces:
            return False
        at = broker.service.container.service
        definitions.add((at.file, at.span, broker.folders[0], *broker.namespaces))
    return len(definitions) == 1


def _keys_of(endpoint: BrokerEndpoint) -> Iterator[Hashable]:
    """Yield the shared keys of a broker, and those that only a client looks up."""
    for server in (host for node in endpoint.broker.nodes for host in node.hosts):
        host, _, port = server.partition(" ")[0].partition(":")
        if endpoint.broker.shares_nodes:
            if "." in host and port.isdecimal():
                yield "mirrored", host, int(port)
        elif _is_public(host):
            yield "public", host
    if endpoint.broker.shares_nodes:
        return
    yield from keys_of(endpoint)
    if endpoint.placement is None:
        return
    for network, name in endpoint.names:
        yield "attached", network
        if network in (CLUSTER_NETWORK, "", endpoint.slot) and _is_public(name):
            yield "public", name
    yield from (("label", label) for label in endpoint.placement.first_labels)
    yield from (("namespace", namespace) for namespace in endpoint.namespaces)
    yield from (("missed", *name) for missed in endpoint.placement.missed_by for name in missed.hosts)
    # A client's code may supply the port.
    stack = workload_of(endpoint.service) if endpoint.namespaces and endpoint.service else endpoint.stack
    yield from (("stack", stack, port) for port in (*endpoint.ports, None))


def _is_public(host: str) -> bool:
    """Return whether a name means the same on every network."""
    return host.count(".") > 1 and ".svc" not in host and not is_loopback(host) and host not in DOCKER_HOST


def _project_of(end: NetworkEnd) -> Hashable:
    return end.home or end


def _by_project(brokers: Iterable[BrokerEndpoint]) -> list[list[BrokerEndpoint]]:
    groups: dict[Hashable, list[BrokerEndpoint]] = defaultdict(list)
    for broker in brokers:
        groups[_project_of(broker)].append(broker)
    return [*groups.values()]

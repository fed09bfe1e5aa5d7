"""Chooses the broker that a link reaches, and guesses from names and ports if no exact rule applies.

A missed link can hide a loop, so only links guess. Most look-ups end with filters of the form ``[...] or candidates``,
which state a preference: if no candidate passes, all remain.
"""

from __future__ import annotations

import copy
import re
from collections import defaultdict, deque
from collections.abc import Iterable, Sequence
from typing import TypeAlias

from momlint.base.hosts import (
    ANY_DOMAIN,
    ASSIGNED_PORT,
    CLUSTER_NETWORK,
    DEFAULT_NAMESPACE,
    MULTI_CLUSTER,
    NODE_PORTS,
    is_loopback,
    is_private,
    server_name,
    service_of,
)
from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.readers.formats.reachability import MACHINE, AddressClaim
from momlint.readers.inputs.addresses.alternatives import companions
from momlint.readers.inputs.addresses.claims import Claims
from momlint.readers.inputs.addresses.endpoints import Answer, BrokerEndpoint, Dial, site_parent
from momlint.readers.inputs.addresses.searching import (
    MAX_ALIASES,
    PRIVATE,
    HostKind,
    Match,
    Search,
    choose_broker,
    environment_words,
    first_label,
    has_only_similar_name,
    ids_of,
    is_self,
    is_unpublished_container,
    is_variant_of,
    keys_of,
    names_of,
    replicas_of,
    resolution_of,
    run_together,
    same_environment,
    series,
    similar_keys_of,
    through_published,
    through_service,
    unaliased,
    weak_keys,
    word_runs,
)

Link: TypeAlias = Dial[BrokerEndpoint]


class LinkSearch(Search[BrokerEndpoint, BrokerEndpoint]):
    """Finds the broker at an address. `declared` names a manifest's brokers that have no configuration file."""

    def __init__(self, endpoints: Sequence[BrokerEndpoint], declared: Iterable[str], claims: Claims | None) -> None:
        super().__init__()
        self._claims = claims
        self._declared = {name.lower(): name for name in declared}
        self._without_similar_keys = deque(endpoints)
        #: The identities of the brokers in or below a folder, by folder and broker protocol.
        self._slots: dict[tuple[str, str], set[str]] = defaultdict(set)
        #: The ports that the brokers in or below a folder connect to, by folder and host.
        self._ports_used: dict[tuple[str, str], set[int | None]] = defaultdict(set)
        #: The brokers that share a host name with their replicas, by id.
        self._replicated: dict[str, list[BrokerEndpoint]] = defaultdict(list)
        #: Caches `replicas_of`, by the ids of the targets and the host name.
        self._replicas: dict[tuple[tuple[str, ...], str], tuple[str, ...]] = {}
        for endpoint in endpoints:
            if endpoint.placement and endpoint.placement.balanced:
                self._replicated[endpoint.broker.id].append(endpoint)
            self._add(endpoint, keys_of(endpoint))
            family, identity = endpoint.broker.family.name, endpoint.identity
            for folder in endpoint.folders:
                self._slots[folder, family].add(identity)
                for host, port in endpoint.addresses:
                    self._ports_used[folder, host].add(port)
        self._has_several_families = len({endpoint.broker.family.name for endpoint in endpoints}) > 1
        #: Whether look-ups find the brokers that the source's own protocol cannot reach, instead of those that it can.
        self._is_foreign = False

    def answers(self, dial: Link) -> list[Answer]:
        """Return the one answer to a link. Its targets may be several variants of one broker."""
        host = unaliased(dial.source, dial.address.host)
        resolution = self._with_replicas(host, dial.address.port, self._with_claims(dial, MAX_ALIASES))
        if resolution.kind == "external" and is_loopback(host) and self._is_dead_port(dial):
            resolution = resolution._replace(is_dead_port=True)
        return [Answer(resolution, host)]

    def _is_dead_port(self, dial: Link) -> bool:
        """Return whether a loopback address that reaches no broker is beside another broker that listens on loopback.

        The two then probably share a machine. Elsewhere, such an address is usually a tunnel.
        """
        source, address = dial.source, dial.address
        if address.port is None or address in source.broker.clusters or source.namespaces:
            return False

        def is_beside(other: BrokerEndpoint) -> bool:
            return other.identity != source.identity and source.broker.family.connects_to(other.broker.family)

        folder = source.folders[0] if source.placement else site_parent(source.broker.file)
        if any(map(is_beside, self._below(folder, "any-port"))):
            return False
        return any(is_beside(other) and run_together(source, other) for other in self._below(folder, "loopback"))

    def _with_replicas(self, host: str, port: int | None, resolution: Resolution) -> Resolution:
        """Add the replicas that share a host name with the broker that it was resolved to."""
        if resolution.kind == "ambiguous" and (selected := self._selected_together(host, resolution.targets)):
            return through_service(selected[:1], host, port, BrokerEndpoint.listens)._replace(replicas=ids_of(selected))
        if not self._replicated or resolution.kind not in ("found", "closed", "foreign"):
            return resolution
        if (key := (resolution.targets, host)) not in self._replicas:
            targets = (target for id_ in resolution.targets for target in self._replicated.get(id_, ()))
            sharing = self._by_key.get(("balanced", host), ())
            self._replicas[key] = replicas_of([target for target in targets if target in sharing], sharing)
        if self._replicas[key]:
            return resolution._replace(replicas=self._replicas[key])
        for id_ in resolution.targets:
            if any(self._hides_replicas(target, host) for target in self._replicated.get(id_, ())):
                return resolution._replace(omits_replicas=True)
        return resolution

    def _selected_together(self, host: str, targets: Sequence[str]) -> list[BrokerEndpoint]:
        """Return the pods of one Service that selects all the `targets`, which are the brokers of several workloads."""
        named = [end for end in self._by_key.get(("balanced", host), ()) if end.broker.id in targets and end.namespaces]
        services = {(end.slot, end.variant, end.namespaces, end.broker.kind) for end in named}
        if len(services) != 1 or len(ids_of(named)) < len(targets):
            return []
        sharing = self._by_key["balanced", host]
        return [*named, *(end for end in sharing if end.broker.id in replicas_of(named, sharing))]

    def _hides_replicas(self, target: BrokerEndpoint, host: str) -> bool:
        """Return whether a broker has replicas, and a host is none of its names on their network."""
        if target.placement is None or host in target.service_names:
            return False
        return any(
            replicas_of([target], self._by_key.get(("balanced", name), ())) for name in target.placement.balanced
        )

    def _with_claims(self, dial: Link, depth: int) -> Resolution:
        """Resolve an address. If it is unresolved but deployment input claims it, it may be any broker there."""
        source, address = dial.source, dial.address
        resolution = self._any(dial)
        if resolution.kind not in ("external", "similar") or self._claims is None or not depth:
            return resolution
        host = unaliased(source, address.host)
        namespaces = source.namespaces
        claims = [
            claim
            for claim in self._claims.of(host, address.port)
            if not claim.is_internal or (namespaces and ("." in host or _may_share(claim.namespace, namespaces)))
            if not claim.is_internal or self._claims.is_deployed_with(claim, source.slot)
        ]
        has_aliases = any(claim.aliases for claim in claims)
        reached = [resolution, self._on_node(dial, host)]
        for claim in claims:
            aliases = (address._replace(host=alias, port=None) for alias in claim.aliases)
            reached += (self._with_claims(dial._replace(address=alias), depth - 1) for alias in aliases)
            if not claim.aliases and not (claim.awaits_aliases and has_aliases):
                reached.append(self._behind(source, claim))
        if targets := {target for result in reached if result.kind != "declared" for target in result.targets}:
            return Resolution("similar", tuple(sorted(targets)))
        return next((result for result in reached if result.kind == "service"), resolution)

    def _on_node(self, dial: Link, host: str) -> Resolution:
        """Return the pods that have a port on their node, if the host may be a node."""
        source, port = dial.source, dial.address.port
        if port in NODE_PORTS:
            keys = [("port", port), ("port", ASSIGNED_PORT)]
        elif is_private(host) and ".svc" not in host:
            keys = [("port", port)]
        else:
            return EXTERNAL

        def accept(other: BrokerEndpoint) -> bool:
            is_pod = bool(other.namespaces)
            is_copy = (host, port) in other.addresses
            return is_pod and other is not source and not is_copy and self._are_neighbours(source, other)

        pods = self._nearest(dial, keys, accept)
        return Resolution("similar", ids_of(pods)) if pods else EXTERNAL

    def _behind(self, source: BrokerEndpoint, claim: AddressClaim) -> Resolution:
        """Return the brokers that a claimed address may reach."""
        key = ("slot", claim.project) if claim.project else "pod"
        running = [
            other
            for other in self._below(source.folders[-1], key)
            if source.broker.family.connects_to(other.broker.family) and run_together(source, other)
        ]
        named = [other for other in running if not other.service_names.isdisjoint(claim.backends)]
        if claim.host == MACHINE:
            # Only the port matches, which is weak evidence.
            targets = (
                named if claim.is_proxied else [other for other in named or running if other.publishes(claim.port)]
            )
            targets = [other for other in targets if other is not source and self._are_neighbours(source, other)]
            return Resolution("similar", ids_of(targets)) if targets else EXTERNAL
        targets = same_environment(source, named) or [other for other in running if other is not source]
        if targets:
            return Resolution("similar", ids_of(targets))
        return Resolution("service") if running else EXTERNAL

    def _any(self, dial: Link) -> Resolution:
        """Resolve an address. A broker of another family counts only if none of the source's own is there."""
        source = dial.source
        if source.broker.family.is_client:
            return self._for_pipeline(dial)
        native = self._resolve(dial)
        if not self._has_several_families or native.kind not in ("external", "service", "private", "similar"):
            return native
        others = copy.copy(self)
        others._is_foreign = True
        foreign = others._resolve(dial)
        # A name from a file's path is weak evidence, so the port must match too.
        if foreign.kind == "found" or (foreign.kind == "closed" and source.placement is not None):
            return foreign._replace(kind="foreign")
        return foreign if foreign.kind == "ambiguous" else native

    def _for_pipeline(self, dial: Link) -> Resolution:
        """Resolve the address of a pipeline, which may use a broker of any product."""
        source, address = dial.source, dial.address
        if address in source.broker.clusters:
            # Only the files that name a Kafka cluster describe it, and any of them will do.
            mirrors = self._nearest(dial, [("cluster", server_name(address.host))])
            mirrors = same_environment(source, mirrors)
            if not mirrors:
                return EXTERNAL
            return Resolution("found", ids_of(other for other in mirrors if other.identity == mirrors[0].identity))
        resolution = self._resolve(dial)
        if resolution.kind == "external" and source.placement is None and "." not in address.host:
            # The name of a standalone file is often unrelated to its host, so a broker nearby may be meant.
            nearby = self._nearest(dial, [("port", address.port)], lambda other: not other.placement)
            return (
                Resolution("similar", ids_of(nearby)) if len({other.identity for other in nearby}) == 1 else resolution
            )
        return resolution

    def _resolve(self, dial: Link) -> Resolution:
        """Resolve an address by declared hosts, by IP address, on the local machine or network, or by name."""
        source, address = dial.source, dial.address
        host, port = address.host, address.port
        # The `hosts` of a topology file override everything else.
        any_port = ("declared", host, None) if port else ("declared", host)
        for key in (("declared", host, port), any_port):
            if candidates := self._nearest(dial, [key]):
                return choose_broker(candidates, lambda _: True)
        if address.unknown:
            return PRIVATE

        match = self._match(dial, unaliased(source, host))
        if match.kind is HostKind.UNKNOWN:
            return self._at_unknown_host(dial, match.host)
        if exporters := self._exporters(dial, match):
            return Resolution("ambiguous", ids_of(exporters))
        if match.kind in (HostKind.BOUND, HostKind.NEIGHBOUR):
            match = match._replace(ends=same_environment(source, match.ends))
        resolution = resolution_of(match, port)
        if match.kind is not HostKind.MACHINE or source.placement is None:
            return resolution
        if not match.ends:
            return self._unpublished(dial)
        # Two pods share a node only if the scheduler puts them there.
        is_possible = source.namespaces and resolution.kind == "found" and not self._in_pod(dial, resolution)
        return Resolution("similar", resolution.targets) if is_possible else resolution

    def _exporters(self, dial: Link, match: Match[BrokerEndpoint]) -> list[BrokerEndpoint]:
        """Return the brokers of several projects that a multi-cluster name may mean, or none if the match stands.

        The link's own project usually wins. It does not if the link would then end where it starts.
        """
        source = dial.source
        if not match.host.endswith(MULTI_CLUSTER):
            return []
        local = {server.partition(" ")[0].partition(":")[0] for node in source.broker.nodes for server in node.hosts}
        local = {host for host in local if source.broker.shares_nodes and not host.endswith(MULTI_CLUSTER)}
        if match.host not in source.service_names and all(local.isdisjoint(end.service_names) for end in match.ends):
            return []
        named = self._by_key.get(("network", CLUSTER_NETWORK, match.host), [])
        ends = [
            end for end in named if source.broker.family.connects_to(end.broker.family) and run_together(source, end)
        ]
        ends = [end for end in ends if environment_words(end) == environment_words(source)] or ends
        return ends if len({end.slot for end in ends}) > 1 else []

    def _at_unknown_host(self, dial: Link, host: str) -> Resolution:
        """Resolve a host that nothing has on the source's networks."""
        source, address = dial.source, dial.address
        if source.placement is None:
            return self._by_name(dial) or self._guess(dial)
        if apart := self._nearest(dial, [("service", host)], lambda other: other.slot == source.slot):
            return Resolution("similar", ids_of(apart))  # The two services share no network.
        if namespaces := source.namespaces:
            dial = dial._replace(address=address._replace(host=host))
            if resolution := self._in_open_namespace(dial, host):
                return resolution
            if elsewhere := self._in_other_namespace(dial, namespaces, host):
                return Resolution("similar", ids_of(elsewhere))
        return self._by_name(dial) or self._guess(dial)

    def _in_pod(self, dial: Link, resolution: Resolution) -> bool:
        """Return whether an address leads to the source's own pod. Its containers have the same names."""
        source = dial.source
        assert source.placement is not None
        names = source.names
        pod = self._nearest(dial, ["pod"], lambda other: bool(other.placement and other.names == names))
        return set(ids_of(pod)).issuperset(resolution.targets)

    def _in_open_namespace(self, dial: Link, host: str) -> Resolution | None:
        """Resolve the Service in a mirror's address among the clusters whose files leave their namespace open."""
        source = dial.source
        name, namespace = service_of(host, "")
        if not (source.broker.shares_nodes and namespace and ".svc" in host):
            return None
        key = "network", f"{CLUSTER_NETWORK}/{DEFAULT_NAMESPACE}", name
        named = self._by_key.get(key, [])
        ends = [end for end in named if run_together(source, end) and _has_open_namespace(end)]
        dialled = {service_of(other, "") for other, _ in source.addresses if service_of(other, "")[0] == name}
        if len(dialled) > 1:  # The mirror uses the name in two namespaces, and only one of them can be its own.
            return Resolution("ambiguous", ids_of(ends)) if len({end.slot for end in ends}) > 1 else None
        ends = [end for end in ends if end.slot == source.slot] or same_environment(source, ends)
        ends = self._nearest(dial, [key], ends.__contains__) or ends
        return choose_broker(ends, lambda _: True) if ends else None

    def _in_other_namespace(self, dial: Link, namespaces: frozenset[str], host: str) -> list[BrokerEndpoint]:
        """Return the pods that a cluster address would reach if it named their namespace."""
        qualified = re.fullmatch(r"(.+?)\.[^.]+\.svc(?:\..*)?|([^.]+)\.[^.]+", host)
        name = qualified[1] or qualified[2] if qualified else host

        def accept(other: BrokerEndpoint) -> bool:
            if any(host == other for other, _ in other.addresses):
                return False  # This is the source or a copy of it.
            others = other.namespaces
            # An object without a namespace counts as `default`, but may be applied to any namespace.
            return bool(others) and (name != host or "default" not in namespaces | others)

        return self._nearest(dial, [("service", name)], accept)

    def _folders(self, dial: Link, wanted: Sequence[str]) -> Sequence[str]:
        if self._is_foreign and not dial.source.placement:
            # A standalone file shares no network with other products, so only those beside it count.
            return dial.source.folders[:2]
        return wanted or dial.source.folders

    def _choose(self, dial: Link, ends: list[BrokerEndpoint]) -> list[BrokerEndpoint] | None:
        """Prefer the source's own project and protocol."""
        source, family = dial.source, dial.source.broker.family
        matching = [other for other in ends if family.connects_to(other.broker.family) != self._is_foreign]
        candidates = [other for other in matching if run_together(source, other)]
        if not candidates:
            # A file that its project does not use must not join another copy of the project.
            return [] if source.placement is None and any(other.placement for other in matching) else None
        candidates = [other for other in candidates if source.placement and other.slot == source.slot] or candidates
        return [other for other in candidates if other.broker.family is family] or candidates

    def _by_name(self, dial: Link) -> Resolution | None:
        """Resolve a host by the names of brokers and their files. Return None if no broker has such a name."""
        source, address = dial.source, dial.address
        host, label = address.host, first_label(address.host)
        keys = [("name", host), ("service", host), ("listener", host), ("name", label)]
        own_name = not {host, label}.isdisjoint(names_of(source))

        def accept(other: BrokerEndpoint) -> bool:
            if other is source:
                return is_self(source, address)
            if other.broker.family is not source.broker.family and not self._are_neighbours(source, other):
                return False
            if host != label and label in other.file_names and is_unpublished_container(other, source):
                return False
            # A broker with the same name and the same address is a copy of the source, not its peer.
            return not (own_name and (host, address.port) in other.addresses and not is_self(other, address))

        if candidates := self._nearest(dial, keys, accept):
            if is_variant_of(source, address) and not any(other.accepts(address.port) for other in candidates):
                candidates = [source]
            if source.placement is None:  # A pod with the same name as a file probably runs an image built from it.
                candidates = [other for other in candidates if not (other.namespaces)] or candidates
            if source.placement is None and source in candidates:
                # An old copy states the same name as the service that runs the original.
                around = [other for other in candidates if other.placement and other.folders[0] in source.folders]
                candidates = [other for other in around if host in other.service_names] or candidates
            if len({*candidates}) > 1 and len({other.slot for other in candidates}) == 1:
                # Other services may mount a file that is named like this one.
                candidates = [other for other in candidates if ("service", host) in keys_of(other)] or candidates
            if source.broker.family.routed:  # A router id may have been copied by mistake, so other names win.
                candidates = [
                    other for other in candidates if not {host, label}.isdisjoint({other.name, *other.file_names})
                ] or candidates
            if named := [other for other in candidates if not has_only_similar_name(other, source, host)]:
                return through_service(named, host, address.port, BrokerEndpoint.accepts)
            return Resolution("similar", ids_of(candidates))
        name = self._declared.get(host) or self._declared.get(label)
        return self._by_route(dial) if name is None else Resolution("declared", (name,))

    def _by_route(self, dial: Link) -> Resolution | None:
        """Resolve the generated host of an OpenShift route. Only its first label is known."""
        source, address = dial.source, dial.address
        label, _, domain = address.host.partition(".")
        name = f"{label}.{ANY_DOMAIN}"
        candidates = self._nearest(dial, [("service", name)]) if "." in domain and ".svc" not in domain else []
        if not candidates:
            return None
        # A route of the source's own workload, or one with several domains, exists in more than one cluster.
        hosts = {host for other in (source, *candidates) for host, _ in other.addresses if host.startswith(f"{label}.")}
        if len(hosts) > 1 or any(host in hosts for other in candidates for host, _ in other.addresses):
            others = self._nearest(dial, [("service", name)], lambda other: other not in candidates)
            return Resolution("similar", ids_of(others or candidates))
        return through_service(same_environment(source, candidates), name, address.port, BrokerEndpoint.accepts)

    def _on_machine(self, dial: Link) -> list[BrokerEndpoint]:
        """Return the brokers with a port of the machine. A port is weak evidence, so only neighbours count."""
        source, port = dial.source, dial.address.port
        folders = source.folders[source.folders.index(self._neighbourhood(source)) :]
        candidates = self._nearest(dial, [("port", port)], lambda other: self._are_neighbours(source, other), folders)
        candidates = candidates or self._nearest(
            dial, [("port", port)], lambda other: self._connects_back(other, source), folders
        )
        candidates = candidates or self._in_sibling_folder(dial)
        if source in candidates:
            candidates = [source]  # No other broker on the machine can have the same port.
        elif len(candidates) > 1 and source.placement is None:
            candidates = [other for other in candidates if series(other) == series(source)] or candidates
            if source.broker.family.routed:
                candidates = [other for other in candidates if other.folders == source.folders] or candidates
            elif all(server.placement is None and server.folders == source.folders for server in candidates):
                meant = companions(source.broker, [server.broker for server in candidates])
                identities = {server.identity for server in candidates if server.broker in meant}
                candidates = [server for server in candidates if server.identity in identities]
        return candidates

    def _in_sibling_folder(self, dial: Link) -> list[BrokerEndpoint]:
        """Search the parent folder if the only neighbour of a loose file is probably its own main file."""
        source, port = dial.source, dial.address.port
        folder = source.folders[0]
        mains = {other.identity for other in self._below(folder, "main")}
        if source.placement or self._slots[folder, source.broker.family.name] - mains != {source.identity} or not mains:
            return []
        return self._nearest(dial, [("port", port)], lambda other: not other.placement, source.folders[:2])

    def _connects_back(self, other: BrokerEndpoint, source: BrokerEndpoint) -> bool:
        """Return whether brokers in the folder around `other` connect back to those around `source` over localhost.

        Only the brokers around `source` may listen on the port.
        """
        other_folder, source_folder = self._neighbourhood(other), self._neighbourhood(source)
        keys = [("port", port) for host in ("localhost", "127.0.0.1") for port in self._ports_used[other_folder, host]]
        return any(self._below(source_folder, key) and not self._below(other_folder, key) for key in keys)

    def _unpublished(self, dial: Link) -> Resolution:
        """Resolve a host port that no service publishes, although another broker of the project listens on it."""
        source, port = dial.source, dial.address.port
        listening = self._nearest(
            dial, [("slot", source.slot)], lambda other: other is not source and port in other.ports
        )
        return Resolution("similar", ids_of(listening)) if listening else EXTERNAL

    def _guess(self, dial: Link) -> Resolution:
        """Resolve a host that no broker is named after."""
        source, address = dial.source, dial.address
        ports = self._ports_used[self._neighbourhood(source), address.host]
        if len(ports) > 1:
            # If every port used with this host belongs to a different neighbour, the host is their shared machine.
            on_ports = {port: self._on_machine(dial._replace(address=address._replace(port=port))) for port in ports}
            by_port = {port: through_published(ends, port) if ends else EXTERNAL for port, ends in on_ports.items()}
            reached = {resolution.targets for resolution in by_port.values() if resolution.kind in ("found", "closed")}
            if len(reached) == len(ports):
                resolution = by_port[address.port]
                if source.broker.id not in resolution.targets or address in source.broker.peers:
                    return resolution

        def accept(other: BrokerEndpoint) -> bool:
            is_copy = (address.host, address.port) in other.addresses and names_of(other) == names_of(source)
            is_suitable = other.accepts(address.port) and not other.broker.shares_nodes
            family = source.broker.family
            return is_suitable if family.is_client else other.broker.family is family and not is_copy

        def accept_weak(other: BrokerEndpoint) -> bool:
            is_client = (address.host, address.port) in other.addresses
            return accept(other) and not is_client and self._neighbourhood(other) == self._neighbourhood(source)

        while self._without_similar_keys:  # Most runs never guess.
            endpoint = self._without_similar_keys.popleft()
            self._add(endpoint, similar_keys_of(endpoint))
        similar = self._nearest(dial, [("similar", words) for words in word_runs(address.host)], accept)
        similar = similar or self._nearest(dial, weak_keys(address.host), accept_weak, [self._neighbourhood(source)])
        return Resolution("similar", ids_of(similar)) if similar else EXTERNAL

    def _neighbourhood(self, endpoint: BrokerEndpoint) -> str:
        """Return the nearest folder that holds another broker with the same link protocol."""
        family = endpoint.broker.family.name
        return next(
            (folder for folder in endpoint.folders if len(self._slots[folder, family]) > 1), endpoint.folders[-1]
        )

    def _are_neighbours(self, source: BrokerEndpoint, other: BrokerEndpoint) -> bool:
        return self._neighbourhood(other) in source.folders or self._neighbourhood(source) in other.folders


def _has_open_namespace(end: BrokerEndpoint) -> bool:
    return end.placement is not None and end.placement.pod is not None and not end.placement.pod.namespace.is_stated


def _may_share(namespace: str, namespaces: frozenset[str]) -> bool:
    """Return whether a short name works for a pod. An object without a namespace may be applied to any."""
    return not namespace or not namespaces.isdisjoint((namespace, "default"))

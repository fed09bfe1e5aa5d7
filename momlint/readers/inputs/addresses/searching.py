"""Holds the exact rules by which an address leads to a broker. Links, clients and set-ups share them.

`Search` indexes each end under its keys and under every enclosing folder. A look-up walks up from the source's folder
and stops at the first folder with a candidate, so its cost does not grow with the number of ends. `choose_broker` then
chooses among the candidates, and checks that the chosen one listens on the port. A broker's `slot` is the path of its
project or standalone file.

A key is a tag with its values, such as ``("name", "hub")`` or ``("port", 1883)``. `keys_of` yields the exact keys.
`similar_keys_of` yields those for guesses, which `word_runs` and `weak_keys` look up.

============  =====================================================================================
Tag           Finds a broker by
============  =====================================================================================
``declared``  a host, with or without its port, that a manifest gives it
``name``      the name in its configuration, in a manifest or in its file's path
``listener``  the host of one of its nodes
``cluster``   the server name of a node that it shares with other files
``port``      a port that it opens on the machine
``any-port``  nothing but running on the machine with listeners that its files do not state
``loopback``  nothing but having a listener that binds the machine's loopback address
``slot``      the project that runs it
``stack``     its network stack and a port, for a sidecar that dials ``localhost``
``bound``     an IP address and a port of the machine on which its container is published
``balanced``  a name that it shares with other replicas
``network``   a network and its host name there
``service``   its host name on any network
``pod``       nothing but running in Kubernetes
``main``      nothing but being a Mosquitto file that leaves its listeners and bridges to others
``similar``   its whole name, without common words such as ``broker``
``word``      one word of its name
============  =====================================================================================
"""

from __future__ import annotations

import enum
import re
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from typing import Generic, NamedTuple, TypeVar

from momlint.base.hosts import DOCKER_HOST, is_loopback, is_short, server_name, without_cluster_id
from momlint.base.labels import VARIANT_WORDS
from momlint.model.network.addresses import Address
from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.readers.inputs.addresses.endpoints import Answer, BrokerEndpoint, Dial, NetworkEnd, Purpose
from momlint.readers.products.naming import COMMON_WORDS
from momlint.readers.products.registry import is_cluster_server

Source = TypeVar("Source", bound=NetworkEnd)
Target = TypeVar("Target", bound=NetworkEnd)

PRIVATE = Resolution("private")
#: The longest chain of DNS aliases that is followed.
MAX_ALIASES = 8

_MAX_WORDS = 12


class HostKind(enum.Enum):
    """What a host names, as seen from the source."""

    #: An IP address on which a container publishes the port.
    BOUND = enum.auto()
    OWN_STACK = enum.auto()
    MACHINE = enum.auto()
    #: A possible target on one of the source's networks.
    NEIGHBOUR = enum.auto()
    #: Another service of the source's project.
    OTHER_SERVICE = enum.auto()
    UNKNOWN = enum.auto()


class Match(NamedTuple, Generic[Target]):
    """The ends at an address. There may be none."""

    kind: HostKind
    host: str
    ends: list[Target]


class Search(ABC, Generic[Source, Target]):
    """Finds the ends at an address. A subclass says which ends run with a source, and handles an unknown host."""

    def __init__(self) -> None:
        self._by_key: dict[Hashable, list[Target]] = defaultdict(list)
        self._by_folder: dict[Hashable, dict[str, list[Target]]] = {}

    @abstractmethod
    def answers(self, dial: Dial[Source]) -> list[Answer]:
        """Return what a dial leads to. The list is never empty."""

    @abstractmethod
    def _choose(self, dial: Dial[Source], ends: list[Target]) -> list[Target] | None:
        """Choose among the ends in one folder. Return None to continue in its parent."""

    @abstractmethod
    def _on_machine(self, dial: Dial[Source]) -> list[Target]:
        """Return the ends that have the port on the machine of the source."""

    def _match(self, dial: Dial[Source], host: str) -> Match[Target]:
        """Apply the exact rules to the host that remains after all aliases."""
        source, port = dial.source, dial.address.port
        is_local = is_loopback(host)
        if is_local and source.stack != "host":
            return Match(HostKind.OWN_STACK, host, self._nearest(dial, [("stack", source.stack, port)]))
        # Unrelated projects bind the same loopback address, so only a link follows one into another project.
        if (dial.purpose is Purpose.LINK or not is_local) and (ends := self._nearest(dial, [("bound", host, port)])):
            return Match(HostKind.BOUND, host, ends)
        if is_local or host in DOCKER_HOST:
            return Match(HostKind.MACHINE, host, self._on_machine(dial))
        if source.placement is None:
            return Match(HostKind.UNKNOWN, host, [])
        for name in dict.fromkeys((host, without_cluster_id(host))):
            if ends := self._on_networks(dial, name):
                return Match(HostKind.NEIGHBOUR, name, ends)
        if source.sees_other_service(host):
            # The service's image may be built elsewhere from a configuration file in the project's folder.
            loose = self._nearest(dial, [("name", host)], lambda other: not other.placement, source.folders[:1])
            return Match(HostKind.OTHER_SERVICE, host, loose)
        return Match(HostKind.UNKNOWN, host, [])

    def _on_networks(self, dial: Dial[Source], host: str) -> list[Target]:
        """Return the ends that have a host name on a network of the source."""
        return self._nearest(dial, [("network", network, host) for network in dial.source.networks])

    def _add(self, end: Target, keys: Iterable[Hashable]) -> None:
        for key in set(keys):
            self._by_key[key].append(end)

    def _folders(self, dial: Dial[Source], wanted: Sequence[str]) -> Sequence[str]:
        """Return the folders to search, nearest first."""
        return wanted or dial.source.folders

    def _nearest(
        self,
        dial: Dial[Source],
        keys: Sequence[Hashable],
        accept: Callable[[Target], bool] = lambda _: True,
        folders: Sequence[str] = (),
    ) -> list[Target]:
        """Return the ends with one of the keys in the nearest folder that has any."""
        if not (keys := [key for key in keys if key in self._by_key]):
            return []
        for folder in self._folders(dial, folders):
            ends = [end for key in keys for end in self._below(folder, key) if accept(end)]
            if ends and (chosen := self._choose(dial, ends)) is not None:
                return chosen
        return []

    def _below(self, folder: str, key: Hashable) -> Sequence[Target]:
        """Return the ends with a key in or below a folder. Most keys are never looked up."""
        if key not in self._by_folder:
            folders: dict[str, list[Target]] = {}
            for end in self._by_key.get(key, ()):
                for enclosing in end.folders:
                    folders.setdefault(enclosing, []).append(end)
            self._by_folder[key] = folders
        return self._by_folder[key].get(folder, ())


def unaliased(source: NetworkEnd, host: str) -> str:
    """Follow a container's host aliases and ``ExternalName`` Services."""
    if source.placement is None or host not in source.placement.extra_hosts:
        return host
    for _ in range(MAX_ALIASES if source.namespaces else 1):
        host = source.placement.extra_hosts.get(host, host)
    return host


def resolution_of(match: Match[BrokerEndpoint], port: int | None) -> Resolution:
    """Choose among the brokers at an address, and map the port to that of the container."""
    kind, host, brokers = match
    if kind is HostKind.OWN_STACK:
        return choose_broker(brokers, lambda _: True) if brokers else PRIVATE
    if not brokers:
        return Resolution("service") if kind is HostKind.OTHER_SERVICE else EXTERNAL
    if kind is HostKind.BOUND:
        return through_bound(brokers, host, port or 0)
    if kind is HostKind.MACHINE:
        return through_published(brokers, port)
    return through_service(brokers, host, port, BrokerEndpoint.listens)


def keys_of(endpoint: BrokerEndpoint) -> Iterator[Hashable]:
    """Yield the look-up keys, such as names and ports, by which an address can find a broker."""
    if endpoint.broker.family.is_client:
        return
    for host, port in endpoint.hosts:
        yield from (("declared", host, port), ("declared", host))
    if endpoint.broker.fragment and endpoint.name is None:
        return  # Its main file is missing, so its name and listeners are unknown.
    has_connections = endpoint.placement or endpoint.addresses or endpoint.broker.ports_known
    if endpoint.broker.kind == "mosquitto" and not has_connections:
        yield "main"  # Its listeners and bridges are in other files.
    yield from (("name", name) for name in names_of(endpoint))
    yield from (("listener", host) for node in endpoint.broker.nodes for host in node.hosts)
    if endpoint.broker.shares_nodes:
        yield from (("cluster", server_name(host)) for node in endpoint.broker.nodes for host in node.hosts)
    if endpoint.stack == "host":
        yield from (("port", port) for port in endpoint.ports)
        if not endpoint.broker.ports_known and all(listener.bind is None for listener in endpoint.broker.listeners):
            yield "any-port"
        if any(listener.is_on_loopback for listener in endpoint.broker.listeners):
            yield "loopback"
    yield from placement_keys(endpoint, endpoint.ports)


def placement_keys(end: NetworkEnd, ports: Iterable[int | None]) -> Iterator[Hashable]:
    """Yield the keys of a container that listens on some `ports`. A standalone file has none."""
    if (placement := end.placement) is None:
        return
    yield "slot", end.slot
    yield from (("stack", end.stack, port) for port in ports)
    yield from (("port", port) for port in placement.published)
    yield from (("bound", *address) for address in placement.bound)
    yield from (("balanced", name) for name in placement.balanced)
    if end.namespaces:
        yield "pod"
    for network, name in end.names:
        yield from (("network", network, name), ("service", name))


def similar_keys_of(endpoint: BrokerEndpoint) -> Iterator[Hashable]:
    """Yield the keys by which a host name that only resembles a broker's name can find it."""
    if endpoint.broker.family.is_client or (endpoint.broker.fragment and endpoint.name is None):
        return
    for name in names_of(endpoint) | endpoint.service_names:
        words = _words(name)
        distinctive = "".join(word for word in words if word not in COMMON_WORDS)
        if distinctive:
            yield "similar", "".join(words) if distinctive.isdigit() else distinctive
        yield from (("word", word) for word in (*words, _without_common_words(name)) if word not in COMMON_WORDS)


def weak_keys(host: str) -> list[Hashable]:
    """Return keys that match ``hub01`` to ``hub``, ``north`` to ``site-north`` and ``broker2`` to ``mosquitto2``."""
    rest = _without_common_words(first_label(host))
    return [("word", rest), ("similar", rest.rstrip("0123456789"))] if rest else []


def _without_common_words(name: str) -> str:
    return "".join(word for word in re.findall(r"\d+|[^\W\d_]+", name) if word not in COMMON_WORDS)


def names_of(endpoint: BrokerEndpoint) -> set[str]:
    """Return the names that match a host or its first label. A service name must match the whole host instead."""
    stated = (endpoint.broker.called, None if endpoint.placement else endpoint.name)
    return {*endpoint.file_names, *(name.lower() for name in stated if name)}


def is_self(source: BrokerEndpoint, address: Address) -> bool:
    """Return whether an address that matches the broker's own name really leads back to it."""
    broker = source.broker
    if not source.accepts(address.port):
        return False
    stated = {name.lower() for name in (broker.called, None if source.placement else source.name) if name}
    stated.update(host for node in broker.nodes for host in node.hosts)
    if address.host in stated or first_label(address.host) in stated - COMMON_WORDS:
        return True
    # Cluster members often list themselves. A bridge's file or folder is often named after the remote broker.
    label = address.host.partition(".")[0]
    is_member = broker.ports_known and any(peer.host == address.host for peer in broker.peers)
    # An address without a domain counts only in a standalone file that has its own listeners or peers.
    is_whole_name = label == address.host and source.placement is None and (broker.ports_known or bool(broker.peers))
    return label not in COMMON_WORDS and (is_member or is_whole_name)


def is_variant_of(source: BrokerEndpoint, address: Address) -> bool:
    """Return whether a standalone broker such as ``hub-dev`` may run as the host ``hub`` and listen on that port.

    Only products that connect to themselves count, as a shovel or a cluster route does.
    """
    if source.placement is not None or address not in source.broker.peers or not source.listens(address.port):
        return False
    names = ([word for word in _words(name) if word not in VARIANT_WORDS] for name in source.file_names)
    return _words(address.host) in names


def first_label(host: str) -> str:
    """Return the first label of a host name, or an empty string if it cannot identify a broker."""
    label = host.partition(".")[0]
    is_public = host.count(".") > 1 and not host.endswith((".local", ".internal", ".svc", ".lan"))
    return "" if label.isdigit() or (is_public and label in COMMON_WORDS) else label


def _words(name: str) -> list[str]:
    return re.findall(r"[^\W_]+", name)[:_MAX_WORDS]


def word_runs(host: str) -> list[str]:
    """Return every run of consecutive words in a host name, without its domain."""
    labels = host.split(".")
    words = _words(".".join(labels[:-2] or labels[:1]))
    runs = ("".join(words[start:end]) for start in range(len(words)) for end in range(start + 1, len(words) + 1))
    return [run for run in runs if not run.isdigit()]


def environment_words(endpoint: BrokerEndpoint) -> list[str]:
    """Return the words in the path of a broker's project that name an environment."""
    return sorted(word for word in re.findall(r"[^\W_]+", endpoint.slot.lower()) if word in VARIANT_WORDS)


def same_environment(source: BrokerEndpoint, found: list[BrokerEndpoint]) -> list[BrokerEndpoint]:
    """Prefer the projects whose paths name the source's environment, so ``edge/prod`` finds ``hub/prod``.

    Among those, prefer a folder with the same name as the source's.
    """

    def folder_name(endpoint: BrokerEndpoint) -> list[str]:
        return endpoint.slot.split("/")[-2:-1]  # Empty if the path has no folder.

    if len(found) > 1:
        found = [endpoint for endpoint in found if environment_words(endpoint) == environment_words(source)] or found
    return [endpoint for endpoint in found if folder_name(endpoint) == folder_name(source)] or found


def series(endpoint: BrokerEndpoint) -> str:
    """Return the path of a broker's file without its number or letter, as in ``broker2b.xml`` or ``brokerA.xml``."""
    return re.sub(r"(?:[0-9]+[a-z]?|(?<=[a-z])[A-Z]|(?<=[a-z][_-])[A-Za-z])(?=[._-][^/]*$)", "*", endpoint.slot)


def run_together(first: NetworkEnd, other: NetworkEnd) -> bool:
    """Return whether two ends can be part of the same deployment."""
    are_alternatives = first.slot == other.slot and first.variant != other.variant
    return not are_alternatives and first.slot not in other.unused_in and other.slot not in first.unused_in


def is_unpublished_container(target: BrokerEndpoint, source: BrokerEndpoint) -> bool:
    """Return whether `target` is a container that publishes no port, and `source` belongs to another project."""
    placement = target.placement
    return placement is not None and target.slot != source.slot and target.stack != "host" and not placement.published


def has_only_similar_name(target: BrokerEndpoint, source: BrokerEndpoint, host: str) -> bool:
    """Return whether a container dials a host that matches a broker's file or settings, but none of its host names.

    Such a match counts only if the broker may run on another machine, which could have that name.
    """
    if source.placement is None or host in target.service_names or is_cluster_server(target.broker.kind):
        return False
    if target.placement is None:
        # A file in the folder of the project lacks the service that would give it this name.
        return is_short(host) and source.stack != "host" and source.folders[0] in target.folders
    if host.partition(".")[0] in target.placement.first_labels:
        return False
    is_stated = any(host in node.hosts for node in target.broker.nodes)
    if is_stated and (target.stack == "host" or not is_short(host)):
        return False  # The broker binds or advertises an address of its machine.
    if target.slot == source.slot:
        return True
    shares_network = not {*source.networks}.isdisjoint(target.networks)
    return is_short(host) and (shares_network or is_unpublished_container(target, source))


def through_service(
    candidates: Sequence[BrokerEndpoint],
    host: str,
    port: int | None,
    directly: Callable[[BrokerEndpoint, int | None], bool],
) -> Resolution:
    """Choose among the brokers that have a host name, after a Kubernetes Service has mapped the port.

    If no Service maps it, `directly` decides whether a broker accepts the port.
    """

    def is_open(endpoint: BrokerEndpoint) -> bool:
        ports = endpoint.forwarded(host)
        if ports and port:
            return port in ports and endpoint.listens(ports[port])
        return directly(endpoint, port)

    resolution = choose_broker(candidates, is_open)
    target = next(endpoint for endpoint in candidates if endpoint.broker.id in resolution.targets)
    return Resolution(resolution.kind, resolution.targets, tuple(target.forwarded(host).items()))


def through_published(candidates: Sequence[BrokerEndpoint], port: int | None) -> Resolution:
    """Choose among the brokers that use a port of the host machine, and map it to the container port."""
    resolution = choose_broker(candidates, lambda _: True)
    placements = (endpoint.placement for endpoint in candidates)
    container_ports = {
        placement.published.get(port or 0) if placement and placement.shares_network != "host" else None
        for placement in placements
    }
    inner, *others = container_ports
    # Map the port only if all candidates publish it for the same container port.
    if resolution.kind != "found" or port is None or inner is None or others:
        return resolution
    return choose_broker(candidates, lambda endpoint: endpoint.listens(inner))._replace(forwarded=((port, inner),))


def through_bound(candidates: Sequence[BrokerEndpoint], host: str, port: int) -> Resolution:
    """Choose among the brokers that publish a port on one IP address of the machine."""
    inner = next(endpoint.placement.bound[host, port] for endpoint in candidates if endpoint.placement)
    return choose_broker(candidates, lambda endpoint: endpoint.listens(inner))._replace(forwarded=((port, inner),))


def choose_broker(candidates: Sequence[BrokerEndpoint], is_open: Callable[[BrokerEndpoint], bool]) -> Resolution:
    """Resolve an address to the candidates that accept it, or to all candidates if none does."""
    if len(candidates) == 1:
        return Resolution("found" if is_open(candidates[0]) else "closed", (candidates[0].broker.id,))
    listening = {endpoint.identity for endpoint in candidates if is_open(endpoint)}
    best = [endpoint for endpoint in candidates if endpoint.identity in listening] or candidates
    if len({endpoint.identity for endpoint in best}) > 1:
        return Resolution("ambiguous", ids_of(best))
    return Resolution("found" if listening else "closed", ids_of(best))


def replicas_of(targets: Sequence[BrokerEndpoint], sharing: Sequence[BrokerEndpoint]) -> tuple[str, ...]:
    """Return the ids of the brokers in `sharing` that are replicas of a target, or none if it is the only one."""

    def workload(endpoint: BrokerEndpoint) -> object:
        return endpoint.slot, endpoint.variant, endpoint.broker.kind, endpoint.namespaces

    workloads = {*map(workload, targets)}
    replicas = ids_of(other for other in sharing if workload(other) in workloads)
    return replicas if len(replicas) > len(ids_of(targets)) else ()


def ids_of(endpoints: Iterable[BrokerEndpoint]) -> tuple[str, ...]:
    return tuple(sorted({endpoint.broker.id for endpoint in endpoints}))

"""Resolves the addresses in broker configuration to brokers, without DNS.

Each broker is indexed under every enclosing folder. A look-up walks up from the connecting broker's folder and stops at
the first folder with a candidate, so its cost does not grow with the number of brokers.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

from momlint.base.hosts import ANY_DOMAIN, is_loopback
from momlint.base.labels import VARIANT_WORDS
from momlint.network.addresses import Address
from momlint.products.endpoints import EXTERNAL, Endpoint, PeerKey, Resolution
from momlint.products.families import can_connect
from momlint.products.naming import COMMON_WORDS

#: The names under which a container reaches the machine that runs it.
_DOCKER_HOST = frozenset(
    ("host.docker.internal", "gateway.docker.internal", "host.containers.internal", "host-gateway", "172.17.0.1")
)
_PRIVATE = Resolution("private")
_MAX_WORDS = 12


class AddressIndex:
    """Finds the broker at an address. `declared` names a manifest's brokers that have no configuration file."""

    def __init__(self, endpoints: Sequence[Endpoint], declared: Iterable[str] = ()) -> None:
        self._declared = {name.lower(): name for name in declared}
        self._index: dict[tuple[str, Hashable], list[Endpoint]] = defaultdict(list)
        self._slots: dict[tuple[str, str], set[str]] = defaultdict(set)
        self._ports_used: dict[tuple[str, str], set[int | None]] = defaultdict(set)
        for endpoint in endpoints:
            keys = set(_keys(endpoint))
            for folder in endpoint.folders:
                self._slots[folder, endpoint.native.family.name].add(endpoint.identity)
                for key in keys:
                    self._index[folder, key].append(endpoint)
                for host, port in endpoint.addresses:
                    self._ports_used[folder, host].add(port)

    def peers(self, source: Endpoint) -> dict[PeerKey, Resolution]:
        """Resolve every address of a broker."""
        return {(source.native.id, *key): self._resolve(source, address) for key, address in source.addresses.items()}

    def _resolve(self, source: Endpoint, address: Address) -> Resolution:
        host, port = address.host, address.port
        for keys in ([("declared", host, port)], [("declared", host, None) if port else ("declared", host)]):
            if found := self._nearest(source, keys):
                return _decide(found, lambda _: True)
        if address.unknown:
            return _PRIVATE
        placement = source.placement
        if placement is None:
            if is_loopback(host) or host in _DOCKER_HOST:
                return self._on_machine(source, port) or EXTERNAL
            return self._by_name(source, address) or self._guess(source, address)
        host = placement.extra_hosts.get(host, host)
        if is_loopback(host) and placement.stack != "host":
            local = self._nearest(source, [("stack", placement.stack)], lambda one: port in one.ports)
            return _decide(local, lambda _: True) if local else _PRIVATE
        if is_loopback(host) or host in _DOCKER_HOST:
            return self._on_machine(source, port) or self._unpublished(source, port)
        names = sorted({(network, host) for network, _ in placement.names})
        if found := self._nearest(source, [("network", *name) for name in names]):
            return _through_service(_same_environment(source, found), host, port, Endpoint.listens)
        if not placement.other_services.isdisjoint(names):
            # The service's image may be built elsewhere from a configuration file in the project's folder.
            loose = self._nearest(source, [("name", host)], lambda one: not one.placement, source.folders[:1])
            return _decide(loose, lambda one: one.listens(port)) if loose else Resolution("service")
        if apart := self._nearest(source, [("service", host)], lambda one: one.slot == source.slot):
            return Resolution("similar", _ids(apart))  # The two services share no network.
        if namespaces := placement.namespaces:
            address = address._replace(host=host)
            if elsewhere := self._in_other_namespace(source, namespaces, host):
                return Resolution("similar", _ids(elsewhere))
        return self._by_name(source, address) or self._guess(source, address)

    def _in_other_namespace(self, source: Endpoint, namespaces: set[str], host: str) -> list[Endpoint]:
        """Return the pods that a cluster address would reach if it named their namespace."""
        qualified = re.fullmatch(r"(.+?)\.[^.]+\.svc(?:\..*)?|([^.]+)\.[^.]+", host)
        name = qualified[1] or qualified[2] if qualified else host

        def accept(one: Endpoint) -> bool:
            if any(host == other for other, _ in one.addresses):
                return False  # This is the source or a copy of it.
            others = one.placement.namespaces if one.placement else set()
            # An object without a namespace counts as `default`, but may be applied to any namespace.
            return bool(others) and (name != host or "default" not in namespaces | others)

        return self._nearest(source, [("service", name)], accept)

    def _nearest(
        self,
        source: Endpoint,
        keys: Sequence[Hashable],
        accept: Callable[[Endpoint], bool] = lambda _: True,
        folders: Sequence[str] | None = None,
    ) -> list[Endpoint]:
        """Return the candidates in the nearest folder that has any. The source's own project and protocol win."""
        for folder in folders or source.folders:
            indexed = (one for key in keys for one in self._index.get((folder, key), ()))
            matching = [one for one in indexed if can_connect(source.native, one.native) and accept(one)]
            found = [one for one in matching if _run_together(source, one)]
            if not found and source.placement is None and any(one.placement for one in matching):
                return []  # A file that its project does not use must not join another copy of the project.
            if found:
                found = [one for one in found if source.placement and one.slot == source.slot] or found
                return [one for one in found if one.native.family is source.native.family] or found
        return []

    def _by_name(self, source: Endpoint, address: Address) -> Resolution | None:
        host, label = address.host, _first_label(address.host)
        keys = [("name", host), ("service", host), ("listener", host), ("name", label)]
        own_name = not {host, label}.isdisjoint(_names(source))

        def accept(one: Endpoint) -> bool:
            if one is source:
                return _is_self(source, address)
            if one.native.family is not source.native.family and not self._are_neighbours(source, one):
                return False
            if host != label and label in one.file_names and _is_sealed(one, source):
                return False
            # A broker with the same name and the same address is a copy of the source, not its peer.
            return not (own_name and (host, address.port) in one.addresses and not _is_self(one, address))

        if found := self._nearest(source, keys, accept):
            if _is_variant_of(source, address) and not any(one.accepts(address.port) for one in found):
                found = [source]
            if source.placement is None:  # A pod with the same name as a file probably runs an image built from it.
                found = [one for one in found if not (one.placement and one.placement.namespaces)] or found
            if len({one.slot for one in found}) == 1:  # Other services may mount a file that is named like this one.
                found = [one for one in found if ("service", host) in _keys(one)] or found
            if source.native.family.routed:  # A router id may have been copied by mistake, so other names win.
                found = [one for one in found if not {host, label}.isdisjoint({one.name, *one.file_names})] or found
            return _through_service(found, host, address.port, Endpoint.accepts)
        name = self._declared.get(host) or self._declared.get(label)
        return self._by_route(source, address) if name is None else Resolution("declared", (name,))

    def _by_route(self, source: Endpoint, address: Address) -> Resolution | None:
        """Resolve the generated host of an OpenShift route. Only its first label is known."""
        label, _, domain = address.host.partition(".")
        name = f"{label}.{ANY_DOMAIN}"
        found = self._nearest(source, [("service", name)]) if "." in domain and ".svc" not in domain else []
        if not found:
            return None
        # A route of the source's own workload, or one with several domains, exists in more than one cluster.
        hosts = {host for one in (source, *found) for host, _ in one.addresses if host.startswith(f"{label}.")}
        if len(hosts) > 1 or any(host in hosts for one in found for host, _ in one.addresses):
            others = self._nearest(source, [("service", name)], lambda one: one not in found)
            return Resolution("similar", _ids(others or found))
        return _through_service(_same_environment(source, found), name, address.port, Endpoint.accepts)

    def _on_machine(self, source: Endpoint, port: int | None) -> Resolution | None:
        """Resolve a port of the machine that the brokers share. A port is weak evidence, so only neighbours count."""
        folders = source.folders[source.folders.index(self._neighbourhood(source)) :]
        found = self._nearest(source, [("port", port)], lambda one: self._are_neighbours(source, one), folders)
        found = found or self._nearest(source, [("port", port)], lambda one: self._connects_back(one, source), folders)
        found = found or self._in_sibling_folder(source, port)
        if source in found:
            found = [source]  # No other broker on the machine can have the same port.
        elif len(found) > 1 and source.placement is None:
            found = [one for one in found if _series(one) == _series(source)] or found
            if source.native.family.routed:
                found = [one for one in found if one.folders == source.folders] or found
        return _through_published(found, port) if found else None

    def _in_sibling_folder(self, source: Endpoint, port: int | None) -> list[Endpoint]:
        """Search the parent folder if the only neighbour of a loose file is probably its own main file."""
        folder = source.folders[0]
        mains = {one.identity for one in self._index.get((folder, "main"), ())}
        if source.placement or self._slots[folder, source.native.family.name] - mains != {source.identity} or not mains:
            return []
        return self._nearest(source, [("port", port)], lambda one: not one.placement, source.folders[:2])

    def _connects_back(self, other: Endpoint, source: Endpoint) -> bool:
        """Return whether brokers in the folder around `other` connect back to those around `source` over localhost.

        Only the brokers around `source` may listen on the port.
        """
        there, here = self._neighbourhood(other), self._neighbourhood(source)
        keys = [("port", port) for host in ("localhost", "127.0.0.1") for port in self._ports_used[there, host]]
        return any((here, key) in self._index and (there, key) not in self._index for key in keys)

    def _unpublished(self, source: Endpoint, port: int | None) -> Resolution:
        """Resolve a host port that no service publishes, although another broker of the project listens on it."""
        found = self._nearest(source, [("slot", source.slot)], lambda one: one is not source and port in one.ports)
        return Resolution("similar", _ids(found)) if found else EXTERNAL

    def _guess(self, source: Endpoint, address: Address) -> Resolution:
        """Resolve a host that no broker is named after."""
        ports = self._ports_used[self._neighbourhood(source), address.host]
        if len(ports) > 1:
            # If every port used with this host belongs to a different neighbour, the host is their shared machine.
            found = {port: self._on_machine(source, port) or EXTERNAL for port in ports}
            if len({one.targets for one in found.values() if one.kind in ("found", "closed")}) == len(ports):
                resolution = found[address.port]
                if source.native.id not in resolution.targets or address in source.native.peers:
                    return resolution

        def accept(one: Endpoint) -> bool:
            is_copy = (address.host, address.port) in one.addresses and _names(one) == _names(source)
            return one.native.family is source.native.family and not is_copy

        def accept_weak(one: Endpoint) -> bool:
            is_client = (address.host, address.port) in one.addresses
            return accept(one) and not is_client and self._neighbourhood(one) == self._neighbourhood(source)

        similar = self._nearest(source, [("similar", words) for words in _word_runs(address.host)], accept)
        similar = similar or self._nearest(source, _weak_keys(address.host), accept_weak, [self._neighbourhood(source)])
        return Resolution("similar", _ids(similar)) if similar else EXTERNAL

    def _neighbourhood(self, endpoint: Endpoint) -> str:
        """Return the nearest folder that holds another broker with the same link protocol."""
        family = endpoint.native.family.name
        return next((one for one in endpoint.folders if len(self._slots[one, family]) > 1), endpoint.folders[-1])

    def _are_neighbours(self, source: Endpoint, other: Endpoint) -> bool:
        return self._neighbourhood(other) in source.folders or self._neighbourhood(source) in other.folders


def _same_environment(source: Endpoint, found: list[Endpoint]) -> list[Endpoint]:
    """Prefer the projects whose paths name the source's environment, so ``edge/prod`` finds ``hub/prod``.

    Among those, prefer a folder with the same name as the source's.
    """

    def environment(one: Endpoint) -> list[str]:
        return sorted(word for word in re.findall(r"[^\W_]+", one.slot.lower()) if word in VARIANT_WORDS)

    found = [one for one in found if len(found) > 1 and environment(one) == environment(source)] or found
    return [one for one in found if one.slot.split("/")[-2:-1] == source.slot.split("/")[-2:-1]] or found


def _series(endpoint: Endpoint) -> str:
    """Return the path of a broker's file without its number or letter, as in ``broker2b.xml`` or ``brokerA.xml``."""
    return re.sub(r"(?:[0-9]+[a-z]?|(?<=[a-z])[A-Z]|(?<=[a-z][_-])[A-Za-z])(?=[._-][^/]*$)", "*", endpoint.slot)


def _run_together(one: Endpoint, other: Endpoint) -> bool:
    """Return whether two brokers can be part of the same deployment."""
    are_alternatives = one.slot == other.slot and one.variant != other.variant
    return not are_alternatives and one.slot not in other.unused_in and other.slot not in one.unused_in


def _keys(endpoint: Endpoint) -> Iterator[Hashable]:
    """Yield the look-up keys, such as names and ports, by which an address can find a broker."""
    for host, port in endpoint.hosts:
        yield from (("declared", host, port), ("declared", host))
    if endpoint.native.fragment and endpoint.name is None:
        return  # Its main file is missing, so its name and listeners are unknown.
    if endpoint.native.kind == "mosquitto" and not (
        endpoint.placement or endpoint.addresses or endpoint.native.ports_known
    ):
        yield "main"  # Its listeners and bridges are in other files.
    names = _names(endpoint)
    yield from (("name", name) for name in names)
    yield from (("listener", host) for broker in endpoint.native.brokers for host in broker.hosts)
    placement = endpoint.placement
    if placement is None or placement.stack == "host":
        yield from (("port", port) for port in endpoint.ports)
    if placement is not None:
        yield from (("stack", placement.stack), ("slot", endpoint.slot))
        yield from (("port", port) for port in placement.published)
        for network, name in placement.names:
            yield from (("network", network, name), ("service", name))
            names.add(name)
    for name in names:
        words = _words(name)
        distinctive = "".join(word for word in words if word not in COMMON_WORDS)
        if distinctive:
            yield "similar", "".join(words) if distinctive.isdigit() else distinctive
        yield from (("word", word) for word in (*words, _without_common_words(name)) if word not in COMMON_WORDS)


def _weak_keys(host: str) -> list[Hashable]:
    """Return keys that match ``hub01`` to ``hub``, ``north`` to ``site-north`` and ``broker2`` to ``mosquitto2``."""
    rest = _without_common_words(_first_label(host))
    return [("word", rest), ("similar", rest.rstrip("0123456789"))] if rest else []


def _without_common_words(name: str) -> str:
    return "".join(word for word in re.findall(r"\d+|[^\W\d_]+", name) if word not in COMMON_WORDS)


def _is_sealed(target: Endpoint, source: Endpoint) -> bool:
    """Return whether `target` is a container that publishes no port, and `source` belongs to another project."""
    placement = target.placement
    return (
        placement is not None and target.slot != source.slot and placement.stack != "host" and not placement.published
    )


def _names(endpoint: Endpoint) -> set[str]:
    """Return the names that match a host or its first label. A service name must match the whole host instead."""
    stated = (endpoint.native.called, None if endpoint.placement else endpoint.name)
    return {*endpoint.file_names, *(name.lower() for name in stated if name)}


def _is_self(source: Endpoint, address: Address) -> bool:
    """Return whether an address that matches the broker's own name really leads back to it."""
    native = source.native
    if not source.accepts(address.port):
        return False
    stated = {name.lower() for name in (native.called, None if source.placement else source.name) if name}
    stated.update(host for broker in native.brokers for host in broker.hosts)
    if address.host in stated or _first_label(address.host) in stated - COMMON_WORDS:
        return True
    # Cluster members often list themselves. A bridge's file or folder is often named after the remote broker.
    label = address.host.partition(".")[0]
    is_member = native.ports_known and any(one.host == address.host for one in native.peers)
    is_whole_name = label == address.host and source.placement is None and (native.ports_known or bool(native.peers))
    return label not in COMMON_WORDS and (is_member or is_whole_name)


def _is_variant_of(source: Endpoint, address: Address) -> bool:
    """Return whether a standalone broker such as ``hub-dev`` may run as the host ``hub`` and listen on that port.

    Only products that connect to themselves count, as a shovel or a cluster route does.
    """
    names = ([word for word in _words(name) if word not in VARIANT_WORDS] for name in source.file_names)
    is_own_port = source.listens(address.port) and address in source.native.peers
    return source.placement is None and is_own_port and _words(address.host) in names


def _first_label(host: str) -> str:
    """Return the first label of a host name, or an empty string if it says nothing about the broker."""
    label = host.partition(".")[0]
    is_public = host.count(".") > 1 and not host.endswith((".local", ".internal", ".svc", ".lan"))
    return "" if label.isdigit() or (is_public and label in COMMON_WORDS) else label


def _words(name: str) -> list[str]:
    return re.findall(r"[^\W_]+", name)[:_MAX_WORDS]


def _word_runs(host: str) -> list[str]:
    """Return every run of consecutive words in a host name, without its domain."""
    labels = host.split(".")
    words = _words(".".join(labels[:-2] or labels[:1]))
    runs = ("".join(words[start:end]) for start in range(len(words)) for end in range(start + 1, len(words) + 1))
    return [run for run in runs if not run.isdigit()]


def _through_service(
    candidates: Sequence[Endpoint], host: str, port: int | None, directly: Callable[[Endpoint, int | None], bool]
) -> Resolution:
    """Choose among the brokers that have a host name, after a Kubernetes Service has mapped the port."""

    def is_open(one: Endpoint) -> bool:
        ports = one.forwarded(host)
        return port in ports and one.listens(ports[port]) if ports and port else directly(one, port)

    resolution = _decide(candidates, is_open)
    target = next(one for one in candidates if one.native.id in resolution.targets)
    return resolution._replace(forwarded=tuple(target.forwarded(host).items()))


def _through_published(candidates: Sequence[Endpoint], port: int | None) -> Resolution:
    """Choose among the brokers that have a port of the machine, and follow it into the container."""
    resolution = _decide(candidates, lambda _: True)
    placements = (one.placement for one in candidates)
    inner, *others = {one.published.get(port or 0) if one and one.stack != "host" else None for one in placements}
    if resolution.kind != "found" or port is None or inner is None or others:
        return resolution
    return _decide(candidates, lambda one: one.listens(inner))._replace(forwarded=((port, inner),))


def _decide(candidates: Sequence[Endpoint], is_open: Callable[[Endpoint], bool]) -> Resolution:
    listening = {one.identity for one in candidates if is_open(one)}
    best = [one for one in candidates if one.identity in listening] or candidates
    if len({one.identity for one in best}) > 1:
        return Resolution("ambiguous", _ids(best))
    return Resolution("found" if listening else "closed", _ids(best))


def _ids(endpoints: Iterable[Endpoint]) -> tuple[str, ...]:
    return tuple(sorted({one.native.id for one in endpoints}))

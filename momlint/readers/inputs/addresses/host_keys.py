"""Derives the keys under which `searching.Search` indexes a broker, and matches host names to broker names.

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

import re
from collections.abc import Hashable, Iterable, Iterator

from momlint.base.hosts import server_name
from momlint.base.labels import VARIANT_WORDS
from momlint.model.network.addresses import Address
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, NetworkEnd
from momlint.readers.products.naming import COMMON_WORDS

_MAX_WORDS = 12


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

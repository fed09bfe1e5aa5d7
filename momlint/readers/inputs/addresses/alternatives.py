"""Finds the standalone files that cannot run together, because they bind the same address and port.

Such files are *alternatives*: they configure one broker in different ways, and each is checked in its own deployment.

Every machine has its own loopback and wildcard address. A clash on these therefore counts only among the files of one
folder that connect to each other over loopback.
"""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from momlint.base.components import connected
from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.readers.inputs.reading.outlines import BrokerOutline
from momlint.readers.products.naming import COMMON_WORDS, stem_of

_ANY = "localhost"


def port_alternatives(groups: Iterable[Sequence[BrokerOutline]]) -> Iterator[dict[str, str]]:
    """Merge the groups of files that bind the same port, and yield the variant name of each file of a merged group.

    Each of the `groups` holds files whose names already mark them as alternatives.
    """
    folders: dict[tuple[str, str], list[Sequence[BrokerOutline]]] = defaultdict(list)
    for group in groups:
        family = group[0].family
        if not (family.routed or family.is_client):
            folders[os.path.dirname(group[0].file), family.name].append(group)
    for neighbours in folders.values():
        if len(neighbours) < 2:
            continue
        number_of = {broker.file: number for number, group in enumerate(neighbours) for broker in group}
        clashes = _clashes([broker for group in neighbours for broker in group])
        edges = [(number_of[first], number_of[second]) for first, second in clashes]
        for numbers in connected({number for edge in edges for number in edge}, edges):
            merged = [broker for number in numbers for broker in neighbours[number]]
            if len(numbers) > 1 and not connect_to_each_other(merged):
                yield _variant_names(sorted(broker.file for broker in merged))


def _clashes(brokers: Sequence[BrokerOutline]) -> Iterator[tuple[str, str]]:
    """Yield the pairs of files that bind the same address and port."""
    # The loopback ports of other brokers that each broker connects to.
    dialled = {broker: ports - broker.ports for broker in brokers if (ports := _local_ports(broker))}
    used = set().union(*dialled.values())
    offered = {listener.port for broker in brokers for listener in broker.listeners}
    binding: dict[tuple[str, int], list[str]] = defaultdict(list)
    for broker in brokers:
        shares_machine = bool(used and (broker.ports & used or dialled.get(broker, set()) & offered))
        for listener in broker.listeners:
            host = listener.bind
            # A literal address, other than a wildcard or loopback address, belongs to one machine in any folder.
            if host and host not in ANY_HOST and not is_loopback(host) and "$" not in host:
                binding[host.lower(), listener.port].append(broker.file)
            elif host is not None and shares_machine:
                # An address such as 127.0.0.2 is separate from 127.0.0.1, so two brokers can share a port on them.
                is_other_loopback = re.match(r"127\.(?!0\.0\.1$)", host)
                binding[host if is_other_loopback else _ANY, listener.port].append(broker.file)
    # Files with the same address clash. If a client dials that address, only the servers meant for it clash.
    by_file = {broker.file: broker for broker in brokers}
    for (host, port), files in binding.items():
        clients = [broker for broker, ports in dialled.items() if host == _ANY and port in ports]
        for client in clients:
            yield from pairwise(server.file for server in companions(client, [by_file[file] for file in files]))
        if not clients:
            yield from pairwise(files)


def companions(client: BrokerOutline, servers: Sequence[BrokerOutline]) -> list[BrokerOutline]:
    """Return the servers that a client may be meant for, among several that listen on the port that it dials.

    The files of one example share words in their names, as ``pair-one.xml`` and ``pair-two.xml`` do. A server that
    dials the client always counts, because the two may form a loop.
    """
    words = _name_words(client.file)
    shared = {server: words & _name_words(server.file) for server in servers}
    return [
        server
        for server in servers
        if not any(shared[server] < other for other in shared.values()) or _local_ports(server) & client.ports
    ]


def _name_words(file: str) -> set[str]:
    stem = os.path.basename(file).rpartition(".")[0]
    return {word.lower() for word in re.findall(r"[A-Z]?[a-z]{2,}|[A-Z]{2,}(?![a-z])", stem)} - COMMON_WORDS


def _local_ports(broker: BrokerOutline) -> set[int | None]:
    return {address.port for address in broker.addresses if is_loopback(address.host)}


def _variant_names(files: Sequence[str]) -> dict[str, str]:
    """Name each file by the words that follow the most common prefix.

    For example, ``a.conf`` gets an empty name and ``a_tls.conf`` gets ``tls``.
    """
    words = {file: tuple(re.split(r"[._-]", stem_of(os.path.basename(file)))) for file in files}
    starts = Counter(file_words[:end] for file_words in words.values() for end in range(1, len(file_words) + 1))
    start = max(starts, key=lambda start: (starts[start], len(start)))
    skipped = len(start) if starts[start] > 1 else 0
    names = {
        file: "-".join(file_words[skipped:] if file_words[:skipped] == start else file_words)
        for file, file_words in words.items()
    }
    is_unique = len({*names.values()}) == len(names)
    return names if is_unique else {file: os.path.basename(file) for file in files}


def connect_to_each_other(group: Sequence[BrokerOutline]) -> bool:
    """Return whether files that look like alternatives are really different brokers."""
    for broker in group:
        own_ports = broker.ports
        for other in group:
            names = {stem_of(other.file).lower(), other.called} - {stem_of(broker.file).lower(), broker.called}
            ports = other.ports - own_ports
            for address in broker.addresses:
                if address.host.partition(".")[0] in names or (is_loopback(address.host) and address.port in ports):
                    return True
    return False


def likeness(first: str, second: str) -> float:
    """Return the share of the words of two configurations that both have. Numbers do not count."""
    our_words, their_words = ({*re.findall(r"[^\W\d]+", text)} for text in (first, second))
    return len(our_words & their_words) / max(len(our_words | their_words), 1)

"""Finds the brokers at the ends of Artemis links, and narrows their filters."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from momlint.network.model import Filter, Route
from momlint.products.amqp_keys import literal, matches, words_of
from momlint.products.artemis.model import Server, server_of
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker


class Brokers:
    """The Artemis brokers of one deployment. An end is a broker's id, or the address of an external broker."""

    def __init__(self, files: Sequence[BrokerBuilder], network: Linker) -> None:
        self.files = {native.id: native for native in files}
        self.network = network

    def __iter__(self) -> Iterator[tuple[BrokerBuilder, Server]]:
        return ((native, server_of(native)) for native in self.files.values())

    @property
    def has_declarations(self) -> bool:
        """Return whether a manifest declares clients, failures or further links."""
        network = self.network
        return network.declares_interest or network.declares_failures or network.declares_links or bool(network.queues)

    def server(self, end: str) -> Server:
        """Return the declarations of the broker at an end."""
        return server_of(self.files[end]) if end in self.files else Server()

    def name(self, end: str) -> str:
        """Return the name of the broker at an end."""
        return self.network.name_of(self.files[end]) if end in self.files else end

    def remote(self, native: BrokerBuilder, link: Route) -> str:
        """Return the end that a link connects to."""
        if link.other is not None:
            return link.other[0]
        there = self.network.file_at(native, link.addresses[0])
        return link.addresses[0].text if there is None else there.id

    def ends(self, native: BrokerBuilder, link: Route) -> tuple[str, str]:
        """Return the sender and the receiver of a link."""
        local, remote = native.id if link.near is None else link.near[0], self.remote(native, link)
        return (local, remote) if link.outward else (remote, local)

    def leaving(self, end: str) -> list[Route]:
        """Return the links from one broker to others."""
        links = ((link, self.ends(native, link)) for native, _ in self for link in native.links)
        return [link for link, (sender, receiver) in links if sender == end != receiver]


def is_match(pattern: str, address: str) -> bool:
    """Return whether a wildcard pattern matches an address."""
    return matches(words_of(pattern), literal(address))


def filter_for(link: Route, address: str) -> Filter | None:
    """Return the filter by which a link carries an address, or None."""
    for one in link.passes:
        is_prefix = link.syntax == "kafka" and one.filter.endswith("*")
        if address.startswith(one.filter[:-1]) if is_prefix else is_match(one.filter, address):
            return None if one.denied else one
    return None


def block(link: Route, addresses: Iterable[str]) -> None:
    """Stop a link from carrying these addresses."""
    denied = [Filter(one, "", "", by.at, denied=True) for one in sorted(addresses) if (by := filter_for(link, one))]
    if denied:
        names = {one.filter for one in denied}
        link.passes, link.unfiltered = [*denied, *(one for one in link.passes if one.filter not in names)], False

"""Resolves the addresses of links, clients and set-up scripts, without DNS.

`searching` has the exact rules, which are the same for all three. The search for each `Purpose` decides which ends run
with the source, and what an unknown host means. Those searches are `link_search`, `client_search` and `SetupSearch`.
`momlint.readers.inputs.paths` then checks the network path.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from momlint.model.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.model.units import DeclaredHosts
from momlint.readers.inputs.addresses.claims import Claims
from momlint.readers.inputs.addresses.endpoints import Answer, BrokerEndpoint, Dial, NetworkEnd, Purpose
from momlint.readers.inputs.addresses.link_search import LinkSearch
from momlint.readers.inputs.addresses.searching import HostKind, Search, placement_keys, unaliased


@dataclass
class AddressIndex:
    """Finds what is at an address."""

    brokers: Sequence[BrokerEndpoint]
    #: The names of a manifest's brokers that have no configuration file.
    declared: Sequence[str] = ()
    claims: Claims | None = None
    #: The ends that are not known to be brokers. Set-ups are resolved before any broker is read, so they reach these.
    services: Sequence[NetworkEnd] = ()
    #: The addresses of clients that a topology file assigns to a broker.
    hosts: DeclaredHosts = frozenset()
    #: Adds the network path to an answer.
    with_path: Callable[[Dial[NetworkEnd], Answer], Answer] | None = None
    _searches: dict[Purpose, Search[Any, Any]] = field(default_factory=dict, init=False)

    def resolve(self, dial: Dial[NetworkEnd]) -> list[Answer]:
        """Return what a dial leads to.

        There is always an answer. A client gets one for each variant of its broker's project, because it joins no
        deployments and is checked in each of them.
        """
        if (search := self._searches.get(dial.purpose)) is None:
            search = self._searches[dial.purpose] = self._new_search(dial.purpose)
        answers = search.answers(dial)
        return [self.with_path(dial, answer) for answer in answers] if self.with_path else answers

    def peers(self, source: BrokerEndpoint) -> dict[PeerKey, Resolution]:
        """Resolve every address of a broker."""
        return {
            (source.broker.id, *key): self.resolve(Dial(source, address, Purpose.LINK))[0].resolution
            for key, address in source.addresses.items()
        }

    def _new_search(self, purpose: Purpose) -> Search[Any, Any]:
        if purpose is Purpose.LINK:
            return LinkSearch(self.brokers, self.declared, self.claims)
        if purpose is Purpose.SETUP:
            return SetupSearch(self.services)
        from momlint.readers.inputs.addresses.client_search import ClientSearch

        assert self.claims is not None
        return ClientSearch(self.brokers, self.services, self.claims, self.hosts)


def resolve_among(endpoints: Sequence[BrokerEndpoint], declared: Sequence[str] = ()) -> dict[PeerKey, Resolution]:
    """Resolve all addresses of brokers that run together. `declared` names further brokers without files."""
    index = AddressIndex(endpoints, declared)
    return {key: resolution for endpoint in endpoints for key, resolution in index.peers(endpoint).items()}


class SetupSearch(Search[NetworkEnd, NetworkEnd]):
    """A script in a container reaches its own project. Any other script may run beside each project.

    The brokers are not read yet, because a set-up is part of their configuration. Any service may therefore be the
    target.
    """

    def __init__(self, services: Sequence[NetworkEnd]) -> None:
        super().__init__()
        for service in services:
            self._add(service, placement_keys(service, [None]))

    def answers(self, dial: Dial[NetworkEnd]) -> list[Answer]:
        """Return one answer with all services at the address."""
        kind, host, ends = self._match(dial, unaliased(dial.source, dial.address.host))
        if kind is HostKind.UNKNOWN and dial.source.placement is None:
            ends = self._nearest(dial, [("service", host)])
        return [Answer(Resolution("service") if ends else EXTERNAL, host, ends)]

    def _folders(self, dial: Dial[NetworkEnd], wanted: Sequence[str]) -> Sequence[str]:
        source = dial.source
        return wanted or (source.folders[:1] if source.placement else source.folders[-1:])

    def _choose(self, dial: Dial[NetworkEnd], ends: list[NetworkEnd]) -> list[NetworkEnd]:
        return [end for end in ends if dial.source.placement is None or end.home is dial.source.home]

    def _on_machine(self, dial: Dial[NetworkEnd]) -> list[NetworkEnd]:
        port = dial.address.port
        return self._nearest(dial, [("port", port) if port else ("stack", "host", None)])

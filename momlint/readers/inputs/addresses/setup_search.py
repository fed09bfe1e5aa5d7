"""Finds the services at the network address of a set-up script.

The brokers are not read yet, because a set-up is part of their configuration. Any service may therefore be the target.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.readers.inputs.addresses.dials import Answer, Dial
from momlint.readers.inputs.addresses.endpoints import NetworkEnd
from momlint.readers.inputs.addresses.host_keys import placement_keys
from momlint.readers.inputs.addresses.searching import HostKind, Search, unaliased


class SetupSearch(Search[NetworkEnd, NetworkEnd]):
    """A script in a container reaches its own project. Any other script may run beside each project."""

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

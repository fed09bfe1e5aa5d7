"""Gives servers their node ids and published ports. A server keeps them in every later run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

#: The first published port. It lies below the ports that Linux gives to outgoing connections.
FIRST_PORT: Final = 19000
_PORTS: Final = "ports"


class Numbers:
    """Series of numbers, each with one number for a name. `earlier` has the series of the last run.

    The number of a removed server stays reserved, because a volume may still hold its node id.
    """

    def __init__(self, earlier: Mapping[str, Mapping[str, int]] | None = None) -> None:
        self.series = {series: dict(numbers) for series, numbers in (earlier or {}).items()}
        self._highest = {series: max(numbers.values()) for series, numbers in self.series.items() if numbers}

    def port(self, name: str) -> int:
        """Return the published port of a service. Give a second port of a service another name, such as ``a/http``."""
        return self._number(_PORTS, name, FIRST_PORT)

    def node_id(self, cluster: str, server: str) -> int:
        """Return the id of a server in its cluster. The first one is 1."""
        return self._number(f"node ids of {cluster}", server, 1)

    def _number(self, series: str, name: str, first: int) -> int:
        numbers = self.series.setdefault(series, {})
        if name not in numbers:
            numbers[name] = self._highest[series] = self._highest.get(series, first - 1) + 1
        return numbers[name]

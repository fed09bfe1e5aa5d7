"""Finds the lines that each login needs in the access list of a Mosquitto broker.

The bridge ``topic pos/# out 1 "" shop/`` may write ``shop/pos/#`` at the brokers that it dials, and may read nothing.
A broker applies no access list to its own bridges.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Literal, NamedTuple

from momlint.analysers.bridged.plan.mosquitto.bridges import Bridge


class Grant(NamedTuple):
    """A ``topic`` line of an access list."""

    access: Literal["read", "write", "readwrite", "deny"]
    filter: str


def bridge_grants(bridge: Bridge, client_id: str) -> list[Grant]:
    """Return what a bridge may do at each broker that it dials. It also reports its state there."""
    grants = [Grant("deny", denial.remote_filter) for denial in bridge.denials]
    grants += (Grant("write" if line.direction == "out" else "read", line.remote_filter) for line in bridge.lines)
    grants.append(Grant("write", f"$SYS/broker/connection/{client_id}/state"))
    return [*dict.fromkeys(grants)]


def unrestricted_grants(filters: Iterable[str]) -> list[Grant]:
    """Return the lines that allow every topic. ``#`` matches no first level with ``$``, so `filters` supply those."""
    levels = {text.partition("/")[0] for text in filters if text.startswith("$")}
    reserved = sorted(level for level in levels if level.isprintable() and level != "$SYS")
    return [Grant("readwrite", "#"), *(Grant("readwrite", f"{level}/#") for level in reserved), Grant("read", "$SYS/#")]

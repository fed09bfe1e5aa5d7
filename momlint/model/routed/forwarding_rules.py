"""Holds, as ordered cases for a solver, how failover, uplinks and ties change the next hops of an overlay.

A message has these variables besides ``src``, ``dest`` and ``colour``:

- ``src_broker`` and ``dest_broker`` serve the two clients after any failover.
- ``src_hub`` is the next hop of an edge that sends the message, and ``dest_hub`` is the hub of an edge that receives
  it. Without an edge or a working uplink, they equal the broker.

The message starts at ``src_broker``. Where no case applies, it takes the overlay's next hop towards ``dest_hub``.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class RuleCase(NamedTuple):
    """If each variable in `conditions` has one of its values, the result is any of `values`, or the variable `copy`."""

    conditions: Mapping[str, Sequence[int]]
    values: Sequence[int] = ()
    copy: str | None = None


class ForwardingRules(NamedTuple):
    """The cases of each variable, of which the last always applies, and those of the next hop.

    The `edge_hops` come first. Otherwise ``dest_hub`` passes the message to ``dest_broker``, and then `ties` apply.
    """

    variables: Mapping[str, Sequence[RuleCase]]
    edge_hops: Sequence[RuleCase]
    ties: Sequence[RuleCase]

    def at(self, broker: int) -> tuple[list[RuleCase], list[RuleCase]]:
        """Return the `edge_hops` and the `ties` that can apply at one broker."""
        return (
            [case for case in self.edge_hops if broker in case.conditions.get("loc", [broker])],
            [case for case in self.ties if broker in case.conditions["loc"]],
        )

    @property
    def is_empty(self) -> bool:
        """Return whether every message follows the overlay from ``src`` to ``dest``."""
        return not (self.edge_hops or self.ties) and all(len(cases) == 1 for cases in self.variables.values())

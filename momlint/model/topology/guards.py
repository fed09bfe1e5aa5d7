"""Defines the resolved loop prevention of a bridged topology."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class Guard:
    """Loop prevention settings for a bridged topology. None means that a setting is not specified.

    `hops` is the default `max_hops` of links. `visited` is none, broker, or the broker attribute that loop detection
    records. With `once`, parallel links send only one copy to a broker.
    """

    split_horizon: Literal["none", "connection", "link"] | None = None
    hops: int | None = None
    visited: str | None = None
    once: bool | None = None

    def over(self, other: Guard) -> Guard:
        """Return these settings, with those of `other` where they are not specified."""
        return Guard(
            other.split_horizon if self.split_horizon is None else self.split_horizon,
            other.hops if self.hops is None else self.hops,
            other.visited if self.visited is None else self.visited,
            other.once if self.once is None else self.once,
        )

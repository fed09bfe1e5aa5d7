"""Divides the MQTT filters of a bridge into layers that have no overlaps inside them.

A broker that sends a copy for each matching filter behaves as if each layer were a bridge of its own. The readers and
the designs both use this.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import Final, TypeVar

from momlint.model.network.topics import MQTT_FILTERS

Entry = TypeVar("Entry")

#: The largest number of filters of one bridge that are tested for overlap.
MAX_FILTERS: Final = 1_000
_overlap = lru_cache(maxsize=1024)(MQTT_FILTERS.overlap)


def may_overlap(patterns: Iterable[str]) -> bool:
    """Return whether the levels before the first wildcard of one filter also begin another."""
    starts = sorted([f"{pattern}/".partition("+")[0].partition("#")[0] for pattern in patterns])
    return any(map(str.startswith, starts[1:], starts))


def layers_of(groups: Iterable[list[Entry]], pattern_of: Callable[[Entry], str]) -> list[list[Entry]]:
    """Put each group of filters into the first layer that it does not overlap."""
    layers: list[list[Entry]] = []
    for group in groups:
        for layer in layers:
            if not any(_overlap(pattern_of(entry), pattern_of(other)) for entry in group for other in layer):
                layer.extend(group)
                break
        else:
            layers.append([*group])
    return layers


def is_doubtful_overlap(earlier: str, later: str, *, renames_alike: bool) -> bool:
    """Return whether two filters overlap, other than as a redundant filter (MOM805) or as the fix for one."""
    is_exception = MQTT_FILTERS.covers(later, earlier) and not renames_alike
    return _overlap(earlier, later) and not MQTT_FILTERS.covers(earlier, later) and not is_exception

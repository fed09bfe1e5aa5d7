"""Words the failures that ``tolerate`` covers, for the scope of a verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from momlint.base.phrasing import LISTED
from momlint.model.topology.tolerated import describe_cases

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Tolerate, Topology

#: The share of the time limit for a search that only widens a claim. The verdict names one that exceeds it.
WIDER_SEARCH_SHARE = 1 / 6


def tolerated_loss(topology: Topology) -> str:
    """Return a phrase such as ``the loss of any one link``, or an empty string if no element may fail."""
    return described_loss(topology, topology.tolerate)


def described_level(topology: Topology, tolerate: Tolerate | None, *, is_durable: bool = False) -> str:
    """Like `described_loss`, but with the keys about machines and zones. Only a durable entry has ``restarts``."""
    if tolerate is None:
        return ""
    counts = tolerate.domain_counts | {"restarts": tolerate.restarts if is_durable else 0}
    keys = (f"`{key}: {count}`" for key, count in counts.items() if count)
    return ", and ".join(filter(None, (described_loss(topology, tolerate), *keys)))


def described_loss(topology: Topology, tolerate: Tolerate | None) -> str:
    """Like `tolerated_loss`, for the ``tolerate`` of one service level."""
    if tolerate is None or not tolerate.has_failures:
        return ""
    brokers = [broker.id for broker in topology.brokers]
    limits = []
    for case in tolerate.cases:
        of_brokers = case.brokers._replace(names=_as_patterns(case.brokers.names, brokers))
        limits.append((of_brokers, case.links, case.groups, case.sites))
    return f"the loss of {describe_cases(limits, single='one ')}"


def _as_patterns(names: Sequence[str], brokers: Collection[str]) -> tuple[str, ...]:
    """Shorten a long list of names. ``hub-*`` stands for several names if it matches no other of the `brokers`."""
    if len(names) <= LISTED:
        return tuple(names)
    named, declared = Counter(map(_pattern_of, names)), Counter(map(_pattern_of, brokers))
    shortened: dict[str, None] = {}
    for name in names:
        pattern = _pattern_of(name)
        shortened[pattern if 1 < named[pattern] == declared[pattern] else name] = None
    return tuple(shortened)


def _pattern_of(name: str) -> str:
    first_word, hyphen, _ = name.partition("-")
    return f"{first_word}-*" if hyphen else name

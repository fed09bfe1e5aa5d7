"""Recognises the entries of ``topics`` that only forbid."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from momlint.model.topology.resolved import Topic


def only_forbids(topic: Topic) -> bool:
    """Return whether an entry has ``never`` and no subscribers."""
    return topic.forbids and not (topic.subscribers or topic.queues)


def unwanted_publishers(topics: Sequence[Topic]) -> frozenset[str]:
    """Return the keys of the entries that only forbid, and whose filter has other publishers in another entry.

    They describe messages that should not exist, such as forged ones. Only a wider subscription requires those.
    """
    bans = [*filter(only_forbids, topics)]
    filters = {ban.filter for ban in bans}
    wanted: dict[str, set[int]] = defaultdict(set)
    for topic in topics:
        if topic.filter in filters and not only_forbids(topic):
            wanted[topic.filter].update(topic.publishers)
    return frozenset(ban.name for ban in bans if not wanted[ban.filter].issubset(ban.publishers))

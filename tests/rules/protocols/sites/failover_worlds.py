"""Builds the failover model of a design."""

from __future__ import annotations

import random

from momlint.rules.protocols.sites.model import FailoverBound, FailoverMember, FailoverModel, Safeguards

ORDERS = [("none", None), ("fifo", "publisher"), ("fifo", "link"), ("total", "sequencer"), ("total", "subscriber")]


def world_of(seed: int) -> FailoverModel:
    """Generate a design with up to three sites and two events. One broker may fail, or two with a single event."""
    chance = random.Random(seed)
    order, numbering = chance.choice(ORDERS)
    events = chance.choice((1, 1, 2))
    kept = [chance.random() < 0.7 for _ in range(5)]
    safe = Safeguards(chance.random() < 0.3, kept[0], kept[1], kept[2], not kept[3], kept[4])
    # Keep the tree small without replicated counters, because every arrival order must be searched.
    count = chance.randint(1, 2 if events == 2 and order == "total" and not safe.counters else 3)
    parents = (-1, *(chance.randrange(site) for site in range(1, count)))
    topics = ("A", "B")
    members = []
    for _ in range(chance.randint(1, 2)):
        subscribes = frozenset(topic for topic in topics if chance.random() < 0.15)
        members.append(
            FailoverMember(chance.randrange(count), tuple(chance.sample(topics, chance.choice((1, 1, 2)))), subscribes)
        )
    for _ in range(chance.randint(1, 2)):
        members.append(
            FailoverMember(chance.randrange(count), (), frozenset(chance.sample(topics, chance.choice((1, 1, 2)))))
        )
    crashes = chance.choice((0, 1, 1, 1)) if events == 2 else chance.choice((1, 1, 2))
    spare = tuple(min(crashes, chance.choice((0, 1, 1))) for _ in parents)
    bound = FailoverBound(events, 2, crashes)
    filtering = chance.random() < 0.5
    sequencer = chance.randrange(count)
    return FailoverModel(parents, spare, tuple(members), filtering, order, numbering, sequencer, safe, bound)  # type: ignore[arg-type]

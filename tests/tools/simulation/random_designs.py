"""Draws small designs of sites."""

from __future__ import annotations

from random import Random

from tests.rules.protocols.sites.simulator import Member, World
from tests.rules.protocols.sites.worlds import written

ORDERS = [("none", ""), ("fifo", "publisher"), ("fifo", "link"), ("total", "sequencer"), ("total", "subscriber")]


def drawn(random: Random) -> tuple[World, str]:
    """Generate a tree of up to three sites with two brokers each and a random set of safeguards."""
    count = random.randint(1, 3)
    parents = (-1, *(random.randrange(site) for site in range(1, count)))

    def some() -> tuple[str, ...]:
        return tuple(random.sample("AB", random.randint(1, 2)))

    members = [Member(f"p{n}", random.randrange(count), some(), ()) for n in range(random.randint(1, 2))]
    members += [Member(f"s{n}", random.randrange(count), (), some()) for n in range(random.randint(1, 2))]
    world = World(parents, tuple(members), random.random() < 0.5, *random.choice(ORDERS))
    text = written(world)
    for site in range(count):
        text = text.replace(f"[b{site}]", f"[b{site}, b{site}x]")
    kept = [part for part in ("subscriptions", "counters", "seen") if random.random() < 0.85]
    more = (
        f", replicate: [{', '.join(kept)}], retransmit: {'true' if random.random() < 0.85 else 'false'}"
        f", acknowledge: {random.choice(['after-forwarding', 'after-forwarding', 'before-forwarding'])}"
        f", channels: {random.choice(['ordered', 'unordered'])}}}\nclients:"
    )
    return world, text.replace("}\nclients:", more) + "failures: {tolerate: {brokers: 1}}\n"

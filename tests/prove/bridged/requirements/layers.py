"""Builds topologies with layers of redundant brokers."""

from __future__ import annotations

from random import Random

from tests.prove.bridged.requirements.model import Connection, Deployment, Entry, Line


def layered(rng: Random) -> Deployment:
    """Return a network that survives most failures: each broker falls back on some of those before it."""
    brokers = tuple(f"n{number}" for number in range(rng.choice((5, 6))))
    connections = []
    for number, owner in enumerate(brokers[1:], 1):
        addresses = [*reversed(brokers[:number])][: rng.choice((2, 3, 3, 4, 4))]
        if brokers[number + 1 :] and rng.random() < 0.2:
            addresses.insert(rng.randint(1, len(addresses)), rng.choice(brokers[number + 1 :]))
        line = Line(rng.choice(("#", "#", "a/#")), rng.choice(("out", "both")))
        connections.append(
            Connection(f"up{number}", owner, tuple(addresses), (line,), rng.choice((None, None, None, 4)))
        )
    if rng.random() < 0.4:
        owner, *addresses = rng.sample(brokers, 3)
        connections.append(Connection("extra", owner, tuple(addresses), (Line(rng.choice(("a/b", "b/#")), "out"),)))
    entries = (
        Entry("a/#", brokers[1:], brokers[:1], max_hops=rng.choice((None, 4, 5))),
        Entry("b/#", (rng.choice(brokers[1:]),), never=brokers[:1]),
    )
    if rng.random() < 0.25:
        entries = (Entry("a/b", brokers[-2:], brokers[:1]),)  # A plain entry is checked as a subscription.
    takeover = {broker: (rng.choice(brokers[:3]),) for broker in brokers if rng.random() < 0.2}
    return Deployment(
        "yaml",
        brokers,
        tuple(connections),
        visited=rng.random() < 0.3,
        entries=entries[: rng.choice((1, 2))],
        groups={"rack": tuple(rng.sample(brokers, 2))} if rng.random() < 0.3 else {},
        takeover={broker: targets for broker, targets in takeover.items() if broker not in targets},
    )

"""Builds fixed and random models for the recovery protocol tests."""

from __future__ import annotations

from random import Random

from momlint.rules.protocols.flooding.model import (
    BOUND,
    PROTOCOL,
    ProtocolElement,
    ProtocolOptions,
    RecoveryBound,
    RecoveryWorld,
)

PATH = ((0, 1), (1, 2))
TRIANGLE = ((0, 1), (0, 2), (1, 2))
SQUARE = ((0, 1), (1, 2), (2, 3), (0, 3))
COMPLETE = ((0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3))

#: Protocol variants with one injected bug each.
MUTATIONS = {
    "naive wrap": ProtocolOptions(wrap="naive"),
    "no acknowledgement": ProtocolOptions(acknowledge="never"),
    "only news acknowledged": ProtocolOptions(acknowledge="new"),
    "acknowledgements not matched": ProtocolOptions(matched=False),
    "no retransmission": ProtocolOptions(retransmit=False),
    "the last notice, not the newest": ProtocolOptions(newest=False),
    "no queue for dead links": ProtocolOptions(keep=False),
}


def world(
    links: tuple[tuple[int, int], ...],
    options: ProtocolOptions = PROTOCOL,
    bound: RecoveryBound = BOUND,
    *,
    brokers: bool = False,
    failing: tuple[int, ...] | None = None,
    together: tuple[tuple[int, ...], ...] = (),
) -> RecoveryWorld:
    """Build a model with a colour per link, per group in `together` and, if `brokers`, per broker.

    `failing` restricts the links that can fail.
    """
    n = max(map(max, links)) + 1
    failing_links = range(len(links)) if failing is None else failing
    elements = [ProtocolElement(True, link) for link in failing_links]
    downs = [frozenset[int](), *(frozenset({link}) for link in range(len(links))), *map(frozenset, together)]
    if brokers:
        elements += [ProtocolElement(False, broker) for broker in range(n)]
        downs += [frozenset(link for link, ends in enumerate(links) if broker in ends) for broker in range(n)]
    return RecoveryWorld(n, links, tuple(elements), tuple(downs), options, bound)


def random_world(random: Random, failures: int) -> RecoveryWorld:
    """Generate two or three brokers with random colours and protocol options, and possibly parallel links."""
    n = random.choice((2, 3, 3))
    links = [(0, 1)] + [(random.randrange(broker), broker) for broker in range(2, n)]
    if random.random() < 0.3:
        links.append(tuple(sorted(random.sample(range(n), 2))))  # type: ignore[arg-type]
    every = [ProtocolElement(True, link) for link in range(len(links))] + [
        ProtocolElement(False, broker) for broker in range(n)
    ]
    elements = tuple(random.sample(every, random.choice((1, 2))))
    downs = {frozenset[int]()} | {
        frozenset(random.sample(range(len(links)), random.randint(1, len(links)))) for _ in range(3)
    }
    for element in elements:
        # Most failures get a colour.
        if random.random() < 0.8:
            of = (
                {element.number}
                if element.is_link
                else {link for link, ends in enumerate(links) if element.number in ends}
            )
            downs.add(frozenset(of))
    order = sorted(downs, key=sorted)
    random.shuffle(order)
    options = ProtocolOptions() if random.random() < 0.2 else random.choice(list(MUTATIONS.values()))
    if options not in (ProtocolOptions(), ProtocolOptions(wrap="naive"), ProtocolOptions(keep=False)) and (
        len(links) >= n or len(elements) > 1
    ):
        failures = 1  # These variants need every interleaving, so keep the bound small.
    return RecoveryWorld(
        n, tuple(links), elements, tuple(order), options, RecoveryBound(failures=failures, losses=random.choice((0, 1)))
    )

"""Check by brute force that fixes for small bridged topologies are minimal.

An edit removes a link, direction or filter, or lowers a hop limit. A correct result has no loops or duplicates and
keeps every delivery. The oracle does not use momlint.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from itertools import combinations, product
from typing import NamedTuple

import pytest
import yaml

from momlint.checking import Options
from momlint.findings import Severity
from tests.prove.bridged.brute import published
from tests.support.budget import seeds
from tests.tools.fixing.damaged_tables import fix, found

A_BLOCK = 6
#: One topic for each class that the filters distinguish.
_TOPICS = ("a/x", "b/x", "c/x")
_FILTERS = ("#", "#", "a/#", "b/#")


class Link(NamedTuple):
    """A one-way or two-way link. Empty `topics` mark it as removed."""

    name: str
    ends: tuple[str, str]
    topics: tuple[str, ...]
    both: bool = True
    hops: int | None = None

    @property
    def ways(self) -> int:
        return (1 + self.both) if self.topics else 0

    def text(self) -> str:
        tail, head = self.ends
        ends = f"between: [{tail}, {head}]" if self.both else f"from: {tail}, to: {head}"
        hops = f", max_hops: {self.hops}" if self.hops is not None else ""
        topics = ", ".join(f'{{filter: "{pattern}"}}' for pattern in self.topics)
        return f"  - {{id: {self.name}, {ends}{hops}, topics: [{topics}]}}"

    def changes(self) -> Iterator[Link]:
        """Yield every link that one edit can produce."""
        yield self._replace(topics=())
        if self.both:
            yield self._replace(both=False)
            yield self._replace(both=False, ends=self.ends[::-1])
        if len(self.topics) > 1:
            for topic in self.topics:
                yield self._replace(topics=tuple(pattern for pattern in self.topics if pattern != topic))
        for hops in range(1, self.hops or 1):
            yield self._replace(hops=hops)


def random_links(rng: random.Random) -> tuple[str, list[Link]]:
    names = [f"n{number}" for number in range(rng.randint(3, 4))]
    guard = rng.choice(["{split_horizon: connection}", "{split_horizon: connection}", "{}", "{visited: broker}"])
    links = []
    for _ in range(rng.randint(len(names) - 1, len(names) + 1)):
        tail, head = rng.sample(names, 2)
        topics = ("a/#", "b/#") if rng.random() < 0.2 else (rng.choice(_FILTERS),)
        hops = rng.randint(1, 3) if guard == "{visited: broker}" else None
        links.append(Link(f"l{len(links)}", (tail, head), topics, rng.random() < 0.6, hops))
    brokers = ", ".join(f"{name}: " for name in names)
    return f"momlint: 1\nbrokers: {{{brokers}}}\nrouting: {{protocol: relay, guard: {guard}}}\n", links


def text_of(head: str, links: list[Link]) -> str:
    kept = [link.text() for link in links if link.topics]
    return head + ("links:\n" + "\n".join(kept) if kept else "links: []") + "\n"


def links_of(text: str) -> list[Link]:
    """Parse the links of a topology file."""
    return [
        Link(
            link["id"],
            tuple(link.get("between") or (link["from"], link["to"])),
            tuple(entry["filter"] for entry in link["topics"]),
            "between" in link,
            link.get("max_hops"),
        )
        for link in yaml.safe_load(text)["links"]
    ]


class Verdict(NamedTuple):
    """The oracle's verdict. `is_clean` means no loops or duplicates, and `deliveries` holds (origin, topic, broker)."""

    is_clean: bool
    deliveries: frozenset[tuple[str, str, str]]


def evaluate(text: str) -> Verdict:
    deliveries, is_clean = set(), True
    for origin, topic in product(yaml.safe_load(text)["brokers"], _TOPICS):
        outcome = published(text, origin, topic)
        is_clean = (
            is_clean
            and not (outcome.loops or outcome.grows or outcome.many)
            and max(outcome.arrivals.values(), default=0) < 2
        )
        deliveries |= {(origin, topic, broker) for broker, _ in outcome.arrivals if broker != origin}
    return Verdict(is_clean, frozenset(deliveries))


def smaller(links: list[Link], size: int) -> Iterator[tuple[int, list[Link]]]:
    """Yield (removed directions, links) for every set of `size` edits."""
    for places in combinations(range(len(links)), size):
        for several in product(*(list(links[place].changes()) for place in places)):
            changed = dict(zip(places, several, strict=True))
            lost = sum(links[place].ways - new.ways for place, new in changed.items())
            yield lost, [changed.get(number, link) for number, link in enumerate(links)]


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(3))
def test_no_smaller_fix_exists(block: int) -> None:
    rng = random.Random(f"smallest {block}")
    sizes: Counter[int] = Counter()
    while sum(sizes.values()) < A_BLOCK:
        head, links = random_links(rng)
        text = text_of(head, links)
        before = evaluate(text)
        if before.is_clean:
            continue
        fixed, after = fix(text)
        now, kept = evaluate(after), links_of(after)
        assert now.deliveries >= before.deliveries, text
        left = [finding for finding in found(after, Options()) if finding.severity is not Severity.NOTE]
        assert bool(left) != now.is_clean, text
        changed = sum((Counter(links) - Counter(kept)).values())
        lost = sum(link.ways for link in links) - sum(link.ways for link in kept)
        sizes[changed] += 1
        if any("a smaller fix may exist" in note for note in fixed.notes):
            continue
        # If faults remain, check that no one or two edits would fix them.
        for size in range(1, changed if now.is_clean else 3):
            for less, several in smaller(links, size):
                evaluation = evaluate(text_of(head, several))
                does = evaluation.is_clean and evaluation.deliveries >= before.deliveries
                assert not does or (now.is_clean and less > lost), (text, after, several)
    assert set(sizes) - {0}, sizes

"""Compare ``momlint diff`` on randomly edited topologies with an independent oracle."""

from __future__ import annotations

import random
import re

import pytest

from momlint.analysers.registry import complete
from momlint.analysers.routed.difference import compare
from momlint.base.access import Access
from momlint.findings.change_records import Comparison
from momlint.model.topology import Topology as OurTopology
from momlint.readers.inputs.opening import open_bytes
from tests.analysers.routed.contract.generator import random_topology
from tests.analysers.routed.contract.oracle import CALM, Failure, Topology, arcs, parse, promised, tables_in, walked
from tests.support.budget import ALL

BATCH_SIZE = 10
BLOCKS = (120, 1)
#: Failed links and brokers, by name.
Named = tuple[frozenset[str], frozenset[str]]


def loaded(text: str) -> OurTopology:
    (document,) = open_bytes(text.encode(), "estate.yaml", Access.of("estate.yaml"), complete).topologies
    assert document.topology is not None
    assert document.problems == []
    return document.topology


def without_budgets_or_takeover(text: str) -> str:
    """Remove what this oracle does not model. ``tests/journeys/test_agreement.py`` covers it."""
    return re.sub(r", max_(hops|latency_ms): [\d.]+|  takeover:\n(    .*\n)+", "", text)


def changed(text: str, rng: random.Random) -> str:
    """Return the topology with one line removed or one cost changed, or else a new random topology."""
    lines = text.splitlines(keepends=True)
    links = [
        index for index, line in enumerate(lines) if line.startswith("  - {") and ("between" in line or "from" in line)
    ]
    topics = [index for index, line in enumerate(lines) if line.startswith("  t") and "publishers" in line]
    rows = [index for index, line in enumerate(lines) if "via:" in line]
    match rng.randrange(5):
        case 0 if len(rows) > 1:
            del lines[rng.choice(rows)]
        case 1 if len(topics) > 1:
            del lines[rng.choice(topics)]
        case 2 if links:
            index = rng.choice(links)
            lines[index] = lines[index].replace("cost: 1", "cost: 7")
        case 3 if len(links) > 1 and "failures" not in text:
            del lines[rng.choice(links)]
        case _:
            return random_topology(rng)
    return "".join(lines)


def named(topology: Topology, failure: Failure) -> Named:
    return frozenset(topology.links[index].names[0] for index in failure[0]), frozenset(failure[1])


class Side:
    """The oracle's model of the old or the new topology."""

    def __init__(self, text: str) -> None:
        self.topology = parse(text)
        self.colours: dict[Named, str | None] = {}
        for colour, failure in self.topology.colours.items():
            self.colours.setdefault(named(self.topology, failure), colour)
        self.pairs = set(self.topology.pairs)

    def failures(self) -> list[Named]:
        if self.topology.rows:
            return list(self.colours)
        return [*self.colours, *(named(self.topology, failure) for failure in [CALM, *promised(self.topology)])]

    def way(self, failed: Named, source: str, dest: str) -> tuple[str, ...] | None:
        """Return the message's path, or None if it is not delivered."""
        topology = self.topology
        if not {source, dest} <= set(topology.brokers) or {source, dest} & failed[1]:
            return None
        links = frozenset(index for index, link in enumerate(topology.links) if link.names[0] in failed[0])
        failure = links, failed[1]
        tables = tables_in(topology, self.colours.get(failed), failure)
        end, walk, _ = walked(topology, tables, (arcs(topology, CALM), arcs(topology, failure)), source, dest)
        return tuple(walk) if end == "arrives" else None

    def requires(self, failed: Named) -> bool:
        tolerated = (named(self.topology, failure) for failure in promised(self.topology))
        return failed in self.colours or any(
            failed[0] <= links and failed[1] <= brokers for links, brokers in tolerated
        )

    def knows(self, failed: Named) -> bool:
        if failed in self.colours:
            return True
        names = {link.names[0] for link in self.topology.links}
        return not self.topology.rows and failed[0] <= names and failed[1] <= set(self.topology.brokers)


def expected(old: Side, new: Side) -> set[tuple[str, str, str, Named]]:
    found = set()
    for failed in {*old.failures(), *new.failures(), named(new.topology, CALM)}:
        if not (old.knows(failed) and new.knows(failed)):
            continue
        for source, dest in old.pairs | new.pairs:
            before, after = old.way(failed, source, dest), new.way(failed, source, dest)
            was, now = (source, dest) in old.pairs, (source, dest) in new.pairs
            down = {source, dest} & failed[1]
            kind = ""
            if now and not down:
                if after is None:
                    kind = "broken" if before is not None or not was else ""
                elif not was:
                    kind = "added"
                elif before != after:
                    kind = "mended" if before is None else "moved"
            elif was and not now and not down:
                kind = "dropped"
            if kind == "broken" and any(failed) and not new.requires(failed):
                kind = "dropped" if was else ""
            if kind:
                found.add((kind, source, dest, failed))
    for colour in old.topology.colours.keys() & new.topology.colours.keys():
        was_failed, failed = (named(side.topology, side.topology.colours[colour]) for side in (old, new))
        for source, dest in old.pairs & new.pairs:
            is_lost = new.way(failed, source, dest) is None and not {source, dest} & failed[1]
            if is_lost and old.way(was_failed, source, dest) is not None:
                found.add(("broken", source, dest, failed))
    return found


def found(comparison: Comparison, old: Side, new: Side) -> set[tuple[str, str, str, Named]]:
    brokers = {*old.topology.brokers, *new.topology.brokers}
    links = {link.names[0] for side in (old, new) for link in side.topology.links}
    assert not brokers & links
    return {
        (
            change.kind,
            change.source,
            change.destination,
            (frozenset(scenario.failed) & links, frozenset(scenario.failed) & brokers),
        )
        for change in comparison.changes
        for scenario in change.failures
    }


@pytest.mark.parametrize("block", range(BLOCKS[0] if ALL else BLOCKS[1]))
@pytest.mark.slow
def test_diff_matches_the_oracle(block: int) -> None:
    rng = random.Random(f"diff {block}")
    kinds = set()
    for _ in range(BATCH_SIZE):
        old_text = without_budgets_or_takeover(random_topology(rng))
        new_text = without_budgets_or_takeover(changed(old_text, rng))
        old, new = Side(old_text), Side(new_text)
        comparison = compare(loaded(old_text), loaded(new_text))
        assert found(comparison, old, new) == expected(old, new), f"{old_text}\n---\n{new_text}"
        kinds |= {change.kind for change in comparison.changes}
        for change in comparison.changes:
            first, colour = change.failures[0]
            if colour in old.topology.colours and set(first) != set().union(
                *named(old.topology, old.topology.colours[colour])
            ):
                continue  # The edit has redefined the colour, so the paths belong to different failures.
            failed = next(
                failure for failure in new.failures() + old.failures() if failure[0] | failure[1] == set(first)
            )
            for side, way in ((old, change.old), (new, change.new)):
                arrives = way.brokers if way.end == "arrived" else None
                assert side.way(failed, change.source, change.destination) == arrives
    assert len(kinds) > 1


@pytest.mark.slow
def test_identical_topologies_have_no_changes() -> None:
    rng = random.Random("diff nothing")
    for _ in range(BATCH_SIZE):
        text = random_topology(rng)
        assert compare(loaded(text), loaded(text)).changes == ()

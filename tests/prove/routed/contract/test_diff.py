"""Compare ``momlint diff`` on randomly edited topologies with the reference."""

from __future__ import annotations

import random

import pytest

from momlint.answers.routed.difference import compare
from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.findings.change_records import Comparison
from momlint.model.topology import Topology as OurTopology
from momlint.rules.analysers import complete
from tests.reference.routed import NORMAL, RoutedNetwork, Scenario
from tests.reference.routed_generator import edited, elements_of, random_topology
from tests.reference.routed_series import text_of
from tests.support.budget import seeds

BATCH_SIZE = 10
#: ``tests/reference/test_routed_commands.py`` covers these features.
ABSENT = dict.fromkeys(
    ["takeover", "unprotected", "hop_budgets", "latency_budgets", "one_uplink", "shared_topics"], False
)


def loaded(topology: dict) -> OurTopology:
    (document,) = open_bytes(text_of(topology).encode(), "estate.yaml", Access.of("estate.yaml"), complete).topologies
    assert document.topology is not None
    return document.topology


def versions(rng):
    """Return a topology and another one, which mostly differs in one edit or lacks one topic."""
    old = random_topology(rng, **ABSENT)
    new = edited(rng, old) if rng.random() < 0.8 else random_topology(rng, **ABSENT)
    if len(new.get("topics", ())) > 1 and rng.random() < 0.2:
        new["topics"].popitem()
    for topology in (old, new):
        topology["routing"].pop("uplinks", None)
    return old, new


class Side:
    """The old or the new topology."""

    def __init__(self, topology):
        self.network = RoutedNetwork(topology)
        self.elements = set(elements_of(topology))
        self.colours = {failed: name for name, failed in reversed(self.network.colours.items())}
        self.pairs = {route[1:] for route in self.network.routes() if route.publisher != route.subscriber}

    def failures(self):
        return {failed for failed, colour in self.network.scenarios() if colour or not self.network.recovery}

    def way(self, failed, source, dest):
        """Return the message's path, or None if it is not delivered."""
        if not {source, dest} <= self.elements - failed:
            return None
        path = self.network.paths(Scenario(failed, self.colours.get(failed)), source, dest)[0]
        return path.brokers if path.end == "arrived" else None

    def requires(self, failed):
        return failed in self.colours or any(failed <= tolerated for tolerated in self.network.tolerated)

    def knows(self, failed):
        return failed in self.colours or (not self.network.recovery and failed <= self.elements)


def expected(old, new):
    found = set()
    for failed in {*old.failures(), *new.failures(), NORMAL.failed}:
        if not (old.knows(failed) and new.knows(failed)):
            continue
        for source, dest in old.pairs | new.pairs:
            before, after = old.way(failed, source, dest), new.way(failed, source, dest)
            was, now = (source, dest) in old.pairs, (source, dest) in new.pairs
            down = {source, dest} & failed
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
            if kind == "broken" and failed and not new.requires(failed):
                kind = "dropped" if was else ""
            if kind:
                found.add((kind, source, dest, failed))
    for colour in old.network.colours.keys() & new.network.colours.keys():
        was_failed, failed = (side.network.colours[colour] for side in (old, new))
        for source, dest in old.pairs & new.pairs:
            is_lost = new.way(failed, source, dest) is None and not {source, dest} & failed
            if is_lost and old.way(was_failed, source, dest) is not None:
                found.add(("broken", source, dest, failed))
    return found


def found(comparison: Comparison):
    return {
        (change.kind, change.source, change.destination, frozenset(scenario.failed))
        for change in comparison.changes
        for scenario in change.failures
    }


@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.slow
def test_diff_matches_the_reference(block: int) -> None:
    rng = random.Random(f"diff {block}")
    kinds = set()
    for _ in range(BATCH_SIZE):
        before, after = versions(rng)
        old, new = Side(before), Side(after)
        comparison = compare(loaded(before), loaded(after))
        assert found(comparison) == expected(old, new), f"{text_of(before)}\n---\n{text_of(after)}"
        kinds |= {change.kind for change in comparison.changes}
        for change in comparison.changes:
            names, colour = change.failures[0]
            failed = frozenset(names)
            if old.network.colours.get(colour, failed) != failed:
                continue  # The edit has redefined the colour, so the paths belong to different failures.
            for side, way in ((old, change.old), (new, change.new)):
                arrives = way.brokers if way.end == "arrived" else None
                assert side.way(failed, change.source, change.destination) == arrives
    assert len(kinds) > 1


@pytest.mark.slow
def test_identical_topologies_have_no_changes() -> None:
    rng = random.Random("diff nothing")
    for _ in range(BATCH_SIZE):
        topology = random_topology(rng, one_uplink=False)
        assert compare(loaded(topology), loaded(topology)).changes == ()

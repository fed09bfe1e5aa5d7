"""Tests against an exhaustive oracle that MOM822 reports exactly the subscribers that can starve."""

from __future__ import annotations

from itertools import product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.rules.protocols.sites.reading import findings_of, report_of
from tests.rules.protocols.sites.simulator import Event, Member, World, outcomes
from tests.rules.protocols.sites.worlds import worlds, written
from tests.support.budget import SCALE


def events_of(world: World) -> list[Event]:
    return [(member, topic) for member in world.members for topic in member.publishes]


@pytest.mark.slow
@settings(max_examples=40 * SCALE)
@given(worlds(), st.data())
def test_reports_exactly_the_starving_subscribers(world: World, data: st.DataObject) -> None:
    found = {finding.data["subscriber"]: finding for finding in findings_of(written(world), "MOM822")}
    events = events_of(world)
    # One event never causes starvation, so a two-event trace is the shortest.
    for event in events:
        assert outcomes(world, [event]) == {frozenset()}
    starved = set()
    for first, second in product(events, repeat=2):
        for end in outcomes(world, [first, second]):
            starved |= {name for name, _ in end}
    assert starved == set(found)
    for name, finding in found.items():
        by_name = {member.name: member for member in world.members}
        script = [
            (by_name[who], topic)
            for who, topic in zip(*(finding.data[k] for k in ("publishers", "topics")), strict=True)
        ]
        assert any((name, 1) in end for end in outcomes(world, script))
        assert finding.witness is not None
        assert finding.witness.trace[-1].endswith(f"{name} waits for number 1")
    # With more events no other subscriber starves.
    longer = data.draw(st.lists(st.sampled_from(events), min_size=3, max_size=3))
    for end in outcomes(world, longer):
        assert {name for name, _ in end} <= set(found)


@pytest.mark.slow
def test_filtered_event_blocks_fifo_subscriber() -> None:
    """A1 A2 B3 A4: the subscriber of A gets two events, and waits for the third."""
    publisher = Member("p0", 0, ("A", "B"), ())
    reader = Member("s0", 1, (), ("A",))
    script = [(publisher, topic) for topic in "AABA"]
    world = World((-1, 0, 0), (publisher, reader, Member("s1", 2, (), ("A", "B"))), True, "fifo", "publisher")
    assert outcomes(world, script) == {frozenset({("s0", 3)})}
    assert [finding.data["subscriber"] for finding in findings_of(written(world), "MOM822")] == ["s0"]
    for order, numbering in (("fifo", "link"), ("total", "subscriber"), ("none", "")):
        other = World(world.parents, world.members, True, order, numbering)
        assert outcomes(other, script) == {frozenset()}
        assert findings_of(written(other), "MOM822") == []


def test_claims_and_bound_summary() -> None:
    world = World((-1, 0), (Member("p0", 0, ("A",), ()), Member("s0", 1, (), ("A",))), True, "fifo", "publisher")
    proof = report_of(written(world)).proof
    assert {claim.one: number for claim, number in proof.claims.items()} == {
        "site forms a tree": 2,
        "subscriber never waits for a filtered-out event": 1,
    }
    assert proof.bounds == (
        "No violation with up to 3 events of 2 publishers and no crash: no event is lost, duplicated or out of order; "
        "nothing is proved beyond this bound.",
    )

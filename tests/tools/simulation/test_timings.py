"""Tests deterministic simulations against worked-out times and message counts."""

from __future__ import annotations

import pytest

from momlint.tools.simulation.delivery import run
from momlint.tools.simulation.sites import DeliveryOutcome
from tests.tools.simulation.designs import script, setting, with_policy

TOPOLOGY = """\
momlint: 1
sites:
  s1: {brokers: [b1]}
  s2: {parent: s1, brokers: [b2], latency_ms: 5}
  s3: {parent: s1, brokers: [b3], latency_ms: 20}
delivery: {routing: flooding, order: none}
clients:
  p: {site: s2, publishes: [A, B]}
  q: {site: s3, publishes: [A]}
  near: {site: s2, subscribes: [A]}
  far: {site: s3, subscribes: [A, B]}
"""
SUBSCRIBED = "Subscriber near Subscribe A\nSubscriber far Subscribe A\nSubscriber far Subscribe B\nWait 1000\n"
OF_P = SUBSCRIBED + "Publisher p Publish 2 Ontopic A Interval 100\nPublisher p Publish 1 Ontopic B Interval 0\n"
TRAP = SUBSCRIBED + (
    "Publisher p Publish 2 Ontopic A Interval 0\nWait 50\nPublisher p Publish 1 Ontopic B Interval 0\nWait 50\n"
    "Publisher p Publish 1 Ontopic A Interval 0\n"
)


def ran(text: str, *, topology: str = TOPOLOGY, policy: str = "", **changes: object) -> DeliveryOutcome:
    of = setting(topology)
    of = with_policy(of, **changes) if changes else of
    steps, problems = script(text, of)
    assert not problems
    return run(of, of.under(policy) if policy else of.policy, steps)


def got(outcome: DeliveryOutcome, name: str) -> list[tuple[str, float]]:
    return [(f"{delivery.event.topic}{delivery.event.number}", delivery.at_ms) for delivery in outcome.deliveries[name]]


def test_times_along_the_tree() -> None:
    """The event takes 0.5 + 1 ms to s2, 0.1 + 5 + 1 to s1, 0.1 + 20 + 1 to s3, and 0.5 to the subscriber."""
    outcome = ran(SUBSCRIBED + "Publisher p Publish 1 Ontopic A Interval 0\n")
    assert got(outcome, "near") == [("A1", 1002.0)]
    assert got(outcome, "far") == [("A1", 1029.2)]
    assert outcome.latencies_ms == pytest.approx([2.0, 29.2])
    assert outcome.last_delivery_ms == 1029.2
    # Three subscriptions to three sites each, acknowledged; one event to three sites, acknowledged; two deliveries.
    assert outcome.messages == {"subscriptions": 9, "events": 3, "acknowledgements": 12, "deliveries": 2, "replicas": 0}
    assert outcome.messages_sent == 26
    assert (outcome.lost, outcome.missed, outcome.duplicates, outcome.settled) == ([], [], [], True)


def test_busy_broker_queues_events() -> None:
    """A2 arrives with A1 and waits 1.3 ms: 1 to process A1, and 0.1 each for two sends and the pause."""
    outcome = ran(SUBSCRIBED + "Publisher p Publish 2 Ontopic A Interval 0\n")
    assert got(outcome, "near") == [("A1", 1002.0), ("A2", 1003.3)]


def test_interval_and_numbers_over_topics() -> None:
    """A1 and B2 are published immediately, and A3 after the interval."""
    outcome = ran(OF_P)
    assert [name for name, _ in got(outcome, "far")] == ["A1", "B2", "A3"]
    assert [name for name, _ in got(outcome, "near")] == ["A1", "A3"]
    assert got(outcome, "near")[1] == ("A3", 1102.0)


def test_filtering_sends_only_towards_subscribers() -> None:
    outcome = ran(SUBSCRIBED + "Publisher q Publish 1 Ontopic B Interval 0\n", policy="filtering/none")
    # The only subscriber is at the publisher's site.
    assert outcome.messages["events"] == 1
    flooded = ran(SUBSCRIBED + "Publisher q Publish 1 Ontopic B Interval 0\n", policy="flooding/none")
    assert flooded.messages["events"] == 3


def test_filtered_event_blocks_fifo_subscriber() -> None:
    """A1 A2 B3 A4 filtered: with the publisher's numbers the subscriber of A waits for 3 forever."""
    topology = TOPOLOGY.replace(
        "routing: flooding, order: none", "routing: filtering, order: fifo, numbering: publisher"
    )
    # near is at the publisher's site, which sees B3; a subscriber at s1 does not.
    topology = topology.replace("near: {site: s2", "near: {site: s1").replace("far: {site: s3", "far: {site: s2")
    outcome = ran(TRAP, topology=topology)
    assert [name for name, _ in got(outcome, "near")] == ["A1", "A2"]
    assert [(entry.subscriber, entry.event.number) for entry in outcome.lost] == [("near", 4)]
    fixed = ran(TRAP, topology=topology.replace("numbering: publisher", "numbering: link"))
    assert [name for name, _ in got(fixed, "near")] == ["A1", "A2", "A4"]
    assert fixed.lost == []


def test_total_order_adds_a_round_trip_to_the_sequencer() -> None:
    """The event takes 1.5 ms at s2, 6.1 for the request, 6.1 for the reply, and 0.5 to the subscriber."""
    text = SUBSCRIBED + "Publisher p Publish 1 Ontopic A Interval 0\n"
    assert got(ran(text, policy="flooding/total"), "near") == [("A1", 1014.2)]
    # A local sequencer adds no delay.
    assert got(ran(text, policy="flooding/total", sequencer=1), "near") == [("A1", 1002.0)]


def test_an_event_that_overtakes_the_subscription_is_missed_and_not_lost() -> None:
    text = "Subscriber far Subscribe A\nPublisher p Publish 1 Ontopic A Interval 0\n"
    flooded = ran(text, policy="flooding/none")
    assert (got(flooded, "far"), flooded.missed) == ([("A1", 29.2)], [])
    filtered = ran(text, policy="filtering/none")
    assert (got(filtered, "far"), filtered.lost) == ([], [])
    assert [(entry.subscriber, entry.event.number) for entry in filtered.missed] == [("far", 1)]


def test_unsubscribe_stops_delivery() -> None:
    text = (
        f"{SUBSCRIBED}Subscriber far Unsubscribe A\nWait 1000\nPublisher p Publish 1 Ontopic A Interval 0\nWait 1000\n"
        "Subscriber far Subscribe A\nWait 1000\nPublisher p Publish 1 Ontopic A Interval 0\n"
    )
    for policy in ("flooding/none", "filtering/fifo", "filtering/total", "flooding/total"):
        outcome = ran(text, policy=policy)
        assert [name for name, _ in got(outcome, "far")] == ["A2"]
        assert [name for name, _ in got(outcome, "near")] == ["A1", "A2"]
        assert (outcome.lost, outcome.missed) == ([], [])


THREE = (
    TOPOLOGY.replace("[b1]", "[b1, b11, b111]").replace("[b2]", "[b2, b22, b222]").replace("[b3]", "[b3, b33, b333]")
)


def test_crash_delays_delivery_by_the_suspicion_timeout() -> None:
    """The publisher waits 500 ms, warns b22 (0.5) and receives its announcement (0.5).

    The retransmission takes 0.5, processing and replication 1.5, and delivery 0.5.
    """
    outcome = ran(
        SUBSCRIBED + "Crash b2\nPublisher p Publish 1 Ontopic A Interval 0\nWait 5000\nStatus\n", topology=THREE
    )
    assert got(outcome, "near") == [("A1", 1503.5)]
    ((_, states),) = outcome.statuses
    assert (states["b2"], states["b22"], states["b222"]) == ("dead, crashed", "active", "standby")
    assert [states[name] for name in ("b1", "b11", "b3")] == ["active", "standby", "active"]
    assert (outcome.lost, outcome.duplicates) == ([], [])


def test_slow_broker_becomes_a_standby() -> None:
    """The broker is suspected at 1500.5 ms, resumes at 1600 and is a standby one second later."""
    text = (
        f"{SUBSCRIBED}Freeze b2\nPublisher p Publish 1 Ontopic A Interval 0\nWait 600\nStatus\nUnfreeze b2\n"
        "Wait 1000\nStatus\n"
    )
    outcome = ran(text, topology=THREE)
    (_, before), (_, after) = outcome.statuses
    assert (before["b2"], before["b22"]) == ("suspected, frozen", "active")
    assert (after["b2"], after["b22"]) == ("standby", "active")
    assert got(outcome, "near") == [("A1", 1503.5)]
    assert "b2 discards its pending work" in [line for _, line in outcome.log]


def test_broker_marked_dead_becomes_a_standby_on_return() -> None:
    text = (
        f"{SUBSCRIBED}Freeze b2\nPublisher p Publish 1 Ontopic A Interval 0\nWait 4000\nStatus\nUnfreeze b2\n"
        "Wait 1000\nStatus\n"
    )
    outcome = ran(text, topology=THREE)
    (_, before), (_, after) = outcome.statuses
    assert (before["b2"], after["b2"]) == ("dead, frozen", "standby")
    assert outcome.lost == []


def test_dead_standby_is_skipped() -> None:
    """The publisher warns b22 at 1500 ms, gets no reply, and warns b222 at 2000."""
    text = f"{SUBSCRIBED}Crash b2\nCrash b22\nPublisher p Publish 1 Ontopic A Interval 0\n"
    assert got(ran(text, topology=THREE), "near") == [("A1", 2003.5)]


def test_without_a_standby_events_are_lost_and_the_run_ends() -> None:
    """MOM825, replayed: a site that loses all its brokers."""
    outcome = ran(SUBSCRIBED + "Crash b2\nPublisher p Publish 1 Ontopic A Interval 0\n")
    assert {entry.subscriber for entry in outcome.lost} == {"near", "far"}
    assert outcome.settled
    assert any("p gives up on s2" in line for _, line in outcome.log)


def test_a_sequencer_out_of_reach() -> None:
    """MOM823, replayed: without s1's broker p gets no number, and its own site delivers nothing."""
    outcome = ran(SUBSCRIBED + "Crash b1\nPublisher p Publish 1 Ontopic A Interval 0\n", policy="flooding/total")
    assert {entry.subscriber for entry in outcome.lost} == {"near", "far"}


@pytest.mark.parametrize("policy", ["flooding/none", "flooding/fifo", "filtering/fifo", "filtering/total"])
def test_same_seed_gives_the_same_run(policy: str) -> None:
    from momlint.tools.simulation.sites import Costs

    of = setting(THREE, Costs())
    steps = script(OF_P + "Crash b1\n" + OF_P, of).steps
    first, again, other = (run(of, of.under(policy), steps, seed) for seed in (7, 7, 8))
    assert first == again
    assert first.log != other.log

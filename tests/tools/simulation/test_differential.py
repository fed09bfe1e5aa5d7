"""Tests that simulations agree with the static verdicts on delivery."""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.tools.simulation.delivery import DeliverySimulation, run
from momlint.tools.simulation.scripts import Publish, Wait
from momlint.tools.simulation.sites import Costs, DeliveryOutcome, DeliveryPolicy
from tests.rules.protocols.sites.reading import findings_of
from tests.rules.protocols.sites.simulator import World
from tests.rules.protocols.sites.worlds import worlds, written
from tests.support.budget import SCALE
from tests.tools.simulation.designs import setting, with_policy
from tests.tools.simulation.settled_designs import LINE, SETTLED, subscribed, survivable


@settings(max_examples=100 * SCALE)
@given(worlds(), st.data())
@pytest.mark.slow
def test_only_reported_subscribers_starve(world: World, data: st.DataObject) -> None:
    """MOM822 on random small designs, with events at random times and messages that overtake each other."""
    text = written(world, sequencer=data.draw(st.integers(0, len(world.parents) - 1)))
    starved = {str(finding.data["subscriber"]): finding for finding in findings_of(text, "MOM822")}
    of = setting(text, Costs(jitter=data.draw(st.sampled_from([0.0, 1.0, 20.0]))))
    publishers = [(member.name, topic) for member in world.members for topic in member.publishes]
    steps = subscribed(world)
    for _ in range(data.draw(st.integers(1, 5))):
        name, topic = data.draw(st.sampled_from(publishers))
        steps.append(Publish(name, topic, data.draw(st.integers(1, 3)), data.draw(st.sampled_from([0, 1, 40])), LINE))
        steps.append(Wait(data.draw(st.sampled_from([0, 0, 2, 100])), LINE))
    seed = data.draw(st.integers(0, 1000))
    outcome = run(of, of.policy, steps, seed)
    assert {loss.subscriber for loss in outcome.lost} <= set(starved)
    assert (outcome.missed, outcome.duplicates, outcome.disorder, outcome.settled) == ([], [], [], True)
    # Replay the reported trace: the second event never arrives.
    for name, finding in starved.items():
        first, second = zip(finding.data["publishers"], finding.data["topics"], strict=True)  # type: ignore[arg-type]
        replayed = run(
            of,
            of.policy,
            [*subscribed(world), Publish(*first, 1, 0, LINE), Wait(10_000, LINE), Publish(*second, 1, 0, LINE)],
            seed,
        )
        last, _ = replayed.published[-1]
        assert (name, last) in [(loss.subscriber, loss.event) for loss in replayed.lost]


def run_with_faults(
    world: World, random: Random, most: int, **changes: object
) -> tuple[DeliveryPolicy, DeliveryOutcome]:
    """Run a simulation in which up to `most` brokers per site crash or freeze just after a message."""
    text = written(world).replace("brokers: [b", "brokers: [c")
    for site in range(len(world.parents)):
        text = text.replace(f"[c{site}]", f"[b{site}, b{site}x, b{site}y]")
    of = setting(text, Costs())
    chosen: dict[str, object] = {
        "suspect_after": random.choice([50.0, 500.0]),
        "dead_after": random.choice([80.0, 2e3]),
    }
    of = with_policy(of, **{**chosen, **changes})
    steps = subscribed(world)
    publishers = [(member.name, topic) for member in world.members for topic in member.publishes]
    for _ in range(random.randint(1, 4)):
        steps.append(Publish(*random.choice(publishers), random.randint(1, 2), random.choice([0, 3, 30]), LINE))
    moments = {random.randint(1, 60): random.choice(["crash", "freeze"]) for _ in range(random.randint(1, 4))}
    hit: set[str] = set()
    lines = 0

    def watch(running: DeliverySimulation, line: str) -> None:
        nonlocal lines
        if running.env.now < SETTLED or " → " not in line:
            return
        lines += 1
        what = moments.get(lines)
        site = random.choice(running.sites)
        name = site.active if random.random() < 0.7 else random.choice(list(site.states))
        if what is None or name in hit or len(hit & set(site.states)) == most:
            return
        hit.add(name)

        def inject() -> None:
            running.brokers[name].inject(what)  # type: ignore[arg-type]
            if what == "freeze":
                back = random.choice([20, 100, 600, 3000])
                running.network.after(back, lambda: running.brokers[name].inject("unfreeze"))

        running.network.after(random.choice([0, 0.3, 1.0, 1.2, 3.0]), inject)

    return of.policy, DeliverySimulation(of, of.policy, steps, random.randint(0, 10**6), watch).outcome()


@settings(max_examples=150 * SCALE)
@given(worlds().filter(survivable), st.integers(0, 10**9))
@pytest.mark.slow
def test_default_safeguards_survive_tolerated_failures(world: World, seed: int) -> None:
    """No event is lost, duplicated or reordered when two of each site's three brokers crash or stall."""
    _, outcome = run_with_faults(world, Random(seed), most=2)
    faults = (outcome.lost, outcome.missed, outcome.duplicates, outcome.disorder)
    assert faults == ([], [], [], [])
    assert outcome.settled


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"replicate": frozenset({"counters", "seen"})}, "lost"),
        ({"replicate": frozenset({"subscriptions", "seen"})}, "lost"),
        ({"replicate": frozenset({"subscriptions", "counters"})}, "duplicates"),
        ({"acknowledge_first": True}, "lost"),
        ({"retransmit": False}, "lost"),
    ],
    ids=["subscriptions", "counters", "seen", "acknowledge", "retransmit"],
)
@pytest.mark.slow
@pytest.mark.sample(2)
def test_each_disabled_safeguard_causes_a_fault(changes: dict[str, object], expected: str) -> None:
    """Without a safeguard, some run shows the fault that its rule describes."""
    random = Random(1)
    wrong = 0
    for _ in range(300 * SCALE):
        count = random.randint(1, 3)
        parents = (-1, *(random.randrange(site) for site in range(1, count)))
        from tests.rules.protocols.sites.simulator import Member

        members = (
            Member("p", random.randrange(count), ("A", "B"), ()),
            Member("s", random.randrange(count), (), ("A",)),
            Member("t", random.randrange(count), (), ("A", "B")),
        )
        order, numbering = random.choice([("none", ""), ("fifo", "link"), ("total", "subscriber")])
        world = World(parents, members, random.random() < 0.5, order, numbering)
        _, outcome = run_with_faults(world, random, most=2, **changes)
        wrong += bool(getattr(outcome, expected))
    assert wrong > 0

"""Tests that the delivery rules' traces replay in the simulator, and that no unreported fault occurs there."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from _pytest.mark import ParameterSet

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.rules.interface import Request
from momlint.rules.protocols.sites.explore import explore
from momlint.rules.protocols.sites.queries import FailoverViolation
from momlint.rules.protocols.sites.replay import replay
from momlint.rules.protocols.sites.rules import DeliveryAnalysis
from momlint.tools.simulation.delivery import DeliverySimulation
from momlint.tools.simulation.scripts import Publish, Step, Subscribe, Wait
from momlint.tools.simulation.sites import Costs, SimulatedDesign, event_key
from tests.rules.protocols.sites.failover_worlds import world_of
from tests.rules.protocols.sites.reading import findings_of
from tests.support.paths import TESTS
from tests.tools.simulation.designs import setting
from tests.tools.simulation.random_failures import run_with_failures, seen_in, unsettled
from tests.tools.simulation.trace_driver import follow

RULES = TESTS / "rules"
#: Timings in which only the hops between sites take time.
INSTANT = Costs(client=0.0, handle=0.0, send=0.0, replicate=0.0, pause=0.0, jitter=0.0)
#: The numbers of random designs in the slow and fast tests, and of runs per design.
DESIGNS, FEW, RUNS = 1_000, 20, 8


def cases(*codes: str) -> list[ParameterSet]:
    """Return the failing fixtures of the given rules as test parameters."""
    paths = [(code, path) for code in codes for path in sorted((RULES / code).glob("fail*.yaml"))]
    return [pytest.param(code, path.read_text(encoding="utf-8"), id=f"{code}-{path.stem}") for code, path in paths]


def violations(text: str) -> list[FailoverViolation]:
    """Return the violations that the bounded check finds in a topology."""
    (loaded,) = open_bytes(text.encode(), "sites.yaml", Access(None), lambda _: None).topologies
    return DeliveryAnalysis(loaded, Request(lambda code: True)).case.violations()


@pytest.mark.parametrize(("code", "text"), cases("MOM826", "MOM827", "MOM828", "MOM829"))
@pytest.mark.slow
def test_failover_traces_replay(code: str, text: str) -> None:
    found = [candidate for candidate in violations(text) if candidate.code == code]
    assert found
    for violation in found:
        assert follow(violation.world, violation.trace, [replayed.step for replayed in violation.replayed])


@pytest.mark.slow
def test_invalid_trace_does_not_replay() -> None:
    """Removing any step makes the trace impossible or removes the fault."""
    (text,) = (case.values[1] for case in cases("MOM827"))
    (violation,) = (candidate for candidate in violations(str(text)) if candidate.code == "MOM827")
    steps = [replayed.step for replayed in violation.replayed]
    assert [step.kind for step in steps] == ["publish", "take", "ack", "crash"]
    for left_out in range(len(steps)):
        fewer = steps[:left_out] + steps[left_out + 1 :]
        try:
            assert not follow(violation.world, violation.trace, fewer)
        except (AssertionError, KeyError, StopIteration):
            assert left_out < len(steps) - 1


@pytest.mark.parametrize(("code", "text"), cases("MOM822"))
def test_starvation_traces_replay(code: str, text: str) -> None:
    """The first event never reaches the subscriber's site, so the second is held back there."""
    of = setting(text)
    for finding in findings_of(text, code):
        publishers, topics, who = (finding.data[name] for name in ("publishers", "topics", "subscriber"))
        first, second = zip(publishers, topics, strict=True)  # type: ignore[arg-type]
        steps: list[Step] = [
            Subscribe(client.name, topic, True, 1) for client in of.clients for topic in client.subscribes
        ]
        steps += [Wait(5_000, 1), Publish(*first, 1, 0, 1), Wait(5_000, 1), Publish(*second, 1, 0, 1)]
        run = DeliverySimulation(of, of.policy, steps)
        outcome = run.outcome()
        (missing, _), (held, _) = outcome.published
        site = run.sites[next(client.site for client in of.clients if client.name == who)]
        broker = run.brokers[site.active]
        assert outcome.settled
        assert event_key(missing) not in broker.jobs
        assert [job.carry.event for jobs in broker._waiting.values() for job in jobs] == [held]
        assert (who, held) in [(loss.subscriber, loss.event) for loss in outcome.lost]


def untree(parents: tuple[int | None, ...]) -> SimulatedDesign:
    """Build sites that need not form a tree. The first publishes, the last subscribes. Only `neighbours` is valid."""
    lines = [f"  s{n}: {{brokers: [b{n}]{', parent: s0' if n else ''}}}\n" for n in range(len(parents))]
    of = setting(
        f"momlint: 1\nsites:\n{''.join(lines)}delivery: {{routing: flooding, order: none}}\n"
        f"clients:\n  p: {{site: s0, publishes: [A]}}\n  s: {{site: s{len(parents) - 1}, subscribes: [A]}}\n"
    )
    near = [{b for b, above in enumerate(parents) if above == a or parents[a] == b} for a in range(len(parents))]
    return replace(of, neighbours=tuple(tuple(sorted(sites)) for sites in near))


def arrivals(of: SimulatedDesign) -> tuple[list[str], int]:
    """Return the sorted brokers that receive one event from another broker, and the number of deliveries."""
    outcome = DeliverySimulation(
        of, of.policy, [Subscribe("s", "A", True, 1), Wait(5_000, 1), Publish("p", "A", 1, 0, 1)]
    ).outcome()
    hops = [line.removesuffix(": A1 of p").split(" → ") for _, line in outcome.log if line.endswith(": A1 of p")]
    return sorted(there for here, there in hops if here.startswith("b") and there.startswith("b")), outcome.delivered


def test_cycle_of_sites_causes_duplicate_copies() -> None:
    """MOM821: in a tree each site receives one copy, but in the cycle s0 → s1 → s2 → s0 two sites receive two."""
    assert arrivals(untree((None, 0, 1))) == (["b1", "b2"], 1)
    assert arrivals(untree((2, 0, 1))) == (["b1", "b1", "b2", "b2"], 1)


def test_no_event_reaches_a_second_root() -> None:
    """MOM821: s2 has no parent."""
    assert arrivals(untree((None, 0, None))) == (["b1"], 0)


@pytest.mark.parametrize(("code", "text"), cases("MOM824"))
def test_the_distances_to_the_sequencer_are_measured(code: str, text: str) -> None:
    """With zero processing time, local delivery takes one round trip to the sequencer."""
    (finding,) = findings_of(text, code)
    for site, worst in ((finding.data["sequencer"], "worst"), (finding.data["better"], "best")):
        lines = [line for line in text.splitlines() if "sequencer:" not in line]
        at = next(n for n, line in enumerate(lines) if line.strip() == "order: total")
        moved = "\n".join([*lines[: at + 1], f"  sequencer: {site}", *lines[at + 1 :]])
        # Subscribe each publisher to its own topic.
        of = setting(
            moved.replace("[A]}", "[A], subscribes: [A]}").replace(", subscribes: [A], subs", ", subs"), INSTANT
        )
        took = []
        for client in of.clients:
            outcome = DeliverySimulation(
                of,
                of.policy,
                [Subscribe(client.name, "A", True, 1), Wait(5_000, 1), Publish(client.name, "A", 1, 0, 1)],
            ).outcome()
            took += outcome.latencies_ms
        # A link without a latency takes a millisecond.
        assert max(took) == pytest.approx(2 * float(str(finding.data[worst])))


def compare(seed: int) -> set[str]:
    """Assert that a design's counterexamples replay and that random runs show no other fault."""
    world = world_of(seed)
    found = explore(world)
    for trace in found.values():
        assert follow(world, trace, [replayed.step for replayed in replay(world, trace)]), (seed, trace)
    # A reused sequence number can also cause reordering.
    known = set(found) | ({"order"} if "number" in found else set())
    random = Random(seed)
    for number in range(RUNS):
        run, outcome = run_with_failures(world, random)
        assert outcome.settled
        assert list(unsettled(run)) == [], (seed, number, world)
        assert seen_in(outcome, world) <= known, (seed, number, world)
    return set(found)


@pytest.mark.slow
def test_random_designs() -> None:
    found: set[str] = set()
    for seed in range(FEW):
        found |= compare(seed)
    assert "lost" in found


@pytest.mark.parametrize("part", range(4))
@pytest.mark.release
def test_many_random_designs(part: int) -> None:
    passed, found = 0, set()
    for seed in range(part, DESIGNS, 4):
        violation = compare(seed)
        passed += not violation
        found |= violation
    assert found >= {"lost", "twice", "number"}
    assert passed > DESIGNS // 10

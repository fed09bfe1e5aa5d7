"""Tests that both engines find every injected bug in the recovery protocol and report no false faults."""

from __future__ import annotations

from random import Random

import pytest

from momlint.base.errors import ReplayError
from momlint.rules.protocols.flooding.explore import explore
from momlint.rules.protocols.flooding.model import (
    FAULTS,
    LARGEST,
    Fault,
    ProtocolElement,
    ProtocolOptions,
    RecoveryBound,
    RecoveryCounterexample,
    RecoveryStep,
    RecoveryWorld,
)
from momlint.rules.protocols.flooding.replay import ProtocolRun, replay
from momlint.rules.protocols.flooding.smt import decide
from momlint.solvers.sessions import SolverLimits
from tests.rules.protocols.flooding.worlds import COMPLETE, MUTATIONS, PATH, SQUARE, TRIANGLE, random_world, world
from tests.support.budget import seeds

LIMITS = SolverLimits(2_000_000_000)


def explored(of: RecoveryWorld, *, first: bool = False, reduced: bool = True) -> dict[Fault, RecoveryCounterexample]:
    found = explore(of, FAULTS, lambda: None, first=first, reduced=reduced)
    for trace in found.values():
        replay(of, trace)
    return found


def solved(of: RecoveryWorld, *, first: bool = False) -> dict[Fault, RecoveryCounterexample]:
    found = decide(of, FAULTS, LIMITS, first=first)
    for trace in found.values():
        replay(of, trace)
    return found


#: The faults expected when link 0--1 of the chain 0 - 1 - 2 fails and recovers.
#: Naive wrap: broker 2 ignores a notice as stale. Missing acknowledgement: broker 1 waits forever.
#: Unmatched: the first acknowledgement clears the lost second notice. No retransmission: one loss is permanent.
#: Last notice wins: the first notice arrives after the second.
FOUND = {
    "naive wrap": {"colour"},
    "no acknowledgement": {"waiting"},
    "only news acknowledged": {"waiting"},
    "acknowledgements not matched": {"colour"},
    "no retransmission": {"colour", "waiting"},
    "the last notice, not the newest": {"colour"},
}


@pytest.mark.parametrize("name", FOUND)
@pytest.mark.slow
def test_each_mistake_is_found(name: str) -> None:
    assert set(explored(world(PATH, MUTATIONS[name], failing=(0,)))) == FOUND[name]


@pytest.mark.slow
@pytest.mark.parametrize("name", FOUND)
def test_each_mistake_is_found_by_the_solver(name: str) -> None:
    assert set(solved(world(PATH, MUTATIONS[name], failing=(0,)))) == FOUND[name]


@pytest.mark.parametrize("name", ["naive wrap", "no retransmission"])
def test_a_single_failure_is_enough_for_both_engines(name: str) -> None:
    of = world(PATH, MUTATIONS[name], RecoveryBound(failures=1), failing=(0,))
    assert set(explored(of)) == set(solved(of)) == FOUND[name]


def test_protocol_converges_with_both_engines() -> None:
    of = world(PATH, ProtocolOptions(), RecoveryBound(failures=1), failing=(0,))
    assert explored(of) == solved(of) == {}
    assert explored(world(PATH)) == {}


@pytest.mark.slow
def test_protocol_converges_with_the_solver() -> None:
    assert solved(world(PATH)) == {}


@pytest.mark.slow
def test_notice_dropped_at_a_dead_link_is_detected() -> None:
    """0--1 fails, 2--3 fails, then 0--1 recovers. Without queued notices, broker 0 never learns about 2--3."""
    links = (*PATH, (2, 3))
    of = world(
        links, MUTATIONS["no queue for dead links"], RecoveryBound(failures=3), failing=(0, 2), together=((0, 2),)
    )
    assert set(explored(of, first=True)) == {"colour"}


@pytest.mark.slow
def test_notice_dropped_at_a_dead_link_is_detected_by_the_solver() -> None:
    links = (*PATH, (2, 3))
    of = world(
        links, MUTATIONS["no queue for dead links"], RecoveryBound(failures=3), failing=(0, 2), together=((0, 2),)
    )
    assert set(solved(of, first=True)) == {"colour"}


def test_naive_wraparound_example() -> None:
    """In a triangle, both notices wrap around to number 1, so broker 2 ignores them as stale."""
    of = world(TRIANGLE, MUTATIONS["naive wrap"], RecoveryBound(failures=1), failing=(0,))
    trace = RecoveryCounterexample(
        "colour",
        (LARGEST, LARGEST, 1),
        (
            RecoveryStep("strike", element=ProtocolElement(True, 0)),
            RecoveryStep("notice", 0, 0, 1),
            RecoveryStep("notice", 1, 1, 1),
            # Brokers 0 and 1 send to broker 2 from ports 2 and 4.
            *(RecoveryStep(kind, port, port // 4, 1) for port in (2, 4) for kind in ("send", "arrive", "answered")),
        ),
    )
    _, ending = replay(of, trace)
    assert ending.colours == (1, 1, 0)
    assert ending.right == (1, 1, 1)
    assert explored(of)["colour"].numbers == solved(of)["colour"].numbers == (LARGEST, LARGEST, 1)
    # With serial comparison the notices are new and must be forwarded, so the same trace is incomplete.
    with pytest.raises(ReplayError, match="a retransmission is pending"):
        replay(world(TRIANGLE, ProtocolOptions(), RecoveryBound(failures=1), failing=(0,)), trace)


@pytest.mark.slow
@pytest.mark.parametrize("brokers", [False, True])
@pytest.mark.parametrize("links", [PATH, TRIANGLE, SQUARE], ids=["path", "triangle", "square"])
@pytest.mark.sample(3)
def test_small_networks_converge(links: tuple[tuple[int, int], ...], brokers: bool) -> None:
    assert explored(world(links, brokers=brokers)) == {}


@pytest.mark.parametrize("brokers", [False, True])
@pytest.mark.release
def test_full_mesh_of_four_converges(brokers: bool) -> None:
    assert explored(world(COMPLETE, brokers=brokers)) == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    "links", [TRIANGLE, pytest.param(SQUARE, marks=pytest.mark.release)], ids=["triangle", "square"]
)
def test_small_networks_converge_with_the_solver(links: tuple[tuple[int, int], ...]) -> None:
    assert solved(world(links)) == {}


def agree(seed: int, failures: int) -> None:
    of = random_world(Random(seed), failures)
    assert set(explored(of)) == set(solved(of)), of


@pytest.mark.parametrize("seed", seeds(6))
def test_engines_agree_on_random_models(seed: int) -> None:
    agree(seed, 1)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3, first=100))
@pytest.mark.parametrize("failures", [1, 2])
def test_engines_agree_on_more_random_models(seed: int, failures: int) -> None:
    agree(seed, failures)


@pytest.mark.parametrize("seed", seeds(10))
def test_state_reduction_preserves_faults(seed: int) -> None:
    of = random_world(Random(seed + 1000), 1)
    assert set(explored(of)) == set(explored(of, reduced=False)), of


def played(of: RecoveryWorld, random: Random) -> set[Fault]:
    """Return the faults at the end of one random run on the replay interpreter."""
    run = ProtocolRun(of, tuple(random.choice((1, LARGEST - 1, LARGEST)) for _ in range(of.n)))
    left = random.randint(1, of.bound.failures)
    for _ in range(400):
        steps = [
            RecoveryStep("notice", port, of.end(port), len(run.brokers[of.end(port)].notices) + 1)
            for port in range(2 * len(of.links))
            if ProtocolElement(False, of.end(port)) not in run.failed
            and run.carries(port) == (port in run.brokers[of.end(port)].shut)
        ]
        if left:
            steps.append(RecoveryStep("strike", element=random.choice(of.elements)))
        for message in run.in_transit:
            about = (message.port, message.notice.origin, message.notice.version)
            steps.append(RecoveryStep("answered" if message.is_answer else "arrive", *about))
            if run.lost < of.bound.losses and (message.is_answer or not of.options.retransmit):
                steps.append(RecoveryStep("unanswered" if message.is_answer else "lose", *about))
        if of.options.retransmit:
            for me, broker in enumerate(run.brokers):
                for (port, _), notice in broker.waiting.items():
                    open_ = (
                        port not in broker.shut and run.carries(port) and ProtocolElement(False, me) not in run.failed
                    )
                    under_way = sum(message.port == port and message.notice is notice for message in run.in_transit)
                    if open_ and under_way < 2:
                        steps.append(RecoveryStep("send", port, notice.origin, notice.version))
        try:
            ending = run.ending()
        except ReplayError:
            pass
        else:
            if not left or random.random() < 0.5:
                faults: set[Fault] = {"waiting"} if ending.waiting else set()
                held = [{ending.colours[broker] for broker in part} for part in ending.parts]
                other = any(want not in (None, got) for want, got in zip(ending.right, ending.colours, strict=True))
                if ending.planned and (other or any(len(colours) > 1 for colours in held)):
                    faults.add("colour")
                return faults
        if not steps:
            return set()
        step = random.choice(steps)
        left -= step.kind == "strike"
        run.do(step)
    return set()


@pytest.mark.parametrize("seed", seeds(12))
@pytest.mark.slow
def test_search_finds_every_fault_of_random_runs(seed: int) -> None:
    """The random runs use an interpreter that shares no code with the search."""
    random = Random(seed)
    of = random_world(random, 2)
    found = explored(of)
    for _ in range(60):
        assert played(of, random) <= set(found), of


@pytest.mark.slow
def test_random_runs_find_injected_bugs() -> None:
    """Random runs must find faults for the comparison with the search to be meaningful."""
    random = Random(1)
    hits = {
        name: {fault for _ in range(150) for fault in played(world(PATH, MUTATIONS[name], failing=(0,)), random)}
        for name in ("naive wrap", "no retransmission", "the last notice, not the newest")
    }
    assert hits == {
        "naive wrap": {"colour"},
        "no retransmission": {"colour", "waiting"},
        "the last notice, not the newest": {"colour"},
    }

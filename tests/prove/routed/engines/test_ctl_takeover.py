"""Tests CTL and LTL on the failover model against the definitions and NuSMV, and the standard properties."""

from __future__ import annotations

import random
import re
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.formulas.systems import SpecFalse, SpecTrue
from momlint.model.formulas.vocabulary import SpecVocabulary, TopicEnds
from momlint.model.routed.failover_properties import takeover_properties
from momlint.model.topology.takeover import FailoverTargets
from momlint.prove.routed.specifications.checking import decide_spec
from momlint.prove.routed.specifications.failover_model import decide_ltl
from momlint.solvers.nusmv import run
from momlint.solvers.routed.smv import OwnSpec, render_takeover
from tests.prove.routed.engines.nusmv import nusmv
from tests.prove.routed.engines.temporal import CTL_UNARY, LTL_FUTURE, LTL_PAST, Tree, ctl, ltl, random_tree, text
from tests.support.budget import SCALE
from tests.support.strategies import make_overlay

#: (previously failed broker, currently failed broker), where 0 means none.
State = tuple[int, int]


def random_names(rng: random.Random) -> SpecVocabulary:
    n = rng.randrange(2, 6)
    ring = rng.sample(range(n), n)
    takeover = dict(zip(ring, ring[1:] + ring[:1], strict=True))
    for broker in rng.sample(range(n), rng.randrange(n) // 2):
        del takeover[broker]
    topics = tuple(
        TopicEnds(f"t{i}", *(tuple(sorted(rng.sample(range(n), rng.randrange(1, n + 1)))) for _ in range(2)))
        for i in range(rng.randrange(3))
    )
    return SpecVocabulary(
        tuple(str(i + 1) for i in range(n)),
        topics=topics,
        takeover={broker: FailoverTargets.shared(other) for broker, other in takeover.items()},
    )


def ends(names: SpecVocabulary) -> list[tuple[str, str, int]]:
    """Return each client's (name, topic, 1-based broker), following the documented naming rule."""
    n = len(names.brokers)
    topics = names.topics or tuple(TopicEnds(str(i + 1), (i,), (i,)) for i in range(n))
    found = []
    for role, which in (("publisher", 1), ("subscriber", 2)):
        for b in range(n):
            broker_topics = [topic[0] for topic in topics if b in topic[which]]
            for number, topic in enumerate(broker_topics, 1):
                found.append((f"{role}{b + 1}" + (f"_{number}" if number > 1 else ""), topic, b + 1))
    return found


def atom_text(names: SpecVocabulary) -> Callable[[random.Random], str]:
    every = ends(names)

    def atom(rng: random.Random) -> str:
        if rng.random() < 0.45:
            return f"broker{rng.choice(names.brokers)}.state"
        name, topic, _ = rng.choice(every)
        if rng.random() < 0.15:
            other, *_ = rng.choice(every)
            return f"{name}.{name[:3]}_topic = {rng.choice((topic, f'{other}.{other[:3]}_topic'))}"
        return f"{name}.{name[:3]}_bro{rng.choice(names.brokers)}"

    return atom


def holds_in(names: SpecVocabulary) -> Callable[[str, Any], bool]:
    homes = {name: home for name, _, home in ends(names)}
    topics = {name: topic for name, topic, _ in ends(names)}

    def holds(content: str, state: State) -> bool:
        before, now = state
        if found := re.fullmatch(r"broker(\d+)\.state", content):
            return now != int(found[1])
        if found := re.fullmatch(r"(\w+)\.(?:pub|sub)_bro(\d+)", content):
            home = homes[found[1]]
            on = home
            if before == home and home - 1 in names.takeover:
                on = names.takeover[home - 1].brokers[0] + 1
            return on == int(found[2])
        found = re.fullmatch(r"(\w+)\.(?:pub|sub)_topic = (.*?)(?:\.(?:pub|sub)_topic)?", content)
        assert found is not None
        return topics[found[1]] == topics.get(found[2], found[2])

    return holds


def graph(names: SpecVocabulary) -> dict[Any, list[Any]]:
    every = range(len(names.brokers) + 1)
    return {(p, q): [(q, r) for r in every] for p in every for q in every}


OVERLAY = make_overlay(2, [(0, 1)])


def word_of(names: SpecVocabulary, trace: Any) -> tuple[list[State], int | None]:
    """Reconstruct the model states of a trace by pairing each failed broker with the previous one."""
    down = [0 if s["failed"] == "none" else names.brokers.index(s["failed"]) + 1 for s in trace.states]
    if trace.loop is None:
        return list(zip([0, *down], down, strict=False)), None
    # The loop's first state has a different predecessor on the first pass, so unroll the loop once.
    down += down[trace.loop :]
    loop = len(trace.states)
    return list(zip([0, *down], down, strict=False)), loop


def check_shown(names: SpecVocabulary, trace: Any) -> None:
    """Assert that each trace state shows the correct client connections."""
    holds = holds_in(names)
    states, _ = word_of(names, trace)
    assert states[0] == (0, 0)
    for shown, state in zip(trace.states, states, strict=False):
        for key, value in shown.items():
            if key.endswith(" on"):
                name = key.removesuffix(" on")
                assert holds(f"{name}.{name[:3]}_bro{value}", state)


def random_ctl(rng: random.Random, names: SpecVocabulary) -> Tree:
    return random_tree(rng, atom_text(names), rng.randrange(1, 4), unary=CTL_UNARY, binary=("EU", "AU"))


def random_ltl(rng: random.Random, names: SpecVocabulary) -> Tree:
    return random_tree(
        rng, atom_text(names), rng.randrange(1, 4), unary=(*LTL_FUTURE, *LTL_PAST), binary=("U", "V", "S", "T")
    )


@pytest.mark.slow
@settings(max_examples=100 * SCALE, deadline=None)
@given(st.integers(0, 2**32))
def test_random_ctl_by_the_definition(seed: int) -> None:
    rng = random.Random(seed)
    names = random_names(rng)
    # Add a tautology about a client, so that the formula selects the failover model.
    for _ in range(8):
        tree = (
            "&",
            random_ctl(rng, names),
            ("|", ("atom", "publisher1.pub_bro1"), ("!", ("atom", "publisher1.pub_bro1"))),
        )
        if not any(name == "publisher1" for name, *_ in ends(names)):
            continue
        good = ctl(tree, graph(names), holds_in(names))
        answer = decide_spec(OVERLAY, names, text(tree, rng), "ctl")
        assert isinstance(answer, SpecTrue if (0, 0) in good else SpecFalse), text(tree, rng)
        if isinstance(answer, SpecFalse):
            check_shown(names, answer.trace)


@pytest.mark.slow
@settings(max_examples=60 * SCALE, deadline=None)
@given(st.integers(0, 2**32))
def test_counterexample_path_refutes_the_formula(seed: int) -> None:
    """One path must suffice to refute a universal formula or a negated existential one."""
    rng = random.Random(seed)
    names = random_names(rng)
    holds = holds_in(names)
    for operator in ("AX", "AF", "AG", "AU"):
        parts = [
            random_tree(rng, atom_text(names), 2, unary=("!",), binary=()) for _ in range(2 if operator == "AU" else 1)
        ]
        parts[-1] = ("|", parts[-1], ("!", ("atom", "broker1.state")))
        tree = (operator, *parts)
        for content in (tree, ("!", ("E" + operator[1:], *parts))):
            whole: Tree = content
            answer = decide_spec(OVERLAY, names, text(whole, rng), "ctl")
            if not isinstance(answer, SpecFalse):
                continue
            word, loop = word_of(names, answer.trace)
            if loop is None:
                # Any continuation works, so repeat the last state.
                word, loop = [*word, (word[-1][1], word[-1][1])], len(word)
            linear = ("!", (whole[1][0][1:], *whole[1][1:])) if whole[0] == "!" else (whole[0][1:], *whole[1:])
            assert not ltl(linear, word, loop, holds), (text(whole, rng), answer.trace)


@pytest.mark.slow
@settings(max_examples=25 * SCALE, deadline=None)
@given(st.integers(0, 2**32))
def test_ltl_counterexample_violates_the_formula(seed: int) -> None:
    rng = random.Random(seed)
    names = random_names(rng)
    for _ in range(8):
        tree = ("|", random_ltl(rng, names), ("!", ("atom", "broker1.state")))
        answer = decide_spec(OVERLAY, names, text(tree, rng), "ltl")
        if isinstance(answer, SpecFalse):
            check_shown(names, answer.trace)
            word, loop = word_of(names, answer.trace)
            assert loop is not None
            assert not ltl(tree, word, loop, holds_in(names)), text(tree, rng)
        else:
            assert isinstance(answer, SpecTrue)
            # A true formula holds on every path. Check a sample.
            for _ in range(10):
                down = [0, *(rng.randrange(len(names.brokers) + 1) for _ in range(rng.randrange(1, 7)))]
                back = rng.randrange(len(down))
                period = len(down) - back
                # Unroll the loop once, so that its first state follows its last.
                down += down[back:]
                word = list(zip([0, *down], down, strict=False))
                assert ltl(tree, word, len(down) - period, holds_in(names)), text(tree, rng)


@pytest.mark.slow
@settings(max_examples=5 * SCALE, deadline=None)
@given(st.integers(0, 2**32))
def test_random_formulas_by_nusmv(seed: int) -> None:
    """NuSMV agrees on both logics, with both the default and the literal model."""
    program = nusmv()
    rng = random.Random(seed)
    names = random_names(rng)
    for logic, make in (("ctl", random_ctl), ("ltl", random_ltl)):
        content = [text(("|", make(rng, names), ("!", ("atom", "broker1.state"))), rng) for _ in range(10)]
        specs = [OwnSpec(None, logic, formula) for formula in content]  # type: ignore[arg-type]
        for literal in (False, True):
            rendered = render_takeover(names, specs=specs, literal=literal)
            if not names.takeover:
                continue
            properties = len(takeover_properties(names))
            keyword = "SPEC" if logic == "ctl" else "LTLSPEC"
            raw = "".join(f"{keyword} {formula}\n" for formula in content)
            answers = run(program, rendered + raw, traces=False)
            assert len(answers) == 2 * len(content) + properties
            verdicts = [isinstance(decide_spec(OVERLAY, names, formula, logic), SpecTrue) for formula in content]  # type: ignore[arg-type]
            if logic == "ctl":
                answers = answers[: 2 * len(content)]
            else:
                own = [isinstance(decide_ltl(names, p.formula), SpecTrue) for p in takeover_properties(names)]
                assert own == [answer.holds for answer in answers[:properties]]
                answers = answers[properties:]
            for i, formula in enumerate(content):
                assert (verdicts[i], verdicts[i]) == (answers[i].holds, answers[len(content) + i].holds), formula


RING = SpecVocabulary(
    ("1", "2", "3"), takeover={0: FailoverTargets.shared(1), 1: FailoverTargets.shared(2), 2: FailoverTargets.shared(0)}
)
ADOPTED = "!publisher1.pub_bro1 & !subscriber1.sub_bro1 & publisher1.pub_bro2 & subscriber1.sub_bro2"
RETURNED = "publisher1.pub_bro1 & subscriber1.sub_bro1 & !publisher1.pub_bro2 & !subscriber1.sub_bro2"
#: A contradictory variant of `ADOPTED`, with publisher1.pub_bro1 in place of pub_bro2.
CONTRADICTION = "!publisher1.pub_bro1 & !subscriber1.sub_bro1 & publisher1.pub_bro1 & subscriber1.sub_bro2"


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        pytest.param(f"G (!broker1.state -> X ({ADOPTED}))", True, id="clients fail over"),
        pytest.param(
            "(subscriber2.sub_topic = publisher1.pub_topic | subscriber2.sub_topic = publisher2.pub_topic "
            "| subscriber2.sub_topic = publisher3.pub_topic)",
            True,
            id="subscriber has a publisher",
        ),
        pytest.param(f"G ((Y !broker1.state & broker1.state) -> X ({RETURNED}))", True, id="clients return"),
        # When the failure moves from broker 1 to broker 3, the clients of both connect to broker 1.
        pytest.param(
            "G (!broker1.state & X !broker3.state -> X X (publisher1.pub_bro1 & publisher3.pub_bro1 "
            "& subscriber1.sub_bro1 & subscriber3.sub_bro1))",
            True,
            id="the failure moves from 1 to 3",
        ),
        # The failover target of broker 1 is broker 2.
        pytest.param("G (!broker1.state -> X publisher1.pub_bro3)", False, id="3 is not the failover target of 1"),
        # Without brackets, G covers only the premise, which is false initially, so any conclusion holds.
        pytest.param(f"G !broker1.state -> X ({ADOPTED})", True, id="vacuous without brackets"),
        pytest.param(f"G !broker1.state -> X !({ADOPTED})", True, id="vacuous negation"),
        pytest.param(f"G !broker1.state -> X ({CONTRADICTION})", True, id="vacuous contradiction"),
        pytest.param(f"G (!broker1.state -> X ({CONTRADICTION}))", False, id="contradiction with brackets"),
        pytest.param(f"G (Y !broker1.state & broker1.state) -> X !({RETURNED})", True, id="vacuous return"),
    ],
)
@pytest.mark.slow
def test_three_brokers(content: str, expected: bool) -> None:
    """The built-in checker and NuSMV agree on a failover ring of three brokers."""
    answer = decide_spec(OVERLAY, RING, content, "ltl")
    assert isinstance(answer, SpecTrue if expected else SpecFalse)
    for literal in (False, True):
        *_, last = run(nusmv(), render_takeover(RING, specs=[OwnSpec("content", "ltl", content)], literal=literal))
        assert last.holds is expected


def test_contradiction_shows_one_step_after_the_failure() -> None:
    answer = decide_spec(OVERLAY, RING, f"G (!broker1.state -> X ({CONTRADICTION}))", "ltl")
    assert isinstance(answer, SpecFalse)
    failed = [state["failed"] for state in answer.trace.states]
    at = failed.index("1")
    assert answer.trace.states[at + 1]["publisher1 on"] == "2"


@pytest.mark.slow
def test_the_properties_hold_for_any_ring() -> None:
    """Fifty brokers give 200 properties. Each is fast, because it mentions few brokers."""
    n = 50
    names = SpecVocabulary(
        tuple(str(i) for i in range(n)), takeover={i: FailoverTargets.shared((i + 1) % n) for i in range(n)}
    )
    properties = takeover_properties(names)
    assert [sum(p.kind == kind for p in properties) for kind in ("adopted", "matched", "returned")] == [50, 100, 50]
    assert all(isinstance(decide_ltl(names, p.formula), SpecTrue) for p in properties)


def test_broker_without_failover_target() -> None:
    names = SpecVocabulary(("1", "2"), takeover={1: FailoverTargets.shared(0)})
    answer = decide_spec(OVERLAY, names, "AG (!broker1.state -> AX publisher1.pub_bro1)", "ctl")
    assert isinstance(answer, SpecTrue)
    assert [p.broker for p in takeover_properties(names) if p.kind == "adopted"] == [1]

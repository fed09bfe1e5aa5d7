"""Test MOM601 against a brute-force measurement of every subscription in every colour."""

from __future__ import annotations

from fractions import Fraction
from typing import NamedTuple

import pytest

from momlint.base.decimals import written
from momlint.checking import Options, lint_bytes, merge
from momlint.rules.routed.budgets import find_latency_budget_exceeded
from tests.rules.routed.timed_topologies import Reference, context_of, random_text
from tests.support.budget import seeds


class Late(NamedTuple):
    topic: str
    colour: str
    walk: tuple[str, ...]
    pairs: int


def expected(text: str) -> list[Late]:
    context = context_of(text)
    reference = Reference(context)
    found = []
    for topic in context.topology.topics:
        if topic.max_latency_ms is None:
            continue
        budget = Fraction(str(topic.max_latency_ms))
        late = []
        for source in topic.publishers:
            for dest in topic.subscribers:
                for colour in range(reference.oracle.colours):
                    way = reference.way(colour, source, dest)
                    if way is not None and way.ms > budget:
                        late.append((-way.ms, colour, source, dest, way.walk))
        if late:
            # Take the slowest pair, in normal operation if that is late. Break ties by colour, then by pair.
            normal = [way for way in late if not context.topology.colours[way[1]].has_failures]
            _, colour, _, _, walk = min(normal or late)
            pairs = {(source, dest) for _, _, source, dest, _ in late}
            names = tuple(context.topology.brokers[at].id for at in walk)
            found.append(Late(topic.name, f"c{colour}", names, len(pairs)))
    return found


@pytest.mark.parametrize("seed", seeds(34))
def test_latency_findings_match_brute_force(seed: int) -> None:
    text = random_text(seed)
    found = []
    for draft in find_latency_budget_exceeded(context_of(text)):
        assert draft.witness is not None
        assert draft.affected is not None
        (topic,) = draft.affected.topics
        assert draft.place.path == ("topics", topic, "max_latency_ms")
        found.append(Late(topic, draft.witness.colour or "", draft.witness.walk, draft.affected.pairs))
    assert found == expected(text)


@pytest.mark.slow
def test_some_random_topologies_exceed_their_budgets() -> None:
    late = [bool(expected(random_text(seed))) for seed in range(300)]
    assert 60 < sum(late) < 240


@pytest.mark.slow
def test_each_pair_is_measured_once_for_all_topics(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thousands of topics on two broker pairs need only two measurements."""
    from momlint.prove.routed import timing

    asked = []
    timed = timing.timed
    monkeypatch.setattr(
        timing, "timed", lambda context, pairs, **named: asked.append(len(pairs)) or timed(context, pairs, **named)
    )
    lines = ["momlint: 1", "brokers: {a: , b: , c: }", "links:"]
    lines += [f"  - {{between: [{a}, {b}], latency_ms: 1}}" for a, b in ("ab", "bc", "ca")]
    lines.append("topics:")
    lines += [
        f"  t{i}: {{publishers: [a], subscribers: [{'bc'[i % 2]}], max_latency_ms: {i % 3}}}" for i in range(2_000)
    ]
    report = merge([lint_bytes("\n".join(lines).encode(), "x.yaml", Options(select=("MOM601",)))], Options())
    assert asked == [2]
    assert len(report.findings) == len([i for i in range(2_000) if i % 3 == 0])


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (Fraction(3, 10), "0.3"),
        (Fraction(12), "12"),
        (Fraction(1000), "1000"),
        (Fraction(0), "0"),
        (Fraction(1, 1024), "0.0009765625"),
        (Fraction("1000000000000.100000001"), "1000000000000.100000001"),
    ],
)
def test_fractions_are_formatted_as_exact_decimals(value: Fraction, text: str) -> None:
    assert written(value) == text

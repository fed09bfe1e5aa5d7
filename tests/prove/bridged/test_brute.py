"""Compares both engines with brute force on random bridged topologies, for every topic class."""

from __future__ import annotations

import random
from collections.abc import Callable

import pytest

from momlint.base.errors import TooLarge
from momlint.model.bridged.network import net_of
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from tests.prove.bridged.brute import GENERATORS, published, random_filter, random_topic
from tests.prove.bridged.engines import by_graph, by_smt, holds, topology_of
from tests.reference.bridged_topics import matches
from tests.support.budget import SCALE, seeds

A_BLOCK = 25


# Blocks 4 and 5 contain topologies that are slow to brute-force.
@pytest.mark.parametrize(
    "block",
    seeds(1),
)
@pytest.mark.slow
@pytest.mark.parametrize("generate", GENERATORS)
@pytest.mark.usefixtures("bounded_search")
@pytest.mark.sample(1)
def test_engines_match_brute_force(block: int, generate: Callable[..., str]) -> None:
    rng = random.Random(f"relay {block}")
    seen: set[str] = set()
    too_large: set[str] = set()
    for _ in range(A_BLOCK):
        text = generate(rng, dollars=True)
        net = net_of(topology_of(text))
        classes = Classes(net)
        for origin in range(len(net.names)):
            try:
                found = list(classes.of(origin))
            except TooLarge:
                # A loop that strips a prefix on every pass can create unlimited classes (MOM901).
                too_large.add(text)
                continue
            samples = {topic_class.example for topic_class in found}
            samples |= {net.language.tokens(random_topic(rng, net.language.syntax, dollars=True)) for _ in range(4)}
            for topic in sorted(samples):
                if topic[0].startswith("$") and not net.language.dollars:
                    continue  # no filter mentions $ topics, so they have no class
                # The classes form a partition, so every topic belongs to exactly one.
                (matching,) = [topic_class for topic_class in found if holds(classes, topic_class, topic)]
                if topic[-1] == "" and "syntax: nats" in text:
                    continue  # a NATS subject has no empty level, so it is undefined whether `>` matches one
                expected = published(text, net.names[origin], net.language.text(topic))
                if expected.many:
                    continue
                growth = compute_outcome(net, matching).growth
                if growth and not expected.grows:
                    # The topic shrinks on every pass instead, which creates unlimited classes.
                    assert any(entry.strip for step in growth for entry in net.arcs[step.arc].entries)
                    continue
                assert bool(growth) == expected.grows, (text, net.names[origin], topic)
                if growth:
                    seen.add("grows")
                    continue
                loops, arrivals = by_graph(net, matching, topic)
                assert loops == expected.loops, (text, net.names[origin], topic)
                seen.add("loops" if loops else "counted")
                if not loops:
                    assert arrivals == expected.arrivals, (text, net.names[origin], topic)
                if topic == matching.example and sum(arrivals.values()) < 40:
                    said = by_smt(net, matching, topic)
                    assert said[0] == loops
                    assert loops or said[1] == arrivals
    assert {"loops", "counted"} <= seen
    assert len(too_large) <= A_BLOCK // 5


@pytest.mark.parametrize("syntax", ["mqtt", "amqp", "nats", "jms", "kafka"])
@pytest.mark.parametrize("glued", [False, True])
def test_filters_match_what_regular_expressions_match(syntax: str, glued: bool) -> None:
    from momlint.model.bridged.filters import Language
    from momlint.model.bridged.topic_sets import TopicSets, whole

    rng = random.Random(f"filters {syntax} {glued}")
    language = Language(syntax, glued=glued)  # type: ignore[arg-type]
    sets = TopicSets(language)
    for _ in range(600 * SCALE):
        pattern, topic = random_filter(rng, syntax, dollars=True), random_topic(rng, syntax, dollars=True)
        assert sets.matches(whole(language.filter(pattern)), language.tokens(topic)) == matches(
            syntax, pattern, topic
        ), (pattern, topic)

"""Compares ``diff``, ``trace`` and ``why`` with an independent simulation of single messages."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

import pytest
import yaml

from momlint.answers.bridged.difference import Difference
from momlint.answers.bridged.message import TracedMessage, explain
from momlint.answers.bridged.versions import comparable_nets
from momlint.answers.bridged.walks import travelling
from momlint.base.errors import TooLarge
from momlint.findings.change_records import TopicDescription
from momlint.model.bridged.network import net_of
from tests.prove.bridged.brute import GENERATORS, published, random_filter, random_topic
from tests.prove.bridged.engines import topology_of
from tests.reference.bridged_topics import SEPARATORS, matches
from tests.support.budget import seeds
from tests.tools.flow.traced import traced

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("block", seeds(1)),
    pytest.mark.parametrize("generate", GENERATORS),
]
PER_BLOCK = 12


def versions(rng: random.Random, generate: Callable[..., str]) -> tuple[str, str, dict[str, Any]]:
    """Return a random topology before and after one edit, and its parsed form."""
    topology = yaml.safe_load(generate(rng))
    syntax, links, brokers = topology["routing"]["syntax"], topology["links"], [*topology["brokers"]]
    if rng.random() < 0.4:
        topology["subscriptions"] = [{"at": name, "filter": random_filter(rng, syntax)} for name in brokers]
    before = yaml.safe_dump(topology)
    entry = {"filter": random_filter(rng, syntax)}
    match rng.randrange(3):
        case 0:
            links.append({"id": "extra", "between": rng.sample(brokers, 2), "topics": [entry]})
        case 1:
            link = rng.choice(links)
            link["topics"] = [entry]
            link.pop("syntax", None)
        case _:
            link = rng.choice(links)
            first = link.setdefault("topics", [entry])[0]
            if "to" in first:
                link["topics"][0] = {"filter": first["filter"]}
            else:
                first[rng.choice(["add", "strip"])] = "b" + SEPARATORS[link.get("syntax", syntax)]
    old, new = rng.sample([before, yaml.safe_dump(topology)], 2)
    return old, new, topology


def includes(syntax: str, topics: TopicDescription, topic: str) -> bool:
    """Return whether the printed description of a set of topics covers `topic`."""
    if not topics.filters:
        return topic == topics.example
    inside, outside = (
        any(matches(syntax, pattern, topic) for pattern in some) for some in (topics.filters, topics.excluded)
    )
    return inside and not outside


def expected_changes(before: Counter[tuple[str, str]], after: Counter[tuple[str, str]]) -> Iterator[tuple[Any, ...]]:
    """Yield (kind, broker, copies) for each difference between two sets of deliveries."""
    lost, gained = {broker for broker, _ in before.keys() - after}, {broker for broker, _ in after.keys() - before}
    for kind, brokers in (("renamed", lost & gained), ("lost", lost - gained), ("gained", gained - lost)):
        yield from ((kind, broker, None) for broker in brokers)
    for key, copies in after.items():
        if copies != before.get(key, 1):
            yield "duplicated" if copies > before.get(key, 1) else "deduplicated", key[0], copies


def test_diff(block: int, generate: Callable[..., str]) -> None:
    rng = random.Random(f"diff {block}")
    seen: Counter[str] = Counter()
    for _ in range(PER_BLOCK):
        old, new, topology = versions(rng, generate)
        syntax, subscribed = (
            topology["routing"]["syntax"],
            {s["at"]: s["filter"] for s in topology.get("subscriptions", ())},
        )
        difference = Difference(*comparable_nets(topology_of(old), topology_of(new)), {})
        for origin in topology["brokers"]:
            try:
                changes = [*difference.changes(origin)]
            except TooLarge:
                seen["undecided"] += 1
                continue
            # A change without filters states only its example, so it can also cover other topics.
            inexact = {
                (c.kind, destination, c.copies)
                for c in changes
                if not c.topics.filters
                for destination in c.destinations
            }
            for topic in {
                *(change.topics.example for change in changes),
                *(random_topic(rng, syntax) for _ in range(12)),
            }:
                before, after = published(old, origin, topic), published(new, origin, topic)
                if before.many or after.many or len(topic) > 12:
                    continue
                applying = [change for change in changes if includes(syntax, change.topics, topic)]
                reported = {
                    (change.kind, broker, change.copies) for change in applying for broker in change.destinations
                }
                context = old, new, origin, topic
                seen.update(["messages", *(change.kind for change in applying)])
                loops = before.loops or before.grows, after.loops or after.grows
                if any(loops):
                    kinds = {kind for kind, _, _ in reported | inexact}
                    assert all(loops) or ("looping" if loops[1] else "loop-fixed") in kinds, context
                    continue
                original = Counter([(origin, topic)])
                expected = {*expected_changes(before.arrivals + original, after.arrivals + original)}
                assert reported <= expected <= reported | inexact, context
                lost = before.arrivals.keys() - after.arrivals - {*original}
                required = {at for at, name in lost if not subscribed or matches(syntax, subscribed[at], name)}
                for change in applying:
                    assert change.kind != "lost" or {at in required for at in change.destinations} == {
                        change.breaking
                    }, context
    assert {"lost", "gained"} <= {*seen}
    assert seen["messages"] > 400, seen


def test_trace_and_why(block: int, generate: Callable[..., str]) -> None:
    rng = random.Random(f"trace {block}")
    removed_lines = 0
    for _ in range(PER_BLOCK):
        text = generate(rng)
        net = net_of(topology_of(text))
        syntax = net.language.syntax
        try:
            patterns, _ = travelling(net, 0, "n1")
        except TooLarge:
            continue
        for topic in [random_topic(rng, syntax) for _ in range(5)]:
            expected = published(text, "n0", topic)
            if expected.many or expected.grows:
                continue
            assert traced(net, "n0", topic) == (None if expected.loops else expected.arrivals), (text, topic)
            arrives = any(broker == "n1" for broker, _ in expected.arrivals)
            if all(pattern.topics.filters for pattern in patterns):
                assert any(includes(syntax, pattern.topics, topic) for pattern in patterns) == arrives, (text, topic)
            explanation = explain(TracedMessage(net, 0, topic), 1)
            assert bool(explanation.path) == arrives
            # With `once`, a standby link takes over from a removed one.
            required_lines = explanation.lines if arrives and "once" not in text else []
            for cause in required_lines:
                topology = yaml.safe_load(text)
                del topology["links"][cause.place.path[1]]
                assert all(broker != "n1" for broker, _ in published(yaml.safe_dump(topology), "n0", topic).arrivals)
                removed_lines += 1
    assert removed_lines

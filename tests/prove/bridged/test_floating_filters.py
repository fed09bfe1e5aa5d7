"""Tests filters with a literal after a wildcard, whose combinations are too many to list."""

from __future__ import annotations

import json
import random
from collections.abc import Callable
from itertools import product
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.network.topics import Covering, matches, normal
from momlint.prove.bridged.deliveries.subscriptions import missing
from momlint.prove.bridged.loops.causes import duplicates_of
from momlint.prove.bridged.loops.search import Outcomes
from momlint.rules.bridged.deliveries.undelivered import unreceived_publications
from momlint.rules.bridged.filters import dead_filters
from tests.prove.bridged import brute
from tests.prove.bridged.duplicates import MAX_STATES, is_duplicated
from tests.prove.bridged.engines import in_normal_operation, single_points, topology_of
from tests.prove.bridged.many_filters import SHAPES
from tests.support.budget import SCALE
from tests.support.repositories import write

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.sample(3)
def test_many_filters_get_a_complete_verdict_from_few_queries(
    shape: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files, faults = SHAPES[shape]
    write(files(240), tmp_path)
    assert main(["check", str(tmp_path), "--format", "json"]) == len(faults)
    report = json.loads(capsys.readouterr().out)
    assert [finding["code"] for finding in report["findings"] if finding["severity"] != "note"] == faults
    assert report["summary"]["complete"]
    assert not report["summary"]["undecided"]


def test_a_union_of_binding_keys_covers_what_enumeration_finds() -> None:
    rng = random.Random(1)
    keys = [key for length in range(6) for key in product("abx", repeat=length)]
    for _ in range(40):
        union, matched = Covering(), set[tuple[str, ...]]()
        for _ in range(6):
            pattern = normal(rng.choices("aabb*#", k=rng.randint(1, 3)))
            own = {key for key in keys if matches(pattern, key)}
            assert union.add(pattern) == (not own <= matched)
            matched |= own


def random_topology(rng: random.Random, generate: Callable[..., str]) -> str:
    """Return a topology with subscriptions, which may declare publications and forward on demand."""
    text = generate(rng)
    brokers, syntax = [*brute.parsed(text)["brokers"]], brute.parsed(text)["routing"]["syntax"]
    if rng.random() < 0.3:
        text = text.replace(", topics:", ", demand_hops: 2, topics:")
    for key, count in [("subscriptions", 6), ("publications", 2)][: rng.randint(1, 2)]:
        chosen = sorted({(rng.choice(brokers), brute.random_filter(rng, syntax)) for _ in range(count)})
        text += f"{key}:\n" + "".join(f'  - {{at: {broker}, filter: "{filter_}"}}\n' for broker, filter_ in chosen)
    return text


def faults_of(outcomes: Outcomes) -> list[object]:
    return [
        {(found.origin, arc) for found, outcome in outcomes.analysed for arc in outcome.looping},
        {
            (analysed.topic_class.origin, duplicate.spot[0], copies, tuple(parted))
            for analysed in outcomes.analysed
            for duplicate, copies, parted in duplicates_of(outcomes, analysed)
        },
        {message.need for message in missing(outcomes)},
        single_points(outcomes),
        [*unreceived_publications(outcomes, in_normal_operation(outcomes).lost)],
        [*dead_filters(outcomes)],
    ]


@pytest.mark.parametrize("generate", brute.GENERATORS)
@pytest.mark.usefixtures("bounded_search")
def test_merged_classes_have_the_faults_of_all_combinations(
    generate: Callable[..., str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("momlint.prove.bridged.deliveries.obstacles.MAX_COPIES", 50)
    rng, smaller, count = random.Random(36), 0, 10 * SCALE
    for text in (random_topology(rng, generate) for _ in range(count)):
        monkeypatch.setattr(BridgedNetwork, "floating_subscriptions", 0)
        split = Outcomes(net := net_of(topology_of(text)), "graph")
        if any(net.language.glued or entry.strip for arc in net.arcs for entry in arc.entries[1:]):
            continue  # Their classes are slow to list.
        split.compute()
        outcomes = [analysed.class_outcome for analysed in split.analysed]
        if (
            not split.whole
            or any(outcome.growth for outcome in outcomes)
            or sum(outcome.states for outcome in outcomes) > MAX_STATES
        ):
            continue
        expected = faults_of(split)
        monkeypatch.setattr(BridgedNetwork, "floating_subscriptions", 1)
        merged = Outcomes(net := net_of(topology_of(text)), "graph")
        merged.compute()
        assert faults_of(merged) == expected, text
        smaller += len(merged.analysed) < len(split.analysed)
        if net.asks or expected[0]:
            continue
        for analysed in merged.analysed:
            for duplicate, _, _ in duplicates_of(merged, analysed):
                origin, topic = analysed.topic_class.origin, merged.name(duplicate.analysed.topic_class)
                assert is_duplicated(net, (origin, topic), brute.published(text, net.names[origin], topic)), text
    assert smaller > count / 8

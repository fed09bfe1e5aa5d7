"""Tests requirements and loop detection in topologies whose loops give a topic infinitely many names."""

from __future__ import annotations

import random
from collections import Counter

import pytest
import yaml

from momlint.base.errors import TooLarge
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.prove.bridged.deliveries import requirements
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.bridged.graph import topic_classes
from momlint.prove.bridged.graph.renaming_loops import Saturation
from momlint.prove.bridged.loops.search import Outcomes
from tests.prove.bridged.brute import GENERATORS, random_filter
from tests.prove.bridged.engines import topology_of
from tests.prove.bridged.specifications import checked, codes
from tests.support.budget import seeds

HEAD = "momlint: 1\nbrokers: {a: , b: , c: , d: , e: }\nrouting: {protocol: relay}\nlinks:\n"
GROWS = '  - {from: a, to: b, topics: [{filter: "#", add: "p/"}]}\n  - {from: b, to: a, topics: [{filter: "p/#"}]}\n'
#: `c` and `d` strip one `p/` in each round, and `d` forwards to `e` what has none left.
SHRINKS = """\
  - {from: c, to: d, topics: [{filter: "p/#", strip: "p/"}, {filter: "#"}]}
  - {from: d, to: c, topics: [{filter: "p/+/#"}]}
  - {from: d, to: e, topics: [{filter: "p/+/#", deny: true}, {filter: "#"}]}
"""


def faults(links: str, topics: str) -> Counter[str]:
    found = codes(checked(f"{HEAD}{links}topics: {{{topics}}}\n"))
    return Counter({code: found[code] for code in ("MOM602", "MOM803", "MOM819", "MOM901", "MOM902") if found[code]})


@pytest.mark.parametrize(("exit_", "expected"), [("a/#", {}), ("p/p/p/a/#", {}), ("p/p/p/b/#", {"MOM819": 1})])
def test_never_is_decided_for_a_growing_topic(exit_: str, expected: dict[str, int]) -> None:
    links = f'{GROWS}  - {{from: b, to: c, topics: [{{filter: "{exit_}"}}]}}\n'
    assert faults(links, '"b/a": {publishers: [a], never: [c]}') == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requirement", "expected"),
    [
        ('subscribers: [e], arrives_as: "#"', {}),
        ('subscribers: [e], arrives_as: "#", max_hops: 60', {"MOM602": 1}),
        ("subscribers: [e]", {"MOM803": 1}),
    ],
)
def test_delivery_is_decided_after_any_number_of_rounds(requirement: str, expected: dict[str, int]) -> None:
    links = SHRINKS.replace('"p/+/#", deny', '"p/+/+/#", deny')
    assert faults(links, f'"p/#": {{publishers: [c], {requirement}}}') == expected


@pytest.mark.slow
def test_a_topic_may_leak_only_after_more_rounds_than_the_classes_follow() -> None:
    # Three links strip six levels each, so the topic must first gain 18.
    strip = '  - {{from: {}, to: {}, topics: [{{filter: "p/p/p/p/p/p/#", strip: "p/p/p/p/p/p/"}}]}}\n'
    links = GROWS + "".join(strip.format(*ends) for ends in ("bc", "cd", "de"))
    net = net_of(topology_of(f'{HEAD}{links}topics: {{"x": {{publishers: [a], never: [e]}}}}\n'))
    saturation = Saturation(net, requirements_of(net)[0])
    ((source, topic, (goal,)),) = saturation.outcomes()
    assert len(saturation.path(source, topic, goal)) == 2 * 18 - 1 + 3


def random_requirement(seed: int) -> str:
    rng = random.Random(f"saturation {seed}")
    topology = yaml.safe_load(rng.choice(GENERATORS)(rng))
    brokers, syntax = [*topology["brokers"]], topology["routing"]["syntax"]
    entry = {"publishers": rng.sample(brokers, 2), "subscribers": rng.sample(brokers, 1), "max_hops": rng.randint(1, 2)}
    entry["never"] = [broker for broker in rng.sample(brokers, 2) if broker not in entry["subscribers"]]
    entry |= {"arrives_as": random_filter(rng, syntax)} if rng.random() < 0.4 else {}
    return yaml.safe_dump(topology | {"topics": {random_filter(rng, syntax): entry}})


@pytest.mark.slow
def test_saturation_agrees_with_the_topic_classes(monkeypatch: pytest.MonkeyPatch) -> None:
    def give_up(*_: object) -> None:
        raise TooLarge

    seen: Counter[str] = Counter()
    for seed in seeds(20):
        net = net_of(topology_of(random_requirement(seed)))
        if net.has_demand_links:
            continue
        expected = check_requirements(net)
        with monkeypatch.context() as patch:
            patch.setattr(requirements.Follower, "follow", give_up)
            verdict = check_requirements(net)
        for kind in ("undelivered", "too_far", "leaked"):
            assert getattr(verdict, kind) == getattr(expected, kind), seed
            seen[kind, bool(getattr(verdict, kind))] += 1
    assert min(seen[kind, value] for kind in ("undelivered", "leaked") for value in (False, True)) > 0


@pytest.mark.slow
def test_stopping_at_loops_finds_the_same_kinds_of_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    def give_up(*_: object) -> None:
        raise topic_classes.TooManyRounds

    def growing(outcomes: Outcomes) -> set[int]:
        outcomes.compute()
        return {analysed.topic_class.origin for analysed in outcomes.analysed if analysed.class_outcome.growth}

    seen = set()
    for seed in seeds(15):
        rng = random.Random(f"rounds {seed}")
        net = net_of(topology_of(rng.choice(GENERATORS)(rng)))
        if net.asks:
            continue
        expected = growing(Outcomes(net, "graph"))
        with monkeypatch.context() as patch:
            patch.setattr(topic_classes.Classes, "_record_steps", give_up)
            assert growing(Outcomes(net, "graph")) == expected, seed
        seen.add(bool(expected))
    assert seen == {False, True}

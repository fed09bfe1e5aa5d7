"""Compare simulated failures in bridged topologies with a brute-force check of the remaining topology."""

from __future__ import annotations

import copy
import random

import pytest
import yaml

from momlint.checking import Options
from momlint.tools.view.diagram import Picture
from momlint.tools.view.gathering import PageOptions, SimulatedFailure, gather
from tests.prove.bridged.brute import published
from tests.reference.bridged_topics import matches
from tests.support.budget import seeds
from tests.tools.view.random_bridges import Topology, random_topology


def drawn(text: str, links: tuple[str, ...] = (), brokers: tuple[str, ...] = ()) -> Picture:
    options = Options(engine="graph", select=("MOM101",))
    gathered = gather(
        ["x.yaml"], options, {"x.yaml": text.encode()}, looking=PageOptions(SimulatedFailure(0, links, brokers))
    )
    assert gathered.report.findings == []
    (picture,) = gathered.pictures
    return picture


def lost(picture: Picture) -> set[tuple[str, str, str]]:
    drawn_losses = picture.states[-1].lost
    assert drawn_losses is not None
    return {(picture.brokers[tail].id, picture.brokers[head].id, name) for tail, head, name in drawn_losses}


PLANT = """\
momlint: 1
routing: {protocol: relay}
brokers: {edge: , hub: , spare: , cloud: }
links:
  - {id: up, from: edge, to: hub, connection: wan, topics: [{filter: "plant/#"}], alternatives: {hub: [spare]}}
  - {id: down, from: hub, to: edge, connection: wan, topics: [{filter: "cmd/#"}]}
  - {id: fast, from: hub, to: cloud}
  - {id: slow, from: spare, to: cloud, topics: [{filter: "plant/a", add: "late/"}]}
topics:
  plant/a: {publishers: [edge], subscribers: [cloud]}
  plant/b: {publishers: [edge], subscribers: []}
  cmd/x: {publishers: [hub], subscribers: [edge]}
subscriptions:
  - {at: cloud, filter: "+/b"}
  - {at: cloud, filter: "late/#"}
"""


def test_a_link_fails_with_its_connection() -> None:
    picture = drawn(PLANT, ("up", "down"))
    assert lost(picture) == {("edge", "cloud", "plant/a"), ("edge", "cloud", "+/b"), ("hub", "edge", "cmd/x")}
    assert [(state.links, state.brokers) for state in picture.states] == [((), ()), ((0, 1), ())]


def test_an_alternative_takes_over_and_renames() -> None:
    picture = drawn(PLANT, (), ("hub",))
    # The spare broker drops plant/b and renames plant/a, so only the last subscription matches. Messages published at
    # the failed hub are not counted.
    assert lost(picture) == {("edge", "cloud", "plant/a"), ("edge", "cloud", "+/b")}
    fares = {picture.pairs[n].label: picture.pairs[n].others[1] for n in range(len(picture.pairs))}
    assert {name: fare.status for name, fare in fares.items()} == {
        "plant/a": "moved",
        "plant/b": "lost",
        "cmd/x": "exempt",
    }
    way = picture.ways[fares["plant/a"].ways[0]]
    assert [picture.brokers[stop].id for stop in way.stops] == ["edge", "spare", "cloud"]


def test_a_failure_off_the_path_loses_nothing() -> None:
    picture = drawn(PLANT, ("slow",))
    assert lost(picture) == set()
    assert not any(pair.others for pair in picture.pairs)


def test_without_subscriptions_losses_are_shown_per_pair() -> None:
    text = "momlint: 1\nrouting: {protocol: relay}\nbrokers: {a: , b: , c: }\n"
    picture = drawn(text + "links: [{between: [a, b]}, {between: [b, c]}]\n", ("a--b",))
    assert picture.states[-1].lost is None
    names = {
        (picture.brokers[drawn_pair.tail].id, picture.brokers[drawn_pair.head].id): drawn_pair
        for drawn_pair in picture.pairs
    }
    status = {
        pair: drawn_pair.others[1].status if 1 in drawn_pair.others else drawn_pair.usual.status
        for pair, drawn_pair in names.items()
    }
    assert {pair for pair, outcome in status.items() if outcome == "cut"} == {
        ("a", "b"),
        ("b", "a"),
        ("a", "c"),
        ("c", "a"),
    }
    assert status["b", "c"] == status["c", "b"] == names["b", "c"].usual.status


# -- random topologies -------------------------------------------------------------------------------------------------


def without(topology: Topology, links: set[str], brokers: set[str]) -> Topology:
    """Remove the failed elements from a topology. A link that loses an end uses its first alternative."""
    left = copy.deepcopy(topology)

    def end(link: Topology, name: str) -> str | None:
        others = [name, *link.get("alternatives", {}).get(name, [])]
        return next((standby for standby in others if standby not in brokers), None) if name in brokers else name

    kept = []
    for link in left["links"]:
        keys = ["between"] if "between" in link else ["from", "to"]
        declared_ends = link["between"] if keys == ["between"] else [link["from"], link["to"]]
        ends = [end(link, link_end) for link_end in declared_ends]
        if link["id"] in links or None in ends or ends[0] == ends[1]:
            continue
        for key, value in zip(keys, [ends] if keys == ["between"] else ends, strict=True):
            link[key] = value
        kept.append(link)
    left["links"] = kept
    return left


def served(topology: Topology) -> tuple[dict[tuple[str, str, str], bool], bool]:
    """Return whether each (publisher, subscriber, filter) is fully delivered, and whether the result is complete."""
    text, syntax = yaml.safe_dump(topology, sort_keys=False), topology["routing"].get("syntax", "mqtt")
    wanted = [(subscription["at"], subscription["filter"], False) for subscription in topology["subscriptions"]]
    wanted += [(at, name, True) for name, topic in topology["topics"].items() for at in topic["subscribers"]]
    found: dict[tuple[str, str, str], bool] = {}
    for name, topic in topology["topics"].items():
        for source in topic["publishers"]:
            class_outcome = published(text, source, name)
            if class_outcome.many or class_outcome.grows or class_outcome.loops:
                return {}, False
            for at, pattern, is_topic in wanted:
                if at == source or not (pattern == name if is_topic else matches(syntax, pattern, name)):
                    continue
                arrived = [called for broker, called in class_outcome.arrivals if broker == at]
                whole = any(
                    pattern == arrival if is_topic else matches(syntax, pattern, arrival) for arrival in arrived
                )
                found[source, at, pattern] = found.get((source, at, pattern), True) and whole
    return found, True


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(2))
@pytest.mark.sample(1)
def test_losses_agree_with_brute_force(block: int) -> None:
    rng = random.Random(f"relayed failures {block}")
    tried = something = 0
    while tried < 10:
        topology = random_topology(rng)
        usual, known = served(topology)
        if not known or not any(usual.values()):
            continue
        failed_links, failed_brokers = set(), set()
        if rng.random() < 0.5:
            link = rng.choice(topology["links"])
            together = [
                other_link
                for other_link in topology["links"]
                if "connection" in link and other_link.get("connection") == link["connection"]
            ]
            failed_links = {other_link["id"] for other_link in (link, *together)}
        if not failed_links or rng.random() < 0.2:
            failed_brokers = {rng.choice(list(topology["brokers"]))}
        after, known = served(without(topology, failed_links, failed_brokers))
        if not known:
            continue
        expected = {
            delivery
            for delivery, whole in usual.items()
            if whole and not after[delivery] and not {delivery[0], delivery[1]} & failed_brokers
        }
        # Half of the cases lose a delivery.
        if not expected and tried - something >= 5:
            continue
        text = yaml.safe_dump(topology, sort_keys=False)
        picture = drawn(text, tuple(sorted(failed_links)), tuple(failed_brokers))
        if not any(state.links or state.brokers for state in picture.states):
            # Some topic has infinitely many patterns, which the brute-force check did not cover.
            continue
        tried += 1
        something += bool(expected)
        assert lost(picture) == expected, (text, failed_links, failed_brokers)
        _compare_pairs(picture, without(topology, failed_links, failed_brokers), failed_brokers)


def _compare_pairs(picture: Picture, left: Topology, down: set[str]) -> None:
    """Check the diagram's outcome for each published topic at each broker."""
    text, syntax = yaml.safe_dump(left, sort_keys=False), left["routing"].get("syntax", "mqtt")
    state = len(picture.states) - 1
    wanted = [(subscription["at"], subscription["filter"]) for subscription in left["subscriptions"]]
    topics = [(at, name) for name, topic in left["topics"].items() for at in topic["subscribers"]]
    for pair in picture.pairs:
        tail, head = picture.brokers[pair.tail].id, picture.brokers[pair.head].id
        status = pair.others.get(state, pair.usual).status
        if {tail, head} & down:
            assert status == "exempt"
            continue
        name, _, called = pair.label.partition(" as ")
        class_outcome = published(text, tail, name)
        arrived = {arrival: count for (broker, arrival), count in class_outcome.arrivals.items() if broker == head}
        is_meant = [
            arrival
            for arrival in arrived
            if arrival == (called or name)
            or not (wanted or topics)
            or (head, arrival) in topics
            or any(at == head and matches(syntax, pattern, arrival) for at, pattern in wanted)
        ]
        assert (status in ("lost", "cut")) == (not is_meant), (text, pair.label, tail, head, status)
        if status in ("ok", "moved"):
            assert min(arrived[arrival] for arrival in is_meant) == 1

"""Tests missed deliveries (MOM803) and their advice, on known cases and by brute force."""

from __future__ import annotations

import random
from pathlib import Path

import pytest
import yaml

from momlint.checking import Options, lint_bytes
from momlint.findings import Finding
from momlint.model.bridged.network import net_of
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_sets import TopicSets
from momlint.prove.bridged.deliveries.obstacles import repairs
from tests.prove.bridged.brute import published, random_overlay, random_topic
from tests.prove.bridged.engines import topology_of
from tests.support.budget import SCALE
from tests.support.checking import lint_files
from tests.support.paths import TESTS

CASES = TESTS / "readers" / "products" / "cases"


def missed(text: str) -> list[Finding]:
    report = lint_bytes(text.encode(), "estate.yaml", Options())
    return [finding for finding in report.findings if finding.code == "MOM803"]


def chain(first: int, second: int, third: int = 9) -> str:
    return f"""momlint: 1
brokers: {{a: , b: , c: , d: }}
routing: {{protocol: relay, syntax: amqp}}
links:
  - {{from: a, to: b, max_hops: {first}}}
  - {{from: b, to: c, max_hops: {second}}}
  - {{from: c, to: d, max_hops: {third}}}
publications: [{{at: a, filter: "plant.#"}}]
subscriptions:
  - {{at: c, filter: "plant.#"}}
  - {{at: d, filter: "plant.#"}}
"""


def test_hop_limits_depend_on_position_in_the_path() -> None:
    """As in RabbitMQ federation, limits (1, 2) deliver, but (2, 1) fail at the second link."""
    assert missed(chain(1, 2, 3)) == []
    (finding,) = missed(chain(2, 1))
    assert (finding.span.start.line, finding.help) == (6, "raise the hop limit of this link to 2")
    assert "from `b` to `c` would be hop 2, but its limit is 1 hop" in finding.message
    assert finding.affected is not None
    assert finding.affected.pairs == 2
    assert [related.span.start.line for related in finding.related] == [10, 11]


def test_once_uses_the_first_link_even_if_it_is_blocked() -> None:
    text = """momlint: 1
brokers: {a: {site: s}, b: {site: s}}
routing: {protocol: relay, guard: {once: true, visited: site}}
links:
  - {id: x, from: a, to: b}
  - {id: y, from: a, to: b, unguarded: true}
topics:
  t: {publishers: [a], subscribers: [b]}
"""
    (finding,) = missed(text)
    assert (finding.span.start.line, finding.message) == (
        5,
        "`b` does not receive `t` from `a`: loop detection treats `b` as a broker that the message has already visited",
    )
    # In the opposite order, the message takes the unguarded link.
    first, second = "  - {id: x, from: a, to: b}\n", "  - {id: y, from: a, to: b, unguarded: true}\n"
    assert missed(text.replace(first + second, second + first)) == []


def test_hop_limits_on_one_path_are_reported_together() -> None:
    (finding,) = missed(chain(1, 1, 1))
    assert finding.span.start.line == 6
    assert finding.help == "raise the hop limit of this link to 2, and the limit from `c` to `d` to 3"
    assert 7 in [related.span.start.line for related in finding.related]


def test_suggested_limit_covers_the_longest_path() -> None:
    text = """momlint: 1
brokers: {a: , b: , c: , d: }
routing: {protocol: relay, syntax: amqp}
links:
  - {from: a, to: b}
  - {from: b, to: c}
  - {from: c, to: d, max_hops: 1}
publications: [{at: a, filter: x}, {at: b, filter: x}]
subscriptions: [{at: d, filter: x}]
"""
    (finding,) = missed(text)
    assert (finding.span.start.line, finding.help) == (7, "raise the hop limit of this link to 3")


TOPOLOGY = """momlint: 1
brokers: {{edge: , hub: {hub}, cloud: }}
routing: {{protocol: relay, syntax: mqtt}}
links:
  - {{{first}}}
  - {{{second}}}
publications: [{{at: edge, filter: plant/a}}]
subscriptions: [{{at: cloud, filter: {wanted}}}]
"""
UP = "from: edge, to: hub"
ON = "from: hub, to: cloud"


@pytest.mark.parametrize(
    ("topology", "line", "why"),
    [
        (
            {"second": ON + ", topics: [{filter: office/a}]"},
            6,
            "no filter on the link from `hub` to `cloud` matches `plant/a`",
        ),
        ({"second": ON + ", topics: [{filter: plant/a, deny: true}, {filter: plant/a}]"}, 6, "denies the topic"),
        ({"hub": "{transit: false}"}, 2, "`hub` does not forward messages from other brokers"),
        ({"second": "from: cloud, to: hub"}, 6, "only in the opposite direction, from `cloud` to `hub`"),
        ({"second": "from: cloud, to: cloud"}, 8, "there is no path between them"),
        # A remapped topic is reported at the subscription that misses it.
        ({"first": UP + ", topics: [{filter: plant/a, add: s/}]"}, 8, "is remapped and arrives as `s/plant/a`"),
    ],
)
def test_finding_points_to_the_line_to_change(topology: dict[str, str], line: int, why: str) -> None:
    given = {"hub": "", "first": UP, "second": ON, "wanted": "plant/a", **topology}
    (finding,) = missed(TOPOLOGY.format(**given))
    assert finding.span.start.line == line
    assert why in finding.message


def test_loop_detection_confuses_brokers_with_one_name() -> None:
    """Two clusters with the same name count as one broker in the visited set."""
    text = """momlint: 1
brokers: {a: {site: k}, b: {site: m}, c: {site: k}}
routing: {protocol: relay, syntax: amqp, guard: {visited: site}}
links:
  - {from: a, to: b}
  - {from: b, to: c}
publications: [{at: a, filter: x}]
subscriptions: [{at: c, filter: x}]
"""
    (finding,) = missed(text)
    assert finding.span.start.line == 6
    assert "treats `c` as a broker that the message has already visited" in finding.message


@pytest.mark.slow
def test_bridges_that_only_push(tmp_path: Path) -> None:
    """The config files define the bridges, and the manifest declares the required deliveries."""
    for path in (CASES / "11-mosq-hub-does-not-relay-between-out-only-edges").iterdir():
        (tmp_path / path.name).write_text(path.read_text())
    names = ("east", "hub", "west")
    brokers = ", ".join(f"{name}: {{config: {name}.conf}}" for name in names)
    everywhere = ", ".join(f'{{at: {name}, filter: "#"}}' for name in names)
    manifest = tmp_path / "manifest.yaml"
    manifest.write_text(
        f"momlint: 1\nbrokers: {{{brokers}}}\npublications: [{everywhere}]\nsubscriptions: [{everywhere}]\n"
    )
    found = [finding for finding in lint_files([str(manifest)], Options()).findings if finding.code == "MOM803"]
    # hub → east and west → east need the same fix: east must pull.
    assert [(Path(finding.file).name, finding.span.start.line) for finding in found] == [
        ("east.conf", 7),
        ("west.conf", 7),
    ]
    assert [finding.affected.pairs for finding in found if finding.affected] == [2, 2]
    assert "only in the opposite direction, from `east` to `hub`" in found[0].message


@pytest.mark.slow
def test_only_undelivered_messages_need_changes() -> None:
    """If the suggested change is a single hop limit, applying it delivers the message."""
    rng = random.Random("reach")
    raised = 0
    for _ in range(50 * SCALE):
        text = random_overlay(rng)
        net = net_of(topology_of(text))
        sets = TopicSets(net.language)
        topic = random_topic(rng, net.language.syntax)
        # Every broker subscribes to the published topic.
        pattern = net.language.topic(topic)
        for origin, name in enumerate(net.names):
            expected = published(text, name, topic)
            if expected.many or expected.grows or expected.loops:
                continue
            needs = [Need(number, pattern, topic, net.topology.place) for number in range(len(net.names))]
            found = repairs(net, sets, origin, net.language.tokens(topic), needs)
            for need in needs:
                arrives = need.broker == origin or (net.names[need.broker], topic) in expected.arrivals
                assert (found.get(need) == ()) == arrives, (text, name, topic, need.broker)
                changes = found.get(need) or ()
                if [change.kind for change in changes] == ["hops"]:
                    topology = yaml.safe_load(text)
                    topology["links"][changes[0].arc.link]["max_hops"] = changes[0].hop
                    again = published(yaml.safe_dump(topology, sort_keys=False), name, topic)
                    if not (again.many or again.grows or again.loops):
                        raised += 1
                        assert (net.names[need.broker], topic) in again.arrivals
    assert raised

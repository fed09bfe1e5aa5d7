"""Tests the findings for small bridged topologies with known results."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.checking import Options, lint_bytes
from momlint.checking.reading import open_bytes
from momlint.findings import Draft
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.topic_class import TopicClass
from momlint.prove.bridged.loops.search import Outcomes
from momlint.rules.analysers import analysers_of
from momlint.rules.interface import Request
from momlint.solvers.bridged.copies import PathCountAnswer, decide
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT

EXAMPLES = CHECKOUT / "examples" / "topologies" / "relayed"


def drafts(text: str) -> list[Draft]:
    (loaded,) = open_bytes(text.encode(), "estate.yaml", Access.of("estate.yaml")).topologies
    assert loaded.problems == []
    (analyser,) = analysers_of(loaded)
    assert analyser.name == "relayed"
    judgement = analyser.analyse(loaded, Request(lambda code: True))
    found = list(judgement.drafts())
    assert judgement.outcome({draft.code for draft in found}).verdicts == []
    return found


@pytest.mark.parametrize(("name", "codes"), [("plant", ["MOM501"] * 4), ("growing", ["MOM807", *["MOM501"] * 4])])
def test_an_example(name: str, codes: list[str]) -> None:
    found = drafts((EXAMPLES / f"{name}.yaml").read_text(encoding="utf-8"))
    # The hub and the three links towards the cloud are single points of failure.
    assert [draft.code for draft in found] == codes


def test_copies_under_different_topics_are_not_duplicates() -> None:
    text = """
momlint: 1
brokers: {edge: , hub: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {id: l0, from: edge, to: hub, topics: [{filter: "a/#", add: p1/}]}
  - {id: l1, from: edge, to: hub, topics: [{filter: "a/#", add: p2/}]}
  - {id: l2, from: edge, to: hub, topics: [{filter: "b/#", add: p3/}]}
  - {id: l3, from: edge, to: hub, topics: [{filter: "b/#", add: p3/}]}
"""
    # p1/a and p2/a differ, but p3/b arrives twice.
    (twice,) = [draft for draft in drafts(text) if draft.code == "MOM804"]
    assert twice.data["copies"] == 2
    assert str(twice.data["topic"]).startswith("b")


def test_hop_limit_on_another_link_does_not_stop_a_loop() -> None:
    text = """
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {from: a, to: b}
  - {from: b, to: a}
  - {from: b, to: c, max_hops: 2}
"""
    assert [draft.code for draft in drafts(text) if draft.code != "MOM804"] == ["MOM801"]


@pytest.mark.parametrize(("prefix", "code"), [("", "MOM801"), ("p/", "MOM807")])
def test_loop_lists_its_hops_in_order(prefix: str, code: str) -> None:
    (loop,) = drafts(f"""
momlint: 1
brokers: {{a: , b: }}
routing: {{protocol: relay}}
links: [{{from: b, to: a}}, {{from: a, to: b, topics: [{{filter: "#", add: "{prefix}"}}]}}]
""")
    assert loop.code == code
    assert [(step.place.path[1], step.message) for step in loop.steps] == [
        (1, "`a` forwards the message to `b`"),
        (0, "`b` forwards the message to `a`"),
    ]


def test_remapped_topic_misses_the_subscription() -> None:
    text = """
momlint: 1
brokers: {edge: , cloud: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {from: edge, to: cloud, topics: [{filter: "plant/#", add: site7/}]}
publications: [{at: edge, filter: "plant/a"}]
subscriptions: [{at: cloud, filter: "plant/#"}]
"""
    (missed,) = [draft for draft in drafts(text) if draft.code == "MOM803"]
    assert "is remapped and arrives as `site7/plant/a`" in missed.message


RING = """
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: amqp, guard: {visited: broker%s}}
links:
  - {from: a, to: b}
  - {from: b, to: c}
  - {from: c, to: a}
"""


def test_ring_with_hop_limit_and_visited_set_is_accepted() -> None:
    assert [draft.code for draft in drafts(RING % "")] == ["MOM802"]
    assert drafts(RING % ", hops: 2") == []


def test_mesh_duplicates_are_reported_at_the_hop_limit() -> None:
    """Each broker receives one copy directly and one through the third broker."""
    pairs = [(tail, head) for tail in "abc" for head in "abc" if tail != head]
    links = "\n".join(f"  - {{from: {tail}, to: {head}}}" for tail, head in pairs)
    text = f"""
momlint: 1
brokers: {{a: , b: , c: }}
routing: {{protocol: relay, syntax: amqp, guard: {{visited: broker, hops: %d}}}}
links:
{links}
"""
    (twice,) = drafts(text % 2)
    assert (twice.code, twice.data["copies"], twice.place.path) == ("MOM804", 2, ("links", pairs.index(("c", "b"))))
    assert twice.help.startswith("lower the hop limit to 1 on `c->b`")
    assert drafts(text % 1) == []


def test_shovels_bypass_loop_prevention() -> None:
    text = """
momlint: 1
brokers: {a: , b: }
routing: {protocol: relay, syntax: amqp, guard: {visited: broker, hops: 1}}
links:
  - {from: a, to: b, unguarded: true}
  - {from: b, to: a%s}
"""
    assert [draft.code for draft in drafts(text % ", unguarded: true")] == ["MOM801"]
    # A shovel is not a hop, so messages return to a once. Both a and b then have two copies.
    found = drafts(text % "")
    assert {draft.code for draft in found} == {"MOM804"}


def test_hops_of_another_counter_do_not_count() -> None:
    """Both links of a → b → c allow one hop. With a shared counter, b → c would be hop 2."""
    text = """
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: amqp, guard: {hops: 1}}
links:
  - {from: a, to: b, counter: red, max_hops: 1}
  - {from: b, to: c, counter: %s, max_hops: 1}
topics: {news: {publishers: [a], subscribers: [c]}}
"""
    assert [draft.code for draft in drafts(text % "blue") if draft.code != "MOM501"] == []
    (lost,) = [draft for draft in drafts(text % "red") if draft.code != "MOM501"]
    assert (lost.code, lost.place.path) == ("MOM803", ("links", 1))
    assert lost.help == "raise the hop limit of this link to 2"
    # The guard's default limit does not apply to a link with its own counter.
    assert [draft.code for draft in drafts(text.replace(", max_hops: 1", "") % "red") if draft.code != "MOM501"] == []


def test_ring_limited_by_a_dedicated_counter_is_accepted() -> None:
    text = """
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: amqp}
links:
  - {from: a, to: b, max_hops: %d, counter: x}
  - {from: b, to: c, max_hops: %d, counter: x}
  - {from: c, to: a, max_hops: %d, counter: x}
"""
    assert drafts(text % (2, 2, 2)) == []
    assert [draft.code for draft in drafts(text.replace(", counter: x", "") % (2, 2, 2))] == ["MOM802"]
    # With one more hop, each message returns to its origin.
    (back,) = drafts(text % (3, 3, 3))
    assert (back.code, back.message) == (
        "MOM804",
        "`a` receives 2 copies of each message on topics such as `x` from its own publishers",
    )
    assert back.witness is not None
    assert back.witness.paths == ("a", "a → b → c → a")
    assert back.help.startswith("lower the hop limit to 2 on `c->a`, `a->b` and `b->c`;")


def findings(text: str) -> list[tuple[str, int, int]]:
    report = lint_bytes(text.encode(), "estate.yaml", Options())
    return sorted((finding.code, finding.span.start.line, finding.span.start.column) for finding in report.findings)


@pytest.mark.slow
def test_routed_fields_are_rejected_in_a_bridged_topology() -> None:
    text = """momlint: 1
brokers: {a: , b: }
routing: {protocol: relay, after_failure: heal, tables: {a: {b: [b]}}}
links: [{from: a, to: b, cost: 3}, {from: b, to: a, latency_ms: 5, cost: 2}]
topics: {x/y: {publishers: [a, b], subscribers: [a, b], max_hops: 3}}
failures: {takeover: {a: b}}
"""
    refused = [place for place in findings(text) if place[0] == "MOM102"]
    # Each field is reported once, at its first use. `cost` is used twice.
    assert [place[1:] for place in refused] == [(3, 28), (3, 49), (4, 26), (6, 12)]
    routed = text.replace("protocol: relay", "protocol: tables")
    assert not [place for place in findings(routed) if place[0] == "MOM102"]


def test_bridged_fields_are_rejected_in_a_routed_topology() -> None:
    text = """momlint: 1
brokers: {a: {guard: {hops: 1}}, b: {external: true}}
routing: {protocol: shortest-path, syntax: mqtt, guard: {split_horizon: link}}
links: [{from: a, to: b, topics: [{filter: x}], max_hops: 2}, {from: b, to: a, max_hops: 1, connection: c, echo: true}]
subscriptions: [{at: b, filter: x}]
publications: [{at: a, filter: x}]
"""
    refused = [place[1:] for place in findings(text) if place[0] == "MOM102"]
    first = [(2, 15), (3, 50), (4, 26), (4, 49), (4, 93), (4, 108), (5, 1), (6, 1)]
    assert refused == first
    bridged = text.replace("protocol: shortest-path", "protocol: relay")
    assert not [place for place in findings(bridged) if place[0] == "MOM102"]
    # A misspelt protocol produces no follow-up findings.
    misspelt = text.replace("protocol: shortest-path", "protocol: relais")
    assert [place[1:] for place in findings(misspelt) if place[0] == "MOM102"] == [(3, 21)]


def test_routed_topology_rejects_broker_config_files(tmp_path: Path) -> None:
    (tmp_path / "a.conf").write_text("listener 1883\nconnection c\naddress b.example\ntopic # out\n")
    manifest = "momlint: 1\nbrokers: {a: {config: a.conf}}\nrouting: {protocol: tables}\n"
    (tmp_path / "estate.yaml").write_text(manifest)
    report = lint_files([str(tmp_path / "estate.yaml")], Options())
    (refused,) = [finding for finding in report.findings if finding.code == "MOM102"]
    assert (Path(refused.file).name, refused.span.start.line, refused.span.start.column) == ("estate.yaml", 2, 15)


def test_parallel_links_need_names() -> None:
    text = """momlint: 1
brokers: {a: , b: }
routing: {protocol: relay}
links:
  - {from: a, to: b, topics: [{filter: x}]}
  - {from: a, to: b, topics: [{filter: y}]}
"""
    assert [place[:2] for place in findings(text)] == [("MOM105", 6)]
    assert findings(text.replace("{from", "{id: one, from", 1).replace("- {from", "- {id: two, from")) == []


@pytest.mark.parametrize(
    ("syntax", "filter_", "is_reported"),
    [
        ("mqtt", "plant.*.temp", True),
        ("mqtt", "plant.#", True),
        ("mqtt", "plant.temp", False),
        ("mqtt", "v1.2/#", False),
        ("mqtt", "plant/>", True),
        ("amqp", "plant/#", True),
        ("amqp", "plant.#", False),
        ("nats", "plant.#", True),
        ("jms", "plant.+", True),
    ],
)
def test_filters_of_another_syntax(syntax: str, filter_: str, is_reported: bool) -> None:
    """Both link filters and subscriptions are checked."""
    text = f"""momlint: 1
brokers: {{a: , b: }}
routing: {{protocol: relay, syntax: {syntax}}}
links: [{{from: a, to: b, topics: [{{filter: "{filter_}"}}]}}]
subscriptions: [{{at: b, filter: "{filter_}"}}]
"""
    assert [place[1] for place in findings(text) if place[0] == "MOM806"] == ([4, 5] if is_reported else [])


def test_classes_are_reused_when_the_visited_set_is_disabled(monkeypatch: pytest.MonkeyPatch) -> None:
    """Topic classes do not depend on the visited set."""
    from momlint.prove.bridged.graph.topic_classes import Classes

    text = """
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, guard: {visited: broker}}
links: [{between: [a, b]}, {between: [b, c]}, {between: [c, a]}]
"""
    asked: list[int] = []
    of = Classes.of
    monkeypatch.setattr(Classes, "of", lambda self, origin: asked.append(origin) or of(self, origin))
    # Each broker receives two copies. Without the visited set, messages would loop.
    assert sorted(draft.code for draft in drafts(text)) == ["MOM804"]
    assert asked == [0, 1, 2]


def test_whole_topic_remapping_keeps_level_tokens() -> None:
    """This corresponds to Mosquitto's ``topic "" out 0 status site0/status``."""
    from momlint.model.bridged.network import net_of
    from tests.prove.bridged.engines import topology_of

    text = """
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {from: a, to: b, topics: [{filter: status, strip: status, add: site0/status}]}
  - {from: b, to: c, topics: [{filter: site0/status, strip: site0/status, add: status}]}
  - {from: a, to: c, topics: [{filter: status}]}
"""
    assert not net_of(topology_of(text)).language.glued
    # c receives the message directly, and again through b under its original topic.
    (twice,) = drafts(text)
    assert (twice.code, twice.data["copies"], twice.data["topic"]) == ("MOM804", 2, "status")
    # A prefix without a separator on a wildcard filter needs character tokens.
    assert net_of(topology_of(text.replace("{filter: status}", '{filter: "#", add: p}'))).language.glued


def test_whole_topic_remappings_can_loop() -> None:
    text = """
momlint: 1
brokers: {a: , b: }
routing: {protocol: relay, syntax: nats}
links:
  - {from: a, to: b, topics: [{filter: x.y, strip: x.y, add: z}]}
  - {from: b, to: a, topics: [{filter: z, strip: z, add: LAST}]}
"""
    assert [draft.code for draft in drafts(text.replace("LAST", "x.y"))] == ["MOM801"]
    assert drafts(text.replace("LAST", "x.z")) == []


def cut_by(text: str) -> list[tuple[str, object]]:
    return [(draft.code, draft.data["element"]) for draft in drafts(text) if draft.code in ("MOM501", "MOM502")]


def test_link_fails_over_to_an_alternative_broker() -> None:
    text = """
momlint: 1
brokers: {edge: , hub: , hub-2: , cloud: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {id: up, from: edge, to: hub, alternatives: {hub: [hub-2]}}
  - {id: on, from: hub, to: cloud}
  - {id: on-2, from: hub-2, to: cloud}
publications: [{at: edge, filter: x}]
subscriptions: [{at: cloud, filter: x}]
"""
    # The uplink uses hub-2 only if hub fails, so `on` is a single point of failure.
    assert cut_by(text) == [("MOM501", "up"), ("MOM501", "on")]
    alone = text.replace(", alternatives: {hub: [hub-2]}", "")
    assert cut_by(alone) == [("MOM501", "up"), ("MOM501", "on"), ("MOM501", "hub")]
    promised = "failures: {tolerate: {brokers: 1}}\n"
    assert ("MOM502", "hub") not in cut_by(text + promised)
    assert ("MOM502", "hub") in cut_by(alone + promised)
    # No alternative remains if both hubs fail.
    assert ("MOM502", "hub") in cut_by(text + "failures: {tolerate: {brokers: 2}}\n")


def test_invalid_alternatives_are_reported() -> None:
    text = """momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay}
links:
  - {from: a, to: b, alternatives: {c: [b]}}
  - {from: b, to: c, alternatives: {c: [d]}}
"""
    assert [place for place in findings(text) if place[0] in ("MOM102", "MOM104")] == [
        ("MOM102", 5, 37),
        ("MOM104", 6, 41),
    ]


EXPLODING = """
momlint: 1
brokers: {a: , b: , c: , d: , e: }
routing: {protocol: relay, syntax: mqtt}
links:
  - {id: l0, between: [a, b], connection: one, topics: [{filter: "x/#", strip: "x/"}]}
  - {id: l1, from: b, to: a, connection: two, topics: [{filter: "y/#", strip: "y/"}]}
  - {id: l2, from: b, to: a, connection: three, topics: [{filter: "x/y/#", strip: "x/"}]}
  - {id: l3, from: a, to: b, connection: four, topics: [{filter: "y/x/#", strip: "y/"}, {filter: "z/#", strip: "z/"}]}
  - {id: l4, from: d, to: e, topics: [{filter: "loop/#"}]}
  - {id: l5, from: e, to: d, topics: [{filter: "loop/#"}]}
  - {id: l6, from: d, to: c, topics: [{filter: "x/y/z"}]}
subscriptions: [{at: c, filter: "w"}]
"""


@pytest.mark.slow
@pytest.mark.parametrize(("subscription", "undecided"), [("x/y/z", 0), ("w", 1)])
@pytest.mark.sample(1)
def test_the_search_stops_at_loops_that_create_too_many_classes(subscription: str, undecided: int) -> None:
    text = EXPLODING.replace('filter: "w"', f'filter: "{subscription}"')
    codes = [finding.code for finding in lint_bytes(text.encode(), "estate.yaml", Options()).findings]
    # A subscription that nothing reaches before the search stops may receive a message after more rounds.
    assert [codes.count(code) for code in ("MOM801", "MOM807", "MOM803", "MOM901")] == [1, 1, 0, undecided]


@pytest.mark.slow
def test_too_many_classes_at_one_broker_do_not_block_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.prove.bridged.graph.topic_classes._CLASSES_PER_FINAL_ROUND", 0)
    # The links between a and b strip x and y in any order, which gives 2**n classes for n levels. The loop between d
    # and e is independent of them.
    report = lint_bytes(EXPLODING.encode(), "estate.yaml", Options(engine="graph"))
    found = [(finding.code, finding.span.start.line) for finding in report.findings]
    assert ("MOM801", 11) in found
    (undecided,) = [finding for finding in report.findings if finding.code == "MOM901"]
    assert "published at `a` and `b`" in undecided.message
    assert "narrow the filters" in str(undecided.help)
    # Missed deliveries and unused filters cannot be reported, because some published topics were not analysed.
    assert not {"MOM803", "MOM805"} & {code for code, _ in found}


def test_identically_federated_exchanges_share_one_smt_query(monkeypatch: pytest.MonkeyPatch) -> None:
    """There are five classes: x0, x1, x2 and the remainder at `a`, and all topics at `b`."""
    asked: list[str] = []

    def counting(net: BridgedNetwork, topic_class: TopicClass, *more: object) -> PathCountAnswer:
        asked.append(net.names[topic_class.origin])
        return decide(net, topic_class)

    monkeypatch.setattr("momlint.solvers.bridged.copies.decide", counting)
    filters = ", ".join(f'{{filter: "x{number}.#"}}' for number in range(3))
    text = f"""momlint: 1
brokers: {{a: , b: }}
routing: {{protocol: relay, syntax: amqp}}
links: [{{from: a, to: b, topics: [{filters}]}}]
"""
    (loaded,) = open_bytes(text.encode(), "e.yaml", Access.of("e.yaml")).topologies
    assert loaded.topology is not None
    outcomes = Outcomes(net_of(loaded.topology), "smt")
    outcomes.compute()
    assert asked == ["a", "a"]
    assert outcomes.queries.confirmed == outcomes.queries.asked < len(outcomes.analysed) == 5
    arriving = [
        outcomes.name(analysed.topic_class) for analysed in outcomes.analysed if analysed.class_outcome.arrivals
    ]
    assert [name.partition(".")[0] for name in sorted(arriving)] == ["x0", "x1", "x2"]


@pytest.mark.parametrize(("topic", "advice"), [("heartbeats", "use one alias"), ("orders", "narrow the filter")])
def test_growing_kafka_heartbeats_get_their_own_advice(topic: str, advice: str) -> None:
    (draft,) = drafts(f"""momlint: 1
brokers: {{a: , b: }}
routing: {{protocol: relay, syntax: kafka}}
links: [{{between: [a, b], topics: [{{filter: "*{topic}", add: remote.}}]}}]
""")
    assert draft.code == "MOM807"
    assert advice in draft.help

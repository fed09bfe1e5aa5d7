"""A fact that the file omits is no harmless value: a latency, the zone or site of a relay, or an outage to check."""

import itertools
import random

import networkx as nx
import pytest

import momlint
from momlint.report import render
from tests.support.budget import seeds

KINDS = {"routed": "", "bridged": "routing: {product: mosquitto}\n"}


def warnings(text: str) -> list[momlint.Finding]:
    return [finding for finding in momlint.check_text(f"momlint: 1\n{text}").findings if finding.severity != "note"]


def checked(text: str) -> tuple[list[str], str]:
    report = momlint.check_text(f"momlint: 1\n{text}")
    return [finding.code for finding in report.findings if finding.severity != "note"], report.verdict.status


def expect(text: str, code: str | None) -> None:
    codes, status = checked(text)
    assert codes == ([code] if code else [])
    assert (status == "proved") == (code is None)


def chain(second: str, subscriber: str = "c", brokers: str = "[a, b, c]") -> str:
    return (
        f"brokers: {brokers}\nlinks: [{{between: [a, b], latency_ms: 4}}, {{between: [b, c]{second}}}]\n"
        f"topics:\n  ticks: {{publishers: [a], subscribers: [{subscriber}], max_latency_ms: 9}}\n"
    )


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    ("text", "code"),
    [
        pytest.param(chain(""), "MOM603", id="on the route"),
        pytest.param(chain("", brokers="{a: {}, b: {}, c: {processing_ms: 1}}"), "MOM603", id="only a processing time"),
        pytest.param(chain(", latency_ms: {c->b: 1}"), "MOM603", id="only in the other direction"),
        pytest.param(chain(", latency_ms: {b->c: 1}"), None, id="only in this direction"),
        pytest.param(chain(", latency_ms: 0"), None, id="zero"),
        pytest.param(chain("", subscriber="b"), None, id="off the route"),
    ],
)
def test_a_latency_limit_needs_the_latency_of_each_link(kind, text, code):
    expect(KINDS[kind] + text, code)


@pytest.mark.parametrize("kind", KINDS)
def test_the_help_names_the_link(kind):
    (finding,) = warnings(KINDS[kind] + chain(""))
    assert finding.help.startswith("add `latency_ms` to `b--c`")
    assert [related.message for related in finding.related] == ["this link has no latency"]


TRIANGLE = """\
brokers: [a, b, c]
links: [{between: [a, b], latency_ms: 4}, {between: [a, c], latency_ms: 1}, [c, b]]
topics:
  ticks: {publishers: [a], subscribers: [b], max_latency_ms: LIMIT}
"""
SQUARE = """\
brokers: [a, b, c, d]
links: [{between: [a, b], latency_ms: 1}, {between: [b, d], latency_ms: 1}, {between: [a, c], latency_ms: 1}, [c, d]]
topics:
  ticks: {publishers: [a], subscribers: [d], max_latency_ms: 9}
"""
STANDBY = """\
routing: {product: mosquitto}
brokers: [a, b, spare]
links: [{from: a, to: b, latency_ms: 1}, {from: a, to: spare}]
topics:
  ticks: {publishers: [a], subscribers: [b], max_latency_ms: 9}
failures: {tolerate: {brokers: 1}, takeover: {b: [spare]}}
"""


@pytest.mark.parametrize(
    ("text", "code"),
    [
        pytest.param(TRIANGLE.replace("LIMIT", "9"), None, id="no failure"),
        pytest.param(TRIANGLE.replace("LIMIT", "9") + "failures: {tolerate: {links: 1}}", "MOM603", id="detour"),
        pytest.param(TRIANGLE.replace("LIMIT", "9") + "colours: {red: [a--b]}", "MOM603", id="scenario"),
        pytest.param(TRIANGLE.replace("LIMIT", "{normal: 9}") + "failures: {tolerate: {links: 1}}", None, id="normal"),
        pytest.param(SQUARE, "MOM603", id="tie"),
        pytest.param(STANDBY, "MOM603", id="failover"),
    ],
)
def test_every_path_that_a_route_may_take_counts(text, code):
    expect(text, code)


def relay(key: str, hub: str, subscribers: str = "[shop]", publishers: str = "[hq]") -> str:
    return (
        f"brokers: {{hq: {{}}, hub: {{{hub}}}, shop: {{}}, spare: {{{key}: york}}}}\n"
        "links: [[hq, hub], [hub, shop], [hq, spare]]\n"
        f"topics:\n  prices: {{publishers: {publishers}, subscribers: {subscribers}}}\n"
        f"failures: {{tolerate: {{{key}s: 1}}}}\n"
    )


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("key", ["zone", "site"])
@pytest.mark.parametrize(
    ("publishers", "subscribers", "code"),
    [
        pytest.param("[hq]", "[shop]", "MOM511", id="relay"),
        pytest.param("[hq]", "[hub, shop]", "MOM511", id="relay and subscriber"),
        pytest.param("[hq]", "[hub]", None, id="ends"),
        pytest.param("[hq, hub]", "[hq, hub]", None, id="ends in both directions"),
    ],
)
def test_a_relay_needs_the_label_that_fails(kind, key, publishers, subscribers, code):
    expect(KINDS[kind] + relay(key, "", subscribers, publishers), code)


@pytest.mark.parametrize("kind", KINDS)
def test_the_label_reveals_the_fault(kind):
    (finding,) = warnings(KINDS[kind] + relay("site", ""))
    assert finding.help == "add `site: NAME` to `hub` under `brokers`"
    assert checked(KINDS[kind] + relay("site", "site: york"))[0] == ["MOM502"]


@pytest.mark.parametrize("kind", KINDS)
def test_an_entry_that_need_not_survive_a_site_needs_no_label(kind):
    local = "  local: {publishers: [hq], subscribers: [spare, hub], tolerate: {sites: 1}}\n"
    expect(KINDS[kind] + relay("site", "").replace("failures: {tolerate: {sites: 1}}\n", local), None)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("spare", "code"), [("", "MOM511"), ("site: hull", None)])
def test_a_standby_needs_a_label_too(kind, spare, code):
    text = (
        f"brokers: {{hq: {{}}, shop: {{site: york}}, spare: {{{spare}}}}}\nlinks: [[hq, shop], [hq, spare]]\n"
        "topics:\n  prices: {publishers: [hq], subscribers: [shop]}\n"
        "failures: {tolerate: {sites: 1}, takeover: {shop: [spare]}}\n"
    )
    expect(KINDS[kind] + text, code)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_the_links_of_routed_paths_agree_with_a_plain_search(seed):
    """networkx lists all shortest paths, in normal operation and without each link."""
    chance = random.Random(seed)
    graph = nx.cycle_graph(9)
    graph.add_edges_from(chance.sample([*itertools.combinations(range(9), 2)], 4))
    source, target = chance.sample(range(9), 2)
    taken = set()
    for failed in [[], *([edge] for edge in graph.edges)]:
        for path in nx.all_shortest_paths(nx.restricted_view(graph, [], failed), source, target):
            taken.update(map(frozenset, itertools.pairwise(path)))
    for missing in graph.edges:
        links = (f"{{between: [n{a}, n{b}]{', latency_ms: 1' * ((a, b) != missing)}}}" for a, b in graph.edges)
        text = (
            f"brokers: [{', '.join(f'n{node}' for node in graph)}]\nlinks: [{', '.join(links)}]\n"
            f"topics: {{ticks: {{publishers: [n{source}], subscribers: [n{target}], max_latency_ms: 99}}}}\n"
            "failures: {tolerate: {links: 1}}\n"
        )
        expect(text, "MOM603" if frozenset(missing) in taken else None)


KAFKA = """\
routing: {product: kafka}
brokers:
  "k{n}": {for_each: {n: 1..3}, cluster: main}
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3, min_insync_replicas: 2, durable: true, KEYS}
"""


@pytest.mark.parametrize(
    ("keys", "code"), [("tags: []", "MOM205"), ("max_outage: 1h", None), ("tolerate: {brokers: 1}", None)]
)
def test_durable_needs_an_outage_to_check(keys, code):
    expect(KAFKA.replace("KEYS", keys), code)


def tiers(folder, selected: list[str], third_row: str) -> momlint.Report:
    route = 'topic: "{name}", publishers: [a], subscribers: [b]'
    entries = [f"  e{at}: {{for_each: topics.csv, where: {{{own}}}, {route}}}\n" for at, own in enumerate(selected)]
    (folder / "topics.csv").write_text(f"name,tier,region\nstatus,gold,eu\nspeed,std,eu\n{third_row}\n")
    (folder / "topology.yaml").write_text(f"momlint: 1\nbrokers: [a, b]\nlinks: [[a, b]]\ntopics:\n{''.join(entries)}")
    return momlint.check(["topology.yaml"])


@pytest.mark.parametrize(
    ("selected", "third_row", "is_reported"),
    [
        pytest.param(["tier: [gold, std]"], "alarm,,eu", True, id="one entry"),
        pytest.param(["tier: gold", "tier: std"], "alarm,,eu", True, id="two entries"),
        pytest.param(["tier: gold"], "alarm,,eu", False, id="one value"),
        pytest.param(["tier: gold", "tier: [std, '']"], "alarm,,eu", False, id="selected"),
        pytest.param(["tier: [gold, std], region: eu"], "alarm,,us", False, id="left out by another column"),
        pytest.param(["tier: [gold, std]"], "alarm,scratch,eu", False, id="another value"),
    ],
)
def test_an_empty_cell_leaves_no_topic_out(folder, selected, third_row, is_reported):
    report = tiers(folder, selected, third_row)
    found = [(finding.code, finding.span.start.line) for finding in report.findings if finding.severity != "note"]
    assert found == [("MOM113", 4)] * is_reported
    assert (report.verdict.status == "proved") != is_reported


def test_the_verdict_names_the_values_that_no_entry_selects(folder):
    report = tiers(folder, ["tier: [gold, std]"], "alarm,scratch,eu")
    assert "Those rows have `tier: scratch`." in render("text", report).text


#: `orders` reaches `c` directly, and a second time through `b`.
SPARE_PATH = """\
routing: {protocol: relay}
brokers: {a: {site: x}, b: {}, c: {site: y}, d: {site: z}}
links:
  - {from: a, to: c, latency_ms: DIRECT}
  - {from: a, to: b}
  - {from: b, to: c}
topics:
  orders: {publishers: [a], subscribers: [c], duplicates: allow, LIMIT}
"""


@pytest.mark.parametrize(("direct", "code"), [("5", None), ("50", "MOM603")])
def test_a_spare_bridged_path_needs_no_latency_if_the_other_meets_the_budget(direct, code):
    expect(SPARE_PATH.replace("DIRECT", direct).replace("LIMIT", "max_latency_ms: 10"), code)


def test_a_spare_path_that_may_take_the_message_needs_a_latency():
    text = SPARE_PATH.replace("DIRECT", "5, choice: {group: g}").replace("to: b}", "to: b, choice: {group: g}}")
    expect(text.replace("LIMIT", "max_latency_ms: 10"), "MOM603")


@pytest.mark.parametrize(("direct", "code"), [("1", None), ("1, topics: [{filter: '#', add: old/}]", "MOM511")])
def test_a_spare_bridged_relay_needs_no_site(direct, code):
    text = (
        SPARE_PATH.replace("DIRECT", direct)
        .replace(", LIMIT", "")
        .replace("links:\n", "links:\n  - {from: a, to: d}\n")
    )
    expect(text + "failures: {tolerate: {sites: 1}}\n", code)

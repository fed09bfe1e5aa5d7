"""Tests that a baseline, or a comment of the base, hides a fault that shrinks or moves, and none that grows."""

import json
from pathlib import Path

import pytest

import momlint
from tests.deployments.changes.effects.histories import commit
from tests.support.repositories import check, run, write

FILE, BASELINE = "topology.yaml", Path("momlint-baseline.json")
#: `@` marks the lines that need a comment.
LEAK = """\
momlint: 1
routing: {product: mosquitto}
brokers: [plant, gate, cloud, lab]
links:
  - {from: plant, to: gate, topics: ["plant/debug/#", plant/status]}
  - {from: gate, to: cloud}@
  - {from: plant, to: lab}
topics:
  "plant/#": {publishers: [plant], subscribers: [lab], never: [cloud]}
"""
KAFKA_LEAK = """\
momlint: 1
routing: {product: kafka}
brokers: [east, hub, cloud]
links:
  - {from: east, to: hub, topics: ["/pay[.](debug|test)[0-9]+/"]}
  - {from: hub, to: cloud}@
topics:
  "pay.*": {publishers: [east], never: [cloud]}
"""
LOSS = """\
momlint: 1
routing: {protocol: relay}
brokers: [plant, hub, lake, pond]
links:
  - {from: plant, to: hub, topics: [{filter: "plant/debug/#", deny: true}, "#"]}@
  - {from: hub, to: [lake, pond]}
topics:
  "plant/#": {publishers: [plant], subscribers: [lake]}
"""
IN_SCENARIO = """\
momlint: 1
routing: {protocol: relay}
brokers: [shop, main, spare, cloud, lake, pond]
links:
  - {id: uplink, from: shop, to: main, alternatives: {main: [spare]}}
  - {from: main, to: cloud}
  - {from: spare, to: cloud, topics: ["sales/eu/#", sales/total]}@
  - {from: cloud, to: [lake, pond]}
topics:
  "sales/#": {publishers: [shop], subscribers: [lake]}
colours: {red: [main]}
"""
IN_FAILURE = IN_SCENARIO.replace("@", "").replace(
    "colours: {red: [main]}", "failures: {tolerate: {brokers: 1, among: [main]}}@"
)
STANDBY_LEAK = """\
momlint: 1
routing: {protocol: relay}
brokers: [plant, main, spare, gate, cloud]
links:
  - {id: uplink, from: plant, to: main, alternatives: {main: [spare]}}
  - {from: main, to: gate, topics: ["plant/debug/#"]}
  - {from: spare, to: gate, topics: ["plant/debug/on/#"]}
  - {from: gate, to: cloud}@
topics:
  "plant/#": {publishers: [plant], never: [cloud]}
failures: {tolerate: {brokers: 1, among: [main]}}
"""
LEAK_IN_SCENARIO = STANDBY_LEAK.replace("failures: {tolerate: {brokers: 1, among: [main]}}", "colours: {red: [main]}")
DETOUR = """\
momlint: 1
routing: {protocol: relay}
brokers: [shop, hub, cloud]
links:
  - {from: shop, to: cloud, topics: [{filter: "sales/us/#", deny: true}, "#"]}
  - {from: shop, to: hub, topics: ["sales/us/#"]}
  - {from: hub, to: cloud}
topics:
  "sales/#": {publishers: [shop], subscribers: [cloud], max_hops: 1}@
"""
LOOP = """\
momlint: 1
routing: {product: mosquitto}
brokers: [plant, a, b, c, desk]
links:
  - {from: plant, to: a, topics: ["plant/debug/#"]}
  - {from: a, to: b}@
  - {from: b, to: c}@
  - {from: c, to: a, topics: ["plant/#"]}@
  - {from: c, to: desk}
publications: [{at: plant, filter: "plant/#"}]
subscriptions: [{at: b, filter: "plant/debug/#"}]  # The subscribers.
"""
DUPLICATE = """\
momlint: 1
routing: {product: mosquitto}
brokers: [plant, mill, a, b, hub, lake, pond]
links:
  - {from: [plant, mill], to: a}
  - {from: [plant, mill], to: b, topics: ["plant/debug/#"]}
  - {from: a, to: hub}@
  - {from: b, to: hub}@
  - {from: hub, to: [lake, pond]}
topics:
  "plant/#": {publishers: [plant], subscribers: [lake]}
"""
NOT_DURABLE = """\
momlint: 1
routing: {product: mosquitto}
brokers: [plant, lake]
links:
  - {from: plant, to: lake, durable: false}@
topics:
  readings: {topic: "plant/heat/#", publishers: [plant], subscribers: [lake], durable: true}
"""
STORE = """\
momlint: 1
routing: {product: kafka}
brokers:
  east-1: {cluster: east}
  east-2: {cluster: east}
  east-3: {cluster: east}
  west: {}
  north: {}
links: [{from: east, to: [west, north], kind: identity}]
failures: {tolerate: {brokers: 1, among: [east]}}
topics:
  orders: {publishers: [east], subscribers: [east, west], replicas: 2, min_insync_replicas: 2}@
"""
ROUTED = """\
momlint: 1
brokers: [east, hub, lake, pond]
links: [[east, hub], [hub, lake], [hub, pond]]
failures: {tolerate: {brokers: 1, among: [hub]}}@
topics:
  audit: {publishers: [east], subscribers: [lake]}
"""
UNPROTECTED = """\
momlint: 1
routing: {product: mosquitto}
brokers: [east, lake, pond]
links: [{between: [east, lake]}, {between: [lake, pond]}]
failures: {tolerate: {links: 1}, unprotected: [pond]}@
topics:
  audit: {publishers: [east], subscribers: [lake]}
"""
RING = """\
momlint: 1
brokers: [east, hub, lake, pond]
links: [[east, hub], [hub, lake], [lake, pond], [pond, east]]
failures: {tolerate: {links: 2}}@
topics:
  audit: {publishers: [east], subscribers: [lake]}
"""
TWO_NAMES = """\
momlint: 1
routing: {protocol: relay}
brokers: [plant, a, b, hub]
links:
  - {from: plant, to: a, topics: [{filter: "#", add: a/}]}
  - {from: plant, to: b, topics: [{filter: "plant/debug/#", add: b/}]}
  - {from: [a, b], to: hub}
publications: [{at: plant, filter: "plant/#"}]
subscriptions: [{at: hub, filter: "+/plant/#"}]@
"""
SUBSCRIBER = "subscribers: [lake]", "subscribers: [lake, pond]"
AT_DESK = '#"}]  #', '#"}, {at: desk, filter: "plant/debug/#"}]  #'
NARROWER_DEBUG = '"plant/debug/#"', '"plant/debug/on/#"'
#: The file, its rule, an edit that widens its fault, a part of the reason, and an edit that does not widen it.
CASES = {
    "leak": (LEAK, "MOM819", ("plant/status", '"plant/status/#"'), "`plant/status/x`", NARROWER_DEBUG),
    "other leak": (LEAK, "MOM819", ("plant/status", "plant/keys"), "`plant/keys`", (", plant/status", "")),
    "leak in a failure": (STANDBY_LEAK, "MOM819", ("debug/on/#", "keys"), "`plant/keys`", ("on/#", "on/1")),
    "leak in a scenario": (LEAK_IN_SCENARIO, "MOM819", ("debug/on/#", "keys"), "`plant/keys`", ("on/#", "on/1")),
    "expression": (KAFKA_LEAK, "MOM819", ("|test", "|test|card"), "`pay.card", ("(debug|test)", "test")),
    "loss": (LOSS, "MOM803", ("plant/debug/#", "plant/+/#"), "`plant/x`", NARROWER_DEBUG),
    "loss at a subscriber": (LOSS, "MOM803", SUBSCRIBER, "`pond`", ("[lake, pond]", "[pond, lake]")),
    "loss in a scenario": (IN_SCENARIO, "MOM803", (", sales/total", ""), "`sales/total`", ("sales/total", '"sales/+"')),
    "scenario": (IN_SCENARIO, "MOM803", ("[main]}\n", "[main], blue: [main, pond]}\n"), "`blue`", ("eu/#", "+/#")),
    "loss in a failure": (IN_FAILURE, "MOM502", (", sales/total", ""), "`sales/total`", ("sales/total", '"sales/+"')),
    "detour": (DETOUR, "MOM602", ("sales/us/#", "sales/+/#"), "`sales/x`", ("sales/us/#", "sales/us/west/#")),
    "loop": (LOOP, "MOM801", ("plant/debug/#", "plant/+/#"), "`plant/x`", ('["plant/#"]', '["+/debug/#"]')),
    "loop at a subscriber": (LOOP, "MOM801", AT_DESK, "`desk`", ('["plant/#"]', '["+/debug/#"]')),
    "duplicate": (DUPLICATE, "MOM804", ("plant/debug/#", "plant/+/#"), "`plant/x`", NARROWER_DEBUG),
    "duplicate at a subscriber": (DUPLICATE, "MOM804", SUBSCRIBER, "`pond`", ("[lake]", "[lake, a]")),
    "duplicate of a publisher": (DUPLICATE, "MOM804", ("[plant], s", "[plant, mill], s"), "`mill`", NARROWER_DEBUG),
    "labelled entry": (NOT_DURABLE, "MOM820", ("plant/heat/#", "plant/#"), "`plant`", ("heat/#", "heat/1")),
    "store": (STORE, "MOM504", ("[east, west]", "[east, north]"), "`north`", ("[east, west]", "[west]")),
    "routed": (ROUTED, "MOM502", SUBSCRIBER, "`pond`", ("[east, hub], [hub, lake]", "[hub, lake], [east, hub]")),
    "two failures": (RING, "MOM502", SUBSCRIBER, "`pond`", ("[east, hub], [hub, lake]", "[hub, lake], [east, hub]")),
    "beyond an uplink": (UNPROTECTED, "MOM502", SUBSCRIBER, "`pond`", ("[east, lake, pond]", "[pond, lake, east]")),
    "two names": (TWO_NAMES, "MOM804", ("plant/debug/#", "plant/+/#"), "`plant/x`", NARROWER_DEBUG),
}  # fmt: skip


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def faults(**options):
    report = check(ignore=["MOM109", "MOM2", "MOM501", "MOM805"], **options)
    return [finding for finding in report.findings if finding.severity != "note"]


def edited(text, edit):
    assert edit[0] in text
    return text.replace(*edit)


def record(files):
    write(files)
    assert run("baseline", "write", "--quiet", "--engine", "graph", ".")[0] == 0


@pytest.mark.parametrize("name", CASES)
@pytest.mark.sample(3)
def test_a_baseline_hides_only_what_it_recorded(name):
    text, code, wider, reason, narrower = CASES[name]
    text = text.replace("@", "")
    record({FILE: text})
    write({FILE: edited(text, narrower)})
    assert code in {finding.code for finding in faults()}
    assert faults(baseline=BASELINE) == []
    write({FILE: edited(text, wider)})
    assert any(code == found.code and reason in found.message + found.help for found in faults(baseline=BASELINE))


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
@pytest.mark.sample(2)
def test_a_comment_of_the_base_hides_only_what_it_hid_there(name):
    text, code, wider, reason, narrower = CASES[name]
    comment = f"  # momlint: ignore[{code}]"
    write({FILE: text.replace("@", comment)})
    commit()
    write({FILE: edited(text, narrower).replace("@", comment)})
    assert faults(base="HEAD") == []
    write({FILE: edited(text, wider).replace("@", comment)})
    assert faults() == []
    (finding,) = faults(base="HEAD")
    assert (finding.code, finding.severity) == ("MOM858", "error")
    # The comparison of routes comes first for duplicates, and names only the entry.
    assert reason in finding.message or finding.reason == "route-repeated"


@pytest.mark.parametrize("engine", ["graph", "smt"])
@pytest.mark.parametrize(("topics", "lines"), [("plant/debug/#", [6]), ("plant/+/on", [6, 7]), ("plant/#", [6, 7])])
def test_a_failure_gets_a_finding_only_if_further_topics_leak(engine, topics, lines):
    text = STANDBY_LEAK.replace("  - {from: gate, to: cloud}@\n", "").replace(", gate,", ",").replace("gate", "cloud")
    write({FILE: text.replace("plant/debug/on/#", topics)})
    findings = momlint.check(FILE, engine=engine).findings
    assert [found.span.start.line for found in findings if found.code == "MOM819"] == lines


@pytest.mark.slow
def test_a_new_reason_accepts_the_wider_fault_and_a_moved_comment_does_not():
    link = "  - {from: gate, to: cloud}  # momlint: ignore[MOM819]\n"
    text = LEAK.replace("@", "  # momlint: ignore[MOM819]")
    write({FILE: text})
    commit()
    wider = text.replace("plant/status", "plant/keys")
    write({FILE: wider.replace(link, "").replace("topics:\n", f"{link}topics:\n")})
    assert [finding.code for finding in faults(base="HEAD")] == ["MOM858"]
    write({FILE: wider.replace("[MOM819]", "[MOM819] the keys are public")})
    assert faults(base="HEAD") == []


@pytest.mark.slow
def test_a_renamed_broker_widens_no_fault():
    text = LEAK.replace("@", "  # momlint: ignore[MOM819]")
    write({FILE: text})
    commit()
    write({FILE: text.replace("cloud", "sky")})
    assert faults(base="HEAD") == []


@pytest.mark.slow
def test_an_ignore_entry_of_the_base_hides_only_what_it_hid_there():
    text = LEAK.replace("@", "") + "ignore:\n  - {code: MOM819, about: cloud}\n"
    write({FILE: text})
    commit()
    write({FILE: text.replace("plant/status", "plant/keys")})
    assert [finding.code for finding in faults(base="HEAD")] == ["MOM858"]
    write({FILE: text.replace("plant/status", "plant/keys") + "  - {code: MOM858, about: plant/keys}\n"})
    assert faults(base="HEAD") == []


def bridge(name, other, topic, comment=""):
    return {f"{name}.conf": f"listener 1883\npassword_file /p\nconnection c\naddress {other}\n{comment}topic {topic}\n"}


@pytest.mark.slow
@pytest.mark.parametrize(("topic", "is_wider"), [("debug/on/# out", False), ("# out", True)])
def test_a_loop_in_broker_files_may_only_shrink(topic, is_wider):
    comment = "# momlint: ignore[MOM801]\n"
    ring = bridge("a", "b", "# out") | bridge("b", "c", "# out")
    record(ring | bridge("c", "a", "debug/# out"))
    write(bridge("c", "a", topic))
    assert [finding.code for finding in faults(baseline=BASELINE)] == ["MOM801"] * is_wider
    BASELINE.unlink()
    write(bridge("c", "a", "debug/# out", comment))
    commit()
    write(bridge("c", "a", topic, comment))
    assert [finding.code for finding in faults(base="HEAD")] == ["MOM858"] * is_wider


def test_a_broken_link_in_the_baseline_hides_no_further_requirement():
    files = bridge("edge", "hub:1884", "# out") | {"hub.conf": "listener 1883\npassword_file /p\n"}
    text = "momlint: 1\ndeployment: .\ntopics:\n  audit: {publishers: [edge], subscribers: [hub]}\n"
    record(files | {FILE: text})
    assert faults(baseline=BASELINE) == []
    write({FILE: text + "  payments: {publishers: [edge], subscribers: [hub]}\n"})
    (finding,) = faults(baseline=BASELINE)
    assert "but not for `payments`" in finding.help


def test_the_brokers_of_a_fleet_share_the_record_of_their_topics():
    shops = [f"shop-{number}" for number in range(40)]
    text = f"""\
momlint: 1
routing: {{product: mosquitto}}
brokers: {{hub: {{}}, cloud: {{}}, {", ".join(f"{shop}: {{prefix: {shop}/}}" for shop in shops)}}}
links: [{{from: [{", ".join(shops)}], to: hub}}, {{from: hub, to: cloud, topics: ["+/sales/debug"]}}]
topics:
  "sales/#": {{publishers: [{", ".join(shops)}], never: [cloud]}}
"""
    record({FILE: text})
    (entry,) = (entry for entry in json.loads(BASELINE.read_text())["findings"] if entry["code"] == "MOM819")
    only = [{"matching": ["sales/debug"]}]
    assert entry["faults"] == [{"topic": "sales/#", "from": sorted(shops), "to": ["cloud"], "only": only}]


@pytest.mark.parametrize("text", [LEAK, KAFKA_LEAK], ids=["filter", "expression"])
def test_a_baseline_holds_no_secret_of_a_filter(text):
    token = "amqp://app:a1B2c3@mq"
    text = (
        text.replace("@", "").replace("plant/status", f'"plant/zz/{token}"').replace("(debug|test)", f"(x|y)[.]{token}")
    )
    record({FILE: text})
    assert "a1B2" not in BASELINE.read_text().translate(str.maketrans("", "", '\\",'))
    assert faults(baseline=BASELINE) == []


@pytest.mark.parametrize("condition", ["automaton:3", "automaton:[[],[],[7],[0]]", "automaton:{"])
def test_an_invalid_condition_accepts_nothing(condition):
    record({FILE: LEAK.replace("@", "")})
    BASELINE.write_text(edited(BASELINE.read_text(), ('["plant/status"]', json.dumps([condition]))))
    assert [finding.code for finding in faults(baseline=BASELINE)] == ["MOM819"]

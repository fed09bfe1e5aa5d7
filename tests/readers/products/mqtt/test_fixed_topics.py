"""Tests EMQX and NanoMQ routes that publish to one fixed topic, and rules that republish local messages.

The expected values follow the brokers' source: ``emqx_rule_actions.erl`` in EMQX, and ``bridge.c`` and
``pub_handler.c`` in NanoMQ. Neither broker is run.
"""

import random
import re
from collections import Counter

import pytest

import momlint
from tests.support.budget import seeds
from tests.support.repositories import codes, mosquitto, run, write

LOOP, TWICE, INCOMPLETE, MAY_LOOP = ["MOM801 error"], ["MOM804 warning"], ["MOM816 note"], ["MOM816 warning"]
#: A Mosquitto that sends `cmd/#` to the broker `edge`.
HUB = mosquitto("edge", topic="cmd/# out")


@pytest.fixture
def found(tmp_path):
    def check(files):
        write(files, tmp_path)
        report = momlint.check(tmp_path, engine="smt")
        assert report.proof.decided_twice == report.proof.questions
        return sorted(set(codes(report)))

    return check


def action(target, source="cmd/#"):
    return f"""
        connectors.mqtt.c.server = "hub:1883"
        actions.mqtt.a {{ connector = c, parameters.topic = "{target}" }}
        rule_engine.rules.out {{ sql = "SELECT * FROM '{source}'", actions = ["mqtt:a"] }}
    """


def rule(name, source, *targets, direct="false", where="", select="*"):
    actions = (f'{{function = republish, args {{topic = "{to}", direct_dispatch = {direct}}}}}' for to in targets)
    sql = f"SELECT {select} FROM '{source}' {where}"
    return f'rule_engine.rules.{name} {{ sql = "{sql}", actions = [{", ".join(actions)}] }}\n'


def forward(entry):
    return f'bridges.mqtt.b {{ server = "mqtt-tcp://hub:1883", forwards = [{{local_topic = "cmd/#", {entry}}}] }}'


OUTWARD = {
    "action": ("emqx", action("TARGET")),
    "egress": (
        "emqx",
        'bridges.mqtt.b { server = "hub:1883", egress { local.topic = "cmd/#", remote.topic = "TARGET" } }',
    ),
    "forward": ("nanomq", forward('remote_topic = "TARGET"')),
    "repub": ("nanomq", 'rules.repub.rules = [{server = hub, topic = "TARGET", sql = "SELECT * FROM \'cmd/#\'"}]'),
}
INWARD = {
    "source": (
        "emqx",
        'connectors.mqtt.c.server = "hub:1883"\nsources.mqtt.s { connector = c, parameters.topic = "cmd/#" }\n'
        + rule("in", "$bridges/mqtt:s", "TARGET"),
    ),
    "ingress": (
        "emqx",
        'bridges.mqtt.b { server = "hub:1883", ingress { remote.topic = "cmd/#", local.topic = "TARGET" } }',
    ),
    "subscription": (
        "nanomq",
        'bridges.mqtt.b { server = "hub:1883", subscription = [{remote_topic = "cmd/#", local_topic = "TARGET"}] }',
    ),
}
TWINS = pytest.mark.parametrize(("target", "expected"), [("cmd/all", LOOP), ("log/all", [])])


@TWINS
@pytest.mark.parametrize("form", OUTWARD)
def test_a_fixed_remote_topic(form, target, expected, found):
    kind, text = OUTWARD[form]
    assert found({f"edge/{kind}.conf": text.replace("TARGET", target), "hub.conf": HUB}) == expected


@TWINS
@pytest.mark.parametrize("form", INWARD)
def test_a_fixed_local_topic(form, target, expected, found):
    kind, text = INWARD[form]
    hub = mosquitto("edge", topic="cmd/# in")
    assert found({f"edge/{kind}.conf": text.replace("TARGET", target), "hub.conf": hub}) == expected


@pytest.mark.parametrize(("target", "expected"), [("up/all", LOOP), ("log/all", [])])
@pytest.mark.parametrize("image", ["rabbitmq:4", "apache/activemq-artemis"])
def test_fixed_topics_to_and_from_another_protocol(image, target, expected, found):
    edge = INWARD["ingress"][1].replace("TARGET", target) + action("cmd/all", source="up/#")
    files = {
        "compose.yaml": "services:\n"
        f"  hub: {{image: '{image}', environment: [RABBITMQ_ENABLED_PLUGINS=rabbitmq_mqtt]}}\n"
        "  edge: {image: emqx/emqx, volumes: ['./a.conf:/opt/emqx/etc/emqx.conf']}",
        "a.conf": edge,
    }
    assert found(files) == expected


@pytest.mark.parametrize(("prefix", "expected"), [("cmd/", LOOP), ("log/", [])])
def test_nanomq_adds_the_prefix_and_suffix_to_a_fixed_topic(prefix, expected, found):
    edge = forward(f'remote_topic = "a", prefix = "{prefix}", suffix = "/b"')
    assert found({"edge/nanomq.conf": edge, "hub.conf": mosquitto("edge", topic="cmd/a/b out")}) == expected


@pytest.mark.parametrize(("mount", "expected"), [("cmd/", LOOP), ("log/", [])])
def test_a_mount_point_precedes_a_fixed_topic(mount, expected, found):
    hub = HUB.replace("1883\n", f"1883\nmount_point {mount}\n")
    assert found({"edge/emqx.conf": action("all"), "hub.conf": hub}) == expected


@pytest.mark.parametrize(("target", "expected"), [("site/cmd/all", LOOP), ("cmd/all", [])])
def test_a_mount_point_precedes_the_filter_of_a_fixed_topic(target, expected, found):
    hub = mosquitto("edge", topic="+/cmd/# in").replace("1883\n", "1883\nmount_point site/\n")
    assert found({"edge/emqx.conf": INWARD["ingress"][1].replace("TARGET", target), "hub.conf": hub}) == expected


@pytest.mark.parametrize(("allowed", "expected"), [("cmd/all", LOOP), ("cmd/other", ["MOM830 warning"])])
def test_an_acl_applies_to_the_fixed_topic(allowed, expected, found):
    files = {
        "edge/emqx.conf": action("cmd/all") + "connectors.mqtt.c.username = edge",
        "hub.conf": f"acl_file acl\n{HUB}",
        "acl": f"user edge\ntopic write {allowed}\n",
    }
    assert found(files) == expected


@pytest.mark.parametrize(("target", "expected"), [("cmd/${SITE}", LOOP + INCOMPLETE), ("${SITE}/all", INCOMPLETE)])
def test_a_fixed_topic_with_an_unknown_value(target, expected, found):
    assert found({"edge/emqx.conf": action(target), "hub.conf": HUB}) == expected


def test_an_unknown_value_that_cannot_cause_a_loop(found):
    assert found({"edge/emqx.conf": action("log/${SITE}")}) == []


@pytest.mark.parametrize("target", ["cmd/${clientid}", "$delayed/5/cmd/all", "cmd/+"])
def test_other_templates_are_not_checked(target, found):
    assert found({"edge/emqx.conf": action(target), "hub.conf": HUB}) == INCOMPLETE


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ([rule("a", "a/#", "b/x"), rule("b", "b/#", "a/x")], LOOP),
        ([rule("a", "a/#", "b/x"), rule("b", "b/#", "c/x")], []),
        # A rule does not republish its own message, whichever of its actions published it.
        ([rule("a", "#", "copy/${topic}")], []),
        ([rule("a", "a/+", "a/x/1", "a/x/2")], []),
        ([rule("a", "a/#", "a/x", "a/y")], TWICE),
        ([rule("a", "a/#", "b/${topic}"), rule("b", "b/#", "a/${topic}")], ["MOM807 error"]),
        ([rule("a", "a/#", "c"), rule("b", "a/b", "c")], TWICE),
        # `direct_dispatch` hides a message from all rules.
        ([rule("a", "a/#", "b/x", direct="true"), rule("b", "b/#", "a/x")], TWICE),
        ([rule("a", "a/#", "b/x", direct="true"), rule("b", "b/#", "a/x", direct="true")], []),
        ([rule("a", "a/#", "b/x", direct="true"), rule("b", "b/#", "c/x"), rule("c", "c/#", "b/y")], LOOP),
        ([rule("a", "a/#", "b/x", direct='"${direct}"'), rule("b", "b/#", "a/x")], INCOMPLETE),
        ([rule("a", "a/#", "b/x", where="WHERE payload.n < 3"), rule("b", "b/#", "a/x")], MAY_LOOP),
        ([rule("a", "a/#", "b/${topic}", select="payload")], ["MOM811 warning"]),
        ([rule("a", "$events/message_delivered", "b")], INCOMPLETE),
        ([rule("a", "a/#", "$delayed/5/${topic}")], INCOMPLETE),
    ],
)
def test_emqx_rules_that_republish(rules, expected, found):
    assert found({"emqx.conf": "".join(rules)}) == expected


def deliveries(rules, topic, path=()):
    """Count the copies that EMQX's rules make of a message, by topic. Raise `RecursionError` on a loop."""
    copies = Counter([topic])
    for number, (source, targets, direct) in enumerate(rules):
        is_own = path and path[-1][0] == number
        if not is_own and re.fullmatch(source.replace("+", "[^/]*").replace("/#", "(/.*)?"), topic):
            for target in targets:
                if (number, target) in path:
                    raise RecursionError
                copies += Counter([target]) if direct else deliveries(rules, target, (*path, (number, target)))
    return copies


@pytest.mark.parametrize("seed", seeds(20))
@pytest.mark.slow
@pytest.mark.sample(8)
def test_random_rules_agree_with_a_simulation(seed, found):
    chance, topics = random.Random(seed), [f"{first}/{second}" for first in "abc" for second in "xy"]
    sources = ["a/#", "b/#", "c/#", "+/x", *topics]
    rules = [
        (chance.choice(sources), chance.sample(topics, chance.choice((1, 1, 2))), chance.random() < 0.3)
        for _ in range(chance.randint(2, 5))
    ]
    text = "".join(
        rule(f"r{number}", source, *targets, direct=str(direct).lower())
        for number, (source, targets, direct) in enumerate(rules)
    )
    try:
        most = max(max(deliveries(rules, topic).values()) for topic in [*topics, "a", "b", "c", "z/x"])
        expected = TWICE if most > 1 else []
    except RecursionError:
        expected = LOOP
    reported = found({"emqx.conf": text})
    if any(code.startswith("MOM816") for code in reported):
        assert any(direct for _, _, direct in rules)
        assert LOOP[0] not in reported or expected == LOOP
    else:
        assert (LOOP if LOOP[0] in reported else reported) == expected


@pytest.mark.parametrize(
    ("target", "direct", "expected"), [("up/x", "false", LOOP), ("log/x", "false", []), ("up/x", "true", INCOMPLETE)]
)
def test_a_rule_closes_a_loop_through_an_action(target, direct, expected, found):
    edge = action("cmd/all", source="up/#") + rule("a", "cmd/#", target, direct=direct)
    assert found({"edge/emqx.conf": edge, "hub.conf": HUB}) == expected


def test_direct_dispatch_reaches_the_bridge_of_another_broker(found):
    hub = mosquitto("edge", topic="cmd/# out\ntopic # in 0 cmd/ up/")
    edge = rule("a", "cmd/#", "up/x", direct="true")
    assert found({"edge/emqx.conf": edge, "hub.conf": hub.replace("topic #", "topic x")}) == TWICE
    two = {"hub.conf": HUB + "connection back\naddress edge\ntopic x in 0 cmd/ up/\n"}
    assert found(two) == LOOP


@pytest.mark.parametrize(("tag", "expected"), [("5.8.0", []), ("5.7.2", LOOP + INCOMPLETE)])
def test_direct_dispatch_needs_emqx_5_8(tag, expected, found):
    files = {
        "compose.yaml": f"services:\n  mq: {{image: 'emqx/emqx:{tag}', volumes: ['./a.conf:/opt/emqx/etc/emqx.conf']}}",
        "a.conf": rule("a", "a/#", "b/x", direct="true") + rule("b", "b/#", "a/x", direct="true"),
    }
    assert found(files) == expected


@pytest.mark.parametrize(
    ("client", "target", "expected"), [("", "a/x", LOOP), ("", "b", []), ("clientid = rule,", "a/x", TWICE)]
)
def test_a_nanomq_rule_skips_only_its_own_client_id(client, target, expected, found):
    text = f'rules.repub.rules = [{{server = localhost, {client} topic = "{target}", sql = "SELECT * FROM \'a/#\'"}}]'
    assert found({"nanomq.conf": text}) == expected


def test_an_import_keeps_the_loop_prevention_of_a_rule(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"in/emqx.conf": rule("a", "#", "copy/${topic}") + rule("b", "b/#", "c")})
    write({"topology.yaml": run("import", "in")[1]})
    report = momlint.check("topology.yaml")
    assert (report.findings, report.summary.links) == ([], 4)


def test_fix_leaves_a_loop_of_rules_alone(tmp_path):
    text = rule("a", "a/#", "b/x") + rule("b", "b/#", "a/x")
    write({"emqx.conf": text}, tmp_path)
    assert run("fix", str(tmp_path))[0] == 1
    assert (tmp_path / "emqx.conf").read_text() == text

"""Tests MQTT bridges whose filters and prefixes have unknown values."""

import random
import re
from collections import Counter
from pathlib import Path

import pytest

from momlint.readers.products.mqtt import unknown_topics
from tests.support.budget import seeds
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

DEVICE = 'u/# out 1 "" a/$ID/\ntopic d/# in 1 "" a/$ID/'
ECHO = "try_private false\n"
NO_LOOP = "No message can loop"
MANIFEST = "momlint: 1\nbrokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n"


def checked(topic, *, to="hub", more="", hub="listener 1883\n"):
    write({"edge.conf": mosquitto(to, topic=topic, more=more), "hub.conf": hub})
    return check()


@pytest.mark.parametrize(
    ("topic", "to"),
    [(DEVICE, "hub"), (DEVICE, "iot.example"), ("dev/${ID}/up out\ntopic dev/${ID}/down in", "iot.example")],
)
def test_a_device_id_that_cannot_change_the_verdict_is_ignored(topic, to):
    report = checked(topic, to=to, more=ECHO)
    assert (codes(report), report.summary.links, verdict(report)[:6]) == ([], 2, "Proved")


@pytest.mark.parametrize("topic", ["$FILTER out", "a/$ID/# out", '# out 0 "" $PREFIX', DEVICE.replace("ID", "B", 1)])
@pytest.mark.usefixtures("every_gap")
def test_a_value_that_matters_is_reported_with_loop_freedom(topic):
    report = checked(topic, more=ECHO)
    assert set(codes(report)) == {"MOM816 note"}
    assert report.summary.links
    assert NO_LOOP in verdict(report)


@pytest.mark.parametrize(
    ("topic", "back", "expected"),
    [
        ('# out 0 "" a/$ID/', "a/# out", ["MOM807 error", "MOM816 note"]),
        ("a/$ID/# out", "# out", ["MOM801 error", "MOM816 note"]),
        ('# out 0 "" a/$ID/', "a/7/# out", ["MOM816 note"]),
        ('# out 0 "" a/$ID/', "a/+/a/# out", ["MOM816 warning"]),
        ("a/$ID/# out", "a/$ID/# out", ["MOM816 note"] * 2),
        ("$FILTER out", "# out", ["MOM816 note"]),
    ],
)
def test_a_loop_is_an_error_only_if_it_exists_for_every_value(topic, back, expected):
    report = checked(topic, hub=mosquitto("edge", topic=back))
    assert codes(report) == expected
    assert NO_LOOP not in verdict(report)


@pytest.mark.parametrize(
    ("more", "expected"),
    [("", 0), ("subscriptions: [{at: hub, filter: a/7/u/x}]", 2), ("links: [{from: hub, to: edge}]", 2)],
)
def test_a_manifest_can_make_the_value_matter(more, expected):
    write({"topology.yaml": MANIFEST + more})
    assert codes(checked(DEVICE)).count("MOM816 note") == expected


@pytest.mark.parametrize(("rule", "complete"), [("a/#", True), ("a/7/#", False)])
@pytest.mark.usefixtures("every_gap")
def test_an_acl_can_make_the_value_matter(rule, complete):
    write({"acl": f"topic readwrite {rule}\n"})
    report = checked(DEVICE, hub="listener 1883\nacl_file acl\n")
    assert (report.summary.complete, report.summary.links) == (complete, 2)


def test_two_values_computed_from_one_variable_may_differ():
    topic = "a/{{ id | lower }}/# out\ntopic a/{{ id | upper }}/# in"
    write({"mosquitto.conf.j2": mosquitto("iot.example", topic=topic, more=ECHO)})
    assert codes(check()) == ["MOM816 note"] * 2


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("vernemq.conf", "vmq_bridge.tcp.b = iot.example:1883\nvmq_bridge.tcp.b.topic.1 = u/* out 0 $empty a/${ID}"),
        ("nanomq.conf", 'bridges.mqtt.b { server = "mqtt-tcp://iot.example", forwards = ["a/${ID}/#"] }'),
        (
            "emqx.conf",
            'bridges.mqtt.b { server = "x.example", egress { local.topic = "#", remote.topic = "${ID}/${topic}" } }',
        ),
    ],
)
def test_other_products_accept_a_device_id(name, text):
    write({name: text})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize("topic", ["# out 0 s/ a/$ID/", 'u/* out 0 "" a/$ID/', 'u/# out 0 "" a/$ID/x', "a/$ID/* out"])
def test_fix_never_writes_a_sample(topic):
    checked(topic, to="iot.example")
    run("fix", ".")
    assert "a/$ID/" in Path("edge.conf").read_text()


@pytest.mark.usefixtures("every_gap")
def test_too_many_filters_leave_the_value_open(monkeypatch):
    monkeypatch.setattr(unknown_topics, "MAX_PAIRS", 1)
    assert codes(checked(DEVICE)) == ["MOM816 note"] * 2


def random_broker(rng, name):
    text = "listener 1883\n" + rng.choice(["", "allow_duplicate_messages false\n"])
    for number in range(rng.choice([1, 1, 2] if name == "p" else [0, 0, 1])):
        peer = rng.choice([host for host in ("p", "q", "r", "iot.example") if host != name])
        text += f"connection c{number}\naddress {peer}\n" + rng.choice(["", ECHO, "bridge_protocol_version mqttv50\n"])
        for _ in range(rng.randint(1, 2)):
            pattern = rng.choice(["#", "#", "a/#", "b/#", "a/b", "+/b", "a/$F/#", "a/$F/b", "b/$H"])
            local, remote = rng.choices(['""', "a/", "a/$X/", "$Y/", "b$X/"], [8, 1, 2, 1, 1], k=2)
            text += f"topic {pattern} {rng.choice(['in', 'out', 'both'])} 0 {local} {remote}\n"
    return text


def substituted(rng, text):
    """Fill in values that collide with each other and with the known levels."""
    levels = ["a", "a", "b", "a/b", "b/a", "a/a", "z"]
    choices = {"$X": levels, "$Y": levels, "$F": [*levels, "+"], "$H": [*levels, "+", "#"]}
    values = {name: rng.choice(candidates) for name, candidates in choices.items()}
    return re.sub(r"\$[A-Z]", lambda match: values[match[0]], text)


def faults(report):
    found = {finding.code for finding in report.findings}
    return bool(found & {"MOM801", "MOM807"}), "MOM804" in found


@pytest.mark.slow
def test_each_claim_holds_for_concrete_values():
    claims = Counter()
    for seed in seeds(13):
        rng = random.Random(seed)
        files = {f"{name}.conf": random_broker(rng, name) for name in "pqr"}
        if "$" not in "".join(files.values()):
            continue
        write(files)
        report = check()
        loops, duplicates = faults(report)
        proved, loop_free = verdict(report).startswith("Proved"), NO_LOOP in verdict(report)
        claims.update(proved=proved, loop_free=loop_free, loops=loops, duplicates=duplicates)
        for _ in range(8 if proved or loop_free or loops or duplicates else 0):
            concrete = {name: substituted(rng, text) for name, text in files.items()}
            write(concrete)
            found = faults(check())
            assert not (proved and any(found)), (files, concrete)
            assert not (loop_free and found[0]), (files, concrete)
            assert found[0] or not loops, (files, concrete)
            assert any(found) or not duplicates, (files, concrete)
    assert all(claims.values()), claims


@pytest.mark.parametrize(("second", "expected"), [("one.example", "Incomplete"), ("two.example", "Proved")])
def test_two_bridges_to_an_external_broker_may_duplicate(repository, second, expected):
    write({"mosquitto.conf": mosquitto("one.example", second, topic='a/# out 0 "" sites/${SITE}/')})
    assert verdict(check()).startswith(expected)

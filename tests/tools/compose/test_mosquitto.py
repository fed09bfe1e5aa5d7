"""Tests the bridges and access lists of a Mosquitto design. The expected lines follow `mosquitto.conf(5)`."""

import json
import tempfile
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import momlint
from momlint.findings.verdict import Status
from tests.support.budget import SCALE
from tests.tools.compose.designs import contents, render
from tests.tools.compose.mosquitto_designs import design, grants, lines

CARDS = '{filter: "pos/card/#", deny: true}'
STANDBY = "alternatives: {hub: [spare]}"


@pytest.mark.parametrize(
    ("link", "opener", "expected"),
    [
        ("from: shop, to: hub", "shop", ["topic # out 0"]),
        ("between: [shop, hub], topics: [a/+], durable: true", "shop", ["topic a/+ both 1"]),
        ('from: shop, to: hub, topics: [{filter: "a/b/#", strip: a/, add: x/}]', "shop", ["topic b/# out 0 a/ x/"]),
        ("from: shop, to: hub, topics: [{filter: a/b, to: c}]", "shop", ['topic "" out 0 a/b c']),
        (f"from: hub, to: shop, {STANDBY}, topics: [{{filter: a/+, add: x/}}]", "shop", ['topic a/+ in 0 x/ ""']),
        (f'from: shop, to: hub, topics: [{CARDS}, "pos/#"]', "hub", ["topic pos/# in 0"]),
    ],
)
def test_topic_lines(run, link, opener, expected):
    assert "and checked them" in render(run, design(link)).out
    assert lines(f"{opener}/mosquitto.conf", "topic ") == expected


@pytest.mark.parametrize(
    ("keys", "denied"),
    [
        (f'topics: [{CARDS}, {{filter: "pos/#", add: a/}}]', {"shop": "pos/card/#"}),
        (f'topics: [{CARDS}, "pos/#"], {STANDBY}', {"hub": "pos/card/#", "spare": "pos/card/#"}),
        (
            f'topics: [{CARDS}, {{filter: "pos/#", add: a/}}], {STANDBY}',
            {"hub": "a/pos/card/#", "spare": "a/pos/card/#"},
        ),
    ],
)
def test_the_dialled_brokers_deny_a_topic_under_their_own_name_for_it(run, keys, denied):
    text = design(f"from: shop, to: hub, {keys}", topics='"pos/card/#": {publishers: [shop], never: [hub, spare]}')
    assert render(run, text).code == 0
    written = {path.split("/")[0]: lines(path, "topic deny") for path in contents() if path.endswith("/acl")}
    assert written == {"shop": [], "hub": [], "spare": []} | {name: [f"topic deny {denied[name]}"] for name in denied}
    (setting,) = momlint.check_text(text).verdict.settings
    assert dict.fromkeys(setting.where.at, setting.value) == denied


@pytest.mark.parametrize(
    ("link", "key", "assumption"),
    [
        ('from: shop, to: hub, topics: [{filter: "a/#", to: all}]', "to: all", "connector-merges-topics"),
        (f'between: [shop, hub], topics: [{CARDS}, {{filter: "pos/#", add: pos/card/}}]', "{filter", "bridge-acls"),
        ("from: shop, to: hub, topics: [{filter: +/b, strip: a/}]", "strip", "connector-runs-link"),
        ("from: shop, to: hub, forgets: true", "forgets", "connector-runs-link"),
        ("from: shop, to: hub, alternatives: {hub: [spare], shop: [spare]}", "alternatives", "connector-runs-link"),
    ],
)
def test_a_key_of_another_program_is_assumed_and_refused(run, link, key, assumption):
    text = design(link)
    assert assumption in {assumed.condition for assumed in momlint.check_text(text).verdict.assumptions}
    code, output, _ = render(run, text)
    assert code == 1
    assert f"topology.yaml:5:{text.splitlines()[4].index(key) + 1}\n" in output


@pytest.mark.parametrize(("onward", "code"), [("b/#", 0), ("a/x", 1)])
def test_a_broker_without_transit_is_written_only_if_its_filters_pass_nothing_on(run, onward, code):
    links = 'from: shop, to: hub, topics: ["a/#"]', f'from: hub, to: spare, topics: ["{onward}"]'
    ran = render(run, design(*links, brokers="{shop: , hub: {transit: false}, spare: }"))
    assert ran.code == code
    assert ("would forward `a/x`" in ran.out) == bool(code)


def test_a_link_that_feeds_a_durable_one_keeps_the_qos_but_no_backlog(run):
    text = design(
        f"from: shop, to: hub, {STANDBY}",
        "from: hub, to: office, durable: true",
        "from: spare, to: office, durable: true",
        "id: second, from: shop, to: office, durable: true",
        brokers="[shop, hub, spare, office]",
        topics="t: {publishers: [shop], subscribers: [office], durable: true, duplicates: allow}",
    )
    assert render(run, text).code == 0
    assert lines("shop/mosquitto.conf", "topic ", "cleansession") == ["cleansession true", *["topic # out 1"] * 2]


@pytest.mark.parametrize(("stated", "written"), [(20_000, 20_000), ("unlimited", 0), (2**32 + 100, 0)])
def test_the_sender_and_the_subscribers_broker_have_room_for_the_backlog(run, stated, written):
    text = design(
        f"from: shop, to: hub, durable: true, backlog: {{max_messages: {stated}}}",
        topics="t: {publishers: [shop], subscribers: [hub], durable: true, max_outage: 8h, rate: 30/min}",
    )
    assert render(run, text).code == 0
    assert lines("shop/mosquitto.conf", "max_queued") == [f"max_queued_messages {written}"]
    assert lines("hub/mosquitto.conf", "max_queued") == [f"max_queued_messages {8 * 60 * 30}"]


@pytest.mark.parametrize(
    ("link", "dialled", "user", "expected"),
    [
        ('from: shop, to: hub, topics: [{filter: "a/#", add: x/}]', "hub", "shop-to-hub", ["topic write x/a/#"]),
        ("between: [shop, hub], topics: [a/+]", "hub", "shop-with-hub", ["topic write a/+", "topic read a/+"]),
        (f"from: hub, to: shop, {STANDBY}, topics: [{{filter: a, add: x/}}]", "spare", "hub-to-shop", ["topic read a"]),
        ("id: operator, from: shop, to: hub, topics: [a]", "hub", "link-operator", ["topic write a"]),
    ],
)
def test_the_login_of_a_bridge_has_only_its_own_topics(run, link, dialled, user, expected):
    assert "and checked them" in render(run, design(link)).out
    assert grants(dialled, user) == expected
    assert lines("shop/acl", "user ") == ["user app-shop", "user operator"]
    assert lines("shop/mosquitto.conf", "listener") == ["listener 8883"]


def test_applications_may_use_the_reserved_levels_of_the_design(run):
    render(run, design('from: shop, to: hub, topics: ["$aws/#"]'))
    assert grants("shop", "app-shop") == ["topic readwrite #", "topic readwrite $aws/#", "topic read $SYS/#"]


def test_the_start_waits_for_each_bridge_that_dials_the_project(run):
    links = "from: shop, to: hub", "from: hub, to: cloud"
    render(run, design(*links, brokers="{shop: , hub: , cloud: {external: true, hosts: [mq.example.net]}}"))
    assert contents()["bridges.txt"] == b"shop shop-to-hub\nhub\n"
    assert lines("hub/mosquitto.conf", "address", "bridge_") == ["address mq.example.net:1883"]


def test_an_external_standby_gets_a_certificate(run):
    brokers = "{shop: , hub: , spare: {external: true, hosts: [mq.example.net]}}"
    ran = render(run, design(f"from: shop, to: hub, {STANDBY}", brokers=brokers))
    assert lines("shop/mosquitto.conf", "address") == ["addresses hub:8884 mq.example.net:8883"]
    assert "`secrets/clients/server-spare`" in ran.out
    assert "secrets/clients/server-spare/server-spare.pem" in contents()


@pytest.mark.parametrize(("version", "tag"), [("2.0", "2.0.22"), ("2.0.18", "2.0.18"), ("2.1", "2.1-alpine")])
def test_the_version_selects_the_image(run, version, tag):
    render(run, design("from: shop, to: hub", brokers=f'{{shop: {{version: "{version}"}}, hub: }}'))
    assert lines("compose.yaml", "    image")[0] == f"    image: eclipse-mosquitto:{tag}"


NAMES = st.text("ab.-", min_size=1, max_size=4) | st.text("ab\"' $.*?()[]\\^|%{}é\n\t", min_size=1, max_size=5)


@settings(max_examples=40 * SCALE, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(broker=NAMES, has_host=st.booleans(), level=NAMES, prefix=NAMES)
def test_a_name_is_refused_or_reads_back_unchanged(run, broker, has_host, level, prefix):
    document = {
        "momlint": 1,
        "routing": {"product": "mosquitto"},
        "brokers": {broker: {"hosts": ["shop"]} if has_host else None, "hub": None},
        "links": [{"from": broker, "to": "hub", "topics": [{"filter": f"t/{level}/#", "add": f"{prefix}/"}]}],
        "topics": {f"t/{level}/x": {"publishers": [broker], "subscribers": ["hub"]}},
    }
    document["topics"][f"t/{level}/x"]["arrives_as"] = f"{prefix}/t/{level}/x"
    with tempfile.TemporaryDirectory(dir=".") as folder:
        ran = render(run, json.dumps(document), folder=folder)
        files = contents(folder)
    if ran.code:
        assert (ran.code, files) == (1, {})
        is_proved = momlint.check(Path("topology.yaml")).verdict.status is Status.PROVED
        assert ("cannot be written" in ran.out) == is_proved
        return
    (config,) = (content for content in files.values() if b"\nconnection " in content)
    # Mosquitto splits a line at spaces, and has no escapes.
    settings_lines = [line.split(" ") for line in config.decode().split("\n") if line and not line.startswith("#")]
    assert [words[0] for words in settings_lines].count("connection") == 1
    assert settings_lines[-2:] == [
        ["topic", f"t/{level}/#", "out", "0", '""', f"{prefix}/"],
        ["include_dir", "/mosquitto/overrides"],
    ]
    assert f"\ntopic write {prefix}/t/{level}/#\n" in files["hub/acl"].decode()

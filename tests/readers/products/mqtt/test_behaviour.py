"""Tests the MQTT readers against behaviour that is stated in the brokers' source, and that depends on the version."""

import base64
import json

import pytest

from momlint.readers.products.mqtt import acl, links
from tests.readers.products.memory_files import read_bytes
from tests.support.paths import TESTS
from tests.support.repositories import check, codes, mosquitto, verdict, write

LOOP, TWICE, REFUSED, INCOMPLETE = ["MOM801 error"], ["MOM804 warning"], ["MOM813 error"], ["MOM816 note"]
MAY_LOOP = ["MOM816 warning"]
BRIDGE = mosquitto("hub")


@pytest.fixture
def found(tmp_path):
    def run(files):
        write(files, tmp_path)
        return sorted(set(codes(check(tmp_path))))

    return run


def service(image, path, text):
    return {
        "compose.yaml": f"services:\n  edge:\n    image: {image}\n    volumes: ['./a.conf:{path}']\n"
        "  hub: {image: eclipse-mosquitto}\n",
        "a.conf": text,
    }


@pytest.mark.parametrize(
    ("name", "expected"),
    [("emqx-link-dropped", LOOP), ("mount-point", LOOP), ("no-local", []), ("refusal-missed", REFUSED)],
)
def test_repositories(name, expected):
    report = check(TESTS / "readers" / "inputs" / "repositories" / f"mqtt-{name}")
    assert [code for code in codes(report) if "note" not in code] == expected


@pytest.mark.parametrize("line", ["  # comment", "\t", "topic\ta out", "\ttopic a out", "cleansesion true", "port=1"])
def test_every_mosquitto_release_refuses(line):
    assert [problem.code for problem in read_bytes("mosquitto", f"{BRIDGE}{line}\n".encode(), "a.conf").problems] == [
        "MOM813"
    ]


@pytest.mark.parametrize(
    ("line", "tag", "expected"),
    [
        ('topic "a b/#" out', "2.0.22", REFUSED),
        ('topic "a b/#" out', "2.1", []),
        ("bridge_ciphers_tls1.3 x\nmaximum_qos 1", "latest", []),
        ("bridge_protocol_version mqttv50", "1.6", REFUSED),
        ("store_clean_interval 1", "1.6", []),
        ("store_clean_interval 1", "2", REFUSED),
        ("keepalive_interval 60s", "2.0", []),
        ("keepalive_interval 60s", "2.1", REFUSED),
        ("topic +/a out", "2.0", []),
        ("topic +/a out", "2.1", TWICE),
        ("topic +/a out\nbridge_protocol_version mqttv50", "2.0", TWICE),
        ("topic +/a out t/ r/", "2.0", ["MOM812 warning"]),
        ("plugin /lib/rewrite.so", "2.0", INCOMPLETE),
        ("plugin /lib/go-auth.so", "2.0", []),
    ],
)
def test_mosquitto_versions(line, tag, expected, found):
    assert found(service(f"eclipse-mosquitto:{tag}", "/mosquitto/config/mosquitto.conf", BRIDGE + line)) == expected


def test_without_a_version_a_refusal_by_2_0_is_a_note(tmp_path):
    write({"edge.conf": BRIDGE + 'topic "a b/#" out'}, tmp_path)
    report = check(tmp_path)
    assert codes(report) == ["MOM813 note"]
    assert "Mosquitto 2.0 would refuse this file; no version is given" in report.findings[0].message
    assert verdict(report).startswith("Proved")


def test_without_a_version_overlapping_lines_are_undecided(found):
    assert found({"edge.conf": BRIDGE + "topic +/a out", "hub.conf": mosquitto()}) == INCOMPLETE


def test_a_bridge_to_a_port_without_a_listener(found):
    assert found({"edge.conf": mosquitto("hub:1884"), "hub.conf": mosquitto()}) == ["MOM808 warning"]


@pytest.mark.parametrize(
    ("rules", "expected"),
    [("topic #\ntopic deny t/a/#", []), ("topic t/b", []), ("topic +/a/b", LOOP), ("pattern t/%c", ["MOM816 warning"])],
)
def test_an_acl_can_cut_a_cycle(rules, expected, found):
    assert (
        found({"edge.conf": BRIDGE, "hub.conf": mosquitto("edge", topic="t/a/#", more="acl_file acl"), "acl": rules})
        == expected
    )


def test_the_limits_on_filters_are_reported(tmp_path, monkeypatch):
    monkeypatch.setattr(acl, "MAX_FILTERS", 1)
    monkeypatch.setattr(links, "MAX_FILTERS", 1)
    edge = BRIDGE + "topic +/u\nallow_duplicate_messages true"
    write({"edge.conf": edge, "hub.conf": "listener 1883\nacl_file acl", "acl": "topic t/a"}, tmp_path)
    assert codes(check(tmp_path)) == INCOMPLETE * 2


@pytest.mark.parametrize(("second", "expected"), [("+/u", INCOMPLETE), ("u/+", [])])
@pytest.mark.parametrize("limit", [1, 1_000])
def test_an_overlap_with_an_unknown_version_is_reported_beyond_the_limit(second, expected, limit, found, monkeypatch):
    monkeypatch.setattr(links, "MAX_FILTERS", limit)
    assert found({"edge.conf": f"{BRIDGE}topic {second}", "hub.conf": mosquitto()}) == expected


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("mosquitto", "clientid_prefixes a", INCOMPLETE),
        ("emqx", "mqtt.wildcard_subscription = true\nauthorization.no_match = allow\nexhook.servers = []", []),
        ("emqx", "mqtt.wildcard_subscription = false", INCOMPLETE),
        ("emqx", "authorization.sources = [{type = http}]", INCOMPLETE),
        ("emqx", "schema_validation.validations = [{name = a}]", INCOMPLETE),
        ("emqx", "persistent_session_store.enabled = false", []),
        ("nanomq", "bridge.mqtt.a.address = x\nbridge.mqtt.a.transparent_bridging = true", INCOMPLETE),
        ("emqx", "conectors.mqtt.a.server = b", ["MOM814 note"]),
        ("nanomq", "bridges.mqtt.cache.disk_cache_size = 1", []),
        ("nanomq", 'rules.repub.rules = [{server = "localhost", topic = b, sql = "SELECT * FROM \'a\'"}]', []),
        ("nanomq", "aws.bridge.mqtt.a { bridge_mode = false, host = b }", []),
        ("nanomq", "auth.acl.rules = [{permit = deny}]", INCOMPLETE),
        ("nanomq", 'rules.repub.rules = [{server = "edge:1883", topic = "t/b", sql = "SELECT * FROM \'t/b\'"}]', LOOP),
        ("vernemq", "plugins.vmq_acl = on\nplugins.vmq_webhooks = off\nvmq_acl.acl_file = ./etc/vmq.acl", []),
        ("vernemq", "plugins.vmq_webhooks = on", INCOMPLETE),
        ("vernemq", "plugins.custom = on", INCOMPLETE),
    ],
)
@pytest.mark.usefixtures("every_gap")
def test_the_settings_of_the_remote_broker(name, text, expected, found):
    assert found({"edge.conf": BRIDGE, f"hub/{name}.conf": text}) == expected


@pytest.mark.parametrize(
    ("topic", "ignore", "expected"), [("t/#", "false", TWICE), ("t/#", "true", []), ("#", "true", INCOMPLETE)]
)
@pytest.mark.usefixtures("every_gap")
def test_a_two_way_bridge_to_emqx(topic, ignore, expected, found):
    edge = mosquitto("hub", topic=f"{topic} both")
    assert found({"edge.conf": edge, "hub/emqx.conf": f"mqtt.ignore_loop_deliver = {ignore}"}) == expected


@pytest.mark.parametrize(
    ("pool", "no_local", "direct", "expected"),
    [
        (1, "false", "false", LOOP),
        (1, "true", "false", TWICE),
        (8, "false", "true", TWICE),
        (1, "true", "true", []),
        (8, "true", "false", INCOMPLETE),
    ],
)
def test_emqx_loop_prevention(pool, no_local, direct, expected, found):
    assert found(two_way_connector(f"proto_ver = v5, pool_size = {pool}", no_local, direct)) == expected


def two_way_connector(options, no_local, direct):
    text = f"""
        connectors.mqtt.c {{ server = "hub:1883", {options} }}
        actions.mqtt.a {{ connector = c, parameters.topic = "${{topic}}" }}
        sources.mqtt.s {{ connector = c, parameters {{ topic = "t/#", no_local = {no_local} }} }}
        rule_engine.rules.out {{ sql = "SELECT * FROM 't/#'", actions = ["mqtt:a"] }}
        rule_engine.rules.in {{
          sql = "SELECT * FROM '$bridges/mqtt:s'"
          actions = [{{ function = republish, args {{ topic = "${{topic}}", direct_dispatch = {direct} }} }}]
        }}
    """
    return {"edge/emqx.conf": text, "hub.conf": mosquitto()}


@pytest.mark.parametrize(
    ("options", "direct", "expected"),
    [
        ("pool_size = 1", "false", TWICE),
        ("pool_size = 1", "true", []),
        ("pool_size = 8", "false", MAY_LOOP),
        ("pool_size = 1, proto_ver = v5", "false", LOOP),
    ],
)
def test_emqx_bridge_mode(options, direct, expected, found):
    assert found(two_way_connector(f"bridge_mode = true, {options}", "false", direct)) == expected


@pytest.mark.parametrize(
    ("tag", "option", "hub", "expected"),
    [
        ("0.24.13", "", "eclipse-mosquitto", TWICE),
        ("0.24.6", "", "eclipse-mosquitto", LOOP),
        ("latest", "no_local_v4 = false", "eclipse-mosquitto", LOOP),
        ("latest", "", "emqx/emqx", LOOP),
        ("latest", "", "example/unknown", ["MOM815 note", *MAY_LOOP]),
    ],
)
def test_nanomq_no_local_v4(tag, option, hub, expected, found):
    topics = "[{ local_topic = t, remote_topic = t }]"
    text = f'bridges.mqtt.b {{ server = "hub:1883", forwards = {topics}, subscription = {topics}\n{option} }}'
    files = service(f"emqx/nanomq:{tag}", "/etc/nanomq.conf", text)
    files["compose.yaml"] = files["compose.yaml"].replace("eclipse-mosquitto", hub)
    assert found(files) == expected


@pytest.mark.parametrize(("tag", "expected"), [("4.4.19", REFUSED), ("5.8", []), ("6.0.0", REFUSED)])
def test_only_emqx_5_has_the_bridges_block(tag, expected, found):
    text = 'bridges.mqtt.b { server = "hub:1883", egress { local.topic = a, remote.topic = b } }'
    assert found(service(f"emqx/emqx:{tag}", "/opt/emqx/etc/emqx.conf", text)) == expected


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["client_id = auto", "topic.1 = a/* out 0 here there # comment"], []),
        (["topic.1 = a/* out", "topic.2 = a/b out"], TWICE),
        (["topic.1 = a/* both"], TWICE),
        (["topic.1 = a/* both", "try_private = off"], LOOP),
    ],
)
def test_vernemq_bridges(lines, expected, found):
    text = "vmq_bridge.tcp.b = hub:1883\n" + "".join(f"vmq_bridge.tcp.b.{line}\n" for line in lines)
    files = {"east/vernemq.conf": text, "west/vernemq.conf": text.replace("a/", "z/"), "hub.conf": mosquitto()}
    assert found(files) == expected


EDGE = "<hivemq><mqtt-bridges><mqtt-bridge><id>a</id></mqtt-bridge></mqtt-bridges></hivemq>"
CONF = "/opt/hivemq/conf/config.xml"
COMPOSE = "services:\n  m: {image: eclipse-mosquitto}\n  h:\n    image: hivemq/hivemq-edge\n"
STORE = "apiVersion: v1\nkind: {}\nmetadata:\n  name: c\ndata:\n  config.xml: {}\n"
POD = (
    "---\napiVersion: v1\nkind: Pod\nmetadata: {name: h}\nspec:\n  volumes: [{name: c, configMap: {name: c}}]\n"
    "  containers: [{name: h, image: hivemq/hivemq-edge, volumeMounts: [{name: c, mountPath: /opt/hivemq/conf}]}]\n"
)
HIVEMQ = {
    "edge": {"config.xml": EDGE},
    "extension": {"bridge-configuration.xml": "<hivemq-bridge-extension><bridges/></hivemq-bridge-extension>"},
    "mount": {"config.xml": EDGE, "compose.yaml": f"{COMPOSE}    volumes: ['./config.xml:{CONF}']"},
    "inline": {
        "compose.yaml": f"{COMPOSE}    configs: [{{source: c, target: {CONF}}}]\nconfigs:\n  c:\n    content: {EDGE}"
    },
    "build": {
        "compose.yaml": f"{COMPOSE}    build: .",
        "Dockerfile": f"FROM hivemq/hivemq-edge\nCOPY <<E {CONF}\n{EDGE}\nE\n",
    },
    "configmap": {"a.yaml": STORE.format("ConfigMap", EDGE) + POD},
    "secret": {"a.yaml": STORE.format("Secret", base64.b64encode(EDGE.encode()).decode())},
    "kustomize": {
        "config.xml": EDGE,
        "a.yaml": POD,
        "kustomization.yaml": "resources: [a.yaml]\nconfigMapGenerator: [{name: c, files: [config.xml]}]",
    },
    "values": {"values.yaml": "config: |\n  <mqtt-bridges><mqtt-bridge></mqtt-bridge></mqtt-bridges>"},
    "platform": {"values.yaml": "extensions:\n  - name: hivemq-bridge-extension\n    enabled: true"},
    "ansible": {
        "templates/config.xml.j2": EDGE,
        "site.yml": f"- hosts: all\n  tasks:\n    - template: {{src: config.xml.j2, dest: {CONF}}}",
    },
    "script": {"start.sh": f"#!/bin/sh\ncat > {CONF} <<E\n{EDGE}\nE\n"},
    "api": {"start.sh": "#!/bin/sh\ncurl -d @a.json http://edge:8080/api/v1/management/bridges\n"},
    "terraform": {"main.tf": f'resource "local_file" "c" {{\n  content = {json.dumps(EDGE)}\n}}\n'},
}


@pytest.mark.parametrize("packaging", HIVEMQ)
def test_hivemq_bridges_are_reported(packaging, tmp_path):
    write(HIVEMQ[packaging], tmp_path)
    assert {finding.code for finding in check(tmp_path).findings if "HiveMQ" in finding.message} == {"MOM816"}

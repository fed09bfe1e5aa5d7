"""Tests what MQTT brokers and NATS let applications do. ``tests/brokers/`` has the real brokers."""

import json

import pytest

from momlint.findings.verdict import Condition, Standing
from tests.readers.products.compose_clients import check_compose
from tests.support.repositories import run, write

MOSQUITTO = {"image": "eclipse-mosquitto:2.0", "volumes": ["./config:/mosquitto/config"]}
NATS = {"image": "nats:2.10", "command": "-c /etc/nats.conf", "volumes": ["./nats.conf:/etc/nats.conf"]}
HASH = (
    "$7$101$b7qAGxf11E7lxSaL$og7a7MaSwU5TzH/Xsbw/ZEnC7XqTPOcs3XOpOH9WqPhySG92F5RQgW1Kvz46Au8eV3h12SHlSoMOT9xjDNsulA=="
)
ACL = "acl_file /mosquitto/config/acl\n"
PASSWORDS = "password_file /mosquitto/config/passwd\n"
OPEN = "allow_anonymous true\n"
ANN = {"MQTT_URL": "mqtt://broker:1883", "MQTT_USERNAME": "ann"}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def mosquitto(tmp_path):
    def checked(variables, acl="", settings=PASSWORDS + ACL, users=("ann", "bob"), topology=""):
        passwords = "".join(f"{user}:{HASH}\n" for user in users)
        write({"mosquitto.conf": f"listener 1883\n{settings}", "acl": acl, "passwd": passwords}, "config")
        return check_compose(tmp_path, MOSQUITTO, {"app": variables}, topology)

    return checked


@pytest.fixture
def nats(tmp_path):
    def checked(permissions, variables, more="", topology=""):
        users = [{"user": "ann", "password": "k3-Vw9q", "permissions": permissions}, {"user": "bob", "password": "z8"}]
        write({"nats.conf": f"authorization: {json.dumps({'users': users}, indent=1)}\n{more}\n"})
        variables = {"NATS_URL": "nats://broker:4222", "NATS_USERNAME": "ann", **variables}
        return check_compose(tmp_path, NATS, {"app": variables}, topology)

    return checked


def rights(checked):
    (name,) = (name for name in checked.hops["app"].names if name.kind == "topic")
    assert checked.count("MOM830", "app") == (name.standing is Standing.BROKEN)
    return name.may_read, name.may_write


def standing(checked, condition):
    return next(own.standing for own in checked.hops["app"].conditions if own.condition is condition)


@pytest.mark.parametrize(
    ("lines", "topic", "expected"),
    [
        ("topic read a/#", "b/c", (False, False)),
        ("topic read a/#", "a/c", (True, False)),
        ("topic read a/#", "$$share/workers/a/+", (True, False)),
        ("topic read a/b", "a/#", (None, False)),
        ("topic a/#\ntopic deny a/b", "a/b", (False, False)),
        ("pattern write %u/+", "ann/b", (False, True)),
        ("pattern write a/%c", "a/b", (False, None)),
        ("topic #", "$$SYS/#", (False, False)),
        # The application may append levels, fill in a wildcard, or expand a template.
        ("topic write a/+/c", "a", (False, None)),
        ("topic write a/+/c", "a/+/c", (False, None)),
        ("topic write a/b", "a/{id}", (None, None)),
    ],
)
def test_mosquitto_acl(mosquitto, lines, topic, expected):
    assert rights(mosquitto(ANN | {"MQTT_TOPIC": topic}, f"user ann\n{lines}\n")) == expected


def test_missing_right_points_at_the_acl(mosquitto):
    checked = mosquitto(ANN | {"MQTT_TOPIC": "sensor/t"}, "# Rights\nuser ann\ntopic write sensors/#\n")
    (finding,) = checked.findings
    assert "may not use the topic `sensor/t` at `broker` as the user `ann`" in finding.message
    assert [(other.file, other.span.start.line) for other in finding.related] == [("config/acl", 3)]
    assert (checked.hops["app"].readable, checked.hops["app"].writable) == ((), (("sensors/#", False),))


@pytest.mark.parametrize(
    ("acl", "settings", "users", "expected"),
    [
        ("user ann\ntopic b\n", PASSWORDS + ACL, ["ann", "bob"], None),
        ("user ann\ntopic b\n", PASSWORDS + ACL, ["ann"], False),
        ("user ann\ntopic b\n", OPEN + ACL, [], None),
        ("pattern %u\n", OPEN + ACL, [], None),
        ("topic b\n", OPEN + ACL, [], False),
        ("topic a\n", OPEN + ACL, [], None),
        ("pattern a\n", OPEN + ACL, [], True),
        ("", PASSWORDS, ["ann", "bob"], True),
    ],
)
def test_missing_user_is_not_certainly_anonymous(mosquitto, acl, settings, users, expected):
    checked = mosquitto({"MQTT_HOST": "broker", "MQTT_TOPIC": "a"}, acl, settings, users)
    assert rights(checked) == (expected, expected)
    assert not checked.count("MOM808", "app")


def test_unlisted_user_gets_one_finding_in_a_clients_words(mosquitto):
    (finding,) = mosquitto({"MQTT_HOST": "broker", "MQTT_USERNAME": "anne", "MQTT_TOPIC": "a"}).findings
    assert finding.message == "the client `app` cannot connect: `broker` does not list its user"
    assert "link" not in finding.help


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"MQTT_URL": "mqtt://broker:9001"}, Standing.BROKEN),
        ({"MQTT_HOST": "broker", "MQTT_PORT": "9001"}, Standing.ASSUMED),
        ({"MQTT_HOST": "broker", "MQTT_PORT": "1884"}, Standing.BROKEN),
        ({"MQTT_URL": "mqtts://broker:1883"}, Standing.BROKEN),
        ({"MQTT_URL": "mqtt://broker"}, Standing.MET),
    ],
)
def test_only_a_url_shows_the_transport(mosquitto, variables, expected):
    checked = mosquitto(variables, settings=f"{OPEN}listener 9001\nprotocol websockets\n")
    assert standing(checked, Condition.CONNECT) is expected
    assert all("link" not in f"{finding.message} {finding.help}" for finding in checked.findings)


def test_plugin_makes_rights_unknown(mosquitto):
    checked = mosquitto(ANN | {"MQTT_TOPIC": "a"}, settings=f"{ACL}plugin /usr/lib/mosquitto_dynamic_security.so\n")
    assert (rights(checked), checked.hops["app"].node) == ((None, None), "broker")


def test_user_without_a_password_may_be_a_token(mosquitto):
    token = "Zq81-Tk55x"
    variables = {"MQTT_URL": "mqtt://broker", "MQTT_TOPIC": "c", "MQTT_USERNAME": token}
    checked = mosquitto(variables, f"user {token}\ntopic b\npattern a/%u\n", OPEN + ACL)
    assert rights(checked) == (False, False)
    assert token not in repr(checked)


@pytest.mark.slow
def test_filters_are_in_the_syntax_of_the_topology(mosquitto, nats, tmp_path):
    hop = mosquitto(ANN, "user ann\ntopic a/#\ntopic read b.c\n", topology="routing: {syntax: nats}").hops["app"]
    assert (hop.readable, hop.writable) == (None, (("a.>", False), ("a", False)))
    (tmp_path / "config" / "mosquitto.conf").unlink()
    hop = nats({"publish": "a.>"}, {}, topology="routing: {syntax: mqtt}").hops["app"]
    assert (hop.readable, hop.writable) == ((("#", False),), (("a/+/#", False),))


@pytest.mark.parametrize(
    ("subscribe", "subject", "group", "expected"),
    [
        ("a.*", "b.c", "", False),
        ("a.b", "a.*", "", False),
        ({"allow": "a.>", "deny": "a.b"}, "a.*", "", None),
        ("a.* v1", "a.b", "v1", True),
        ("a.* v1", "a.b", "v2", False),
        ("a.* v1", "a.b", "", None),
        (["a.*", "a.* v1"], "a.b", "v2", None),
        ([f"s.{number}" for number in range(300)], "s.299", "", True),
    ],
)
def test_nats_subscriptions(nats, subscribe, subject, group, expected):
    variables = {"NATS_TOPIC": subject} | ({"NATS_QUEUE": group} if group else {})
    assert rights(nats({"subscribe": subscribe, "publish": "z"}, variables)) == (expected, False)


@pytest.mark.parametrize(("publish", "expected"), [("$JS.API.>", None), ("$JS.API.INFO", False)])
def test_jetstream_consumer_needs_no_right_on_the_subject(nats, publish, expected):
    checked = nats({"subscribe": "_INBOX.>", "publish": publish}, {"NATS_TOPIC": "a"}, "jetstream {}")
    assert rights(checked) == (expected, False)
    assert (checked.hops["app"].readable is None) == (expected is None)


def test_mapped_subject_is_unknown(nats):
    checked = nats({"subscribe": "z", "publish": "b.>"}, {"NATS_TOPIC": "a.c"}, 'mappings {"a.>": "b.>"}')
    assert (rights(checked), checked.hops["app"].writable) == ((False, None), None)


@pytest.mark.parametrize(
    "config",
    [
        "authorization {users: [{user: ann, password: k3, permissions: {publish: z, subscribe: z}}]\n"
        "auth_callout {issuer: AB, auth_users: [auth]}}",
        "operator: /etc/operator.jwt\nresolver: MEMORY",
    ],
)
def test_other_authorities_make_rights_unknown(tmp_path, config):
    write({"nats.conf": f"port: 4222\n{config}\n"})
    checked = check_compose(tmp_path, NATS, {"app": {"NATS_URL": "nats://ann:k4@broker", "NATS_TOPIC": "a"}})
    assert (rights(checked), checked.findings) == ((None, None), [])


def test_nats_findings_show_no_secret(tmp_path):
    permissions = "permissions: {publish: z, subscribe: z}"
    users = f"{{user: ann, password: k3-Vw9q, {permissions}}}\n{{user: Zq81-Tk55x, {permissions}}}"
    write({"nats.conf": f"port: 4222\nauthorization {{users: [\n{users}\n]}}\n"})
    logins = {"app": "ann:k3-Vw9q", "other": "Zq81-Tk55x", "stranger": "Yp70-Sj44w"}
    clients = {name: {"NATS_URL": f"nats://{login}@broker", "NATS_TOPIC": "a"} for name, login in logins.items()}
    checked = check_compose(tmp_path, NATS, clients)
    assert checked.count("MOM830", "app") == checked.count("MOM808", "stranger") == 1
    output = repr(checked) + run("check")[1]
    assert not [secret for secret in ("k3-Vw9q", "Zq81-Tk55x", "Yp70-Sj44w") if secret in output]


@pytest.mark.parametrize(
    "image", ["emqx/emqx:5.8", "vernemq/vernemq", "apache/activemq-artemis", "apache/activemq-classic"]
)
def test_other_brokers_stay_silent(tmp_path, image):
    clients = {"app": ANN | {"MQTT_TOPIC": "a"}, "queue": {"AMQP_URL": "amqp://ann:k3-Vw9q@broker:5672"}}
    clients = clients if "activemq" in image else {"app": clients["app"]}
    checked = check_compose(tmp_path, {"image": image}, clients)
    assert not checked.findings
    assert all(name.standing is Standing.ASSUMED for hop in checked.hops.values() for name in hop.names)


def test_activemq_refuses_an_unlisted_user_and_another_protocol(tmp_path):
    connectors = '<transportConnector uri="amqp://0.0.0.0:5672"/><transportConnector uri="mqtt://0.0.0.0:1883"/>'
    users = '<users><authenticationUser username="bob" password="z8-Lp2r" groups="users"/></users>'
    plugins = f"<plugins><simpleAuthenticationPlugin>{users}</simpleAuthenticationPlugin></plugins>"
    body = f"{plugins}<transportConnectors>{connectors}</transportConnectors>"
    write({"activemq.xml": f'<beans><broker xmlns="http://activemq.apache.org/schema/core">{body}</broker></beans>'})
    broker = {"image": "apache/activemq-classic", "volumes": ["./activemq.xml:/opt/apache-activemq/conf/activemq.xml"]}
    urls = {"amqp": "amqp://ann:k3-Vw9q@broker", "mqtt": "mqtt://ann:k3-Vw9q@broker", "lost": "amqp://broker:1883"}
    urls["known"] = "mqtt://bob:z8-Lp2r@broker"
    checked = check_compose(tmp_path, broker, {name: {"BROKER_URL": url} for name, url in urls.items()})
    broken = {
        name: [entry.condition for entry in hop.conditions if entry.standing is Standing.BROKEN]
        for name, hop in checked.hops.items()
    }
    assert broken == {"amqp": [Condition.LOGIN], "mqtt": [Condition.LOGIN], "lost": [Condition.CONNECT], "known": []}
    assert all("link" not in f"{finding.message} {finding.help}" for finding in checked.findings)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("written", "read", "meant"),
    [
        ("rides/ended", "rides.ended", ""),
        ("rides.ended", "rides/ended", ""),
        ("rides/ended", "rides.endde", "rides.ended"),
        ("rides.ended", "rides/endde", "rides/ended"),
    ],
)
def test_a_near_miss_between_mqtt_and_nats_uses_the_readers_separator(written, read, meant, tmp_path):
    def variables(key, name):
        if "/" in name:
            return {"MQTT_URL": "mqtt://broker:1883", f"MQTT_{key}": name}
        return {"NATS_URL": "nats://broker:4222", f"NATS_{key}": name}

    write({"nats.conf": "server_name: a\njetstream {}\nmqtt { port: 1883 }\n"})
    clients = {"writer": variables("PUBLISH_TOPIC", written), "reader": variables("SUBSCRIBE_TOPIC", read)}
    checked = check_compose(tmp_path, NATS, clients)
    assert [name.near_miss for name in checked.hops["reader"].names] == [meant]
    assert checked.count("MOM808", "reader") == bool(meant)
    assert all(f"use `{meant}` here" in finding.help for finding in checked.findings if finding.code == "MOM808")

"""Tests the hop facts of the MQTT products. tests/brokers compares those of Mosquitto with the real broker."""

import base64
import hashlib
import json

import pytest

from momlint.readers.products.mqtt.password_file import read_users
from tests.readers.checks.hops.chains import standings
from tests.support.repositories import check, codes, run, write

CONFIG = "/mosquitto/config/mosquitto.conf"
IMAGE = "eclipse-mosquitto:2.0.18"
BRIDGE = "connection up\naddress hub:1883\ntopic a out\n"
LOGIN = BRIDGE + "remote_username pump7\nremote_password made-up-1\n"
OPEN = "listener 1883\nallow_anonymous true\n"
CLOSED = "listener 1883\npassword_file /mosquitto/config/passwd\n"


def entry(user, password):
    salt = b"twelve bytes"
    digest = hashlib.sha512(password.encode() + salt).digest()
    return f"{user}:$6${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}\n"


def compose(**services):
    write({"compose.yaml": json.dumps({"services": services}, indent=1)})


def mosquitto(name, config, **more):
    write({f"{name}/mosquitto.conf": config})
    return {"image": IMAGE, "volumes": [f"./{name}:/mosquitto/config"], **more}


def mounted(image, path, config, **more):
    write({"mounted.conf": config})
    return {"image": image, "volumes": [f"./mounted.conf:{path}"], **more}


@pytest.mark.parametrize(
    ("passwords", "hub", "expected"),
    [
        (entry("pump7", "made-up-1"), {}, "met"),
        (entry("pump7", "made-up-1").replace("\n", "\r\n"), {}, "met"),
        (entry("pump7", "made-up-2"), {}, "broken"),
        (entry("pump8", "made-up-1"), {}, "broken"),
        ("pump7:made-up-2\n", {}, "broken"),
        ("pump7:made-up-1\n", {}, "assumed"),
        ("pump7:CHANGEME\n", {}, "assumed"),
        ("", {}, "assumed"),
        (None, {}, "assumed"),
        (entry("pump8", "made-up-1"), {"post_start": [{"command": "add-users"}]}, "assumed"),
        (
            entry("pump8", "made-up-1"),
            {"command": f"sh -c 'mosquitto_passwd -b /mosquitto/config/passwd a b; mosquitto -c {CONFIG}'"},
            "assumed",
        ),
    ],
)
def test_password_file(passwords, hub, expected):
    write({} if passwords is None else {"hub/passwd": passwords})
    compose(edge=mosquitto("edge", LOGIN), hub=mosquitto("hub", CLOSED, **hub))
    assert standings("edge", "hub")["login"] == expected


@pytest.mark.parametrize(
    ("bridge", "listener", "condition", "expected"),
    [
        (BRIDGE, CLOSED, "login", "broken"),
        (LOGIN, "listener 1883\nplugin /usr/lib/mosquitto_dynamic_security.so\n", "login", "assumed"),
        (BRIDGE, "per_listener_settings true\n" + OPEN + "listener 1884\n", "login", "met"),
        (BRIDGE, "per_listener_settings true\nlistener 1884\nallow_anonymous true\nlistener 1883\n", "login", "broken"),
        (BRIDGE, OPEN, "connect", "met"),
        (BRIDGE, OPEN + "socket_domain ipv6\n", "connect", "assumed"),
        (BRIDGE, OPEN + f"certfile {CONFIG}\nkeyfile {CONFIG}\n", "start", "assumed"),
        (BRIDGE, OPEN + f"acl_file {CONFIG}\n", "start", "broken"),
        (BRIDGE, OPEN + "protocol websockets\n", "connect", "broken"),
        (BRIDGE, OPEN + "max_keepalive 30\n", "connect", "broken"),
        (BRIDGE + "keepalive_interval 20\n", OPEN + "max_keepalive 30\n", "connect", "assumed"),
        ("max_packet_size 900\n" + BRIDGE + "bridge_max_packet_size 99\n", OPEN, "accept", "met"),
        (
            "max_packet_size 900\n" + BRIDGE + "bridge_max_packet_size 99\n",
            OPEN + "message_size_limit 800\n",
            "accept",
            "broken",
        ),
    ],
)
def test_mosquitto_settings(bridge, listener, condition, expected):
    compose(edge=mosquitto("edge", bridge), hub=mosquitto("hub", listener))
    assert standings("edge", "hub")[condition] == expected


@pytest.mark.parametrize(
    ("hub", "expected"),
    [
        ({"image": IMAGE}, "broken"),
        ({"image": IMAGE, "command": "mosquitto -c /mosquitto-no-auth.conf"}, "met"),
        ({"image": "eclipse-mosquitto:1.6"}, "met"),
        ({"image": "eclipse-mosquitto:2.1"}, "met"),
        ({"image": "example/eclipse-mosquitto:2.0.18"}, "assumed"),
    ],
)
def test_configuration_of_the_image(hub, expected):
    compose(edge=mosquitto("edge", BRIDGE), hub=hub)
    assert standings("edge", "hub")["connect"] == expected


@pytest.mark.parametrize(
    ("image", "path", "config", "more", "is_reported"),
    [
        (IMAGE, "/etc/mosquitto/mosquitto.conf", OPEN, {}, True),
        (IMAGE, CONFIG, OPEN, {"command": "mosquitto -v"}, True),
        (IMAGE, CONFIG, OPEN, {"command": "mosquitto -c /srv/mosquitto.conf"}, True),
        (IMAGE, "/srv/hub.conf", OPEN, {"command": "mosquitto -c /mosquitto-no-auth.conf"}, False),
        ("example/mosquitto", "/etc/mosquitto/mosquitto.conf", OPEN, {}, False),
        ("nats:2", "/srv/nats-server.conf", "port: 4222\n", {"command": "-js"}, True),
        ("emqx/nanomq", "/srv/nanomq.conf", "listeners.tcp.bind = 1883\n", {}, True),
    ],
)
def test_mounted_file_that_is_never_loaded(image, path, config, more, is_reported):
    compose(hub=mounted(image, path, config, **more))
    report = check()
    if is_reported:
        assert [(finding.code, finding.file) for finding in report.findings] == [("MOM835", "compose.yaml")]
        assert report.summary.brokers == 1
    else:
        assert {"MOM835 error", "MOM835 warning"}.isdisjoint(codes(report))


@pytest.mark.parametrize(
    ("path", "more", "expected"),
    [
        ("/srv/passwd", {}, ["MOM835 error"]),
        ("/mosquitto/config/passwd", {}, []),
        ("/vault/secrets/passwd", {}, []),
        ("/srv/passwd", {"image": "example/mosquitto"}, []),
        ("/srv/passwd", {"command": f"sh -c 'mosquitto_passwd -cb /srv/passwd a b; mosquitto -c {CONFIG}'"}, []),
    ],
)
def test_needed_file(path, more, expected):
    compose(hub=mosquitto("hub", f"listener 1883\npassword_file {path}\n", **more))
    assert [code for code in codes(check()) if code.startswith("MOM835")] == expected


def test_files_do_not_prove_that_a_custom_image_starts():
    write({"hub/passwd": entry("pump7", "made-up-1")})
    compose(edge=mosquitto("edge", LOGIN), hub=mosquitto("hub", CLOSED, image="example/mosquitto"))
    assert standings("edge", "hub")["start"] == "assumed"


EMQX = "emqx/emqx:5.8", "/opt/emqx/etc/emqx.conf"
NANOMQ = "emqx/nanomq", "/etc/nanomq.conf"
VERNEMQ = "vernemq/vernemq", "/etc/vernemq/vernemq.conf.local"
DATABASE = "authentication = [{mechanism = password_based, backend = built_in_database}]\n"
NANOMQ_USERS = 'auth {{ allow_anonymous = false, password {{ pump7 = "{}" }} }}\n'


@pytest.mark.parametrize(
    ("product", "config", "bridge", "condition", "expected"),
    [
        (EMQX, "node.cookie = a\n", BRIDGE, "login", "met"),
        (EMQX, DATABASE, BRIDGE, "login", "broken"),
        (EMQX, DATABASE, LOGIN, "login", "assumed"),
        (EMQX, 'listeners.tcp.default.bind = "127.0.0.1:1883"\n', BRIDGE, "connect", "broken"),
        (EMQX, "node.cookie = a\n", BRIDGE.replace("1883", "8883"), "connect", "broken"),
        (NANOMQ, 'listeners.tcp.bind = "0.0.0.0:1883"\n', BRIDGE, "connect", "met"),
        (NANOMQ, "listeners.tcp.bind = 1883\n" + NANOMQ_USERS.format("made-up-1"), LOGIN, "login", "met"),
        (NANOMQ, "listeners.tcp.bind = 1883\n" + NANOMQ_USERS.format("made-up-2"), LOGIN, "login", "broken"),
        (VERNEMQ, "listener.tcp.default = 127.0.0.1:1883\n", BRIDGE, "connect", "broken"),
        (VERNEMQ, "listener.tcp.default = 0.0.0.0:1883\n", BRIDGE, "login", "broken"),
        (VERNEMQ, "listener.tcp.default = 0.0.0.0:1883\nplugins.vmq_webhooks = on\n", BRIDGE, "login", "assumed"),
        (VERNEMQ, "listener.tcp.default = 0.0.0.0:1883\nallow_anonymous = on\n", LOGIN, "login", "met"),
    ],
)
def test_listeners_of_other_brokers(product, config, bridge, condition, expected):
    compose(edge=mosquitto("edge", bridge), hub=mounted(*product, config))
    assert standings("edge", "hub")[condition] == expected


@pytest.mark.parametrize(("password", "expected"), [("made-up-1", "met"), ("made-up-2", "broken")])
def test_vernemq_users_from_variables(password, expected):
    hub = {"image": VERNEMQ[0], "environment": {"DOCKER_VERNEMQ_USER_PUMP7": password}}
    compose(edge=mosquitto("edge", LOGIN), hub=hub)
    assert standings("edge", "hub")["login"] == expected


EMQX_BRIDGE = 'bridges.mqtt.up {{ server = "hub:1883", egress {{ local.topic = a, remote.topic = a }}\n{} }}\n'
NANOMQ_BRIDGE = 'bridges.mqtt.up {{ server = "{}://hub:1883", forwards = ["a"]\nusername = pump8 }}\n'
VERNEMQ_BRIDGE = "vmq_bridge.tcp.up = hub:1883\nvmq_bridge.tcp.up.topic.1 = a out\n"


@pytest.mark.parametrize(
    ("product", "config", "condition", "expected"),
    [
        (EMQX, EMQX_BRIDGE.format("username = pump7\npassword = made-up-1"), "login", "met"),
        (EMQX, EMQX_BRIDGE.format('username = pump7\npassword = "file:///run/secret"'), "login", "assumed"),
        (EMQX, EMQX_BRIDGE.format(""), "login", "broken"),
        (EMQX, EMQX_BRIDGE.format("ssl.enable = true"), "connect", "broken"),
        (NANOMQ, NANOMQ_BRIDGE.format("mqtt-tcp"), "login", "broken"),
        (NANOMQ, NANOMQ_BRIDGE.format("tls+mqtt-tcp"), "connect", "broken"),
        (VERNEMQ, VERNEMQ_BRIDGE, "start", "broken"),
        (VERNEMQ, VERNEMQ_BRIDGE + "plugins.vmq_bridge = on\n", "start", "met"),
    ],
)
def test_bridges_of_other_brokers(product, config, condition, expected):
    write({"hub/passwd": entry("pump7", "made-up-1")})
    compose(edge=mounted(*product, config), hub=mosquitto("hub", CLOSED))
    assert standings("edge", "hub")[condition] == expected


@pytest.mark.parametrize("bridge", [LOGIN, BRIDGE + "remote_password made-up-1\n"])
@pytest.mark.parametrize("command", [["check"], ["check", "--format", "json"], ["inspect", "--format", "json"]])
def test_no_output_has_a_login(bridge, command):
    stored = entry("pump7", "made-up-2")
    write({"hub/passwd": stored})
    compose(edge=mosquitto("edge", bridge), hub=mosquitto("hub", CLOSED))
    output = repr(run(*command))
    assert "hub" in output
    assert not any(secret in output for secret in ("pump7", "made-up", stored[30:50]))


@pytest.mark.parametrize(
    "data", [b"\xff\xfe", b"\xef\xbb\xbfuser:secret\n", b"{{ users }}\n", b"${USER}:secret\n", b"user secret\n", b"#\n"]
)
def test_password_file_that_shows_no_users(data):
    assert read_users(data) is None


@pytest.mark.parametrize(
    ("config", "expected"),
    [
        (OPEN + "persistence true\npersistence_location /mosquitto/data/\nmax_queued_messages 500\n", "met"),
        (OPEN + "log_dest file /mosquitto/log/mosquitto.log\nlistener 9001\nprotocol websockets\n", "met"),
        (OPEN + "max_connections 10\n", "met"),
        (OPEN + "memory_limit 100\n", "assumed"),
        (OPEN + "pid_file /absent/pid\n", "assumed"),
        (OPEN + "user nobody7\n", "assumed"),
        (OPEN + "password_file /mosquitto/config\n", "assumed"),
        ("bind_address 127.0.0.1\n" + OPEN, "assumed"),
    ],
)
def test_only_validated_settings_meet_the_start(config, expected):
    compose(hub=mosquitto("hub", OPEN), edge=mosquitto("edge", config + BRIDGE))
    assert standings("edge", "hub")["start"] == expected


@pytest.mark.parametrize(
    ("config", "is_refused"),
    [
        ("max_connections 10\n" + OPEN, True),
        ("max_connections -1\n" + OPEN, False),
        ("max_connections 10\nlistener 1884\n", False),
        ("max_connections 10\nport 1884\n" + OPEN, False),
        (OPEN + "auth_plugin_deny_special_chars true\n", True),
    ],
)
def test_a_misplaced_option_stops_the_broker(config, is_refused):
    compose(hub=mosquitto("hub", config))
    assert ("MOM813 error" in codes(check())) == is_refused

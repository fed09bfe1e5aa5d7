"""Tests RSMB and NanoMQ bridges to Mosquitto. The expected results follow the brokers' source."""

import pytest

from tests.support.repositories import check, codes, mosquitto, write

pytestmark = pytest.mark.usefixtures("repository")

GATEWAY = "listener 1885 INADDR_ANY mqtts\n\tipv6 true\nlistener 1886\nconnection up\n\taddress hub:1883 # main\n"


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("topic a/+/c both\ntopic a/b/+ out", []),
        ("topic a/# both\ntry_private false", ["MOM804 warning"]),
        ("topic t/# out", ["MOM801 error"]),
        ('topic t/# out "" site/', []),
        ("topic a out\ntopic b out 1", ["MOM812 warning"]),
        ('topic t/# out\ntopic t/a out "" site/', ["MOM816 note"]),
        ("topic t/# out\nprotocol mqtts", ["MOM816 note"]),
        ("topic a out\nlistener 1887\nmount_point m/", ["MOM816 note"]),
    ],
)
def test_rsmb_bridges(lines, expected):
    write({"gateway.conf": GATEWAY + lines, "hub.conf": mosquitto("gateway:1886")})
    assert codes(check()) == expected


@pytest.mark.parametrize(("topic", "expected"), [("up/#", ["MOM804 warning"]), ("down/#", [])])
def test_nanomq_returns_received_messages_despite_no_local(topic, expected):
    bridge = f'server = "mqtt-tcp://hub", proto_ver = 5, forwards = ["up/#"], subscription = [{{topic = "{topic}"}}]'
    write({"nanomq.conf": f"bridges.mqtt.b {{ {bridge} }}", "hub.conf": mosquitto()})
    assert codes(check()) == expected


@pytest.mark.parametrize(("mode", "expected"), [("true", ["MOM801 error"]), ("false", [])])
def test_an_early_nanomq_bridge_has_no_name(mode, expected):
    lines = "address=mqtt-tcp://hub:1883", f"bridge_mode={mode}", "forwards=t/#"
    write({"edge/nanomq.conf": "".join(f"bridge.mqtt.{line}\n" for line in lines), "hub.conf": mosquitto("edge")})
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("source", "target", "prefix", "expected"),
    [
        ("t/#", "#", "t/", ["MOM801 error"]),
        ("t/#", "#", "up/", []),
        ("t/a/+", "a/+", "", []),
        ("+/a/#", "#", "", ["MOM816 note"]),
        ("t/+/a", "+", "", ["MOM816 note"]),
        ("t/#", "up/#", "", ["MOM816 note"]),
    ],
)
def test_a_nanomq_wildcard_target_removes_levels(source, target, prefix, expected):
    entry = f'{{local_topic = "{source}", remote_topic = "{target}", prefix = "{prefix}"}}'
    write({"edge/nanomq.conf": f'bridges.mqtt.b {{ server = "mqtt-tcp://hub", forwards = [{entry}] }}'})
    write({"hub.conf": mosquitto("edge")})
    assert codes(check()) == expected


BOTH_TOPICS = 'forwards = [{local_topic = "t/#", remote_topic = ""}]'


@pytest.mark.parametrize(
    ("settings", "version", "expected"),
    [
        (BOTH_TOPICS, "0.22.10", ["MOM801 error"]),
        ('forwards = ["t/#"]', "0.19.5", ["MOM801 error"]),
        ('forwards = ["t/#"]', "latest", ["MOM801 error"]),
        ('forwards = ["t/#"]', "0.20.0", ["MOM805 warning"]),
        ('subscription = [{topic = "u/#"}]', "0.22.10", ["MOM805 warning"]),
        ('forwards = [{local_topic = "t/#"}]', "latest", ["MOM805 warning"]),
        ('forwards = [{local_topic = "t/#", remote_topic = "t/#"}]', "0.24.0", ["MOM812 warning"]),
        ('forwards = [{local_topic = "t/#", remote_topic = "t/#"}]', "0.24.1", ["MOM801 error"]),
        ('subscription = [{local_topic = "u/#", remote_topic = "u/#"}]', "0.23.7", ["MOM812 warning"]),
        ('subscription = [{local_topic = "u/#", remote_topic = "u/#"}]', "0.23.8", []),
        ('forwards = [{local_topic = "$SYS/#", remote_topic = "status"}]', "0.22.1", []),
        ('forwards = [{local_topic = "$SYS/#", remote_topic = "status"}]', "0.22.2", ["MOM805 warning"]),
        (f"enable = false, {BOTH_TOPICS}", "0.23.2", ["MOM801 error", "MOM805 warning"]),
        (f"enable = false, {BOTH_TOPICS}", "0.23.3", []),
    ],
)
def test_nanomq_bridge_settings_by_version(settings, version, expected):
    """The results follow ``conf_ver2.c`` and ``bridge_pub_handler`` at each release's tag."""
    brokers = (
        f"{{edge: {{config: nanomq.conf{f', version: {version}' * (version != 'latest')}}}, hub: {{config: hub.conf}}}}"
    )
    write({"nanomq.conf": f'bridges.mqtt.b {{ server = "mqtt-tcp://hub", {settings} }}', "hub.conf": mosquitto("edge")})
    write({"topology.yaml": f"momlint: 1\nbrokers: {brokers}"})
    assert codes(check()) == expected

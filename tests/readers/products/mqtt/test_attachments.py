"""Tests how MQTT brokers attach the clients of other products, with a pipeline that writes to the broker it reads."""

import pytest

from tests.support.repositories import check, codes, mosquitto, write

LOOP, INCOMPLETE, MAY_LOOP = ["MOM801 error"], ["MOM816 note"], ["MOM816 warning"]
IMAGES = {
    "mosquitto": ("eclipse-mosquitto:2", "/mosquitto/config/mosquitto.conf"),
    "emqx": ("emqx/emqx", "/opt/emqx/etc/emqx.conf"),
}
#: Port 1883 sees all topics, and port 1884 only those below `site/`.
MOUNTED = mosquitto() + "listener 1884\nmount_point site/\n"


@pytest.fixture
def found(tmp_path):
    def run(config, source, target, kind="mosquitto", ports=(1883, 1883)):
        image, path = IMAGES[kind]
        files = {
            "compose.yaml": f"services:\n  mq: {{image: '{image}', volumes: ['./a.conf:{path}', '/srv/acl:/acl']}}\n"
            "  relay: {image: redpandadata/connect, volumes: ['./connect.yaml:/connect.yaml']}\n",
            "a.conf": config,
            "connect.yaml": f"input:\n  mqtt: {{urls: ['tcp://mq:{ports[0]}'], client_id: a, topics: ['{source}']}}\n"
            f"output:\n  mqtt: {{urls: ['tcp://mq:{ports[1]}'], client_id: b, topic: '{target}'}}\n",
        }
        write(files, tmp_path)
        return sorted(set(codes(check(tmp_path))))

    return run


@pytest.mark.parametrize(
    ("source", "target", "ports", "expected"),
    [
        ("t/#", "t/a", (1884, 1884), LOOP),
        ("t/#", "t/a", (1884, 1883), []),
        ("t/#", "site/t/a", (1884, 1883), LOOP),
        ("t/#", "t/a", (1883, 1884), []),
        ("site/t/#", "t/a", (1883, 1884), LOOP),
        ("$share/g/t/#", "t/a", (1884, 1884), INCOMPLETE),
    ],
)
def test_a_mount_point_precedes_the_topics_of_its_listener(source, target, ports, expected, found):
    assert found(MOUNTED, source, target, ports=ports) == expected


def test_an_unknown_mount_point_is_a_gap(found):
    assert found(MOUNTED.replace("site", "${SITE}"), "t/#", "t/a", ports=(1884, 1883)) == INCOMPLETE


@pytest.mark.parametrize(
    ("kind", "source", "target", "expected"),
    [
        ("mosquitto", "$share/g/t/#", "t/a", MAY_LOOP),
        ("mosquitto", "$share/g/t/#", "u/a", []),
        ("mosquitto", "$queue/t/#", "t/a", []),
        ("emqx", "$queue/t/#", "t/a", MAY_LOOP),
        ("emqx", "t/#", "$delayed/5/t/a", INCOMPLETE),
    ],
)
def test_topics_that_the_broker_interprets(kind, source, target, expected, found):
    assert found(mosquitto() if kind == "mosquitto" else "node.cookie = a", source, target, kind) == expected


@pytest.mark.parametrize(
    ("kind", "config", "source", "expected"),
    [
        ("mosquitto", mosquitto() + "acl_file acl\n", "t/#", MAY_LOOP),
        ("emqx", "authorization.sources = [{type = http}]", "t/#", MAY_LOOP),
        ("emqx", "node.cookie = a", "#", MAY_LOOP),
        ("emqx", "node.cookie = a", "t/#", LOOP),
    ],
)
def test_access_control_may_prevent_the_loop(kind, config, source, expected, found):
    assert found(config, source, "t/a", kind) == expected


@pytest.mark.parametrize("setting", ["protocol websockets", "plugin rewrite.so"])
def test_a_listener_that_may_not_pass_the_topics_is_a_gap(setting, found):
    assert found(f"{mosquitto()}listener 1884\n{setting}\n", "t/#", "u/a", ports=(1883, 1884)) == INCOMPLETE

"""A loop or duplicate is a fault only if no unevaluated access control or condition can prevent it."""

import json

import pytest

from tests.readers.inputs.environments import PRODUCTS
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

SHORTCUT = {"a": "bc", "b": "c", "c": ""}


def assert_possible(code):
    report = check()
    assert set(codes(report)) == {"MOM816 warning"}
    assert code in report.findings[0].message
    assert verdict(report).startswith("Incomplete")


def write_pair(**acls):
    write({"a.conf": mosquitto("b") + "acl_file a.acl\n", "b.conf": mosquitto("a") + "acl_file b.acl\n"})
    write({f"{name}.acl": f"topic {granted}\n" for name, granted in acls.items()})


def test_disjoint_acls_prevent_a_loop():
    write_pair(a="t/x/#", b="t/y/#")
    assert codes(check()) == []


def test_a_missing_acl_may_prevent_a_loop():
    write_pair(a="#")
    assert_possible("MOM801")


def test_a_loop_within_the_granted_topics_is_certain():
    write_pair(a="t/x/#", b="#")
    report = check()
    assert codes(report) == ["MOM801 error"]
    assert any("`t/x" in finding.message for finding in report.findings)


def test_an_acl_outside_a_loop_does_not_hide_it():
    write({"a.conf": mosquitto("b", "c"), "b.conf": mosquitto("a"), "c.conf": mosquitto() + "acl_file missing\n"})
    assert codes(check()) == ["MOM801 error", "MOM816 note"]


def test_an_emqx_condition_may_prevent_a_loop():
    bridge = 'bridges.mqtt.b {server = "b:1883", egress.remote.topic = "${topic}"}\n'
    rule = """rule_engine.rules.r {sql = "SELECT * FROM 't/#' WHERE clientid != 'b'", actions = ["mqtt:b"]}\n"""
    write({"a/emqx.conf": bridge + rule, "b.conf": mosquitto("a")})
    assert_possible("MOM801")


@pytest.mark.parametrize("is_restricted", [False, True])
def test_nats_permissions_may_prevent_a_loop(is_restricted):
    permissions = 'permissions {export: "x"}' if is_restricted else ""
    for name in "ab":
        cluster = f'cluster {{name: c, port: 6222, routes: ["nats://a:6222"]\n{permissions}}}'
        write({f"{name}.conf": f"server_name: {name}\nmqtt {{port: 1883}}\n{cluster}\n"})
    write({"m.conf": mosquitto("a") + "connection back\naddress b\ntopic t/# in\n"})
    assert ("MOM801 error" in codes(check())) is not is_restricted


def test_activemq_authorisation_may_prevent_duplicates():
    files = {f"{name}.xml": PRODUCTS["activemq"][0](name, peers) for name, peers in SHORTCUT.items()}
    files["b.xml"] = files["b.xml"].replace("</broker>", "<plugins><authorizationPlugin/></plugins></broker>")
    write(files)
    assert_possible("MOM804")


@pytest.mark.parametrize(
    ("user", "read", "expected"),
    [
        ("guest", "^y$", ["MOM808", "MOM808"]),
        ("guest", "${READ}", ["MOM816"]),
        ("guest", ".*", ["MOM804"]),
        ("app", "^y$", ["MOM804"]),
    ],
)
def test_rabbitmq_permissions_matter_only_for_the_user_of_a_link(user, read, expected):
    files = {name: json.loads(PRODUCTS["rabbitmq"][0](name, peers)) for name, peers in SHORTCUT.items()}
    rights = {"configure": ".*", "read": read, "write": ".*"}
    files["c"].update(policies=[], permissions=[{"user": user, "vhost": "/", **rights}])
    write({f"{name}.json": json.dumps(content, indent=1) for name, content in files.items()})
    assert codes(check()) == [f"{code} warning" for code in expected]

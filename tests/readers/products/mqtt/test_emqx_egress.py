"""An EMQX bridge needs an egress, and EMQX reads its variables in lower case. The facts follow the source of EMQX 5."""

import json

import pytest

from momlint import Status
from tests.brokers.edits.comparison import alarms, check_texts

RULE = {"RULE_ENGINE__RULES__UP__SQL": 'SELECT * FROM "cell/#"', "RULE_ENGINE__RULES__UP__ACTIONS": '["mqtt:up"]'}
BRIDGE = {"BRIDGES__MQTT__UP__SERVER": "head:1883"}
EGRESS = {"BRIDGES__MQTT__UP__EGRESS__REMOTE__TOPIC": "$${topic}"}
ACTION = {"CONNECTORS__MQTT__HEAD__SERVER": "head:1883", "ACTIONS__MQTT__UP__CONNECTOR": "head"}
TOPIC = {"ACTIONS__MQTT__UP__PARAMETERS__TOPIC": "$${topic}"}


def report_on(settings, prefix="EMQX_"):
    environment = {prefix + name: value for name, value in settings.items()}
    services = {"head": {"image": "emqx/emqx:5.5.0"}, "line": {"image": "emqx/emqx:5.5.0", "environment": environment}}
    return check_texts(
        {
            "compose.yaml": json.dumps({"services": services}, indent=1),
            "topology.yaml": "momlint: 1\ndeployment: .\n"
            "topics:\n  cell/#: {publishers: [line], subscribers: [head]}\n",
        }
    )


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        (RULE | BRIDGE, "bridge-without-target"),
        (RULE | BRIDGE | {"BRIDGES__MQTT__UP__INGRESS__REMOTE__TOPIC": "a"}, "bridge-without-target"),
        (BRIDGE | {"BRIDGES__MQTT__UP__EGRESS__LOCAL__TOPIC": "cell/#"}, "bridge-without-target"),
        (RULE | ACTION, "bridge-without-target"),
        (RULE | BRIDGE | EGRESS | {"RULE_ENGINE__RULES__UP__ACTIONS": '["mqtt:UP"]'}, "bridge-name-in-other-case"),
        (RULE | ACTION | TOPIC | {"ACTIONS__MQTT__UP__CONNECTOR": "HEAD"}, "unknown-mqtt-connector"),
    ],
)
def test_a_bridge_that_forwards_nothing_fails(settings, reason):
    report = report_on(settings)
    reasons = [finding.reason for finding in alarms(report)]
    # A wrong name leaves no link, so the requirement has a finding of its own.
    assert reasons == ([reason] if reason == "bridge-without-target" else [reason, "undelivered"])
    assert report.verdict.status is Status.FAILED


@pytest.mark.parametrize("spell", [str.upper, str.lower, str.title])
@pytest.mark.parametrize("settings", [RULE | BRIDGE | EGRESS, RULE | ACTION | TOPIC], ids=["bridge", "action"])
def test_the_case_after_the_prefix_does_not_matter(settings, spell):
    report = report_on({spell(name): value for name, value in settings.items()})
    assert (report.verdict.status, alarms(report)) == (Status.PROVED, [])


def test_the_last_name_in_order_wins():
    report = report_on(
        {"bridges__mqtt__up__enable": "false", "BRIDGES__MQTT__UP__ENABLE": "true"} | RULE | BRIDGE | EGRESS
    )
    assert report.verdict.status is Status.FAILED


def test_a_prefix_in_lower_case_sets_nothing():
    assert report_on(RULE | BRIDGE | EGRESS, prefix="emqx_").verdict.status is not Status.PROVED


def test_a_rule_uses_the_remote_topic_of_a_bridge_with_a_direction():
    older = RULE | BRIDGE | {"BRIDGES__MQTT__UP__DIRECTION": "egress"}
    assert report_on(older | {"BRIDGES__MQTT__UP__REMOTE_TOPIC": "$${topic}"}).verdict.status is Status.PROVED
    assert report_on(older | {"BRIDGES__MQTT__UP__REMOTE_TOPIC": "fixed"}).verdict.status is Status.FAILED

"""A clustered MQTT broker keeps a session on one node, and the verdict says what a lost node takes."""

import pytest

from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

EMQX = """\
apiVersion: v1
kind: Service
metadata: {name: mq}
spec: {selector: {app: mq}, ports: [{name: mqtt, port: 1883}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mq}
spec:
  replicas: 3
  serviceName: mq
  selector: {matchLabels: {app: mq}}
  template:
    metadata: {labels: {app: mq}}
    spec:
      containers:
        - name: broker
          image: emqx/emqx:5.8.0
          env:
            - {name: EMQX_CLUSTER__DISCOVERY_STRATEGY, value: dns}
            - {name: EMQX_CLUSTER__DNS__NAME, value: mq.default.svc.cluster.local}
            - {name: EMQX_DURABLE_SESSIONS__ENABLE, value: "%s"}
"""
TOPOLOGY = """\
momlint: 1
deployment: .
topics:
  room/temp: {publishers: [mq], subscribers: [mq], durable: %s}
%s
"""
LOST_NODE = "failures: {tolerate: {brokers: 1}}"


@pytest.mark.parametrize(
    ("replicated", "durable", "failures", "named"),
    [
        ("false", "true", LOST_NODE, {"lost-sessions"}),
        ("false", "true", "failures: {colours: {normal: [], down: [mq-1]}}", {"lost-sessions"}),
        ("true", "true", LOST_NODE, {"sessions-replicated"}),
        ("false", "false", LOST_NODE, set()),
        ("false", "true", "", set()),
    ],
)
def test_the_verdict_names_the_sessions_of_a_lost_node(replicated, durable, failures, named):
    write({"mq.yaml": EMQX % replicated, "topology.yaml": TOPOLOGY % (durable, failures)})
    verdict = check().verdict
    names = {limit.name for limit in verdict.limits} | {assumption.condition for assumption in verdict.assumptions}
    assert names & {"lost-sessions", "sessions-replicated"} == named


@pytest.mark.parametrize(
    ("factor", "durable", "failures", "is_lost"),
    [
        (1, "true", LOST_NODE, True),
        (3, "true", LOST_NODE.replace("1", "2"), True),
        (3, "true", LOST_NODE, False),
        (1, "false", LOST_NODE, False),
    ],
)
def test_too_few_replicas_of_a_session(factor, durable, failures, is_lost):
    variable = f'            - {{name: EMQX_DURABLE_STORAGE__MESSAGES__REPLICATION_FACTOR, value: "{factor}"}}\n'
    write({"mq.yaml": EMQX % "true" + variable, "topology.yaml": TOPOLOGY % (durable, failures)})
    report = check()
    lines = [finding.span.start.line for finding in report.findings if finding.reason == "sessions-lack-replicas"]
    assert (report.verdict.status, lines) == (("incomplete", [23]) if is_lost else ("proved", []))


def test_durable_sessions_without_a_failure_prove_nothing():
    write({"mq.yaml": EMQX % "true", "topology.yaml": TOPOLOGY % ("true", "")})
    assert "MOM205" in {finding.code for finding in check().findings}

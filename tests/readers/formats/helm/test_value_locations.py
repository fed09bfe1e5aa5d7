"""A finding points to the value that wins, if its wrong text comes from a value."""

import codecs

import pytest

from tests.readers.formats.helm.charts import (
    BROKER,
    CLIENT,
    ERROR,
    METADATA,
    RIGHT,
    WRONG,
    chart,
    checked,
    faults,
    with_helm,
)
from tests.support.repositories import run

PARTS = "mq:\n  host: mq\n  port: 4300\nweb:\n  port: 4300\n"
HELPER = '{{ define "url" }}nats://{{ .Values.mq.host }}:{{ .Values.mq.port }}{{ end }}'
TEMPLATE = "post/templates/courier.yaml"
SUBCHART = {
    "post/templates/courier.yaml": "",
    "post/charts/api/Chart.yaml": METADATA.replace("post", "api"),
    "post/charts/api/values.yaml": WRONG,
    "post/charts/api/templates/a.yaml": CLIENT.replace("ADDRESS", "{{ .Values.url }}"),
}
CASES = {
    "values file": (
        chart()
        | {"post/values-prod.yaml": "# x\n" + WRONG, "up.sh": "helm install a ./post -f post/values-prod.yaml\n"},
        "post/values-prod.yaml:2",
    ),
    "set": (chart(RIGHT) | {"up.sh": "true\nhelm install a ./post --set url=nats://mq:4300\n"}, "up.sh:2"),
    "helper": (chart(PARTS, address='{{ include "url" . }}') | {"post/templates/_a.tpl": HELPER}, "post/values.yaml:3"),
    "with": (
        chart(PARTS, address="{{ with .Values.mq }}nats://{{ .host }}:{{ .port }}{{ end }}"),
        "post/values.yaml:3",
    ),
    "literal": (chart(PARTS, address="nats://{{ .Values.mq.host }}:4300"), f"{TEMPLATE}:18"),
    "subchart": (chart() | SUBCHART, "post/charts/api/values.yaml:1"),
    "parent": (chart(f"{WRONG}api:\n  {WRONG}") | SUBCHART, "post/values.yaml:3"),
    "byte order mark": (
        chart(RIGHT) | {"post/values-prod.yaml": codecs.BOM_UTF8 + WRONG.encode()},
        "post/values-prod.yaml:1",
    ),
    "json": (chart(RIGHT) | {"post/values-prod.json": '{"url": "nats://mq:4300"}'}, "post/values-prod.json:1"),
}


@with_helm
@pytest.mark.parametrize("name", CASES)
def test_a_finding_points_to_the_line_that_needs_the_edit(name):
    files, expected = CASES[name]
    report = checked(files)
    assert faults(report) == ERROR
    (finding,) = report.findings
    assert f"{finding.file}:{finding.span.start.line}" == expected
    # Baselines and suppressions still find it at its template.
    assert "/templates/" in finding.stable_location[0]
    assert finding.file == TEMPLATE or "/templates/" in finding.related[0].file


@with_helm
@pytest.mark.parametrize("is_encoded", [False, True])
def test_a_password_stays_masked_in_the_values(is_encoded):
    files = chart("word: tulip4711\n", address="nats://mq:4222")
    files["post/templates/mq.yaml"] = (
        BROKER.replace("BROKER", "mq") + "          args: [--user, a, --pass, other0815]\n"
    )
    source = "valueFrom: {secretKeyRef: {name: login, key: word}}" if is_encoded else "value: {{ .Values.word }}"
    files[TEMPLATE] += "            - {name: NATS_USER, value: a}\n"
    files[TEMPLATE] += f"            - name: NATS_PASSWORD\n              {source}\n"
    secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: login}\ndata:\n  word: {{ b64enc .Values.word }}\n"
    assert faults(checked(files | {"post/templates/other.yaml": secret})) == ERROR
    for form in ("text", "json", "sarif", "markdown"):
        assert "tulip4711" not in run("check", "--format", form)[1]

"""Tests that a gap names its cause, and appears only if it can matter."""

import pytest

from tests.support.evidence import client, compose, kafka
from tests.support.renderers import require_renderers
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.usefixtures("repository")

QUEUES = """resource "aws_sqs_queue" "dead" { name = "dead" }
resource "aws_sqs_queue" "jobs" {
  name           = "jobs"
  redrive_policy = jsonencode({ deadLetterTargetArn = aws_sqs_queue.dead.arn, maxReceiveCount = 5 })
}
"""


@pytest.mark.parametrize(
    ("name", "text", "status"),
    [
        ("release.tf.json", '{"locals": {"release": "4.2"}}', "proved"),
        ("backend.tf.json", '{"terraform": {"backend": {"s3": {"key": "mail"}}}}', "proved"),
        ("backend.tf.json", '{"terraform": {"required_providers": {}}}', "incomplete"),
        ("release.tf.json", '{"resource": {}}', "incomplete"),
        ("release.tf.json", '{"locals"', "incomplete"),
        ("override.tf.json", '{"locals": {"release": "4.2"}}', "incomplete"),
    ],
)
def test_terraform_json_with_only_locals_or_a_backend_declares_nothing(name, text, status):
    write({"main.tf": QUEUES, name: text})
    assert check().verdict.status == status


def test_invalid_values_are_named():
    command = "helm install bus bitnami/rabbitmq --version 15.0.1 -f values.yaml\n"
    write({"install.sh": command, "values.yaml": "auth:\n\tusername: till\n"})
    (gap,) = check().findings
    assert "line 2 of `values.yaml`" in gap.message


@pytest.mark.slow
def test_a_chart_of_topics_that_fails_to_render_is_a_gap():
    require_renderers()
    topic = "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\n"
    topic += "metadata:\n  name: {{ .Values.team.name }}\n"
    write({"Chart.yaml": "apiVersion: v2\nname: access\nversion: 1.0.0\n", "templates/topic.yaml": topic}, "access")
    write({"compose.yaml": compose(bus=kafka(), orders=client())})
    assert "Incomplete: 1 of 2 deployments has no faults" in run("check", "--render")[1]

"""What FIFO queues and topics accept. The expected values follow AWS's API descriptions and guides."""

import json

import pytest

from tests.readers.checks.hops.chains import standings
from tests.readers.products.aws.deployments import EVENTS, S3, SNS, Deployment, allow
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")
SEND, TILL = "sqs:SendMessage", {"source": ["shop.till"]}
FORMS = ["terraform", "plan", "yaml"]


def fifo(deployment, kind, name, *, is_fifo=True, deduplicates=True):
    arguments = {f"fifo_{kind}": is_fifo, "content_based_deduplication": deduplicates}
    if is_fifo is True:
        arguments["name"] = f"{name}.fifo"
    properties = {f"Fifo{kind.title()}": is_fifo, "ContentBasedDeduplication": deduplicates}
    return deployment.add(kind, name, arguments, properties)


def rule_to_queue(group="all", **settings):
    deployment = Deployment()
    queue = fifo(deployment, "queue", "ledger", **settings)
    deployment.rule("till", None, TILL, queue)
    deployment.policy(queue, allow(EVENTS, SEND, queue))
    if group:
        deployment.terraform["aws_cloudwatch_event_target", "till"]["sqs_target"] = [{"message_group_id": group}]
        deployment.template["till"]["Properties"]["Targets"][0]["SqsParameters"] = {"MessageGroupId": group}
    return deployment


def findings(deployment, form):
    write(deployment.files(form))
    return codes(check())


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(
    ("settings", "fault"),
    [
        ({}, ""),
        ({"is_fifo": False, "deduplicates": False, "group": ""}, ""),
        ({"deduplicates": False}, "needs a deduplication id"),
        ({"group": ""}, "the target sets none"),
    ],
)
def test_a_rule_needs_a_group_id_and_content_based_deduplication(form, settings, fault):
    write(rule_to_queue(**settings).files(form))
    report = check()
    assert codes(report) == (["MOM803 error"] if fault else [])
    assert all(fault in finding.message for finding in report.findings)


@pytest.mark.parametrize(
    "settings", [{"is_fifo": "<var.x>", "deduplicates": False}, {"deduplicates": "<var.x>"}, {"group": "<var.x>"}]
)
def test_an_unknown_setting_gives_no_finding(settings):
    write({"variables.tf": 'variable "x" {}\n'})
    assert findings(rule_to_queue(**settings), "terraform") == []


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(("is_fifo", "expected"), [(True, []), (False, ["MOM803 error"])])
def test_only_a_fifo_topic_supplies_the_ids(form, is_fifo, expected):
    deployment = Deployment()
    queue = fifo(deployment, "queue", "ledger", deduplicates=False)
    deployment.subscribe(fifo(deployment, "topic", "orders", is_fifo=is_fifo, deduplicates=False), queue)
    deployment.policy(queue, allow(SNS, SEND, queue))
    assert findings(deployment, form) == expected


@pytest.mark.parametrize("form", ["terraform", "yaml"])
def test_senders_without_a_group_id_are_refused(form):
    deployment = Deployment()
    queue, topic = fifo(deployment, "queue", "ledger"), fifo(deployment, "topic", "orders")
    deployment.bucket("scans", queue)
    deployment.alarm("late", topic)
    deployment.redrive(deployment.store("queue", "work"), queue)
    deployment.policy(queue, allow(S3, SEND, queue))
    assert findings(deployment, form) == ["MOM803 error", "MOM803 error", "MOM811 warning"]


def test_a_sam_event_cannot_write_dead_letters_to_a_fifo_queue():
    deployment = Deployment()
    queue = fifo(deployment, "queue", "failed")
    deployment.policy(queue, allow(EVENTS, SEND, queue))
    event = {"Type": "EventBridgeRule", "Properties": {"Pattern": TILL, "DeadLetterConfig": {"Arn": queue}}}
    deployment.template["Till"] = {"Type": "AWS::Serverless::Function", "Properties": {"Events": {"Sale": event}}}
    assert findings(deployment, "yaml") == ["MOM811 warning"]


@pytest.mark.parametrize(
    ("deduplicates", "expected"),
    [(True, ["start met", "permission met", "filter met", "accept met"]), (False, ["accept broken"])],
)
def test_why_names_the_condition_of_each_line(deduplicates, expected):
    write(rule_to_queue(deduplicates=deduplicates).files("terraform"))
    question = ("why", ".", "--from", "bus/default", "--to", "queue/ledger")
    lines = json.loads(run(*question, "--format", "json")[1])["lines"]
    assert [f"{line['condition']} {line['state']}" for line in lines] == expected
    assert expected[-1] in run(*question)[1]


@pytest.mark.parametrize(("deduplicates", "accept"), [(True, "met"), (False, "broken"), ("<var.x>", "assumed")])
def test_inspect_lists_the_conditions(deduplicates, accept):
    write(rule_to_queue(deduplicates=deduplicates).files("terraform") | {"variables.tf": 'variable "x" {}\n'})
    met = dict.fromkeys(("start", "connect", "login", "permission"), "met")
    assert standings("bus/default", "queue/ledger", ".").items() >= (met | {"accept": accept}).items()

"""Compares momlint with moto on replaced resources, FIFO queues, bucket events and refused links.

Each deployment goes to both. moto gets one message for each declared link. It ignores policies, and no deployment here
has a function, which moto would run in Docker.
"""

from __future__ import annotations

import json
from urllib.parse import quote_plus

import pytest
from botocore.exceptions import ClientError

from tests.brokers.moto import ENVIRONMENT, running_moto
from tests.readers.products.aws import losses
from tests.readers.products.aws.deployments import Ref
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow
REFUSED, LOST, DELIVERED = "refused", "lost", "delivered"
#: What moto does with each faulty deployment.
AGREED = {
    losses.second_notification: LOST,
    losses.notification_for_eventbridge: LOST,
    losses.repeated_target_id: LOST,
    losses.repeated_rule_name: LOST,
    losses.repeated_subscription: LOST,
    losses.second_redrive_policy: LOST,
    losses.silent_bucket: LOST,
    losses.no_deduplication: LOST,
    losses.no_group_id: REFUSED,
    losses.fifo_queue_on_standard_topic: REFUSED,
    losses.fifo_queue_without_suffix: REFUSED,
    losses.fifo_topic_without_suffix: REFUSED,
    losses.standard_dead_letter_queue: REFUSED,
    losses.target_on_other_bus: REFUSED,
    losses.url_as_target: REFUSED,
    losses.url_as_endpoint: REFUSED,
    losses.url_as_dead_letter_queue: REFUSED,
    losses.arn_as_queue_url: REFUSED,
    losses.arn_as_rule_name: REFUSED,
    losses.schedule_on_custom_bus: REFUSED,
}
#: The rules that report each outcome. MOM803 and MOM811 stand for a FIFO destination, whenever AWS notices the fault.
CODES = {REFUSED: ("MOM808", "MOM803", "MOM811"), LOST: ("MOM817", "MOM805", "MOM803")}
#: moto does not model these refusals, so they rest on AWS's API descriptions and guides alone.
NOT_MODELLED = (losses.standard_queue_with_suffix, losses.sixth_target, losses.overlapping_notifications)


@pytest.fixture(scope="module")
def account(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("AWS_PROFILE", raising=False)
        for name, value in ENVIRONMENT.items():
            patch.setenv(name, value)
        with running_moto(tmp_path_factory.mktemp("moto") / "server.log") as running:
            yield running


def outcome_in_moto(account, deployment):
    account.reset()
    try:
        account.create(deployment)
    except ClientError as error:
        assert error.response["ResponseMetadata"]["HTTPStatusCode"] < 500, "moto has crashed"  # noqa: PT017
        return REFUSED
    results = [
        is_delivered
        for type_, name in deployment.terraform
        for is_delivered in probes(account, deployment, type_, name)
    ]
    assert results
    return DELIVERED if all(results) else LOST


def probes(account, deployment, type_, name):
    """Send a message over each link that a resource declares, and yield whether it arrives."""
    stated = deployment.terraform[type_, name]
    arguments = account.resolved(stated)
    if type_ == "aws_s3_bucket_notification":
        for block in stated.get("queue", ()):
            key = block.get("filter_prefix", "") + "probe"
            account.s3.put_object(Bucket=arguments["bucket"], Key=key)
            yield has_received(account, block["queue_arn"], quote_plus(key))
    elif type_ == "aws_cloudwatch_event_rule":
        source = send_event(account, arguments)
        for target in deployment.terraform.values():
            if target.get("rule") == Ref("rule", name).id:
                yield has_received(account, target["arn"], source)
    elif type_ == "aws_sns_topic_subscription":
        for kind in json.loads(arguments.get("filter_policy", '{"kind": ["any"]}'))["kind"]:
            attributes = {"kind": {"DataType": "String", "StringValue": kind}}
            group = {"MessageGroupId": "all"} if arguments["topic_arn"].endswith(".fifo") else {}
            account.sns.publish(TopicArn=arguments["topic_arn"], Message=kind, MessageAttributes=attributes, **group)
            yield has_received(account, stated["endpoint"], kind)
    elif "redrive_policy" in stated:
        url = arguments.get("queue_url") or account.sqs.get_queue_url(QueueName=arguments["name"])["QueueUrl"]
        policy = stated["redrive_policy"].value
        group = {"MessageGroupId": "all"} if url.endswith(".fifo") else {}
        account.sqs.send_message(QueueUrl=url, MessageBody=type_, **group)
        for _ in range(policy["maxReceiveCount"] + 1):
            for message in account.sqs.receive_message(QueueUrl=url).get("Messages", ()):
                handle = message["ReceiptHandle"]
                account.sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=handle, VisibilityTimeout=0)
        yield has_received(account, policy["deadLetterTargetArn"], type_)


def send_event(account, rule):
    """Cause an event that matches a rule, and return its source."""
    pattern = json.loads(rule["event_pattern"])
    (source,) = pattern["source"]
    if source == "aws.s3":
        account.s3.put_object(Bucket=pattern["detail"]["bucket"]["name"][0], Key="probe")
    else:
        bus = rule.get("event_bus_name", "default")
        account.events.put_events(Entries=[{"Source": source, "DetailType": "P", "Detail": "{}", "EventBusName": bus}])
    return source


def has_received(account, queue, text):
    answer = account.sqs.receive_message(QueueUrl=account.resolved(queue.id), MaxNumberOfMessages=10)
    return any(text in message["Body"] for message in answer.get("Messages", ()))


def findings(deployment, folder):
    write(deployment.files("terraform"), folder)
    return codes(check(folder))


@pytest.mark.parametrize("build", AGREED)
def test_moto_loses_or_refuses_what_momlint_reports(account, build, tmp_path):
    deployment = build(is_faulty=True)
    assert outcome_in_moto(account, deployment) == AGREED[build]
    (finding,) = findings(deployment, tmp_path)
    assert finding.split()[0] in CODES[AGREED[build]]


@pytest.mark.parametrize("build", AGREED)
def test_moto_delivers_what_momlint_passes(account, build, tmp_path):
    deployment = build(is_faulty=False)
    assert (outcome_in_moto(account, deployment), findings(deployment, tmp_path)) == (DELIVERED, [])


@pytest.mark.parametrize("build", NOT_MODELLED)
def test_moto_does_not_model_a_refusal(account, build):
    account.reset()
    account.create(build(is_faulty=True))

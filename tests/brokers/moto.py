"""Runs moto on loopback, and creates the Terraform resources of a `Deployment` in it as the AWS provider does."""

from __future__ import annotations

import json
import os
import subprocess
import time
from contextlib import closing, contextmanager
from http.client import HTTPConnection

import boto3
from botocore.config import Config

from tests.brokers.processes import program
from tests.readers.products.aws.deployments import KINDS, Document, Ref
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS

HOST, REGION = "127.0.0.1", "us-east-1"
#: Keeps the server and the clients away from a metadata address, a proxy and the user's own AWS settings.
ENVIRONMENT = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_ACCESS_KEY_ID": "testing",
    "AWS_SECRET_ACCESS_KEY": "testing",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
}
_QUEUE_ATTRIBUTES = {
    "fifo_queue": "FifoQueue",
    "content_based_deduplication": "ContentBasedDeduplication",
    "redrive_policy": "RedrivePolicy",
}
_TOPIC_ATTRIBUTES = {"fifo_topic": "FifoTopic", "content_based_deduplication": "ContentBasedDeduplication"}
_SUBSCRIPTION_ATTRIBUTES = {"filter_policy": "FilterPolicy", "raw_message_delivery": "RawMessageDelivery"}


@contextmanager
def running_moto(log_path):
    """Start ``moto_server``, and yield an `Account` in it. The caller sets `ENVIRONMENT` for the clients."""
    (port,) = free_ports(1)
    command = [program("moto_server"), "--host", HOST, "--port", str(port)]
    with log_path.open("wb") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=ENVIRONMENT)
    try:
        account, until = Account(port), time.monotonic() + HANG_SECONDS
        while True:
            try:
                account.reset()
                break
            except ConnectionRefusedError:
                assert process.poll() is None, log_path.read_text()
                assert time.monotonic() < until, "moto does not start"
                time.sleep(0.05)
        yield account
    finally:
        process.kill()
        process.wait()


def _attributes(arguments, names):
    stated = {name: arguments[argument] for argument, name in names.items() if argument in arguments}
    return {name: value if isinstance(value, str) else json.dumps(value) for name, value in stated.items()}


def _stated(arguments, **names):
    return {name: arguments[argument] for argument, name in names.items() if argument in arguments}


class Account:
    """The clients of one moto server. Each `_create_TYPE` method returns the ARN and the id of what it creates."""

    def __init__(self, port):
        self._port = port
        session = boto3.Session("testing", "testing", region_name=REGION)
        config = Config(proxies={}, retries={"total_max_attempts": 1}, s3={"addressing_style": "path"})
        self.sqs, self.sns, self.events, self.s3 = (
            session.client(service, endpoint_url=f"http://{HOST}:{port}", config=config)
            for service in ("sqs", "sns", "events", "s3")
        )
        self._created = {}

    def reset(self):
        """Delete every resource."""
        self._created = {}
        with closing(HTTPConnection(HOST, self._port, timeout=HANG_SECONDS)) as connection:
            connection.request("POST", "/moto-api/reset")
            assert connection.getresponse().status == 200

    def create(self, deployment):
        """Create the resources in their order, the queues first. Raise `ClientError` if moto refuses one."""
        resources = sorted(deployment.terraform.items(), key=lambda item: item[0][0] != "aws_sqs_queue")
        for (type_, name), arguments in resources:
            self._created[type_, name] = getattr(self, f"_create_{type_.removeprefix('aws_')}")(
                self.resolved(arguments)
            )

    def resolved(self, value):
        """Replace the references in a value with the ARNs and ids that moto has assigned."""
        if isinstance(value, Ref):
            arn, id_ = self._created[KINDS[value.kind][0], value.name]
            return arn if value.attribute == "arn" else id_
        if isinstance(value, Document):
            return json.dumps(self.resolved(value.value))
        if isinstance(value, dict):
            return {key: self.resolved(item) for key, item in value.items()}
        return [*map(self.resolved, value)] if isinstance(value, list) else value

    def _create_sqs_queue(self, arguments):
        attributes = _attributes(arguments, _QUEUE_ATTRIBUTES)
        url = self.sqs.create_queue(QueueName=arguments["name"], Attributes=attributes)["QueueUrl"]
        return self.sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"], url

    def _create_sqs_queue_policy(self, arguments):
        self.sqs.set_queue_attributes(QueueUrl=arguments["queue_url"], Attributes={"Policy": arguments["policy"]})

    def _create_sqs_queue_redrive_policy(self, arguments):
        attributes = _attributes(arguments, _QUEUE_ATTRIBUTES)
        self.sqs.set_queue_attributes(QueueUrl=arguments["queue_url"], Attributes=attributes)

    def _create_sns_topic(self, arguments):
        attributes = _attributes(arguments, _TOPIC_ATTRIBUTES)
        arn = self.sns.create_topic(Name=arguments["name"], Attributes=attributes)["TopicArn"]
        return arn, arn

    def _create_sns_topic_subscription(self, arguments):
        assert arguments["protocol"] == "sqs", "moto would call the endpoint"
        ends = _stated(arguments, topic_arn="TopicArn", protocol="Protocol", endpoint="Endpoint")
        self.sns.subscribe(**ends, Attributes=_attributes(arguments, _SUBSCRIPTION_ATTRIBUTES))

    def _create_cloudwatch_event_bus(self, arguments):
        return self.events.create_event_bus(Name=arguments["name"])["EventBusArn"], arguments["name"]

    def _create_cloudwatch_event_rule(self, arguments):
        names = {"event_pattern": "EventPattern", "schedule_expression": "ScheduleExpression"}
        stated = _stated(arguments, name="Name", event_bus_name="EventBusName", **names)
        return self.events.put_rule(**stated)["RuleArn"], arguments["name"]

    def _create_cloudwatch_event_target(self, arguments):
        # The provider generates a unique id if there is none.
        target = {"Id": arguments.get("target_id", f"generated{len(self._created)}"), "Arn": arguments["arn"]}
        for block in arguments.get("sqs_target", ()):
            target["SqsParameters"] = {"MessageGroupId": block["message_group_id"]}
        self.events.put_targets(**_stated(arguments, rule="Rule", event_bus_name="EventBusName"), Targets=[target])

    def _create_s3_bucket(self, arguments):
        self.s3.create_bucket(Bucket=arguments["bucket"])
        return f"arn:aws:s3:::{arguments['bucket']}", arguments["bucket"]

    def _create_s3_bucket_notification(self, arguments):
        configuration = {"EventBridgeConfiguration": {}} if arguments.get("eventbridge") else {}
        for block in arguments.get("queue", ()):
            entry = {"QueueArn": block["queue_arn"], "Events": block["events"]}
            if "filter_prefix" in block:
                entry["Filter"] = {"Key": {"FilterRules": [{"Name": "prefix", "Value": block["filter_prefix"]}]}}
            configuration.setdefault("QueueConfigurations", []).append(entry)
        self.s3.put_bucket_notification_configuration(
            Bucket=arguments["bucket"], NotificationConfiguration=configuration
        )

"""Provides small deployments with requirements, as file names and texts. Each has a variant that fails."""

from __future__ import annotations

import json
import re
from pathlib import Path

from momlint.run.checking import Run
from momlint.run.options import Arguments
from momlint.tools.view.gathering import PageContent, gather
from tests.cli.client_deployments import PLANT, SHOP
from tests.run.changed_files import write_files
from tests.support.paths import CHECKOUT, TESTS

EXAMPLES = CHECKOUT / "examples"
TAKEOVER = "takeover: {hub-a: hub-b}"
SECRET = "hunter2-secret"


def gathered(folder: Path, files: dict[str, str]) -> PageContent:
    write_files(folder, files)
    run = Run(Arguments([str(folder)], engine="graph"))
    with run.inputs.reading():
        return gather(run.inputs.files, run.options)


def journey(name: str, *edits: tuple[str, str, str]) -> dict[str, str]:
    """Return the files of a repository in ``tests/journeys``. Each edit is a file, a pattern and its replacement."""
    root = TESTS / "journeys" / name
    paths = (path for path in root.rglob("*") if path.is_file())
    names = (path.relative_to(root).as_posix() for path in paths)
    files = {file: (root / file).read_text(encoding="utf-8") for file in names if not file.startswith(".")}
    for file, pattern, replacement in edits:
        files[file], count = re.subn(pattern, replacement, files[file], flags=re.DOTALL)
        assert count, pattern
    return files


def required(topics: str, failures: str = "") -> dict[str, str]:
    section = f"failures: {{{failures}}}\n" if failures else ""
    return {"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {topics}\n{section}"}


def fleet(failures: str, sites: int = 3, without_standby: int = -1) -> dict[str, str]:
    """Return Mosquitto sites that send telemetry to the first hub that works. One site may lack the second address."""
    files = {f"hub-{letter}.conf": "listener 1883\nallow_anonymous true\n" for letter in "ab"}
    for site in range(sites):
        standby = "" if site == without_standby else " hub-b:1883"
        files[f"site{site}.conf"] = (
            f"listener 1883\nallow_anonymous true\nconnection up{site}\naddress hub-a:1883{standby}\n"
            f"remote_username site\nremote_password {SECRET}\ntopic telemetry/# out 1\n"
        )
    services = {
        name.removesuffix(".conf"): {
            "image": "eclipse-mosquitto:2",
            "volumes": [f"./{name}:/mosquitto/config/mosquitto.conf"],
        }
        for name in files
    }
    files["compose.yaml"] = json.dumps({"services": services}, indent=1)
    return files | required('"telemetry/#": {publishers: ["site*"], subscribers: [hub-a]}', failures)


def refusing_fleet() -> dict[str, str]:
    """Return a fleet whose only hub listens on another port."""
    return fleet("", sites=1, without_standby=0) | {"hub-a.conf": "listener 8883\nallow_anonymous true\n"}


def kafka(topic: str) -> dict[str, str]:
    """Return a cluster of three members. `orders` has three copies and `payments` two, and a write needs two."""
    files = {
        file.name: file.read_text(encoding="utf-8") for file in (EXAMPLES / "products/kafka-topics").glob("*.yaml")
    }
    return files | required(f"{topic}: {{publishers: [shop], subscribers: [shop]}}", "tolerate: {brokers: 1}")


def plant(readable: str = "site/#") -> dict[str, str]:
    entry = "status: {publishers: [{client: sensor}], subscribers: [{client: dashboard}], arrives_as: site/7/status}"
    return PLANT | {"acl": PLANT["acl"].replace("read site/#", f"read {readable}")} | required(entry)


def shop(key: str) -> dict[str, str]:
    """Return RabbitMQ with the queue `packing`, which is bound to `placed` and `paid` and has dead letters."""
    definitions = json.loads(SHOP["definitions.json"])
    definitions["exchanges"].append({"name": "failed", "vhost": "/", "type": "fanout", "durable": True})
    definitions["queues"][0]["arguments"] = {"x-dead-letter-exchange": "failed"}
    entry = f"orders.{key}: {{publishers: [mq], subscribers: [{{broker: mq, queue: packing}}]}}"
    return SHOP | {"definitions.json": json.dumps(definitions, indent=1)} | required(entry)


_ORDERS = """\
resource "aws_sns_topic" "this" { name = "prod-orders" }
resource "aws_sqs_queue" "dead" { name = "prod-dead" }
resource "aws_sqs_queue" "this" {
  name           = "prod-shipping"
  redrive_policy = jsonencode({ deadLetterTargetArn = aws_sqs_queue.dead.arn, maxReceiveCount = 5 })
  policy = jsonencode({ Statement = [{
    Effect = "Allow", Principal = { Service = "sns.amazonaws.com" }, Action = "sqs:SendMessage", Resource = "*"
  }] })
}
resource "aws_sns_topic_subscription" "this" {
  topic_arn     = aws_sns_topic.this.arn
  protocol      = "sqs"
  endpoint      = aws_sqs_queue.this.arn
  filter_policy = jsonencode({ event = ["created", { prefix = "<b>" }], total = [{ numeric = [">", 5] }] })
}
"""


def orders(event: str) -> dict[str, str]:
    """Return an SNS topic whose queue gets the event `created`."""
    message = json.dumps({"Message": {}, "MessageAttributes": {"event": event, "total": 9}})
    ends = "publishers: [topic/prod-orders], subscribers: [queue/prod-shipping]"
    return {"main.tf": _ORDERS} | required(f"{event}: {{{ends}, message: {message}}}")

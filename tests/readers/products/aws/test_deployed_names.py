"""Text shows deployed names and AWS's nouns. Ids keep working, and stay in JSON and in baselines."""

import json

import pytest

from momlint.checking import Options
from momlint.tools.view.gathering import gather
from tests.readers.products.aws.named_resources import GRANT, TOPIC, queue
from tests.support.repositories import check, codes, inspect, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
#: Written by the release before deployed names, for `test_a_stored_baseline_matches`.
BASELINE = [
    {"file": "aws/main.tf", "code": "MOM803", "about": {"source": "topic/orders", "target": "queue/shipping"}},
    {
        "file": "aws/main.tf",
        "code": "MOM816",
        "about": "aws-link-unknown(source: `topic/orders`, target: `queue/audit`, "
        "why: `aws-policy-unknown(holder: `queue/audit`)`)",
    },
    {
        "file": "topology.yaml",
        "code": "MOM104",
        "about": "broker `queue/shiping` is not declared; did you mean `queue/shipping`?",
    },
    {
        "file": "topology.yaml",
        "code": "MOM803",
        "about": {"broker": "queue/shipping", "key": "#", "source": "topic/orders"},
    },
]


def require(subscribers, publisher="topic/orders"):
    entry = f"'#': {{publishers: [{publisher}], subscribers: [{subscribers}]}}"
    write({"topology.yaml": f"momlint: 1\ndeployment: aws\ntopics:\n  {entry}\n"})


def shown():
    return {node["name"]: node["shown"] for node in inspect("aws")[0]["brokers"] if node["noun"] == "queue"}


def test_a_finding_shows_deployed_names_and_keeps_the_ids_in_its_data():
    write({"main.tf": TOPIC + queue("shipping", "prod-shipping", "")})
    (finding,) = check().findings
    assert finding.message.startswith("`topic/prod-orders` cannot deliver to `queue/prod-shipping`")
    assert finding.data == {"source": "topic/orders", "target": "queue/shipping"}
    assert "aws_sqs_queue.shipping.arn" in finding.help


@pytest.mark.slow
def test_a_stored_baseline_matches():
    queues = queue("shipping", "prod-shipping", "") + queue("audit", "prod-audit", "policy = var.policy")
    write({"aws/main.tf": TOPIC + queues, "known.json": json.dumps({"version": 1, "findings": BASELINE})})
    require("queue/shipping, queue/shiping")
    assert len(check().findings) == len(BASELINE)
    assert "No findings" in run("check", "--baseline", "known.json")[1]


@pytest.mark.parametrize("name", ["queue/shipping", "queue/prod-shipping", "prod-shipping", "'queue/prod-*'"])
def test_a_requirement_accepts_each_name(name):
    write({"aws/main.tf": TOPIC + queue("shipping", "prod-shipping")})
    require(name, "prod-orders")
    assert [entry.state for entry in check().verdict.requirements] == ["holds"]


@pytest.mark.slow
def test_a_deployed_name_finds_its_topology_beside_brokers():
    broker = 'resource "aws_mq_broker" "hub" {\n  broker_name = "hub"\n  engine_type = "ActiveMQ"\n}\n'
    write({"aws/main.tf": broker + TOPIC + queue("shipping", "prod-shipping")})
    require("prod-shipping", "prod-orders")
    assert [entry.state for entry in check().verdict.requirements] == ["holds"]
    assert ": 1 broker, 1 topic, 1 queue, 1 link." in run("check")[1]


def test_a_label_wins_over_the_deployed_name_of_another_resource():
    write({"aws/main.tf": TOPIC + queue("shipping", "old", "") + queue("next", "shipping")})
    assert shown() == {"queue/shipping": "queue/old", "queue/next": "queue/next"}
    route = ("trace", "aws", "--from", "prod-orders", "--to")
    assert [run(*route, name)[0] for name in ("queue/shipping", "shipping")] == [1, 0]


@pytest.mark.slow
def test_one_name_in_two_regions_is_ambiguous(capsys):
    abroad = 'provider "aws" {\n  alias = "us"\n  region = "us-east-1"\n}\n'
    queues = queue("home", "jobs") + queue("abroad", "jobs", f"provider = aws.us\n  {GRANT}")
    write({"aws/main.tf": TOPIC + abroad + queues})
    assert shown() == {"queue/home": "queue/home", "queue/abroad": "queue/abroad"}
    require("queue/jobs")
    ambiguity = "`queue/jobs` is the deployed name of `queue/home` and `queue/abroad`"
    assert [finding.message for finding in check().findings if finding.code == "MOM104"] == [ambiguity]
    assert run("trace", "aws", "--from", "topic/orders", "--to", "queue/jobs")[0] == 2
    assert ambiguity in capsys.readouterr().err


def test_a_name_that_is_partly_unknown_is_not_shown():
    write({"aws/main.tf": TOPIC + queue("shipping", "${var.stage}-shipping")})
    assert shown() == {"queue/shipping": "queue/shipping"}
    assert codes(check()) == []


@pytest.mark.slow
def test_trace_and_why_show_deployed_names_and_give_ids_to_programs(capsys):
    write({"main.tf": TOPIC + queue("shipping", "prod-shipping") + queue("audit", "prod-audit")})
    output = run("trace", ".", "--from", "prod-orders")[1]
    assert "topic/prod-orders → queue/prod-shipping" in output
    assert output.endswith("reaches 2 queues\n")
    route = ("why", ".", "--from", "topic/prod-orders", "--to", "prod-audit")
    assert "arrives: topic/prod-orders → queue/prod-audit" in run(*route)[1]
    assert json.loads(run(*route, "--format", "json")[1])["walk"] == ["topic/orders", "queue/audit"]
    run("trace", ".", "--from", "orders")
    assert "there is no topic or queue `orders`; did you mean `topic/prod-orders`?" in capsys.readouterr().err


def test_the_diagram_has_deployed_names_and_nouns():
    write({"main.tf": TOPIC + queue("shipping", "prod-shipping")})
    assert verdict(check()).startswith("Proved")
    (picture,) = gather(["main.tf"], Options()).pictures
    assert [(node.id, node.noun) for node in picture.brokers] == [
        ("topic/prod-orders", "topic"),
        ("queue/prod-shipping", "queue"),
    ]
    assert picture.noun.plural == "resources"


@pytest.mark.slow
def test_diff_shows_deployed_names_and_gives_ids_to_programs():
    write({"old/main.tf": TOPIC + queue("shipping", "prod-shipping"), "new/main.tf": TOPIC})
    output = run("diff", "old", "new")[1]
    assert "from `topic/prod-orders` no longer reaches `queue/prod-shipping`" in output
    assert "Queues in `old`:\n  removed `queue/prod-shipping`" in output.replace("`new`", "`old`")
    (deployment,) = json.loads(run("diff", "old", "new", "--format", "json")[1])["deployments"]
    assert deployment["removed_brokers"] == ["queue/shipping"]


def test_a_name_that_is_computed_from_an_unknown_value_says_so():
    link = queue("shipping", "shipping").replace("aws_sqs_queue.shipping.arn", "md5(var.stage)")
    write({"aws/main.tf": TOPIC + link})
    assert [name.startswith("queue/depends-on:") for name in shown().values()] == [False, True]

"""Whether two references mean one resource: lookups, symbols, regions, accounts, aliases and ARNs built from text."""

import json
from unittest import mock

import pytest

from momlint.readers.products.aws.arns import AccountRegion, arn_matches
from momlint.readers.products.aws.identity import identify, same_resource
from momlint.readers.products.aws.packaging import catalogue
from tests.readers.products.aws.deployments import SNS, allow
from tests.readers.products.aws.sources import ORDERS, grant, module, permission, resource, results, subscription
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
HOME = AccountRegion("eu-west-1", "111122223333")
RETURNS = resource("aws_sns_topic", "returns", name='"returns"')
WORKER = resource("aws_lambda_function", "worker", function_name='"worker"')
INBOX = resource("aws_sqs_queue", "inbox", name='"inbox"')


@pytest.mark.parametrize(
    ("kind", "first", "second", "expected"),
    [
        ("queue", "inbox", "arn:aws:sqs:eu-west-1:111122223333:inbox", True),
        ("queue", "inbox", "https://sqs.eu-west-1.amazonaws.com/111122223333/inbox", True),
        ("queue", "inbox", "arn:aws:sqs:${aws_region}:${account}:inbox", True),
        ("queue", "inbox", "arn:aws:sqs:${standby_region}:${account}:inbox", None),
        ("queue", "inbox", "arn:aws:sqs:us-east-1:111122223333:inbox", False),
        ("queue", "inbox", "arn:aws:sqs:eu-west-1:444455556666:inbox", False),
        ("queue", "inbox", "arn:aws:sqs:eu-west-1:${partner}:inbox", None),
        ("queue", "inbox", "outbox", False),
        ("queue", "${env}-inbox", "live-inbox", None),
        ("queue", "${module.a.queue_arn}", "${module.a.sqs_id}", True),
        ("queue", "${module.a.arn}", "${module.a.this_sqs_queue_url}", True),
        ("queue", "${module.a.queue_arns.x}", "${module.a.queue_urls.x}", True),
        ("queue", "${module.a.queue_arns.x}", "${module.a.queue_urls.y}", None),
        ("queue", "${module.a.queue_arn}", "${module.b.queue_url}", None),
        ("queue", "${module.a.queue_arn}", "${module.a.dead_letter_queue_url}", None),
        ("queue", "${module.a.queue_arn}", "${module.a.dlq_url}", None),
        ("queue", "${InboxArn}", "${InboxURL}", True),
        ("queue", "${queue_arn}", "${sqs_arn}", None),
        ("bus", "shop", "arn:aws:events:${standby}:${account}:event-bus/shop", None),
        ("function", "worker:live", "worker", False),
        ("function", "${module.f.lambda_arn}:live", "${module.f.function_name}:live", True),
        ("role", "sender", "arn:aws:iam::111122223333:role/service-role/sender", True),
        ("key", "alias/shop", "arn:aws:kms:eu-west-1:111122223333:alias/shop", True),
    ],
)
def test_same_resource(kind, first, second, expected):
    identities = identify(kind, first, HOME), identify(kind, second, HOME)
    assert same_resource(*identities) is same_resource(*reversed(identities)) is expected


@pytest.mark.parametrize(
    ("pattern", "arn", "expected"),
    [
        ("${module.b.s3_bucket_arn}", "arn:aws:s3:::${module.b.s3_bucket_id}", True),
        ("arn:aws:sqs:*:*:${module.q.queue_name}", "${module.q.queue_arn}", True),
        ("${audit_arn}:*", "arn:aws:logs:${region}:${account}:log-group:${audit_name}:${stream}", True),
        ("${audit_arn}:*", "arn:aws:logs:${region}:${account}:log-group:${other_name}:${stream}", None),
        ("${module.q.queue_url}", "${module.q.queue_arn}", None),
        ("${module.m.queue_arn}", "${module.m.topic_arn}", None),
        ("arn:aws:sns:${region@a}:${account}:x", "arn:aws:sns:${region@b}:${account}:x", None),
    ],
)
def test_an_arn_matches_a_symbol(pattern, arn, expected):
    assert arn_matches(pattern, arn) is expected


@pytest.mark.parametrize(("named", "expected"), [("uploads", "admitted"), ("archive", "refused")])
def test_the_id_and_the_arn_of_a_lookup_are_one_bucket(named, expected):
    lookups = "".join(
        resource("aws_s3_bucket", name, block="data", bucket=f'"example-{name}"') for name in ("uploads", "archive")
    )
    notification = """resource "aws_s3_bucket_notification" "uploads" {
      bucket = data.aws_s3_bucket.uploads.id
      lambda_function { lambda_function_arn = aws_lambda_function.worker.arn }
    }
    """
    permitted = permission("aws_lambda_function.worker.arn", f"data.aws_s3_bucket.{named}.arn", service="s3")
    assert results(lookups, WORKER, permitted, notification) == [expected]


def test_a_lookup_of_a_declared_name_is_that_resource():
    lookup = resource("aws_sqs_queue", "found", block="data", name='"inbox"')
    link = subscription("data.aws_sqs_queue.found.arn")
    assert results(ORDERS, INBOX, lookup, link) == ["refused"]
    assert results(ORDERS, INBOX, lookup, link, grant("aws_sqs_queue.inbox.id")) == ["admitted"]


def test_two_lookups_may_be_one():
    lookups = [resource("aws_sns_topic", name, block="data", name=f"var.{name}") for name in ("a", "b")]
    link = subscription("aws_sqs_queue.inbox.arn", topic="data.aws_sns_topic.a.arn")
    policy = grant("aws_sqs_queue.inbox.id", "data.aws_sns_topic.b.arn")
    assert results(*lookups, INBOX, link, policy) == ["unknown"]


@pytest.mark.parametrize(
    ("arn", "url"),
    [
        ("module.inbox.sqs_arn", "module.inbox.sqs_id"),
        ("var.inbox_arn", "var.inbox_url"),
        ("data.aws_sqs_queue.inbox.arn", "data.aws_sqs_queue.inbox.url"),
    ],
)
@pytest.mark.slow
def test_a_policy_for_an_external_queue_admits_and_refuses(arn, url):
    origins = module("inbox", "example/queue/aws"), resource("aws_sqs_queue", "inbox", block="data", name='"inbox"')
    links = subscription(arn), subscription(arn, topic="aws_sns_topic.returns.arn", name="returns")
    assert results(ORDERS, RETURNS, *origins, *links, grant(url, resource_arn=arn)) == ["admitted", "refused"]


def test_a_policy_for_a_modules_other_queue_decides_nothing():
    policy = grant("module.inbox.dlq_url", "aws_sns_topic.returns.arn")
    parts = ORDERS, RETURNS, module("inbox", "example/queue/aws"), subscription("module.inbox.queue_arn"), policy
    assert results(*parts) == ["unchecked"]


@pytest.mark.slow
def test_a_policy_for_a_modules_queue_is_not_for_a_declared_one():
    parts = ORDERS, INBOX, module("other", "example/queue/aws"), subscription("aws_sqs_queue.inbox.arn")
    assert results(*parts, grant("module.other.queue_url")) == ["refused"]
    assert results(*parts, grant("var.queue_url")) == ["unknown"]


@pytest.mark.parametrize(("topic", "expected"), [("orders", "admitted"), ("returns", "unchecked")])
def test_a_permission_for_an_external_function_can_only_admit(topic, expected):
    permitted = permission("module.worker.function_name", f"aws_sns_topic.{topic}.arn")
    link = subscription("module.worker.function_arn", protocol="lambda")
    assert results(ORDERS, RETURNS, module("worker", "example/function/aws"), permitted, link) == [expected]


def test_a_function_polls_the_queue_of_a_module():
    arguments = {"event_source_arn": "module.inbox.sqs_arn", "function_name": "aws_lambda_function.worker.arn"}
    mapping = resource("aws_lambda_event_source_mapping", "inbox", **arguments)
    assert results(ORDERS, WORKER, module("inbox", "example/queue/aws"), mapping) == ["admitted"]


def twins(first, second, source="aws_sns_topic.orders.arn"):
    """Return one topic name for two providers. The function admits only `source`."""
    return (
        f'provider "aws" {{\n{first}\n}}\nprovider "aws" {{\nalias = "twin"\n{second}\n}}\n',
        'data "aws_region" "own" {}\n',
        ORDERS,
        resource("aws_sns_topic", "twin", name='"orders"', provider="aws.twin"),
        WORKER,
        permission("aws_lambda_function.worker.arn", source),
        subscription("aws_lambda_function.worker.arn", protocol="lambda"),
        subscription("aws_lambda_function.worker.arn", "aws_sns_topic.twin.arn", "lambda", "twin", provider="aws.twin"),
    )


IRELAND, VIRGINIA = 'region = "eu-west-1"', 'region = "us-east-1"'
ROLE = IRELAND + '\nassume_role { role_arn = "arn:aws:iam::%s:role/deploy" }'


@pytest.mark.parametrize(
    ("parts", "twin"),
    [
        (twins(IRELAND, VIRGINIA), "refused"),
        (twins(IRELAND, VIRGINIA, '"arn:aws:sns:eu-west-1:*:orders"'), "refused"),
        (twins(IRELAND, VIRGINIA, '"arn:aws:sns:${data.aws_region.own.name}:*:orders"'), "refused"),
        (twins(IRELAND, VIRGINIA, '"arn:aws:sns:*:*:orders"'), "admitted"),
        (twins(ROLE % "111122223333", ROLE % "444455556666"), "refused"),
        (twins("region = var.main", "region = var.standby"), "unknown"),
    ],
)
def test_one_name_in_two_places_is_two_topics(parts, twin):
    assert results(*parts) == ["admitted", twin]


@pytest.mark.parametrize(
    ("region", "expected"), [("eu-west-1", "refused"), ("${var.region}", "refused"), ("us-east-1", "unchecked")]
)
def test_an_arn_in_text_names_a_declared_queue_unless_its_region_differs(region, expected):
    link = subscription(f'format("arn:aws:sqs:%s:%s:inbox", "{region}", data.aws_caller_identity.own.account_id)')
    assert results(f'provider "aws" {{ {IRELAND} }}\n', ORDERS, INBOX, link) == [expected]


ALIAS = resource("aws_lambda_alias", "live", name='"live"', function_name="aws_lambda_function.worker.arn")


@pytest.mark.parametrize(
    ("target", "function", "qualifier", "expected"),
    [
        ("aws_lambda_alias.live.arn", '"worker"', '"live"', "admitted"),
        ("aws_lambda_alias.live.arn", "aws_lambda_alias.live.arn", "aws_lambda_alias.live.name", "admitted"),
        ('"${aws_lambda_function.worker.arn}:live"', '"worker"', "null", "refused"),
        ("aws_lambda_function.worker.arn", '"worker"', '"live"', "refused"),
        ("aws_lambda_function.worker.qualified_arn", '"worker"', "aws_lambda_function.worker.version", "admitted"),
        ("aws_lambda_function.worker.qualified_arn", '"worker"', "null", "unchecked"),
    ],
)
def test_an_alias_has_its_own_permissions(target, function, qualifier, expected):
    permitted = permission(function, qualifier=qualifier)
    assert results(ORDERS, WORKER, ALIAS, permitted, subscription(target, protocol="lambda")) == [expected]


def template(endpoint, permitted):
    granted = {"Action": "lambda:InvokeFunction", "Principal": "sns.amazonaws.com", "FunctionName": permitted}
    resources = {
        "Orders": ("SNS::Topic", {"Subscription": [{"Protocol": "lambda", "Endpoint": endpoint}]}),
        "Worker": ("Lambda::Function", {"FunctionName": {"Fn::Sub": "${Stage}-worker"}}),
        "Version": ("Lambda::Version", {"FunctionName": {"Ref": "Worker"}}),
        "Permission": ("Lambda::Permission", granted),
    }
    entries = {name: {"Type": f"AWS::{type_}", "Properties": stated} for name, (type_, stated) in resources.items()}
    parameters = {name: {"Type": "String"} for name in ("Stage", "Other")}
    write({"template.json": json.dumps({"Parameters": parameters, "Resources": entries}, indent=1)})
    return [code.split()[0] for code in codes(check())]


JOINED = ["arn:", {"Ref": "AWS::Partition"}, ":lambda:", {"Ref": "AWS::Region"}, ":", {"Ref": "AWS::AccountId"}]


@pytest.mark.parametrize(
    ("endpoint", "permitted", "expected"),
    [
        ({"Ref": "Version"}, {"Fn::Sub": "${Worker}:${Version.Version}"}, []),
        ({"Ref": "Version"}, {"Ref": "Worker"}, ["MOM803"]),
        ({"Fn::Join": ["", [*JOINED, ":function:", {"Ref": "Worker"}]]}, {"Fn::Sub": "${Stage}-worker"}, []),
        ({"Fn::Join": ["", [*JOINED, ":function:", {"Ref": "Worker"}]]}, {"Fn::Sub": "${Stage}-other"}, ["MOM803"]),
        ({"Fn::GetAtt": ["Worker", "Arn"]}, {"Fn::Sub": "${Other}-worker"}, ["MOM816"]),
    ],
)
def test_a_template_names_a_function_in_text(endpoint, permitted, expected):
    assert template(endpoint, permitted) == expected
    assert verdict(check()).startswith("Proved") == (not expected)


def named_rules(number):
    bus = {"event_bus_name": f'"bus{number}"'}
    rule = resource("aws_cloudwatch_event_rule", f"r{number}", name='"all"', schedule_expression='"rate(1 day)"', **bus)
    return rule + resource("aws_cloudwatch_event_target", f"t{number}", rule='"all"', arn='"arn:aws:ssm:::x"', **bus)


def foreign_queues(number):
    return subscription(f'"arn:aws:sqs:eu-west-1:{100000000000 + number}:inbox"', name=f"s{number}")


@pytest.mark.slow
@pytest.mark.parametrize("link", [named_rules, foreign_queues])
def test_resources_with_one_name_are_not_compared_in_pairs(link):
    count = 100
    with mock.patch.object(catalogue, "same_resource", wraps=same_resource) as compare:
        assert len(results(ORDERS, *map(link, range(count)))) == count
    assert compare.call_count < 10 * count


@pytest.mark.parametrize(("alias", "expected"), [("alias/aws/sqs", "refused"), ("alias/shared", "unknown")])
def test_a_lookup_of_a_key_alias_is_that_key(alias, expected):
    lookup = resource("aws_kms_alias", "key", block="data", name=f'"{alias}"')
    queue = resource("aws_sqs_queue", "inbox", kms_master_key_id="data.aws_kms_alias.key.target_key_arn")
    parts = ORDERS, lookup, queue, subscription("aws_sqs_queue.inbox.arn"), grant("aws_sqs_queue.inbox.id")
    assert results(*parts) == [expected]


@pytest.mark.parametrize(("topic", "expected"), [("orders", []), ("returns", ["MOM803 error"])])
def test_a_plan_holds_the_arn_and_url_of_a_lookup(topic, expected):
    place = "eu-west-1:111122223333"
    arn, url = f"arn:aws:sqs:{place}:inbox", "https://sqs.eu-west-1.amazonaws.com/111122223333/inbox"
    statement = allow(SNS, "sqs:SendMessage", arn, f"arn:aws:sns:{place}:{topic}")
    link = {"topic_arn": f"arn:aws:sns:{place}:orders", "protocol": "sqs", "endpoint": arn}

    def entry(type_, values, mode="managed"):
        address = f"data.{type_}.inbox" if mode == "data" else f"{type_}.inbox"
        return {"address": address, "mode": mode, "type": type_, "name": "inbox", "values": values}

    entries = [
        entry("aws_sqs_queue", {"name": "inbox", "arn": arn, "url": url}, "data"),
        entry("aws_sqs_queue_policy", {"queue_url": url, "policy": json.dumps({"Statement": [statement]})}),
        entry("aws_sns_topic_subscription", link),
    ]
    module_ = {"root_module": {"resources": entries}}
    write({"plan.json": json.dumps({"format_version": "1.2", "planned_values": module_, "configuration": module_})})
    report = check()
    assert (codes(report), report.verdict.coverage.covered) == (expected, 1)

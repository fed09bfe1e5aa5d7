"""The verdict on each kind of link, in every format. The expected values follow AWS's documentation."""

import random

import pytest

from tests.readers.products.aws.deployments import (
    ALARMS,
    EVENTS,
    FORMATS,
    SNS,
    Deployment,
    Ref,
    allow,
    random_deployment,
)
from tests.support.budget import seeds
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
SEND, PUBLISH, PUT = "sqs:SendMessage", "sns:Publish", "events:PutEvents"
TILL = {"source": ["shop.till"]}
ERROR, WARNING, NOTE = ["MOM803 error"], ["MOM803 warning"], ["MOM816 note"]
TOPIC, OTHER, QUEUE = Ref("topic", "orders"), Ref("topic", "refunds"), Ref("queue", "ledger")
CASES = {}


def case(*expected):
    return lambda build: CASES.setdefault(build.__name__, (build, [*expected]))


def subscribed(deployment, *statements, key=None, **options):
    deployment.store("topic", OTHER.name)
    deployment.subscribe(deployment.store("topic", TOPIC.name), deployment.store("queue", QUEUE.name, key), **options)
    if statements:
        deployment.policy(QUEUE, *statements)


def admitted(deployment, **options):
    subscribed(deployment, allow(SNS, SEND, QUEUE, TOPIC), **options)


def chain(deployment, names, patterns):
    buses = {name: deployment.add("bus", name) for name in dict.fromkeys(names)}
    role = deployment.role("forwarder", allow(None, PUT, [*buses.values()]))
    for number, pattern in enumerate(patterns):
        deployment.rule(f"hop{number}", buses[names[number]], pattern, buses[names[number + 1]], role)


def rule_to_topic(deployment, **options):
    admitted(deployment, **options)
    deployment.rule("till", None, TILL, TOPIC)
    deployment.policy(TOPIC, allow(EVENTS, PUBLISH, TOPIC))


@case()
def fan_out_with_own_key(d):
    admitted(d, key=d.key("own", SNS), filter_policy={"grams": [{"numeric": ["<=", 100]}]})


@case(*ERROR)
def key_for_another_service(d):
    admitted(d, key=d.key("own", EVENTS))


@case(*ERROR)
def second_topic_not_in_policy(d):
    subscribed(d, allow(SNS, SEND, QUEUE, OTHER))


@case(*ERROR)
def queue_without_policy(d):
    subscribed(d)


@case("MOM817 warning")
def two_policies(d):
    admitted(d)
    d.policy(QUEUE, allow(SNS, SEND, QUEUE, OTHER))


@case(*ERROR)
def alarm_to_managed_key(d):
    d.alarm("backlog", d.store("topic", "pager", "alias/aws/sns"))


@case()
def alarm_with_default_policy(d):
    d.alarm("backlog", d.store("topic", "pager"))


@case(*ERROR)
def alarm_with_replaced_default_policy(d):
    d.alarm("backlog", d.store("topic", TOPIC.name))
    d.policy(TOPIC, allow(EVENTS, PUBLISH, TOPIC))


@case(*ERROR)
def rule_with_default_policy(d):
    d.rule("till", None, TILL, d.store("topic", "pager"))


@case(*NOTE)
def topic_policy_that_names_the_rule(d):
    rule = d.rule("till", None, TILL, d.store("topic", TOPIC.name))
    d.policy(TOPIC, allow(EVENTS, PUBLISH, TOPIC, rule))


@case()
def disabled_rule(d):
    d.alarm("backlog", d.store("topic", TOPIC.name))
    d.rule("till", None, TILL, TOPIC, state="DISABLED")


@case("MOM811 warning")
def dead_letter_queue_without_policy(d):
    rule = d.rule("till", None, TILL, d.store("queue", QUEUE.name), dead_letters=d.store("queue", "failed"))
    d.policy(QUEUE, allow(EVENTS, SEND, QUEUE, rule))


@case(*NOTE)
def dead_letter_queue_with_role(d):
    role = d.role("sender", allow(None, SEND, "*"))
    d.rule("till", None, TILL, d.store("queue", QUEUE.name), role, d.store("queue", "failed"))


@case(*NOTE)
def role_with_managed_key(d):
    d.rule(
        "till", None, TILL, d.store("queue", QUEUE.name, "alias/aws/sqs"), d.role("sender", allow(None, SEND, QUEUE))
    )


@case(*ERROR)
def role_for_another_service(d):
    d.rule("till", None, TILL, d.store("queue", QUEUE.name), d.role("sender", allow(None, SEND, QUEUE), trusted=ALARMS))


@case(*ERROR)
def function_that_admits_another_rule(d):
    function = d.add("function", "audit")
    d.permit(function, EVENTS, d.rule("till", None, TILL, function))
    d.rule("web", None, {"source": ["shop.web"]}, function)


@case(*WARNING)
def second_hop_between_buses(d):
    chain(d, ["shop", "region", "office"], [TILL, TILL])


@case()
def other_events_on_the_second_hop(d):
    chain(d, ["shop", "region", "office"], [TILL, {"source": ["region.stock"]}])


@case("MOM801 warning")
def cycle_of_buses(d):
    chain(d, ["shop", "region", "shop"], [TILL, TILL])


@case("MOM801 error")
def cycle_of_dead_letter_queues(d):
    first, second = d.store("queue", "first"), d.store("queue", "second")
    d.redrive(first, second)
    d.redrive(second, first)


def service_events(d):
    function, bus = d.add("function", "audit"), d.add("bus", "shop")
    d.permit(function, EVENTS, d.rule("uploads", bus, {"source": ["aws.s3"]}, function))
    return bus


CASES["service_events_on_a_custom_bus"] = service_events, ["MOM805 warning"]


@case()
def forwarded_service_events(d):
    bus = service_events(d)
    d.rule("forward", None, {"source": [{"prefix": "aws."}]}, bus, d.role("forwarder", allow(None, PUT, bus)))


@case("MOM805 warning")
def attribute_filter_behind_a_rule(d):
    rule_to_topic(d, filter_policy=TILL)


@case()
def body_filter_behind_a_rule(d):
    rule_to_topic(d, filter_policy=TILL, scope="MessageBody")


@case("MOM805 warning")
def body_filter_for_other_events(d):
    rule_to_topic(d, filter_policy={"source": ["shop.web"]}, scope="MessageBody")


@case(*ERROR, "MOM813 error", *NOTE)
def malformed_filter_beside_a_fault(d):
    admitted(d, filter_policy={"grams": [{"numeric": ["<>", 1]}]})
    d.rule("till", None, TILL, OTHER)


def assert_verdict(deployment, form, expected):
    write(deployment.files(form))
    report = check()
    assert codes(report) == sorted(expected)
    assert verdict(report).startswith("Proved") == (not expected)


@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.parametrize("name", CASES)
@pytest.mark.sample(19)
def test_every_format_gives_the_verdict(name, form):
    (build, expected), deployment = CASES[name], Deployment()
    build(deployment)
    assert_verdict(deployment, form, expected)


def condition(test, key, value):
    return {"Condition": {test: {key: value}}}


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"Action": "SQS:send*", "Principal": "*", "Resource": "*"}, []),
        ({"Action": "sqs:ReceiveMessage"}, ERROR),
        ({"Principal": {"AWS": "arn:aws:iam::111122223333:root"}}, ERROR),
        ({"Resource": QUEUE.id}, ERROR),
        ({"Resource": "arn:aws:sqs:*:*:ledger"}, []),
        ({"Resource": "arn:aws:sqs:*:*:ledger-failed"}, ERROR),
        (condition("ArnLike", "AWS:SourceArn", "arn:aws:sns:*:*:ord*"), []),
        (condition("ArnLike", "aws:SourceArn", "arn:aws:sns:*:*:ref*"), ERROR),
        (condition("StringEquals", "aws:SourceArn", "arn:aws:sns:*"), ERROR),
        (condition("ArnNotEquals", "aws:SourceArn", OTHER), []),
        (condition("StringEquals", "aws:SourceAccount", "<var.account>"), []),
        (condition("StringEquals", "aws:SourceAccount", "444455556666"), NOTE),
        (condition("StringEquals", "aws:PrincipalOrgID", "o-1"), ERROR),
        (condition("ArnEquals", "aws:SourceArn", "<var.topic>"), NOTE),
    ],
)
def test_a_statement(changes, expected):
    subscribed(deployment := Deployment(), allow(SNS, SEND, QUEUE) | changes)
    assert_verdict(deployment, "terraform", expected)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, ERROR),
        (condition("Bool", "aws:SecureTransport", "false"), []),
        (condition("ArnNotEquals", "aws:SourceArn", TOPIC), []),
        (condition("NotIpAddress", "aws:SourceIp", "192.0.2.0/24"), NOTE),
    ],
)
def test_a_deny_statement(changes, expected):
    deny = {"Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Resource": QUEUE, **changes}
    subscribed(deployment := Deployment(), allow(SNS, SEND, QUEUE), deny)
    assert_verdict(deployment, "documents", expected)


@pytest.mark.parametrize("form", ["terraform", "yaml"])
@pytest.mark.parametrize(("account", "expected"), [("444455556666", []), ("111122223333", ERROR)])
def test_a_variable_names_the_account(form, account, expected):
    statement = allow(SNS, SEND, QUEUE) | condition("StringEquals", "aws:SourceAccount", "444455556666")
    subscribed(deployment := Deployment(), statement)
    write(deployment.files(form))
    assert codes(check(variables={"AWS.AccountId": account})) == expected


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("form", FORMATS)
def test_removing_a_needed_grant_gives_a_finding(form, seed):
    clean, grants = random_deployment(seed)
    assert_verdict(clean, form, [])
    write(random_deployment(seed, without=random.Random(seed).randrange(grants))[0].files(form))
    assert codes(check()) in (ERROR, ["MOM811 warning"])

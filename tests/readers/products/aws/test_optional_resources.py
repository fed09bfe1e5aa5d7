"""Tests Terraform links whose resources or values depend on variables without a value."""

from __future__ import annotations

import pytest

from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

ON, OFF = "count = var.on ? 1 : 0", "count = var.on ? 0 : 1"
TOPICS = 'resource "aws_sns_topic" "orders" { name = "orders" }\nresource "aws_sns_topic" "other" { name = "other" }\n'
ORDERS, OTHER = "aws_sns_topic.orders.arn", "aws_sns_topic.other.arn"
QUEUE = "aws_sqs_queue.inbox"
PROVED, REFUSED, UNKNOWN = set(), {"MOM803"}, {"MOM816"}


def rows(values):
    """Return test parameters."""
    return [pytest.param(*row) if isinstance(row, tuple) else row for row in values]


def found(*texts, **files):
    write({"main.tf": "\n".join((TOPICS, *texts)), **{f"{name}/main.tf": text for name, text in files.items()}})
    return {finding.code for finding in check().findings}


def block(kind, type_, name, *lines):
    return f'{kind} "{type_}" "{name}" {{\n' + "\n".join(lines) + "\n}\n"


def queue(meta="", name='"inbox"'):
    return block("resource", "aws_sqs_queue", "inbox", meta, f"name = {name}")


def subscription(meta="", endpoint=f"{QUEUE}.arn", topic=ORDERS):
    lines = (meta, f"topic_arn = {topic}", 'protocol = "sqs"', f"endpoint = {endpoint}")
    return block("resource", "aws_sns_topic_subscription", "inbox", *lines)


def grant(source, resource='"*"'):
    return f"""jsonencode({{ Statement = [{{
      Effect = "Allow", Principal = "*", Action = "sqs:SendMessage", Resource = {resource},
      Condition = {{ ArnEquals = {{ "aws:SourceArn" = {source} }} }}
    }}] }})"""


def policy(document, meta="", url=f"{QUEUE}.id", name="inbox"):
    return block("resource", "aws_sqs_queue_policy", name, meta, f"queue_url = {url}", f"policy = {document}")


def statement(sources):
    return f"""
        actions   = ["sqs:SendMessage"]
        resources = ["*"]
        principals {{
          type        = "Service"
          identifiers = ["sns.amazonaws.com"]
        }}
        condition {{
          test     = "ArnEquals"
          variable = "aws:SourceArn"
          values   = {sources}
        }}
    """


def document(*lines):
    return block("data", "aws_iam_policy_document", "inbox", *lines) + policy("data.aws_iam_policy_document.inbox.json")


def dynamic(items, sources):
    return f'dynamic "statement" {{\nfor_each = {items}\ncontent {{{statement(sources)}}}\n}}'


@pytest.mark.parametrize("count", [ON, "count = var.number", "count = var.on && length(var.names) > 0 ? 1 : 0"])
@pytest.mark.parametrize(
    "reference",
    rows(
        [
            "Q[0].A",
            "one(Q[*].A)",
            'join("", Q[*].A)',
            'element(concat(Q.*.A, [""]), 0)',
            "try(Q[0].A, null)",
            'coalesce(one(Q[*].A), "none")',
        ],
    ),
)
def test_an_optional_queue_keeps_its_identity(count, reference):
    arn, url = (reference.replace("Q", QUEUE).replace("A", name) for name in ("arn", "id"))
    shared = queue(count), subscription(count, arn)
    assert found(*shared, policy(grant(ORDERS, arn), count, url)) == PROVED
    assert found(*shared, policy(grant(OTHER, arn), count, url)) == REFUSED


@pytest.mark.parametrize(
    ("link_count", "policy_count", "expected"),
    rows(
        [
            ("count = local.count", ON, PROVED),
            ("count = var.on && var.more ? 1 : 0", ON, PROVED),
            ('count = var.env == "prod" ? 1 : 0', 'count = var.env != "dev" ? 1 : 0', PROVED),
            ("for_each = var.topics", "count = length(var.topics) > 0 ? 1 : 0", PROVED),
            (ON, "count = var.on && var.more ? 1 : 0", UNKNOWN),
            ("", ON, UNKNOWN),
            (ON, OFF, REFUSED),
            ("for_each = var.topics", "for_each = var.topics", UNKNOWN),
        ],
    ),
)
def test_a_policy_counts_if_it_exists_whenever_the_link_does(link_count, policy_count, expected):
    switch = "locals { count = !var.on ? 0 : 1 }"
    assert found(switch, queue(), subscription(link_count), policy(grant(ORDERS), policy_count)) == expected


@pytest.mark.parametrize(("switch", "expected"), [("var.on", PROVED), ("var.more", UNKNOWN)])
def test_a_switch_passes_through_the_input_of_a_module(switch, expected):
    call = f'module "grant" {{\nsource = "./grant"\nenabled = {switch}\nurl = {QUEUE}.id\ntopic = {ORDERS}\n}}'
    variables = 'variable "enabled" {}\nvariable "url" {}\nvariable "topic" {}\n'
    module = variables + policy(grant("var.topic"), "count = var.enabled ? 1 : 0", "var.url")
    assert found(queue(), subscription(ON), call, grant=module) == expected


@pytest.mark.parametrize(
    ("meta", "following", "instance"),
    rows(
        [
            ("for_each = var.queues", f"for_each = {QUEUE}", "each.value"),
            ("for_each = toset(var.names)", "for_each = toset(var.names)", f"{QUEUE}[each.value]"),
            (
                "for_each = { for own in var.queues : own.name => own if own.on }",
                f"for_each = {QUEUE}",
                f"{QUEUE}[each.key]",
            ),
            ('for_each = var.on ? toset(["a", "b"]) : []', f"for_each = {QUEUE}", "each.value"),
            ("count = length(var.names)", "count = length(var.names)", f"{QUEUE}[count.index]"),
            ("count = var.number", f"count = length({QUEUE})", f"element({QUEUE}, count.index)"),
        ],
    ),
)
def test_each_of_an_unknown_number_of_queues_is_judged(meta, following, instance):
    shared = queue(meta, "null"), subscription(following, f"{instance}.arn")
    assert found(*shared, policy(grant(ORDERS), following, f"{instance}.id")) == PROVED
    assert found(*shared, policy(grant(OTHER), following, f"{instance}.id")) == REFUSED


def test_the_first_instance_does_not_stand_for_the_others():
    count = "count = var.number"
    links = subscription(count, f"{QUEUE}[count.index].arn")
    assert found(queue(count, "null"), links, policy(grant(ORDERS), count, f"{QUEUE}[0].id")) == UNKNOWN


@pytest.mark.parametrize(
    ("form", "first", "second", "expected"),
    rows(
        [
            ('terraform.workspace == "dev" ? {} : {}', ORDERS, f"[{ORDERS}, {OTHER}]", PROVED),
            ('terraform.workspace == "dev" ? {} : {}', OTHER, f"[{OTHER}]", REFUSED),
            ('terraform.workspace == "dev" ? {} : {}', ORDERS, OTHER, UNKNOWN),
            ("{{ dev = {}, prod = {} }}[terraform.workspace]", OTHER, f"[{OTHER}]", REFUSED),
            ("lookup({{ dev = {} }}, var.env, {})", ORDERS, f"[{ORDERS}]", PROVED),
            ("lookup({{ dev = {} }}, var.env, {})", ORDERS, OTHER, UNKNOWN),
        ],
    ),
)
def test_a_verdict_holds_if_every_branch_has_it(form, first, second, expected):
    assert found(queue(), subscription(), policy(form.format(grant(first), grant(second)))) == expected


@pytest.mark.parametrize(("count", "expected"), [(ON, PROVED), (OFF, REFUSED), ("", UNKNOWN)])
def test_a_dynamic_statement_follows_its_switch(count, expected):
    statements = f"statement {{{statement(f'[{OTHER}]')}}}", dynamic("var.on ? [1] : []", f"[{ORDERS}]")
    assert found(queue(), subscription(count), document(*statements)) == expected


@pytest.mark.parametrize(
    "grants",
    [
        document(dynamic("aws_sns_topic.all", "[statement.value.arn]")),
        document(f"statement {{{statement('[for topic in aws_sns_topic.all : topic.arn]')}}}"),
        document(f"statement {{{statement('values(aws_sns_topic.all)[*].arn')}}}"),
        policy(grant("[for topic in aws_sns_topic.all : topic.arn]")),
    ],
    ids=["dynamic", "for", "splat", "json"],
)
def test_a_policy_lists_an_unknown_number_of_topics(grants):
    topics = block("resource", "aws_sns_topic", "all", "for_each = var.topics")
    assert (
        found(topics, queue(), subscription("for_each = aws_sns_topic.all", topic="each.value.arn"), grants) == PROVED
    )
    assert found(topics, queue(), subscription(), grants) == REFUSED


@pytest.mark.parametrize(("source", "expected"), [(ORDERS, PROVED), (OTHER, REFUSED)])
def test_each_choice_of_a_destination_is_a_link(source, expected):
    spare = block("resource", "aws_sqs_queue", "spare", f"policy = {grant(source)}")
    link = subscription("", f"var.on ? {QUEUE}.arn : aws_sqs_queue.spare.arn")
    assert found(queue(), policy(grant(ORDERS)), spare, link) == expected


@pytest.mark.parametrize(
    ("name", "stated", "expected"),
    [
        ('"${lower(var.env)}-inbox"', '"${lower(var.env)}-inbox"', PROVED),
        ('"${lower(var.env)}-inbox"', '"${upper(var.env)}-inbox"', UNKNOWN),
        ('format("${var.env}-%s", "inbox")', '"${var.env}-inbox"', PROVED),
        ('replace(var.env, "_", "-")', 'replace(var.env, "_", "-")', PROVED),
        ("merge(var.names, { a = 1 }).inbox", "merge(var.names, { a = 1 }).inbox", PROVED),
        ('"${var.on ? "a" : "b"}-inbox"', '"${var.on ? "a" : "b"}-inbox"', PROVED),
        ('"${var.on ? "a" : "b"}-inbox"', '"${var.on ? "b" : "a"}-inbox"', UNKNOWN),
    ],
)
def test_a_function_of_an_unset_variable_equals_only_itself(name, stated, expected):
    resource = f'"arn:aws:sqs:*:*:${{{stated}}}"'
    assert found(queue(name=name), subscription(), policy(grant(ORDERS, resource))) == expected


@pytest.mark.parametrize(
    ("service", "count", "expected"), rows([("sns", "", PROVED), ("s3", "", UNKNOWN), ("s3", ON, REFUSED)])
)
def test_an_optional_key_refuses_only_a_link_that_needs_it(service, count, expected):
    allow = f'Effect = "Allow", Action = "kms:*", Resource = "*", Principal = {{ Service = "{service}.amazonaws.com" }}'
    key = block("resource", "aws_kms_key", "inbox", ON, f"policy = jsonencode({{ Statement = [{{ {allow} }}] }})")
    encrypted = queue("kms_master_key_id = one(aws_kms_key.inbox[*].arn)")
    assert found(key, encrypted, subscription(count), policy(grant(ORDERS))) == expected


@pytest.mark.parametrize(("meta", "key"), rows([(ON, "count.index"), ("for_each = var.queues", "each.key")]))
@pytest.mark.slow
def test_the_advised_policy_is_for_each_instance(meta, key):
    declared = queue(meta), subscription(meta, f"{QUEUE}[{key}].arn")
    assert found(*declared) == REFUSED
    (finding,) = check().findings
    assert found(*declared, finding.help[finding.help.index('resource "') :]) == PROVED

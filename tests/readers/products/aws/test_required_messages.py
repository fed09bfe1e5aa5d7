"""``message`` in requirements, and the filter values in ``init --requirements`` and ``diff``."""

import json
import re
import subprocess
from pathlib import Path

import jsonschema
import pytest

from momlint.report.schema import diff_schema
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

SHOP = """\
resource "aws_cloudwatch_event_bus" "shop" { name = "shop" }
resource "aws_cloudwatch_event_rule" "orders" {
  event_bus_name = aws_cloudwatch_event_bus.shop.name
  event_pattern  = jsonencode({ source = ["till"], detail-type = ["Sale", "Refund"] })
}
resource "aws_cloudwatch_event_target" "orders" {
  rule           = aws_cloudwatch_event_rule.orders.name
  event_bus_name = aws_cloudwatch_event_bus.shop.name
  arn            = aws_sqs_queue.ledger.arn
  dead_letter_config { arn = aws_sqs_queue.failed.arn }
}
resource "aws_sns_topic" "orders" { name = "orders" }
resource "aws_sns_topic_subscription" "shipping" {
  topic_arn     = aws_sns_topic.orders.arn
  protocol      = "sqs"
  endpoint      = aws_sqs_queue.shipping.arn
  filter_policy = jsonencode({ event_type = ["order.paid", "order.created"] })
}
""" + "".join(
    f"""\
resource "aws_sqs_queue" "{label}" {{
  name   = "{name}"
  policy = jsonencode({{ Statement = [{{ Effect = "Allow", Principal = "*", Action = "sqs:*", Resource = "*" }}] }})
}}
"""
    for label, name in (("shipping", "prod-shipping"), ("ledger", "ledger"), ("failed", "failed"))
)
RULE_LINE, FILTER_LINE = 4, 17
ONLY_PAID = SHOP.replace(', "order.created"', "")
TO_SHIPPING = "publishers: [topic/orders], subscribers: [queue/shipping]"
NOT_SHIPPING = "publishers: [topic/orders], never: [queue/shipping]"
TO_LEDGER = "publishers: [bus/shop], subscribers: [queue/ledger]"
CREATED = '{"MessageAttributes": {"event_type": {"DataType": "String", "StringValue": "order.created"}}}'


def require(entry, module=SHOP, key="wanted", files=None):
    topology = f'momlint: 1\ndeployment: .\ntopics:\n  "{key}": {{{entry}}}\n'
    write({"main.tf": module, "topology.yaml": topology, **(files or {})})
    return check()


def places(report):
    return [(finding.code, finding.file, finding.span.start.line) for finding in report.findings]


def states(report):
    return [requirement.state for requirement in report.verdict.requirements]


@pytest.mark.parametrize("message", [CREATED, "created.json"])
@pytest.mark.slow
def test_a_message_fails_at_the_filter_that_drops_it(message):
    entry, files = f"{TO_SHIPPING}, message: {message}", {"created.json": CREATED}
    assert verdict(require(entry, files=files)).startswith("Proved")
    report = require(entry, ONLY_PAID)
    assert (places(report), states(report)) == ([("MOM803", "main.tf", FILTER_LINE)], ["fails"])
    assert "`event_type`" in report.findings[0].message


@pytest.mark.slow
def test_a_forbidden_message_fails_at_the_filter_that_passes_it():
    entry = f"{NOT_SHIPPING}, message: {CREATED}"
    assert places(require(entry)) == [("MOM819", "main.tf", FILTER_LINE)]
    assert states(require(entry, ONLY_PAID)) == ["holds"]


@pytest.mark.slow
@pytest.mark.parametrize("route", [TO_SHIPPING, NOT_SHIPPING])
def test_an_unknown_match_never_holds(route):
    module = SHOP.replace('"order.created"', '"order.${var.verb}"') + 'variable "verb" {}\n'
    assert states(require(f"{route}, message: {CREATED}", module)) == ["depends-on-gap"]


@pytest.mark.slow
def test_a_field_that_every_event_has_is_unknown_if_the_message_omits_it():
    entry = "publishers: [bus/shop], never: [queue/ledger], message: {detail-type: Sale}"
    assert states(require(entry)) == ["depends-on-gap"]
    assert states(require(entry.replace("Sale", "Stocktake"))) == ["holds"]


@pytest.mark.slow
def test_an_inline_message_has_the_types_of_yaml():
    module = SHOP.replace('["order.paid", "order.created"]', '[{ numeric = [">", 5] }]')
    entry = TO_SHIPPING + ", message: {MessageAttributes: {event_type: %s}}"
    assert [states(require(entry % value, module)) for value in ("6", '"6"')] == [["holds"], ["fails"]]


@pytest.mark.parametrize("route", [TO_SHIPPING, NOT_SHIPPING])
@pytest.mark.slow
def test_a_label_is_unchecked_and_the_help_states_its_message(route):
    report = require(route, ONLY_PAID, key="order.created")
    assert (codes(report), states(report)) == (["MOM816 note"], ["unchecked"])
    advice = re.search(r"`(message: .*)`", report.findings[0].help)[1]
    assert states(require(f"{route}, {advice}", ONLY_PAID)) == ["fails" if route == TO_SHIPPING else "holds"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "module", "state"),
    [
        ("till/Sale", SHOP, "holds"),
        ("till/Stocktake", SHOP, "fails"),
        ("till", SHOP, "unchecked"),
        ("till/+", SHOP, "holds"),
        ("till/Sale", SHOP.replace('source = ["till"]', 'source = ["till"], detail = { vip = [true] }'), "unchecked"),
    ],
    ids=["decided", "dropped", "only-source", "wildcard", "detail"],
)
def test_the_key_of_an_event_is_checked_if_it_decides_every_filter(key, module, state):
    assert states(require(TO_LEDGER, module, key)) == [state]


@pytest.mark.slow
def test_a_label_holds_without_a_filter():
    assert states(require(TO_SHIPPING, re.sub(r"  filter_policy.*\n", "", SHOP))) == ["holds"]


@pytest.mark.parametrize(
    ("message", "place", "words"),
    [
        ("broken.json", ("broken.json", 2), "not valid JSON"),
        ("absent.json", ("topology.yaml", 4), "no such file"),
        ("../outside.json", ("topology.yaml", 4), "outside"),
        ("deep.json", ("topology.yaml", 4), "too deeply"),
        ("list.json", ("topology.yaml", 4), "must be an object"),
        ("{Source: till}", ("topology.yaml", 4), "PutEvents"),
        ("{detail: {total: .inf}}", ("topology.yaml", 4), "no number"),
        ("[a]", ("topology.yaml", 4), "not a list"),
        ("null", ("topology.yaml", 4), "no value"),
    ],
)
@pytest.mark.slow
def test_an_unusable_message_is_an_error(message, place, words):
    files = {"broken.json": '{"source":\n}', "list.json": "[]", "deep.json": "[" * 200_000}
    report = require(f"{TO_LEDGER}, message: {message}", files=files)
    assert (places(report), states(report)) == ([("MOM102", *place)], ["unchecked"])
    assert words in report.findings[0].message


@pytest.mark.slow
@pytest.mark.parametrize("header", ["deployment: .", "brokers: {a: , b: }\nlinks: [{between: [a, b]}]"])
def test_other_brokers_take_no_message(header):
    topics = "topics:\n  t: {publishers: [a], subscribers: [b], message: {x: 1}}\n"
    write({"a.conf": mosquitto("b:1883"), "b.conf": mosquitto(), "topology.yaml": f"momlint: 1\n{header}\n{topics}"})
    report = check()
    assert [finding.reason for finding in report.findings if finding.code == "MOM102"] == ["message-needs-content"]
    assert "holds" not in states(report)


@pytest.mark.slow
def test_the_cache_and_the_hook_notice_the_file(tmp_path_factory, monkeypatch):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    require(f"{TO_SHIPPING}, message: events/m.json")
    cache = ("--cache-dir", str(tmp_path_factory.mktemp("cache")))
    assert run("check", *cache)[0] == 1
    for text, code in ((CREATED, 0), (CREATED, 0), (CREATED.replace("created", "lost"), 1), (CREATED, 0)):
        write({"events/m.json": text})
        assert run("check", *cache)[0] == code
        assert run("check", *cache, "--force-exclude", "--changed", "events/m.json")[0] == code


@pytest.mark.slow
def test_init_writes_a_requirement_for_each_value_and_none_for_dead_letters():
    write({"main.tf": SHOP})
    write({"topology.yaml": (text := run("init", "--requirements")[1])})
    report = check()
    keys = {requirement.topic for requirement in report.verdict.requirements}
    assert keys == {"order.paid", "order.created", "till/Sale", "till/Refund"}
    assert verdict(report).startswith("Proved")
    assert "failed" not in text
    write({"main.tf": ONLY_PAID.replace('"Sale", ', "")})
    assert places(check()) == [("MOM803", "main.tf", RULE_LINE), ("MOM803", "main.tf", FILTER_LINE)]


@pytest.mark.slow
def test_init_writes_values_that_yaml_would_misread():
    values = '["true", "007", "null", "a#b+c", "", "é: \\"x\\"", 7, true, null, { prefix = "p" }, { exists = false }]'
    write({"main.tf": SHOP.replace('detail-type = ["Sale", "Refund"]', f"detail = {{ kind = {values} }}")})
    write({"topology.yaml": run("init", "--requirements")[1]})
    assert states(check()) == ["holds"] * 13


@pytest.mark.slow
def test_init_names_an_unknown_value_as_the_filter_does():
    module = SHOP.replace('source = ["till"]', "source = [var.till]") + 'variable "till" {}\n'
    write({"main.tf": module})
    write({"topology.yaml": (text := run("init", "--requirements")[1])})
    assert ('source: "${till}"' in text, states(check())) == (True, ["holds"] * 4)
    write({"main.tf": module.replace('"Sale", ', "")})
    assert places(check()) == [("MOM803", "main.tf", RULE_LINE)]


@pytest.mark.slow
def test_init_skips_a_deployment_without_a_checked_link():
    foreign = TEMPLATE.replace("!GetAtt Ledger.Arn", "arn:aws:kinesis:eu-west-2:111122223333:stream/s")
    write({"shop/main.tf": SHOP, "stream/template.yaml": foreign})
    write({"topology.yaml": run("init", "--requirements")[1]})
    assert verdict(check()).startswith("Proved")


TEMPLATE = """\
Resources:
  Ledger: {Type: AWS::SQS::Queue}
  Rule:
    Type: AWS::Events::Rule
    Properties:
      EventPattern:
        source: [till]
        # detail-type: [Loan]
        detail-type:
          - Refund
          - Sale
      Targets: [{Id: t, Arn: !GetAtt Ledger.Arn}]
  Policy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Ledger]
      PolicyDocument: {Statement: [{Effect: Allow, Principal: "*", Action: "sqs:*", Resource: "*"}]}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text", "line"),
    [("template.yaml", TEMPLATE, 9), ("main.tf", SHOP.replace('["till"], ', '["till"]\n    '), RULE_LINE + 1)],
    ids=["yaml", "terraform"],
)
def test_a_failure_and_a_change_point_at_the_field_in_a_long_filter(file, text, line):
    write({f"old/{file}": text, f"new/{file}": text.replace("Sale", "Loan")})
    write({"topology.yaml": run("init", "--requirements", "old")[1].replace("path: old", "path: new")})
    assert places(check()) == [("MOM803", f"new/{file}", line)]
    changes = json.loads(run("diff", "old", "new", "--format", "json")[1])["deployments"][0]["filter_values"]
    assert [change["line"] for change in changes] == [line, line]


def test_a_filter_is_reported_at_the_variable_that_lists_its_values():
    module = SHOP.replace('["order.paid", "order.created"]', "local.events") + 'locals { events = ["order.paid"] }\n'
    report = require(f"{TO_SHIPPING}, message: {CREATED}", module)
    assert places(report) == [("MOM803", "main.tf", module.count("\n"))]


def test_a_filter_that_lists_some_values_itself_is_reported_at_the_filter():
    module = SHOP.replace('"order.created"', "local.event") + 'locals { event = "order.sent" }\n'
    assert places(require(f"{TO_SHIPPING}, message: {CREATED}", module)) == [("MOM803", "main.tf", FILTER_LINE)]


@pytest.mark.slow
def test_diff_lists_the_values_that_a_destination_loses():
    write({"old/main.tf": SHOP, "new/main.tf": ONLY_PAID})
    for format_ in ("text", "markdown"):
        code, output = run("diff", "old", "new", "--format", format_)
        assert code == 1
        assert "the queue `prod-shipping` loses `order.created` in `event_type`" in output
        assert re.search(rf"new/main\S+{FILTER_LINE}", output)
        assert output.count("order.created") == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ('"Sale", ', "", {("lost", "Sale")}),
        ('"Sale"', '"Loan"', {("lost", "Sale"), ("gained", "Loan")}),
        ('"Sale", "Refund"', '"Refund", "Sale"', set()),
        ('"Sale"', '{ prefix = "Sa" }', {("gained", "Saexample")}),
        (', detail-type = ["Sale", "Refund"]', "", set()),
        ('["Sale", "Refund"]', '[{ anything-but = ["Sale"] }]', {("lost", "Sale"), ("gained", "Example")}),
    ],
)
@pytest.mark.sample(2)
def test_diff_blames_only_the_values_that_change_delivery(old, new, expected):
    write({"old/main.tf": SHOP, "new/main.tf": SHOP.replace(old, new)})
    document = json.loads(run("diff", "old", "new", "--format", "json")[1])
    jsonschema.validate(document, diff_schema())
    changes = document["deployments"][0].get("filter_values", [])
    assert {(change["kind"], change["value"]) for change in changes} == expected
    assert all((change["destination"], change["line"]) == ("queue/ledger", RULE_LINE) for change in changes)


@pytest.mark.slow
def test_diff_hides_a_secret_value():
    old = SHOP.replace("event_type", "password")
    write({"old/main.tf": old, "new/main.tf": old.replace("order.created", "s3cr3t-value")})
    for format_ in ("text", "json"):
        assert "s3cr3t" not in run("diff", "old", "new", "--format", format_)[1]


@pytest.mark.slow
def test_diff_against_a_revision_reads_the_forbidden_message():
    require(f"{NOT_SHIPPING}, message: m.json", ONLY_PAID, files={"m.json": CREATED})
    git = ("git", "-c", "user.name=t", "-c", "user.email=t@example.com")
    for words in (("init", "-q"), ("add", "."), ("commit", "-qm", "base")):
        subprocess.run([*git, *words], check=True)
    write({"main.tf": SHOP})
    code, output = run("diff", "--base", "HEAD")
    assert (code, "`prod-shipping` gains `order.created`" in output) == (1, True)
    Path("m.json").write_text(CREATED.replace("created", "lost"), encoding="utf-8")
    assert run("diff", "--base", "HEAD")[0] == 0
    Path("m.json").write_text("{", encoding="utf-8")
    assert "m.json:1" in run("diff", "--base", "HEAD")[1]

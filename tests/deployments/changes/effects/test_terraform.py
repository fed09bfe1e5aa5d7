"""Tests the effects of Terraform edits. The expected ones follow Terraform's manual and the providers' schemas."""

import pickle

import pytest

from momlint.deployments.changes.effects.findings import problems_of
from tests.deployments.changes.effects.histories import call, moved, removed, terraform_changes, topic

A, B = "kafka_topic.a", "kafka_topic.b"
PROTECTED = "lifecycle { prevent_destroy = true }"
UNKNOWN = 'variable "v" {}\n'
IMPORT = 'import {\n  to = kafka_topic.a\n  id = "orders"\n}\n'
OTHER = topic("other", '"other"')
SQS = "terraform-aws-modules/sqs/aws"


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def resource(type_, *lines):
    return "\n".join((f'resource "{type_}" "a" {{', *lines, "}\n"))


def queue(settings="", more=""):
    return resource("rabbitmq_queue", 'name = "orders"', more, "settings {", settings, "}")


def sqs(*lines):
    return resource("aws_sqs_queue", *lines)


def stream(line=""):
    return resource("jetstream_stream", 'name = "orders"', line)


def provider(host):
    return f'provider "kafka" {{ bootstrap_servers = ["{host}:9092"] }}\n'


def retention(value):
    return topic(more=f'config = {{ "retention.ms" = {value} }}')


EDITS = {
    "name": (topic(), topic(name='"sales"'), "replaced"),
    "equal value": (topic(), topic(partitions='"${2 * 3}"'), ""),
    "another file": (topic(), {"main.tf": None, "topics.tf": topic()}, ""),
    "last store": (topic(), "", "removed"),
    "shorter retention": (retention(-1), retention(1000), "trimmed"),
    "unlimited retention": (retention(1000), retention(-1), ""),
    "chain": (topic(), topic("c") + moved(B, "kafka_topic.c") + moved(A, B), ""),
    "reversed move": (topic(), topic("b") + moved(B, A), "recreated"),
    "move and edit": (topic(), topic("b", partitions=1) + moved(A, B), "recreated"),
    "count": (topic(), topic(more="count = 1"), ""),
    "for_each": (topic(), topic(more='for_each = toset(["x"])'), "recreated"),
    "shifted list": (
        topic(name='["x", "y"][count.index]', more="count = 2"),
        topic(name='["y"][count.index]', more="count = 1"),
        "removed recreated",
    ),
    "count in a moved module": (
        {"main.tf": call("m"), "child/main.tf": topic()},
        {"main.tf": call("n") + moved("module.m", "module.n"), "child/main.tf": topic(more="count = 1")},
        "recreated",
    ),
    "duplicate": (topic() + topic("b"), topic(), "pruned"),
    "forgotten": (topic(), removed(A), ""),
    "destroyed": (topic(), removed(A, "true"), "removed"),
    "import alone": (topic("b"), topic() + IMPORT, "recreated"),
    "import and edit": (topic("b"), topic(partitions=1) + IMPORT + removed(B), "recreated"),
    "protected": (topic(), topic(partitions=1, more=PROTECTED), "refused"),
    "protected instance": (topic(more="count = 1"), topic(more=f"count = 0\n{PROTECTED}"), "refused"),
    "protected block gone": (topic(more=PROTECTED), topic("b", more=PROTECTED), "recreated"),
    "ignored": (topic(), topic(partitions=1, more="lifecycle { ignore_changes = [partitions] }"), ""),
    "all ignored": (topic(), topic(name='"x"', more="lifecycle { ignore_changes = all }"), ""),
    "other ignored": (topic(), topic(partitions=1, more="lifecycle { ignore_changes = [config] }"), "recreated"),
    "invalid label": (topic("a.v1"), topic(), ""),
    "repeated label": (topic() + topic(name='"x"'), topic("b") + topic(name='"x"'), ""),
    "invalid name": (topic(name='"or ders"'), topic(), ""),
    "invalid reference": (topic() + 'output "o" { value = kafka_topic.b.name }', topic("b"), ""),
    "quoted reference": (topic() + 'output "o" { value = "kafka_topic.b.name" }', topic("b"), "recreated"),
    "syntax error": (topic(), topic() + "{", "unchecked"),
    "JSON": (topic(), {"main.tf": None, "main.tf.json": '{"resource": {"kafka_topic": {}}}'}, "unchecked"),
    "empty JSON": (topic(), {"main.tf": None, "main.tf.json": "{}"}, "removed"),
    "same unknown": (UNKNOWN + topic(name="lower(var.v)"), "\n" + UNKNOWN + topic(name="lower( var.v )"), ""),
    "other unknown": (UNKNOWN + topic(name="lower(var.v)"), UNKNOWN + topic(name="upper(var.v)"), "unchecked"),
    "unknown name": (UNKNOWN + topic(name='"${var.v}-x"'), UNKNOWN + topic("b", '"${var.v}-x"'), "recreated"),
    "unknown count": (topic(), UNKNOWN + topic(more="count = var.v"), "unchecked"),
    "same unknown count": (UNKNOWN + topic(more="count = var.v"), {"other.tf": OTHER}, ""),
    "unknown map": (retention(-1), UNKNOWN + topic(more="config = var.v"), "unchecked"),
    "remote module": (topic(), call("m", source="x/y/kafka") + moved(A, f"module.m.{A}"), "unchecked"),
    "renamed root": ({"x/main.tf": topic()}, {"x/main.tf": None, "y/main.tf": topic()}, ""),
    "edit in it": ({"x/main.tf": topic()}, {"x/main.tf": None, "y/main.tf": topic(partitions=1)}, "recreated"),
    "divided root": (
        {"x/main.tf": topic()},
        {"x/main.tf": None, "y/main.tf": topic(partitions=1), "z/main.tf": topic(partitions=2)},
        "unchecked",
    ),
    "other root": ({"x/main.tf": topic() + OTHER}, {"x/main.tf": OTHER, "y/main.tf": topic()}, "recreated"),
    "handed over": ({"x/main.tf": topic()}, {"x/main.tf": removed(A), "y/main.tf": topic() + IMPORT}, ""),
    "other environment": ({"x/main.tf": topic(), "y/main.tf": topic()}, {"x/main.tf": ""}, "removed"),
    "other cluster": (
        {"x/main.tf": provider("x") + topic()},
        {"x/main.tf": provider("x"), "y/main.tf": provider("y") + topic()},
        "removed",
    ),
    "queue defaults": (queue(), queue("durable = false\narguments = {}", 'vhost = "/"'), ""),
    "queue setting": (queue(), queue("durable = true"), "recreated"),
    "virtual host": (queue(), queue(more='vhost = "shop"'), "recreated"),
    "equal JSON": (queue("arguments_json = jsonencode({a = 1})"), queue(r'arguments_json = "{ \"a\": 1 }"'), ""),
    "ignored argument": (
        queue(),
        queue('arguments = { "x-expires" = 1 }', 'lifecycle { ignore_changes = [settings[0].arguments["x-expires"]] }'),
        "",
    ),
    "FIFO": (sqs('name = "q"'), sqs('name = "q.fifo"', "fifo_queue = true"), "replaced"),
    "prefix": (sqs('name_prefix = "p"'), sqs('name_prefix = "q"'), "replaced"),
    "computed name": (sqs('name = "q"'), sqs(), ""),
    "into the SQS module": (sqs('name = "q"'), call("m", 'name = "q"', SQS), "recreated"),
    "moved into it": (
        sqs('name = "q"'),
        call("m", 'name = "q"', SQS) + moved("aws_sqs_queue.a", "module.m.aws_sqs_queue.this[0]"),
        "",
    ),
    "its inputs": (call("m", 'name = "q"\ncreate_dlq = true', SQS), call("m", 'name = "r"', SQS), "replaced removed"),
    "stream storage": (stream(), stream('storage = "memory"'), "recreated"),
    "work queue": (stream(), stream('retention = "workqueue"'), "refused"),
    "mirror": (stream(), stream('mirror { name = "OTHER" }'), "recreated"),
    "lifted denial": (stream("deny_purge = true"), stream(), "refused"),
    "interest": (stream(), stream('retention = "interest"'), "unchecked"),
}


@pytest.mark.parametrize(("before", "after", "effects"), EDITS.values(), ids=EDITS)
def test_effect(before, after, effects):
    changes = terraform_changes(before, after)
    assert [change.effect for change in changes] == effects.split()
    assert len(problems_of(changes, [], [], lambda _: "accept it")) == len(changes)
    assert pickle.loads(pickle.dumps(changes)) == changes


def only_problem(before, after):
    (problem,) = problems_of(terraform_changes(before, after), [], [], lambda _: "accept it")
    return problem


def test_the_finding_is_at_the_edited_entry_of_a_variable_file():
    values = "v = {\n  x = { size = 6 }\n  y = {\n    size = %d\n  }\n}\n"
    files = {
        "main.tf": UNKNOWN + call("m", "for_each = var.v\nname = each.key\nn = each.value.size"),
        "child/main.tf": 'variable "n" {}\nvariable "name" {}\n' + topic(name="var.name", partitions="var.n"),
        "dev.tfvars": values % 6,
        "prod.tfvars": values % 6,
    }
    problem = only_problem(files, {"prod.tfvars": "\n" + values % 2})
    assert (problem.file, problem.span.start.line) == ("prod.tfvars", 5)
    assert [(place.file, place.span.start.line) for place in problem.related] == [("prod.tfvars (base)", 4)]


def test_a_renamed_module_is_reported_at_its_call():
    problem = only_problem({"main.tf": call("m"), "child/main.tf": topic()}, call("n"))
    assert problem.file == "main.tf"
    assert f"`from = module.m.{A}` and `to = module.n.{A}`" in problem.help


def test_the_advice_says_when_a_moved_block_is_not_enough():
    assert "undo the edit of `partitions`" in only_problem(topic(), topic("b", partitions=1)).help


@pytest.mark.parametrize(("argument", "has_policy"), [("x-max-length", True), ("x-queue-type", False)])
def test_a_policy_is_advised_only_if_it_can_set_the_argument(argument, has_policy):
    assert ("policy" in only_problem(queue(), queue(f'arguments = {{ "{argument}" = 1 }}')).help) is has_policy


def test_the_value_of_a_secret_argument_is_not_shown():
    assert "hunter2" not in repr(only_problem(queue(), queue('arguments = { "x-token" = "hunter2" }')))

"""Tests RabbitMQ bindings with undeclared ends, and topology objects that name no cluster."""

import json

import pytest
import yaml

from tests.readers.products.rabbitmq.objects import COMPLETE, QUEUES, member, operator_objects
from tests.support.repositories import check, codes, verdict, write
from tests.support.verdicts import proved_routes


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def operator(bindings):
    return {"k8s.yaml": yaml.safe_dump_all(operator_objects(bindings))}


def script(bindings):
    lines = ["exchange name=orders type=topic", *(f"queue name={queue}" for queue in QUEUES)]
    lines += (f"binding source={x} destination={q} routing_key='#'" for x, q in bindings)
    return {"setup.sh": "#!/bin/sh\n" + "".join(f"rabbitmqadmin declare {line}\n" for line in lines)}


def terraform(bindings):
    text = 'provider "rabbitmq" { endpoint = "http://hutch.example:15672" }\n'
    text += 'resource "rabbitmq_exchange" "x" {\n name = "orders"\n settings { type = "topic" }\n}\n'
    for queue in QUEUES:
        text += f'resource "rabbitmq_queue" "{queue}" {{\n name = "{queue}"\n settings {{ durable = true }}\n}}\n'
    for x, q in bindings:
        fields = f'source = "{x}"\n destination = "{q}"\n destination_type = "queue"\n routing_key = "#"\n vhost = "/"'
        text += f'resource "rabbitmq_binding" "{x}-{q}" {{\n {fields}\n}}\n'
    return {"main.tf": text}


def ansible(bindings):
    tasks = [{"community.rabbitmq.rabbitmq_exchange": {"name": "orders", "type": "topic"}}]
    tasks += ({"community.rabbitmq.rabbitmq_queue": {"name": queue}} for queue in QUEUES)
    tasks += (
        {"community.rabbitmq.rabbitmq_binding": {"name": x, "destination": q, "type": "queue", "routing_key": "#"}}
        for x, q in bindings
    )
    return {"site.yml": yaml.safe_dump([{"hosts": "all", "tasks": tasks}]), "inventory.ini": "hutch\n"}


def checked(files):
    write(files)
    return check()


@pytest.mark.parametrize("source", [operator, script, terraform, ansible])
@pytest.mark.parametrize(("ends", "name"), [(("media", "thumbnails"), "media"), (("orders", "archive"), "archive")])
def test_an_undeclared_end_among_complete_bindings(source, ends, name):
    report = checked(source([*COMPLETE, ends]))
    assert [(finding.reason, finding.data["broker"]) for finding in report.findings] == [("others-declared", name)]
    assert codes(report) == ["MOM808 warning"]
    assert verdict(report).startswith("Not proved: checked 3 bindings")


@pytest.mark.parametrize(
    ("bindings", "expected"),
    [
        ([COMPLETE[0], ("media", "thumbnails")], "Proved: checked 1 binding."),
        ([COMPLETE[0], ("media", "billing"), ("media", "thumbnails")], "Proved: checked 1 binding."),
        ([("media", "thumbnails")], "Nothing to prove"),
    ],
)
def test_an_assumed_end_is_named_and_not_proved(bindings, expected):
    report = checked(operator(bindings))
    assert codes(report) == []
    assert verdict(report).startswith(expected)
    assert "bindings need and the files lack: the exchange `media`." in verdict(report)
    assert [assumption.condition for assumption in report.verdict.assumptions] == ["bound-objects"]


@pytest.mark.slow
def test_a_built_in_exchange_needs_no_assumption():
    report = checked(operator([*COMPLETE, ("amq.topic", "thumbnails")]))
    assert verdict(report).startswith("Proved: checked 3 bindings.")
    assert not report.verdict.assumptions


@pytest.mark.slow
def test_a_requirement_names_the_assumed_end():
    required = {"media.#": {"publishers": ["hutch"], "subscribers": [{"broker": "hutch", "queue": "thumbnails"}]}}
    write({"topology.yaml": yaml.safe_dump({"momlint": 1, "deployment": ".", "topics": required})})
    write(operator([("media", "thumbnails")]))
    text = verdict(check("topology.yaml"))
    assert proved_routes(text) == 1
    assert "the files lack: the exchange `media`" in text


@pytest.mark.slow
def test_definitions_report_an_undeclared_end_once():
    ends = [*COMPLETE, ("media", "thumbnails")]
    definitions = {
        "exchanges": [{"name": "orders", "type": "topic"}],
        "bindings": [{"source": x, "destination": q, "destination_type": "queue", "routing_key": "#"} for x, q in ends],
    }
    listed = {**definitions, "queues": [{"name": queue} for queue in QUEUES]}
    assert codes(checked({"definitions.json": json.dumps(listed)})) == ["MOM808 error"]
    del definitions["bindings"][-1]
    assert "the files lack: the queue `billing` and the queue `packing`" in verdict(
        checked({"definitions.json": json.dumps(definitions)})
    )


@pytest.mark.parametrize("file", ["k8s.yaml", "apps/mailer/queue.yaml"])
@pytest.mark.parametrize(
    ("cluster", "reasons"),
    [("", ["cluster-reference-missing"]), ("hutch", []), ("hucth", ["cluster-misspelt"]), ("burrow", [])],
)
def test_cluster_reference(file, cluster, reasons):
    objects = {"k8s.yaml": operator_objects(COMPLETE)}
    objects.setdefault(file, []).append(member("Queue", "mail", cluster, name="mail"))
    report = checked({name: yaml.safe_dump_all(documents) for name, documents in objects.items()})
    assert [(finding.reason, finding.file) for finding in report.findings] == [(reason, file) for reason in reasons]
    assert report.summary.complete


@pytest.mark.slow
def test_an_object_without_any_cluster_is_a_gap():
    assert codes(checked({"k8s.yaml": yaml.safe_dump(member("Queue", "mail", "", name="mail"))})) == ["MOM816 note"]

"""Edits any field of a broker, its storage or a store in the journeys. Each edit must be judged or named.

The fields come from PyYAML and regular expressions, and not from momlint's readers or its table.
"""

import random
import re
from pathlib import Path

import pytest
import yaml

from tests.deployments.changes.effects.histories import check_change, files_in
from tests.support.budget import seeds

JOURNEYS = Path(__file__).parents[3] / "journeys"
KINDS = ("StatefulSet", "Kafka", "KafkaNodePool", "KafkaTopic", "RabbitmqCluster", "Queue", "Exchange", "Vhost")
BROKER_IMAGE = re.compile(r"rabbitmq:|eclipse-mosquitto|apache/kafka")


def child(node, key):
    entries = node.value if isinstance(node, yaml.MappingNode) else ()
    return next((value for name, value in entries if name.value == key), yaml.ScalarNode("", ""))


def objects_in(document):
    """Yield the parts of a YAML or JSON document that define brokers and stores."""
    if child(document, "kind").value in KINDS:
        yield child(document, "metadata")
        yield child(document, "spec")
    for _, service in child(document, "services").value:
        is_tool = child(service, "entrypoint").value or child(service, "command").value
        if (
            BROKER_IMAGE.match(child(service, "image").value or child(child(service, "<<"), "image").value)
            and not is_tool
        ):
            yield service
    if child(document, "vhosts").value:
        yield from child(document, "queues").value


def scalars_in(node):
    """Yield the offsets of each value. A key that the mapping may override through ``<<`` is not in effect."""
    if isinstance(node, yaml.ScalarNode):
        yield node.start_mark.index, node.end_mark.index
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from scalars_in(item)
    else:
        for key, value in node.value:
            yield from scalars_in(value) if key.value != "<<" else ()


def fields_in(name, text):
    """Yield the offsets of the values in a file."""
    if name.suffix in (".yaml", ".json"):
        for document in yaml.compose_all(text):
            for node in objects_in(document):
                yield from scalars_in(node)
    elif name.suffix == ".conf":
        yield from (match.span(1) for match in re.finditer(r"(?m)^[\w.]+[ =]+(.+)", text))
    elif name.suffix == ".j2":
        yield from (match.span(1) for match in re.finditer(r"(?m)^\w+ ([^{\n]+)$", text))
    elif name.suffix == ".sh":
        yield from (match.span(1) for match in re.finditer(r"--(?:partitions|replication-factor) (\d+)", text))
    elif name.suffix == ".tf":
        for block in re.finditer(r'(?ms)^resource "aws_sqs_queue" .*?^}', text):
            yield from (match.span(1) for match in re.compile(r'= ("[^"]+"|\d+)').finditer(text, *block.span()))


def edited(value, chance):
    """Return a different value of the same type."""
    if value in ("true", "false"):
        return "true" if value == "false" else "false"
    word = [*re.finditer(r"\d+", value)] or [*re.finditer(r"[\w/]+(?![^{]*})", value)]
    last = word[-1]
    if last[0].isdigit():
        return f"{value[: last.start()]}{abs(int(last[0]) + chance.choice((-1, 1, 7)))}{value[last.end() :]}"
    return f"{value[: last.end()]}{chance.choice('xyz')}{value[last.end() :]}"


@pytest.fixture(scope="module")
def fields():
    """Return every field in a seeded order, each with its journey's files."""
    journeys = [files_in(folder) for folder in sorted(JOURNEYS.glob("[a-z]*")) if folder.is_dir()]
    found = [
        (files, name, span) for files in journeys for name in sorted(files) for span in fields_in(name, files[name])
    ]
    random.Random(0).shuffle(found)
    return found


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(12))
@pytest.mark.sample(4)
def test_an_edit_is_judged_or_named(seed, fields, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    files, name, (start, end) = fields[seed % len(fields)]
    text = files[name]
    value = edited(text[start:end], random.Random(seed))
    report = check_change(files, {name: text[:start] + value + text[end:]})
    is_named = any(finding.code == "MOM848" for finding in report.findings)
    assert report.proof.judged_edits or is_named, f"{name}: {text[start - 25 : end]!r} became {value!r}"
    assert is_named == bool(report.proof.unchecked_edits)

"""Tests the recipe for a new broker rule: a module in ``readers/checks/``, its message and its file in ``rules/``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.recipes.copied_source import CopiedSource
from tests.support.repositories import mosquitto, write

CHECK = """\
from momlint.base.phrasing import phrase
from momlint.findings import Problem


def find(network):
    for link in network.all_links():
        for entry in link.route.filters:
            if entry.pattern == "#":
                message = phrase("forwards-everything", source=link.tail, target=link.head)
                yield Problem("MOM899", entry.at.span, message, file=link.owner.file_of(entry.at))
"""
MESSAGES = '{"forwards-everything": "`{source}` forwards every topic to `{target}`"}'
RULE = """\
code: MOM899
id: forwards-everything
title: A link forwards every topic
severity: warning
since: "0.2.0"
verdict:
  fault: configuration error
  unaffected: The checks follow every topic that the link forwards.
why: The link also forwards topics that are added later.
remedy: List the topics.
mend: "No automatic fix: momlint does not know which topics are needed."
"""
NANOMQ = 'bridges.mqtt.up {\n  server = "mqtt-tcp://hub:1883"\n  forwards = ["#"]\n}\n'


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> CopiedSource:
    copy = CopiedSource(tmp_path_factory.mktemp("source"))
    copy.add(
        {
            "momlint/readers/checks/find_forwards_everything.py": CHECK,
            "momlint/messages/everything.json": MESSAGES,
            "rules/native/MOM899-forwards-everything.yaml": RULE,
        }
    )
    return copy


@pytest.mark.slow
def test_no_existing_file_changes(source: CopiedSource) -> None:
    assert source.changed() == []


@pytest.mark.slow
def test_it_applies_to_every_product(source: CopiedSource, tmp_path: Path) -> None:
    files = {"a.conf": mosquitto("hub", topic="# out"), "b/nanomq.conf": NANOMQ, "c.conf": mosquitto("hub")}
    write({**files, "hub.conf": mosquitto()}, tmp_path)
    assert [(finding["code"], finding["message"]) for finding in source.findings(tmp_path)] == [
        ("MOM899", "`a` forwards every topic to `hub`"),
        ("MOM899", "`b` forwards every topic to `hub`"),
    ]


@pytest.mark.slow
def test_a_comment_suppresses_it(source: CopiedSource, tmp_path: Path) -> None:
    edge = mosquitto("hub", topic="# out").replace("topic", "# momlint: ignore[forwards-everything]\ntopic")
    write({"edge.conf": edge}, tmp_path)
    assert source.findings(tmp_path) == []


@pytest.mark.slow
def test_an_import_keeps_its_finding(source: CopiedSource, tmp_path: Path) -> None:
    write({"in/edge.conf": mosquitto("hub", topic="# out")}, tmp_path)
    write({"topology.yaml": source.run("import", tmp_path / "in")}, tmp_path)
    assert [finding["code"] for finding in source.findings(tmp_path / "topology.yaml")] == ["MOM899"]

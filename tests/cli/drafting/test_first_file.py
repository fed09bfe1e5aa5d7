"""The file that ``momlint init`` writes works in any clone, and describes the repository that it is in."""

import shutil
from pathlib import Path

import pytest

from tests.support.paths import TESTS
from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

COMPOSE = """services:
  bus: {image: "nats:2.10"}
  shop: {image: example/shop, environment: {NATS_URL: "nats://bus:4222"}}
  till: {image: example/till, environment: {NATS_URL: "nats://bus:4222"}}
"""


@pytest.mark.slow
def test_the_draft_of_the_bikes_works_in_another_folder(run, tmp_path, monkeypatch):
    shutil.copytree(TESTS / "journeys/bikes", ".", dirs_exist_ok=True)
    assert run("init", "--force").code == 0
    assert "deployment: {path: ., name: ./compose.yaml}\n" in Path("topology.yaml").read_text()
    monkeypatch.chdir(shutil.copytree(".", tmp_path / "clone"))
    assert check().verdict.status == "proved"


def test_a_project_with_variants_gets_a_name_that_works_in_another_folder(run, tmp_path, monkeypatch):
    write({"compose.yaml": COMPOSE, "compose.prod.yaml": "services: {bus: {command: [-js]}}\n"})
    assert run("init").code == 0
    monkeypatch.chdir(shutil.copytree(".", tmp_path / "clone"))
    assert check().verdict.status == "proved"


def test_the_name_of_a_compose_project_selects_it():
    topology = "momlint: 1\ndeployment: {path: ., name: store}\n"
    write({"compose.yaml": f"name: store\n{COMPOSE}", "other/compose.yaml": COMPOSE, "topology.yaml": topology})
    assert check("topology.yaml").verdict.status == "proved"


def test_the_example_in_a_draft_without_flows_works(run):
    write({"compose.yaml": COMPOSE})
    run("init")
    draft = Path("topology.yaml").read_text()
    assert "# Brokers: `bus`.\n# Services: `shop` and `till`.\n" in draft
    write({"topology.yaml": draft.replace("# topics:\n# ", "topics:\n")})
    assert [entry.state for entry in check().verdict.requirements] == ["holds"]


def test_an_unread_broker_is_named_instead_of_the_starter(run):
    write({"install.sh": "#!/bin/sh\nhelm install bus bitnami/kafka\n"})
    assert "the Kafka broker `bus`" in run("init").err
    assert "the Kafka broker `bus`" in Path("topology.yaml").read_text()
    assert check().verdict.status == "incomplete"


@pytest.mark.parametrize(("path", "advice"), [("compose.yaml", "omit it"), (".", "`momlint init ./topology.yaml`")])
def test_an_input_in_place_of_the_file_to_write_gets_safe_advice(run, path, advice):
    write({"compose.yaml": COMPOSE})
    result = run("init", path)
    assert result.code == 2
    assert advice in result.err
    assert "--force" not in result.err
    assert Path("compose.yaml").read_text() == COMPOSE

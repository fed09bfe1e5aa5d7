"""Tests that a run depends only on the answers of its searches, and repeats none on an unchanged file."""

import random
import shutil
from pathlib import Path

import pytest

from momlint.base import progress
from momlint.readers.inputs.discovery import discover
from tests.run.cache.cached_runs import CHAIN, mutate, write
from tests.support.budget import SCALE
from tests.support.evidence import client, compose
from tests.support.paths import TESTS

APPLICATION = {
    "compose.yaml": compose(
        bus={"image": "rabbitmq:4"}, app=client("amqp://ann:hunter2@bus", "AMQP_URL") | {"volumes": ["./app:/app"]}
    ),
    "app/main.go": "package main\n",
    "app/prices.json": "[1]\n",
    "tools/lint.sh": "gofmt .\n",
}


@pytest.fixture(autouse=True)
def every_search_is_stored(monkeypatch):
    monkeypatch.setattr("momlint.run.cache.results.MIN_RULED_OUT", 1)


@pytest.mark.every_case
@pytest.mark.parametrize("file", ["app/main.go", "app/prices.json", "tools/lint.sh"])
def test_an_edit_that_changes_no_answer_invalidates_nothing(check, file):
    write(APPLICATION)
    check()
    write({file: APPLICATION[file] + "\n"})
    check()
    assert check.hit
    assert not any(b"hunter2" in entry.read_bytes() for entry in check.entries())


@pytest.mark.every_case
@pytest.mark.parametrize("file", ["tools/new.go", "tools/logo.png", "notes.md"])
def test_an_added_file_that_no_search_finds_invalidates_nothing(check, file):
    write(APPLICATION)
    check()
    write({file: "package main\n"})
    check()
    assert check.hit


def test_an_added_file_that_a_search_finds_changes_the_report(check):
    write(APPLICATION)
    assert check().code == 1
    write({"tools/users.go": 'package main\nfunc main() { rabbit.PutUser("ann") }\n'})
    assert check().code == 0
    Path("tools/users.go").unlink()
    assert check().code == 1


def test_an_added_file_counts_once_a_search_has_reached_its_limit(check, monkeypatch):
    monkeypatch.setattr("momlint.readers.formats.compose.builds.MAX_NAMES", 2)
    write(APPLICATION)
    check()
    write({"logo.png": ""})
    check()
    assert not check.hit


@pytest.mark.every_case
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_a_file_beside_manifests_counts_only_when_a_search_matches_it(check, encoding):
    shutil.copytree(TESTS / "journeys/bikes/deploy", "deploy")
    write({"api/openapi.yaml": "paths: {}\n", "scripts/lint.sh": "gofmt .\n"})
    check()
    write({"api/openapi.yaml": "paths: {/rides: {}}\n", "scripts/lint.sh": "go vet .\n"})
    check()
    assert check.hit
    Path("api/openapi.yaml").write_text("note: argoproj.io/ Application\n", encoding=encoding)
    check()
    assert not check.hit


def test_an_edit_that_changes_an_answer_changes_the_report(check):
    write(APPLICATION)
    assert check().code == 1
    write({"a.conf": CHAIN["a.conf"] + "\n"})  # The next run takes its answers from the first.
    assert check().code == 1
    write({"app/main.go": 'package main\nfunc main() { rabbit.PutUser("ann") }\n'})
    assert check().code == 0


def test_discovery_skips_a_file_until_it_changes(check, run, monkeypatch):
    write({"notes/first.yaml": "a: 1\n", "notes/second.yaml": "b: 1\n"})
    check()
    classified, classify = [], discover.classify
    monkeypatch.setattr(discover, "classify", lambda path, data: classified.append(Path(path)) or classify(path, data))
    write({"notes/first.yaml": compose(bus={"image": "nats:2.10"})})
    assert "notes/first.yaml" in run("check").out
    assert Path("notes/second.yaml") not in classified


def test_a_file_whose_kind_depends_on_another_is_classified_again(check):
    write({"hub/main.conf": "include part.conf\n", "hub/part.conf": ""})
    before = check("--verbose")
    write({"hub/part.conf": "port: 4222\nleafnodes { port: 7422 }\n"})
    assert check("--verbose") != before


def test_each_stage_names_its_file(check, monkeypatch):
    lines = []
    monkeypatch.setattr(progress, "LISTENERS", [lines.append])
    write(APPLICATION | {"up.sh": "#!/bin/sh\ndocker run -d --name bus -p 4222:4222 nats:2.10\n"})
    check()
    assert {"searching file 1: a.conf", "searching: app/main.go", "evaluating a script: up.sh"} <= {*lines}


@pytest.mark.slow
@pytest.mark.parametrize("journey", ["bikes", "shop", "platform", "aws-orders"])
@pytest.mark.sample(2)
def test_the_reports_of_a_journey_are_identical_after_random_changes(check, journey):
    chance = random.Random(journey)
    for file in CHAIN:
        Path(file).unlink()
    shutil.copytree(TESTS / "journeys" / journey, ".", dirs_exist_ok=True)
    write({"tools/lint.sh": "gofmt .\n", "tools/prices.json": "[1]\n"})
    for _ in range(3 * SCALE):
        check("-f", "json")
        mutate(chance)
    assert check.entries()

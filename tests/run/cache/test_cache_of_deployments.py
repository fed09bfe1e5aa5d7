"""Test that an edit repeats only the steps that depend on it. The oracle is the same command with ``--no-cache``."""

import json
import os
import random
from pathlib import Path

import pytest

from momlint.base.fingerprints import fingerprint
from momlint.base.recording import Recording
from momlint.checking import pipeline
from momlint.model.units import first_file
from momlint.readers.inputs.reading import packages
from momlint.run.cache import store
from momlint.run.cache.store import Unstorable, decode, encode
from tests.cli.mixed_repository import VERSIONS
from tests.findings.masking.deployments import HALVES, PRODUCTS, deployment
from tests.run.cache.cached_runs import CHAIN, mutate, write
from tests.support.budget import seeds


class Steps:
    """The folders of the pieces that the last cached run has read, and of the units that it has checked."""

    def __init__(self, cached, monkeypatch):
        self.cached, self.read, self.checked = cached, set(), set()
        read_piece, lint_unit = packages._read_piece, pipeline.lint_unit

        def read(kind, piece, *others):
            self.read.update([os.path.dirname(piece.files[0])] if Recording.running else [])
            return read_piece(kind, piece, *others)

        def lint(unit, *others):
            self.checked.update([os.path.dirname(first_file(unit))] if Recording.running else [])
            return lint_unit(unit, *others)

        monkeypatch.setattr(packages, "_read_piece", read)
        monkeypatch.setattr(pipeline, "lint_unit", lint)

    def __call__(self, *arguments):
        self.read.clear()
        self.checked.clear()
        # The steps of another process would not be counted.
        return self.cached("--jobs", "1", *arguments)


def choose(file, version):
    if VERSIONS[file][version] is None:
        Path(file).unlink(missing_ok=True)
    else:
        write({file: VERSIONS[file][version]})


@pytest.fixture
def steps(check, monkeypatch):
    for file in CHAIN:
        os.remove(file)
    for file in VERSIONS:
        choose(file, 0)
    return Steps(check, monkeypatch)


#: An edit, and the folders that it causes to be read and to be checked.
EDITS = [
    ("aws/orders/main.tf", 1, {"aws/orders"}, {"aws/orders"}),
    ("live/terragrunt.hcl", 1, {"modules/topic"}, {"modules/topic"}),
    ("stacks/pager.yaml", 1, {"stacks"}, {"stacks"}),
    ("second/template.yaml", 1, {"second"}, {"second"}),
    ("shop/hub.cfg", 1, set(), {"shop"}),
    ("shop/compose.yaml", 2, set(), {"shop"}),
    ("north/mosquitto.conf", 1, set(), {"north"}),
    ("cluster/east/broker.yaml", 1, set(), {"cluster/east"}),
    ("fleet/files/broker.cfg", 1, set(), {"fleet"}),
    ("plans/a.mom.yaml", 1, set(), {"plans"}),
]


@pytest.mark.slow
def test_an_edit_repeats_only_the_steps_that_depend_on_it(steps):
    steps()
    for file, version, read, checked in EDITS:
        choose(file, version)
        steps()
        assert (file, steps.read, steps.checked) == (file, read, checked)


@pytest.mark.slow
def test_a_shared_module_is_read_again_for_each_of_its_callers(steps):
    before = steps()
    choose("modules/queue/main.tf", 1)
    assert steps() != before
    assert {"aws/billing", "aws/search"} <= steps.checked
    assert "aws/orders" not in steps.read | steps.checked


@pytest.mark.slow
def test_an_edit_joins_and_splits_roots_and_a_joined_group_is_kept(steps):
    def deployments():
        return json.loads(steps("-f", "json").out)["summary"]["deployments"]

    apart = deployments()
    choose("aws/warehouse/main.tf", 2)
    assert deployments() == apart - 1
    choose("north/mosquitto.conf", 1)
    deployments()
    assert (steps.read, steps.checked) == (set(), {"north"})
    choose("north/mosquitto.conf", 0)
    choose("aws/orders/main.tf", 1)
    assert deployments() == apart


@pytest.mark.slow
def test_another_format_repeats_nothing_and_a_baseline_applies(steps, run):
    steps()
    for form in ("json", "sarif", "junit"):
        steps("-f", form)
        assert not steps.read | steps.checked
    run("baseline", "write", "-o", "../known.json")
    assert steps("--baseline", "../known.json").code == 0
    choose("cluster/east/broker.yaml", 1)
    choose("cluster/west/broker.yaml", 1)
    assert steps("--baseline", "../known.json").code == 1
    assert steps.checked == {"cluster/east"}


@pytest.mark.slow
def test_a_malformed_record_is_ignored(steps):
    steps()
    damaged = ["", "[[], ['os:system', 'x']]", '[[], ["os:system", "x"]]', '[[["remove", "x", 1]], 1]', "[[[]], 1]"]
    for entry in steps.cached.entries():
        folder, key = str(entry.parent), entry.name.partition(".")[0]
        records = store.read_entry(folder, key)
        if "evidence" not in records:
            store.write_entry(folder, key, {own: damaged[at % len(damaged)] for at, own in enumerate(records)})
    steps("-f", "json")
    assert {"aws/orders", "shop"} <= steps.checked


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(6)
def test_the_record_of_a_deployment_holds_no_secret(check, run, product):
    write({f"own/{name}": text for name, text in deployment(product).items()})
    run("check", "--var", "X=" + "".join(HALVES))
    assert not any(half in entry.read_text() for entry in check.entries() for half in HALVES)
    assert not any(half in check("-f", "json", "--var", "X=" + "".join(HALVES)).out for half in HALVES)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
def test_reports_are_identical_after_random_edits(steps, seed):
    rng = random.Random(seed)
    for _ in range(6):
        for file in rng.sample([*VERSIONS], rng.choice([1, 1, 2, 5])):
            choose(file, rng.randrange(len(VERSIONS[file])))
        if rng.random() < 0.3:
            mutate(rng)
        steps("-f", rng.choice(["text", "json"]))


def test_only_plain_records_without_secrets_are_encoded():
    value = {"a": (1, [2.5, None]), frozenset({"b"}): {True}}
    assert decode(json.loads(json.dumps(encode(value)))) == value
    for refused in (Path(), "amqp://user:hunter2@host", ["has swordfish"]):
        with pytest.raises(Unstorable):
            encode(refused, ["swordfish"])
    for label in ("os:system", "momlint.findings:reason_of", "momlint.findings:missing"):
        with pytest.raises(ValueError, match=label):
            decode([label, "x"])


def test_a_fingerprint_covers_structure_and_captured_values():
    def capturing(value):
        return lambda: value

    different = [(1, 2), [1, 2], ((1,), 2), ((1, 2),), {1: 2}, ("1", 2), capturing(1), capturing(2)]
    assert len({*map(fingerprint, different)} - {None}) == len(different)
    assert fingerprint({8, 0}) == fingerprint({0, 8})
    assert fingerprint([iter(())]) is None

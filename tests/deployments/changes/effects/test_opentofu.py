"""Compares addresses, ``moved`` and ``removed`` with the plans of OpenTofu, under random edits.

OpenTofu runs the same programs with ``terraform_data`` in place of ``kafka_topic``, so it needs no provider.
"""

import json
from contextlib import chdir
from random import Random

import pytest

from tests.deployments.changes.effects.histories import call, moved, removed, terraform_changes
from tests.readers.formats.terraform.tofu import plan, tofu
from tests.support.budget import seeds
from tests.support.repositories import write

BATCH = 50
#: Each way to repeat a block, with the keys of its instances.
REPETITIONS = {
    "": [""],
    "count = 1": ["[0]"],
    "count = 2": ["[0]", "[1]"],
    'for_each = toset(["0"])': ['["0"]'],
    'for_each = toset(["0", "x.y"])': ['["0"]', '["x.y"]'],
}


def store(label, repetition, name="same", more=""):
    return f'resource "kafka_topic" "{label}" {{\n  name = "{name}"\n  {repetition}\n  {more}\n}}\n'


def statements(random, source, target, old, new):
    """Return blocks that may or may not carry the instances from `source` to `target`."""
    old_key, new_key = random.choice(REPETITIONS[old]), random.choice(REPETITIONS[new])
    if source == target:
        is_gone = old_key not in REPETITIONS[new]
        return random.choice(["", moved(source + old_key, target + new_key)]) if is_gone else ""
    return random.choice(
        [
            "",
            moved(source, target),
            moved(source + old_key, target + new_key),
            moved(f"{source}_2", target) + moved(source, f"{source}_2"),
            moved(source, f"{source}_2"),
            removed(source, random.choice(["true", "false"])),
        ]
    )


def edited_store(random, label):
    old, new = random.choices([*REPETITIONS], k=2)
    new, new_label = random.choice([old, new]), random.choice([label, f"{label}_new"])
    lifecycle = random.choice(["", "lifecycle { ignore_changes = [name] }"])
    after = store(new_label, new, random.choice(["same", "same", "other"]), lifecycle)
    return store(label, old), after + statements(random, f"kafka_topic.{label}", f"kafka_topic.{new_label}", old, new)


def revisions(seed):
    """Return the files of a small program before and after an edit."""
    random, label = Random(seed), f"s{seed}"
    root, child, source = f"{label}.tf", f"{label}/main.tf", f"./{label}"
    old, new = random.choices([*REPETITIONS], k=2)
    before, after = edited_store(random, label)
    address, edit = f"kafka_topic.{label}", random.choice(["resource", "resource", "call", "call", "nest", "occupied"])
    if edit == "resource":
        return {root: before}, {root: after}
    if edit == "occupied":
        occupant = store(f"{label}_new", old)
        return {root: store(label, old) + occupant}, {root: occupant + moved(address, f"{address}_new")}
    if edit == "nest":
        target = f"module.{label}{random.choice(REPETITIONS[new])}.{address}"
        blocks = call(label, new, source) + statements(random, address, target, old, old)
        return {root: store(label, old)}, {root: blocks, child: store(label, old)}
    new = random.choice([old, new])
    blocks = call(f"{label}_new", new, source) + statements(random, f"module.{label}", f"module.{label}_new", old, new)
    return {root: call(label, old, source), child: before}, {root: blocks, child: after}


def without_provider(files):
    return {
        file: text.replace("kafka_topic", "terraform_data").replace("name", "triggers_replace")
        for file, text in files.items()
    }


@pytest.mark.slow
@pytest.mark.parametrize("batch", seeds(1))
def test_opentofu_destroys_the_same_instances(batch, tmp_path_factory):
    before, after = {}, {}
    for old, new in map(revisions, range(batch * BATCH, (batch + 1) * BATCH)):
        before |= old
        after |= new
    with chdir(tmp_path_factory.mktemp("tofu")):
        write(without_provider(before))
        tofu("get")
        tofu("apply", "-auto-approve", "-no-color")
        write(without_provider(after))
        planned = json.loads(plan())["resource_changes"]
    destroyed = {
        entry.get("previous_address", entry["address"]).replace("terraform_data", "kafka_topic")
        for entry in planned
        if "delete" in entry["change"]["actions"]
    }
    with chdir(tmp_path_factory.mktemp("momlint")):
        changes = terraform_changes(before, after)
    assert destroyed
    assert any("previous_address" in entry and entry["change"]["actions"] == ["no-op"] for entry in planned)
    assert {change.old.address for change in changes if change.effect != "unchecked"} == destroyed

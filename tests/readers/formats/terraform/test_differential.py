"""Compares the evaluator with OpenTofu on random programs."""

from __future__ import annotations

import json
from functools import cache, partial

import pytest

from momlint.base.access import Access
from momlint.readers.formats.terraform.declarations import ModuleFiles, load
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.values import Unknown
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.terraform.programs import ERROR, MODULE, program
from tests.readers.formats.terraform.tofu import plan
from tests.support.budget import seeds
from tests.support.repositories import write

BATCH = 200


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("batch", [14, *seeds(1, first=20)])
def test_opentofu_agrees_with_every_certain_value(batch):
    batch_seeds = range(batch * BATCH, (batch + 1) * BATCH)
    write({"main.tf": "".join(map(program, batch_seeds)), "child/main.tf": MODULE})
    outputs = json.loads(plan())["planned_values"]["outputs"]
    files = ModuleFiles(Access("."))
    module = Module(
        RootEvaluation(".", files, {}, known_products()),
        cache(partial(load, files=files)),
        load(".", files),
        ModuleInvocation({}),
    )
    assert not module.declared.problems
    values = {seed: module[f"p{seed}"] for seed in batch_seeds}
    certain = {seed: value for seed, value in values.items() if not isinstance(value, Unknown) and not value.unknown}
    print(f"{len(certain)} certain, of which {list(certain.values()).count(ERROR)} are errors")
    expected = {seed: outputs[f"p{seed}"].get("value") for seed in certain}
    wrong = [seed for seed, value in certain.items() if value != expected[seed]]
    assert not wrong, "\n".join(f"{program(seed)}gives {certain[seed]}, not {expected[seed]}\n" for seed in wrong)
    assert sum(value != ERROR for value in certain.values()) > BATCH // 2

"""Compares `check` with NuSMV and z3, which read what ``render`` writes, on random topologies and deployments."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from tests.prove.bridged.rendered_models import (
    A_BLOCK,
    Formulas,
    compare,
    random_topology,
)
from tests.prove.bridged.requirements.files import write
from tests.prove.bridged.requirements.generator import deployment_of
from tests.support.budget import seeds


def write_topology(seed: int, folder: Path) -> Path:
    path = folder / "topology.yaml"
    path.write_text(yaml.safe_dump(random_topology(random.Random(f"encodings {seed}")), sort_keys=False))
    return path


def write_deployment(seed: int, folder: Path) -> Path:
    """Write a deployment of `tests.prove.bridged.requirements` with specifications.

    The encodings do not cover `tolerate`.
    """
    deployment = replace(deployment_of(seed), tolerate={})
    path = write(deployment, folder)
    others = ["events.a.#", "events.*.b"] if deployment.kind == "rabbitmq" else ["a/#", "+/b"]
    filters = [*yaml.safe_load(path.read_text())["topics"], *others]
    specs = Formulas(random.Random(seed), [*deployment.brokers], [*deployment.colours], filters).specs()
    path.write_text(path.read_text() + yaml.safe_dump({"specs": specs}))
    return path


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.parametrize("generate", [write_topology, write_deployment])
def test_nusmv_and_z3_agree_with_check(generate: Callable[[int, Path], Path], block: int, tmp_path: Path) -> None:
    seen: Counter[str] = Counter()
    for seed in range(block * A_BLOCK, (block + 1) * A_BLOCK):
        (tmp_path / str(seed)).mkdir()
        compare(generate(seed, tmp_path / str(seed)), seen)
    assert seen["confirmed"] >= A_BLOCK // 2
    assert min(seen["specification True"], seen["specification False"]) >= seen["compared"]

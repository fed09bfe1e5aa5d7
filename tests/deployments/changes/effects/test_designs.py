"""Tests that the comparison of designs finds no false loss in an ordinary change, or in no change."""

from itertools import pairwise
from pathlib import Path

import pytest

from momlint.checking.reading import open_unit
from momlint.deployments.changes.effects.designs import design_changes
from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from momlint.source.workspace import Workspace
from tests.brokers.trials.change_named import named_designs
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.slow


def designs_in(file):
    return open_unit(str(file), Workspace()).topologies


@pytest.mark.parametrize("product", PLANNED_PRODUCTS)
def test_an_ordinary_change_loses_only_what_its_limits_delete(product, tmp_path):
    revisions = []
    for number, text in enumerate(named_designs(product)):
        Path(tmp_path, f"{number}.yaml").write_text(text)
        revisions.append(designs_in(tmp_path / f"{number}.yaml"))
    changes = [change for old, new in pairwise(revisions) for change in design_changes(old, new)]
    # The narrower filter of that series takes `sales.us` from a link that kept it for 20 days, and Kafka keeps 7.
    assert [change.old.name for change in changes] == (["sales.us"] if product == "kafka" else [])


@pytest.mark.parametrize("file", sorted((CHECKOUT / "examples/designs").glob("*.yaml")), ids=lambda file: file.stem)
def test_an_unchanged_design_has_no_effect(file):
    designs = [loaded for loaded in designs_in(file) if loaded.topology.product in PLANNED_PRODUCTS]
    assert [*design_changes(designs, designs)] == []

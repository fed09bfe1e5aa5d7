"""Compare the plain data of a generated document with that of its nodes."""

import pytest

from momlint.checking.reading import open_unit
from momlint.checking.units import units_of
from momlint.model.topology.validation.quick import to_plain
from momlint.source.workspace import Workspace
from momlint.source.yaml_nodes import GeneratedMapping
from tests.findings.masking.deployments import BROKERS, deployment


def typed(value):
    if isinstance(value, dict):
        return [(key, typed(item)) for key, item in value.items()]
    return [*map(typed, value)] if isinstance(value, list) else (type(value), value)


@pytest.mark.parametrize("product", BROKERS)
def test_both_forms_agree(product, tmp_path):
    for name, text in deployment(product).items():
        (tmp_path / name).write_text(text.replace("north", "7"))
    units = units_of(sorted(map(str, tmp_path.iterdir())), Workspace())
    topologies = [loaded for unit in units for loaded in open_unit(unit, Workspace()).topologies]
    roots = [tree.root for loaded in topologies for _, tree in loaded.documents]
    assert roots
    for root in roots:
        assert isinstance(root, GeneratedMapping)
        assert typed(root.plain()) == typed(to_plain(root))

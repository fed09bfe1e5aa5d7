"""Keeps the table of keys against claims complete, and replays its witnesses."""

from pathlib import Path

import pytest

import momlint
from momlint.model.topology.model import TopologyFile
from tests.claims.answers import broken_claims, disagreements, without
from tests.claims.table import NO_ROWS, OWNERS, ROWS, Elsewhere, Limit, empty_cells, explained, open_cells, witnesses
from tests.support.budget import SCALE

#: CI replays one witness in this many with ``check``. A deep run replays all.
STEP = 4 if SCALE == 1 else 1


def test_each_key_has_a_row_or_a_reason():
    schema = TopologyFile.model_json_schema()
    models = {"TopologyFile": schema} | schema["$defs"]
    known = {key for rows in ROWS.values() for key in rows} | {
        name for names in NO_ROWS.values() for name in names.split()
    }
    keys = {
        f"{OWNERS[model]}.{key}" if model in OWNERS else model
        for model, definition in models.items()
        for key in definition.get("properties", ())
    }
    assert sorted(keys - known) == [], "add each key to a row or to `NO_ROWS`, in tests/claims/table.py"


def test_the_cells_without_an_answer_are_listed_as_open():
    assert set(empty_cells()) == open_cells(), "run `python -m tests.claims.search`, or give the cell a reason"


def test_the_other_tests_of_a_cell_exist():
    paths = {content.path for content in explained().values() if isinstance(content, Elsewhere)}
    assert [path for path in paths if not (Path(__file__).parents[2] / path).exists()] == []


@pytest.mark.parametrize(
    "limit", sorted({cell for cell in explained().values() if isinstance(cell, Limit)}), ids=lambda limit: limit.name
)
def test_the_verdict_names_the_limit_of_a_cell(limit):
    assert limit.name in {named.name for named in momlint.check_text(limit.file, "topology.yaml").verdict.limits}


@pytest.mark.slow
def test_the_key_of_each_witness_changes_the_answer_to_its_claim():
    for cell, document in witnesses().items():
        changed = broken_claims(cell.kind, document) ^ broken_claims(cell.kind, without(document, cell.key))
        assert cell.claim in changed, cell


@pytest.mark.slow
def test_check_agrees_with_the_reference_with_and_without_the_key():
    for cell, document in sorted(witnesses().items())[::STEP]:
        assert disagreements(cell.kind, document) == [], cell
        assert disagreements(cell.kind, without(document, cell.key)) == [], cell

"""Compare momlint's findings on random topologies with an independent oracle."""

from __future__ import annotations

import random

import pytest

from momlint.findings import Report
from momlint.lint import Options, lint_bytes, merge
from tests.analysers.routed.contract.comparing import CODES, differences
from tests.analysers.routed.contract.generator import random_topology
from tests.analysers.routed.contract.oracle import judge, parse
from tests.analysers.routed.engines.nusmv import nusmv
from tests.support.budget import ALL

ENDS = {"arrives", "loop", "black hole", "missing", "no neighbour", "failed"}
BATCH_SIZE = 25 if ALL else 8
#: The number of batches per engine in a full run and in a fast run.
BLOCKS = {"graph": (200, 3), "smt": (60, 1), "nusmv": (8, 1)}


def report(text: str, engine: str) -> Report:
    options = Options(engine=engine)  # type: ignore[arg-type]
    return merge([lint_bytes(text.encode(), "estate.yaml", options)], options)


@pytest.mark.parametrize(
    ("engine", "block"),
    [(engine, block) for engine, (every, few) in BLOCKS.items() for block in range(every if ALL else few)],
)
@pytest.mark.slow
@pytest.mark.exhaustive(2)
def test_findings_match_the_oracle(engine: str, block: int) -> None:
    if engine == "nusmv":
        nusmv()
    for seed in range(block * BATCH_SIZE, (block + 1) * BATCH_SIZE):
        text = random_topology(random.Random(seed))
        topology = parse(text)
        assert differences(topology, judge(topology), report(text, engine)) == [], f"{engine} {seed}\n{text}"


@pytest.mark.slow
def test_generated_topologies_cover_all_cases() -> None:
    """Every rule and outcome occurs within the first 400 topologies."""
    fired: set[str] = set()
    ends: set[str] = set()
    right = checked = 0
    for seed in range(400):
        judged = judge(parse(random_topology(random.Random(seed))))
        fired |= judged.fires
        ends |= {end for end, _ in judged.walks.values()}
        right += not judged.fires - {"MOM501"} and not judged.broken
        checked += 1
        if checked >= 40 and fired == set(CODES) and ends == ENDS:
            break
    assert fired == set(CODES)
    assert ends == ENDS
    # More than a tenth of the topologies must be correct.
    assert right * 10 > checked, checked

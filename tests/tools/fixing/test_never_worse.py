"""Check against a brute-force oracle that fixes never break a random topology."""

from __future__ import annotations

import random

import pytest

from tests.analysers.routed.contract.generator import random_topology
from tests.analysers.routed.contract.oracle import judge, parse
from tests.support.budget import ALL
from tests.tools.fixing.damaged_tables import fix

A_BLOCK = 30 if ALL else 10
BLOCKS = 20 if ALL else 2


@pytest.mark.parametrize("block", range(BLOCKS))
@pytest.mark.slow
@pytest.mark.exhaustive(2)
def test_nothing_gets_worse(block: int) -> None:
    changed = 0
    for seed in range(block * A_BLOCK, (block + 1) * A_BLOCK):
        text = random_topology(random.Random(seed))
        fixed, after = fix(text)
        if not fixed.contents:
            assert after == text
            continue
        changed += 1
        old, new = judge(parse(text)), judge(parse(after))
        assert new.fires <= old.fires | old.open, f"{seed}\n{text}"
        for pair, how in new.broken.items():
            assert pair in old.broken, f"{seed}: {pair} {how}\n{text}"
        lost = [sum(end != "arrives" for end, _ in version.walks.values()) for version in (old, new)]
        assert lost[1] <= lost[0], f"{seed}\n{text}"
    assert changed > A_BLOCK / 6, "too few topologies were fixed"

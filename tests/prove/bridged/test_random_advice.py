"""Follow the help lines on random faulty topologies, and check the result with an independent oracle."""

from __future__ import annotations

import random
from collections import Counter
from pathlib import Path

import pytest

from momlint.tools.fixing.fixer import Fixer
from tests.prove.bridged.fleets import config_files, random_fleet, simulate
from tests.prove.bridged.following_advice import OPTIONS, check, follow_all
from tests.support.budget import SCALE


@pytest.mark.slow
def test_following_the_help_removes_the_finding_and_loses_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    rng = random.Random(25)
    counts: Counter[str] = Counter()
    while counts["repaired"] < 6 * SCALE:
        names, fleet = random_fleet(rng)
        if not simulate(names, fleet).faults:
            continue
        findings, files = check(names, fleet), config_files(names, fleet)
        assert findings
        (fixed,) = Fixer(OPTIONS).fix([*files])
        final, left = follow_all(names, fleet, findings)
        after = simulate(names, final)
        assert bool(left) == bool(after.faults)
        if not left or final == fleet:
            written = files | {file: data.decode() for file, data in fixed.contents.items()}
            assert written == config_files(names, final), fixed.notes
        # A refusal is wrong if removing one bridge is a complete and safe fix.
        for name in [name for name, bridge in final.items() if left and len(bridge.addresses) == 1]:
            without = simulate(names, {other: bridge for other, bridge in final.items() if other != name})
            assert without.faults or without.deliveries != after.deliveries, (final, left[0].help)
        if final == fleet:
            counts["refused"] += 1
        else:
            counts["partly repaired" if left else "repaired"] += 1
        counts["search limit"] += any("search limit" in reported.help for reported in left)
        assert counts["refused"] < 2 * counts["repaired"] + 20, "too few topologies get advice"
    print(dict(counts))

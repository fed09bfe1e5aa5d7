"""Measure how many randomly damaged recovery tables ``momlint fix`` repairs, and whether each fix is minimal.

Usage: python scripts/count_fixes.py [N]

The script generates N topologies (default 200) each with one, two and four faults. For each fix, it checks:

* whether the graph engine, the SMT engine and an independent networkx check accept the result;
* how many rows changed, compared with the minimum from a separate exhaustive search;
* whether the fix added a finding or broke a correct entry.
"""

from __future__ import annotations

import random
import sys
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.tools.fixing.counting import DAMAGES, Outcome, outcomes

#: The column headings.
_HEAD = ("faults", "topologies", "fixed", "minimal", "rows", "fewest", "worse")


def main(count: int) -> int:
    """Print the results. Return 1 if any fix made a topology worse, otherwise 0."""
    print(("{:>16}" * len(_HEAD)).format(*_HEAD))
    worse = 0
    for times in DAMAGES:
        found = [
            outcome for _, outcome in zip(range(count), outcomes(random.Random(f"count {times}"), times), strict=False)
        ]
        fixed = [outcome for outcome in found if outcome.is_fixed]
        cells = (
            times,
            len(found),
            f"{len(fixed)} ({len(fixed) / len(found):.1%})",
            sum(outcome.rows == outcome.fewest for outcome in fixed),
            sum(outcome.rows for outcome in fixed),
            sum(outcome.fewest for outcome in fixed),
            sum(outcome.is_worse for outcome in found),
        )
        print(("{:>16}" * len(cells)).format(*cells))
        worse += sum(outcome.is_worse for outcome in found)
        _print_misses(found)
    return min(worse, 1)


def _print_misses(found: list[Outcome]) -> None:
    left = Counter(
        (" and ".join(outcome.kinds), outcome.why)
        for outcome in found
        if not outcome.is_fixed or outcome.rows != outcome.fewest
    )
    for (kinds, why), number in sorted(left.items()):
        print(f"  {number} × {kinds}: {why}")


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if len(sys.argv) > 1 else 200))

"""Fix randomly damaged tables and compare the number of changed routes with an independent minimum."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from itertools import chain, combinations
from typing import NamedTuple

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding, Severity
from tests.rules.routed.recovery_topologies import Recovery, Row, plan
from tests.tools.fixing.damaged_tables import FILE, RouteOracle, changed_rows, damaged, fix, rows_of

#: The numbers of faults to inject per topology.
DAMAGES = (1, 2, 4)


class Outcome(NamedTuple):
    """The result of fixing one topology with the faults in `kinds`.

    `is_fixed` means that both engines and networkx accept the result. `rows` counts the changed routes and `fewest` is
    the minimum. `why` describes any shortfall.
    """

    kinds: tuple[str, ...]
    is_fixed: bool
    rows: int
    fewest: int
    is_worse: bool
    why: str


def outcomes(rng: random.Random, times: int) -> Iterator[Outcome]:
    """Yield the outcomes for random topologies with `times` faults each."""
    for recovery, oracle, kinds in damaged(rng, times):
        yield outcome(recovery, oracle, kinds)


def outcome(recovery: Recovery, oracle: RouteOracle, kinds: list[str]) -> Outcome:
    """Fix one damaged topology and assess the result."""
    text = recovery.text()
    fixed, after = fix(text)
    rows = rows_of(after)
    before, _ = proved(text)
    # No tables can survive a partition, so compare with the verdict for the correct tables.
    _, of_right = proved(plan(recovery.graph, recovery.tolerate).text())
    (by_graph, kept), (by_smt, kept_too) = proved(after, "graph"), proved(after, "smt")
    # MOM5 findings concern links, which routes cannot change.
    errors = [
        finding for finding in by_graph if finding.severity is not Severity.NOTE and not finding.code.startswith("MOM5")
    ]
    is_clean = not errors and by_graph == by_smt and kept == kept_too == of_right
    is_fixed = is_clean and oracle.is_right(rows)
    changed, few = changed_rows(recovery.rows, rows), fewest(oracle, recovery.rows)
    why = ", ".join(sorted({finding.code for finding in errors})) or (
        "not proved" if not is_clean else f"{changed} rows, {few} would do"
    )
    worse = weights(by_graph) - weights(before) != Counter() or bool(
        right_entries(oracle, recovery.rows) - right_entries(oracle, rows)
    )
    return Outcome(tuple(sorted(kinds)), is_fixed, changed, few, worse, why if fixed.contents else f"as it was: {why}")


def proved(text: str, engine: str = "graph") -> tuple[list[Finding], tuple[int, int]]:
    """Return the findings, whether fault tolerance is proved (1 or 0), and the number of undelivered pairs."""
    options = Options(engine=engine)  # type: ignore[arg-type]
    report = merge([lint_bytes(text.encode(), FILE, options)], options)
    return report.findings, (report.proof.promise_kept, report.proof.refuted)


def weights(findings: list[Finding]) -> Counter[str]:
    """Count the errors and warnings."""
    return Counter(finding.severity.name for finding in findings if finding.severity is not Severity.NOTE)


def right_entries(oracle: RouteOracle, rows: list[Row]) -> set[tuple[int, int, int]]:
    """Return the (colour, broker, destination) entries that occur once and use a shortest path."""
    given = Counter((colour, row.broker, row.to) for row in rows for colour in row.colours)
    return {
        (colour, row.broker, row.to)
        for row in rows
        for colour in row.colours
        if given[colour, row.broker, row.to] == 1 and row.via in oracle.right[row.broker, row.to].get(colour, ())
    }


def fewest(oracle: RouteOracle, rows: list[Row]) -> int:
    """Return the minimum number of routes that must change.

    All entries are required, so each (broker, destination) is independent. For each, try every subset of routes to keep
    and cover the remaining colours with the fewest next hops.
    """
    return sum(
        _fewest_for(right, [row for row in rows if (row.broker, row.to) == pair])
        for pair, right in oracle.right.items()
    )


def _fewest_for(right: dict[int, set[int]], rows: list[Row]) -> int:
    best = len(rows) + len(right)
    for kept in chain.from_iterable(combinations(rows, size) for size in range(len(rows) + 1)):
        said = [(colour, row.via) for row in kept for colour in row.colours]
        held = {colour for colour, _ in said}
        if len(held) == len(said) and all(via in right.get(colour, ()) for colour, via in said):
            best = min(
                best, max(len(rows) - len(kept), _cover([right[colour] for colour in right if colour not in held]))
            )
    return best


def _cover(wanted: list[set[int]]) -> int:
    """Return the size of the smallest set of next hops that intersects every set in `wanted`."""
    every = sorted(set().union(*wanted))
    return next(
        size
        for size in range(len(every) + 1)
        if any(all(alternatives & set(some) for alternatives in wanted) for some in combinations(every, size))
    )

"""Fix damaged topologies with costs, non-transit brokers, budgets, one-way links and sparse tables.

A brute-force oracle checks delivery. The other findings must match those of the undamaged topology.
"""

from __future__ import annotations

import random
import re
from collections import Counter

import pytest

from momlint.findings import Severity
from momlint.lint import Options
from momlint.tools.fixing.route_proposals import ROW_CODES
from tests.analysers.routed.contract.generator import quoted, right_topology
from tests.analysers.routed.contract.oracle import judge, parse
from tests.support.budget import ALL
from tests.tools.fixing.damaged_tables import DOUBLE, SINGLE, fix, found

A_BLOCK = 20 if ALL else 5
BLOCKS = 8 if ALL else 1
_RECOVERY = re.compile(r"^      - \{to: (.*), via: (.*), colours: \[(.*)\]\}$")
_GIVEN = re.compile(r"^      ([^-\s].*): \[(.*)\]$")


def damage(text: str, rng: random.Random) -> str:
    """Change, remove or add one random route in the routing or recovery tables."""
    topology, lines = parse(text), text.split("\n")
    rows = [index for index, line in enumerate(lines) if _RECOVERY.match(line)]
    given = [index for index, line in enumerate(lines) if _GIVEN.match(line) and not rows]
    index = rng.choice(rows or given)
    at = next(line for line in reversed(lines[:index]) if re.match("    [^ ]", line)).strip()[:-1]
    other = rng.choice([quoted(name) for name in topology.brokers if quoted(name) != at])
    if rows:
        colours = [quoted(str(colour)) for colour in topology.colours]
        lines[index : index + 1] = _damaged_row(lines[index], other, colours, rng)
        return "\n".join(lines)
    match = _GIVEN.match(lines[index])
    assert match is not None
    via, dests = match[1], match[2].split(", ")
    dest = rng.choice(dests)
    kind = rng.choice(["hop", "hop", "gone", "double"])
    if kind != "double":
        lines[index] = f"      {via}: [{', '.join(name for name in dests if name != dest)}]"
    if kind != "gone":
        table = re.compile(rf"^      {re.escape(other)}: \[(.*)\]$")
        first = max(number for number in range(index) if re.match("    [^ ]", lines[number])) + 1
        last = next(number for number in range(index, len(lines)) if not lines[number].startswith("      "))
        same = next((number for number in range(first, last) if table.match(lines[number])), None)
        if same is None:
            lines.insert(last, f"      {other}: [{dest}]")
        else:
            held = [name for name in lines[same].partition("[")[2][:-1].split(", ") if name and name != dest]
            lines[same] = f"      {other}: [{', '.join([*held, dest])}]"
    return "\n".join(lines)


def _damaged_row(line: str, other: str, every: list[str], rng: random.Random) -> list[str]:
    match = _RECOVERY.match(line)
    assert match is not None
    to, via, colours = match[1], match[2], match[3].split(", ")
    more = [candidate for candidate in every if candidate not in colours]

    def row(via: str, colours: list[str]) -> str:
        return f"      - {{to: {to}, via: {via}, colours: [{', '.join(colours)}]}}"

    match rng.choice(["hop", "hop", "hop", "fewer", "gone", "more", "moved", "double"]):
        case "fewer" if len(colours) > 1:
            return [row(via, rng.sample(colours, len(colours) - 1))]
        case "gone":
            return []
        case "more" if more:
            return [row(via, [*colours, rng.choice(more)])]
        case "moved" if len(colours) > 1:
            return [row(via, colours[1:]), row(other, colours[:1])]
        case "double":
            return [row(other, [rng.choice(colours)]), line]
    return [row(other, colours)]


@pytest.mark.slow
@pytest.mark.parametrize(("times", "share"), [(1, SINGLE), (2, DOUBLE)])
@pytest.mark.parametrize("sparse", [False, True])
@pytest.mark.parametrize("block", range(BLOCKS))
@pytest.mark.exhaustive(2)
def test_damaged_tables_are_fixed(times: int, share: float, sparse: bool, block: int) -> None:
    tried = fully_fixed = seed = 0
    while tried < A_BLOCK:
        rng = random.Random(f"{times} {sparse} {block} {seed}")
        seed += 1
        right = right_topology(rng, sparse=sparse)
        topology = parse(right)
        if sum(map(len, topology.rows.values())) + len(topology.given) < times + 2:
            continue
        text = right
        for _ in range(times):
            text = damage(text, rng)
        known = Counter((finding.code, finding.message) for finding in found(right, Options()))
        wrong = Counter((finding.code, finding.message) for finding in found(text, Options())) - known
        if not wrong:
            continue
        tried += 1
        # Adding missing colours is slow, so enable it only for sparse tables.
        fixed, after = fix(text, () if sparse else ("MOM402", "MOM409"))
        # Sparse tables may have latent faults, which are also fixed.
        besides = ROW_CODES if not sparse else ROW_CODES | {"MOM402"}
        assert fixed.rows <= times or any(code in besides for code, _ in known)
        # Ignore notes. Equally good tables may have other transient loops, and a fix may reveal MOM408.
        last = [finding for finding in found(after, Options()) if finding.severity is not Severity.NOTE]
        left = Counter((finding.code, finding.message) for finding in last) - known
        fully_fixed += not left
        broken = [set(judge(parse(version)).broken) for version in (right, text, after)]
        assert broken[2] <= broken[1], "never worse"
        assert left or broken[2] <= broken[0], "a clean result must deliver"
    assert fully_fixed >= share * A_BLOCK, (fully_fixed, A_BLOCK)

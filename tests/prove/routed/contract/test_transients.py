"""Compare ``--explain-transients`` with a brute-force search over all update orders.

During an update, each broker uses either its old or its new table. The tests follow every such mix for every
destination.
"""

from __future__ import annotations

import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise

import pytest

from momlint.rules.routed.reports import explain_transients
from tests.reference.routed import NORMAL, RoutedNetwork, Scenario
from tests.reference.routed_answers import first_hops
from tests.reference.routed_generator import random_topology
from tests.reference.routed_series import checked, text_of
from tests.rules.routed.timed_topologies import context_of
from tests.support.budget import seeds

BATCH_SIZE = 20
#: The brokers that have switched tables.
Mix = frozenset[str]
#: The next hop of each broker for each destination.
Tables = dict[tuple[str, str], str]
#: The pairs of brokers that a working link joins.
Arcs = set[tuple[str, str]]


@dataclass
class Change:
    """A switch from the tables `before` to `after`. `full` holds all arcs and `left` those that survive the failure."""

    topology: RoutedNetwork
    before: Tables
    after: Tables
    full: Arcs
    left: Arcs
    loops_known: dict[tuple[str, bool, Mix], bool] = field(default_factory=dict)

    def onward(self, at: str, dest: str, left: Arcs, changed: Mix) -> str | None:
        hop = (self.after if at in changed else self.before).get((at, dest))
        if at == dest or hop is None or (at, hop) not in left:
            return None
        return None if hop in self.topology.edges and hop != dest else hop

    def loops(self, dest: str, changed: Mix, *, failed: bool) -> bool:
        """Return whether a message for `dest` can loop. `failed` means that the failure is still active."""
        key = (dest, failed, changed)
        if key not in self.loops_known:
            left = self.left if failed else self.full
            self.loops_known[key] = False
            for start in self.topology.brokers:
                at: str | None = start
                for _ in self.topology.brokers:
                    at = None if at is None else self.onward(at, dest, left, changed)
                if at is not None:
                    self.loops_known[key] = True
        return self.loops_known[key]

    @cached_property
    def mixes(self) -> list[Mix]:
        """Return every subset of the brokers whose tables change."""
        differ = sorted(
            {
                at
                for at, dest in {**self.before, **self.after}
                if self.before.get((at, dest)) != self.after.get((at, dest))
            }
        )
        return [
            frozenset(broker for at, broker in enumerate(differ) if number >> at & 1)
            for number in range(1 << len(differ))
        ]

    @cached_property
    def checked(self) -> list[str]:
        """Return the destinations that are loop-free in both the old and the new tables."""
        ends = (self.mixes[0], self.mixes[-1])
        return [dest for dest in self.topology.brokers if not any(self.loops(dest, mix, failed=False) for mix in ends)]

    def looping(self, *, failed: bool) -> list[str]:
        """Return the destinations that loop under some mix of old and new tables."""
        return [dest for dest in self.checked if any(self.loops(dest, mix, failed=failed) for mix in self.mixes)]

    def is_sound(self, changed: Mix, *, failed: bool) -> bool:
        """Return whether no message loops when exactly the brokers `changed` have switched."""
        return not any(self.loops(dest, changed & self.mixes[-1], failed=failed) for dest in self.checked)

    def has_order(self, *, failed: bool) -> bool:
        """Return whether the brokers can switch one at a time without any loop."""
        reached = {self.mixes[0]}
        for number in range(len(self.mixes[-1])):
            reached = {
                mix
                for mix in self.mixes
                if len(mix) == number + 1
                and any(mix - {at} in reached for at in mix)
                and self.is_sound(mix, failed=failed)
            }
        return bool(reached)

    def keeps(self, order: list[str], *, failed: bool) -> bool:
        """Return whether `order` is loop-free, no matter when the unlisted brokers switch."""
        others = self.mixes[-1].difference(order)
        return all(
            self.is_sound(changed, failed=failed)
            for length in range(len(order) + 1)
            for changed in self.mixes
            if changed - others == self.mixes[-1].intersection(order[:length])
        )


def arcs(network: RoutedNetwork, failed: frozenset[str]) -> Arcs:
    return {(arc.tail, arc.head) for arc in network.working(failed)}


def changes(network: RoutedNetwork) -> Iterator[tuple[str, Change]]:
    """Yield the switch from normal operation to each colour."""
    normal = next((colour for colour, failed in network.colours.items() if not failed), None)
    before, full = first_hops(network, Scenario(colour=normal)), arcs(network, NORMAL.failed)
    for colour, failed in network.colours.items():
        yield (
            colour,
            Change(network, before, first_hops(network, Scenario(failed, colour)), full, arcs(network, failed)),
        )


def tangled(rng: random.Random) -> dict:
    """Generate five to seven densely linked brokers with unrelated routing trees, so that safe orders are rare."""
    names = [str(number) for number in range(1, rng.randint(5, 7) + 1)]
    pairs = [(a, b) for a in names for b in names if a < b and rng.random() < 0.7]
    elements = [f"{a}--{b}" for a, b in pairs] + names[:1]
    failed = {name: rng.sample(elements, min(rng.choice([0, 1, 3, 5, 7]), len(elements))) for name in "ab"}
    rows: dict[str, list[dict]] = {}
    topology = {
        "momlint": 1,
        "brokers": {name: {} for name in names},
        "links": [{"between": list(pair)} for pair in pairs],
        "failures": {"colours": {"c": []} | failed, "recovery": rows},
    }
    network, spared = RoutedNetwork(topology), rng.choice([0.0, 0.3, 0.5])
    for dest in names:
        normal: dict[str, str] = {}
        for colour, failure in network.colours.items():
            left = sorted(arcs(network, failure))
            tree: dict[str, str] = {}
            while todo := [(at, to) for at, to in left if at not in {dest, *tree} and to in {dest, *tree}]:
                at, to = rng.choice(todo)
                tree[at] = to
            normal = normal or tree
            if rng.random() < spared and all(hop in left for hop in normal.items()):
                tree = normal
            for at, to in tree.items():
                rows.setdefault(at, []).append({"to": dest, "via": to, "colours": [colour]})
    return topology


def reported(topology: dict) -> list[str]:
    return list(explain_transients(context_of(text_of(topology))))


_COLOUR = re.compile(r"scenario (.+) \(.*\): loops are possible for (\d+) destinations?")
_TOWARDS = re.compile(r"  towards (.+?): (.+?)( \(only when returning to normal\))?")
_ORDER = re.compile(r"  order without loops(?:, (when the failure starts|back to normal))?: (.*)")
_BEFORE = re.compile(r"(\S+) must change before (\S+) \(towards (\S+)\)")


def differences(topology: RoutedNetwork, lines: list[str]) -> list[object]:
    """Return the differences between the printed section and the brute-force result."""
    wrong: list[object] = []
    said: dict[str, list[str]] = {}
    for line in lines:
        if found := _COLOUR.fullmatch(line):
            said[found[1]] = [line]
        else:
            said[list(said)[-1]].append(line)
    for colour, change in changes(topology):
        back, failed = (change.looping(failed=has_failed) for has_failed in (False, True))
        if not back:
            wrong += [("no loop", colour)] if colour in said else []
            continue
        if colour not in said:
            wrong.append(("loops", colour, back))
            continue
        head, *rest = said[colour]
        towards = [found for line in rest if (found := _TOWARDS.fullmatch(line))]
        if _COLOUR.fullmatch(head)[2] != str(len(back)) or [found[1] for found in towards] != back:  # type: ignore[index]
            wrong.append(("destinations", colour, back, rest))
        for found in towards:
            if (found[3] is None) != (found[1] in failed):
                wrong.append(("only on the way back", colour, found[1]))
            wrong += _wrong_cycle(change, found[1], found[2].split(" → "))
        orders = {found[1]: found[2] for line in rest if (found := _ORDER.fullmatch(line))}
        wrong += [(colour, *order) for order in _wrong_orders(change, orders)]
    return wrong


def _wrong_cycle(change: Change, dest: str, cycle: list[str]) -> Iterator[object]:
    """Yield errors unless the cycle is closed, is simple and uses only old or new next hops."""
    if cycle[0] != cycle[-1] or len(set(cycle)) < len(cycle) - 1:
        yield "no cycle", cycle
    for at, to in pairwise(cycle):
        if to not in {change.onward(at, dest, change.full, mix) for mix in (change.mixes[0], change.mixes[-1])}:
            yield "no hop", dest, at, to


def _wrong_orders(change: Change, orders: dict[str | None, str]) -> Iterator[tuple[object, ...]]:
    """Yield errors in the printed update orders, which are keyed by direction (None for both)."""
    both = orders.get(None)
    if set(orders) not in ({None}, {"when the failure starts", "back to normal"}):
        yield "lines", orders
        return
    ways = [(True, orders.get("when the failure starts", both)), (False, orders.get("back to normal", both))]
    for failed, order in ways:
        assert order is not None
        if order.startswith("none: "):
            if change.has_order(failed=failed):
                yield "there is an order", failed, order
            for first, second, dest in _BEFORE.findall(order):
                # Whenever the second has changed and the first has not, something loops.
                if any(
                    not change.loops(dest, mix, failed=failed)
                    for mix in change.mixes
                    if second in mix and first not in mix
                ):
                    yield "no need", failed, first, second
            continue
        there, *back = re.split("; ", order.removesuffix("; others switch any time"))
        brokers = [] if there == "any" else there.split(" → ")
        if not change.keeps(brokers, failed=failed):
            yield "loops", failed, order
        if back and back != ["back to normal: " + " → ".join(reversed(brokers))]:
            yield "not the same way back", order


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.parametrize("kind", ["random", "tangled"])
def test_update_orders_match_brute_force(kind: str, block: int) -> None:
    for seed in range(block * BATCH_SIZE, (block + 1) * BATCH_SIZE):
        rng = random.Random(f"transients {kind} {seed}")
        written = random_topology(rng, colours=True, patterns=False) if kind == "random" else tangled(rng)
        text, topology, lines = text_of(written), RoutedNetwork(written), reported(written)
        if not topology.colours:
            assert lines == ["no failure scenarios are declared, so brokers never switch tables"], text
        elif lines[0].startswith("no loop is possible while brokers change between "):
            assert len(lines) == 1, text
            assert not any(change.looping(failed=False) for _, change in changes(topology)), f"{seed}\n{text}"
        else:
            assert differences(topology, lines) == [], f"{seed}\n{text}\n" + "\n".join(lines)


@pytest.mark.slow
def test_the_reductions_count_the_destinations_that_may_loop() -> None:
    counts = []
    for seed in seeds(12):
        rng = random.Random(f"reduced transients {seed}")
        topology = random_topology(rng, colours=True, edges=True, costs=True, recovery=False, tables=False, keep=False)
        topology["routing"].pop("uplinks", None)  # The reference has one table for each choice of uplinks.
        findings = checked(topology, is_reduced=True).findings
        counts.append(sum(finding.data["destinations"] for finding in findings if finding.code == "MOM407"))
        assert counts[-1] == sum(len(change.looping(failed=False)) for _, change in changes(RoutedNetwork(topology))), (
            seed
        )
    assert any(counts)


@pytest.mark.release
def test_generated_topologies_cover_all_cases() -> None:
    lines = [line for seed in range(120) for line in reported(tangled(random.Random(f"transients tangled {seed}")))]
    for said in (
        r"  order without loops: (?!none).*",
        r"  order without loops: none: .* must change before .*",
        r"  order without loops, when the failure starts: (?!none).*",
        r"  order without loops, back to normal: none: .*",
        r"  order without loops.*: none: every order of .* loops",
        r"  towards .* \(only when returning to normal\)",
    ):
        assert any(re.fullmatch(said, line) for line in lines), said

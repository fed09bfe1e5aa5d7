"""Test the lines that `why` lists by trying every change to every route and link of small topologies."""

from __future__ import annotations

import itertools
import random
import re

import pytest

from momlint.answers.routed.why import DeliveryExplanation
from momlint.rules.config_lines import ConfigLine
from tests.answers.routed.answers import MODES, answers
from tests.answers.routed.topologies import Mode, Topology, random_topology
from tests.support.budget import SCALE


def place_of(topology: Topology, line: ConfigLine) -> tuple[str, int]:
    """Parse the source line and return its kind (route, link or colour) and index."""
    lines = topology.text().splitlines()
    text = lines[line.span.start.line - 1]
    if line.kind == "link":
        found = re.search(r"id: k([0-9]+),", text)
        assert found is not None
        return "link", int(found[1])
    if line.kind == "colour":
        return "colour", int(text.strip().partition(":")[0][1:])
    above = lines[: line.span.start.line]
    at = next(int(earlier.strip()[:-1]) for earlier in reversed(above) if re.fullmatch(r"    [0-9]+:", earlier))
    if topology.mode == "recovery":
        found = re.fullmatch(r"      - \{to: ([0-9]), via: ([0-9]), colours: \[(.*)\]\}", text)
        assert found is not None
        wanted = (at, int(found[1]), int(found[2]), [int(name[1:]) for name in found[3].split(", ")])
    else:
        via = next(int(earlier.strip()[:-1]) for earlier in reversed(above) if re.fullmatch(r"      [0-9]+:", earlier))
        wanted = (at, int(text.strip()[2:]), via, None)
    for number, row in enumerate(topology.rows):
        if row is not None and (row.at, row.to, row.via, row.colours) == wanted:
            return "row", number
    raise AssertionError(line)


def check_pass(topology: Topology, source: int, dest: int, colour: int, found: DeliveryExplanation) -> None:
    reported = {place_of(topology, line) for line in found.lines}
    assert ("colour", colour) in reported
    for kind, items, changes in (
        ("row", topology.rows, topology.row_changes),
        ("link", topology.links, topology.link_changes),
    ):
        for number in range(len(items)):
            verdicts = [variant.arrives(source, dest, colour) for variant in changes(number)]
            what = (topology.text(), source, dest, colour, kind, number)
            assert ((kind, number) in reported) == (not all(verdicts)), what
    for group in found.either:
        assert len(group) > 1
        without = [place_of(topology, line)[1] for line in group]
        without_link = random_copy(topology)
        for number in without:
            without_link.links[number] = None
        assert not without_link.arrives(source, dest, colour)
        assert not reported & {("link", number) for number in without}


def random_copy(topology: Topology) -> Topology:
    return Topology(
        topology.n, topology.mode, list(topology.links), list(topology.rows), list(topology.colours), topology.stubs
    )


def check_failure(topology: Topology, source: int, dest: int, colour: int, found: DeliveryExplanation) -> None:
    way = [int(broker) for broker in found.way]
    kinds = [line.kind for line in found.lines]
    assert found.lines
    if "colour" in kinds or "new-link" in kinds:
        assert not topology.connected(source, dest, colour)
        if "new-link" not in kinds:
            assert topology.connected(source, dest, None)
        return
    # Applying the suggested next hops must deliver the message.
    hops = dict(itertools.pairwise(way))
    changed = {int(line.name.split()[-3]) for line in found.lines}
    assert topology.arrives(source, dest, colour, {at: hops[at] for at in changed})
    for line in found.lines:
        if line.kind == "row":
            kind, number = place_of(topology, line)
            row = topology.rows[number]
            assert row is not None
            assert (kind, row.at in changed, row.to) == ("row", True, dest)
    # No smaller set of changes may deliver it.
    others = [broker for broker in range(topology.n) if broker != dest]
    for size in range(len(changed)):
        for places in itertools.combinations(others, size):
            for vias in itertools.product(range(topology.n), repeat=size):
                instead = dict(zip(places, vias, strict=True))
                assert not topology.arrives(source, dest, colour, instead), (
                    topology.text(),
                    source,
                    dest,
                    colour,
                    instead,
                )


def check_topologies(rng: random.Random, mode: Mode, number: int, most: int) -> None:
    verdicts = {True: 0, False: 0}
    for _ in range(number):
        topology = random_topology(rng, mode, most)
        for source, dest, colour, found in answers(topology):
            assert found.arrives == topology.arrives(source, dest, colour), (topology.text(), source, dest, colour)
            verdicts[found.arrives] += 1
            (check_pass if found.arrives else check_failure)(topology, source, dest, colour, found)
    assert min(verdicts.values()) > number


@pytest.mark.slow
@pytest.mark.parametrize("mode", MODES)
def test_line_is_listed_if_changing_it_can_stop_delivery(mode: Mode) -> None:
    check_topologies(random.Random(f"small {mode}"), mode, 3 * SCALE, 3)


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.release
def test_line_is_listed_if_changing_it_can_stop_delivery_in_larger_topologies(mode: Mode) -> None:
    check_topologies(random.Random(f"lines {mode}"), mode, 6, 5)


@pytest.mark.parametrize("mode", ["recovery", "tables", "links"])
def test_smt_and_graph_list_the_same_lines(mode: Mode) -> None:
    rng = random.Random(f"cores {mode}")
    for _ in range(SCALE):
        topology = random_topology(rng, mode)
        for (*_, by_graph), (*_, by_smt) in zip(answers(topology), answers(topology, "smt"), strict=True):
            assert by_smt == by_graph

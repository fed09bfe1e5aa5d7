"""Test that every routing feature can be certified, and that the record is refused if the feature changes.

The examples use a square 1 – 2 – 3 – 4 – 1. Messages from 1 to 3 can go via 2 or via 4 at the same cost.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path
from typing import NamedTuple

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from momlint.prove.certificates.routed import inputs
from tests.prove.certificates.altering import PLANNED, changed
from tests.prove.certificates.models import decode, random_model
from tests.support.budget import SCALE
from tests.support.commands import Run

SQUARE = """\
momlint: 1
name: square
brokers: {1: , 2: , 3: , 4: }
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [3, 4]}
  - {between: [1, 4]}
topics:
  news: {publishers: [1], subscribers: [3]}
"""
TABLES = "routing:\n  protocol: tables\n  tables: {1: {2: [3]}, 2: {3: [3]}}\n"
#: A static route from 1 to 3 via 4, in addition to computed next hops.
STATIC = "routing:\n  tables: {1: {4: [3]}}\n"
TIES = "; not covered: other equally short paths"
SMALLEST = ", on shortest paths, with ties broken by the smallest next hop"


class Case(NamedTuple):
    """A topology, the expected output of ``verify``, a change that invalidates the record, and the expected error."""

    text: str
    expected: str
    old: str
    new: str
    why: str


def coloured(second: str, routing: str = "") -> str:
    return f"{SQUARE}{routing}failures: {{colours: {{a: [], b: [{second}]}}}}\n"


CASES = {
    # Messages go via 4 at cost 3, although the path via 2 would cost 2.
    "a non-transit broker": Case(
        SQUARE.replace("2: , 3:", "2: {transit: false}, 3:").replace("[1, 4]", "[1, 4], cost: 2"),
        f"messages arrive for 1 broker pair{SMALLEST}",
        "{transit: false}",
        "",
        "messages from `3` to `1` do not arrive at the claimed cost",
    ),
    "two such brokers would cut it off": Case(
        SQUARE.replace("2: , 3:", "2: {transit: false}, 3:"),
        f"messages arrive for 1 broker pair{SMALLEST}",
        "4: }",
        "4: {transit: false}}",
        "messages from `3` to `1` do not arrive at the claimed cost",
    ),
    "a cost for each direction": Case(
        SQUARE.replace("{between: [1, 2]}", "{between: [1, 2], cost: {1->2: 1, 2->1: 5}}"),
        f"messages arrive for 1 broker pair{SMALLEST}",
        "{1->2: 1, 2->1: 5}",
        "{1->2: 5, 2->1: 1}",
        "messages from `2` to `1` do not arrive at the claimed cost",
    ),
    "given rows stay": Case(
        coloured("3--4", TABLES),
        "messages arrive for 1 broker pair in each of 2 failure scenarios",
        "b: [3--4]",
        "b: [2--3]",
        "in scenario `b` messages from `2` to `3` do not arrive at the claimed cost",
    ),
    "given rows are healed": Case(
        coloured("2--3", TABLES + "  after_failure: heal\n"),
        "messages arrive for 1 broker pair in each of 2 failure scenarios",
        "after_failure: heal",
        "after_failure: keep",
        "in scenario `b` messages from `2` to `3` do not arrive at the claimed cost",
    ),
    # Broker 1 reaches 3 via 4, although the tie-break would choose 2.
    "static rows stay": Case(
        coloured("2--3", STATIC),
        f"messages arrive for 1 broker pair in each of 2 failure scenarios{SMALLEST} to 3 of 4 brokers{TIES}",
        "b: [2--3]",
        "b: [1--4]",
        "in scenario `b` messages from ",
    ),
    "static rows are withdrawn": Case(
        coloured("1--4", STATIC + "  static_rows: withdraw\n"),
        f"messages arrive for 1 broker pair in each of 2 failure scenarios{SMALLEST} to 3 of 4 brokers{TIES}",
        "static_rows: withdraw",
        "static_rows: keep",
        "in scenario `b` messages from `1` to `3` do not arrive at the claimed cost",
    ),
    # Messages from 3 to 4, and back, would need the link.
    "computed next hops stay": Case(
        coloured("3--4", "routing: {after_failure: keep}\n"),
        "messages arrive for 1 broker pair "
        "in each of 2 failure scenarios, on shortest paths to 2 of 4 brokers, with ties broken by the smallest next "
        f"hop to 2 of 4 brokers{TIES}",
        "b: [3--4]",
        "b: [1--2]",
        "in scenario `b` messages from ",
    ),
    "no failure scenario in which nothing has failed": Case(
        SQUARE + "failures: {colours: {b: [2--3]}}\n",
        f"messages arrive for 1 broker pair in normal operation and in 1 failure scenario{SMALLEST}",
        "b: [2--3]",
        "b: []",
        "a list in the certificate has 2 numbers but the topology needs 1",
    ),
    "no such failure scenario, and given rows": Case(
        SQUARE + TABLES + "failures: {colours: {b: [3--4]}}\n",
        "messages arrive for 1 broker pair in normal operation and in 1 failure scenario",
        "2: {3: [3]}",
        "2: {1: [3]}",
        "in scenario `b` messages from `2` to `3` do not arrive at the claimed cost",
    ),
    "tolerated failures without a scenario": Case(
        SQUARE + "failures: {tolerate: single-link}\n",
        f"messages arrive for 1 broker pair in normal operation and in each of 4 tolerated failures{SMALLEST}",
        "tolerate: single-link",
        "tolerate: {links: 1, brokers: 1}",
        "a list in the certificate has 5 numbers but the topology needs 25",
    ),
    "tolerated failures of a group": Case(
        SQUARE + "groups: {duct: [1--2, 2--3]}\nfailures: {tolerate: {groups: 1}}\n",
        f"messages arrive for 1 broker pair in normal operation and in 1 tolerated failure{SMALLEST}",
        "{duct: [1--2, 2--3]}",
        "{duct: [1--2, 1--4]}",
        "while `1--2` and `1--4` are down, `2` is marked as disconnected from `1`, but links to a broker",
    ),
    "static rows in tolerated failures": Case(
        SQUARE
        + STATIC
        + "  static_rows: withdraw\ngroups: {duct: [1--4], bank: [2--3]}\nfailures: {tolerate: {groups: 1}}\n",
        f"messages arrive for 1 broker pair in normal operation and "
        f"in each of 2 tolerated failures{SMALLEST} to 3 of 4 brokers{TIES}",
        "static_rows: withdraw",
        "static_rows: keep",
        "while `1--4` is down, messages from `1` to `3` do not arrive at the claimed cost",
    ),
}


@pytest.mark.parametrize("name", CASES)
@pytest.mark.slow
def test_each_routing_feature(folder: Path, run: Run, name: str) -> None:
    case = CASES[name]
    topology, proof = folder / "square.yaml", folder / "proof.cert"
    topology.write_text(case.text)
    # A certificate says how ties are broken, so a loss on another tie does not contradict it.
    done = run("check", "-q", "--ignore", "MOM307", "--certificate", "proof.cert", "square.yaml")
    assert (done.code, done.err) == (0, "")
    assert run("verify", "proof.cert") == (0, f"square.yaml: `square`: {case.expected}\nAccepted: 1 topology.\n", "")

    other = case.text.replace(case.old, case.new)
    assert other != case.text
    topology.write_text(other)
    changed(proof, lambda data: data["sources"][0].__setitem__(1, hashlib.sha256(other.encode()).hexdigest()))
    done = run("verify", "proof.cert")
    assert (done.code, done.err) == (1, "")
    assert case.why in done.out


def test_costs_of_both_directions(folder: Path, run: Run) -> None:
    """2 → 1 costs 5 on the direct link, and 3 the other way around the square."""
    case = CASES["a cost for each direction"]
    (folder / "square.yaml").write_text(case.text)
    assert run("check", "-q", "--certificate", "proof.cert", "square.yaml").code == 0
    data = json.loads((folder / "proof.cert").read_text().splitlines()[1])
    to_each = [[0, 3, 2, 1], [1, 0, 1, 2], [2, 1, 0, 1], [1, 2, 1, 0]]
    written = [number - 2 for number in decode(data["distances"]["base"])]
    assert [written[row : row + 4] for row in range(0, 16, 4)] == to_each


def test_tolerated_failures_together_with_colours(folder: Path, run: Run) -> None:
    """Only one of four link failures has a colour."""
    text = SQUARE + "failures: {tolerate: single-link, colours: {b: [2--3]}}\n"
    (folder / "square.yaml").write_text(text)
    assert run("check", "-q", "--certificate", "proof.cert", "square.yaml").code == 0
    where = "in normal operation, in 1 failure scenario and in each of 3 tolerated failures without a scenario"
    assert run("verify", "proof.cert").out.startswith(
        f"square.yaml: `square`: messages arrive for 1 broker pair {where}{SMALLEST}\n"
    )


@pytest.mark.slow
def test_tolerated_failures_without_recovery_routes(folder: Path, run: Run) -> None:
    """Broker failures are tolerated but have no colour, so ``verify`` reports that they are not covered."""
    (folder / "triangle.yaml").write_text(PLANNED.replace("tolerate: single-link", "tolerate: {links: 1, brokers: 1}"))
    options = ("--ignore", "MOM402,MOM502", "--certificate", "proof.cert", "triangle.yaml")
    assert run("check", "-q", *options).code == 0
    # Three brokers, and each of them together with each of three links.
    expected = (
        f"messages arrive for 2 broker pairs "
        f"in each of 4 failure scenarios{SMALLEST}; not covered: 12 tolerated states without a scenario"
    )
    assert run("verify", "proof.cert").out == f"triangle.yaml: `triangle`: {expected}\nAccepted: 1 topology.\n"


def test_too_many_tolerated_failures(folder: Path, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    (folder / "square.yaml").write_text(CASES["tolerated failures without a scenario"].text)
    monkeypatch.setattr(inputs, "_MAX_TOLERATED", 4)  # there are 5, including the no-failure state
    assert run("check", "-q", "--certificate", "proof.cert", "square.yaml").code == 0
    expected = (
        f"messages arrive for 1 broker pair{SMALLEST}; not covered: tolerated states without a scenario (too many)"
    )
    assert run("verify", "proof.cert").out == f"square.yaml: `square`: {expected}\nAccepted: 1 topology.\n"
    monkeypatch.undo()
    assert run("verify", str(folder / "proof.cert")).code == 1


@settings(
    max_examples=15 * SCALE,
    deadline=None,
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
)
@pytest.mark.slow
@given(st.integers(0, 2**32 - 1))
def test_a_passing_topology_is_certified_and_accepted(folder: Path, run: Run, seed: int) -> None:
    """Every topology without errors gets a certificate. A topology that loses messages gets none."""
    model = random_model(seed, 6)
    (folder / "random.yaml").write_text(model.text())
    done = run("check", "-q", "--engine", "graph", "--certificate", "random.cert", "random.yaml")
    assert done.code in (0, 1), done.err
    if done.code == 0:
        assert model.is_sound()
        assert run("verify", "random.cert").code == 0

"""Tests that the output of `render --to cub` behaves like the oracle for the documented semantics."""

from __future__ import annotations

import pytest

from momlint.cli import main
from momlint.rules.protocols.clients.cubicle import render
from tests.rules.protocols.clients.cubicle import Cubicle
from tests.rules.protocols.clients.generator import model
from tests.rules.protocols.clients.oracle import Oracle, TooMany
from tests.rules.protocols.clients.reading import form_of
from tests.support.budget import SCALE
from tests.support.paths import CHECKOUT

EXAMPLES = CHECKOUT / "examples" / "protocols" / "clients"
MODELS = 15 * SCALE
MOST = 300


@pytest.mark.slow
def test_random_models() -> None:
    compared = 0
    for seed in range(10_000, 10_000 + MODELS):
        text = model(seed)
        if "count:" in text:
            continue  # Cubicle cannot fix the number of clients.
        oracle, written = Oracle(text), Cubicle(render(form_of(text), "random"))
        for clients in (1, 2):
            try:
                wanted = oracle.shortest(oracle.properties[0], clients, MOST)
                assert written.shortest(clients, MOST) == wanted, seed
            except (TooMany, OverflowError):
                break
            compared += wanted is not None
    assert compared >= MODELS // 8


@pytest.mark.parametrize(("example", "clients", "steps"), [("two-workers", 2, 4), ("one-worker", 2, None)])
def test_examples(example: str, clients: int, steps: int | None, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["render", "--to", "cub", str(EXAMPLES / f"{example}.yaml")]) == 0
    assert Cubicle(capsys.readouterr().out).shortest(clients, 5_000) == steps


def test_rendering_without_the_required_section_fails(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["render", "--to", "cub", str(EXAMPLES.parents[1] / "topologies" / "triangle" / "topology.yaml")]) == 2
    assert "found no `pubsub`" in capsys.readouterr().err
    assert main(["render", "--to", "smv", str(EXAMPLES / "one-worker.yaml")]) == 2
    assert "found no brokers" in capsys.readouterr().err


def test_fixed_counts_appear_as_comments(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["render", "--to", "cub", str(EXAMPLES / "lock-for-two.yaml")]) == 0
    assert "(* exactly 2 of role candidate: Cubicle takes any number *)" in capsys.readouterr().out

"""Compare the NuSMV failover model with a brute-force enumeration of its states.

At most one broker is down at a time. One step after it fails, its clients move to its first live failover target.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from momlint.cli import main
from momlint.model.formulas.systems import SpecFalse, SpecTrue
from momlint.model.formulas.vocabulary import names_of
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.specifications.checking import decide_spec
from momlint.solvers.nusmv import run
from tests.prove.routed.contract.resolving import resolved
from tests.prove.routed.engines.nusmv import nusmv
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_generator import renamed, sound_topology
from tests.reference.routed_series import text_of
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS

BATCH_SIZE = 8
ROLES = {"publishers": "publisher", "subscribers": "subscriber"}


class Client(NamedTuple):
    """A publisher or subscriber, with its name in formulas and its original broker."""

    name: str
    home: str

    def on(self, broker: str) -> str:
        return f"{self.name}.{self.name[:3]}_bro{broker}"


def topologies(block: int) -> Iterator[tuple[random.Random, str, RoutedNetwork]]:
    """Generate topologies with numbered brokers and random failover targets. A broker may appear in its own list."""
    for seed in range(block * BATCH_SIZE, (block + 1) * BATCH_SIZE):
        rng = random.Random(f"take-overs {seed}")
        absent = ["tolerate", "recovery", "patterns", "shared_topics", "one_uplink"]
        topology = sound_topology(rng, **dict.fromkeys(absent, False))
        topology = renamed(topology, {name: str(number) for number, name in enumerate(topology["brokers"], 1)})
        names = list(topology["brokers"])
        homes = rng.sample(names, len(names) - rng.randint(0, 2))
        topology["failures"]["takeover"] = {home: rng.sample(names, rng.randint(1, 3)) for home in homes}
        yield rng, text_of(topology), RoutedNetwork(topology)


def clients(topology: RoutedNetwork) -> list[Client]:
    """Return the clients, numbered per broker. Without topics, each broker has one publisher and one subscriber."""
    topics = list(topology.topics.values()) or [{end: [broker] for end in ROLES} for broker in topology.brokers]
    found = []
    for end, role in ROLES.items():
        for broker in topology.brokers:
            names = [role + broker] + [f"{role}{broker}_{number}" for number in range(2, len(topics) + 1)]
            found += [Client(name, broker) for name in names[: sum(broker in topic[end] for topic in topics)]]
    return found


def place(topology: RoutedNetwork, home: str, down: set[str]) -> str:
    """Return the broker that serves the clients of `home`, or `home` itself if no target is up."""
    return topology.server(down, home, "publishers") or home


def questions(rng: random.Random, topology: RoutedNetwork) -> Iterator[tuple[str, str, bool]]:
    """Yield (logic, formula, expected result) for queries about which broker serves a client.

    A state is (previously failed, currently failed). Any failure may follow any other.
    """
    down: list[set[str]] = [set(), *({broker} for broker in topology.brokers)]
    for client in rng.sample(clients(topology), min(3, len(clients(topology)))):
        at = {frozenset(failed): place(topology, client.home, failed) for failed in down}
        near = [client.home, *topology.takeover.get(client.home, ())]
        for other in {rng.choice(list(topology.brokers)), rng.choice(near)}:
            here, up = client.on(other), f"broker{client.home}.state"
            where = [at[frozenset(before)] == other for before in down]
            gone = at[frozenset({client.home})] == other
            yield "ctl", f"EF {here}", any(where)
            yield "ctl", f"AG {here}", all(where)
            yield "ltl", f"G !{here}", not any(where)
            yield "ltl", f"G (!{up} -> X {here})", gone
            yield "ltl", f"G ({up} -> X {here})", client.home == other
            yield "ltl", f"F {here}", at[frozenset()] == other
            yield "ctl", f"AG (!{up} -> AX {here})", gone
            yield "ctl", f"EF (!{up} & {here})", any(where)


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_nusmv_moves_clients_to_the_first_live_failover_target(
    block: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    program = nusmv()
    for rng, text, topology in topologies(block):
        asked = list(questions(rng, topology))
        specs = [f'  - {{name: q{number}, {logic}: "{said}"}}' for number, (logic, said, _) in enumerate(asked)]
        path = tmp_path / "estate.yaml"
        path.write_text(text + "specs:\n" + "\n".join(specs) + "\n")
        modes = [["--literal"], []] if len(topology.brokers) < 6 and len(clients(topology)) < 8 else [[]]
        for literal in modes:
            assert main(["render", str(path), "--to", "smv", "--model", "takeover", *literal]) == 0
            answers = [
                answer.holds for answer in run(program, capsys.readouterr().out, traces=False, timeout=HANG_SECONDS)
            ]
            # NuSMV prints the CTL results, then the model's built-in LTL results, then the user's LTL results.
            ctl, ltl = ([holds for logic, _, holds in asked if logic == wanted] for wanted in ("ctl", "ltl"))
            generated = answers[len(ctl) : len(answers) - len(ltl)]
            assert answers == [*ctl, *generated, *ltl], f"{literal}\n{text}\n" + "\n".join(specs)
            # The built-in properties hold: clients fail over and return, and every generated topic has both ends.
            assert all(generated), text


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(2))
def test_failover_specifications_match_the_oracle(block: int) -> None:
    for rng, text, topology in topologies(block):
        found = resolved(text)
        overlay, names = build_overlay(found), names_of(found)
        for logic, said, holds in questions(rng, topology):
            reported = decide_spec(overlay, names, said, logic)  # type: ignore[arg-type]
            assert isinstance(reported, SpecTrue if holds else SpecFalse), f"{said}: {reported}\n{text}"


@pytest.mark.slow
def test_generated_topologies_cover_all_cases() -> None:
    found = [(topology, list(questions(rng, topology))) for block in range(4) for rng, _, topology in topologies(block)]
    assert any(adopters[:1] == [broker] for topology, _ in found for broker, adopters in topology.takeover.items())
    assert any(len(adopters) > 2 for topology, _ in found for adopters in topology.takeover.values())
    # Each kind of query must occur with both results.
    kinds = {(number % 8, holds) for _, asked in found for number, (*_, holds) in enumerate(asked)}
    assert len(kinds) == 16

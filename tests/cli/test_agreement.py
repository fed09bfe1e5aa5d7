"""Tests that ``check``, ``diff``, ``why``, ``trace`` and ``view`` agree on every requirement and scenario."""

from __future__ import annotations

import random
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from tests.cli.bridged_sites import as_json
from tests.cli.random_environments import ALWAYS, NORMAL, Environment
from tests.cli.view_data import page_data, states
from tests.run.changed_files import write_files
from tests.support.budget import seeds
from tests.support.commands import Run

#: The results of a route that a diagram or a query tells apart, and the generator does not.
ALIKE = {"moved": "ok", "refused": "lost", "stalled": "lost"}


def drawn_statuses(page: Any, key: str) -> dict[tuple[str, str], str]:
    """Return the status that the diagram shows for the route to each client or broker in each scenario."""
    (diagram,) = page["estates"]
    (requirement,) = (entry for entry in page["requirements"] if entry["topic"] == key)
    drawn = {}
    for number in requirement["routes"]:
        _, head, *_, (usual, _), others, (_, (client, *_)) = diagram["routes"][number - len(diagram["pairs"])]
        statuses = {scenario: status for scenario, status, _ in others}
        for position, scenario in enumerate(diagram["states"]):
            status = statuses.get(position, usual)
            drawn[client or diagram["brokers"][head]["id"], scenario["name"]] = ALIKE.get(status, status)
    return drawn


def selections(environment: Environment, scenario: str) -> list[str]:
    """Return the equivalent options that select a scenario."""
    if scenario == NORMAL:
        return [""]
    members = " ".join(f"--fail {name}" for name in environment.zones[scenario])
    return [f"--scenario {scenario}", members, *([f"--fail {scenario}"] if environment.has_groups else [])]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("aspect", ["", "never", "durable", "exempt"])
@pytest.mark.sample(2)
def test_the_five_commands_agree(
    aspect: str, seed: int, run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    environment, chance = Environment(seed, aspect), random.Random(seed)
    write_files(Path("old"), environment.files(is_broken=False))
    write_files(Path("new"), environment.files(is_broken=True))
    expected = {required.key: "fails" if required.faults else "holds" for required in environment.requirements}

    assert states(run, "new", 1) == expected
    (section,) = as_json(run, "diff old new", 1)["deployments"]
    changes = {(change["topic"], change["old_state"], change["breaking"]) for change in section["requirements"]}
    assert changes == {(key, "holds", True) for key, state in expected.items() if state == "fails"}
    page = page_data(run, "new")
    assert {entry["topic"]: entry["state"] for entry in page["requirements"]} == expected

    for required in (required for required in environment.requirements if required.aspect == aspect):
        drawn = drawn_statuses(page, required.key)
        for receiver, scenario in product(required.receivers, ALWAYS):
            status, delivers = required.status(receiver, scenario), required.arrives(receiver, scenario)
            # A diagram shows a route as not proved if it delivers, but loses messages in an outage.
            assert drawn[receiver, scenario] == ("open" if aspect == "durable" else status), (receiver, scenario)
            route = f"--from {required.product.publisher} --to {receiver} --topic {required.product.topic}"
            for command in ("trace", "why"):
                query = f"{command} new {route} {chance.choice(selections(environment, scenario))}"
                answer = as_json(run, query, 0 if delivers else 1)
                (entry,) = answer["requirements"]
                assert (answer["arrives"], ALIKE.get(entry["result"], entry["result"])) == (delivers, status), query
                assert (entry["topic"], entry["state"]) == (required.key, expected[required.key]), query

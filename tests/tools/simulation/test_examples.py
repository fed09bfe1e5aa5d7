"""Runs the scripts in examples/protocols/sites/report under all six policies."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from statistics import mean, median

import pytest

from momlint.cli import main
from momlint.tools.simulation.delivery import run
from momlint.tools.simulation.sites import POLICIES, Costs, DeliveryOutcome
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS
from tests.tools.simulation.designs import script as read
from tests.tools.simulation.designs import setting

REPORT = CHECKOUT / "examples" / "protocols" / "sites" / "report"
#: The expected deliveries per subscriber. Each `Publish` line sends five events.
WANTED = {
    # publisher1: five A, ten C.
    "one-publisher": {"subscriber1": 0, "subscriber2": 5, "subscriber3": 15},
    # Two publishers, five A, five B and five C each.
    "two-publishers": {
        "subscriber1": 10,
        "subscriber2": 20,
        "subscriber3": 30,
        "subscriber11": 10,
        "subscriber22": 20,
        "subscriber33": 30,
    },
    "three-publishers": {
        "subscriber1": 15,
        "subscriber2": 30,
        "subscriber3": 45,
        "subscriber11": 15,
        "subscriber22": 30,
        "subscriber33": 45,
        "subscriber111": 15,
        "subscriber222": 30,
        "subscriber333": 45,
    },
}
TOPOLOGIES = [
    (f"{size}-sites-{number}", name) for size in ("three", "six") for number, name in enumerate(WANTED, start=1)
]


def simulated(capsys: pytest.CaptureFixture[str], *arguments: str) -> dict:
    assert main(["simulate", *arguments, "--format", "json"]) == 0
    return json.loads(capsys.readouterr().out)["policies"]


@pytest.mark.parametrize("topology", ["crash", *(topology for topology, _ in TOPOLOGIES)])
@pytest.mark.slow
def test_examples_have_no_findings(topology: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", f"{REPORT}/{topology}.yaml", "--format", "json"]) == 0
    assert json.loads(capsys.readouterr().out)["findings"] == []


@pytest.mark.parametrize(("topology", "script"), TOPOLOGIES)
@pytest.mark.slow
@pytest.mark.sample(3)
def test_every_policy_delivers_all_events(topology: str, script: str, capsys: pytest.CaptureFixture[str]) -> None:
    policies = simulated(capsys, f"{REPORT}/{topology}.yaml", "--script", f"{REPORT}/{script}.txt", "--all")
    assert tuple(policies) == POLICIES
    for name, outcome in policies.items():
        assert {who: len(got) for who, got in outcome["deliveries"].items()} == WANTED[script], name
        assert outcome["published"] == 15 * (1 + list(WANTED).index(script))
        assert (outcome["lost"], outcome["missed"], outcome["duplicates"], outcome["out_of_order"]) == ([], [], [], [])


@pytest.mark.slow
def test_a_crash_loses_nothing_and_costs_time(capsys: pytest.CaptureFixture[str]) -> None:
    """broker00 takes over the events of broker0. Events that overtake their subscription count as missed."""
    crash = simulated(capsys, f"{REPORT}/crash.yaml", "--script", f"{REPORT}/crash.txt", "--all")
    healthy = simulated(capsys, f"{REPORT}/crash.yaml", "--script", f"{REPORT}/no-crash.txt", "--all")
    assert tuple(crash) == tuple(healthy) == POLICIES
    for name in POLICIES:
        for outcome in (crash[name], healthy[name]):
            assert (outcome["published"], outcome["lost"], outcome["duplicates"]) == (15, [], [])
            assert outcome["out_of_order"] == []
            total = sum(map(len, outcome["deliveries"].values())) + len(outcome["missed"])
            # Five for subscriber0, fifteen each for subscribers 3 and 4.
            assert total == 35
        assert healthy[name]["latency_ms"]["most"] < 100
        if name.startswith("flooding"):
            # The publisher's first event waits for 500 ms, until it suspects broker0.
            assert crash[name]["latency_ms"]["most"] > 500
        else:
            # The crash also delays the subscriptions, so more events overtake them.
            assert len(crash[name]["missed"]) > len(healthy[name]["missed"])


@pytest.mark.parametrize(
    ("script", "figure"), [("one-publisher", 11), ("two-publishers", 12), ("three-publishers", 13), ("crash", 14)]
)
def test_scripts_match_the_published_workloads(script: str, figure: int) -> None:
    """Apart from `Wait`, each script has exactly the expected lines."""
    text = (REPORT / f"{script}.txt").read_text(encoding="utf-8")
    lines = [line.partition("#")[0].strip() for line in text.splitlines()]
    steps = [line for line in lines if line and not line.startswith("Wait")]
    subscribe = ["1 B", "2 A", "2 B", "3 C", "3 B", "3 A"]
    if figure == 14:
        assert steps[:2] == ["Subscriber subscriber0 Subscribe /p00-0", "Crash broker0"]
        assert steps[2:6] == [f"Subscriber subscriber{n} Subscribe /p00-{k}" for n in (3, 4) for k in (0, 1)]
        wanted = [("publisher00", 0), ("publisher00", 1), ("publisher3", 1)]
        assert steps[6:] == [f"Publisher {who} Publish 5 Ontopic /p00-{k} Interval 500" for who, k in wanted]
        return
    groups = {11: 1, 12: 2, 13: 3}[figure]
    count = 6 * groups
    expected = [
        f"Subscriber subscriber{who * times} Subscribe evento-{topic}"
        for times in range(1, groups + 1)
        for who, topic in (entry.split() for entry in subscribe)
    ]
    assert steps[:count] == expected
    published = [
        re.fullmatch(r"Publisher publisher(\d) Publish 5 Ontopic evento-(.) Interval 0", step) for step in steps[count:]
    ]
    found = [(match[1], match[2]) for match in published if match is not None]
    topics = "ACC" if figure == 11 else "ABC"
    assert found == [(str(who), topic) for who in range(1, groups + 1) for topic in topics]
    assert len(steps) == count + 3 * groups


@pytest.mark.slow
def test_parallel_runs_match_sequential_runs(tmp_path: Path) -> None:
    """The output is byte-identical and contains every seed."""
    command = [f"{REPORT}/crash.yaml", "--script", f"{REPORT}/crash.txt", "--all", "--format", "csv", "--runs", "3"]
    outputs = []
    for more in ([], ["--jobs", "2"]):
        file = tmp_path / "out.csv"
        done = subprocess.run(
            [sys.executable, "-m", "momlint", "simulate", *command, *more, "-o", str(file)],
            check=False,
            timeout=HANG_SECONDS,
        )
        assert done.returncode == 0
        outputs.append(file.read_bytes())
    assert outputs[0] == outputs[1]
    rows = outputs[0].decode().splitlines()
    assert rows[0] == "policy,seed,subscriber,publisher,number,topic,at_ms"
    assert {row.split(",")[1] for row in rows[1:]} == {"0", "1", "2"}


@pytest.mark.slow
def test_spread_of_many_seeds(capsys: pytest.CaptureFixture[str]) -> None:
    policies = simulated(
        capsys, f"{REPORT}/six-sites-1.yaml", "--script", f"{REPORT}/one-publisher.txt", "--runs", "5", "--seed", "3"
    )
    (outcome,) = policies.values()
    assert (outcome["runs"], outcome["published"], outcome["settled"]) == (5, 15, True)
    assert outcome["delivered"] == {"least": 20, "median": 20, "most": 20}
    assert outcome["last_delivery_ms"]["least"] < outcome["last_delivery_ms"]["most"]


def trial(topology: str, script: str, measured: Callable[[DeliveryOutcome], float]) -> dict[str, float]:
    """Return the median of a metric over nine runs for each policy."""
    of = setting((REPORT / f"{topology}.yaml").read_text(encoding="utf-8"), Costs())
    lines = read((REPORT / f"{script}.txt").read_text(encoding="utf-8"), of)
    assert not lines.problems
    return {
        name: median(measured(run(of, of.under(name), lines.steps, seed)) for seed in range(9)) for name in POLICIES
    }


def took(outcome: DeliveryOutcome) -> float:
    """Return the milliseconds from the first publication to the last delivery."""
    assert outcome.last_delivery_ms is not None
    return outcome.last_delivery_ms - outcome.published[0][1]


@pytest.mark.release
def test_relative_cost_of_policies() -> None:
    """The policies compare as the simulation documentation describes."""
    small, large = (
        [trial(f"{size}-sites-{number}", name, took) for number, name in enumerate(WANTED, start=1)]
        for size in ("three", "six")
    )
    for times in (small, large):
        for name in POLICIES:
            # More clients, more time.
            assert times[0][name] < times[1][name] < times[2][name] * 1.1
            assert times[0][name] < times[2][name]
        for by in times[1:]:
            # An event waits for a number, with either routing.
            assert by["flooding/total"] > 1.2 * by["flooding/none"]
            assert by["filtering/total"] > 1.2 * by["filtering/none"]
        for by in times:
            # With flooding, FIFO costs no more than noise. Without ordering, the routing modes differ little.
            assert by["flooding/fifo"] == pytest.approx(by["flooding/none"], rel=0.15)
            assert 0.8 < by["filtering/none"] / by["flooding/none"] < 1.1
    for by in large:
        assert by["filtering/none"] < by["filtering/fifo"] < by["filtering/total"]
    healthy, crash = (
        trial("crash", script, lambda outcome: mean(outcome.latencies_ms)) for script in ("no-crash", "crash")
    )
    for order in ("none", "fifo", "total"):
        more, less = (crash[f"{way}/{order}"] - healthy[f"{way}/{order}"] for way in ("flooding", "filtering"))
        assert more > 50
        assert more > 2 * less

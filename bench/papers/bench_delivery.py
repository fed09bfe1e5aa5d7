"""Simulate delivery over the example site trees under the six policies.

All values are simulated milliseconds, as medians over seeds. The first table gives the time from the first publication
to the last delivery. The second gives the mean latency that a crash adds.

In a settled run, subscriptions reach every site before publishing starts. In the other runs, filtering drops the early
events, so the crash cannot delay them.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
from pathlib import Path
from statistics import mean, median

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.tools.simulation.delivery import run
from momlint.tools.simulation.scripts import ScriptNames, Step, read_script
from momlint.tools.simulation.sites import POLICIES, DeliveryOutcome, SimulatedDesign, setting_of

REPORT = Path(__file__).parents[2] / "examples" / "protocols" / "sites" / "report"
SCRIPTS = ("one-publisher", "two-publishers", "three-publishers")


def setting(name: str) -> SimulatedDesign:
    """Load the simulation settings of an example."""
    file = REPORT / f"{name}.yaml"
    (loaded,) = open_bytes(file.read_bytes(), str(file), Access(None), lambda _: None).topologies
    return setting_of(loaded)


def steps(of: SimulatedDesign, name: str, *, before: str = "") -> Sequence[Step]:
    """Load an example script, preceded by the lines in `before`."""
    text = before + (REPORT / f"{name}.txt").read_text(encoding="utf-8")
    script = read_script(text, ScriptNames([client.name for client in of.clients], of.brokers))
    assert not script.problems
    return script.steps


def over_seeds(
    of: SimulatedDesign, policy: str, script: Sequence[Step], seeds: int, of_run: Callable[[DeliveryOutcome], float]
) -> float:
    """Return the median of a measure over `seeds` simulation runs."""
    return median(of_run(run(of, of.under(policy), script, seed)) for seed in range(seeds))


def took(outcome: DeliveryOutcome) -> float:
    """Return the milliseconds from the first publication to the last delivery."""
    assert outcome.last_delivery_ms is not None
    assert not outcome.lost
    return outcome.last_delivery_ms - outcome.published[0][1]


def averaged(outcome: DeliveryOutcome) -> float:
    """Return the mean delivery latency in milliseconds."""
    return mean(outcome.latencies_ms)


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=50)
    seeds = parser.parse_args().seeds
    print("| policy | " + " | ".join(f"{size}, {name}" for size in ("three", "six") for name in SCRIPTS) + " |")
    print("|---" * (1 + 2 * len(SCRIPTS)) + "|")
    for policy in POLICIES:
        cells = []
        for size in ("three", "six"):
            for number, name in enumerate(SCRIPTS, 1):
                of = setting(f"{size}-sites-{number}")
                cells.append(f"{over_seeds(of, policy, steps(of, name), seeds, took):.0f}")
        print(f"| {policy} | {' | '.join(cells)} |")
    print()
    of = setting("crash")
    # Filtering misses events published before subscriptions propagate, so also run with subscriptions set up first.
    known = "".join(
        f"Subscriber {client.name} Subscribe {topic}\n" for client in of.clients for topic in client.subscribes
    )
    print("| policy | without crash | with crash | adds | without, known | with, known | adds |")
    print("|---" * 7 + "|")
    for policy in POLICIES:
        cells = []
        for before in ("", f"{known}Wait 1000\n"):
            normal, crash = (
                over_seeds(of, policy, steps(of, name, before=before), seeds, averaged)
                for name in ("no-crash", "crash")
            )
            cells += [f"{normal:.1f}", f"{crash:.1f}", f"{crash - normal:.1f}"]
        print(f"| {policy} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()

"""Simulates the link failure on six brokers, which both the thesis and the recovery paper report."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import mean, median

from bench.papers.bench_recovery import EXAMPLES, known, six
from bench.papers.examples import spaced
from bench.papers.results import Result, Settings, compared, ranked
from momlint.model.topology.sections.protocols import OspfEntry
from momlint.tools.simulation.plots import plot_recovery
from momlint.tools.simulation.recovery import RecoveryOutcome, recover
from momlint.tools.simulation.scripts import read_faults

#: The timers that both documents call typical of OSPF, in seconds. Their experiment uses faster, unpublished ones.
TYPICAL_OSPF = {"spf_delay": 5.0, "spf_hold": 10.0}


def outage(settings: Settings, where: str, script: str, until: float, figures: str) -> Iterator[Result]:
    """Compare PCRT with OSPF under one script of failures."""
    fast = six()
    typical = replace(fast, ospf=OspfEntry().model_copy(update=TYPICAL_OSPF))
    faults, _ = read_faults((EXAMPLES / f"{script}.txt").read_text(encoding="utf-8"), fast.elements())
    variants = {"PCRT": (fast, "pcrt"), "OSPF": (fast, "ospf"), "typical OSPF": (typical, "ospf")}
    runs = {
        name: [recover(network, protocol, faults, until, seed) for seed in range(settings.seeds(50))]
        for name, (network, protocol) in variants.items()
    }
    detour = max((arrival.path for arrival in runs["PCRT"][0].arrivals), key=len)
    yield compared(where, "path while link 2-3 is down", "1 2 6 5 3", spaced(fast.names[hop] for hop in detour))
    for event, subject in enumerate(("time to converge after the failure", "time to converge after the repair")):
        yield ranked(where, subject, "PCRT", {name: _convergence(runs[name], event) for name in runs})
    losses = {name: mean(sum(run.lost.values()) for run in runs[name]) for name in runs}
    yield ranked(where, "packets lost", "PCRT", losses)
    settings.draw(f"{script}.svg", plot_recovery(runs, f"Latency and loss around a link failure ({figures})"))


def _convergence(runs: Sequence[RecoveryOutcome], event: int) -> float:
    return median(known([run.converged[event].all_agree for run in runs])) - runs[0].converged[event].at

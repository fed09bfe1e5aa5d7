"""Format the results of recovery simulations as text, JSON and CSV."""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from statistics import mean, median
from typing import Any

from momlint.base.columns import aligned
from momlint.tools.simulation.recovery import RecoveryOutcome
from momlint.tools.simulation.reports import spread_of

Runs = Mapping[str, Sequence[RecoveryOutcome]]
#: The fields of `Convergence` that vary between runs.
_MOMENTS = ("detected", "all_agree", "first_delivery")


def latencies(run: RecoveryOutcome) -> dict[str, float | None]:
    """Return the median, 99th percentile (nearest rank) and maximum latency."""
    values = sorted(arrival.latency for arrival in run.arrivals)
    if not values:
        return {"median": None, "p99": None, "max": None}
    rank = -(-99 * len(values) // 100)
    return {"median": round(median(values), 6), "p99": round(values[rank - 1], 6), "max": round(values[-1], 6)}


def as_json(runs: Runs) -> str:
    """Format each protocol's results as JSON: a single run in full, or summary statistics for several."""
    protocols = {
        name: _single_run(outcomes[0]) if len(outcomes) == 1 else _summary(outcomes) for name, outcomes in runs.items()
    }
    return json.dumps({"protocols": protocols}, ensure_ascii=False, indent=2) + "\n"


def _single_run(run: RecoveryOutcome) -> dict[str, Any]:
    series = sorted((round(arrival.sent_at, 6), round(arrival.latency, 6)) for arrival in run.arrivals)
    return {
        "sent": run.sent,
        "received": len(run.arrivals),
        "under_way": run.under_way,
        "lost": dict(run.lost),
        "latency": latencies(run),
        "converged_at": [*map(asdict, run.converged)],
        "control_bits": run.control_bits,
        "false_alarms": run.false_alarms,
        "path_hops": {str(hops): count for hops, count in run.path_hops.items()},
        "load": dict(run.load),
        "series": [list(point) for point in series],
    }


def _summary(runs: Sequence[RecoveryOutcome]) -> dict[str, Any]:
    """Return the spread of each measure across `runs`. ``converged_at`` has one entry for each incident."""
    summary: dict[str, Any] = {"runs": len(runs)}
    summary["sent"] = spread_of([run.sent for run in runs])
    summary["received"] = spread_of([len(run.arrivals) for run in runs])
    summary["lost"] = {why: spread_of([run.lost[why] for run in runs]) for why in runs[0].lost}
    per_run = [latencies(run) for run in runs]
    summary["latency"] = {name: spread_of([run_latencies[name] for run_latencies in per_run]) for name in per_run[0]}
    summary["converged_at"] = [
        asdict(incidents[0])
        | {name: spread_of([getattr(incident, name) for incident in incidents]) for name in _MOMENTS}
        for incidents in zip(*(run.converged for run in runs), strict=True)
    ]
    summary["control_bits"] = spread_of([run.control_bits for run in runs])
    summary["false_alarms"] = spread_of([run.false_alarms for run in runs])
    return summary


def as_csv(runs: Runs, first_seed: int) -> str:
    """Format the results as CSV with one row per delivered packet."""
    text = io.StringIO()
    rows = csv.writer(text, lineterminator="\n")
    rows.writerow(("protocol", "seed", "flow", "sent_at", "latency", "hops"))
    for name, outcomes in runs.items():
        for seed, run in enumerate(outcomes, first_seed):
            for arrival in run.arrivals:
                times = round(arrival.sent_at, 6), round(arrival.latency, 6)
                rows.writerow((name, seed, arrival.flow, *times, len(arrival.path) - 1))
    return text.getvalue()


def as_text(runs: Runs) -> str:
    """Format a table that compares the protocols, followed by the recovery times of each incident."""
    several = any(len(outcomes) > 1 for outcomes in runs.values())
    head = (
        "protocol",
        "sent",
        "received",
        "dead link",
        "queue",
        "no route",
        "loop",
        "noise",
        "latency",
        "control bits",
    )
    rows: list[Sequence[str]] = [head]
    for name, outcomes in runs.items():
        numbers = [
            [run.sent for run in outcomes],
            [len(run.arrivals) for run in outcomes],
            *([run.lost[why] for run in outcomes] for why in outcomes[0].lost),
        ]
        medians = [latencies(run)["median"] for run in outcomes]
        bits = [run.control_bits for run in outcomes]
        # Use means, because a median would hide losses that occur in only half of the runs.
        cells = (f"{mean(values):,.1f}" if several else f"{values[0]:,}" for values in numbers)
        rows.append((name, *cells, _formatted_median(medians, ".3f"), _formatted_median(bits, ",.0f")))
    lines = aligned(rows, left=1)
    faults: list[Sequence[str]] = [("fault", "at", "protocol", "detected", "all agree", "first delivery")]
    count = len(next(iter(runs.values()))[0].converged)
    for number in range(count):
        for name, outcomes in runs.items():
            incidents = [run.converged[number] for run in outcomes]
            times = (
                _formatted_median([getattr(incident, moment) for incident in incidents], ".2f") for moment in _MOMENTS
            )
            faults.append((incidents[0].event, f"{incidents[0].at:g}", name, *times))
    if count:
        lines += ["", *aligned(faults, left=3)]
    lines += ["", "Losses are grouped by cause. Latency is the median. Times are measured from the start of the run."]
    if several:
        lines.append("Across runs, packet counts are means and the other values are medians.")
    return "\n".join(lines) + "\n"


def _formatted_median(values: Sequence[float | None], form: str) -> str:
    known = [value for value in values if value is not None]
    return format(median(known), form) if known else "-"

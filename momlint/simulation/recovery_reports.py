"""Formats the results of recovery simulations as text, JSON and CSV."""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from statistics import mean, median
from typing import Any

from momlint.base.columns import aligned
from momlint.simulation.recovering import RecoveryOutcome
from momlint.simulation.tables import spread_of

Runs = Mapping[str, Sequence[RecoveryOutcome]]
#: The fields of `Convergence` that vary between runs.
_MOMENTS = ("detected", "all_agree", "first_delivery")


def latencies(run: RecoveryOutcome) -> dict[str, float | None]:
    """Return the median, 99th percentile (nearest rank) and maximum latency."""
    values = sorted(one.latency for one in run.arrivals)
    if not values:
        return {"median": None, "p99": None, "max": None}
    rank = -(-99 * len(values) // 100)
    return {"median": round(median(values), 6), "p99": round(values[rank - 1], 6), "max": round(values[-1], 6)}


def as_json(runs: Runs) -> str:
    """Format each protocol's results as JSON: a single run in full, or summary statistics for several."""
    protocols = {name: _one(own[0]) if len(own) == 1 else _spread(own) for name, own in runs.items()}
    return json.dumps({"protocols": protocols}, ensure_ascii=False, indent=2) + "\n"


def _one(run: RecoveryOutcome) -> dict[str, Any]:
    series = sorted((round(one.sent_at, 6), round(one.latency, 6)) for one in run.arrivals)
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
        "series": [list(one) for one in series],
    }


def _spread(runs: Sequence[RecoveryOutcome]) -> dict[str, Any]:
    found: dict[str, Any] = {"runs": len(runs)}
    found["sent"] = spread_of([run.sent for run in runs])
    found["received"] = spread_of([len(run.arrivals) for run in runs])
    found["lost"] = {why: spread_of([run.lost[why] for run in runs]) for why in runs[0].lost}
    per_run = [latencies(run) for run in runs]
    found["latency"] = {name: spread_of([one[name] for one in per_run]) for name in per_run[0]}
    found["converged_at"] = [
        asdict(same[0]) | {name: spread_of([getattr(incident, name) for incident in same]) for name in _MOMENTS}
        for same in zip(*(run.converged for run in runs), strict=True)
    ]
    found["control_bits"] = spread_of([run.control_bits for run in runs])
    found["false_alarms"] = spread_of([run.false_alarms for run in runs])
    return found


def as_csv(runs: Runs, first_seed: int) -> str:
    """Format the results as CSV with one row per delivered packet."""
    text = io.StringIO()
    rows = csv.writer(text, lineterminator="\n")
    rows.writerow(("protocol", "seed", "flow", "sent_at", "latency", "hops"))
    for name, own in runs.items():
        for seed, run in enumerate(own, first_seed):
            for one in run.arrivals:
                times = round(one.sent_at, 6), round(one.latency, 6)
                rows.writerow((name, seed, one.flow, *times, len(one.path) - 1))
    return text.getvalue()


def as_text(runs: Runs) -> str:
    """Format a table that compares the protocols, followed by the recovery times of each incident."""
    several = any(len(own) > 1 for own in runs.values())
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
    for name, own in runs.items():
        numbers = [
            [run.sent for run in own],
            [len(run.arrivals) for run in own],
            *([run.lost[why] for run in own] for why in own[0].lost),
        ]
        medians = [latencies(run)["median"] for run in own]
        bits = [run.control_bits for run in own]
        # Use means, because a median would hide losses that occur in only half of the runs.
        cells = (f"{mean(values):,.1f}" if several else f"{values[0]:,}" for values in numbers)
        rows.append((name, *cells, _middle(medians, ".3f"), _middle(bits, ",.0f")))
    lines = aligned(rows, left=1)
    faults: list[Sequence[str]] = [("fault", "at", "protocol", "detected", "all agree", "first delivery")]
    count = len(next(iter(runs.values()))[0].converged)
    for number in range(count):
        for name, own in runs.items():
            same = [run.converged[number] for run in own]
            times = (_middle([getattr(incident, moment) for incident in same], ".2f") for moment in _MOMENTS)
            faults.append((same[0].event, f"{same[0].at:g}", name, *times))
    if count:
        lines += ["", *aligned(faults, left=3)]
    lines += ["", "Losses are grouped by cause. Latency is the median. Times are measured from the start of the run."]
    if several:
        lines.append("Across runs, packet counts are means and the other values are medians.")
    return "\n".join(lines) + "\n"


def _middle(values: Sequence[float | None], form: str) -> str:
    known = [value for value in values if value is not None]
    return format(median(known), form) if known else "-"

"""Format the results of delivery simulations as text, JSON and CSV."""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Mapping, Sequence
from statistics import median
from typing import Any

from momlint.base.columns import aligned
from momlint.base.phrasing import counted
from momlint.tools.simulation.sites import Delivered, DeliveryOutcome, Disorder, SubscriberEvent

#: The maximum number of events named in each list of the text report.
_NAMED = 3


def as_json(runs: Mapping[str, Sequence[DeliveryOutcome]], *, log: bool = False) -> str:
    """Format each policy's results as JSON: a single run in full, or summary statistics for several."""
    policies = {
        name: _single_run(outcomes[0], log) if len(outcomes) == 1 else _summary(outcomes)
        for name, outcomes in runs.items()
    }
    return json.dumps({"policies": policies}, ensure_ascii=False, indent=2) + "\n"


def _missing(missing: Sequence[SubscriberEvent]) -> list[dict[str, Any]]:
    return [{"subscriber": entry.subscriber, **entry.event._asdict()} for entry in missing]


def _single_run(run: DeliveryOutcome, log: bool) -> dict[str, Any]:
    report: dict[str, Any] = {
        "numbering": run.numbering,
        "deliveries": {
            name: [{**event._asdict(), "at_ms": at} for event, at in received]
            for name, received in run.deliveries.items()
        },
        "published": len(run.published),
        "messages": run.messages_sent,
        "messages_by_kind": dict(sorted(run.messages.items())),
        "lost": _missing(run.lost),
        "missed": _missing(run.missed),
        "duplicates": _missing(run.duplicates),
        "out_of_order": [
            {
                "subscriber": violation.subscriber,
                "compared_with": violation.other,
                "first": violation.first._asdict(),
                "second": violation.second._asdict(),
            }
            for violation in run.disorder
        ],
        "last_delivery_ms": run.last_delivery_ms,
        "latency_ms": {"median": _median(run), "most": _longest(run)},
        "settled": run.settled,
    }
    if run.statuses:
        report["statuses"] = [{"at_ms": round(at, 3), "brokers": dict(states)} for at, states in run.statuses]
    if log:
        report["log"] = [[round(at, 3), line] for at, line in run.log]
    return report


def _median(run: DeliveryOutcome) -> float | None:
    return round(median(run.latencies_ms), 3) if run.latencies_ms else None


def _longest(run: DeliveryOutcome) -> float | None:
    return round(run.latencies_ms[-1], 3) if run.latencies_ms else None


def measures(run: DeliveryOutcome) -> dict[str, float | None]:
    """Return the metrics of one run."""
    return {
        "last_delivery_ms": run.last_delivery_ms,
        "median_latency_ms": _median(run),
        "longest_latency_ms": _longest(run),
        "messages": run.messages_sent,
        "delivered": run.delivered,
        "lost": len(run.lost),
        "missed": len(run.missed),
        "duplicates": len(run.duplicates),
        "out_of_order": len(run.disorder),
    }


def _summary(runs: Sequence[DeliveryOutcome]) -> dict[str, Any]:
    report: dict[str, Any] = {"numbering": runs[0].numbering, "runs": len(runs), "published": len(runs[0].published)}
    all_metrics = [measures(run) for run in runs]
    for name in all_metrics[0]:
        report[name] = spread_of([metrics[name] for metrics in all_metrics])
    report["settled"] = all(run.settled for run in runs)
    return report


def as_csv(runs: Mapping[str, Sequence[DeliveryOutcome]], first_seed: int) -> str:
    """Format the results as CSV with one row per delivery."""
    text = io.StringIO()
    rows = csv.writer(text, lineterminator="\n")
    rows.writerow(("policy", "seed", "subscriber", "publisher", "number", "topic", "at_ms"))
    for name, outcomes in runs.items():
        for seed, run in enumerate(outcomes, first_seed):
            for subscriber, received in run.deliveries.items():
                rows.writerows((name, seed, subscriber, *event, at) for event, at in received)
    return text.getvalue()


def as_text(runs: Mapping[str, Sequence[DeliveryOutcome]], *, log: bool = False) -> str:
    """Format a table that compares the policies. For a single run, add the deliveries and violations."""
    several = any(len(outcomes) > 1 for outcomes in runs.values())
    lines = _summary_table(runs) if several else _comparison_table(runs)
    if not several:
        for name, (run,) in runs.items():
            lines += _details(name, run, log)
    return "\n".join(lines) + "\n"


def _comparison_table(runs: Mapping[str, Sequence[DeliveryOutcome]]) -> list[str]:
    head = (
        "policy",
        "numbering",
        "published",
        "delivered",
        "lost",
        "missed",
        "duplicates",
        "reordered",
        "messages",
        "latency",
        "last",
    )
    rows: list[tuple[str, ...]] = [head]
    for name, (run,) in runs.items():
        numbers = (len(run.published), run.delivered, len(run.lost), len(run.missed), len(run.duplicates))
        ends = ["-" if time is None else f"{time:,.1f} ms" for time in (_median(run), run.last_delivery_ms)]
        counts = (*numbers, len(run.disorder), run.messages_sent)
        rows.append((name, run.numbering or "-", *(f"{count:,}" for count in counts), *ends))
    return [*aligned(rows, left=2), "", "Latency is the median. The last column is the time of the final delivery."]


def _summary_table(runs: Mapping[str, Sequence[DeliveryOutcome]]) -> list[str]:
    """Return the lines of a table with one row for each policy, followed by its legend."""
    head = (
        "policy",
        "numbering",
        "runs",
        "lost",
        "missed",
        "duplicates",
        "reordered",
        "messages",
        "latency",
        "last delivery",
    )
    rows: list[tuple[str, ...]] = [head]
    for name, outcomes in runs.items():
        all_metrics = [measures(run) for run in outcomes]
        words = []
        for measure in ("lost", "missed", "duplicates", "out_of_order", "messages"):
            words.append(_range([metrics[measure] for metrics in all_metrics], ",.0f"))
        for measure in ("median_latency_ms", "last_delivery_ms"):
            formatted = _range([metrics[measure] for metrics in all_metrics], ",.1f")
            words.append(formatted if formatted == "-" else f"{formatted} ms")
        rows.append((name, outcomes[0].numbering or "-", f"{len(outcomes):,}", *words))
    lines = aligned(rows, left=2)
    return [*lines, "", "Values are minimum / median / maximum across runs. Latency is each run's median."]


def _range(values: Sequence[float | None], form: str) -> str:
    known = [value for value in values if value is not None]
    if not known:
        return "-"
    least, middle, most = min(known), median(known), max(known)
    if least == most:
        return format(least, form)
    return f"{least:{form}} / {middle:{form}} / {most:{form}}"


def _details(name: str, run: DeliveryOutcome, log: bool) -> list[str]:
    """Return the lines for one run of the policy `name`: deliveries, faults, statuses and, with `log`, events."""
    lines = ["", f"{name}:"]
    for subscriber, received in run.deliveries.items():
        lines.append(f"  {subscriber}: {counted(len(received), 'delivery', 'deliveries')}{_delivery_times(received)}")
    for label, missing in (("lost", run.lost), ("missed", run.missed), ("duplicated", run.duplicates)):
        if missing:
            lines.append(f"  {label}: {_named(missing)}")
    lines += [f"  out of order: {_disorder(violation)}" for violation in run.disorder[:_NAMED]]
    if len(run.disorder) > _NAMED:
        lines.append(f"  out of order: {len(run.disorder) - _NAMED:,} more")
    if not run.settled:
        lines.append("  did not finish: messages were still in transit when the run ended")
    for at, states in run.statuses:
        lines.append(f"  status at {at:.1f} ms: {', '.join(f'{name} {state}' for name, state in states.items())}")
    if log:
        lines += [f"  {at:10.3f}  {line}" for at, line in run.log]
    return lines


def _delivery_times(received: Sequence[Delivered]) -> str:
    if not received:
        return ""
    first, last = received[0].at_ms, received[-1].at_ms
    return f" at {first:.1f} ms" if len(received) == 1 else f" from {first:.1f} to {last:.1f} ms"


def _named(missing: Sequence[SubscriberEvent]) -> str:
    shown = [f"{entry.event.name} for {entry.subscriber}" for entry in missing[:_NAMED]]
    more = len(missing) - _NAMED
    return ", ".join(shown) + (f" and {more:,} more" if more > 0 else "")


def _disorder(violation: Disorder) -> str:
    text = f"{violation.subscriber} gets {violation.second.name} before {violation.first.name}"
    if violation.other == violation.first.publisher:
        return text
    return f"{text}, but {violation.other} in reverse order"


def spread_of(values: Sequence[float | None]) -> dict[str, float] | None:
    """Return the minimum, median and maximum, ignoring None. Return None if there are no values."""
    known = [value for value in values if value is not None]
    if not known:
        return None
    return {"least": min(known), "median": round(median(known), 6), "most": max(known)}

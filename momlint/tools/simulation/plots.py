"""Draw simulation results as reproducible SVG. This is the only module that uses matplotlib."""

from __future__ import annotations

import io
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from momlint.base.errors import UsageError
from momlint.base.extras import install_advice

if TYPE_CHECKING:
    from momlint.tools.simulation.recovery import RecoveryOutcome
    from momlint.tools.simulation.sites import DeliveryOutcome

#: The maximum number of link directions in the load chart.
_SHOWN = 16
_COLOURS = ("#1b6ca8", "#d1603d", "#3a8a4d", "#7b5ea7", "#8c6d1f", "#444444")


def _figure(width: float, height: float, rows: int = 1) -> tuple[Any, Any]:
    """Create an off-screen figure and its axes (a list if there are several rows).

    Raises `UsageError` if matplotlib is not installed.
    """
    try:
        from matplotlib import rcParams
        from matplotlib.figure import Figure
    except ImportError as error:
        raise UsageError(f"--plot needs matplotlib; {install_advice('simulation')}") from error
    # A fixed salt makes the SVG ids reproducible. Text is kept as text, not converted to paths.
    rcParams["svg.hashsalt"] = "momlint"
    rcParams["svg.fonttype"] = "none"
    figure = Figure(figsize=(width, height), layout="constrained")
    panels = list(figure.subplots(rows, 1, squeeze=False)[:, 0])
    for axes in panels:
        axes.spines[["top", "right"]].set_visible(False)
        axes.grid(axis="y", alpha=0.3)
    return figure, panels[0] if rows == 1 else panels


def _svg(figure: Any, title: str = "") -> str:
    if title:
        figure.suptitle(title, fontsize="medium")
    text = io.StringIO()
    figure.savefig(text, format="svg", metadata={"Date": None})
    return text.getvalue()


def plot_deliveries(runs: Mapping[str, Sequence[DeliveryOutcome]], title: str = "") -> str:
    """Plot cumulative deliveries over time for the first run of each policy."""
    figure, axes = _figure(7.0, 3.8)
    for number, (name, outcomes) in enumerate(runs.items()):
        times = sorted(delivery.at_ms for received in outcomes[0].deliveries.values() for delivery in received)
        first_publication = min((at for _, at in outcomes[0].published), default=0.0)
        # Flooding and filtering with the same ordering share a line colour.
        axes.step(
            [first_publication, *times],
            range(len(times) + 1),
            where="post",
            label=name,
            color=_COLOURS[number % 3 if len(runs) == 6 else number],
            linestyle="--" if name.startswith("filtering") else "-",
        )
    axes.set_xlabel("milliseconds")
    axes.set_ylabel("deliveries")
    axes.legend(frameon=False, fontsize="small")
    return _svg(figure, title)


def plot_recovery(runs: Mapping[str, Sequence[RecoveryOutcome]], title: str = "") -> str:
    """Plot packet latency and loss in one panel for each protocol's first run, and the link load below them."""
    figure, (*panels, below) = _figure(7.0, 1.9 * (len(runs) + 1) + 0.6, rows=len(runs) + 1)
    highest = max((arrival.latency for outcomes in runs.values() for arrival in outcomes[0].arrivals), default=1.0)
    for number, (axes, (name, (run, *_))) in enumerate(zip(panels, runs.items(), strict=True)):
        style = {"linestyle": "none", "color": _COLOURS[number % len(_COLOURS)]}
        series = sorted((arrival.sent_at, arrival.latency) for arrival in run.arrivals)
        axes.plot([at for at, _ in series], [latency for _, latency in series], marker="o", markersize=2, **style)
        axes.plot([at for at, _ in run.lost_at], [0] * len(run.lost_at), marker="x", **style)
        for convergence in run.converged:
            axes.axvline(convergence.at, color="#888888", linewidth=0.8)
            axes.annotate(f" {convergence.event}", (convergence.at, highest * 1.1), fontsize="x-small")
        if number:
            axes.sharex(panels[0])
        axes.set_ylim(-0.1 * highest, 1.25 * highest)
        axes.set_title(f"{name}: {len(series)} of {run.sent} received", fontsize="small", loc="left")
        axes.set_ylabel("latency")
    panels[-1].set_xlabel("sent at; a cross marks a lost packet")
    _loads(below, {name: outcomes[0].load for name, outcomes in runs.items()})
    return _svg(figure, title)


def _loads(axes: Any, loads: Mapping[str, Mapping[str, float]]) -> None:
    """Draw the load of the busiest link directions as a percentage of capacity."""
    directions = sorted({direction for load in loads.values() for direction in load})
    directions.sort(key=lambda direction: -max(load.get(direction, 0.0) for load in loads.values()))
    directions = directions[:_SHOWN]
    width = 0.8 / len(loads)
    for number, (name, load) in enumerate(loads.items()):
        places = [place + (number - (len(loads) - 1) / 2) * width for place in range(len(directions))]
        heights = [100 * load.get(direction, 0.0) for direction in directions]
        axes.bar(places, heights, width, label=name, color=_COLOURS[number % len(_COLOURS)])
    axes.set_xticks(range(len(directions)), directions, fontsize="x-small", rotation=45 if len(directions) > 10 else 0)
    axes.set_ylabel("link load, %")
    axes.set_title("load of the busiest links", fontsize="small", loc="left")


def plot_hops(shares: Mapping[str, Mapping[int, int]], title: str = "") -> str:
    """Plot path-length histograms as percentages. `shares` maps each label to path counts by number of hops."""
    figure, axes = _figure(7.0, 3.8)
    longest = max(max(counts) for counts in shares.values())
    width = 0.8 / len(shares)
    for number, (name, counts) in enumerate(shares.items()):
        total = sum(counts.values())
        places = [hops + (number - (len(shares) - 1) / 2) * width for hops in range(1, longest + 1)]
        heights = [100 * counts.get(hops, 0) / total for hops in range(1, longest + 1)]
        axes.bar(places, heights, width, label=name, color=_COLOURS[number % len(_COLOURS)])
    # A log scale keeps the rare long paths visible.
    axes.set_yscale("log")
    axes.set_xticks(range(1, longest + 1))
    axes.set_xlabel("hops")
    axes.set_ylabel("per cent of all paths")
    axes.legend(frameon=False, fontsize="small")
    return _svg(figure, title)


def plot_timers(curves: Mapping[str, Sequence[tuple[float, float]]]) -> str:
    """Plot false alarms against failure detection time, one curve per label."""
    figure, axes = _figure(7.0, 3.8)
    for number, (name, points) in enumerate(curves.items()):
        axes.plot(
            [delay for delay, _ in points],
            [alarms for _, alarms in points],
            marker="o",
            markersize=4,
            # The two curves of one scenario share a line colour.
            color=_COLOURS[number // 2 % len(_COLOURS)],
            linestyle="--" if number % 2 else "-",
            label=name,
        )
    axes.set_yscale("symlog", linthresh=0.1)
    axes.set_xlabel("time to detect a dead link")
    axes.set_ylabel("false alarms per 100 time units")
    axes.legend(frameon=False, fontsize="small")
    return _svg(figure)

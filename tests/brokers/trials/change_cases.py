"""Describes the series of a test, so that `side_by_side` can run it in another process."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from tests.brokers.trials.cases import Edit, apply_edit
from tests.brokers.trials.change_history import Change, History
from tests.brokers.trials.change_series import render_series
from tests.brokers.trials.change_trial import Outcome, run_series


class Series(NamedTuple):
    """`designs` are texts, or a name such as ``nats:3`` or ``named:kafka``. `edits` change the folder of each start."""

    designs: str | Sequence[str]
    edits: Sequence[Edit | None] = ()
    #: The starts of a random series after its first, and the most servers of its first design.
    starts: int = 2
    servers: int = 3
    #: The arguments of `run_series`.
    most: int | None = 1
    interrupts: bool = False


def series_outcome(series: Series, folder: Path) -> tuple[Outcome, list[Change]]:
    """Render a series, edit its folders and run them. Return the outcome, and the changes that were refused."""
    history = History(folder)
    render_series(history, series.designs, starts=series.starts, most_servers=series.servers)
    for edit, deployment in zip(series.edits, history.deployments, strict=False):
        if edit is not None:
            apply_edit(edit, deployment.folder)
    refused = [change for change in history.changes if change.refusal]
    return run_series(history, most=series.most, interrupts=series.interrupts), refused

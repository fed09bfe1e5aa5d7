"""Gives a diagram a sample of a topology file with large tables. The verdict and the findings cover all its topics."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.checking import FileResult, Options
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology


def open_sample(file: str, options: Options, pairs: Iterable[Sequence[str]]) -> tuple[Opened, FileResult]:
    """Check a file by class. Open its network with the failing topics, and with some between each pair of brokers."""
    from momlint.checking.checked_tables import check_tables
    from momlint.checking.large_tables.samples import drawn_sample

    result, opened, catalogue = check_tables(file, options)
    if catalogue is not None:
        opened = drawn_sample(catalogue, result, pairs).opened()
    return opened, result


def sample_notes(loaded: LoadedTopology, result: FileResult) -> list[str]:
    """Return a note if a topology is only a sample of the file that has the `result`."""
    if not result.rows_by_class or loaded.topology is None:
        return []
    shown = f"{len(loaded.topology.topics):,} of {result.summary.topics:,} requirements"
    return [f"Showing the filters and routes of {shown}: those of failing classes, and the first on each link."]

"""Shares the bridged topology files that one step of a comparison has read with the later steps."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.lint.opening import open_input
from momlint.lint.pipeline import ALONE
from momlint.model.opened import Opened
from momlint.model.units import Unit

if TYPE_CHECKING:
    from momlint.lint.options import Options


class OpenedFiles:
    """The files of one revision. A routed file is read again, because a check attaches its recovery tables."""

    def __init__(self, known: Iterable[tuple[Unit, Opened]] = ()) -> None:
        self._by_file: dict[str, Opened] = {}
        for unit, opened in known:
            topologies = [loaded.topology for loaded in opened.topologies]
            is_bridged = all(topology is not None and topology.protocol == "relay" for topology in topologies)
            if isinstance(unit, str) and is_bridged and not opened.joined:
                self._by_file[unit] = opened

    def known(self, unit: Unit) -> Opened | None:
        """Return a unit if it has been read already."""
        return self._by_file.get(unit) if isinstance(unit, str) else None

    def open(self, unit: Unit, options: Options) -> Opened:
        """Return a unit, and read it if necessary. Raise as `open_input` does."""
        return self.known(unit) or open_input(unit, options, ALONE)

"""Finds the lines of topology files that state what must hold. An edit there changes the promise, not the network."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from momlint.model.topology.load import section_place
from momlint.model.topology.short_forms.broker_lists import KEY_OF_ROLE, broker_lists

if TYPE_CHECKING:
    from momlint.model.opened import Opened

_SECTIONS: Final = (
    "topics",
    "publications",
    "subscriptions",
    "queues",
    "failures",
    "colours",
    "colors",
    "scenarios",
    "specs",
)


def required_lines(opened: Opened) -> set[tuple[str, int]]:
    """Return the file and the number of each such line."""
    lines: set[tuple[str, int]] = set()
    for loaded in opened.topologies:
        places = [listed.place for key in KEY_OF_ROLE.values() for listed in broker_lists(loaded.checked, key).values()]
        for number, (source, document) in enumerate(loaded.documents):
            if source.file in loaded.kinds:
                continue
            places += [section_place(number, section) for section in _SECTIONS if document.find((section,))]
        for file, (start, end), _ in map(loaded.locate, places):
            lines.update((file, line) for line in range(start.line, end.line + (end.column > 1)))
    return lines

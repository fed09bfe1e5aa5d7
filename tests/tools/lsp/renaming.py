"""Renames a name in a topology file."""

from __future__ import annotations

from pathlib import Path

from momlint.base.access import Access
from momlint.checking import FleetServices
from momlint.checking.reading import open_bytes
from momlint.model.opened import Opened
from momlint.rules.analysers import complete
from momlint.source.patching import Patches
from momlint.tools.fixing.renaming import rename, uses


def opened_of(text: str, file: str, instead: dict[str, bytes] | None = None) -> Opened:
    access = Access.of(file)
    access = access.instead({access.identity(name): data for name, data in (instead or {}).items()})
    return open_bytes(text.encode(), file, access, lambda loaded: complete(loaded, FleetServices()))


def renamed(text: str, name: str, kind: str, new: str, file: str = "all.yaml") -> str:
    opened = opened_of(text, file)
    use = next(
        occurrence
        for loaded in opened.topologies
        for occurrence in uses(loaded)
        if (occurrence.kind, occurrence.name) == (kind, name)
    )

    def again(contents: dict[str, bytes]) -> Opened:
        return opened_of(contents.get(file, text.encode()).decode(), file, contents)

    def read(other: str) -> bytes:
        return text.encode() if other == file else Path(other).read_bytes()

    patches = Patches(text.encode())
    for change in rename(opened, use, new, read, again):
        assert change.file == file
        patches.replace(change.span, change.text)
    return patches.made().decode()

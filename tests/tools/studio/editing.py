"""Applies an edit to the text of a topology file."""

from __future__ import annotations

from collections.abc import Callable

from momlint.base.access import Access
from momlint.tools.studio.editing import Editing
from momlint.units.opening import open_bytes


def edited(text: str, change: Callable[[Editing], None]) -> str:
    (loaded,) = open_bytes(text.encode(), "x.yaml", Access(None)).topologies
    editing = Editing(loaded, lambda _: text.encode())
    change(editing)
    (data,) = editing.made().values()
    return data.decode()

"""Records how the entries of a bridged topology share their publishers (see `resolution.overlaps`)."""

from __future__ import annotations

from typing import NamedTuple

from momlint.findings import Place


class Sharing(NamedTuple):
    """An entry that shares publishers. It is a match of the entry at `written`, whose filter is `subscribed`.

    `source` is set if resolution has added it for an overlap. It is the key of the entry that lists its publishers.
    """

    written: Place
    subscribed: str
    source: str | None = None

"""Reads the data of the job that ``render`` writes for the streams, in place of the job's program."""

from __future__ import annotations

from typing import Final

from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.syntax import Status

_LIST: Final = "streams.txt"


def apply_listed_streams(shell: Shell) -> Status:
    """Invoke ``nats stream edit --config`` for each planned stream. To the reader, that creates or replaces it."""
    listing = shell.read(_LIST)
    if listing.doubt:
        return False
    shell.scripts.append(listing)
    for line in listing.lines():
        words = line.find_all(r"[^ \t\n]+")
        if not words or words[0].value not in ("origin", "copy"):
            continue
        if len(words) != 3:
            return False
        kind, urls, name = words
        path = name.join([name.with_value("streams/"), name, name.with_value(".json")])
        word = kind.with_value
        shell.invoke([word("nats"), word("--server"), urls, word("stream"), word("edit"), name, word("--config"), path])
    return True

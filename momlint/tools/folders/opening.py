"""Opens a design without its deployment, because the written files must not depend on any earlier ones."""

from __future__ import annotations

from typing import Final

from momlint.base.errors import UsageError
from momlint.base.table_limit import LargeTables, stopping_at
from momlint.checking.options import Options
from momlint.checking.reading import contents_alone, open_unit
from momlint.model.opened import Opened

MAX_SERVERS: Final = 10_000
MAX_TOPICS: Final = 100_000


def open_alone(file: str, options: Options) -> Opened:
    """Open a topology file as if it and its includes had no ``deployment``, ``design`` or ``config``.

    Every line and column stays the same. Raises `OSError`, and `UsageError` for a table with too many topics.
    """
    contents = contents_alone(file, options.access(file))
    try:
        with stopping_at(MAX_TOPICS + 1):
            return open_unit(file, options.workspace(contents))
    except LargeTables:
        raise too_large(file, f"{MAX_TOPICS:,} topics") from None


def too_large(file: str, limit: str) -> UsageError:
    """Return the error for a design that exceeds a limit."""
    return UsageError(f"{file}: `render` writes at most {limit}; render a part of the design")

"""Makes the names of streams, JetStream domains and users from the names in a design.

These names become tokens of subjects and names of files, so they have only letters, digits, ``_`` and ``-``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

#: A stream's name has up to three parts, and must fit into a file name of 255 bytes.
_LONGEST_PART: Final = 60


def token_of(name: str) -> str:
    """Return a name without the characters that NATS refuses, such as ``depot_leeds`` for ``depot.leeds``."""
    return re.sub(r"[^A-Za-z0-9-]+", "_", name).strip("_-")[:_LONGEST_PART] or "unnamed"


class UniqueNames:
    """Gives out names that differ in more than their case, from each other and from the `reserved` ones."""

    def __init__(self, reserved: Iterable[str] = ()) -> None:
        self._taken = {name.lower() for name in reserved}

    def take(self, wanted: str) -> str:
        """Return a name, with a number after it if it was taken before."""
        name, number = wanted, 1
        while name.lower() in self._taken:
            number += 1
            name = f"{wanted}_{number}"
        self._taken.add(name.lower())
        return name

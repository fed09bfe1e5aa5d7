"""Records that momlint no longer makes. `momlint.compat.old_definitions` still has their old names."""

from collections.abc import Sequence
from typing import NamedTuple


class CoverageGap(NamedTuple):
    """The origins whose messages of one class miss a subscription. `examples` pairs origins with a topic."""

    origins: int
    examples: Sequence[tuple[int, tuple[str, ...]]]

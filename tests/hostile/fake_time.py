"""A clock that a test advances."""

from __future__ import annotations

import pytest

from momlint.base import hangs, process_limit


class FakeTime:
    """Replaces the elapsed clock of the limits."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = 0.0
        monkeypatch.setattr(hangs, "time", self)
        monkeypatch.setattr(process_limit, "time", self)

    def monotonic(self) -> float:
        return self.now

"""Tests the regular expressions that compile on first use."""

from __future__ import annotations

import re

import pytest

from momlint.base.loading import lazy_pattern


def test_a_lazy_pattern_keeps_its_flags_in_every_use() -> None:
    pattern = lazy_pattern("hub", re.IGNORECASE)
    assert pattern.findall("Hub HUB") == ["Hub", "HUB"]
    assert pattern.findall("edge") == []
    assert pattern.sub("edge", "HUB") == "edge"


def test_a_lazy_pattern_does_not_compile_before_its_first_use() -> None:
    pattern = lazy_pattern("(")
    with pytest.raises(re.error):
        pattern.search("")

"""Limit the number of random examples in tests.

Tests run a fifth of their examples by default. ``MOMLINT_TEST_ALL=1`` or ``scripts/check --all`` runs all of them.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import Any

import pytest
from _pytest.mark.structures import ParameterSet

#: True if tests run all their examples.
ALL = os.environ.get("MOMLINT_TEST_ALL") == "1"
_SHARE = 5


def examples(count: int) -> int:
    """Return the number of examples to run out of `count`."""
    return count if ALL else count // _SHARE


def one_in(share: int, values: Iterable[Any]) -> list[ParameterSet]:
    """Return the values as test parameters, with all but one in `share` marked slow."""
    cases = [value if isinstance(value, ParameterSet) else pytest.param(value) for value in values]
    return [
        case._replace(marks=[*case.marks, pytest.mark.slow]) if index % share else case
        for index, case in enumerate(cases)
    ]

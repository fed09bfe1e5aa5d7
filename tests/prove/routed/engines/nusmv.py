"""Find NuSMV for the tests that need it."""

from __future__ import annotations

import os

import pytest

from momlint.base.errors import UsageError
from momlint.solvers.nusmv import find_nusmv


def nusmv() -> str:
    """Return the path of NuSMV. If it is missing, skip the test, or fail it with ``MOMLINT_TEST_NUSMV=1``."""
    try:
        return find_nusmv()
    except UsageError as error:
        if os.environ.get("MOMLINT_TEST_NUSMV") == "1":
            pytest.fail(f"{error}. `python scripts/nusmv/install.py FOLDER` installs NuSMV and prints its path")
        pytest.skip("NuSMV is not installed")

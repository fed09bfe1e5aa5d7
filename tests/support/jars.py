"""Find the jars that ``scripts/jars/install`` put in the folder ``MOMLINT_TEST_JARS``."""

from __future__ import annotations

import os
from pathlib import Path

import pytest


def jar_folder(name: str) -> Path:
    """Return the folder of a set of jars. If it is missing, skip the test, or fail with ``MOMLINT_TEST_BROKERS=1``."""
    installed = os.environ.get("MOMLINT_TEST_JARS")
    if not installed or not Path(installed, name).is_dir():
        reason = f"run `scripts/jars/install FOLDER {name}` and set MOMLINT_TEST_JARS to that folder"
        if os.environ.get("MOMLINT_TEST_BROKERS") == "1":
            pytest.fail(reason)
        pytest.skip(reason)
    return Path(installed, name).resolve()


def class_path(name: str) -> str:
    """Return the class path of a set of jars, in a fixed order."""
    return os.pathsep.join(str(jar) for jar in sorted(jar_folder(name).glob("*.jar")))

"""Helpers for the seeded property tests, which insert an unlisted construct into a deployment that is proved."""

from __future__ import annotations

import contextlib
import string
import tempfile
from collections.abc import Mapping
from random import Random

from tests.support.repositories import check, verdict, write


def unlisted_name(random: Random) -> str:
    """Return a lower-case identifier that no format defines."""
    return "zq" + "".join(random.choices(string.ascii_lowercase, k=6))


def verdict_of(files: Mapping[str, str], **options) -> str:
    """Check the files in a temporary folder. Return the verdict's first word, such as ``Proved``."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        write(files)
        return verdict(check(**options)).partition(":")[0]


def assert_decides(proved: Mapping[str, str], changed: Mapping[str, str], **options) -> None:
    """Assert that `proved` is proved, and no longer is after the files in `changed` replace or join its own."""
    assert verdict_of(proved, **options) == "Proved"
    assert verdict_of({**proved, **changed}, **options) in ("Incomplete", "Failed"), changed


def assert_irrelevant(files: Mapping[str, str], changed: Mapping[str, str], **options) -> None:
    """Assert that the verdict stays the same after the files in `changed` replace or join those in `files`."""
    assert {**files, **changed} != files
    assert verdict_of({**files, **changed}, **options) == verdict_of(files, **options), changed

"""Runs each test in an empty folder."""

import pytest


@pytest.fixture(autouse=True)
def _in_empty_folder(empty_folder):
    pass

"""Runs each test in an empty folder, and finds the real Compose program."""

import os
import shutil

import pytest


@pytest.fixture(autouse=True)
def _in_empty_folder(empty_folder):
    pass


@pytest.fixture
def compose() -> str:
    program = shutil.which("docker-compose")
    if program is None:
        if os.environ.get("MOMLINT_TEST_COMPOSE") == "1":
            pytest.fail("MOMLINT_TEST_COMPOSE=1 requires docker-compose on PATH")
        pytest.skip("docker-compose is not on PATH")
    return program

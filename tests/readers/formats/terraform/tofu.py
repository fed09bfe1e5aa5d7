"""Runs OpenTofu offline, on programs that the tests write. They use no provider except the built-in one."""

from __future__ import annotations

import os
import shutil
import subprocess

import pytest


def tofu(*arguments: str) -> str:
    """Run a command in the working directory and return its output. Skip the test if OpenTofu is missing."""
    if not shutil.which("tofu"):
        if os.environ.get("MOMLINT_TEST_TOFU") == "1":
            pytest.fail("MOMLINT_TEST_TOFU=1 requires tofu on PATH")
        pytest.skip("tofu is not on PATH")
    environment = {"PATH": os.environ["PATH"], "CHECKPOINT_DISABLE": "1", "TF_CLI_CONFIG_FILE": os.devnull}
    ran = subprocess.run(["tofu", *arguments], env=environment, capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran.stderr[:5_000]
    return ran.stdout


def plan() -> str:
    """Plan the module in the working directory, and return the plan as JSON."""
    tofu("get", "-no-color")
    tofu("plan", "-no-color", "-input=false", "-out=saved")
    return tofu("show", "-json", "saved")

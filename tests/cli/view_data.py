"""Reads the data that ``view`` embeds in its page."""

from __future__ import annotations

import json
import re
from typing import Any

from tests.support.commands import Run


def page_data(run: Run, path: str) -> Any:
    """Return the data in the page of ``momlint view``."""
    (embedded,) = re.findall(r'application/json"[^>]*>(.*?)</script>', run("view", path).out, re.DOTALL)
    return json.loads(embedded)


def states(run: Run, path: str, code: int) -> dict[str, str]:
    ran = run("check", path, "--format", "json")
    assert ran.code == code, ran.out
    return {entry["topic"]: entry["state"] for entry in json.loads(ran.out)["verdict"]["requirements"]}

"""Loads the findings that a release recorded."""

from __future__ import annotations

import json
from pathlib import Path

HERE = Path(__file__).parent

RECORDING = [json.loads(line) for line in (HERE / "releases/bb19cf7/messages.jsonl").read_bytes().splitlines()]

"""A planned topology, and a way to alter its certificate."""

from __future__ import annotations

import hashlib
import json
from pathlib import Path
from typing import Any

PLANNED = """\
momlint: 1
name: triangle
brokers: {1: , 2: , 3: }
links:
  - {between: [1, 2]}
  - {between: [1, 3]}
  - {between: [2, 3]}
topics:
  weather: {publishers: [1], subscribers: [2, 3]}
failures:
  tolerate: single-link
  colours:
    1: []
    2: [1--2]
    3: [1--3]
    4: [2--3]
  recovery:
    1:
      - {to: 2, via: 2, colours: [1, 3, 4]}
      - {to: 3, via: 3, colours: [1, 2, 4]}
      - {to: 2, via: 3, colours: [2]}
      - {to: 3, via: 2, colours: [3]}
    2:
      - {to: 1, via: 1, colours: [1, 3, 4]}
      - {to: 3, via: 3, colours: [1, 2, 3]}
      - {to: 1, via: 3, colours: [2]}
      - {to: 3, via: 1, colours: [4]}
    3:
      - {to: 1, via: 1, colours: [1, 2, 4]}
      - {to: 2, via: 2, colours: [1, 2, 3]}
      - {to: 1, via: 2, colours: [3]}
      - {to: 2, via: 1, colours: [4]}
"""


def sealed(lines: list[str]) -> str:
    """Return the lines followed by a valid checksum line."""
    body = "".join(f"{line}\n" for line in lines)
    return body + json.dumps({"sha256": hashlib.sha256(body.encode()).hexdigest()}) + "\n"


def changed(path: Path, change: Any) -> None:
    """Apply `change` to the first record and update the checksum."""
    head, record, *_ = path.read_text().splitlines()
    data = json.loads(record)
    change(data)
    path.write_text(sealed([head, json.dumps(data)]))

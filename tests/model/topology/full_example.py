"""A topology that uses the sections of the schema."""

from __future__ import annotations

from typing import Any

#: A topology that uses the main sections.
EXAMPLE: dict[str, Any] = {
    "momlint": 1,
    "name": "triangle",
    "brokers": {
        "1": {"address": "2.0.0.1", "site": "london", "tags": ["eu"]},
        "2": None,
        "3": {"processing_ms": 2},
    },
    "links": [
        {"between": [1, 2], "cost": 1, "latency_ms": 5, "availability": 0.999},
        {"between": [1, 3]},
        {"id": "fibre-a", "between": [2, 3]},
    ],
    "include": ["topics/*.yaml"],
    "topics": {"weather": {"publishers": [1], "subscribers": [2, 3], "max_latency_ms": 40, "max_hops": 3}},
    "routing": {"protocol": "shortest-path", "tables": {"1": {"2": [2], "3": [3]}}},
    "failures": {
        "tolerate": {"links": 1, "brokers": 0},
        "colours": {"1": [], "2": ["1--2"], "3": ["1--3"], "4": ["2--3"]},
        "recovery": {
            "1": [
                {"to": 2, "via": 2, "colours": [1, 3, 4]},
                {"to": 3, "via": 3, "colours": [1, 2, 4]},
                {"to": 2, "via": 3, "colours": [2]},
                {"to": 3, "via": 2, "colours": [3]},
            ]
        },
        "takeover": {"1": 2, "2": 3, "3": 1},
    },
    "specs": [{"name": "arrives", "ctl": "(src = 1 & dest = 2 & loc = 1) -> AF (loc = 2)"}],
}

#: The same as YAML, without the include.
EXAMPLE_YAML = """
momlint: 1
name: triangle
brokers:
  1: {address: 2.0.0.1, site: london, tags: [eu]}
  2:
  3: {processing_ms: 2}
links:
  - {between: [1, 2], cost: 1, latency_ms: 5, availability: 0.999}
  - {between: [1, 3]}
  - {id: fibre-a, between: [2, 3]}
topics:
  weather: {publishers: [1], subscribers: [2, 3], max_latency_ms: 40, max_hops: 3}
routing:
  protocol: shortest-path
  tables:
    1: {2: [2], 3: [3]}
failures:
  tolerate: {links: 1, brokers: 0}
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
  takeover: {1: 2, 2: 3, 3: 1}
specs:
  - {name: arrives, ctl: "(src = 1 & dest = 2 & loc = 1) -> AF (loc = 2)"}
"""

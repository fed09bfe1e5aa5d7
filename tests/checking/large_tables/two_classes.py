"""Writes a registry in which `east` sends its topics to `west` and `north` in turn."""

from pathlib import Path

TOPOLOGY = """momlint: 1
routing: {product: kafka}
brokers: [east, west, north]
links:
  - {for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", kind: identity, topics: ["{name}"]}
topics:
  all: {for_each: topics.csv, topic: "{name}", publishers: ["{from}"], subscribers: ["{to}"]}
"""


def write_rows(count, *, topics="", topology=TOPOLOGY):
    rows = "name,from,to\n" + "".join(f"t{number},east,{('west', 'north')[number % 2]}\n" for number in range(count))
    Path("topology.yaml").write_text(topology)
    Path("topics.csv").write_text(rows + topics)
    Path("allow.csv").write_text(rows)

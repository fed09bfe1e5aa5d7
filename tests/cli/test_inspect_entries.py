"""Tests how ``momlint inspect`` sums up the entries of a short file."""

import pytest

from tests.support.repositories import inspect, run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

FILES = {
    "shops.csv": "id,hub,backup\n01,a,b\n02,b,a\n03,a,b\n07,a,\n",
    "topology.yaml": """\
momlint: 1
brokers:
  "hub-{i}": {for_each: {i: [a, b]}}
  "shop-{id}": {for_each: shops.csv, neighbours: ["hub-{hub}", "hub-{backup}"]}
links: [[hub-a, hub-b]]
topics:
  "sales/{n}": {for_each: "shop-{n}", publishers: ["shop-{n}"], subscribers: ["hub-*"]}
""",
}


def test_each_entry_is_summed_up():
    write(FILES)
    assert [" ".join(line.split()) for line in run("inspect")[1].splitlines()[1:12]] == [
        "6 brokers",
        "hub-{i} topology.yaml:3 2 brokers 4 to 5 links each (4 at hub-b)",
        "i: a, b",
        "shop-{id} topology.yaml:4 4 brokers 1 to 2 links each (1 at shop-07)",
        "id: 01..03, 07; hub: a, b; backup: b, a",
        "8 links",
        "hub-a ↔ hub-b topology.yaml:5 1 link",
        "neighbours of shop-{id} topology.yaml:4 7 links",
        "shop-{id}: 1 to 2 links each (1 at shop-07); hub-{i}: 3 to 4 links each (3 at hub-b)",
        "4 requirements",
        "sales/{n} topology.yaml:7 4 requirements, 8 routes",
    ]


def test_verbose_and_json_keep_the_full_list():
    write(FILES)
    assert run("inspect", "--verbose")[1].count(" → ") == len(inspect()[0]["links"]) == 16

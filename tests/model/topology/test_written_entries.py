"""Tests the mapping from brokers and links to the entries that made them."""

import pytest

from momlint.cli.topologies import load
from momlint.model.topology.written_entries import written_entries
from momlint.run.options import ReadingOptions
from tests.support.repositories import write


@pytest.mark.usefixtures("empty_folder")
def test_each_broker_and_link_has_its_entry_and_values():
    write({"shops.csv": "id,region\n1,eu\n2,us\n3,eu\n", "more.yaml": "momlint: 1\nbrokers: [hq]\n"})
    text = """\
momlint: 1
include: [more.yaml]
brokers:
  "hub-{region}": {for_each: {region: [eu, us]}}
  "shop-{id}": {for_each: shops.csv, neighbours: ["hub-{region}"]}
links:
  - [hq, "hub-{region}"]
  - {between: [hq, hub-us], cost: 3}
  - {from: hub-eu, to: hub-us}
"""
    write({"topology.yaml": text})
    brokers, links = written_entries(load("topology.yaml", None, ReadingOptions()))
    assert [(entry.label, len(entry.members), entry.variables()) for entry in brokers] == [
        ("hub-{region}", 2, {"region": ["eu", "us"]}),
        ("shop-{id}", 3, {"id": ["1", "2", "3"], "region": ["eu", "us"]}),
        ("hq", 1, {}),
    ]
    assert [(entry.label, [values.get("region") for values in entry.members.values()]) for entry in links] == [
        ("hq ↔ hub-{region}", ["eu", "us"]),
        ("hub-eu → hub-us", [None]),
        ("neighbours of shop-{id}", ["eu", "us", "eu"]),
    ]

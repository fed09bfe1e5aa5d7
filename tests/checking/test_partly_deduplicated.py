"""Tests that a mesh with ``deduplicated`` on only some links gets the missing key as its advice."""

import pytest

import momlint
from momlint.report.causes import by_cause

pytestmark = pytest.mark.slow

#: Its links are on lines 8 to 12.
MESH = """\
momlint: 1
routing: {protocol: relay, guard: {split_horizon: connection}}
brokers:
  "hub-{n}": {for_each: {n: 1..3}}
  "shop-{n}": {for_each: {n: 01..12}}
  archive:
links:
  - {between: ["hub-*", "hub-*"], deduplicated: true}
  - {between: ["shop-*", hub-1], deduplicated: true}
  - {between: ["shop-*", hub-2], deduplicated: true}
  - {between: ["shop-*", hub-3], deduplicated: true}
  - {between: [archive, hub-3]}
topics:
  prices: {publishers: [hub-3], subscribers: ["shop-*"]}
failures:
  tolerate: {links: 1}
"""


def without_key(numbers):
    lines = MESH.splitlines(keepends=True)
    for number in numbers:
        lines[number - 1] = lines[number - 1].replace(", deduplicated: true", "")
    return "".join(lines)


def faults_of(text):
    return by_cause(finding for finding in momlint.check_text(text).findings if finding.severity != "note")


def test_the_whole_mesh_is_sound():
    assert not faults_of(MESH)


@pytest.mark.parametrize(
    ("numbers", "where"), [((10,), ";"), ((9, 10), " on lines 9 and 10;"), ((9, 10, 11), " on lines 9, 10 and 11;")]
)
@pytest.mark.sample(1)
def test_the_help_names_each_entry_that_lacks_the_key_but_no_dead_end(numbers, where):
    (block,) = faults_of(without_key(numbers))
    assert f"add `deduplicated: true`{where} every requirement then holds" in block.help
    assert "remove the link" not in block.help

"""Test that additions and removals keep all other text byte for byte."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.source.patching import Unpatchable
from momlint.source.quoting import yaml_name
from momlint.tools.studio.editing import Editing
from tests.tools.studio.editing import edited

BLOCK = """\
# The plant.
momlint: 1
brokers:
  a:            # the press
  b: {site: x}
  # c is old
  c:
links:
  - {between: [a, b]}  # under the floor
  - between: [b, c]
    cost: 2
topics:
  t: {publishers: [a], subscribers: [b, c]}  # temperatures
  u:
    publishers:
      - a
    subscribers:
      - c
"""
FLOW = "momlint: 1\nbrokers: {a: , b: }\nlinks: [{between: [a, b]}]\n"


def test_a_broker_is_appended() -> None:
    after = edited(BLOCK, lambda editing: editing.add_broker("d", {"site": '"new hall"', "address": None}))
    assert after == BLOCK.replace("  c:\n", '  c:\n  d: {site: "new hall"}\n')
    after = edited(BLOCK, lambda editing: editing.add_broker("d", {}))
    assert after == BLOCK.replace("  c:\n", "  c:\n  d:\n")


def test_a_broker_is_appended_to_a_flow_mapping() -> None:
    assert edited(FLOW, lambda editing: editing.add_broker("c", {})) == FLOW.replace("b: }", "b: , c: {} }")
    after = edited(FLOW, lambda editing: editing.add_link("b", "a", "", {}, one_way=True))
    assert after == FLOW.replace("b]}]", "b]}, {from: b, to: a}]")


def test_a_link_is_appended() -> None:
    after = edited(BLOCK, lambda editing: editing.add_link("a", "c", "fibre 1", {"cost": "2.5"}, one_way=False))
    assert after == BLOCK.replace("    cost: 2\n", '    cost: 2\n  - {id: "fibre 1", between: [a, c], cost: 2.5}\n')


def test_adding_a_topic_creates_its_section() -> None:
    after = edited(BLOCK, lambda editing: editing.add_topic("v", ["a"], ["b", "c"]))
    assert after == BLOCK + "  v: {publishers: [a], subscribers: [b, c]}\n"
    after = edited(FLOW, lambda editing: editing.add_topic("v", ["a"], ["b"]))
    assert after == FLOW + "topics:\n  v: {publishers: [a], subscribers: [b]}\n"


def test_an_empty_section_is_filled() -> None:
    text = "momlint: 1\nbrokers:\n  a:\n  b:\nlinks:   # none yet\n"
    after = edited(text, lambda editing: editing.add_link("a", "b", "", {}, one_way=False))
    assert after == text.replace("links:", "links: [{between: [a, b]}]")


def test_removing_a_link_removes_only_its_own_comment() -> None:
    after = edited(BLOCK, lambda editing: editing.remove_link("a--b"))
    assert after == BLOCK.replace("  - {between: [a, b]}  # under the floor\n", "")
    after = edited(BLOCK, lambda editing: editing.remove_link("b--c"))
    assert after == BLOCK.replace("  - between: [b, c]\n    cost: 2\n", "")


def test_removing_the_last_link_removes_the_section() -> None:
    text = "momlint: 1\nbrokers:\n  a:\n  b:\nlinks:\n  - {between: [a, b]}\nname: x\n"
    after = edited(text, lambda editing: editing.remove_link("a--b"))
    assert after == text.replace("links:\n  - {between: [a, b]}\n", "")
    assert edited(FLOW, lambda editing: editing.remove_link("a--b")) == FLOW.replace("{between: [a, b]}", "")


def test_removing_a_broker_removes_its_links_and_topic_references() -> None:
    after = edited(BLOCK, lambda editing: editing.remove_broker("c"))
    wanted = BLOCK.replace("  c:\n", "").replace("  - between: [b, c]\n    cost: 2\n", "").replace("[b, c]}", "[b]}")
    # Topic u has no other subscriber, so the list and its key are removed.
    assert after == wanted.replace("    subscribers:\n      - c\n", "")


def test_removing_an_unprotected_broker() -> None:
    text = BLOCK + "failures:\n  tolerate: {links: 1}\n  unprotected: [a, c]\n"
    assert edited(text, lambda editing: editing.remove_broker("c")).endswith("  unprotected: [a]\n")


def test_removing_a_topic() -> None:
    after = edited(BLOCK, lambda editing: editing.remove_topic("t"))
    assert after == BLOCK.replace("  t: {publishers: [a], subscribers: [b, c]}  # temperatures\n", "")


@pytest.mark.parametrize(
    ("change", "said"),
    [
        (lambda editing: editing.add_broker("a", {}), "broker `a` already exists"),
        (lambda editing: editing.add_broker(" ", {}), "a broker needs a name"),
        (lambda editing: editing.add_link("a", "z", "", {}, one_way=False), "there is no broker `z`"),
        (lambda editing: editing.add_link("a", "a", "", {}, one_way=False), "must connect two different brokers"),
        (lambda editing: editing.add_link("a", "c", "a--b", {}, one_way=False), "link `a--b` already exists"),
        (lambda editing: editing.add_topic("t", [], []), "topic `t` already exists"),
        (lambda editing: editing.remove_link("zz"), "there is no link `zz`"),
        (lambda editing: editing.remove_topic("zz"), "there is no topic `zz`"),
        (lambda editing: editing.remove_broker("zz"), "there is no broker `zz`"),
    ],
)
def test_an_impossible_edit_is_explained(change: Callable[[Editing], None], said: str) -> None:
    with pytest.raises(Unpatchable, match=said):
        edited(BLOCK, change)


def test_anchored_content_is_not_edited() -> None:
    text = "momlint: 1\nbrokers: {a: , b: , c: }\nlinks:\n  - &one {between: [a, b]}\n  - {between: [b, c]}\n"
    with pytest.raises(Unpatchable):
        edited(text, lambda editing: editing.remove_link("a--b"))


@pytest.mark.parametrize("name", ["yes", "1", "a: b", "#x", "- y", 'q"q', "null", "é→", "a,b", "[x]"])
def test_names_are_read_back_as_they_are(name: str) -> None:
    for text in (BLOCK, FLOW):
        after = edited(text, lambda editing: editing.add_broker(name, {"site": yaml_name(name)}))
        (loaded,) = open_bytes(after.encode(), "x.yaml", Access(None)).topologies
        assert loaded.topology is not None
        assert (loaded.topology.brokers[-1].id, loaded.topology.brokers[-1].site) == (name, name)


PATTERNS = """\
momlint: 1
brokers: {line1: , line2: , line3: , hub: }
routing: {protocol: relay}
topics:
  t: {publishers: ["line*"], never: [line1, hub]}
"""


def test_removing_a_broker_keeps_the_patterns_that_match_it() -> None:
    assert '{publishers: ["line*"], never: [hub]}' in edited(PATTERNS, lambda editing: editing.remove_broker("line1"))


def test_narrowing_a_pattern_lists_its_other_brokers() -> None:
    after = edited(PATTERNS, lambda editing: editing.change_topic("t", ["line1", "line2"], [], {}))
    assert "{publishers: [line1, line2], never: [line1, hub]}" in after

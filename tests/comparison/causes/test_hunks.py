"""Tests how a change is divided into hunks and renames."""

import random

import pytest

from momlint.comparison.causes.search import Rename
from momlint.source.revisions.hunks import Hunk, applied, hunks_of, parts_of

LINES = [
    "listener 1883",
    "listener 8883",
    "connection up",
    "  topic a/# out",
    "  topic b/# in",
    "",
    "# note",
    "x: [a, b]",
]


def test_undoing_all_hunks_gives_the_old_lines():
    generator = random.Random(0)
    for _ in range(300):
        old, new = (generator.choices(LINES, k=generator.randrange(8)) for _ in range(2))
        assert applied(new, hunks_of("file", old, new)) == old, (old, new)


def test_a_mistake_is_divided_from_the_edits_beside_it():
    old = ["connection up", "address hub:1883", "topic a/# out 1"]
    new = ["connection up", "# The main hub.", "address hbu:1883", "topic a/# out 2", "cleansession false"]
    assert hunks_of("file", old, new) == [
        Hunk("file", range(1, 2), ()),
        Hunk("file", range(2, 3), ("address hub:1883",)),
        Hunk("file", range(3, 4), ("topic a/# out 1",)),
        Hunk("file", range(4, 5), ()),
    ]


def test_a_moved_line_is_not_paired_with_a_similar_one():
    old = ["- [shop, hub]", "- [hub, depot]", "x", "y", "z"]
    new = ["- [hub, plant]", "x", "y", "z", "- [hub, depot]"]
    assert Hunk("file", range(1), ("- [hub, depot]",)) not in hunks_of("file", old, new)


def test_the_parts_of_a_line_are_its_words():
    parts = parts_of(Hunk("file", range(1), ("link: [a, b]",)), ["link: [x, y]"])
    assert [part.text for part in parts] == [("link: [a, y]",), ("link: [x, b]",)]


@pytest.mark.parametrize(
    ("added", "parts"),
    [
        (["a:", "  x: 1", "b:", "  y: 2"], [range(2), range(2, 4)]),
        (["a:", "  x: 1", "  y: 2"], [range(1, 2), range(2, 3)]),
    ],
)
def test_the_parts_of_an_addition_are_its_entries(added, parts):
    assert [part.lines for part in parts_of(Hunk("file", range(len(added)), ()), added)] == parts


def test_a_rename_keeps_longer_words_and_the_new_name():
    assert (
        Rename("hub", "hub-east", ()).applied("hub, hub-east, hubs, to-hub") == "hub-east, hub-east, hubs, to-hub-east"
    )


def test_a_last_json_item_is_restored_with_the_comma_before_it():
    old = ["[", '  {"name": "sales"},', '  {"name": "prices", "internal": true}', "]"]
    new = ["[", '  {"name": "sales"}', "]"]
    assert hunks_of("file", old, new) == [Hunk("file", range(1, 2), tuple(old[1:3]))]

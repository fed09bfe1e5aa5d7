"""Test that an edit means the same in every form, and keeps the form and the comments."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace
from operator import methodcaller

import pytest

from momlint.source.patching import Unpatchable
from momlint.tools.studio.editing import Editing
from tests.model.topology.forms import FORMS, Data, as_yaml, long_form
from tests.model.topology.marks import load_one
from tests.support.budget import seeds
from tests.tools.studio.editing import edited

LISTS = "momlint: 1\nbrokers: [a, b, c]  # all\nlinks:\n  - [a, b]  # old\ncolours: {green: [], red: [a -- b]}\n"
DASHES = "momlint: 1\nbrokers:\n- a  # first\n- b\n"
BROKERS = """\
momlint: 1
brokers:
  a: {neighbours: [b], publishes: [t]}  # first
  b: {neighbours: [a], subscribes: [t]}
  c:
"""


@pytest.mark.parametrize(
    ("text", "change", "replacements"),
    [
        (LISTS, methodcaller("add_broker", "d", {}), {"c]": "c, d]"}),
        (LISTS, methodcaller("change_broker", "c", {"site": "x"}), {"[a, b, c]": "{a: {}, b: {}, c: {site: x}}"}),
        (DASHES, methodcaller("add_broker", "c", {"site": "x"}), {"- a": "  a:", "- b": "  b:\n  c: {site: x}"}),
        (LISTS, methodcaller("add_link", "b", "c", "", {}, one_way=False), {"old\n": "old\n  - [b, c]\n"}),
        (
            LISTS,
            methodcaller("change_link", "a--b", "", "a", "c", {}, one_way=False),
            {"[a, b]": "[a, c]", "a -- b": "a--c"},
        ),
        (BROKERS, methodcaller("remove_link", "a--b"), {"[a]": "[]", "[b]": "[]"}),
        (
            BROKERS,
            methodcaller("add_link", "b", "c", "", {}, one_way=False),
            {"[a]": "[a, c]", "c:": "c: {neighbours: [b]}"},
        ),
        (BROKERS, methodcaller("add_topic", "u", ["a"], ["b"]), {"[t]": "[t, u]"}),
        (
            BROKERS,
            methodcaller("change_link", "a--b", "", "a", "b", {"cost": "2"}, one_way=False),
            {"c:\n": "c:\nlinks:\n  - {between: [a, b], cost: 2}\n"},
        ),
    ],
)
def test_an_edit_keeps_the_form(text: str, change: Callable[[Editing], None], replacements: dict[str, str]) -> None:
    expected = text
    for old, new in replacements.items():
        expected = expected.replace(old, new)
    assert edited(text, change) == expected


def test_a_shared_list_is_not_edited() -> None:
    text = "momlint: 1\nbrokers: {a: {publishes: &all [t]}, b: {subscribes: *all}}\n"
    with pytest.raises(Unpatchable, match="anchor"):
        edited(text, methodcaller("add_topic", "u", ["a"], []))


def meaning(text: str) -> tuple[object, ...]:
    """Return what a topology declares, in no particular order."""
    loaded = load_one(text)
    assert not loaded.source.problems, text
    topology = loaded.topology
    links = [
        repr(({link.tail, link.head}, link.one_way and link.tail, link.cost, link.latency_ms))
        for link in topology.links
    ]
    topics = {
        topic.name: ({*topic.publishers}, {*topic.subscribers}, topic.max_hops)
        for topic in topology.topics
        if topic.publishers or topic.subscribers
    }
    colours = {colour.name: (len(colour.failed_links), colour.failed_brokers) for colour in topology.colours}
    brokers = [replace(broker, place=None) for broker in topology.brokers]
    return sorted(links), topics, colours, brokers, {problem.code for problem in loaded.problems}


def random_edits(rng: random.Random, data: Data) -> list[Callable[[Editing], None]]:
    names = list(data["brokers"])
    tail, head = rng.sample(names, 2)
    link = rng.choice(load_one(as_yaml(data)).topology.links).id
    link_id, cost, one_way = rng.choice(["", "", "new"]), {"cost": rng.choice([None, None, "7"])}, rng.random() < 0.3
    roles = rng.sample(names, rng.randint(0, 2)), rng.sample(names, 2), {"max_hops": rng.choice([None, "9"])}
    edits = [
        methodcaller("add_broker", "new", {"site": rng.choice([None, "x"])}),
        methodcaller("change_broker", tail, {"site": "x"}),
        methodcaller("remove_broker", tail),
        methodcaller("add_link", tail, head, link_id, cost, one_way=one_way),
        methodcaller("change_link", link, link_id, tail, head, cost, one_way=one_way),
        methodcaller("remove_link", link),
        methodcaller("add_topic", "new", *roles),
    ]
    if data["topics"]:
        edits += [methodcaller("change_topic", "t0", *roles), methodcaller("remove_topic", "t0")]
    return edits


def meaning_after(text: str, change: Callable[[Editing], None]) -> object:
    """Return the meaning of the edited topology, or the reason for a refusal."""
    editing = Editing(load_one(text), lambda _: text.encode())
    try:
        change(editing)
        return meaning(editing.made().get("estate.yaml", text.encode()).decode())
    except Unpatchable as refusal:
        return str(refusal)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("is_block", [False, True])
def test_an_edit_means_the_same_in_every_form(seed: int, is_block: bool) -> None:
    rng = random.Random(seed)
    data = long_form(rng)
    data.get("failures", {}).pop("recovery", None)
    for change in random_edits(rng, data):
        expected = meaning_after(as_yaml(data), change)
        for form in FORMS:
            text = as_yaml(form(data), block=is_block)
            assert meaning_after(text, change) == expected, (change, text)

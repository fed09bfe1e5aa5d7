"""Test completions without a server."""

from __future__ import annotations

import pytest

from momlint.tools.lsp.completing import DeclaredNames, offers, word_before

NAMES = DeclaredNames(["a", "b c"], ["t"], ["a--b c"], ["none"], ["duct"])


@pytest.mark.parametrize(
    ("before", "offered", "not_offered"),
    [
        ("", {"momlint", "brokers", "links", "topics"}, {"between", "a"}),
        ("momlint: 1\nbro", {"brokers", "routing"}, {"momlint", "a"}),
        ("links:\n  - {between: [", {"a", "b c"}, {"t", "cost"}),
        ("links:\n  - {between: [a, ", {"a", "b c"}, {"t"}),
        ("links:\n  - {", {"between", "from", "to", "cost"}, set()),
        ("links:\n  - {between: [a, b], ", {"cost", "latency_ms"}, {"between", "from", "to"}),
        ("links:\n  - from: a\n    t", {"to", "cost"}, {"from", "a", "between"}),
        ("failures:\n  recovery:\n    a:\n      - {colours: [none], ", {"to", "via"}, {"colours", "except"}),
        ("specs:\n  - name: x\n    ", {"ctl", "ltl"}, {"name"}),
        ("specs:\n  - ltl: x\n    ", {"name"}, {"ctl"}),
        ("topics:\n  t:\n    publishers: [", {"a", "b c"}, {"t"}),
        ("topics: {t: {pub", {"publishers", "subscribers"}, {"a"}),
        ("routing:\n  protocol: ", {"tables", "shortest-path", "relay"}, {"a"}),
        ("routing:\n  product: ", {"kafka", "nats"}, {"a"}),
        ("links:\n  - {between: [a, b], kind: ", {"route", "gateway", "leaf", "identity"}, {"a", "mosquitto"}),
        ("links:\n  - {from: a, to: b, kind: ", {"shovel", "federation"}, {"a"}),
        ("topics: {t: {dup", {"duplicates"}, {"a"}),
        ("topics:\n  t:\n    duplicates: ", {"allow"}, {"a", "true"}),
        ("routing:\n  tables:\n    a:\n      ", {"a", "b c"}, {"protocol"}),
        ("brokers:\n  a: {transit: ", {"true", "false"}, {"a"}),
        ("failures:\n  colours:\n    x: [", {"a", "a--b c", "duct"}, {"none", "t"}),
        ("failures:\n  takeover:\n    a: ", {"a", "b c"}, {"t"}),
        ("failures:\n  recovery:\n    a:\n      - {to: a, via: ", {"a", "b c"}, {"t", "none"}),
        ("failures:\n  recovery:\n    a:\n      - {to: a, via: a, colours: [", {"none"}, {"a", "t"}),
        ("brokers: [x, y]\nlinks:\n  - [x, ", {"a", "y"}, {"t"}),
        ("links:\n  - {cost: ", set(), {"a"}),
        ("links:\n  - {between: [a, b], f", {"for_each"}, set()),
        ("links:\n  - [a, {tag: x, ", {"name", "site", "except"}, {"tag"}),
        ("links:\n  - [a, {tag: x, except: [", {"a", "b c"}, {"t"}),
        ("brokers:\n  a: {for_each: a.csv, ", {"except"}, {"for_each"}),
        ("colours:\n  x: [{", {"between", "site"}, {"a"}),
        ("colours:\n  x: [{between: [", {"a"}, {"duct"}),
        ("brokers: [", set(), {"a"}),
        ("brokers:\n  a: {", {"neighbours", "publishes", "subscribes"}, {"a"}),
        ("brokers:\n  a: {neighbours: [", {"b c"}, {"t"}),
        ("brokers:\n  a: {publishes: [u], subscribes: [", {"t", "u"}, {"a"}),
        ("colours:\n  x: [", {"a", "a--b c", "duct"}, {"t"}),
        ("groups: {x: [", {"a", "a--b c"}, {"duct"}),
        ("name: x # ", set(), {"brokers"}),
        ("name: 'it is [", set(), {"brokers"}),
        ("- [", set(), {"brokers"}),
    ],
)
def test_completions_match_the_cursor_context(before: str, offered: set[str], not_offered: set[str]) -> None:
    found = {offer.label for offer in offers(before, NAMES)}
    assert offered <= found
    assert not_offered.isdisjoint(found)


def test_inserted_text_has_quotes_and_colons() -> None:
    by_name = {offer.label: offer.insert for offer in offers("links:\n  - {between: [", NAMES)}
    assert by_name == {
        "a": "a",
        "b c": '"b c"',
        "name": "name: ",
        "except": "except: ",
        "site": "site: ",
        "tag": "tag: ",
    }
    keys = {offer.label: offer.insert for offer in offers("rou", NAMES)}
    assert keys["routing"] == "routing: "


def test_names_from_the_unsaved_text_are_offered() -> None:
    typed = "brokers: {x: , y: }\nlinks:\n  - {between: [x, "
    assert {offer.label for offer in offers(typed, DeclaredNames())} == {"x", "y", "name", "site", "tag", "except"}


@pytest.mark.parametrize(
    ("before", "word"), [("a: lon", "lon"), ("a: ", ""), ("[x, y", "y"), ("a--b", "a--b"), ("k:", "")]
)
def test_the_partial_word_is_found(before: str, word: str) -> None:
    assert word_before(before) == word

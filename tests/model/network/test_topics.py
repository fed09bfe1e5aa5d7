"""Tests the topic algebra against the sets of topics that regular expressions match."""

from __future__ import annotations

import re
from itertools import product

import pytest

from momlint.model.network.topics import FilterSyntax, subsumes

MQTT = FilterSyntax("/", "+", "#", matches_parent=True, reserved=("$",))
NATS = FilterSyntax("/", "+", "#")
TOPICS = ["/".join(levels) for count in (1, 2, 3) for levels in product(("a", "b", "$s"), repeat=count)]
FILTERS = ["#", *(first + rest for first in ("a", "$s", "+") for rest in ("", "/a", "/+", "/#"))]


def matched(syntax: FilterSyntax, pattern: str) -> set[str]:
    expression = pattern.replace("$", r"\$").replace("+", "[^/]+")
    if syntax is MQTT:
        expression = ("(?![$])" if pattern[0] in "+#" else "") + expression.replace("/#", "(/.+)?")
    return {topic for topic in TOPICS if re.fullmatch(expression.replace("#", ".+"), topic)}


@pytest.mark.parametrize("syntax", [MQTT, NATS], ids=["mqtt", "nats"])
def test_filters_behave_like_their_sets_of_topics(syntax: FilterSyntax) -> None:
    topics = {pattern: matched(syntax, pattern) for pattern in FILTERS}
    for pattern, other in product(FILTERS, repeat=2):
        common = syntax.intersection(pattern, other)
        assert (set() if common is None else matched(syntax, common)) == topics[pattern] & topics[other]
        assert syntax.overlap(pattern, other) == bool(topics[pattern] & topics[other])
        assert not syntax.covers(pattern, other) or topics[other] <= topics[pattern]


@pytest.mark.parametrize(
    ("wide", "narrow", "expected"),
    [("a.#", "a.*.#", True), ("#.b", "a.#.b", True), ("a.*", "a.#", False), ("a.b", "a.*", False)],
)
def test_only_an_equally_wide_wildcard_subsumes_a_wildcard(wide: str, narrow: str, expected: bool) -> None:
    assert subsumes(tuple(wide.split(".")), tuple(narrow.split("."))) == expected

"""Tests the comparisons of filters against the sets of topics that the reference matches."""

from __future__ import annotations

from itertools import product

import pytest

from momlint.model.bridged.filters import Language
from momlint.model.bridged.topic_sets import TopicSets
from momlint.model.facts.syntaxes import SYNTAXES, WRITTEN_SYNTAXES, Syntax
from momlint.model.topology.covering import covers, overlap
from tests.reference.bridged_topics import matches


def texts(syntax: Syntax, parts: list[str], most: int) -> list[str]:
    return [SYNTAXES[syntax].join(chosen) for count in range(1, most + 1) for chosen in product(parts, repeat=count)]


@pytest.mark.parametrize("syntax", WRITTEN_SYNTAXES)
def test_text_and_automata_compare_filters_like_their_sets_of_topics(syntax: Syntax) -> None:
    facts = SYNTAXES[syntax]
    literals = ["a", "$s"] if facts.has_dollar_topics else ["a", "b"]
    topics = texts(syntax, [*literals, "x"], most=4)
    matched = {}
    for text in texts(syntax, [*literals, facts.single, facts.rest], most=2):
        if facts.inner_rest == "wildcard" or facts.rest not in facts.split(text)[:-1]:
            matched[text] = {topic for topic in topics if matches(syntax, text, topic)}
    language = Language(syntax, dollars=facts.has_dollar_topics)
    sets = TopicSets(language)

    for wide, narrow in product(matched, repeat=2):
        patterns = language.filter(wide), language.filter(narrow)
        is_overlap, is_covered = bool(matched[wide] & matched[narrow]), matched[narrow] <= matched[wide]
        assert overlap(wide, narrow, syntax) == sets.overlap(*patterns) == is_overlap, (wide, narrow)
        assert sets.covers(*patterns) == is_covered, (wide, narrow)
        # An empty routing key has no words, so only `#` matches it. The reference has no such topic.
        misses_empty_key = syntax == "amqp" and narrow in ("#", "#.#") and "*" in wide
        assert covers(wide, narrow, syntax) == (is_covered and not misses_empty_key), (wide, narrow)

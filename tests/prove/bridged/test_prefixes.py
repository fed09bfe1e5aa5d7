"""Compares the literal prefix of a filter with the one that its automaton gives."""

from __future__ import annotations

from itertools import product

import pytest

from momlint.model.bridged.filters import Language
from momlint.model.bridged.link_filters import prefix_of
from momlint.model.bridged.topic_sets import beginning, whole
from momlint.model.facts.syntaxes import SYNTAXES, WRITTEN_SYNTAXES, Syntax

WORDS = ("a", "bc", "", "+", "*", "#", ">", "?")


@pytest.mark.parametrize("glued", [False, True])
@pytest.mark.parametrize("syntax", sorted(WRITTEN_SYNTAXES))
def test_prefix_agrees_with_the_automaton(syntax: Syntax, glued: bool) -> None:
    language = Language(syntax, glued=glued)
    texts = [SYNTAXES[syntax].separator.join(words) for size in (1, 2, 3) for words in product(WORDS, repeat=size)]
    for text in texts:
        pattern = language.filter(text)
        assert prefix_of(pattern) == beginning(whole(pattern)), text


@pytest.mark.parametrize("expression", ["ab", "ab?", "ab*c", "a|b", "(ab)+", "a[bc]d", "(ab)?"])
def test_prefix_of_a_regular_expression_agrees_with_the_automaton(expression: str) -> None:
    pattern = Language("kafka").filter(f"/{expression}/")
    assert prefix_of(pattern) == beginning(whole(pattern))

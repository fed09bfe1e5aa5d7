"""Tests that the filter of words never rules out a text that its pattern matches."""

import random
import re

import pytest

from momlint.base.literals import has_match, may_match

ATOMS = ["a", "b", "ab", "B", " ", ".", "[ab]", "[^a]", r"\b", "^", "$", "(?<!a)", "(?<=b)"]
FORMS = ["{}{}", "{}{}", "{}|{}", "({})?{}", "(?:{})+{}", "(?:{})*?{}", "(?i:{}){}", "(?={}){}", "(?!{}){}", "({}|){}"]


def random_pattern(chance, depth):
    if not depth or chance.random() < 0.2:
        return chance.choice(ATOMS)
    return chance.choice(FORMS).format(random_pattern(chance, depth - 1), random_pattern(chance, depth - 1))


def test_the_filter_agrees_with_the_pattern():
    chance, ruled_out = random.Random(1), 0
    for _ in range(1000):
        pattern = random_pattern(chance, 3)
        for _ in range(10):
            text = "".join(chance.choices("abAB c", k=chance.randrange(6)))
            assert has_match(pattern, text.encode()) == bool(re.search(pattern, text)), (pattern, text)
            ruled_out += not may_match(pattern, text.lower().encode())
    assert ruled_out > 1000


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_a_pattern_matches_utf_16(encoding):
    assert has_match("helm +install", "helm install bus".encode(encoding))

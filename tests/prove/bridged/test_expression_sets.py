"""Compares the examples of topic sets that have regular expressions with a list of all short topics."""

import random
import re
from fnmatch import fnmatchcase
from functools import cache
from itertools import product

import pytest

from momlint.model.bridged.filters import Language
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole

EXPRESSIONS = ["/[a-c]+/", "/.*[0-9]/", "/(?!a.*$).*b/", r"/[^b]\..*/", "/[b-z].?/", "/.*(ab|7)/"]
GLOBS = ["a*", "*b", "*.*", "?", "c?", "*3"]
LONGEST = 4
TOPICS = ["".join(letters) for size in range(1, LONGEST + 1) for letters in product("abcx037._", repeat=size)]


def matches(text, topic):
    return bool(re.fullmatch(text[1:-1], topic)) if text in EXPRESSIONS else fnmatchcase(topic, text)


@cache
def matching(text):
    return {topic for topic in TOPICS if matches(text, topic)}


@pytest.mark.slow
def test_an_example_is_a_shortest_member():
    rng, language, outcomes = random.Random(1), Language("kafka", glued=True), set()
    sets = TopicSets(language)
    for _ in range(400):
        inside, outside = (rng.sample(EXPRESSIONS + GLOBS, rng.randint(fewest, 3)) for fewest in (1, 0))
        members = set.intersection(*map(matching, inside)).difference(*map(matching, outside))
        constraints = (tuple(whole(language.filter(text)) for text in texts) for texts in (inside, outside))
        example = sets.example(Constrained(*constraints))
        outcomes.add(example is None)
        if example is None:
            assert not members, (inside, outside)
            continue
        topic = language.text(example)
        assert all(matches(text, topic) for text in inside), (inside, topic)
        assert not any(matches(text, topic) for text in outside), (outside, topic)
        assert all(len(topic) <= len(member) for member in members), (inside, outside, topic)
    assert outcomes == {True, False}

"""Test the indexes of filters against a scan, and the matching of one topic against Python's own."""

from fnmatch import fnmatchcase
from itertools import product
from random import Random

import pytest

from momlint.model.bridged.filters import Language
from momlint.model.bridged.link_filters import PrefixIndex, TopicIndex
from momlint.model.bridged.topic_sets import TopicSets, whole
from tests.support.budget import seeds


def words(signs, longest):
    return [word for length in range(1, longest + 1) for word in product(signs, repeat=length)]


@pytest.mark.parametrize("seed", seeds(3))
def test_a_prefix_index_finds_the_compatible_prefixes_while_it_grows(seed):
    random, candidates = Random(seed), [(), *words(["a", "b", "ab"], 3)]
    index, added = PrefixIndex(), []
    for _ in range(15):
        for prefix in random.choices(candidates, k=random.randint(1, 4)):
            index.add(prefix, len(added))
            added.append(prefix)
        for asked in candidates:
            compatible = [number for number, prefix in enumerate(added) if all(map(str.__eq__, prefix, asked))]
            assert index.along(asked) == compatible


def test_the_filters_of_a_kafka_name_are_those_whose_glob_matches():
    language, globs = Language("kafka"), ["".join(word) for word in words("ab*?", 4)]
    patterns = [language.filter(glob) for glob in globs]
    index, sets = TopicIndex(enumerate(patterns)), TopicSets(language)
    for name in words("ab", 5):
        found = [globs[number] for number in index.candidates(name) if sets.selects(patterns[number], name)]
        assert found == [glob for glob in globs if fnmatchcase("".join(name), glob)]


@pytest.mark.parametrize("glued", [False, True])
@pytest.mark.parametrize(("syntax", "levels"), [("mqtt", "a$+#"), ("amqp", "ab*#"), ("nats", "ab*>"), ("jms", "ab*>")])
def test_the_index_keeps_each_filter_whose_automaton_accepts_a_topic(syntax, levels, glued):
    language = Language(syntax, glued=glued)
    patterns = [language.filter(language.separator.join(word)) for word in words(levels, 3)]
    index, sets = TopicIndex(enumerate(patterns)), TopicSets(language)
    for word in words(levels[:2], 4):
        topic = language.tokens(language.separator.join(word))
        accepting = []
        for number, pattern in enumerate(patterns):
            places = whole(pattern).places
            for token in topic:
                places = pattern.step(places, token, language.separator)
            if pattern.accepts(places):
                accepting.append(number)
        assert [number for number in index.candidates(topic) if sets.selects(patterns[number], topic)] == accepting

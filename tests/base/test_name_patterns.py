"""Compares the matcher of names with lazy regular expressions, and counts the work of its index."""

import re
from random import Random

from momlint.base.name_patterns import NameIndex, NamePattern
from tests.support.budget import SCALE


def test_matches_equal_those_of_a_lazy_regular_expression():
    rng = Random(0)
    for _ in range(300 * SCALE):
        names = list(dict.fromkeys("".join(rng.choices("ab/-", k=rng.randint(1, 8))) for _ in range(60)))
        parts = rng.choices(["a", "b", "/", "-", "ab", "*", "*", "{}", "{}"], k=rng.randint(1, 5))
        text = expression = ""
        for number, part in enumerate(parts):
            text += f"{{v{number}}}" if part == "{}" else part
            expression += {"*": ".*?", "{}": f"(?P<v{number}>[^/]+?)"}.get(part, part)
        expected = [(name, match.groupdict()) for name in names if (match := re.fullmatch(expression, name))]
        assert list(NameIndex(names).matches(NamePattern.parse(text, {})).items()) == expected, text


def test_a_bound_value_is_literal():
    pattern = NamePattern.parse("{r}-*", {"r": "e*"})
    assert list(NameIndex(["eu-1", "e*-1"]).matches(pattern)) == ["e*-1"]


def test_a_repeated_variable_has_one_value():
    assert NameIndex(["a-a", "a-b"]).matches(NamePattern.parse("{x}-{x}", {})) == {"a-a": {"x": "a"}}


def test_many_wildcards_need_few_searches():
    class CountingName(str):
        __slots__ = ()

        def find(self, *arguments):
            searches.append(arguments)
            return super().find(*arguments)

    searches = []
    pattern = NamePattern.parse("*" + "".join(f"a{{v{number}}}" for number in range(40)) + "b*", {})
    assert pattern.match(CountingName(("a" * 100 + "/") * 10 + "b")) is None
    assert 0 < len(searches) <= 41 * 11


def test_a_bound_variable_anywhere_narrows_the_candidates():
    index = NameIndex(f"{kind}-{number:04}-{side}" for kind in "xy" for number in range(2_000) for side in "ab")
    for text in ("x-{n}-*", "*-{n}-a", "*-{n}-*"):
        patterns = [NamePattern.parse(text, {"n": f"{number:04}"}) for number in range(2_000)]
        assert sum(len(index.candidates(pattern)) for pattern in patterns) <= len(index.names)

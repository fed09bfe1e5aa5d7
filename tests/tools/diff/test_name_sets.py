"""Compares `NameSets` with an oracle that tries every short name against random rules."""

from __future__ import annotations

import random
import re
from collections.abc import Sequence
from fnmatch import fnmatchcase
from functools import cache
from itertools import product

import pytest

from momlint.answers.bridged.access_lists import NameSets
from momlint.findings import Position, Span
from momlint.model.network.declared_facts import NameRule, RuleSyntax

#: The separator and the wildcards for one level and for many.
SIGNS = {"mqtt": "/+#", "nats": ".*>", "amqp": ".*#"}
LOCATION = "rules", Span(Position(1, 1), Position(1, 1))


def levels_match(syntax: str, pattern: Sequence[str], name: Sequence[str]) -> bool:
    _, single, many = SIGNS[syntax]
    if not pattern:
        return not name
    if pattern[0] == many:
        fewest = 1 if syntax == "nats" else 0
        return any(levels_match(syntax, pattern[1:], name[taken:]) for taken in range(fewest, len(name) + 1))
    return bool(name) and pattern[0] in (single, name[0]) and levels_match(syntax, pattern[1:], name[1:])


@cache
def matches(syntax: str, pattern: str, name: str) -> bool:
    if syntax == "regex":
        return re.search(pattern, name) is not None
    if syntax == "kafka":
        return fnmatchcase(name, pattern)
    separator = SIGNS[syntax][0]
    return levels_match(syntax, pattern.split(separator), name.split(separator))


def allows(syntax: str, rules: Sequence[NameRule], name: str) -> bool:
    return next((not rule.denies for rule in rules if matches(syntax, rule.pattern, name)), False)


def random_rule(syntax: str, generator: random.Random) -> NameRule:
    length = generator.randint(1, 3)
    if syntax == "regex":
        atoms = generator.choices(["a", ":", ".", "a*", ":+", "[^a]", r"\w", "(a|::)", "(?!a)", "|a"], k=length)
        start, end = generator.choice(["", "^", "^", "(^|:)"]), generator.choice(["", "$"])
        return NameRule(start + "".join(atoms) + end, LOCATION)
    if syntax == "kafka":
        pattern = "".join(generator.choices("a:*", k=length))
    else:
        separator, single, many = SIGNS[syntax]
        inner = ["a", ":", single, many] if syntax == "amqp" else ["a", ":", single]
        pattern = separator.join([*generator.choices(inner, k=length - 1), generator.choice([*inner, many])])
    return NameRule(pattern, LOCATION, denies=generator.random() < 0.3)


@pytest.mark.slow
@pytest.mark.parametrize("syntax", ["kafka", "mqtt", "nats", "amqp", "regex"])
@pytest.mark.sample(2)
def test_the_difference_has_exactly_the_names_that_change(syntax: RuleSyntax) -> None:
    generator, sets = random.Random(62), NameSets(syntax)
    separator = SIGNS[syntax][0] if syntax in SIGNS else ""
    names = [separator.join(parts) for length in range(1, 5) for parts in product("a:x", repeat=length)]
    outcomes = []
    for _ in range(200):
        old = [random_rule(syntax, generator) for _ in range(generator.randint(1, 4))]
        new = generator.sample([*old, random_rule(syntax, generator)], generator.randint(len(old) - 1, len(old) + 1))
        expected = {name for name in names if allows(syntax, old, name) and not allows(syntax, new, name)}
        parts = [*sets.only_in(old, new)]
        described = set()
        for (filters, excluded, example), grant, denial in parts:
            assert (allows(syntax, old, example), allows(syntax, new, example)) == (True, False), (old, new)
            assert all(matches(syntax, rule.pattern, example) for rule in (grant, denial) if rule)
            inside = {name for name in names if any(matches(syntax, pattern, name) for pattern in filters)}
            described |= {name for name in inside if not any(matches(syntax, pattern, name) for pattern in excluded)}
        assert described <= expected, (old, new)
        assert described == expected or not all(part.names.filters for part in parts), (old, new)
        outcomes.append(bool(parts))
    assert 40 < sum(outcomes) < 160

"""Located JSON agrees with Python's parser, and keeps its positions inside other formats."""

import json
import random

import pytest

from momlint.source.json_values import parse_json
from momlint.source.values import InterpolationEdit, Invalid, Table
from momlint.source.yaml_values import parse
from tests.source.reading import whole


def written(scalar):
    return scalar.source.text.text[scalar.start : scalar.end]


def plain(value):
    if isinstance(value, Table):
        return {key: plain(entry) for key, entry in value.items()}
    if isinstance(value, list):
        return [plain(entry) for entry in value]
    return value and (json.loads(value.value) if value.plain else value.value)


@pytest.mark.slow
def test_mutations_agree_with_python():
    chance = random.Random(1)
    text = '{"e": "", "f": true, "a": [1, -2.5e3, true, null, {}], "b\\n": {"c": "\\u00e9\\"", "d": []}} '
    for _ in range(1_000):
        at = chance.randrange(len(text))
        mutant = text[:at] + chance.choice(["", *'{}[],:"\\0x ']) + text[at + chance.randrange(3) :]
        try:
            expected = json.loads(mutant)
        except json.JSONDecodeError:
            with pytest.raises(Invalid):
                parse_json(whole(mutant))
        else:
            assert plain(parse_json(whole(mutant))) == expected


@pytest.mark.parametrize("yaml", ['k: |\n  {"a":\n     [12]}\n', "k: '{\"a\": [12]}'", 'k: "{\\"a\\": [12]}"'])
def test_locations_inside_yaml(yaml):
    assert written(parse_json(parse(whole(yaml).source)[0]["k"])["a"][0]) == "12"


def test_substituted_and_unknown_values():
    text = whole("[$A, ${B}, 3]")._replace(value="[1000, ${B}, 3]", edits=(InterpolationEdit(1, 3, 4),))
    assert [(scalar.value, written(scalar)) for scalar in parse_json(text)] == [
        ("1000", "$A"),
        ("${B}", "${B}"),
        ("3", "3"),
    ]


def test_limits():
    with pytest.raises(Invalid, match="nested"):
        parse_json(whole("[" * 100_000))
    with pytest.raises(Invalid, match="more than 3 values"):
        parse_json(whole("[1, 2, 3]"), 3)

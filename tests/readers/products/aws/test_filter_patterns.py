"""Test the parser and matcher of event patterns and filter policies.

The expected results follow the EventBridge and SNS guides, and the grammar of Amazon's Event Ruler.
"""

from __future__ import annotations

import functools

import pytest

from momlint.base.phrasing import reason_of
from momlint.readers.formats.conditions import Verdict
from momlint.readers.products.aws.filters.matching import matches
from momlint.readers.products.aws.filters.model import FilteredMessage, FilterScope, KeyPath
from momlint.readers.products.aws.filters.parsing import MalformedPattern, parse_pattern


def verdict(pattern: object, body: object, scope: FilterScope = FilterScope.EVENT) -> Verdict:
    return matches(parse_pattern(pattern, scope), FilteredMessage(body))


@pytest.mark.parametrize(
    ("test", "accepted", "refused"),
    [
        ("paid", ["paid", ["new", "paid"]], ["Paid", "paid ", [], {"paid": 1}]),
        (1, [1, 1.0], ["1", True]),
        (False, [False], [0, "false", None]),
        (None, [None], ["null", "", []]),
        ({"prefix": "eu-"}, ["eu-", "eu-west"], ["EU-west", "eu", 1]),
        ({"suffix": {"equals-ignore-case": ".Csv"}}, ["a.CSV"], ["a.csv.gz"]),
        ({"equals-ignore-case": "Ok"}, ["oK"], ["okay", "o\N{KELVIN SIGN}"]),
        ({"wildcard": "a*b*ba"}, ["abba", "a/b/ba"], ["aba", "abbax"]),
        ({"wildcard": "ab*ba"}, ["abba"], ["aba"]),
        ({"wildcard": "\\**\\\\"}, ["*x\\"], ["x\\"]),
        ({"numeric": [">", 0, "<=", 5]}, [0.5, 5], [0, 5.5, "3", True, None]),
        ({"numeric": ["<", 0]}, [-1], [0]),
        ({"cidr": "10.1.2.3/16"}, ["10.1.0.0", "10.1.255.255"], ["10.2.0.0", "10.1.0.256", "::1", 167837696]),
        ({"cidr": "2001:db8::/32"}, ["2001:0DB8::1"], ["2001:db9::"]),
        ({"anything-but": ["a", "b"]}, ["c", 1, None, ["a", "c"]], ["a", ["a", "b"], []]),
        ({"anything-but": {"prefix": ["a", "b"]}}, ["ca", 1], ["bc"]),
        ({"exists": True}, ["", None, 0], [[], {"b": 1}]),
        ({"exists": False}, [[], {"b": 1}], [None]),
    ],
)
def test_operators(test: object, accepted: list[object], refused: list[object]) -> None:
    verdicts = [verdict({"a": [test]}, {"a": value}) for value in accepted + refused]
    assert verdicts == [True] * len(accepted) + [False] * len(refused)


def test_dots_join_keys_and_a_repeated_field_replaces_the_first() -> None:
    assert verdict({"a": {"b": [1]}, "a.b": [2]}, {"a": {"b": 2}})
    assert verdict({"a": {"b": [1]}}, {"a.b": 1})


def test_or_combines_with_the_other_keys() -> None:
    pattern = {"a": [1], "b": {"$or": [{"c": [2]}, {"d": [3]}]}}
    bodies = [{"a": 1, "b": {"d": 3}}, {"a": 1, "d": 3}, {"b": {"c": 2}}]
    assert [verdict(pattern, body) for body in bodies] == [True, False, False]


def test_a_match_across_array_elements_is_unknown() -> None:
    body = {"items": [{"a": 1, "b": [2, 5]}, {"a": 3, "b": 4}]}
    assert [verdict({"items": {"a": [1], "b": [b]}}, body) for b in (5, 4, 6)] == [True, None, False]


def test_sns_filters() -> None:
    policy = parse_pattern({"store": [{"exists": False}, "a"]}, FilterScope.ATTRIBUTES)
    attributes: list[dict[str, object]] = [{"store": "a"}, {"other": 1}, {"store": "b"}, {}]
    assert [matches(policy, FilteredMessage({"store": "a"}, found)) for found in attributes] == [
        True,
        True,
        False,
        False,
    ]
    assert verdict({"a": [{"exists": False}]}, "plain text", FilterScope.BODY) is False
    assert verdict({"a": [{"exists": True}]}, {"a": None}, FilterScope.BODY) is None
    assert verdict({}, "plain text", FilterScope.BODY)


@pytest.mark.parametrize(
    ("test", "path", "reason"),
    [
        (["x"], (), "needs-one-operator"),
        ({"prefix": "a", "suffix": "b"}, (), "needs-one-operator"),
        ({"Prefix": "a"}, ("Prefix",), "unknown-operator"),
        ({"prefix": {"equals-ignore-case": 1}}, ("prefix", "equals-ignore-case"), "needs-string"),
        ({"exists": "true"}, ("exists",), "needs-boolean"),
        ({"wildcard": "a**"}, ("wildcard",), "bad-wildcard"),
        ({"wildcard": "a\\b"}, ("wildcard",), "bad-wildcard"),
        ({"wildcard": "*/*/*/*/*/*/*"}, ("wildcard",), "complex-wildcard"),
        ({"numeric": ["<", 5, ">", 0]}, ("numeric",), "bad-numeric"),
        ({"numeric": [">", "5"]}, ("numeric",), "bad-numeric"),
        ({"numeric": [">=", 5, "<=", 5]}, ("numeric",), "empty-range"),
        ({"cidr": "10.0.0.0"}, ("cidr",), "bad-cidr"),
        ({"cidr": "10.0.0.0/33"}, ("cidr",), "bad-cidr"),
        ({"anything-but": ["a", 1]}, ("anything-but",), "bad-exclusion"),
        ({"anything-but": {"suffix": ""}}, ("anything-but", "suffix"), "empty-affix"),
    ],
)
def test_a_malformed_test_has_its_path(test: object, path: KeyPath, reason: str) -> None:
    with pytest.raises(MalformedPattern) as caught:
        parse_pattern({"detail": {"$or": [{"a": [1]}, {"b": [1, test]}]}}, FilterScope.EVENT)
    assert caught.value.path == ("detail", "$or", 1, "b", 1, *path)
    assert reason_of(caught.value.why) == f"filter-{reason}"


@pytest.mark.parametrize(
    ("pattern", "scope", "path", "reason"),
    [
        ({}, FilterScope.EVENT, (), "needs-object"),
        (["a"], FilterScope.BODY, (), "needs-object"),
        ({"a": {"b": "c"}}, FilterScope.EVENT, ("a", "b"), "needs-array"),
        ({"a": []}, FilterScope.ATTRIBUTES, ("a",), "needs-array"),
        ({"a": {"b": [1]}}, FilterScope.ATTRIBUTES, ("a",), "nested-attribute"),
        ({key: [1] for key in "abcdef"}, FilterScope.ATTRIBUTES, (), "key-limit"),
        ({"a": {"b": [*range(38)]}, "c": [1, 2]}, FilterScope.BODY, (), "combination-limit"),
    ],
)
def test_a_malformed_pattern_has_its_path(pattern: object, scope: FilterScope, path: KeyPath, reason: str) -> None:
    with pytest.raises(MalformedPattern) as caught:
        parse_pattern(pattern, scope)
    assert (caught.value.path, reason_of(caught.value.why)) == (path, f"filter-{reason}")


@pytest.mark.parametrize(
    ("pattern", "path"),
    [
        ("${Policy}", ()),
        ({"a": "${Values}"}, ("a",)),
        ({"${Key}": [1]}, ("${Key}",)),
        ({"a": [{"numeric": [">", "${Limit}"]}]}, ("a", 0)),
        ({"a": [{"exists": "${Flag}"}]}, ("a", 0)),
        ({"a": [float("nan")]}, ("a", 0)),
        ({"a": [{"equals-ignore-case": "straße"}]}, ("a", 0)),
        ({"a": [{"prefix": {"equals-ignore-case": "x"}}]}, ("a", 0)),
        ({"$or": [{"a": [1]}]}, ("$or",)),
        (functools.reduce(lambda inner, _: {"a": inner}, range(200), dict[str, object](a=[1])), ()),
    ],
)
def test_an_unknown_part_gives_no_verdict(pattern: object, path: KeyPath) -> None:
    assert [unknown.path for unknown in parse_pattern(pattern, FilterScope.BODY).unknowns] == [path]
    assert verdict(pattern, {"a": 1}, FilterScope.BODY) is None


def test_the_known_parts_can_decide() -> None:
    assert verdict({"a": [2], "b": "${Values}"}, {"a": 1}) is False
    assert verdict({"a": [1, {"exists": "${Flag}"}]}, {"a": 1})
    assert [verdict({"a": ["x.${S}"]}, {"a": value}) for value in ("x.${S}", "x.1", "y.1")] == [True, None, False]

"""The work for many filters and for long lists of values. The indexes must agree with the plain search."""

import itertools
import random

import pytest

from momlint.readers.formats.conditions import any_of
from momlint.readers.products.aws import dead_filters
from momlint.readers.products.aws.filters import values
from momlint.readers.products.aws.filters.matching import accepts
from momlint.readers.products.aws.filters.model import FieldAbsent, FilterScope, OneOf, UnknownTest
from momlint.readers.products.aws.filters.parsing import parse_pattern
from momlint.readers.products.aws.filters.solving import find_example, forget_answers
from tests.readers.products.aws.deployments import EVENTS, SNS, Deployment, allow
from tests.readers.products.aws.large_filters import LISTS, fan, long_pattern
from tests.support.budget import SCALE
from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]
TEXTS = ["a", "ab", "Ab", "b", "ba", "", "a${x}", "${x}"]
ENTRIES = [
    *TEXTS,
    *({operator: text} for operator in ("prefix", "suffix") for text in TEXTS),
    *({"equals-ignore-case": "aB"}, {"wildcard": "*a*"}, {"wildcard": "a*b"}, {"anything-but": ["a", "ab"]}),
    *(0, 1, 2.5, True, None, {"cidr": "10.0.0.0/24"}, {"exists": True}, {"exists": False}),
    *({"numeric": bounds} for bounds in ([">", 0, "<", 3], [">=", 1, "<=", 2], ["<", 1], [">", 2])),
]


def test_a_list_accepts_what_one_of_its_tests_accepts():
    rng = random.Random(0)
    for _ in range(200 * SCALE):
        (condition,) = parse_pattern({"field": rng.sample(ENTRIES, 4)}, FilterScope.EVENT).conditions
        tests = tuple(test for test in condition.tests if not isinstance(test, FieldAbsent | UnknownTest))
        for value in (*TEXTS, "AB", "bab", "10.0.0.1", -1, 0, 1, 2, 2.5, 3, True, None):
            (verdict,) = values.classify(value, [OneOf(tests)]).verdicts.values()
            assert verdict is any_of(accepts(test, value) for test in tests), (tests, value)


@pytest.mark.parametrize("kind", [kind for kind in LISTS if kind != "malformed"])
def test_a_long_list_has_an_example_within_the_limits(kind, monkeypatch):
    monkeypatch.setattr(values, "MAX_COMPARISONS", 2_000)
    monkeypatch.setattr(values, "MAX_POSITIONS", 10_000)
    try:
        assert find_example([parse_pattern(long_pattern(kind, 200), FilterScope.EVENT)]).message is not None
    finally:
        forget_answers()


def test_a_limit_on_comparisons_gives_no_proof(monkeypatch):
    monkeypatch.setattr(values, "MAX_COMPARISONS", 0)
    old, new = (parse_pattern({"source": sources}, FilterScope.EVENT) for sources in (["p", "q"], ["p", "r"]))
    try:
        assert not find_example([old], [new]).impossible
    finally:
        forget_answers()


@pytest.mark.parametrize(("kind", "queries"), [("sound", 8), ("other prefixes", 0), ("attributes", 0)])
def test_a_subscription_is_not_compared_with_every_rule(kind, queries, monkeypatch):
    pairs, example_for = set(), dead_filters.example_for
    monkeypatch.setattr(dead_filters, "example_for", lambda links: pairs.add((*links,)) or example_for(links))
    write(fan(kind, 8).files("terraform"))
    assert len(check().findings) == 8 - queries
    assert len({(rule.at.span, subscription.at.span) for rule, subscription in pairs}) == queries


def test_the_index_keeps_every_rule_that_can_feed_a_subscription():
    sources = ["ab", "abc", {"prefix": "a"}, {"prefix": "abc"}, {"suffix": "b"}, {"equals-ignore-case": "AB"}]
    deployment, dead = Deployment(), 0
    for number, (ruled, wanted) in enumerate(itertools.product(sources, repeat=2)):
        topic, queue = deployment.store("topic", f"t{number}"), deployment.store("queue", f"q{number}")
        deployment.rule(f"r{number}", None, {"source": [ruled]}, topic)
        deployment.subscribe(topic, queue, {"source": [wanted]}, "MessageBody")
        deployment.policy(topic, allow(EVENTS, "sns:Publish", topic))
        deployment.policy(queue, allow(SNS, "sqs:SendMessage", queue))
        dead += find_example(
            [parse_pattern({"source": [entry]}, FilterScope.EVENT) for entry in (ruled, wanted)]
        ).impossible
    write(deployment.files("terraform"))
    assert dead
    assert codes(check()) == ["MOM805 warning"] * dead

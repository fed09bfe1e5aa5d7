"""Test the search for example events, and compare z3 with the plain matcher on random patterns."""

from __future__ import annotations

import itertools
import random
import subprocess
import sys
from collections import Counter
from typing import Any

import pytest

from momlint.base.phrasing import reason_of
from momlint.readers.products.aws.filters import solving
from momlint.readers.products.aws.filters.fields import MessageShape
from momlint.readers.products.aws.filters.matching import matches
from momlint.readers.products.aws.filters.model import FilteredMessage, FilterScope, MessagePattern, Value
from momlint.readers.products.aws.filters.parsing import MalformedPattern, parse_pattern
from momlint.readers.products.aws.filters.solving import SERVICE_EVENT, ExampleSearch, find_example
from momlint.readers.products.aws.filters.values import classes_of, classify
from momlint.solvers.sessions import SolverLimits
from tests.support.budget import SCALE, seeds


def rule(value: object) -> MessagePattern:
    return parse_pattern(value, FilterScope.EVENT)


def detail(*tests: object) -> MessagePattern:
    return rule({"detail": {"a": list(tests)}})


def example(*query: Any, **shape: Any) -> Any:
    message = find_example(*query, **shape).message
    assert message is not None
    return message


def test_an_example_is_a_whole_event() -> None:
    orders = rule({"source": ["shop"], "resources": [{"prefix": "arn:"}], "detail": {"total": [{"numeric": [">", 9]}]}})
    body = example([orders, rule({"detail": {"order.state": ["paid"]}})]).body
    assert list(body) == ["version", "id", "detail-type", "source", "account", "time", "region", "resources", "detail"]
    assert (body["source"], body["resources"]) == ("shop", ["arn:example"])
    assert body["detail"] == {"total": 10, "order": {"state": "paid"}}


def test_a_narrower_range_loses_an_event_and_gains_none() -> None:
    old, new = detail({"numeric": [">=", 100]}), detail({"numeric": [">", 100]})
    assert example([old], [new]).body["detail"] == {"a": 100}
    assert find_example([new], [old]).impossible


@pytest.mark.parametrize(("high", "between"), [(2, 1.5), (9, 2)])
def test_an_open_range_has_an_example(high: int, between: float) -> None:
    assert example([detail({"numeric": [">", 1, "<", high]})]).body["detail"] == {"a": between}


def test_only_a_field_outside_the_envelope_can_be_an_array() -> None:
    assert sorted(example([detail("x"), detail("y")]).body["detail"]["a"]) == ["x", "y"]
    assert find_example([rule({"source": ["x"]}), rule({"source": ["y"]})]).impossible


def test_a_field_can_be_both_a_value_and_a_parent() -> None:
    assert example([rule({"detail": {"a.b": [2], "a": [1]}})]).body["detail"] == {"a.b": 2, "a": 1}


def test_the_shape_restricts_the_message() -> None:
    storage, misspelt = rule({"source": ["aws.s3"]}), rule({"detailType": ["x"]})
    assert find_example([storage], [SERVICE_EVENT]).impossible
    assert find_example([storage, rule({"source": ["aws.ec2"]})]).impossible
    assert find_example([detail({"exists": True}), detail({"exists": False})]).impossible
    assert [find_example([detail(1)], [detail(value)]).impossible for value in (1, True)] == [True, False]
    assert find_example([misspelt]).impossible
    assert example([misspelt], event=False).body == {"detailType": "x"}


def test_no_attribute_filter_passes_a_message_without_attributes() -> None:
    policy = parse_pattern({"store": [{"exists": False}]}, FilterScope.ATTRIBUTES)
    assert example([policy]).attributes == {"example": "example"}
    assert find_example([policy], attributes=False).impossible


def test_a_symbol_is_undecided_only_where_its_text_matters() -> None:
    anything, staged = rule({"source": ["${Source}"]}), rule({"source": ["shop.${Stage}"]})
    assert example([anything]).body["source"] == "${Source}"
    assert example([staged], [SERVICE_EVENT]).body["source"] == "shop.${Stage}"
    assert find_example([staged, SERVICE_EVENT]).impossible
    for query in ([anything], [SERVICE_EVENT]), ([anything, SERVICE_EVENT], []):
        assert reason_of(find_example(*query).why) == "filter-depends-on-unknown"


def test_an_unknown_part_has_one_result_in_both_versions() -> None:
    old, new = (rule({"source": sources, "detail": "${Detail}"}) for sources in (["a"], ["a", "b"]))
    assert find_example([old], [new]).impossible
    assert find_example([new], [old]) == (None, False, "the value of `${Detail}` is unknown")


def test_missing_classes_give_no_proof() -> None:
    answer = find_example([detail({"cidr": "10.0.0.0/8"})], [detail({"anything-but": {"suffix": ".77"}})])
    assert (answer.impossible, reason_of(answer.why)) == (False, "filter-too-many-values")


def test_the_solver_limit_gives_no_proof(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(solving, "_LIMITS", SolverLimits(rlimit=1))
    answer = ExampleSearch(detail("x"), (detail("y"),), MessageShape()).solve()
    assert (answer.message, answer.impossible, reason_of(answer.why)) == (None, False, "solver-resource-limit")


@pytest.mark.slow
def test_easy_queries_do_not_import_the_solver() -> None:
    code = (
        "import sys; from momlint.readers.products.aws.filters.solving import SERVICE_EVENT as service, find_example;"
        "from momlint.readers.products.aws.filters.parsing import FilterScope, parse_pattern;"
        "other = parse_pattern({'source': ['a']}, FilterScope.EVENT);"
        "print(bool(find_example([service]).message), find_example([service, other]).impossible,"
        "{'z3', 'jinja2'} & set(sys.modules))"
    )
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "True True set()\n"


def random_text(rng: random.Random, letters: str = "abA") -> str:
    return "".join(rng.choices(letters, k=rng.randrange(4)))


def random_number(rng: random.Random) -> float:
    return rng.choice([-1, 0, 0.5, 1, 2, 3])


def random_test(rng: random.Random, symbols: bool) -> object:
    text = random_text(rng) + rng.choice(["", "${x}"] if symbols else [""])
    operator = rng.choice(["prefix", "suffix", "equals-ignore-case", "wildcard"])
    on_text = {operator: random_text(rng, "ab*") + random_text(rng, "A*") if operator == "wildcard" else text}
    low, high = [rng.choice([">", ">="]), random_number(rng)], [rng.choice(["<", "<="]), random_number(rng)]
    return rng.choice(
        [
            *(text, on_text, on_text, random_number(rng), rng.choice([True, False, None])),
            {rng.choice(["prefix", "suffix"]): {"equals-ignore-case": text}},
            {"numeric": rng.choice([low, high, low + high, ["=", random_number(rng)]])},
            {"anything-but": rng.choice([text, [text, "a"], [random_number(rng), 1], on_text])},
            {"exists": rng.random() < 0.5},
            {"cidr": f"10.0.0.{rng.randrange(8)}/{rng.randrange(29, 32)}"},
        ]
    )


def random_pattern(rng: random.Random, scope: FilterScope, symbols: bool) -> Any:
    """Return a valid pattern as JSON."""

    def keys(depth: int) -> dict[str, object]:
        names = rng.sample(["a", "a.b", "source"], rng.choice([1, 1, 2]))
        names = [f"detail.{name}" if scope is FilterScope.EVENT and name != "source" else name for name in names]
        found: dict[str, object] = {
            name: [random_test(rng, symbols) for _ in range(rng.randint(1, 2))] for name in names
        }
        return {**found, "$or": [keys(depth - 1), keys(depth - 1)]} if depth and rng.random() < 0.2 else found

    while True:
        try:
            parse_pattern(value := keys(2), scope)
        except MalformedPattern:
            continue
        return value


def random_message(rng: random.Random, event: bool) -> FilteredMessage:
    def value() -> object:
        others = [random_number(rng) + rng.choice([0, 0.25]), f"10.0.0.{rng.randrange(9)}", True, False, None]
        return rng.choice([random_text(rng), random_text(rng, "aAbBc") + random_text(rng), rng.choice(others)])

    def fields() -> dict[str, object]:
        names = rng.sample(["a", "a.b", "source", "c"], rng.randrange(5))
        return {name: [value() for _ in range(rng.choice([1, 1, 2]))] for name in names}

    return FilteredMessage({"source": str(value()), "detail": fields()} if event else fields(), fields())


def filled(value: Any, text: str) -> Any:
    """Replace the symbol in a JSON value."""
    if isinstance(value, dict):
        return {key: filled(member, text) for key, member in value.items()}
    if isinstance(value, list):
        return [filled(item, text) for item in value]
    return value.replace("${x}", text) if isinstance(value, str) else value


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("event", [False, True])
@pytest.mark.parametrize("symbols", [False, True])
@pytest.mark.sample(2)
def test_z3_agrees_with_the_matcher(seed: int, event: bool, symbols: bool) -> None:
    """Each example matches, and no random message refutes a proof, whatever text replaces the symbol."""
    rng = random.Random(seed)
    scopes = [FilterScope.EVENT] * 3 + [FilterScope.ATTRIBUTES] if event else [FilterScope.BODY, FilterScope.ATTRIBUTES]
    outcomes: Counter[str] = Counter()
    for _ in range(100):
        wanted = [True] * rng.randint(1, 2) + [False] * rng.randint(0, 3)
        chosen = [rng.choice(scopes)] * len(wanted) if rng.random() < 0.7 else rng.choices(scopes, k=len(wanted))
        sources = [(random_pattern(rng, scope, symbols), scope) for scope in chosen]
        patterns = [parse_pattern(*source) for source in sources]
        text = random_text(rng) + "a"
        known = [parse_pattern(filled(value, text), scope) for value, scope in sources]
        split = wanted.count(True)
        search = ExampleSearch(MessagePattern.all_of(patterns[:split]), tuple(patterns[split:]), MessageShape(event))
        solved, guessed = search.solve(), search.guess()
        assert guessed is None or (guessed.impossible, guessed.why) == (solved.impossible, solved.why), sources
        for answer in solved, guessed:
            if answer and answer.message:
                message = FilteredMessage(*(filled(part, text) for part in answer.message))
                assert [matches(pattern, message) for pattern in known] == wanted, sources
        if solved.impossible:
            for message in (random_message(rng, event) for _ in range(300)):
                assert [matches(pattern, message) for pattern in known] != wanted, (sources, message)
        if solved.message:
            outcomes["example"] += 1
        else:
            outcomes["proof" if solved.impossible else "undecided"] += 1
        # A message with any verdicts of the matcher shows that z3 must find an example for those verdicts.
        message = random_message(rng, event)
        passed, failed = ([p for p in known if matches(p, message) is verdict] for verdict in (True, False))
        answer = ExampleSearch(MessagePattern.all_of(passed), tuple(failed), MessageShape(event)).solve()
        assert answer.message or reason_of(answer.why) == "filter-too-many-values", (sources, message)
    assert outcomes["example"] > 40, outcomes
    assert outcomes["proof"] > 0, outcomes


@pytest.mark.slow
def test_every_short_value_has_a_class() -> None:
    """A proof is sound only if no class is missing."""
    rng = random.Random(1)
    values: list[Value] = ["".join(chars) for size in range(5) for chars in itertools.product("aAbc", repeat=size)]
    values += [*(number / 4 for number in range(-8, 17)), *(f"10.0.0.{host}" for host in range(17)), True, False, None]
    complete = 0
    for _ in range(150 * SCALE):
        patterns = [
            parse_pattern(random_pattern(rng, FilterScope.BODY, symbols=False), FilterScope.BODY) for _ in range(2)
        ]
        tests = tuple(test for condition in MessagePattern.all_of(patterns).conditions for test in condition.tests)[:8]
        found = classes_of(tests, "example", only_strings=False)
        if found.complete:
            complete += 1
            verdicts = [value_class.verdicts for value_class in found.classes]
            assert [value for value in values if classify(value, tests).verdicts not in verdicts] == [], tests
    assert complete > 50

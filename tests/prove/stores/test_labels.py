"""The labels of a cluster's brokers: ``never`` selects each broker by them, and a slip in one withholds the proof."""

import pytest

from momlint.rules.labels import is_placeholder, spellings_of_one_label
from tests.prove.stores.designs import SAFE, check, design, faults, outcome
from tests.support.verdicts import items_under, verdict_text


def members(key: str, *labels: str, name: str = "main", more: str = "") -> list[str]:
    return [f'{name}-{n}: {{cluster: {name}, {key}: "{label}", {more}}}' for n, label in enumerate(labels, 1)]


STRETCHED = members("site", "paris", "lyon", "virginia")
IN_FRANCE = members("site", "paris", "lyon", "lille")
WITH_VOTER = [
    *members("site", "paris", "lyon", "lille", more="roles: [broker, controller]"),
    "voter: {cluster: main, site: virginia, roles: [controller]}",
]
OUTSIDE_FRANCE = '{name: "*", except: [{site: paris}, {site: lyon}, {site: lille}]}'


def forbidding(*brokers: str, never: str = "{site: virginia}", **keys: str) -> str:
    return design(*brokers, keys=f"{SAFE}, never: [{never}]", failures="", **keys)


NEVER = {
    "own cluster": (forbidding(*STRETCHED), "MOM819"),
    "own cluster, by an exception": (forbidding(*STRETCHED, never=OUTSIDE_FRANCE), "MOM819"),
    "own cluster, by a tag": (
        forbidding(*IN_FRANCE, "cloud: {cluster: main, site: x, tags: [rented]}", never="{tag: rented}"),
        "MOM819",
    ),
    "a pure controller": (forbidding(*WITH_VOTER), "proved"),
    "no broker there": (forbidding(*IN_FRANCE, "far: {site: virginia}"), "proved"),
    "wholly inside": (forbidding(*members("site", "virginia", "virginia", "virginia")), "MOM205"),
    "a mirror, by an exception": (
        forbidding(
            *IN_FRANCE,
            *members("site", "paris", "virginia", name="lake"),
            never=OUTSIDE_FRANCE,
            links="{from: main, to: lake}",
        ),
        "MOM819",
    ),
    "a mirror's pure controller": (
        forbidding(*WITH_VOTER, "shop:", links="{from: shop, to: main, kind: identity}", ends="shop main"),
        "proved",
    ),
    "another entry's publisher": (
        forbidding(
            *STRETCHED,
            "shop:",
            ends="shop shop",
            links="{from: main, to: shop, kind: identity}",
            topics='"o*": {publishers: [main], subscribers: [shop]}',
        ),
        "MOM819",
    ),
}


@pytest.mark.parametrize("name", NEVER)
def test_never_concerns_each_broker_that_holds_messages(name: str) -> None:
    text, expected = NEVER[name]
    assert expected in outcome(text).split()


@pytest.mark.parametrize(
    "labels",
    [
        ("eu-a", "EU-A"),
        ("eu a", "eu-a"),
        ("eu-a", "eu-a "),
        ("eu-a", "eu\u200b-a"),
        ("az1", "az01"),
        ("1", "1.0"),
        ("eu-west-1", "euwest1"),
        ("rack_1", "rack-1"),
    ],
)
def test_two_spellings_are_one_label(labels: tuple[str, str]) -> None:
    assert [*spellings_of_one_label(labels)] == [[*labels]]


@pytest.mark.parametrize(
    "labels", [("zone-a", "zone-b"), ("1-11", "11-1"), ("1", "10", "1.1", "1.10"), ("ab-c", "a-bc")]
)
def test_different_labels_stay_apart(labels: tuple[str, ...]) -> None:
    assert not [*spellings_of_one_label(labels)]


def test_a_placeholder_is_no_label() -> None:
    assert [*filter(is_placeholder, ["TBD", "n/a", "-", "na", "a", "0", "?"])] == ["TBD", "n/a", "-", "?"]


SITES = "tolerate: {sites: 1}"
COUNTED = {
    "zone": (design(*members("zone", "a", "A", "b")), "MOM113"),
    "placeholder": (design(*members("zone", "a", "b", "TBD")), "MOM113"),
    "site": (design(*members("site", "ams", "AMS", "fra"), failures=SITES), "MOM113"),
    "rack": (design(*members("rack", "r1", "r01", "r2"), failures="tolerate: {brokers: 1}"), "MOM113"),
    "cluster": (design(*members("zone", "a", "b", "c"), "main-4: {cluster: Main, zone: d}"), "MOM113"),
    "plain brokers": (
        design("main: {zone: a}", "hub: {zone: A}", product=None, links="[main, hub]", ends="main hub", keys=""),
        "MOM113",
    ),
    "a scenario for each site": (
        design(*members("site", "ams", "AMS", "fra"), failures='colours: {normal: [], "no-{s}": [{site: "{s}"}]}'),
        "MOM113",
    ),
    "an uncounted zone": (design(*members("zone", "a", "A", "b"), failures="tolerate: {brokers: 1}"), "proved"),
    "racks of two clusters": (
        design(
            *members("rack", "a", "b", "c"),
            *members("rack", "A", "B", "C", name="lake"),
            links="{from: main, to: lake}",
            failures="tolerate: {brokers: 1}",
        ),
        "proved",
    ),
    "both sites are named": (
        design(
            *members("site", "ams", "AMS", "fra"),
            failures=SITES + ", colours: {normal: [], one: [{site: ams}], other: [{site: AMS}]}",
        ),
        "proved",
    ),
}


@pytest.mark.parametrize("name", COUNTED)
def test_only_a_counted_label_must_be_typed_one_way(name: str) -> None:
    text, expected = COUNTED[name]
    assert expected in outcome(text).split()


def test_the_finding_is_at_the_rarer_spelling() -> None:
    report = check(design(*members("zone", "EU-A", "eu-a", "eu-a", "eu-b", "eu-c"), keys="replicas: 5"))
    (finding,) = faults(report)
    assert (finding.span.start.line, finding.help[:12]) == (3, "write `eu-a`")
    assert report.verdict.status.value == "failed"


def test_a_suppression_accepts_a_spelling_and_the_verdict_names_it() -> None:
    *others, last = members("zone", "a", "b", "A")
    report = check(design(*others, f"{last}  # momlint: ignore[MOM113]"))
    assert report.verdict.status.value == "proved"
    assert "the zone `A`" in " ".join(items_under("Assumed", verdict_text(report)))


def test_an_ignore_entry_may_quote_the_wording_of_an_earlier_release() -> None:
    text = design(*members("zone", "a", "b", "c"), keys="", more='ignore: [{code: MOM504, about: "may keep no copy"}]')
    assert not faults(check(text))
    assert faults(check(text.replace("no copy", "one copy")))

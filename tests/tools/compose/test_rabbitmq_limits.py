"""Tests that the files of a RabbitMQ design stay within the limits of each node's release."""

import random
import re
import string
from pathlib import Path

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.plan.rabbitmq.name_patterns import any_of
from momlint.readers.products.rabbitmq.syntax.patterns import safe_pattern
from tests.support.budget import SCALE
from tests.tools.compose.designs import render
from tests.tools.compose.rabbitmq_files import confirmed, definitions, design, link

ACTIONS = ("configure", "write", "read")
STEMS = ("a", "a1", "a2", "ab", "a.b", "a-to-b", "b", "b|", "é", "7")
FORMS = (
    "{0}",
    "{0}.eu",
    "{0}-to-hub",
    "{0}-to-hub-gate",
    "federation: {0} -> hub",
    "federation: {0}-to-hub -> hub:{1}",
    "federation: {0}-to-hub -> hub:{1} A",
)
#: Also the names whose two exchanges differ.
ALL_NAMES = {form.format(stem, other) for form in FORMS for stem in STEMS for other in STEMS}


def unrelated_topics(count, form="{:.23}.#"):
    """Return topics of 25 characters, whose exchanges share no word."""
    choose = random.Random(1)
    words = ["".join(choose.choices(string.ascii_lowercase, k=25)) for _ in range(count)]
    return [form.format(word, word[::-1], word[5:]) for word in words]


def with_topics(topics, links, subscribers=("depot",), brokers=None):
    names = {"shop", *subscribers, *(each["to"] for each in links)}
    document = {
        "momlint": 1,
        "routing": {"product": "rabbitmq"},
        "brokers": {name: (brokers or {}).get(name, {}) for name in sorted(names)},
        "links": links,
        "topics": {topic: {"publishers": ["shop"], "subscribers": [*subscribers]} for topic in topics},
    }
    return yaml.safe_dump(document)


def one_link(kind, source="shop", target="depot", **keys):
    return {"from": source, "to": target, "kind": kind, **keys}


def permissions(broker):
    return {entry["user"]: entry for entry in definitions(broker)["permissions"]}


def permitted(entry, name):
    return "".join(action[0] for action in ACTIONS if re.search(entry[action], name))


def longest_permission():
    brokers = (file.parent.name for file in Path("deploy").glob("*/definitions.json"))
    entries = (entry for broker in brokers for entry in permissions(broker).values())
    return max(len(entry[action].encode()) for entry in entries for action in ACTIONS)


def refusal(run, text):
    result = render(run, text)
    assert result.code == 1
    assert not Path("deploy").exists()
    return " ".join((result.out + result.err).split())


@settings(max_examples=100 * SCALE, deadline=None)
@given(
    st.lists(
        st.tuples(st.sets(st.sampled_from(STEMS), min_size=1), st.sets(st.sampled_from(FORMS), min_size=1)), min_size=1
    )
)
def test_an_expression_matches_exactly_its_names(families):
    names = {form.format(stem, stem) for stems, forms in families for stem in stems for form in forms}
    pattern = safe_pattern(f"^({any_of(names)})$")
    candidates = ALL_NAMES | {name[:-1] for name in names} | {f"{name}x" for name in names}
    assert {*filter(pattern.search, candidates)} == names


def test_a_link_gets_no_name_of_another_exchange_or_target():
    confirmed(with_topics(["lab.#", "rota.#"], [one_link("federation")]))
    entry = permissions("shop")["link-shop-to-depot"]
    expected = {
        "lab-to-depot": "r",
        "federation: lab-to-depot -> depot:lab": "cwr",
        "federation: rota-to-depot -> depot:rota B": "cwr",
        **dict.fromkeys(("lab", "pay-to-depot", "lab-to-hub", "lab-to-depot -> depot:lab"), ""),
        **dict.fromkeys(("federation: lab-to-depot", "federation: lab-to-depot -> depot:rota"), ""),
    }
    assert {name: permitted(entry, name) for name in expected} == expected


HUNDRED = {
    "federation": with_topics(unrelated_topics(100), [one_link("federation")]),
    "shovel": with_topics(unrelated_topics(100, "{}"), [one_link("shovel")]),
    "relay-that-subscribes": with_topics(
        unrelated_topics(100, "{:.13}.{:.5}.{:.5}"),
        [one_link("federation", target="hub"), one_link("federation", source="hub", max_hops=2)],
        subscribers=("hub", "depot"),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HUNDRED)
@pytest.mark.sample(1)
def test_a_hundred_unrelated_topics_fit_the_default_image(name):
    confirmed(HUNDRED[name])
    assert longest_permission() <= 4096


@pytest.mark.slow
def test_applications_lose_an_ending_only_if_the_list_does_not_fit(run):
    topics = unrelated_topics(25, "{:.13}.{:.5}.{:.5}")
    exchange = topics[0].partition(".")[0]
    names = ("mine", "mine-to-depot", exchange, topics[0], f"{exchange}-to-depot")
    for version, most, of_ending in (("4.3.6", 1024, ""), ("4.3.9", 4096, "cwr")):
        text = with_topics(topics, [one_link("federation")], ("shop", "depot"), {"shop": {"version": version}})
        result = render(run, text)
        assert result.code == 0
        assert ("a name that ends like those of links: `-to-depot`" in result.out) == (not of_ending)
        assert [permitted(permissions("shop")["app-shop"], name) for name in names] == ["cwr", of_ending, "wr", "r", ""]
        assert longest_permission() <= most


@pytest.mark.parametrize("version", ["4.2.8", "4.2", "4.3.7", "4.4.0"])
def test_a_version_with_a_lower_limit_is_refused(run, version):
    said = refusal(
        run, with_topics(unrelated_topics(45), [one_link("shovel")], brokers={"depot": {"version": version}})
    )
    assert "allows 1,024" in said
    assert "remove `version`" in said


@pytest.mark.slow
def test_a_design_beyond_the_default_image_is_refused(run):
    assert "allows 4,096" in refusal(run, with_topics(unrelated_topics(180), [one_link("shovel")]))


@pytest.mark.parametrize(
    ("kind", "versions", "is_refused"),
    [
        ("shovel", {}, True),
        ("shovel", {"depot": "4.3.4"}, False),
        # The downstream passes the key of its subscribers to the upstream.
        ("federation", {"depot": "4.3.4"}, True),
        ("federation", {"depot": "4.3.4", "shop": "4.3.4"}, False),
    ],
)
def test_a_binding_key_with_three_hashes_needs_an_old_release(run, kind, versions, is_refused):
    brokers = {name: {"version": version} for name, version in versions.items()}
    text = with_topics(["sales.#.eu.#.paid.#"], [one_link(kind)], brokers=brokers)
    if is_refused:
        assert "the binding key `#.eu.#.paid.#`" in refusal(run, text)
    else:
        confirmed(text)


CLUSTER = '"hub-{n}": {for_each: {n: 1..3}, cluster: hub}'
TO_QUEUE = design(
    link("shovel", 'topics: [{filter: "sales.#", to: amq.default.sales}]'),
    '"sales.#": {publishers: [shop], subscribers: [hub], arrives_as: amq.default.sales}',
    CLUSTER,
)
FROM_CLUSTER = design(
    "{from: hub, to: shop, kind: federation}", '"sales.#": {publishers: [hub], subscribers: [shop]}', CLUSTER
)


@pytest.mark.parametrize(
    ("text", "key", "too_old", "first"),
    [(TO_QUEUE, "dest-predeclared", "3.13.7", "4.0.0"), (FROM_CLUSTER, "queue-type", "3.13.0", "3.13.1")],
    ids=["shovel", "federation"],
)
def test_no_node_gets_a_key_that_its_release_lacks(run, text, key, too_old, first):
    said = refusal(run, text.replace("shop: {}", f"shop: {{version: {too_old}}}"))
    assert f"needs the key `{key}`, which RabbitMQ has from {first}" in said
    confirmed(text.replace("shop: {}", f"shop: {{version: {first}}}"))
    assert key in definitions("shop")["parameters"][0]["value"]


def test_too_many_hops_are_refused(run):
    assert "32,767 hops" in refusal(run, design(link("federation", "max_hops: 40000")))

"""Tests the facts of Qpid, Zenoh and Mosquitto in designs."""

from __future__ import annotations

import json

import pytest

from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")


def checked(product, topics, brokers="[a, b, c]", links="[[a, b], [b, c]]", more=""):
    text = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: {brokers}\nlinks: {links}\ntopics: {{{topics}}}\n"
    write({"topology.yaml": text + more})
    return check("topology.yaml", ignore=["MOM501"])


@pytest.mark.parametrize(
    ("product", "topics", "assumed"),
    [
        ("qpid", "t: {publishers: [a, b], subscribers: [c]}", []),
        ("qpid", "t: {publishers: [a], subscribers: [b, c]}", ["multicast"]),
        ("qpid", "t: {publishers: [a], subscribers: [b]}, u: {topic: t, subscribers: [c]}", ["multicast"]),
        ("qpid", "t.u: {publishers: [a]}, 't.*': {subscribers: [c]}", ["each-address"]),
        ("qpid", "t.u: {subscribers: [c]}, 't.#': {publishers: [a]}", []),
        ("zenoh", "'t/**': {publishers: [a], subscribers: [b, c]}", ["no-peers"]),
    ],
)
def test_a_design_names_what_it_assumes(product, topics, assumed):
    report = checked(product, topics)
    assert verdict(report).startswith("Proved")
    assert [*dict(report.verdict.assumptions)] == assumed


@pytest.mark.parametrize(
    ("product", "last", "transit", "expected"),
    [
        ("qpid", 127, "true", []),
        ("qpid", 128, "true", ["MOM206 error"]),
        ("qpid", 128, "false", []),
        ("zenoh", 128, "true", []),
    ],
)
def test_the_limit_of_interior_routers(product, last, transit, expected):
    brokers = f"{{a: , 'b{{n}}': {{for_each: {{n: 1..{last}}}, transit: {transit}}}}}"
    assert codes(checked(product, "t: {publishers: [b1], subscribers: [a]}", brokers, "[[a, 'b*']]")) == expected


def test_each_network_has_its_own_limit():
    brokers = "{a: , c: , 'a{n}': {for_each: {n: 1..70}}, 'c{n}': {for_each: {n: 1..70}}}"
    report = checked("qpid", "t: {publishers: [a1], subscribers: [a]}", brokers, "[[a, 'a*'], [c, 'c*']]")
    assert "MOM206 error" not in codes(report)


@pytest.mark.parametrize(
    ("key", "matches"),
    [
        *((key, True) for key in ("r/**", "**/pose", "r/**/pose/**", "r/*/pose", "r/a$*/p$*e", "r/+/*", "*/#")),
        *((key, False) for key in ("r/*", "**/arm", "r/b$*/pose", "r/*/*/*/**")),
    ],
)
def test_zenoh_wildcards(key, matches):
    topics = (
        f"r/arm/pose: {{publishers: [a], subscribers: [b]}}, wide: {{topic: '{key}', subscribers: [c], max_hops: 1}}"
    )
    assert [finding.code for finding in checked("zenoh", topics).findings] == ["MOM602" if matches else "MOM202"]
    _, text = run("trace", "topology.yaml", "--from", "a", "--topic", "r/arm/pose", "--format", "json")
    assert len(json.loads(text)["deliveries"]) == 1 + matches


def test_zenoh_refuses_a_star_inside_a_level():
    (finding,) = checked("zenoh", "r/arm: {publishers: [a], subscribers: [b]}, 'r/a*': {subscribers: [c]}").findings
    assert (finding.code, "`$*`" in finding.help) == ("MOM102", True)


def faults(report):
    return codes(report), verdict(report).split(":")[0].split()[0]


@pytest.mark.parametrize("version", ["", "2.0", "2.1"])
@pytest.mark.parametrize(
    "filters", [["f/#", "+/rye"], ["f/#", "f/rye"], ["f/rye", "f/#"], ["f/#", "b/#"], ["f/#", "+/rye", "f/+"]]
)
def test_a_mosquitto_design_gets_the_result_of_its_files(version, filters):
    stated = f"version: '{version}'" if version else ""
    topics = "f/rye: {publishers: [a], subscribers: [b]}, f/oat: {publishers: [a], subscribers: [b]}, "
    topics += "b/x: {publishers: [a], subscribers: [b]}" if "b/#" in filters else ""
    design = checked("mosquitto", topics, f"{{a: {{{stated}}}, b: }}", f"[{{from: a, to: b, topics: {filters}}}]")
    listener = "listener 1883\nallow_anonymous true\n"
    lines = "".join(f"topic {text} out\n" for text in filters)
    write({"a.conf": f"{listener}connection b\naddress b:1883\n{lines}", "b.conf": listener})
    brokers = f"{{a: {{config: a.conf, {stated}}}, b: {{config: b.conf}}}}"
    write({"files.yaml": f"momlint: 1\nbrokers: {brokers}\ntopics: {{{topics}}}\n"})
    assert faults(design) == faults(check("files.yaml", ignore=["MOM501"]))


OVERLAP = "[{id: up, between: [a, b], topics: ['f/#', '+/rye']}]"


@pytest.mark.parametrize(("publisher", "subscriber", "expected"), [("a", "b", ["MOM804"]), ("b", "a", [])])
def test_the_version_of_the_sender_decides(publisher, subscriber, expected):
    ends = f"{{publishers: [{publisher}], subscribers: [{subscriber}]}}"
    report = checked(
        "mosquitto", f"f/rye: {ends}, b/rye: {ends}", "{a: {version: '2.1'}, b: {version: '2.0'}}", OVERLAP
    )
    assert [finding.code for finding in report.findings] == expected


def test_the_copies_of_a_link_fail_together():
    brokers, more = "{a: {version: '2.1'}, b: {version: '2.1'}}", "failures: {tolerate: single-link}"
    report = checked("mosquitto", "f/rye: {publishers: [a], subscribers: [b]}", brokers, OVERLAP, more)
    assert "MOM502" in {finding.code for finding in report.findings}


def test_a_denied_topic_gets_no_copy():
    links = "[{from: a, to: b, topics: [{filter: f/rye, deny: true}, 'f/#', '+/rye']}]"
    topics = "f/rye: {publishers: [a], never: [b]}, f/oat: {publishers: [a], subscribers: [b]}, "
    topics += "b/rye: {publishers: [a], subscribers: [b]}"
    report = checked("mosquitto", topics, "{a: {version: '2.1'}, b: }", links)
    assert (codes(report), verdict(report)[:6]) == ([], "Proved")


def test_an_invalid_version_is_one_warning():
    report = checked("mosquitto", "t: {publishers: [a], subscribers: [b]}", "{a: {version: new}, b: }", "[[a, b]]")
    assert codes(report) == ["MOM102 warning"]


def test_the_advice_about_copies_keeps_the_link():
    links = "[{from: a, to: b, topics: ['f/#', '+/rye']}]"
    (finding,) = checked(
        "mosquitto", "f/rye: {publishers: [a], subscribers: [b]}", "{a: {version: 2.1}, b: }", links
    ).findings
    assert finding.help.startswith("remove the filter")


@pytest.mark.parametrize(
    ("key", "is_refused"),
    [
        *((key, True) for key in ("/r/pose", "r/pose/", "r//pose", "r/pose?", "r/p#1", "$r/pose", "r/p*", "/r/**")),
        *((key, False) for key in ("r/pose", "r/p$*", "r/#", "@r/a b")),
    ],
)
def test_zenoh_refuses_some_keys(key, is_refused):
    """The rules are those of ``keyexpr::try_from`` in Zenoh's source."""
    report = checked("zenoh", f"'{key}': {{publishers: [a], subscribers: [b]}}")
    assert ("MOM102 error" in codes(report)) == is_refused


@pytest.mark.every_case
@pytest.mark.parametrize(("version", "is_assumed"), [("", True), ("version: '2.0'", False)])
@pytest.mark.parametrize("filters", ['["f/#", f/rye]', '[{filter: f/rye, add: x/}, "f/#"]'])
def test_a_filter_inside_another_assumes_a_version_with_one_copy(filters, version, is_assumed):
    topics = "f/oats: {publishers: [a], subscribers: [b]}"
    report = checked("mosquitto", topics, f"{{a: {{{version}}}, b: }}", f"[{{from: a, to: b, topics: {filters}}}]")
    assert ("one-copy-per-link" in dict(report.verdict.assumptions)) == is_assumed

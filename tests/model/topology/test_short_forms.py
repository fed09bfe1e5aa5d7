"""Tests that the short forms mean the same as the long form, and that their mistakes are located."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes, merge
from tests.model.topology.forms import FORMS, as_yaml, long_form
from tests.model.topology.marks import expect, load_one
from tests.support.budget import seeds
from tests.support.repositories import check, mosquitto, run, verdict, write


@pytest.fixture(autouse=True)
def _scratch_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def outcome(text: str) -> tuple[object, ...]:
    """Return the findings without their locations, the counts, and the state of the verdict."""
    report = merge([lint_bytes(text.encode(), "topology.yaml", Options(engine="graph"))], Options())
    assert not [finding.message for finding in report.findings if finding.code == "MOM102"], text
    findings = sorted(
        repr((finding.code, finding.severity, str(finding.message), finding.witness, finding.affected))
        for finding in report.findings
    )
    return findings, report.summary, verdict(report).partition(":")[0]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("is_block", [False, True])
def test_every_form_gives_the_same_findings(seed: int, is_block: bool) -> None:
    data = long_form(random.Random(seed))
    expected = outcome(as_yaml(data))
    for form in FORMS:
        text = as_yaml(form(data), block=is_block)
        assert outcome(text) == expected, text


PAIR = "brokers: [a, b]\nlinks: [[a, b]]\n"


@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        ("brokers: [⟪a⟫, b, ⟦a⟧]", "MOM103", "declared twice"),
        ("brokers: ⟦[a, {b: {site: x}}]⟧", "MOM102", "write `brokers: {a: {}, b: {site: x}}`"),
        ("brokers: [a, b]\nlinks: [[a, ⟦c⟧]]", "MOM104", "`c` is not declared"),
        ("brokers: [a, b]\nlinks: [⟦[a, a]⟧]", "MOM106", "itself"),
        ("brokers: [a, b]\nlinks: [⟪[a, b]⟫, ⟦[b, a]⟧]", "MOM105", "`b`"),
        ("brokers: [a, b]\nlinks: [⟦[a, b, 5]⟧]", "MOM102", "a list of 3 items"),
        ("brokers: [a, b]\nlinks: [⟦[a b]⟧]", "MOM102", "write `{between: [a, b]}`"),
        ("brokers: [a, b]\nlinks: [⟦[a, b, cost: 2]⟧]", "MOM102", "write `{between: [a, b], cost: 2}`"),
        (PAIR + "colours: {red: [⟦a--c⟧]}", "MOM108", "a--c"),
        (PAIR + "colours: {red: ⟦a--b⟧}", "MOM102", "write `red: [a--b]`"),
        (PAIR + "colours: {red: [⟦[a, b]⟧]}", "MOM102", "write `a--b`"),
        (PAIR + "colours: {red: [⟦a-b⟧]}", "MOM104", "write `a--b`"),
        (PAIR + "⟦colour⟧: {red: [a--b]}", "MOM102", "did you mean `colours`"),
        (PAIR + "⟦colours⟧: {red: [a]}\nfailures: {⟪colours⟫: {red: [b]}}", "MOM102", "second section"),
        (PAIR + "⟪colours⟫: {red: [a]}\n⟦scenarios⟧: {blue: [b]}", "MOM102", "second section"),
        (PAIR + "colours: {red: [a]}\nfailures: ⟦single-link⟧", "MOM102", "`failures` takes"),
        ("brokers: {a: ⟦[b]⟧, b: }", "MOM102", "write `a: {neighbours: [b]}`"),
        ("brokers: {a: {⟦neighbors⟧: [b]}, b: }\ncolours: {red: [a--b]}", "MOM102", "did you mean `neighbours`"),
        ("brokers: {a: {neighbours: ⟦b⟧}, b: {neighbours: [a]}}", "MOM102", "write `neighbours: [b]`"),
        ("brokers: {a: {neighbours: [⟦bb⟧]}, b: {neighbours: [a]}}", "MOM104", "`bb` is not declared"),
        ("brokers: {a: {neighbours: [⟦a⟧]}}", "MOM106", "itself"),
        ("brokers: {a: {neighbours: [⟪b⟫, ⟦b⟧]}, b: }", "MOM105", "`b`"),
        ("brokers: {a: {neighbours: [⟦b⟧]}, b: {⟪neighbours: []⟫}}", "MOM102", "of `b` do not list `a`"),
        ("brokers: {a: {⟪neighbours: []⟫}, b: }\nlinks: [⟦[a, b]⟧]", "MOM102", "of `a` do not list `b`"),
        ("brokers: {a: {neighbours: [⟪b⟫]}, b: {neighbours: [a]}}\nlinks: [⟦{from: a, to: b}⟧]", "MOM102", "one-way"),
        ("brokers: {a: {publishes: [⟦t⟧]}, b: }\ntopics: {t: {⟪publishers: [b]⟫}}", "MOM102", "is not among"),
        ("brokers: {a: {⟪subscribes: []⟫}}\ntopics: {t: {subscribers: [⟦'*'⟧]}}", "MOM102", "does not list the topic"),
    ],
)
def test_a_mistake_gives_one_located_finding(text: str, code: str, words: str) -> None:
    (problem,) = expect(f"momlint: 1\n{text}\n", code)
    assert words in f"{problem.message} {problem.help}"


def test_an_invalid_link_does_not_shift_the_neighbours() -> None:
    expect("momlint: 1\nbrokers: {a: {neighbours: [b, ⟦x⟧]}, b: }\nlinks: [[a, b], ⟦[a]⟧]\n", "MOM104", "MOM102")


def test_each_broker_may_have_its_own_file() -> None:
    files = {
        "a.yaml": "brokers: {a: {neighbours: [b], publishes: [t]}}",
        "b.yaml": "brokers: {b: {neighbours: [a], subscribes: [t]}}\ncolours: {red: [a--b]}",
    }
    loaded = load_one("momlint: 1\ninclude: [a.yaml, b.yaml]\ntopics: {t: {max_hops: 1}}", files)
    assert loaded.problems == []
    (link,), (topic,), (colour,) = loaded.topology.links, loaded.topology.topics, loaded.topology.colours
    assert (topic.publishers, topic.subscribers, topic.max_hops, colour.failed_links) == ((0,), (1,), 1, (0,))
    located = map(loaded.locate, (link.place, topic.subscriber_place(1), colour.place))
    starts = [(file, *span.start) for file, span, _ in located]
    assert starts == [("a.yaml", 1, 28), ("b.yaml", 1, 45), ("b.yaml", 2, 11)]


@pytest.mark.slow
def test_the_hook_finds_the_topology_of_an_included_file() -> None:
    main = "momlint: 1\ninclude: [b.yaml]\nbrokers: {a: {neighbours: [b]}}\n"
    write({"net/main.yaml": main, "net/b.yaml": "brokers: {b: {neighbours: []}}\n"})
    code, output = run("check", "--force-exclude", "--changed", "--format", "concise", "net/b.yaml")
    assert (code, output.count("MOM102 error")) == (1, 1)


@pytest.mark.slow
@pytest.mark.parametrize(("topic", "state"), [("t/x", "Proved"), ("u/x", "Failed")])
def test_brokers_of_a_deployment_may_list_their_topics(topic: str, state: str) -> None:
    text = f"momlint: 1\ndeployment: .\nbrokers:\n  a: {{publishes: [{topic}]}}\n  b: {{subscribes: [{topic}]}}\n"
    write({"a.conf": mosquitto("b:1883"), "b.conf": mosquitto(), "topology.yaml": text})
    assert verdict(check()).startswith(f"{state}: 1 ")
    run("fix", ".")
    assert Path("topology.yaml").read_text() == text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "errors"),
    [
        ("", []),
        # Only the failure of a--b, which has no colour, exceeds the budget.
        ("topics: {t: {publishers: [a], subscribers: [b], max_hops: 1}}", ["MOM602"]),
        ("routing: {after_failure: keep}", ["MOM401", "MOM402", "MOM502"]),
    ],
)
def test_tolerated_failures_need_no_colour_where_routes_heal(more: str, errors: list[str]) -> None:
    text = "momlint: 1\nbrokers: [a, b, c]\nlinks: [[a, b], [b, c], [c, a]]\ncolours: {red: [b--c, c--a]}\n"
    write({"topology.yaml": f"{text}failures: {{tolerate: single-link}}\n{more}\n"})
    report = check(ignore=["MOM506"])
    assert sorted({finding.code for finding in report.findings if finding.severity == "error"}) == errors
    assert verdict(report).startswith("Failed" if errors else "Proved")


@pytest.mark.slow
def test_a_specification_is_proved_for_the_tolerated_failures_too() -> None:
    text = "momlint: 1\nbrokers: [a, b, c]\nlinks: [[a, b], [b, c], [c, a]]\ncolours: {green: []}\n"
    write({"topology.yaml": text + "specs: [{ctl: AF loc = dest}]\nfailures: {tolerate: single-broker}\n"})
    report = check()
    assert "1 specification holds." in verdict(report)
    assert report.verdict.limits == ()

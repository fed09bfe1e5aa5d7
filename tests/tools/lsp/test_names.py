"""Test that name occurrences match the resolver's look-ups and that renaming preserves findings."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from momlint.checking import Options, report_on
from momlint.findings import Place, Span
from momlint.model.opened import Opened
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.sections.selector_text import has_selector_syntax
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.discovery.discover import kind_on_disk
from momlint.tools.fixing.renaming import RenameRefused, uses
from tests.support.paths import CHECKOUT
from tests.tools.lsp.renaming import opened_of, renamed

TOPOLOGIES = sorted(
    str(path)
    for folder in (CHECKOUT / "examples", CHECKOUT / "tests" / "rules")
    for path in folder.rglob("*.yaml")
    if path.stat().st_size < 20_000 and kind_on_disk(str(path)) not in FORMATS
)
#: A topology with every kind of broker reference.
ALL = """\
momlint: 1
brokers: {"1": , b: {site: b}, 'c d': , "e": }
links:
  - {between: [1, b], cost: {1->b: 1, b->1: 2}}
  - {from: b, to: 'c d'}
  - {between: ["c d", 1]}
  - {id: b--e, between: [b, e]}
groups: {duct: [1--b, b, b--e]}
topics: {t: {publishers: [1, b], subscribers: [c d]}, b: {publishers: [b], subscribers: ["1"]}}
routing: {tables: {1: {b: [b]}}}
failures:
  colours: {none: [], b: [b], x: [b->c d, 1--b], g: [duct]}
  takeover: {b: 1, 1: [b, c d], e: {publishers: b, subscribers: [1, b]}}
specs:
  - {ctl: "src = b & dest = 1 & loc = b -> AF loc = 1"}
  - {ctl: 'loc in {b, "c d"} -> topic = b'}
  - ltl: |
      G (broker1.state -> F brokerb.state)
"""


def looked_up(
    monkeypatch: pytest.MonkeyPatch, text: str, file: str
) -> tuple[Opened, list[tuple[str, Place, BrokerResolver]]]:
    found: list[tuple[str, Place, BrokerResolver]] = []
    real = BrokerResolver.look_up

    def broker(self: BrokerResolver, name: str, number: int, path: Any, part: Any = "entry") -> int | None:
        found.append((name, Place(number, path, part), self))
        return real(self, name, number, path, part)

    monkeypatch.setattr(BrokerResolver, "look_up", broker)
    return opened_of(text, file), found


@pytest.mark.parametrize("file", TOPOLOGIES, ids=lambda file: str(Path(file).relative_to(CHECKOUT)))
@pytest.mark.sample(107)
def test_every_name_that_is_looked_up_is_known(monkeypatch: pytest.MonkeyPatch, file: str) -> None:
    check_looked_up(monkeypatch, Path(file).read_bytes().decode("utf-8", "replace"), file)


def test_every_name_that_is_looked_up_is_known_in_all_sections(monkeypatch: pytest.MonkeyPatch) -> None:
    check_looked_up(monkeypatch, ALL, "all.yaml")


def check_looked_up(monkeypatch: pytest.MonkeyPatch, text: str, file: str) -> None:
    opened, found = looked_up(monkeypatch, text, file)
    for loaded in opened.topologies:
        if loaded.kinds:
            continue
        known = {(use.name, use.file, use.span) for use in uses(loaded) if use.kind == "broker"}
        is_expanded = loaded.topology is not None and loaded.topology.is_expanded
        models = {id(document.model) for document in loaded.checked}
        for name, place, resolver in found:
            if place.path[:1] == ("alternatives",):
                continue  # A product has added these standbys to a link with a `kind`, and no file has their names.
            if {id(document.model) for document in resolver._context.documents} == models:
                at, span, _ = loaded.locate_entry(place)
                assert (name, at, span) in known or (is_expanded and is_selected(name, at, span, known)), (name, place)


def is_selected(name: str, file: str, span: Span, known: set[tuple[str, str, Span]]) -> bool:
    """Return whether an entry that stands for several has the name or a selector at the location of a look-up."""
    inside = (other for other, at, own in known if at == file and span.start <= own.start and own.end <= span.end)
    return any(other == name or has_selector_syntax(other) for other in inside)


def test_every_occurrence_is_renamed() -> None:
    """Link ids, colours, sites and topics with the same name are unchanged."""
    (loaded,) = opened_of(ALL, "all.yaml").topologies
    assert not loaded.problems
    made = renamed(ALL, "b", "broker", "zürich")
    expected = ALL
    for old, new in (
        ('"1": , b: {', '"1": , zürich: {'),
        ("[1, b], cost: {1->b: 1, b->1: 2}", "[1, zürich], cost: {1->zürich: 1, zürich->1: 2}"),
        ("{from: b,", "{from: zürich,"),
        ("between: [b, e]", "between: [zürich, e]"),
        ("[1--b, b, b--e]", "[1--zürich, zürich, b--e]"),
        ("publishers: [1, b]", "publishers: [1, zürich]"),
        ("b: {publishers: [b]", "b: {publishers: [zürich]"),
        ("{1: {b: [b]}}", "{1: {zürich: [zürich]}}"),
        ("b: [b], x: [b->c d, 1--b]", "b: [zürich], x: [zürich->c d, 1--zürich]"),
        ("{b: 1, 1: [b, c d],", "{zürich: 1, 1: [zürich, c d],"),
        ("{publishers: b, subscribers: [1, b]}", "{publishers: zürich, subscribers: [1, zürich]}"),
        ("src = b & dest = 1 & loc = b", "src = zürich & dest = 1 & loc = zürich"),
        ('{b, "c d"} -> topic', '{zürich, "c d"} -> topic'),
        ("brokerb.state", "brokerzürich.state"),
    ):
        assert expected.count(old) == 1, old
        expected = expected.replace(old, new)
    assert made == expected


@pytest.mark.parametrize("tolerate", ["{brokers: 1, among: [hub]}", "[{links: 1}, {brokers: 1, among: [hub]}]"])
def test_a_broker_is_renamed_in_the_tolerated_failures(tolerate: str) -> None:
    text = f"momlint: 1\nbrokers: [hub, edge]\nlinks: [[hub, edge]]\nfailures: {{tolerate: {tolerate}}}\n"
    assert renamed(text, "hub", "broker", "core") == text.replace("hub", "core")


def test_a_topic_is_renamed() -> None:
    made = renamed(ALL, "b", "topic", "b/c")
    assert made == ALL.replace(", b: {publishers", ", b/c: {publishers").replace("topic = b'", 'topic = "b/c"\'')


@pytest.mark.parametrize(
    ("name", "new", "why"),
    [
        ("b", "c d", "already"),
        ("b", "e f", "not a valid name in a specification"),  # brokere f.state
        ("1", "duct", "cannot rename to `duct`: group `duct` has the name of a broker"),
        ("b", "  b", "start or end with a space"),
    ],
)
def test_unsafe_renames_are_refused(name: str, new: str, why: str) -> None:
    with pytest.raises(RenameRefused, match=why):
        renamed(ALL, name, "broker", new)


def names_of(loaded: LoadedTopology) -> Iterator[tuple[str, str]]:
    yield from {(use.kind, use.name) for use in uses(loaded) if use.declares}


@pytest.mark.slow
@pytest.mark.parametrize(
    "example",
    [
        "protocols/clients/two-workers.yaml",
        "designs/nats.yaml",
        "topologies/own-rules/topology.yaml",
        "topologies/relayed/plant.yaml",
        "topologies/ring/topology.yaml",
        "topologies/service-levels/topology.yaml",
        "topologies/simulation/busy.yaml",
        "protocols/sites/take-over.yaml",
        "topologies/six-brokers/broker-1-failed.yaml",
        "topologies/three-brokers/slip.yaml",
    ],
)
@pytest.mark.sample(4)
def test_renaming_changes_no_verdict(example: str) -> None:
    """The findings keep their codes and lines, and the old name is no longer declared."""
    file = str(CHECKOUT / "examples" / example)
    text = Path(file).read_text(encoding="utf-8")
    opened = opened_of(text, file)
    before = verdicts(text, file)
    for kind, name in sorted(names_of(opened.topologies[0]))[:6]:
        new = f"new-{len(name)}"
        try:
            made = renamed(text, name, kind, new, file)
        except RenameRefused as why:
            # Other entries depend on the words and variables of a pattern.
            assert has_selector_syntax(name) or re.search("manually", str(why)), (name, str(why))  # noqa: PT017
            continue
        assert verdicts(made, file) == before
        assert (kind, name) not in set(names_of(opened_of(made, file).topologies[0]))


def test_a_cluster_whose_name_is_part_of_arrives_as_is_not_renamed() -> None:
    path = CHECKOUT / "examples/designs/kafka.yaml"
    with pytest.raises(RenameRefused, match="would change the meaning"):
        renamed(path.read_text(encoding="utf-8"), "east", "broker", "orient", str(path))


def verdicts(text: str, file: str) -> list[tuple[str, int]]:
    options = Options(engine="graph")
    report = report_on(opened_of(text, file), options)
    return sorted((finding.code, finding.span.start.line) for finding in report.findings)

"""Tests the recipe for a new analyser: implement `Analyser` and register it in `momlint.rules.analysers`."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path

import pytest

from momlint.base.errors import ReplayError
from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Draft, Proof, Report, Summary
from momlint.model.topology import LoadedTopology
from momlint.rules import analysers
from momlint.rules.interface import Analyser, Analysis, FleetServices, Outcome, Request
from tests.recipes.catalogue import with_rule

ROUTED = analysers.analysers()[-1]


class Rumours:
    """An example analyser that reports unlinked brokers in topologies named "rumours"."""

    name = "rumours"
    section = "brokers"

    def claims(self, loaded: LoadedTopology) -> bool:
        return loaded.topology is not None and loaded.topology.name == self.name

    def complete(self, loaded: LoadedTopology, helpers: FleetServices) -> str | None:
        return None

    def analyse(self, loaded: LoadedTopology, request: Request) -> Analysis:
        return Hearsay(loaded, request)


class Hearsay:
    """The example analyser's result for one topology."""

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        assert loaded.topology is not None
        self.topology, self.selects = loaded.topology, request.selects

    def drafts(self) -> Iterator[Draft]:
        linked = {end for link in self.topology.links for end in (link.tail, link.head)}
        for index, broker in enumerate(self.topology.brokers):
            if index not in linked and self.selects("MOM951"):
                yield Draft("MOM951", broker.place.key, f"broker `{broker.id}` has no neighbour")

    def disagreed(self, code: str, error: ReplayError) -> None:
        raise error

    def outcome(self, found: Collection[str]) -> Outcome:
        undecided = [Draft("MOM901", self.topology.place, "undecided: whether it is true")]
        return Outcome(Summary(brokers=len(self.topology.brokers), undecided=1), Proof(engines=("ears",)), undecided)


RUMOURS: Analyser = Rumours()
TEXT = """\
momlint: 1
name: NAME
brokers: {a: , b: , lone: }
links: [{between: [a, b]}]
"""


def checked(name: str, **options: tuple[str, ...]) -> Report:
    wanted = Options(select=options.get("select", ("MOM",)))
    return merge([lint_bytes(TEXT.replace("NAME", name).encode(), "a.yaml", wanted)], wanted)


@pytest.fixture
def with_rumours(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(analysers, "analysers", lambda: (RUMOURS, ROUTED))
    with with_rule(tmp_path, "rumours", "MOM951", "no-neighbour"):
        yield


@pytest.mark.usefixtures("with_rumours")
def test_an_analyser_checks_the_topologies_that_it_claims() -> None:
    report = checked("rumours")
    assert [(finding.code, finding.span.start) for finding in report.findings] == [
        ("MOM901", (1, 1)),
        ("MOM951", (3, 21)),
    ]
    assert (report.summary.brokers, report.summary.undecided, report.proof.engines) == (3, 1, ("ears",))
    assert [finding.code for finding in checked("rumours", select=("MOM2",)).findings] == []


@pytest.mark.usefixtures("with_rumours")
def test_other_topologies_keep_their_analyser() -> None:
    report = checked("other")
    assert "MOM203" in {finding.code for finding in report.findings}
    assert "MOM951" not in {finding.code for finding in report.findings}
    assert report.summary.undecided == 0


class Gossips(Rumours):
    """An example analyser for a separate section."""

    section = "people"


@pytest.mark.usefixtures("with_rumours")
@pytest.mark.slow
def test_each_section_gets_one_analyser(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(analysers, "analysers", lambda: (Gossips(), ROUTED))
    assert {"MOM951", "MOM203"} <= {finding.code for finding in checked("rumours").findings}
    assert {"ears", "graph"} <= set(checked("rumours").proof.engines)
    assert "MOM951" not in {finding.code for finding in checked("other").findings}

"""Tests the MOM410 finding: its location, text and bound, and the cases in which the check is skipped."""

from __future__ import annotations

import json
from itertools import combinations
from pathlib import Path
from random import Random

import networkx as nx
import pytest

from momlint.base.errors import UsageError
from momlint.checking import Options, lint_bytes, merge
from momlint.cli import main
from momlint.findings import Report
from momlint.report.json import render
from momlint.rules.protocols.flooding.model import _connected, _small
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT
from tests.support.verdicts import without_engines

TRIANGLE = """\
momlint: 1
brokers: {1: , 2: , 3: }
links: [{between: [1, 2]}, {between: [1, 3]}, {between: [2, 3]}]
failures:
  colours: {none: [], F12: [1--2], F13: [1--3], F23: [2--3]}
simulation:
  pcrt: {wrap: naive}
"""
SERIAL = TRIANGLE.replace("naive", "serial")
SIX = CHECKOUT / "examples" / "topologies" / "simulation" / "six-brokers.yaml"


def report_of(text: str, **options: object) -> Report:
    chosen = Options(ignore=("MOM501",), protocol=True, **options)  # type: ignore[arg-type]
    return merge([lint_bytes(text.encode(), "it.yaml", chosen)], chosen)


@pytest.mark.parametrize("engine", ["graph", "smt"])
@pytest.mark.slow
def test_naive_numbers(engine: str) -> None:
    (finding,) = report_of(TRIANGLE, engine=engine, bound=(("failures", 1),)).findings
    assert (finding.code, finding.span.start.line, finding.span.start.column) == ("MOM410", 7, 16)
    assert finding.label == "with up to 1 failure or recovery and 1 lost message"
    assert finding.witness is not None
    trace = finding.witness.trace
    # The trace shows two start numbers, the failure, and two notices with their acknowledgements.
    assert sorted(trace[:2]) == [f"the last notice of {broker} had number 255; the largest is 255" for broker in (1, 2)]
    assert trace[2] == "1--2 fails"
    assert "1 → 3: notice 1 of 1, ignored as stale" in trace
    assert "3 → 2: acknowledgement of notice 1 of 2" in trace
    assert trace[-1] == "final state: 1 in scenario F12, 2 in scenario F12 and 3 in scenario none"


def overlay(random: Random) -> str:
    """Generate two to four brokers with some parallel links. Most links, and sometimes a broker, get a colour."""
    count = random.choice((2, 3, 3, 3, 4))
    links = [(random.randrange(broker), broker) for broker in range(1, count)]
    for _ in range(random.choice((0, 0, 1, 1, 2)) if count > 2 else 0):
        tail, head = random.sample(range(count), 2)
        links.append((tail, head))
    colours = {"none": ""} | {f"c{link}": f"l{link}" for link in range(len(links)) if random.random() < 0.8}
    if random.random() < 0.3:
        colours["b"] = str(random.randrange(count))
    lines = ["momlint: 1", f"brokers: {{{', '.join(f'{broker}: ' for broker in range(count))}}}", "links:"]
    lines += [f"  - {{id: l{link}, between: [{tail}, {head}]}}" for link, (tail, head) in enumerate(links)]
    lines += ["failures:", "  colours:", *(f"    {name}: [{what}]" for name, what in colours.items())]
    return "\n".join([*lines, "simulation:", f"  pcrt: {{wrap: {random.choice(('naive', 'naive', 'serial'))}}}", ""])


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8))
def test_engines_give_identical_reports(seed: int) -> None:
    """The reports are byte-identical, including traces."""
    text = overlay(Random(seed))
    searched, solved = (report_of(text, engine=engine, bound=(("failures", 1),)) for engine in ("graph", "smt"))
    assert without_engines(render(solved)) == without_engines(render(searched))


@pytest.mark.slow
def test_default_protocol_converges() -> None:
    report = report_of(SERIAL, engine="graph")
    assert report.findings == []
    assert report.proof.bounds == (
        "The recovery protocol converges with up to 2 failures or recoveries and 1 lost message; nothing is proved "
        "beyond that.",
    )


def test_check_is_off_by_default() -> None:
    chosen = Options(ignore=("MOM501",))
    report = merge([lint_bytes(TRIANGLE.encode(), "it.yaml", chosen)], chosen)
    assert report.findings == []
    assert report.proof.bounds == ()


def test_large_networks_are_checked_in_subnetworks() -> None:
    text = SIX.read_text(encoding="utf-8")
    report = report_of(text, engine="graph", bound=(("brokers", 3), ("failures", 1)))
    assert report.proof.bounds == (
        "The recovery protocol converges in each subnetwork of up to 3 connected brokers, with up to 1 failure or "
        "recovery and 1 lost message; nothing is proved beyond that.",
    )
    naive = (
        f"{text}  pcrt: {{wrap: naive}}\n" if "pcrt:" not in text else text.replace("pcrt: {", "pcrt: {wrap: naive, ")
    )
    (finding,) = report_of(naive, engine="graph", bound=(("brokers", 3),)).findings
    assert finding.code == "MOM410"


def test_disconnected_network() -> None:
    """Each component of a disconnected network is checked separately."""
    text = (
        "momlint: 1\nbrokers: {1: , 2: , 3: , 4: , 5: , 6: }\n"
        "links: [{between: [1, 2]}, {between: [3, 4]}, {between: [5, 6]}, {between: [4, 6]}, {between: [3, 5]}]\n"
        "failures: {colours: {x: [], y: [1--2], z: [3--4]}}\nsimulation: {pcrt: {wrap: naive}}\n"
    )
    for left_out in ("", ", z: [3--4]"):
        found = report_of(text.replace(left_out, ""), engine="graph", select=("MOM410",)).findings
        # Two brokers cannot disagree, because both observe their link directly.
        assert [finding.code for finding in found] == ([] if left_out else ["MOM410"])


@pytest.mark.slow
def test_each_subnetwork_is_enumerated_once() -> None:
    """Brute force gives all connected sets of four brokers and all smaller components."""
    for seed in range(30):
        random = Random(seed)
        graph = nx.gnm_random_graph(7, random.randint(3, 9), seed)
        ends = list(graph.edges)
        wanted = {some for some in combinations(range(7), 4) if nx.is_connected(graph.subgraph(some))} | {
            tuple(sorted(component)) for component in nx.connected_components(graph) if len(component) < 4
        }
        found = [*_small(7, ends, 4), *_connected(7, ends, 4)]
        assert sorted(found) == sorted(wanted)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        (SERIAL.replace("F12: [1--2], F13: [1--3], F23: [2--3]", "b: []"), "no failure scenario contains a failure"),
        (SERIAL.replace("{between: [1, 2]}", "{from: 1, to: 2}"), "a link is one-way"),
        (
            SERIAL.replace("  colours: {none: [], F12: [1--2], F13: [1--3], F23: [2--3]}", "  after_failure: heal"),
            "no failure scenarios",
        ),
    ],
)
def test_skipped_check_gives_a_reason(text: str, why: str) -> None:
    (sentence,) = report_of(text, engine="graph").proof.bounds
    assert sentence.startswith("Not checked: whether the recovery protocol converges (MOM410)")
    assert why in sentence


@pytest.mark.parametrize("engine", ["graph", "smt"])
def test_timeout_is_undecided(engine: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The engine runs with a time limit of zero."""
    monkeypatch.setattr("momlint.prove.bounded.SECONDS", 0.0)
    report = report_of(SERIAL, engine=engine)
    (finding,) = report.findings
    assert finding.code == "MOM901"
    assert "the recovery protocol converges" in finding.message
    assert report.proof.bounds == ()
    assert report.summary.undecided == 1


def test_settings_and_json(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.chdir(tmp_path)
    Path("momlint.toml").write_text('protocol = true\nbound = "failures=1"\nengine = "graph"\n', encoding="utf-8")
    Path("it.yaml").write_text(TRIANGLE, encoding="utf-8")
    assert main(["check", "it.yaml", "--format", "json", "--ignore", "MOM501"]) == 1
    (finding,) = json.loads(capsys.readouterr().out)["findings"]
    assert finding["data"]["failures"] == 1
    assert finding["data"]["concerned"] == ["1", "3"]
    assert finding["data"]["holds"] == ["F12", "none"]
    Path("momlint.toml").write_text("protocol = 1\n", encoding="utf-8")
    assert main(["check", "it.yaml"]) == 2
    assert "must be true or false" in capsys.readouterr().err


def test_a_wrong_bound_is_an_error(tmp_path: Path) -> None:
    from momlint.api import check

    (tmp_path / "momlint.toml").write_text('bound = "brokers=9"\n', encoding="utf-8")
    (tmp_path / "it.yaml").write_text(TRIANGLE, encoding="utf-8")
    with pytest.raises(UsageError, match="brokers must be a number from 2 to 6, not '9'"):
        check(tmp_path / "it.yaml")


def test_python_api() -> None:
    from momlint.api import check_text

    for protocol in (True, False):
        found = check_text(TRIANGLE, "it.yaml", engine="graph", select="MOM410", protocol=protocol).findings
        assert [finding.code for finding in found] == ["MOM410"] * protocol

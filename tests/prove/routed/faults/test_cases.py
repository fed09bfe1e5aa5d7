"""Run regression tests on the topology files in ``cases``.

Each file starts with a description and ends with lines such as ``# expect: MOM302 13:9``. These list every finding
except MOM501. The locations were derived from the files, not from momlint's output.
"""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes, merge
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.commands import Run

FOLDER = Path(__file__).parent / "cases"
CASES = sorted(FOLDER.glob("*.yaml"))
EXPECTATION = re.compile(r"^# expect: (MOM\d+ \d+:\d+)$", re.MULTILINE)
FORMATS = ["text", "concise", "json", "sarif", "github", "gitlab", "junit", "markdown"]


def case(name: str) -> str:
    return str(FOLDER / f"{name}.yaml")


def findings(text: str, engine: str = "auto") -> list[str]:
    """Return the sorted findings except MOM501, in the form ``MOM302 13:9``."""
    options = Options(engine=engine, ignore=("MOM501",))  # type: ignore[arg-type]
    report = merge([lint_bytes(text.encode(), "case.yaml", options)], options)
    assert report.failures == []
    return sorted(
        f"{finding.code} {finding.span.start.line}:{finding.span.start.column}" for finding in report.findings
    )


@pytest.mark.parametrize("engine", ["auto", "graph", "smt", "nusmv"])
@pytest.mark.parametrize("path", CASES, ids=lambda path: path.stem)
@pytest.mark.slow
@pytest.mark.sample(15)
def test_case_has_the_expected_findings(path: Path, engine: str) -> None:
    if engine == "nusmv":
        nusmv()
    text = path.read_text()
    expected = EXPECTATION.findall(text)
    assert expected
    assert findings(text, engine) == sorted(expected)


# -- further checks of individual cases ------------------------------------------------------------------------------


def test_no_topics_is_equivalent_to_an_all_pairs_topic() -> None:
    text = Path(case("takeover-without-topics")).read_text()
    all_pairs = "topics: {t: {publishers: [h, i, f], subscribers: [h, i, f]}}\n"
    assert findings(text + all_pairs) == ["MOM409 12:14", "MOM506 11:5"]


def test_only_the_missing_route_is_reported_when_a_topic_needs_it() -> None:
    text = Path(case("missing-row-beside-right-one")).read_text()
    assert findings(text.replace("subscribers: [b]", "subscribers: [b, c]")) == ["MOM405 15:5"]


def test_excess_precision_prevents_a_certificate(run: Run, tmp_path: Path) -> None:
    target = tmp_path / "certificate"
    assert run("check", case("more-digits-than-are-kept"), "--certificate", str(target)).code == 1
    assert not target.exists()


def test_six_failures_have_no_colour(run: Run, tmp_path: Path) -> None:
    """These are x, y, z, w, y+z and y+w. Routes that do not heal need a colour for each."""
    file = tmp_path / "keep.yaml"
    file.write_text(Path(case("colour-of-a-promised-link-and-group")).read_text() + "routing: {after_failure: keep}\n")
    ran = run("check", str(file), "--format", "json", "--select", "MOM402")
    (finding,) = json.loads(ran.out)["findings"]
    assert finding["message"] == "6 tolerated failures have no scenario: link `x`, link `y`, link `z` and 3 more"


@pytest.mark.parametrize("empty", ["", "~", "{}", "[]"])
def test_empty_section_is_treated_as_absent(empty: str, run: Run, tmp_path: Path) -> None:
    """An empty section changes no finding, except that a list adds a schema error."""
    text = Path(case("empty-colours")).read_text()
    without = findings(text[: text.index("failures:")])
    assert without == ["MOM203 3:21", "MOM301 7:41", "MOM302 11:9"]
    found = findings(text.replace("colours: {}", f"colours: {empty}"))
    assert found == without or (empty == "[]" and found == sorted([*without, "MOM102 13:12"]))


def test_trace_works_with_empty_colours(run: Run) -> None:
    ran = run("trace", case("empty-colours"), "--from", "a", "--to", "b")
    assert ran.code == 1
    assert "a → a  no link" in ran.out
    assert ran.out.endswith("looped: the message returns to a\n")


@pytest.mark.slow
def test_availability_applies_hop_budgets_after_failover(run: Run) -> None:
    """Broker a is up 90% of the time. After failover to b, its client needs two hops, but only one is allowed."""
    ran = run("check", case("hop-budget-of-moved-clients"), "--report", "availability")
    assert re.search(r"^ *t +a → d +0\.9000+ +0\.9000+$", ran.out, re.MULTILINE)


@pytest.mark.parametrize("form", FORMATS)
def test_no_control_character_in_any_format(form: str, run: Run) -> None:
    ran = run("check", case("control-characters"), "--format", form)
    assert not re.search("[\x00-\x09\x0b-\x1f\x7f-\x9f]", ran.out + ran.err)


def test_ambiguous_link_name_is_reported(run: Run) -> None:
    ran = run("check", case("id-that-is-another-links-name"), "--format", "json", "--select", "MOM105")
    (finding,) = json.loads(ran.out)["findings"]
    assert finding["message"] == "`b--c` can mean two links: this one by its brokers, another by its id"
    assert "parallel" not in finding["message"] + finding["help"]
    assert finding["help"].startswith("rename the id")


def test_transit_edge_broker_provides_a_second_path() -> None:
    text = Path(case("edge-that-does-not-relay")).read_text()
    assert findings(text.replace("{transit: false}", "{}")) == []


@pytest.mark.slow
def test_included_file_is_not_checked_as_a_separate_topology(run: Run) -> None:
    folder = FOLDER / "included-brokers"
    alone = run("check", str(folder / "topology.yaml"), "--format", "json")
    assert alone.code == 0
    assert json.loads(alone.out)["summary"]["brokers"] == 2
    for jobs in ("1", "2"):
        ran = run("check", str(folder), "--format", "json", "--jobs", jobs)
        assert (ran.code, ran.err) == (0, "")
        assert json.loads(ran.out)["findings"] == json.loads(alone.out)["findings"]
        # The included file changes only the file count.
        assert json.loads(ran.out)["summary"] == {**json.loads(alone.out)["summary"], "files": 2}

"""Test the output and usage errors of ``momlint view``."""

from __future__ import annotations

import io
import json
import sys
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.tools.view.layout import lay_out
from tests.support.paths import CHECKOUT
from tests.tools.view.pages import Page

TRIANGLE = str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml")
SVG = "{http://www.w3.org/2000/svg}"


def run(*arguments: str) -> int:
    try:
        return main(list(arguments))
    except SystemExit as stop:
        return int(stop.code or 0)


@pytest.mark.slow
def test_a_page_is_written_whatever_is_found(tmp_path: Path) -> None:
    out = tmp_path / "report.html"
    assert (
        run("view", "-q", str(CHECKOUT / "examples" / "topologies" / "six-brokers" / "misrouted.yaml"), "-o", str(out))
        == 0
    )
    assert Page(out.read_text(encoding="utf-8")).data["summary"]["errors"] == 1


@pytest.mark.slow
def test_a_terminal_gets_the_address_of_what_a_pipe_gets(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert run("view", "-q", TRIANGLE) == 0
    piped = capsys.readouterr().out
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert run("view", "-q", TRIANGLE) == 0
    (file,) = tmp_path.glob("*/report.html")
    address, _ = capsys.readouterr().out.splitlines()
    assert (address, file.read_text(encoding="utf-8")) == (f"Wrote {file.as_uri()}", piped)


@pytest.mark.slow
def test_an_option_of_the_svg_gets_a_warning_on_a_page(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("view", "-q", TRIANGLE, "--scenario", "3", "-o", str(tmp_path / "report.html")) == 0
    assert "need --svg" in capsys.readouterr().err


def test_an_svg_shows_the_scenario_and_the_path(tmp_path: Path) -> None:
    out = tmp_path / "drawing.svg"
    assert run("view", "-q", TRIANGLE, "--svg", "--scenario", "3", "--from", "1", "--to", "3", "-o", str(out)) == 0
    root = ET.parse(out).getroot()
    links = {path.findtext(f"{SVG}title", "").partition(":")[0]: path.get("class") for path in root.iter(f"{SVG}path")}
    del links[""]  # the arrow head
    assert links == {"1--2": "link walk", "1--3": "link failed", "fibre-a": "link walk"}
    title = "triangle: 3 brokers and 3 links, scenario 3; arrived at 3 after 2 hops and 13 ms"
    assert root.findtext(f"{SVG}title") == title


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (("--scenario", "9"), "--scenario: there is no scenario `9`"),
        (("--from", "1"), "--from and --to must be used together"),
        (("--from", "1", "--to", "4"), "--to: there is no broker `4`"),
        (("--topology", "triangel"), "there is no topology `triangel` to draw; did you mean `triangle`?"),
    ],
)
def test_invalid_options_are_reported(options: tuple[str, ...], said: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("view", "-q", TRIANGLE, "--svg", *options) == 2
    assert said in capsys.readouterr().err


@pytest.mark.slow
def test_a_system_without_graphviz_gets_a_diagram_and_a_warning(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    lay_out.cache_clear()
    monkeypatch.setitem(sys.modules, "pygraphviz", None)
    assert run("view", TRIANGLE, "--svg") == 0
    out, err = capsys.readouterr()
    assert len({(box.get("x"), box.get("y")) for box in ET.fromstring(out).iter(f"{SVG}rect")}) == 3
    assert "warning: Graphviz cannot be loaded" in err


@pytest.mark.slow
def test_several_topologies_need_a_selection(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("view", "-q", str(CHECKOUT / "examples" / "topologies" / "six-brokers"), "--svg") == 2
    assert "choose one with --topology" in capsys.readouterr().err


def test_an_input_is_not_written_over(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "topology.yaml"
    file.write_text(Path(TRIANGLE).read_text())
    assert run("view", "-q", str(file), "-o", str(file)) == 2
    assert "is read by this run" in capsys.readouterr().err
    assert file.read_text() == Path(TRIANGLE).read_text()


def test_standard_input_is_drawn(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    class CheckerInput:
        buffer = io.BytesIO(Path(TRIANGLE).read_bytes())

    monkeypatch.setattr("sys.stdin", CheckerInput)
    out = tmp_path / "report.html"
    assert run("view", "-q", "-", "-o", str(out)) == 0
    (topology,) = Page(out.read_text(encoding="utf-8")).data["estates"]
    assert (topology["name"], json.dumps([broker["id"] for broker in topology["brokers"]])) == (
        "triangle",
        '["1", "2", "3"]',
    )


@pytest.mark.slow
def test_proof_coverage_lists_unused_lines(tmp_path: Path) -> None:
    """Check that the triangle's routes to broker 1, which receives nothing, are listed as in `check --coverage`."""
    out = tmp_path / "page.html"
    assert run("view", "-q", "--coverage", TRIANGLE, "-o", str(out)) == 0
    data = Page(out.read_text(encoding="utf-8")).data
    (topology,) = data["estates"]
    ((name, *shares),) = topology["coverage"]["files"]
    assert shares == [[6, 12], [3, 3], [4, 4]]
    places = [data["places"][at] for _, at in topology["coverage"]["idle"]]
    assert places == [[name, line] for line in (36, 37, 39, 41, 43, 44)]
    text = Path(TRIANGLE).read_text(encoding="utf-8").splitlines()
    assert [data["lines"][name][str(line)] for _, line in places] == [text[line - 1] for _, line in places]


def test_topologies_without_routes_have_no_coverage(tmp_path: Path) -> None:
    out = tmp_path / "page.html"
    assert (
        run(
            "view",
            "-q",
            "--coverage",
            str(CHECKOUT / "examples" / "topologies" / "relayed" / "plant.yaml"),
            "-o",
            str(out),
        )
        == 0
    )
    (topology,) = Page(out.read_text(encoding="utf-8")).data["estates"]
    assert "coverage" not in topology

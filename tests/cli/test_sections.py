"""Tests the report sections of ``--explain-transients`` and ``--report availability``."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.cli import main

RING = """\
momlint: 1
name: {name}
brokers: {{1: , 2: , 3: , 4: }}
links:
  - {{between: [1, 2], availability: 0.5}}
  - {{between: [2, 3]}}
  - {{between: [3, 4]}}
  - {{between: [4, 1]}}
topics:
  t: {{publishers: [1], subscribers: [2]}}
failures:
  colours: {{ok: [], cut: [1--2]}}
"""


@pytest.fixture
def topology(tmp_path: Path) -> str:
    path = tmp_path / "topology.yaml"
    path.write_text(RING.format(name="one") + "---\n" + RING.format(name="two"))
    return str(path)


def test_both_sections_for_each_topology_in_order(topology: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert (
        main(["check", "--quiet", "--select", "MOM302", "--explain-transients", "--report", "availability", topology])
        == 0
    )
    titles = [line for line in capsys.readouterr().out.splitlines() if line and not line.startswith(" ")]
    assert titles == [
        f"Transients of one ({topology})",
        f"Availability of one ({topology})",
        f"Transients of two ({topology})",
        f"Availability of two ({topology})",
    ]


@pytest.mark.slow
def test_sections_come_between_findings_and_totals(topology: str, capsys: pytest.CaptureFixture[str]) -> None:
    main(["check", "--explain-transients", topology])
    out = capsys.readouterr().out
    assert out.index("MOM407") < out.index("Transients of one") < out.index("Transients of two") < out.index("Found 2")


def test_sections_are_off_by_default(topology: str, capsys: pytest.CaptureFixture[str]) -> None:
    main(["check", topology])
    out = capsys.readouterr().out
    assert "Transients" not in out
    assert "Availability" not in out


@pytest.mark.slow
def test_workers_give_the_same_sections(topology: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    other = tmp_path / "other.mom.yaml"
    other.write_text(RING.format(name="three"))
    said = []
    for jobs in ("1", "2"):
        main(["check", "--report", "availability", "--explain-transients", "--jobs", jobs, topology, str(other)])
        said.append(capsys.readouterr().out)
    assert said[0] == said[1]
    assert "Transients of three" in said[0]


@pytest.mark.parametrize("form", ["json", "sarif", "concise", "github", "gitlab", "junit", "markdown"])
@pytest.mark.parametrize("asked", [["--explain-transients"], ["--report", "availability"]])
def test_other_formats_have_no_sections(
    form: str, asked: list[str], topology: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["check", "--format", form, *asked, topology]) == 2
    captured = capsys.readouterr()
    assert captured.out == ""
    assert f"{asked[0]} adds a section to the text report and cannot be used with --format {form}" in captured.err


def test_an_unknown_table_is_wrong_usage(topology: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", "--report", "avail", topology]) == 2
    assert "availability" in capsys.readouterr().err

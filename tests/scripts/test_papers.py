"""Test the command that reproduces the source papers, and the page that explains its results."""

from __future__ import annotations

import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

from bench.papers import clients
from bench.papers.__main__ import DOCUMENTS, main
from bench.papers.results import compared, ranked
from tests.support.paths import CHECKOUT

PAGE = CHECKOUT / "docs" / "sources.md"


@pytest.mark.release
def test_the_page_explains_every_difference(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = main(["--plots", str(tmp_path)])
    printed = capsys.readouterr().out
    assert code == 0, printed
    assert all(title in printed for title in DOCUMENTS.values())
    explained = re.findall(r"^\| ([a-z][^|]*) \|", PAGE.read_text(encoding="utf-8"), re.MULTILINE)
    assert {*re.findall(r"\[(.+)\]$", printed, re.MULTILINE)} == {*explained}
    plots = [ElementTree.parse(plot).getroot().tag for plot in tmp_path.iterdir()]
    assert plots == ["{http://www.w3.org/2000/svg}svg"] * 7


def test_an_unexplained_difference_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clients, "reproduce", lambda _: [compared("2", "hops", 3, 4)])
    assert main(["clients", "--plots", str(tmp_path)]) == 1


def test_a_tie_does_not_confirm_a_ranking() -> None:
    assert not ranked("IV", "packets lost", "PCRT", {"PCRT": 4, "OSPF": 4}).agrees
    assert ranked("IV", "packets lost", "PCRT", {"PCRT": 4, "OSPF": 5}).agrees

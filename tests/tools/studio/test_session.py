"""Test an editing session without a browser: live findings, failures, undo, saving and rejected requests."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import pytest

from momlint.checking import Options
from momlint.findings.masking.placeholders import Placeholders
from momlint.tools.studio.requests import RequestRefused
from momlint.tools.studio.session import StudioSession
from tests.support.paths import CHECKOUT

TRIANGLE = (CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml").read_text()
LINE = """\
# Three in a row.
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b]}   # copper
  - {between: [b, c]}
topics:
  t: {publishers: [a], subscribers: [c]}
routing: {protocol: shortest-path}
"""


def opened(folder: Path, text: str = LINE) -> StudioSession:
    file = folder / "topology.yaml"
    file.write_text(text)
    return StudioSession(str(file), Options())


def ask(session: StudioSession, **asked: Any) -> dict[str, Any]:
    return {"estate": 0, "revision": session.revision, **asked}


def codes(session: StudioSession) -> list[str]:
    return [finding["code"] for finding in session.data()["findings"]]


def test_findings_are_live_and_saving_keeps_comments(tmp_path: Path) -> None:
    session = opened(tmp_path)
    # Both links and the broker between them are single points of failure.
    assert codes(session) == ["MOM501"] * 3
    session.change(ask(session, do="add-link", **{"from": "a", "to": "c"}))
    assert codes(session) == []
    assert (tmp_path / "topology.yaml").read_text() == LINE
    assert session.changed() == [session.file]
    session.save(ask(session))
    wanted = LINE.replace("  - {between: [b, c]}\n", "  - {between: [b, c]}\n  - {between: [a, c]}\n")
    assert (tmp_path / "topology.yaml").read_text() == wanted
    assert session.changed() == []


@pytest.mark.slow
def test_undo_works_after_saving(tmp_path: Path) -> None:
    session = opened(tmp_path)
    session.change(ask(session, do="remove-link", name="a--b"))
    session.save(ask(session))
    session.change(ask(session, do="add-broker", name="d"))
    session.undo(ask(session))
    assert session.changed() == []
    session.undo(ask(session))
    assert session.read(session.file).decode() == LINE
    assert session.changed() == [session.file]
    with pytest.raises(RequestRefused, match="nothing to undo"):
        session.undo(ask(session))


def test_a_simulated_failure_loses_topics_and_selects_its_colour(tmp_path: Path) -> None:
    session = opened(tmp_path, TRIANGLE)
    assert session.suppose(ask(session, links=["1--2"], brokers=[])) == "Scenario 2 covers the failure of link 1--2."
    says = session.suppose(ask(session, links=["1--2", "1--3"], brokers=[]))
    assert says == "No scenario covers the failure of link 1--2 and link 1--3, so no recovery routes apply."


@pytest.mark.slow
def test_two_failures_at_once_without_recovery_rows(tmp_path: Path) -> None:
    text = LINE.replace("  - {between: [b, c]}\n", "  - {between: [b, c]}\n  - {between: [a, c]}\n")
    session = opened(tmp_path, text)
    session.suppose(ask(session, links=["a--b", "a--c"], brokers=[]))
    (topology,) = session.data()["estates"]
    state = next(n for n, scenario in enumerate(topology["states"]) if sorted(scenario["links"]) == [0, 2])
    (pair,) = [pair for pair in topology["pairs"] if (pair[0], pair[1]) == (0, 2)]
    assert [other[1] for other in pair[5] if other[0] == state] == ["cut"]
    # The failure stays active after an edit, until its element is removed.
    session.change(ask(session, do="add-broker", name="d"))
    assert any(sorted(scenario["links"]) == [0, 2] for scenario in session.data()["estates"][0]["states"])
    session.change(ask(session, do="remove-link", name="a--c"))
    assert not any(len(scenario["links"]) == 2 for scenario in session.data()["estates"][0]["states"])


@pytest.mark.slow
def test_a_large_topology_traces_only_the_selected_colour(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.tools.studio.session.MAX_TRACES", 5)
    session = opened(tmp_path, TRIANGLE)

    def followed() -> list[str]:
        return [scenario["name"] for scenario in session.data()["estates"][0]["states"] if not scenario.get("is_open")]

    assert followed() == ["1"]
    assert session.suppose(ask(session, links=["1--3"], brokers=[])) == "Scenario 3 covers the failure of link 1--3."
    assert followed() == ["1", "3"]
    # Messages from 1 to 3 now pass through 2. An edit keeps the failure active.
    (pair,) = [candidate for candidate in session.data()["estates"][0]["pairs"] if candidate[:2] == [0, 2]]
    assert [(state, status) for state, status, _ in pair[5]] == [(2, "moved")]
    session.change(ask(session, do="add-broker", name="d"))
    assert followed() == ["1", "3"]


@pytest.mark.slow
def test_undo_restores_the_layout(tmp_path: Path) -> None:
    session = opened(tmp_path)
    before = session.data()["estates"][0]["boxes"]
    session.change(ask(session, do="remove-broker", name="b"))
    session.undo(ask(session))
    assert session.data()["estates"][0]["boxes"] == before


@pytest.mark.slow
def test_only_the_topology_files_of_a_folder_are_editable(tmp_path: Path) -> None:
    first, second, compose = (tmp_path / name for name in ("a.mom.yaml", "b.mom.yaml", "compose.yaml"))
    first.write_text(LINE)
    second.write_text(LINE)
    compose.write_text("services: {hub: {image: eclipse-mosquitto}}\n")
    session = StudioSession(str(tmp_path), Options(), inputs=[str(first), str(second), str(compose)])
    assert session.data()["studio"]["editable"] == [True, True, False]
    with pytest.raises(RequestRefused, match="cannot edit broker configuration"):
        session.change(ask(session, estate=2, do="add-broker", name="d"))
    with pytest.raises(RequestRefused, match="not part of the topology"):
        session.write(ask(session, file=str(compose), text=""))
    session.change(ask(session, estate=1, do="change-broker", old="a", name="renamed"))
    session.save(ask(session))
    assert first.read_text() == LINE
    assert "[renamed, b]" in second.read_text()


def test_an_invalid_topology_can_be_fixed(tmp_path: Path) -> None:
    session = opened(tmp_path)
    session.write(ask(session, file=session.file, text=LINE + "  ["))
    assert "MOM101" in codes(session)
    with pytest.raises(RequestRefused) as refused:
        session.change(ask(session, do="add-broker", name="d"))
    assert refused.value.status == 422
    session.write(ask(session, file=session.file, text=LINE))
    assert codes(session) == ["MOM501"] * 3
    assert session.changed() == []


def test_line_ends_and_the_byte_order_mark_are_kept(tmp_path: Path) -> None:
    file = tmp_path / "topology.yaml"
    file.write_bytes(b"\xef\xbb\xbf" + LINE.replace("\n", "\r\n").encode())
    session = StudioSession(str(file), Options())
    session.write(ask(session, file=session.file, text=LINE.replace("copper", "fibre")))
    session.save(ask(session))
    assert file.read_bytes() == b"\xef\xbb\xbf" + LINE.replace("copper", "fibre").replace("\n", "\r\n").encode()


@pytest.mark.slow
def test_an_edit_changes_the_included_file_that_declares_the_element(tmp_path: Path) -> None:
    (tmp_path / "links.yaml").write_text("# cables\nlinks:\n  - {between: [a, b]}\n")
    session = opened(tmp_path, "momlint: 1\nbrokers: {a: , b: , c: }\ninclude: [links.yaml]\n")
    session.change(ask(session, do="add-link", **{"from": "b", "to": "c"}))
    session.save(ask(session))
    wanted = "# cables\nlinks:\n  - {between: [a, b]}\n  - {between: [b, c]}\n"
    assert (tmp_path / "links.yaml").read_text() == wanted


def test_saving_keeps_a_change_on_the_disk(tmp_path: Path) -> None:
    session, file = opened(tmp_path), tmp_path / "topology.yaml"
    session.change(ask(session, do="remove-link", name="a--b"))
    file.write_text("# from an editor\n" + LINE)
    with pytest.raises(RequestRefused, match="has changed") as refused:
        session.save(ask(session))
    assert refused.value.status == 409
    session.save(ask(session))
    assert file.read_text() == "# from an editor\n" + LINE.replace("  - {between: [a, b]}   # copper\n", "")


def test_a_conflict_is_not_saved_and_shows_no_secret(tmp_path: Path) -> None:
    session, file = opened(tmp_path), tmp_path / "topology.yaml"
    session.change(ask(session, do="add-broker", name="d"))
    on_disk = LINE.replace("a: ,", 'a: {address: "mqtt://u:hunter2secret@a"},')
    file.write_text(on_disk)
    session.follow_disk()
    with pytest.raises(RequestRefused, match="choose one"):
        session.save(ask(session))
    assert file.read_text() == on_disk
    (conflict,) = session.data(hide=Placeholders().hide)["studio"]["conflicts"]
    assert [place["line"] for place in conflict["places"]] == [3]
    assert "hunter2secret" not in str(conflict)


@pytest.mark.slow
def test_the_verdict_follows_an_input_that_is_not_editable(tmp_path: Path) -> None:
    (tmp_path / "rows.csv").write_text("one,other\na,b\n")
    links = 'links: [{for_each: rows.csv, between: ["{one}", "{other}"]}]\n'
    session = opened(tmp_path, f"momlint: 1\nbrokers: [a, b, c]\n{links}")
    assert "MOM301" in codes(session)
    (tmp_path / "rows.csv").write_text("one,other\na,b\nb,c\nc,a\n")
    session.follow_disk()
    assert (codes(session), session.revision) == ([], 1)


def test_text_that_is_sent_again_is_applied_once(tmp_path: Path) -> None:
    session = opened(tmp_path)
    first = {"id": "1", "file": session.file, "base": LINE, "text": LINE + "# on"}
    session.write(first)
    session.write({"id": "2", "file": session.file, "base": LINE + "# on", "text": LINE + "# once"})
    session.write(first)
    assert session.read(session.file).decode() == LINE + "# once"


def test_a_stale_revision_is_refused(tmp_path: Path) -> None:
    session = opened(tmp_path)
    old = ask(session, do="add-broker", name="d")
    session.change(old)
    with pytest.raises(RequestRefused) as refused:
        session.change({**old, "name": "e"})
    assert refused.value.status == 409


@pytest.mark.parametrize("name", ["/etc/hostname", "../secret.yaml", "other.yaml", "sub/../../secret.yaml", ""])
def test_other_files_are_refused(tmp_path: Path, name: str) -> None:
    folder = tmp_path / "folder"
    folder.mkdir()
    (tmp_path / "secret.yaml").write_text("secret: 1\n")
    (folder / "other.yaml").write_text("secret: 1\n")
    session = opened(folder)
    with pytest.raises(RequestRefused) as refused:
        session.write(ask(session, file=name if name.startswith("/") else str(folder / name), text="gone"))
    assert refused.value.status == 403
    assert (tmp_path / "secret.yaml").read_text() == "secret: 1\n"
    assert (folder / "other.yaml").read_text() == "secret: 1\n"


@pytest.mark.parametrize("how", ["../secret.yaml", "link.yaml"])
def test_an_include_from_outside_is_neither_shown_nor_written(tmp_path: Path, how: str) -> None:
    folder = tmp_path / "folder"
    folder.mkdir()
    (tmp_path / "secret.yaml").write_text("links: [{between: [a, b]}]  # secret\n")
    os.symlink(tmp_path / "secret.yaml", folder / "link.yaml")
    session = opened(folder)
    session.write(ask(session, file=session.file, text=LINE + f"include: [{how}]\n"))
    page_data = session.data()
    assert list(page_data["studio"]["texts"]) == [session.file]
    assert "secret\n" not in str(page_data)
    assert "it is outside the root" in str(page_data["findings"])


@pytest.mark.slow
def test_a_file_replaced_by_a_symlink_to_outside_is_refused(tmp_path: Path) -> None:
    """Replace a file of the topology while the studio is running."""
    folder, secret = tmp_path / "folder", tmp_path / "secret.yaml"
    folder.mkdir()
    secret.write_text("topics: {}  # secret\n")
    (folder / "more.yaml").write_text("topics: {t: {publishers: [a], subscribers: [b]}}\n")
    session = opened(folder, "momlint: 1\nbrokers: {a: , b: }\nlinks: [{between: [a, b]}]\ninclude: [more.yaml]\n")
    more = str(folder / "more.yaml")
    assert list(session.data()["studio"]["texts"]) == [session.file, more]
    session.write(ask(session, file=more, text="topics: {}\n"))
    (folder / "more.yaml").unlink()
    os.symlink(secret, folder / "more.yaml")
    assert list(session.data()["studio"]["texts"]) == [session.file]
    for act in (lambda: session.write(ask(session, file=more, text="gone")), lambda: session.save(ask(session))):
        with pytest.raises(RequestRefused) as refused:
            act()
        assert refused.value.status == 403
    session.undo(ask(session))
    assert "# secret" not in str(session.data())
    assert secret.read_text() == "topics: {}  # secret\n"
    # Replace the folder too.
    folder.rename(tmp_path / "other")
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "elsewhere" / "topology.yaml").write_text("momlint: 1\nbrokers: {x: }\n")
    os.symlink(tmp_path / "elsewhere", folder)
    with pytest.raises(RequestRefused, match="not part of the topology"):
        session.write(ask(session, file=session.file, text="momlint: 1\nbrokers: {a: }\n"))
    session.change(ask(session, do="add-broker", name="c"))
    with pytest.raises(RequestRefused, match="is outside the topology's folder"):
        session.save(ask(session))
    assert (tmp_path / "elsewhere" / "topology.yaml").read_text() == "momlint: 1\nbrokers: {x: }\n"


def test_a_new_file_is_there_once_it_is_saved(tmp_path: Path) -> None:
    file = tmp_path / "new.yaml"
    session = StudioSession(str(file), Options(), b"momlint: 1\nbrokers:\n  a:\n")
    session.change(ask(session, do="add-broker", name="b"))
    session.change(ask(session, do="add-link", **{"from": "a", "to": "b"}))
    assert not file.exists()
    session.save(ask(session))
    assert file.read_text() == "momlint: 1\nbrokers:\n  a:\n  b:\nlinks:\n  - {between: [a, b]}\n"


@pytest.mark.parametrize(
    ("asked", "status"),
    [
        ({"do": "nothing"}, 400),
        ({"do": "add-broker", "name": ["x"]}, 400),
        ({"do": "add-broker", "name": "x" * 300}, 400),
        ({"do": "add-link", "from": "a", "to": "c", "cost": "much"}, 400),
        ({"do": "add-link", "from": "a", "to": "c", "cost": "inf"}, 400),
        ({"do": "add-topic", "name": "v", "publishers": "a"}, 400),
        ({"do": "add-broker", "name": "x", "estate": 7}, 422),
        ({"do": "add-broker", "name": "x", "estate": True}, 400),
        ({"do": "add-broker", "name": "x", "revision": None}, 409),
        ({"do": "add-broker", "name": "x", "revision": False}, 409),
    ],
)
def test_invalid_requests_are_refused(tmp_path: Path, asked: dict[str, Any], status: int) -> None:
    session = opened(tmp_path)
    with pytest.raises(RequestRefused) as refused:
        session.change(ask(session, **asked))
    assert refused.value.status == status
    assert session.read(session.file).decode() == LINE

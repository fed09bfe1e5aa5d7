"""Tests that the markers of an unfinished merge are named as such, in each kind of file."""

import json
from pathlib import Path

import pytest

pytestmark = [pytest.mark.every_case, pytest.mark.usefixtures("empty_folder")]

SHEET = 'momlint: 1\nbrokers:\n  hub:\n  "shop-{n}": {for_each: shops.csv}\nlinks: [[hub, "shop-*"]]\n'


def conflict(ours, theirs, ancestor=None):
    middle = "" if ancestor is None else f"||||||| base\n{ancestor}\n"
    return f"<<<<<<< HEAD\n{ours}\n{middle}=======\n{theirs}\n>>>>>>> feature\n"


#: The file with the conflict, which starts in its third line.
CONFLICTS = {
    "key": ("topology.yaml", "momlint: 1\nbrokers: [a, b]\n" + conflict("links: [[a, b]]", "links: [[b, a]]")),
    "item": ("topology.yaml", "momlint: 1\nbrokers:\n" + conflict("  - a", "  - b", "  - c")),
    "mosquitto": ("mosquitto.conf", "listener 1883\nconnection a\n" + conflict("address x:1883", "address y:1883")),
    "compose": ("compose.yaml", "services:\n  mq:\n" + conflict("    image: rabbitmq:3", "    image: rabbitmq:4")),
    "sheet": ("shops.csv", "n,city\n1,oslo\n" + conflict("2,bern", "2,riga")),
    "one-column": ("shops.csv", "n\n1\n" + conflict("2", "3")),
}


@pytest.mark.parametrize(("file", "text"), CONFLICTS.values(), ids=CONFLICTS)
def test_a_conflict_is_one_block_at_its_first_marker(run, file, text):
    Path(file).write_text(text)
    if file == "shops.csv":
        Path("topology.yaml").write_text(SHEET)
    out = run("check", ".").out
    assert out.count("the file has Git's conflict markers from an unfinished merge\n") == 1
    assert f"--> {file}:3:1" in out
    assert "help: resolve the conflict" in out
    assert "conflict markers" in run("check", ".", "--format=concise").out


def test_the_finding_keeps_its_message_for_baselines(run):
    Path("topology.yaml").write_text(CONFLICTS["key"][1])
    (finding,) = json.loads(run("check", ".", "--format=json").out)["findings"]
    assert finding["message"] == "expected a key, but `<<<<<<< HEAD` is not followed by `:`"


def test_a_marker_in_a_comment_explains_nothing(run):
    Path("topology.yaml").write_text("momlint: 1\n# <<<<<<< HEAD\n# =======\nbrokers: [a, b\n")
    out = run("check", ".").out
    assert "MOM101" in out
    assert "conflict" not in out

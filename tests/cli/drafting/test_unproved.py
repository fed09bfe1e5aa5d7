"""Tests that a draft of ``init`` or ``import`` requires only what is proved, and has the rest as comments."""

from pathlib import Path

import pytest
import yaml

from tests.support.repositories import mosquitto, run, write

pytestmark = pytest.mark.slow

#: `hub` gets `t/#` from `edge` twice, and `u/#` from `till` once.
FORKED = {
    "edge.conf": mosquitto("hub", "relay"),
    "relay.conf": mosquitto("hub"),
    "till.conf": mosquitto("hub", topic="u/# out"),
    "hub.conf": mosquitto(),
}
UNREAD = {"edge.conf": mosquitto("hub") + "include_dir /etc/mosquitto/elsewhere\n", "hub.conf": mosquitto()}


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def uncommented(text, first_line):
    """Return a text in which the comments from a line on are active."""
    head, _, tail = text.partition(first_line)
    return head + "".join(line.removeprefix("# ") for line in (first_line + tail).splitlines(keepends=True))


def test_a_flow_with_a_duplicate_is_a_comment():
    write(FORKED)
    run("init")
    text = Path("topology.yaml").read_text()
    assert "u/#" in yaml.safe_load(text)["topics"]
    assert run("check")[0] == 0
    write({"topology.yaml": uncommented(text, "topics:\n")})
    assert run("check")[0] == 1


def test_a_gap_makes_every_flow_a_comment():
    write(UNREAD)
    run("init")
    text = Path("topology.yaml").read_text()
    assert (run("check")[0], "topics" in yaml.safe_load(text)) == (0, False)
    write({"topology.yaml": uncommented(text, "# topics:\n")})
    assert run("check")[0] == 3


@pytest.mark.parametrize("existing", ["", "topics: {own: {publishers: [hub], never: [edge]}}\n"])
def test_the_additions_to_a_file_are_checked_with_it(existing):
    write(FORKED | {"topology.yaml": f"momlint: 1\ndeployment: .\n{existing}"})
    _, text = run("init", "--requirements", "topology.yaml")
    topics = yaml.safe_load(text)["topics"]
    assert [key for key, entry in topics.items() if "hub" in entry["subscribers"]] == ["u/#"]
    assert '#   "t/#": ' in text


def test_a_design_that_depends_on_a_gap_is_a_comment():
    write(UNREAD)
    run("import", "--design", ".", "--output", "design.yaml")
    text = Path("design.yaml").read_text()
    assert (run("check")[0], "design" in yaml.safe_load(text)) == (0, False)
    write({"design.yaml": uncommented(text[text.index("# momlint: 1\n") :], "# momlint: 1\n")})
    assert run("check")[0] == 3

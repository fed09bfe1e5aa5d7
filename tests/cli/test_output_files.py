"""Tests that no command replaces a file that someone wrote, unless it gets `--force`."""

from pathlib import Path

import pytest

from tests.tools.compose.designs import shops

pytestmark = pytest.mark.usefixtures("inputs")

RING = """\
momlint: 1
brokers: [a, b, c]
links: [{between: [a, b]}, {between: [b, c]}, {between: [c, a]}]
topics:
  news: {publishers: [a], subscribers: [b]}
failures: {tolerate: {links: 1}}
simulation: {traffic: [{topic: news}]}
"""
BRIDGE = "connection up\naddress hub:1883\ntopic sales/# out 1\n"
#: Each command that writes a file, with an ending that it accepts. The file's name follows.
COMMANDS = {
    "check": ("check in/ring.yaml -o", ".txt"),
    "check json": ("check in/brokers -f json -o", ".json"),
    "check sarif": ("check in/brokers -f sarif -o", ".json"),
    "check junit": ("check in/brokers -f junit -o", ".xml"),
    "check also": ("check in/ring.yaml --also gitlab=", ".json"),
    "certificate": ("check in/ring.yaml --certificate", ".json"),
    "baseline": ("baseline write in/ring.yaml -o", ".json"),
    "diff": ("diff in/ring.yaml in/ring.yaml -o", ".md"),
    "import": ("import in/brokers -o", ".yaml"),
    "import design": ("import in/brokers --design -o", ".yaml"),
    "plan": ("plan in/ring.yaml -o", ".yaml"),
    "render": ("render in/ring.yaml --to smv -o", ".smv"),
    "render yaml": ("render in/ring.yaml --to yaml -o", ".yaml"),
    "schema": ("schema -o", ".json"),
    "simulate": ("simulate in/ring.yaml --failures in/failures.txt -o", ".txt"),
    "simulate plot": ("simulate in/ring.yaml --failures in/failures.txt --plot", ".svg"),
    "view": ("view in/brokers -o", ".html"),
}
RECOGNISED = {
    "topology.yaml": shops(),
    "compose.yaml": "services:\n  hub:\n    image: eclipse-mosquitto:2.0\n",
    "shops.yaml": "brokers: [shop]\n",
    "shop.conf": BRIDGE,
    "momlint.toml": "",
    "known.json": '{\n  "version": 1,\n  "findings": []\n}\n',
    "proof.json": '{"momlint-certificate": 1}\n',
}


@pytest.fixture
def inputs(empty_folder):
    Path("in/brokers").mkdir(parents=True)
    Path("in/ring.yaml").write_text(RING)
    Path("in/failures.txt").write_text("at 10 fail a--b\n")
    Path("in/brokers/shop.conf").write_text(BRIDGE)


def write_with(run, command, file, *more):
    words = COMMANDS[command][0].split()
    return run(*words[:-1], *([words[-1] + file] if words[-1].endswith("=") else [words[-1], file]), *more)


@pytest.mark.parametrize("file", ["topology.yaml", "compose.yaml"])
@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.sample(12)
def test_a_topology_or_a_deployment_is_replaced_only_by_force(run, command, file):
    Path(file).write_text(RECOGNISED[file])
    code, _, errors = write_with(run, command, file)
    assert (code, Path(file).read_text()) == (2, RECOGNISED[file])
    assert "was not replaced; choose another file, or pass --force" in errors
    assert write_with(run, command, file, "--force").code in (0, 1)
    assert Path(file).read_text() != RECOGNISED[file]


@pytest.mark.parametrize("command", sorted(COMMANDS.keys() - {"import design"}))
@pytest.mark.sample(6)
def test_an_empty_file_and_the_same_output_are_replaced(run, command):
    file = f"out{COMMANDS[command][1]}"
    Path(file).touch()
    first = write_with(run, command, file).code
    assert first in (0, 1)
    assert Path(file).stat().st_size
    assert write_with(run, command, file).code == first


@pytest.mark.parametrize("command", sorted(COMMANDS.keys() - {"import", "import design", "render yaml"}))
@pytest.mark.sample(5)
def test_an_earlier_output_that_is_no_topology_is_replaced(run, command):
    file = Path(f"out{COMMANDS[command][1]}")
    first = write_with(run, command, str(file)).code
    earlier = file.read_text() + "\n\n"
    file.write_text(earlier)
    assert write_with(run, command, str(file)).code == first
    assert file.read_text() != earlier


@pytest.mark.parametrize("command", ["import", "import design", "render yaml"])
def test_a_written_topology_with_an_edit_is_kept(run, command):
    Path("out.yaml").touch()
    assert write_with(run, command, "out.yaml").code == 0
    edited = Path("out.yaml").read_text() + "# Reviewed\n"
    Path("out.yaml").write_text(edited)
    assert write_with(run, command, "out.yaml").code == 2
    assert Path("out.yaml").read_text() == edited


@pytest.mark.parametrize("file", RECOGNISED)
def test_a_report_replaces_no_recognised_file(run, file):
    Path("kept").mkdir()
    text = RECOGNISED[file] or 'select = ["MOM8"]\n'
    Path("kept", file).write_text(text)
    assert write_with(run, "check", f"kept/{file}").code == 2
    assert Path("kept", file).read_text() == text


def test_a_refused_output_stops_the_others(run):
    Path("topology.yaml").write_text(shops())
    assert run("check", "in/ring.yaml", "--also", "json=report.json", "-o", "topology.yaml").code == 2
    assert not Path("report.json").exists()


def test_force_replaces_no_input_of_the_run(run):
    assert run("check", "in/ring.yaml", "-o", "in/ring.yaml", "--force").code == 2
    assert Path("in/ring.yaml").read_text() == RING

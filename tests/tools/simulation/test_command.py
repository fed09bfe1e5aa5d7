"""Tests the `momlint simulate` command: errors, options and plots."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from momlint.cli import main
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

REPORT = CHECKOUT / "examples" / "protocols" / "sites" / "report"
TOPOLOGY = f"{REPORT}/crash.yaml"
SCRIPT = f"{REPORT}/crash.txt"


def test_a_bad_line_is_a_finding_and_nothing_runs(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    script = tmp_path / "script.txt"
    script.write_text("Subscriber subscriber0 Subscribe A\nCrush broker0\nWait x\n")
    assert main(["simulate", TOPOLOGY, "--script", str(script)]) == 1
    text = capsys.readouterr().out
    assert f"--> {script}:2:1" in text
    assert "no step begins with `Crush`; did you mean `Crash`?" in text
    assert main(["simulate", TOPOLOGY, "--script", str(script), "-f", "json"]) == 1
    report = json.loads(capsys.readouterr().out)
    assert [(finding["code"], finding["span"]["start"]) for finding in report["findings"]] == [
        ("MOM102", {"line": 2, "column": 1}),
        ("MOM102", {"line": 3, "column": 6}),
    ]
    assert report["summary"]["errors"] == 2


def test_script_with_invalid_utf8(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    script = tmp_path / "script.txt"
    script.write_bytes(b"Status\n\xff\xfe\n")
    assert main(["simulate", TOPOLOGY, "--script", str(script)]) == 1
    assert f"{script}:2:1" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([TOPOLOGY], "name the script with --script"),
        ([TOPOLOGY, "--script", "nothere.txt"], "nothere.txt: "),
        ([TOPOLOGY, "--script", SCRIPT, "--policy", "flooding"], "--policy: there is no policy `flooding`"),
        ([TOPOLOGY, "--script", SCRIPT, "--policy", "flooding/none", "--all"], "--policy and --all: choose one"),
        ([TOPOLOGY, "--script", SCRIPT, "--runs", "0"], "--runs must be from 1 to 100,000, not 0"),
        ([TOPOLOGY, "--script", SCRIPT, "--format", "xml"], "--format"),
        ([TOPOLOGY, "--script", SCRIPT, "--log", "--runs", "2"], "--log requires a single run"),
        ([TOPOLOGY, "--script", SCRIPT, "--jobs", "2", "--spark", "local"], "choose one"),
        ([TOPOLOGY, "--script", SCRIPT, "-o", SCRIPT], "is read by this run"),
        ([str(CHECKOUT / "examples/topologies/triangle/topology.yaml"), "--script", SCRIPT], "found no `sites`"),
    ],
)
def test_wrong_usage(arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["simulate", *arguments]) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("s0: {brokers", "s0: {parent: s4, brokers", "the sites are not a tree"),
        ("site: s3, publishes", "site: s9, publishes", "cannot simulate this topology"),
        ("order: fifo", "order: fife", "this topology"),
    ],
)
def test_invalid_topology_is_rejected(
    old: str, new: str, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """A topology with errors such as MOM821 cannot be simulated."""
    text = Path(TOPOLOGY).read_text(encoding="utf-8")
    assert text.count(old) == 1
    topology = tmp_path / "estate.yaml"
    topology.write_text(text.replace(old, new))
    assert main(["simulate", str(topology), "--script", SCRIPT]) == 2
    assert message in capsys.readouterr().err


def test_undeclared_topics_give_a_warning(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    script = tmp_path / "script.txt"
    script.write_text("Subscriber subscriber0 Subscribe new\nPublisher publisher3 Publish 1 Ontopic new Interval 0\n")
    assert main(["simulate", TOPOLOGY, "--script", str(script)]) == 0
    streams = capsys.readouterr()
    assert "subscriber0 subscribes to new and publisher3 publishes new" in streams.err


def test_a_log(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["simulate", TOPOLOGY, "--script", SCRIPT, "--log", "-f", "json"]) == 0
    (outcome,) = json.loads(capsys.readouterr().out)["policies"].values()
    lines = [line for _, line in outcome["log"]]
    assert lines[:2] == ["subscriber0 → broker0: subscriber0 subscribes to /p00-0", "broker0 crashes"]
    assert "broker00 takes over from broker0" in lines


@pytest.mark.slow
def test_a_plot_is_the_same_svg_each_time(tmp_path: Path) -> None:
    for name in ("one.svg", "two.svg"):
        arguments = [TOPOLOGY, "--script", SCRIPT, "--all", "--plot", str(tmp_path / name), "-o", str(tmp_path / "out")]
        assert main(["simulate", *arguments]) == 0
    assert (tmp_path / "one.svg").read_bytes() == (tmp_path / "two.svg").read_bytes()
    root = ElementTree.parse(tmp_path / "one.svg").getroot()
    assert root.tag == "{http://www.w3.org/2000/svg}svg"
    words = {"".join(node.itertext()).strip() for node in root.iter("{http://www.w3.org/2000/svg}text")}
    assert {"flooding/none", "filtering/total", "deliveries", "milliseconds"} <= words


@pytest.mark.slow
@pytest.mark.parametrize(("package", "message"), [("simpy", "simulate needs simpy"), ("matplotlib", "--plot needs")])
def test_without_the_extra(package: str, message: str, tmp_path: Path) -> None:
    """A missing optional package gives installation instructions."""
    program = (
        "import sys, importlib.machinery as m\n"
        "class Nothing:\n"
        "    def find_spec(self, name, path=None, target=None):\n"
        f"        if name.split('.')[0] == {package!r}: raise ModuleNotFoundError(name)\n"
        "sys.meta_path.insert(0, Nothing())\n"
        "from momlint.cli import main\n"
        f"sys.exit(main(['simulate', {TOPOLOGY!r}, '--script', {SCRIPT!r}, '--plot', {str(tmp_path / 'x.svg')!r}]))\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=False, timeout=HANG_SECONDS
    )
    assert done.returncode == 2
    assert message in done.stderr
    assert '"simpy>=4.1"' in done.stderr


@pytest.mark.slow
def test_startup_does_not_import_simulation_packages() -> None:
    program = "import sys; import momlint.cli.app; from momlint.checking import lint_units; print(*sorted(sys.modules))"
    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True, timeout=HANG_SECONDS
    )
    loaded = {name.split(".")[0] for name in done.stdout.split()}
    assert loaded & {"simpy", "matplotlib"} == set()

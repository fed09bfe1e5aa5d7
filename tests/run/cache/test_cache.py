"""Test the cache of ``check``. The oracle is the same command with ``--no-cache``."""

import json
import os
import random
import re
import shutil
import subprocess
import sys

import pytest

from momlint.run.cache import store
from momlint.run.checking import Run
from momlint.run.inputs import Inputs
from momlint.version import __version__
from tests.findings.masking.deployments import HALVES, PRODUCTS, deployment
from tests.run.cache.cached_runs import BRIDGE, CHAIN, COMPOSE, LISTENER, mutate, write
from tests.support.budget import SCALE
from tests.support.paths import CHECKOUT, EXAMPLE_FOLDERS
from tests.support.verdicts import MIXED_STATES

LOOP = BRIDGE.format("a")


@pytest.mark.slow
def test_the_cache_keeps_the_verdict_record(check):
    def states():
        report = json.loads(check("--format", "json", "--ignore", "MOM809", "sites").out)
        return {entry["file"].split("/")[1]: entry["state"] for entry in report["verdict"]["requirements"]}

    write({f"sites/{name}": text for name, text in MIXED_STATES.items()})
    expected = {state: state for state in ("holds", "fails", "doubted", "depends-on-gap")}
    assert (states(), check.hit) == (expected, False)
    assert (states(), check.hit) == (expected, True)
    write({"sites/fails/edge.conf": MIXED_STATES["holds/edge.conf"]})
    assert (states(), check.hit) == (expected | {"fails": "holds"}, False)


@pytest.mark.slow
def test_unrelated_changes_and_new_timestamps_keep_the_result(check):
    write({"README.md": "Hello\n", "old.py": "pass\n", "logo.png": ""})
    assert "No faults found" in check().out
    assert not check.hit
    write({"README.md": "Goodbye\n", "package.json": "{}", **CHAIN})
    os.remove("old.py")
    os.remove("logo.png")
    check()
    assert check.hit


@pytest.mark.slow
def test_an_edit_that_keeps_the_size_and_the_timestamp_is_seen(check):
    write({"c.conf": LISTENER + BRIDGE.format("x")})
    assert check().code == 0
    before = os.stat("c.conf")
    write({"c.conf": LISTENER + LOOP})
    os.utime("c.conf", ns=(before.st_atime_ns, before.st_mtime_ns))
    assert "MOM801" in check().out


#: The files before, and a change that gives another report.
CHANGES = {
    "new broker": ({}, {"sub/d.conf": LISTENER}),
    "new fragment": ({"c.conf": f"{LISTENER}include_dir .d\n", ".d/x.txt": ""}, {".d/x.conf": LOOP}),
    "missing file": ({"compose.yaml": COMPOSE.format("hub.cfg")}, {"hub.cfg": LISTENER}),
    "file of any name": ({"compose.yaml": COMPOSE.format("hub.md"), "hub.md": ""}, {"hub.md": "topic"}),
    "unrelated file becomes an input": ({"x.yaml": "a: 1\n"}, {"x.yaml": "momlint: 1\nbrokers: 3\n"}),
    "variable file": ({"c.conf": LISTENER + BRIDGE.format("${PEER}")}, {".env": "PEER=a\n"}),
    "ignore file": ({}, {".gitignore": "a.conf\n"}),
    "configuration of a parent": ({"c.conf": LISTENER + LOOP}, {"../momlint.toml": 'ignore = ["MOM801"]\n'}),
    "configuration": ({"pyproject.toml": ""}, {"pyproject.toml": '[tool.momlint]\nformat = "json"\n'}),
}


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.slow
@pytest.mark.sample(3)
def test_everything_that_a_run_consults_is_compared(check, change):
    before, after = CHANGES[change]
    write(before)
    first = check()
    assert check() == first
    assert check.hit
    write(after)
    assert check() != first


@pytest.mark.slow
def test_a_retargeted_link_is_seen(check):
    write({".one": LISTENER, ".two": LISTENER + LOOP})
    for target, code in ((".one", 0), (".two", 1)):
        os.remove("c.conf")
        os.symlink(target, "c.conf")
        assert check().code == code


@pytest.mark.slow
def test_a_baseline_and_a_variable_file_are_compared(check, run):
    write({"c.conf": LISTENER + BRIDGE.format("${PEER}"), "../vars": "PEER=x\n"})
    options = "--var-file", "../vars", "--baseline", "../known.json"
    run("baseline", "write", *options[:2], "-o", "../known.json")
    assert check(*options).code == 0
    write({"../vars": "PEER=a\n"})
    assert check(*options).code == 1
    run("baseline", "write", *options[:2], "-o", "../known.json")
    assert check(*options).code == 0
    assert "hides" in check(*options).err
    assert check.hit


@pytest.mark.slow
def test_the_environment_of_the_report_is_in_the_key(check, monkeypatch):
    write({"c.conf": LISTENER + LOOP})
    plain = check(), check("-f", "github")
    monkeypatch.setenv("FORCE_COLOR", "1")
    assert check() != plain[0]
    monkeypatch.setenv("GITHUB_WORKSPACE", os.path.dirname(os.getcwd()))
    assert check("-f", "github") != plain[1]


@pytest.mark.slow
def test_no_other_module_reads_the_environment():
    """The recording does not cover variables. These modules use them only for runs or output that is not cached."""
    known = "cli", "workers", "cache", "studio", "lsp", "simulation", "git.py", "nusmv.py", "programs.py"
    readers = {
        file.relative_to(CHECKOUT / "momlint")
        for file in (CHECKOUT / "momlint").rglob("*.py")
        if re.search(r"os\.environ|os\.getenv|expanduser\(|expandvars\(", file.read_text())
    }
    assert {file.as_posix() for file in readers if set(known).isdisjoint(file.parts)} == {"checking/results.py"}


@pytest.mark.slow
def test_only_the_tracked_state_of_ignored_files_counts_in_the_git_index(check):
    write({".gitignore": "d.conf\n", "d.conf": LISTENER})
    subprocess.run("git init -q && git add a.conf", shell=True, check=True)
    first = check()
    subprocess.run(["git", "add", "b.conf"], check=True)
    check()
    assert check.hit
    subprocess.run(["git", "add", "-f", "d.conf"], check=True)
    assert check() != first


@pytest.mark.slow
def test_changed_reads_no_deployment_for_an_unrelated_file(check):
    write({"README.md": "", "compose.yaml": COMPOSE.format("hub.cfg"), "hub.cfg": LISTENER})
    check()
    write({"README.md": "New\n"})
    assert check("--changed", "README.md") == (0, "", "")
    assert check.hit
    assert check("--changed", "README.md", "-o", "a.conf").code == 2
    assert check("--changed", "hub.cfg").out
    write({"compose.yaml": COMPOSE.format("README.md")})
    assert check("--changed", "README.md").out


@pytest.mark.slow
def test_a_run_that_depends_on_time_or_on_a_program_is_not_stored(check, monkeypatch):
    write({"c.conf": LISTENER + LOOP})
    assert check("--timeout", "0.000001").code == 3
    assert check("missing.conf").code == 2
    units = Inputs.units
    monkeypatch.setattr(Inputs, "units", lambda *a, **k: subprocess.run(["true"], check=True) and units(*a, **k))
    check()
    assert not check.entries()


@pytest.mark.slow
def test_a_file_that_changes_during_the_run_or_just_before_is_not_stored(check, run, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("momlint.base.recording.TICK_NANOSECONDS", 10**12)
        check()
    assert not check.entries()
    checked = Run.check

    def check_and_truncate(*arguments):
        report = checked(*arguments)
        os.truncate("a.conf", 0)
        return report

    monkeypatch.setattr(Run, "check", check_and_truncate)
    run("check")
    assert not check.entries()


@pytest.mark.parametrize(
    "file", ["source/readers/checks/rule.py", f"source-{__version__}.dist-info/RECORD"], ids=["checkout", "wheel"]
)
def test_a_changed_installation_uses_other_entries(check, monkeypatch, tmp_path, file):
    monkeypatch.setattr("momlint.version.__file__", str(tmp_path / "source/version.py"))
    for text, hit in (("1", False), (None, True), ("22", False)):
        write({tmp_path / file: text} if text else {})
        check()
        assert check.hit == hit


@pytest.mark.parametrize("damage", [lambda data: data[:-9], lambda data: data.replace(b"faults", b"vaults")])
@pytest.mark.slow
def test_a_damaged_entry_is_ignored_and_replaced(check, damage):
    check()
    for entry in check.entries():
        entry.write_bytes(damage(entry.read_bytes()))
    for hit in (False, True):
        check()
        assert check.hit == hit


@pytest.mark.slow
def test_the_cache_can_be_moved_turned_off_or_unusable(check, run, monkeypatch):
    import momlint

    momlint.check(".")
    check("--cache-dir", "a.conf/cache")
    check("--cache-dir", "kept")
    check("--cache-dir", "kept")
    assert check.hit
    monkeypatch.setenv("MOMLINT_NO_CACHE", "1")
    check()
    assert not check.folder.exists()


@pytest.mark.slow
def test_clean_and_eviction_remove_only_entries(check, run, monkeypatch):
    write({check.folder / "notes.txt": "", check.folder / "mine.momlint-cache": ""})
    own = check.entries()
    monkeypatch.setattr(store, "MAX_ENTRIES", 2)
    for form in ("text", "json", "concise"):
        check("-f", form)
    assert len(check.entries()) == 4
    assert run("clean") == (0, "Removed 2 cache entries.\n", "")
    assert check.entries() == own
    assert run("clean", "--cache-dir", "nowhere").out == "Removed 0 cache entries.\n"


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(5)
def test_entries_hold_no_secret(check, run, product):
    write(deployment(product))
    run("check", "--var", "X=" + "".join(HALVES), "--also", "json=../report.json")
    assert check.entries()
    for entry in check.entries():
        assert not any(half in entry.read_text() for half in HALVES)
        assert entry.stat().st_mode & 0o077 == 0


@pytest.mark.slow
def test_concurrent_runs_agree(check):
    command, environment = [sys.executable, "-m", "momlint", "check"], {**os.environ, "PYTHONPATH": str(CHECKOUT)}
    processes = [subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) for _ in range(3)]
    assert {process.communicate()[0] for process in processes} == {check().out}
    assert {entry.suffix for entry in check.entries()} == {".momlint-cache"}


FORMATS = "ansible", "compose", "kubernetes", "rabbitmq", "scripts", "terraform", "templates", "own-rules"
MORE = "cloudformation", "ecs", "helm", "instructions", "kustomize", "mirrormaker", "qpid", "requirements", "strimzi"


@pytest.mark.slow
@pytest.mark.parametrize("example", [*FORMATS, *(pytest.param(name, marks=pytest.mark.release) for name in MORE)])
@pytest.mark.sample(1)
def test_reports_are_identical_after_random_changes(check, example):
    rng, hits = random.Random(example), 0
    shutil.copytree(EXAMPLE_FOLDERS[example], ".", dirs_exist_ok=True)
    write({"README.md": ""})
    for _ in range(2 * SCALE):
        check("-f", "json")
        hits += check.hit
        check("--changed", str(mutate(rng)))
        hits += check.hit
        check("-f", "json")
    assert hits


def test_a_check_removes_the_entries_of_an_earlier_format(check):
    outdated = check.folder / f"{'0' * 32}.momlint-cache"
    write({outdated: "rendered output"})
    check()
    assert not outdated.exists()

"""Set up all tests: their stages and their shared fixtures."""

import gc
import io
import itertools
import os
import sys
from collections import Counter
from pathlib import Path

import pytest
from hypothesis import HealthCheck, is_hypothesis_test, settings
from hypothesis.internal.conjecture import providers

from momlint.base import spreading
from momlint.cli import console, main
from tests.cli.topologies import BLACK_HOLE, GOOD, WARNING
from tests.support.budget import SCALE, unsampled_cases
from tests.support.commands import Ran, Run

#: The fast stage runs this many cases of a test.
FAST_CASES = 2
#: A costly session fixture → the group of the tests that use it. A group runs in one process.
FIXTURE_GROUPS = {"needs_spark": "spark", "hooks": "pre-commit"}
_folder_numbers = itertools.count()

# The command line makes similar settings for its own process.
gc.set_threshold(50_000)
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

# Tests of the cache turn it on, with a folder of their own.
os.environ["MOMLINT_NO_CACHE"] = "1"

# The speed of the machine must not decide where a test's work runs. Tests of the workers set this themselves.
spreading.SPREAD_SECONDS = float("inf")
# Nor must it decide whether standard error gets a line of progress.
console.LOG_INTERVAL = 86_400.0

# Each run draws the same examples, so that a commit has one result.
settings.register_profile(
    "momlint", max_examples=100 * SCALE, deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("momlint")
# Hypothesis also draws the constants of all imported modules. It must parse each module for that, and the
# examples of a test then depend on the tests that ran before it.
pytest.MonkeyPatch().setattr(providers, "_get_local_constants", providers.Constants)


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Hide the collected tests from the garbage collector. Each scan of them is slow and counts against time limits."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Give each case its group and its stage. The further cases of a quick test move to the slow stage."""
    for item in unsampled_cases(items):
        item.add_marker(pytest.mark.release)
    items.sort(key=_start_rank)
    fast_cases = Counter()
    for item in items:
        # tests/brokers has its own groups.
        if not item.nodeid.startswith("tests/brokers/"):
            item.add_marker(pytest.mark.xdist_group(_group_of(item)))
        if any(item.get_closest_marker(name) for name in ("slow", "release", "every_case")):
            continue
        fast_cases[item.function] += 1
        # Hypothesis needs several seconds to start in each process.
        if fast_cases[item.function] > FAST_CASES or is_hypothesis_test(item.function):
            item.add_marker(pytest.mark.slow)


def pytest_terminal_summary(terminalreporter, config):
    """Add the slowest files to ``--durations``. Many quick cases can cost more than one slow test."""
    if config.option.durations is None:
        return
    seconds = Counter()
    for report in itertools.chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            seconds[report.fspath] += report.duration
    terminalreporter.write_sep("=", f"slowest files, of {seconds.total():.0f}s in all")
    for file, duration in seconds.most_common(config.option.durations or None):
        terminalreporter.write_line(f"{duration:.2f}s {file}")


def _start_rank(item: pytest.Function) -> int:
    """Order the stage release, which must not end with a long group. Spark must not compete with many brokers."""
    if item.get_closest_marker("lengthy"):
        return 0
    if not item.get_closest_marker("release"):
        return 4
    if item.nodeid.startswith("tests/brokers/"):
        return 1 if "trials" in item.fixturenames else 2
    return 3 if _group_of(item) == "spark" else 4


def _group_of(item: pytest.Function) -> str:
    """Return the group of a test for ``--dist loadgroup``. By default, the tests of a file stay together."""
    for fixture, group in FIXTURE_GROUPS.items():
        if fixture in item.fixturenames:
            return group
    return item.module.__name__


@pytest.fixture
def tmp_path(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create an empty folder. pytest's own fixture lists the folders of all earlier tests to choose a name."""
    return tmp_path_factory.mktemp(f"{request.node.originalname[:25]}_{next(_folder_numbers)}", numbered=False)


@pytest.fixture
def every_gap(monkeypatch):
    """Report every gap, also one that cannot change the verdict. Use it to test what a reader records."""
    monkeypatch.setattr("momlint.deployments.incomplete.MAX_SEARCH", -1)


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Run:
    """Return a function that runs momlint and gives its exit code, standard output and standard error."""
    for name in ("NO_COLOR", "FORCE_COLOR", "MOMLINT_DEBUG", "GITHUB_WORKSPACE", "CI_PROJECT_DIR"):
        monkeypatch.delenv(name, raising=False)

    def call(*arguments: str, stdin: bytes = b"") -> Ran:
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(stdin), encoding="utf-8"))
        code = main(arguments)
        captured = capsys.readouterr()
        assert "Traceback" not in captured.err
        return Ran(code, captured.out, captured.err)

    return call


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a working folder with three sample topologies and an empty configuration."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "momlint.toml").write_text("")
    (tmp_path / "good.mom.yaml").write_text(GOOD)
    (tmp_path / "bad.yaml").write_text(BLACK_HOLE)
    (tmp_path / "warning.mom.yaml").write_text(WARNING)
    return tmp_path


@pytest.fixture
def repository(tmp_path, monkeypatch):
    """Make an empty folder called ``repository`` the working directory."""
    folder = tmp_path / "repository"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder


@pytest.fixture
def without_causes(monkeypatch):
    """Skip the searches for the edit that repairs a finding. They change no verdict, and take most of the time."""
    monkeypatch.setattr("momlint.checking.pipeline.needs_root_causes", lambda *_: False)
    monkeypatch.setattr("momlint.checking.pipeline.needs_corrections", lambda *_: False)


@pytest.fixture
def empty_folder(tmp_path, monkeypatch):
    """Make `tmp_path` the working directory."""
    monkeypatch.chdir(tmp_path)

"""Tests that a check that times out is undecided, and that other findings are still reported."""

from __future__ import annotations

import json
import os
import random
import signal
import threading
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from momlint.base import clock
from momlint.base.clock import cpu_seconds, limited, listening, with_timer_paused
from momlint.base.process_limit import ProcessLimit
from momlint.checking import Options, lint_bytes, merge
from momlint.cli import main
from momlint.prove.routed.cases import CutQuery
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.rules.routed.checks import CHECKS
from momlint.solvers.routed import SmtEngine
from tests.hostile.fake_time import FakeTime
from tests.support.cancelling import cancel_after
from tests.support.timing import HANG_SECONDS, scaled, spin, use_cpu, work_seconds

TRIANGLE = """\
momlint: 1
brokers: {1: , 2: , 3: , 4: }
links: [{between: [1, 2]}, {between: [2, 3]}, {between: [1, 3]}]
topics: {t: {publishers: [1], subscribers: [2]}}
failures: {tolerate: {links: 1}}
"""


def check(text: str, **options: object) -> tuple[dict[str, list[str]], bool]:
    """Return the messages by rule code, and whether the fault tolerance was proved."""
    wanted = Options(**options)  # type: ignore[arg-type]
    report = merge([lint_bytes(text.encode(), "x.mom.yaml", wanted)], wanted)
    assert report.failures == []
    found: dict[str, list[str]] = {}
    for finding in report.findings:
        found.setdefault(finding.code, []).append(finding.message)
    assert report.summary.undecided == len(found.get("MOM901", []))
    return found, bool(report.proof.promise_kept)


def test_work_within_the_limit_returns_its_result() -> None:
    assert limited(5.0, lambda: 3) == 3
    with pytest.raises(KeyError):
        limited(5.0, lambda: {}[1])
    assert signal.getsignal(signal.SIGALRM) == signal.SIG_DFL
    assert signal.getitimer(signal.ITIMER_REAL) == (0.0, 0.0)


@pytest.mark.slow
def test_timers_share_and_restore_the_signal_handler() -> None:
    before = signal.signal(signal.SIGALRM, signal.SIG_IGN)
    try:
        with listening():
            assert limited(0.2, spin) is None
            with listening():
                assert limited(5.0, lambda: 3) == 3
            assert limited(0.2, spin) is None
        assert signal.getsignal(signal.SIGALRM) == signal.SIG_IGN
        assert limited(0.2, spin) is None
        assert signal.getsignal(signal.SIGALRM) == signal.SIG_IGN
    finally:
        signal.signal(signal.SIGALRM, before)


@pytest.mark.slow
def test_work_over_the_limit_is_stopped() -> None:
    started = cpu_seconds()
    assert limited(0.2, spin) is None
    assert 0.2 <= cpu_seconds() - started < 5
    assert signal.getitimer(signal.ITIMER_REAL) == (0.0, 0.0)


def test_a_cancellation_at_any_point_leaves_no_timer_running() -> None:
    """A forgotten timer would interrupt later work, or end the process once its handler is gone."""

    def nested() -> object:
        return limited(600, lambda: with_timer_paused(lambda: limited(600, lambda: "done")))

    point = 1
    while cancel_after(nested, point):
        assert signal.setitimer(signal.ITIMER_REAL, 0) == (0.0, 0.0), point
        assert clock._Clock.running is None, point
        point += 1
    assert point > 20


def test_time_without_the_cpu_does_not_count() -> None:
    assert limited(0.1, lambda: time.sleep(0.3) or "done") == "done"


def test_work_that_blocks_is_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clock, "_MIN_HANG_SECONDS", 0.0)
    assert limited(0.02, lambda: time.sleep(HANG_SECONDS) or "woken") is None


def test_work_that_waits_for_a_limited_process_does_not_hang(monkeypatch: pytest.MonkeyPatch) -> None:
    elapsed = FakeTime(monkeypatch)

    def hangs_while(look: Callable[[], object]) -> bool:
        for _ in range(100):
            elapsed.now += 60
            look()
            if clock._Clock.running.has_expired():
                return True
        return False

    assert limited(60, lambda: hangs_while(ProcessLimit(os.getpid(), 600).is_reached)) is False
    assert limited(60, lambda: hangs_while(list)) is True


@pytest.mark.slow
def test_nested_timers() -> None:
    """The outer timer pauses while the inner one runs."""

    def inner_first() -> str:
        assert limited(0.6, spin) is None
        return "done"

    assert limited(0.4, inner_first) == "done"

    def outer_after() -> None:
        assert limited(0.2, lambda: 1) == 1
        spin()

    started = work_seconds()
    assert limited(0.3, outer_after) is None
    assert work_seconds() - started < 5


@pytest.mark.slow
def test_a_timer_can_be_paused() -> None:
    def waits() -> str:
        assert with_timer_paused(lambda: use_cpu(0.6)) is None
        # Timers started during the pause still run.
        assert with_timer_paused(lambda: limited(0.2, spin)) is None
        return with_timer_paused(lambda: limited(5.0, lambda: "done")) or "late"

    assert limited(0.4, waits) == "done"

    def goes_on_after() -> None:
        with_timer_paused(lambda: use_cpu(0.1))
        spin()

    started = cpu_seconds()
    assert limited(0.3, goes_on_after) is None
    assert 0.4 <= cpu_seconds() - started < 5
    assert with_timer_paused(lambda: 3) == 3
    assert signal.getitimer(signal.ITIMER_REAL) == (0.0, 0.0)


@pytest.mark.slow
def test_a_swallowed_timeout_is_raised_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clock, "_REPEAT_SECONDS", 0.2)

    def deaf() -> None:
        try:
            spin()
        except clock.OutOfTime:
            spin()

    started = work_seconds()
    assert limited(0.2, deaf) is None
    assert work_seconds() - started < 5


@pytest.mark.slow
def test_imports_are_not_interrupted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "takes_its_time.py").write_text("from tests.support.timing import use_cpu\nuse_cpu(0.3)\nWHOLE = 1\n")
    monkeypatch.syspath_prepend(tmp_path)

    def load() -> None:
        import takes_its_time

        loaded.append(takes_its_time.WHOLE)
        spin()

    loaded: list[int] = []
    assert limited(0.1, load) is None
    assert loaded == [1]


@pytest.mark.slow
def test_other_threads_have_no_alarm() -> None:
    found: list[int | None] = []
    thread = threading.Thread(target=lambda: found.append(limited(0.01, lambda: use_cpu(0.1) or 7)))
    thread.start()
    thread.join()
    assert found == [7]


def test_fault_tolerance_is_proved_without_a_timeout() -> None:
    assert check(TRIANGLE, timeout=30.0) == ({"MOM203": ["broker `4` has no link"]}, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("engine", "choice", "name"),
    [(GraphEngine, "graph", "graph"), (SmtEngine, "smt", "smt"), (GraphEngine, "auto", "graph")],
)
def test_an_engine_that_hangs(
    engine: type[GraphEngine | SmtEngine], choice: str, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine, "decide", spin)
    started = work_seconds()
    found, kept = check(TRIANGLE, engine=choice, timeout=scaled(0.3))
    assert work_seconds() - started < 15
    assert any(f"{name} found no answer within {scaled(0.3):g} s" in message for message in found["MOM901"])
    assert found["MOM203"] == ["broker `4` has no link"]
    assert not kept


@pytest.mark.parametrize(("engine", "choice"), [(GraphEngine, "graph"), (SmtEngine, "smt"), (GraphEngine, "auto")])
@pytest.mark.slow
def test_a_survey_that_hangs(
    engine: type[GraphEngine | SmtEngine], choice: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine, "survey", spin)
    found, kept = check(TRIANGLE, engine=choice, timeout=scaled(0.3))
    assert len(found["MOM901"]) == 1
    assert not kept


@pytest.mark.slow
def test_a_search_by_cases_that_hangs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(CutQuery, "decide", spin)
    found, kept = check(TRIANGLE.replace("links: 1}", "links: 2}"), timeout=scaled(0.3), select=("MOM502", "MOM901"))
    assert len(found["MOM901"]) == 1
    assert not kept


@pytest.mark.parametrize("code", ["MOM502", "MOM301", "MOM601"])
@pytest.mark.slow
def test_a_rule_that_hangs(code: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(CHECKS[code].replace(":", "."), spin)
    found, kept = check(TRIANGLE, timeout=scaled(0.3))
    assert found["MOM901"] == [f"undecided: whether {code} applies: the time limit of {scaled(0.3):g} s was reached"]
    assert "MOM203" in found
    assert not kept


@pytest.mark.slow
def test_an_overlay_that_is_never_built(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.rules.routed.service_levels.build", spin)
    found, kept = check(TRIANGLE, timeout=scaled(0.3))
    assert found == {
        "MOM901": [f"undecided: this topology was not checked: the time limit of {scaled(0.3):g} s was reached"]
    }
    assert not kept


@pytest.mark.parametrize("options", [[], ["--shard-seconds", "600"]])
@pytest.mark.release
def test_a_large_topology(options: list[str], tmp_path: Path) -> None:
    """Check 700 brokers with all-to-all traffic, budgets and 2,000 tolerated failures."""
    draw = random.Random(1)
    links = {(draw.randrange(i), i) for i in range(1, 700)}
    while len(links) < 2000:
        tail, head = sorted(draw.sample(range(700), 2))
        links.add((tail, head))
    everyone = ", ".join(f"b{i}" for i in range(700))
    text = "momlint: 1\nbrokers: {" + ", ".join(f"b{i}: " for i in range(700)) + "}\nlinks:\n"
    text += "".join(f"  - {{between: [b{a}, b{b}], latency_ms: {draw.randrange(50)}}}\n" for a, b in sorted(links))
    text += f"topics: {{t: {{publishers: [{everyone}], subscribers: [{everyone}], max_hops: 5, max_latency_ms: 50}}}}\n"
    (tmp_path / "x.mom.yaml").write_text(text + "failures: {tolerate: {links: 1}}\n")
    report = tmp_path / "report"
    arguments = [
        "check",
        str(tmp_path),
        "--timeout",
        str(scaled(1)),
        "--format",
        "json",
        "--output",
        str(report),
        *options,
    ]
    started = work_seconds()
    code = main(arguments)
    passed = work_seconds() - started
    found = json.loads(report.read_text())
    assert code in (1, 3)
    assert found["summary"]["undecided"] >= 1
    # The timeout applies to each rule, and reading and start-up add to the total.
    assert passed < 60


@pytest.mark.parametrize("engine", ["graph", "auto"])
@pytest.mark.slow
def test_the_help_does_not_suggest_the_engine_in_use(engine: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(GraphEngine, "decide", spin)
    wanted = Options(engine=engine, timeout=scaled(0.2))  # type: ignore[arg-type]
    report = merge([lint_bytes(TRIANGLE.encode(), "x.mom.yaml", wanted)], wanted)
    helps = {finding.help for finding in report.findings if finding.code == "MOM901"}
    assert helps == {"increase `--timeout`" + ("" if engine == "graph" else ", or use `--engine graph`")}

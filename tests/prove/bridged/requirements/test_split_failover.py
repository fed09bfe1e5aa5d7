"""Compares split failover in bridged topologies with the walker, for the graph engine and for the solver."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

import momlint
from momlint.cli import main
from momlint.prove.bridged.failures import tolerated_failures
from momlint.solvers.nusmv import run
from tests.prove.bridged.requirements.comparison import disagreements
from tests.prove.bridged.requirements.expected import expected_of
from tests.prove.bridged.requirements.generator import deployment_of
from tests.prove.bridged.requirements.layers import layered
from tests.prove.bridged.requirements.model import Deployment
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow

#: Only `b` forwards to `c`.
ONE_WAY = """\
momlint: 1
brokers: {a: , b: , c: }
links: [{from: a, to: b}, {from: b, to: c}]
routing: {protocol: relay}
"""
ENTRY = "topics: {t: {publishers: [a], subscribers: [a]}}\n"
INTERESTS = "publications: [{at: a, filter: t}]\nsubscriptions: [{at: a, filter: t}]\n"


@pytest.fixture(autouse=True)
def _always_ask_the_solver(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tolerated_failures, "FEW_FAILURES", 0)


def split(seed: int) -> Deployment:
    """Return a random deployment in which most brokers have a split failover."""
    rng = Random(seed)
    deployment = deployment_of(seed) if seed % 3 else layered(rng)
    subscribing, publishing = {}, {}
    for broker in deployment.brokers:
        others = [other for other in deployment.brokers if other != broker]
        # The consumers of a queue can move only to a broker that has one.
        with_queue = [queue.broker for queue in deployment.queues if queue.broker != broker]
        candidates = with_queue if deployment.queues else others
        if candidates and rng.random() < 0.7:
            subscribing[broker] = (rng.choice(candidates),)
            publishing[broker] = tuple(dict.fromkeys(rng.choices(others, k=2)))
    deployment = replace(deployment, takeover=subscribing, publisher_takeover=publishing)
    if seed % 2:
        return replace(deployment, colours={}, tolerate={"brokers": rng.choice((1, 2))})
    failures = (tuple(rng.sample(deployment.brokers, size)) for size in (1, 2))
    return replace(deployment, colours={f"outage{len(failed)}": failed for failed in failures}, tolerate={})


@pytest.mark.parametrize("seed", seeds(2))
def test_both_engines_agree_with_the_walker(seed: int, tmp_path: Path) -> None:
    deployment = split(seed)
    expected = expected_of(deployment)
    for engine in ("graph", "auto"):
        (tmp_path / engine).mkdir()
        assert not disagreements(deployment, expected, tmp_path / engine, engine)


def one_way(folder: Path, clients: str, failure: str, targets: str) -> Path:
    file = folder / f"{targets}.mom.yaml"
    takeover = f"{{a: {{publishers: {targets[0]}, subscribers: {targets[1]}}}}}"
    file.write_text(f"{ONE_WAY}{clients}failures: {{{failure}, takeover: {takeover}}}\n")
    return file


@pytest.mark.parametrize("clients", [ENTRY, INTERESTS], ids=["topics", "subscriptions"])
@pytest.mark.parametrize(
    ("failure", "code"), [("colours: {down: [a]}", "MOM803"), ("tolerate: {brokers: 1}", "MOM502")]
)
def test_clients_that_shared_a_broker_need_a_route(clients: str, failure: str, code: str, tmp_path: Path) -> None:
    for targets, expected in (("bc", []), ("cb", [code])):
        findings = momlint.check(one_way(tmp_path, clients, failure, targets)).findings
        assert [finding.code for finding in findings if finding.severity == "error"] == expected


@pytest.mark.parametrize(
    ("publishers", "subscriber", "standby", "expected"),
    [
        # Nothing leaves `c`, so the route is broken wherever its subscriber is.
        ("c", "a", "{publishers: b, subscribers: b}", ["MOM803"]),
        # `d` has no links, so the route is broken wherever its publisher is.
        ("a", "d", "{publishers: b, subscribers: b}", ["MOM803"]),
        # The route from `a` works until its publisher moves to `c`.
        ("a, d", "b", "{publishers: c, subscribers: c}", ["MOM502", "MOM803"]),
    ],
)
def test_a_takeover_does_not_repeat_a_broken_route(publishers, subscriber, standby, expected, tmp_path: Path) -> None:
    file = tmp_path / "topology.yaml"
    file.write_text(
        ONE_WAY.replace("c: }", "c: , d: }")
        + f"topics: {{t: {{publishers: [{publishers}], subscribers: [{subscriber}]}}}}\n"
        + f"failures: {{tolerate: {{brokers: 1, among: [a]}}, takeover: {{a: {standby}}}}}\n"
    )
    findings = momlint.check(file).findings
    assert sorted(finding.code for finding in findings if finding.code in ("MOM502", "MOM803")) == expected


@pytest.mark.parametrize(("targets", "arrives"), [("bc", True), ("cb", False)])
def test_trace_and_nusmv_follow_each_role(
    targets: str, arrives: bool, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = str(one_way(tmp_path, ENTRY, "colours: {down: [a]}", targets))
    for command in ("trace", "why"):
        code = main([command, file, "--scenario", "down", "--from", "a", "--to", "a", "--topic", "t"])
        assert code == (0 if arrives else 1)
        assert f"a has failed, and its subscribers move to {targets[1]}" in capsys.readouterr().out
    assert main(["render", file, "--to", "smv"]) == 0
    answers = run(nusmv(), capsys.readouterr().out, traces=False, timeout=HANG_SECONDS)
    assert all(answer.holds for answer in answers) == arrives

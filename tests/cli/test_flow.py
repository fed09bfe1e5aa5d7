"""Tests ``trace``, ``why`` and ``diff`` on broker configuration, and ``diff --base``."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.cli.bridged_sites import as_json, bridge, commit, git, site
from tests.cli.topologies import BLACK_HOLE, GOOD
from tests.support.commands import Run


@pytest.fixture(autouse=True)
def old(folder: Path) -> None:
    site("old", edge=bridge())


@pytest.mark.slow
def test_trace_shows_rewrites_and_stops(run: Run) -> None:
    site("s", edge=bridge('status out 1 "" site/7/'), hub=bridge(to="core"), core="")
    found = as_json(run, "trace s --from edge --topic status --to core", 1)
    assert found["deliveries"] == [{"broker": "hub", "topic": "site/7/status", "copies": 1}]
    assert [(hop["file"], hop["line"]) for hop in found["hops"]] == [("s/edge.conf", 5)]
    assert [(stop["to"], stop["reason"]) for stop in found["stops"]] == [("core", "filter")]
    assert as_json(run, "trace s --from edge --to hub", 0)["patterns"][0]["names"] == ["site/7/status"]
    for goal, code, file in (("hub", 0, "s/edge.conf"), ("core", 1, "s/hub.conf")):
        assert [
            line["file"] for line in as_json(run, f"why s --from edge --topic status --to {goal}", code)["lines"]
        ] == [file]


@pytest.mark.parametrize(("failed", "reached"), [("up", []), ("edge.up", []), ("edge", []), ("hub", ["standby"])])
def test_trace_with_a_failure(run: Run, failed: str, reached: list[str]) -> None:
    site("s", edge=bridge(to="hub:1883 standby"), standby="")
    found = as_json(run, f"trace s --from edge --to hub --topic alarm/1 --fail {failed}", 1)
    assert [delivery["broker"] for delivery in found["deliveries"]] == reached


def test_routed_trace_with_a_failure(run: Run) -> None:
    links = "links: [{between: [a, b]}, {between: [a, c]}, {between: [c, b]}]\n"
    Path("t.yaml").write_text("momlint: 1\nbrokers: {a: , b: , c: }\nrouting: {protocol: shortest-path}\n" + links)
    assert as_json(run, "trace t.yaml --from a --to b --fail a--b", 0)["walk"] == ["a", "c", "b"]
    assert not as_json(run, "trace t.yaml --from a --to b --fail a--b --fail c", 1)["arrives"]


def test_unlinked_brokers_receive_nothing(run: Run) -> None:
    site("s", edge="")
    for command in ("trace", "why"):
        assert not as_json(run, f"{command} s --from edge --to hub --topic a", 1)["arrives"]


@pytest.mark.parametrize(
    ("brokers", "code", "sentence"),
    [
        ({"edge": "# a comment\n" + bridge(name="other")}, 0, "No delivery changes"),
        ({"edge": ""}, 1, "`alarm/#` from `edge` no longer reaches `hub`"),
        ({"edge": bridge("alarm/+ out")}, 1, "`alarm/#` (except `alarm/+`) from `edge` no longer reaches `hub`"),
        ({"edge": bridge('alarm/# out 1 "" e/')}, 1, "as `e/alarm/#` instead of `alarm/#`"),
        ({"edge": bridge() + bridge(name="second")}, 1, "duplicated at `hub` (2 copies)"),
        ({"edge": bridge(), "hub": bridge(to="edge")}, 1, "now loops between `edge` and `hub`"),
        ({"edge": bridge(), **{f"shop{n}": bridge() for n in range(5)}}, 0, "from 5 shop brokers now reaches `hub`"),
        ({}, 1, "removed `edge`"),
    ],
)
@pytest.mark.slow
def test_diff(run: Run, brokers: dict[str, str], code: int, sentence: str) -> None:
    site("new", **brokers)
    assert sentence in run("diff", "old", "new", "--format", "markdown").out
    assert as_json(run, "diff old new", code)["summary"] == {"breaking": bool(code), "complete": True}


def test_diff_covers_messages_from_external_brokers(run: Run) -> None:
    site("a", hub=bridge("cmd/# in", "iot.example"))
    site("b")
    ran = run("diff", "a", "b")
    assert ran.code == 1
    assert "no longer reaches `hub`" in ran.out


@pytest.mark.parametrize(("subscription", "code"), [("alarm/fire", 0), ("alarm/+", 1)])
def test_only_subscribed_losses_are_breaking(run: Run, subscription: str, code: int) -> None:
    site("new", edge=bridge("alarm/fire out"))
    for name, filter_ in (("old", "alarm/#"), ("new", subscription)):
        Path(name, "topology.yaml").write_text(
            "momlint: 1\nbrokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n"
            f"subscriptions: [{{at: hub, filter: '{filter_}'}}]\n"
        )
    assert run("diff", "old", "new").code == code


@pytest.mark.slow
def test_incomplete_input_is_stated(run: Run) -> None:
    site("s", edge=bridge(to="${HUB}"))
    for command in ("diff s s", "diff s s -f markdown", "trace s --from edge", "why s --from edge --to hub --topic a"):
        out = run(*command.split()).out
        assert "Incomplete" in out
        assert "HUB" in out
        assert "No delivery changes" not in out
    assert not as_json(run, "diff s s --strict", 3)["summary"]["complete"]
    assert as_json(run, "diff s s --strict --var HUB=hub", 0)["summary"]["complete"]


@pytest.mark.slow
def test_base_with_several_deployments(run: Run, folder: Path) -> None:
    site("prod", edge=bridge())
    Path("routed.mom.yaml").write_text(GOOD)
    commit(folder)
    assert "No delivery changes" in run("diff", "--base", "HEAD").out
    site("prod", edge="")
    site("added", edge=bridge())
    found = {deployment["name"]: deployment for deployment in as_json(run, "diff --base HEAD", 1)["deployments"]}
    kinds = {
        name: [change["kind"] for change in deployment["changes"]]
        for name, deployment in found.items()
        if deployment["changes"]
    }
    assert kinds == {"prod": ["lost"], "added": ["gained"]}
    assert run("diff", "--base", "HEAD", "--deployment", "old").code == 0
    assert run("diff", "--base", "HEAD", "added").code == 0
    shutil.rmtree("prod")
    assert run("diff", "--base", "HEAD", "prod").code == 1
    Path("routed.mom.yaml").write_text(BLACK_HOLE)
    assert "newly broken" in run("diff", "--base", "HEAD").out
    for arguments in (["nonexistent"], ["HEAD", "typo"], ["--help"]):
        assert run("diff", f"--base={arguments[0]}", *arguments[1:]).code == 2


@pytest.mark.slow
def test_base_runs_no_hook_or_filter(run: Run, folder: Path) -> None:
    Path(".gitattributes").write_text("*.conf filter=mark diff=mark export-ignore\n")
    commit(folder)
    script, marker = folder / ".git/hooks/post-checkout", folder / "executed"
    script.parent.mkdir(exist_ok=True)
    script.write_text(f"#!/bin/sh\ntouch '{marker}'\n")
    script.chmod(0o755)
    for key in ("filter.mark.smudge", "filter.mark.clean", "diff.mark.textconv", "core.fsmonitor"):
        git(folder, "config", key, str(script))
    site("old", edge="")
    assert "no longer reaches `hub`" in run("diff", "--base", "HEAD", "old").out
    assert not marker.exists()
    git(folder, "checkout", "HEAD", "old")
    assert marker.exists()


@pytest.mark.parametrize("command", ["import envs", "init --from mosquitto envs"])
def test_conversion_keeps_deployments_apart(run: Run, command: str) -> None:
    site("envs/eu", edge=bridge())
    site("envs/us", edge=bridge("other/# out"))
    Path("converted.yaml").write_text(run(*command.split()).out)
    assert run("diff", "envs", "converted.yaml").out == "No delivery changes in 2 deployments.\n"

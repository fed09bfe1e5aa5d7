"""Tests ``momlint init --requirements``."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest
import yaml

from tests.support.commands import Run
from tests.support.paths import EXAMPLE_FOLDERS
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, mosquitto, verdict, write
from tests.support.verdicts import proved_routes

#: The examples that have only topology files, and so no broker files to draft from.
OTHER_EXAMPLES = {
    *("clients", "fifty-brokers", "first", "own-rules", "real-networks", "relayed", "ring", "simulation", "sites"),
    *("six-brokers", "three-brokers", "triangle", "estates", "designs", "service-levels", "registry"),
    "topic-policy",
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def topics(run: Run) -> dict[str, object]:
    """Save the requirements of the current folder, check them and return them."""
    text = run("init", "--requirements").out
    write({"topology.yaml": text})
    assert verdict(check()).startswith("Proved: ")
    return dict(yaml.safe_load(text)["topics"])


@pytest.mark.slow
def test_series_of_brokers_and_topics_become_patterns(run: Run) -> None:
    lines = {f"line{n}.conf": mosquitto("hub:1883", topic=f'telemetry/# out 1 "" factory/line{n}/') for n in (1, 2)}
    write({**lines, "hub.conf": mosquitto()})
    expected = {"publishers": ["line{n}"], "subscribers": ["hub"], "arrives_as": "factory/line{n}/telemetry/#"}
    assert topics(run) == {"telemetry/#": {"for_each": "line{n}", **expected, "durable": True, "min_matches": 2}}
    write({"line2.conf": lines["line2.conf"].replace("factory/line2", "factory/line1")})
    assert "MOM803 error" in codes(check())
    write({"line2.conf": lines["line2.conf"].replace(" out ", " in ")})
    assert "MOM803 error" in codes(check())


@pytest.mark.slow
def test_a_filter_behind_a_rewrite_is_traced_back_to_the_publisher(run: Run) -> None:
    edge = mosquitto("hub:1883", topic='t/# out 1 "" edge/')
    write({"edge.conf": edge, "hub.conf": mosquitto("top:1883", topic="+/t/hot/# out"), "top.conf": mosquitto()})
    assert topics(run)["t/hot/#"] == {
        "publishers": ["edge"],
        "subscribers": ["hub", "top"],
        "arrives_as": "edge/t/hot/#",
    }


def test_flows_that_share_a_filter_get_distinct_keys(run: Run) -> None:
    write({"a.conf": mosquitto("b:1883"), "b.conf": mosquitto("c:1883"), "c.conf": mosquitto()})
    assert topics(run) == {
        "t/#": {"publishers": ["a", "b"], "subscribers": ["c"]},
        "t/# from a to b": {"topic": "t/#", "publishers": ["a"], "subscribers": ["b"]},
    }


@pytest.mark.parametrize("others", [[], ["edge"]])
def test_a_flow_with_a_template_placeholder_becomes_a_comment(run: Run, others: list[str]) -> None:
    files = {f"{name}.conf": mosquitto("hub:1883", topic="u/# out") for name in others}
    write({**files, "{{SITE}}.conf": mosquitto("hub:1883"), "hub.conf": mosquitto()}, "{{PROJECT}}")
    text = run("init", "--requirements", "{{PROJECT}}").out
    write({"topology.yaml": text})
    assert '  # "t/#": {publishers: ["{{SITE}}"]' in text
    report = check("topology.yaml")
    assert (codes(report), report.proof.required_routes) == ([], len(others))


@pytest.mark.slow
def test_each_deployment_gets_a_document(run: Run) -> None:
    for folder in ("deploy/dev", "deploy/prod"):
        write({"edge.conf": mosquitto("hub:1883"), "hub.conf": mosquitto()}, folder)
    text = run("init", "--requirements", "deploy").out
    assert [document["deployment"] for document in yaml.safe_load_all(text)] == [
        {"path": "deploy", "name": f"./{name}/edge.conf"} for name in ("dev", "prod")
    ]
    write({"topology.yaml": text})
    assert check().proof.required_routes == 2
    assert run("init", "--requirements", "deploy", "--topology", "prod").out.count("deployment:") == 1
    assert run("init", "--requirements", "deploy", "--topology", "test").code == 2


@pytest.mark.slow
def test_a_file_that_leaves_a_selected_deployment_fails_the_check(run: Run) -> None:
    write({"hub.conf": mosquitto(), **{f"line{n}.conf": mosquitto("hub:1883") for n in (1, 2, 3)}}, "prod")
    write({"hub.conf": mosquitto()}, "dev")
    write({"topology.yaml": run("init", "--requirements").out, "prod/line3.conf": mosquitto("cloud.example:1883")})
    assert run("check", "--engine", "graph").code == 1


def test_a_topology_file_gets_a_section_to_add(run: Run) -> None:
    text = "momlint: 1\nbrokers: {a: , b: }\nlinks: [{from: a, to: b}]\nrouting: {protocol: relay}\n"
    write({"topology.yaml": text})
    write({"topology.yaml": text + run("init", "--requirements", "topology.yaml").out})
    assert proved_routes(verdict(check())) == 1


def test_brokers_without_flows_are_a_usage_error(run: Run) -> None:
    write({"hub.conf": mosquitto()})
    ran = run("init", "--requirements")
    assert (ran.code, ran.out) == (2, "")


@pytest.mark.parametrize(
    ("others", "colour"),
    [
        ({}, ["a"]),
        ({"site3.conf": mosquitto("a:1883")}, ["a", "site3.c0"]),
        pytest.param({"a.conf": mosquitto("top:1883"), "top.conf": mosquitto()}, ["a", "a.c0"], marks=pytest.mark.slow),
    ],
)
@pytest.mark.slow
def test_a_lost_standby_address_fails_the_check(run: Run, others: dict[str, str], colour: list[str]) -> None:
    sites = {f"site{n}.conf": mosquitto("a:1883 b:1883") for n in (1, 2)}
    write({"a.conf": mosquitto(), "b.conf": mosquitto(), **sites, **others})
    topics(run)
    failures = yaml.safe_load(Path("topology.yaml").read_text())["failures"]
    assert (failures["scenarios"], failures["takeover"]) == ({"a-down": colour}, {"a": ["b"]})
    assert ("tolerate" in failures) == (not others)
    for addresses in ("a:1883", "a:1883 bb:1883"):
        write({"site2.conf": mosquitto(addresses)})
        assert "MOM803 error" in codes(check())


@pytest.mark.slow
@pytest.mark.parametrize(("before", "after"), [("a c", "a"), ("a b c", "a b"), ("a b c", "a c")])
@pytest.mark.sample(1)
def test_each_standby_address_gets_a_scenario(run: Run, before: str, after: str) -> None:
    write({f"{hub}.conf": mosquitto() for hub in "abc"})
    write({"one.conf": mosquitto("a b"), "two.conf": mosquitto("a b"), "three.conf": mosquitto(before)})
    write({"other.conf": mosquitto("c", "a", topic="u/# out")})
    topics(run)
    write({"three.conf": mosquitto(after)})
    assert "MOM803 error" in codes(check())


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(EXAMPLE_FOLDERS.keys() - OTHER_EXAMPLES))
@pytest.mark.sample(2)
def test_the_requirements_of_an_example_hold(run: Run, name: str) -> None:
    shutil.copytree(EXAMPLE_FOLDERS[name], "deploy", ignore=shutil.ignore_patterns("topology.yaml"))
    is_rendered = name in ("helm", "kustomize")
    if is_rendered:
        require_renderers()
    if name == "templates":
        write({"momlint.toml": '[vars]\nHUB = "hub"\n'})
    before = check("deploy", render=is_rendered)
    ran = run("init", "--requirements", "deploy")
    write({"topology.yaml": ran.out})
    after = check("topology.yaml", render=is_rendered)
    assert (ran.code, set(codes(after))) == (0, set(codes(before)))
    # These show a duplicate, a link that does not connect, and a link that only a document creates.
    if name in ("activemq", "rabbitmq", "nats-chart", "instructions"):
        assert (after.verdict.requirements, "\n# topics:\n" in ran.out) == ((), True)
        return
    if "\n# topics:\n" in ran.out:
        # A loop floods each subscriber. The entries in comments must have no other fault.
        assert {"MOM801 error", "MOM807 error"} & set(codes(before))
        write({"topology.yaml": re.sub(r"(?m)^# (?=topics:$|failures:$|  )", "", ran.out)})
        after = check("topology.yaml", render=is_rendered)
        assert set(codes(after)) == set(codes(before))
        assert "fails" in {entry.state for entry in after.verdict.requirements}
    assert after.proof.required_routes or after.summary.pairs or len(after.proof.claims) > len(before.proof.claims)

"""Reword every message, and check that identities, ``ignore`` entries, withdrawn findings and fixes stay the same."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.compat.recorded_messages import RECORDING
from tests.support.paths import CHECKOUT

LISTENER = "listener 1883\nallow_anonymous true\n"
NO_COLOURS = "momlint: 1\nbrokers: {a: }\nfailures: {recovery: {file: tables.csv}}\n"


def bridge(address: str, name: str = "up", more: str = "") -> str:
    return f"connection {name}\naddress {address}\ntopic t/# out\n{more}"


def fixture(code: str, name: str) -> dict[str, str]:
    return {name: (CHECKOUT / "tests/rules" / code / name).read_text("utf-8")}


def manifest(edge_address: str) -> dict[str, str]:
    return {
        "edge.conf": LISTENER + bridge(edge_address),
        "hub.conf": LISTENER + bridge("cloud"),
        "cloud.conf": LISTENER,
        "topology.yaml": "momlint: 1\n"
        "brokers: {edge: {config: edge.conf}, hub: {config: hub.conf}, cloud: {config: cloud.conf}}\n"
        "topics: {t/1: {publishers: [edge], subscribers: [cloud]}}\n",
    }


def ignoring(about: str) -> dict[str, str]:
    text = f"{NO_COLOURS}ignore: [{{code: MOM102, about: {about}}}]\n"
    return {"topology.yaml": text, "tables.csv": "broker,to,via,colours\na,a,a,red\n"}


CASES = {
    "client-id": fixture("MOM809", "fail.conf"),
    "names": fixture("MOM810", "fail.conf"),
    "alternate-exchange": fixture("MOM811", "fail.json"),
    "connection-name": {"a.conf": LISTENER + bridge("b.example") + bridge("c.example")},
    "user-name": {
        "hub.conf": LISTENER + "use_username_as_clientid true\n",
        "a.conf": LISTENER + bridge("hub", more="remote_username u\n"),
        "b.conf": LISTENER + bridge("hub", more="remote_username u\n"),
    },
    "unmatched-filter": manifest("cloud"),
    "withdrawn-filter": manifest("${HUB}"),
    "hidden-loop": {"edge.conf": LISTENER + bridge("mqtt-hub.prod.example"), "hub.conf": LISTENER + bridge("edge")},
    "secret": {"nats.conf": 'port: 4222\nauthorization {user: a, password: "example-password" }}\n'},
    "not-ignored": ignoring("something else"),
    "ignored-by-0.1.0": ignoring("the estate declares none"),
    "ignored-by-0.2.0": ignoring("the topology declares none"),
    "unreadable": {},
}


def compare(folder: Path, cases: dict[str, dict[str, Any]]) -> dict[str, Any]:
    """Assert that rewording changes every message and nothing else. Return the reworded observations."""
    for name, case in cases.items():
        (folder / name).mkdir()
        for file, text in case["files"].items():
            (folder / name / file).parent.mkdir(parents=True, exist_ok=True)
            (folder / name / file).write_bytes(text.encode("utf-8", "surrogateescape"))
    (folder / "cases.json").write_text(json.dumps(cases))
    command = [sys.executable, "-m", "tests.compat.rewording", str(folder)]
    before, after = (
        json.loads(subprocess.run([*command, *flag], cwd=CHECKOUT, stdout=subprocess.PIPE, check=True).stdout)
        for flag in ([], ["--reword"])
    )
    for name in cases:
        assert not set(before[name].pop("messages")) & set(after[name].pop("messages")), name
        assert after[name] == before[name], name
        assert after[name]["without_reason"] == []
    return dict(after)


@pytest.mark.slow
def test_decisions_do_not_depend_on_wording(tmp_path: Path) -> None:
    cases = {name: {"files": files, "check": [*files] or ["gone.yaml"], "fix": True} for name, files in CASES.items()}
    for case in cases.values():
        case["check"] = ["topology.yaml"] if "topology.yaml" in case["files"] else case["check"]
    seen = compare(tmp_path, cases)

    def having(text: str) -> set[str]:
        return {name for name in cases if any(text in finding for finding in seen[name]["findings"])}

    assert {name for name in cases if seen[name]["fix"]} >= {
        "client-id",
        "names",
        "alternate-exchange",
        "connection-name",
    }
    assert "user-name" in having("MOM809")
    assert seen["user-name"]["fix"] == ""
    assert having("MOM805") == {"unmatched-filter"}
    assert having("MOM102") == {"not-ignored"}
    assert having("MOM815 warning") == {"hidden-loop"}
    assert seen["unreadable"]["gitlab"]


#: One recorded case for each rule.
CASE_OF_RULE = {finding["code"]: case for case in RECORDING for finding in case["findings"]}


@pytest.mark.slow
@pytest.mark.parametrize(
    "recorded",
    [[*CASE_OF_RULE.values()], pytest.param(RECORDING, marks=pytest.mark.release)],
    ids=["each rule", "each case"],
)
def test_recorded_findings_do_not_depend_on_wording(recorded: list[dict], tmp_path: Path) -> None:
    cases = {
        str(number): {"files": case["files"], "check": case["check"], "fix": False}
        for number, case in enumerate(recorded)
    }
    assert any(seen["findings"] for seen in compare(tmp_path, cases).values())

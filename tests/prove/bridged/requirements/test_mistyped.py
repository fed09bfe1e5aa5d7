"""Tests the warnings about a mistyped ``never`` key, and about a requirements file without the ``momlint`` key."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import momlint
from momlint.checking import Options, lint_bytes
from momlint.findings import Finding, Severity
from tests.support.repositories import mosquitto, run, write

UNMARKED = 'deployment: deploy\ntopics: {"t/#": {publishers: [edge], subscribers: [hub]}}\n'
DEPLOYMENT = {"deploy/edge.conf": mosquitto("hub:1883"), "deploy/hub.conf": mosquitto()}


def warnings(key: str, *filters: str, syntax: str = "mqtt", **more: object) -> list[Finding]:
    """Check a key that must not get from `edge` through `hub` to `cloud`. The link to `cloud` has the filters."""
    topology = {
        "momlint": 1,
        "routing": {"protocol": "relay", "syntax": syntax},
        "brokers": dict.fromkeys(["edge", "hub", "cloud", "other"]),
        "links": [
            {"from": "edge", "to": "hub"},
            {"from": "hub", "to": "cloud", "topics": [{"filter": text} for text in filters]},
            {"from": "hub", "to": "other", "topics": [{"filter": "payroll"}], "alternatives": {"other": ["cloud"]}},
        ],
        "topics": {key: {"publishers": ["edge"], "never": ["cloud"]}},
        **more,
    }
    report = lint_bytes(json.dumps(topology).encode(), "t.yaml", Options(engine="graph"))
    assert {finding.code for finding in report.findings if finding.severity is Severity.ERROR} <= {"MOM834"}
    return [finding for finding in report.findings if finding.code == "MOM834"]


@pytest.mark.parametrize(
    ("key", "filter_", "meant", "syntax"),
    [
        ("Recipe/#", "recipe/#", "recipe/#", "mqtt"),
        ("PLANT/Recipe/secret", "plant/recipe/#", "plant/recipe/secret", "mqtt"),
        ("plant/+/Recipe", "+/+/recipe", "plant/+/recipe", "mqtt"),
        ("Recipe/#", "recipe/public/+", "recipe/#", "mqtt"),
        ("recpie/#", "recipe/#", "recipe/#", "mqtt"),
        ("recipes/#", "recipe/#", "recipe/#", "mqtt"),
        ("plant_recipe/#", "plant-recipe/#", "plant-recipe/#", "mqtt"),
        ("plantRecipe/#", "plant/recipe/#", "plant/recipe/#", "mqtt"),
        ("plant.recipe/#", "plant/recipe/#", "plant/recipe/#", "mqtt"),
        ("recipe.secret.x", "recipe/#", "recipe/secret/x", "mqtt"),
        ("/recipe/#", "recipe/#", "recipe/#", "mqtt"),
        ("recipe/#", "/recipe/#", "/recipe/#", "mqtt"),
        ("Orders.>", "orders.*", "orders.>", "nats"),
        ("orders/card", "orders.#", "orders.card", "amqp"),
        ("orders_card", "orders-card*", "orders-card", "kafka"),
    ],
)
def test_a_key_that_nearly_matches_a_filter(key: str, filter_: str, meant: str, syntax: str) -> None:
    (finding,) = warnings(key, "unrelated", filter_, syntax=syntax)
    assert (finding.data["filter"], finding.data["suggestion"]) == (filter_, meant)
    assert f"`{filter_}`" in finding.message
    assert finding.affected is not None
    assert tuple(finding.affected.topics) == (key,)


@pytest.mark.parametrize(
    ("key", "filter_"),
    [
        ("site1/#", "site2/#"),
        ("site1/#", "site10/#"),
        ("site/#", "site1/#"),
        ("lineA/#", "lineB/#"),
        ("plant-a/#", "plant-b/#"),
        ("north/#", "south/#"),
        ("cmd/#", "cmp/#"),
        ("cell/1/23", "cell/12/3"),
        ("sensor_raw/#", "sensor/#"),
        ("Recipe/secret/#", "recipe/public/#"),
        # The filter with this spelling does not lead to the forbidden broker.
        ("Payroll", "recipe/#"),
    ],
)
def test_a_key_that_differs_on_purpose(key: str, filter_: str) -> None:
    assert not warnings(key, filter_)


def test_a_spelling_that_the_files_use_elsewhere_is_intended() -> None:
    assert not warnings("payroll", "payrolls")
    topics = {"Recipe/#": {"publishers": ["edge"], "never": ["cloud"]}}
    topics["recipe/#"] = {"publishers": ["edge"], "subscribers": ["cloud"]}
    assert not warnings("Recipe/#", "recipe/#", topics=topics)


def test_a_filter_that_reaches_the_broker_only_after_a_failover() -> None:
    (finding,) = warnings("Payroll", "recipe/#", failures={"colours": {"down": ["other"]}})
    assert finding.data["filter"] == "payroll"


@pytest.mark.parametrize(
    "arguments", [["."], ["needs.yml"], ["--changed", "needs.yml"], ["--changed", "deploy/hub.conf"]]
)
@pytest.mark.slow
def test_a_file_without_the_momlint_key_is_checked_with_a_warning(
    arguments: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    write({**DEPLOYMENT, "needs.yml": UNMARKED})
    code, output = run("check", "--format", "json", "--engine", "graph", *arguments)[:2]
    report = json.loads(output)
    assert (code, [(finding["code"], finding["severity"]) for finding in report["findings"]]) == (
        0,
        [("MOM102", "warning")],
    )
    write({"needs.yml": UNMARKED.replace("t/#", "other/#")})
    assert run("check", "--engine", "graph", *arguments)[0] == 1


@pytest.mark.parametrize(
    "text",
    [
        "deployment: {replicas: 2}\ntopics: {orders: {publishers: [api], subscribers: [billing]}}\n",
        "deployment: production\ntopics: {orders: {publishers: [api], subscribers: [billing]}}\n",
        "deployment: deploy\ntopics: [{name: orders, publishers: [api]}]\n",
        "deployment: deploy\ntopics: {orders: {partitions: 3}}  # no publishers\n",
        "app:\n  deployment: deploy\n  topics: {orders: {publishers: [api]}}\n",
        "deployment: deploy\ntopics: {{ .Values.publishers }\n",
    ],
)
def test_the_files_of_other_tools_are_skipped(text: str, tmp_path: Path) -> None:
    write({**DEPLOYMENT, "values.yaml": text}, tmp_path)
    report = momlint.check(tmp_path, engine="graph")
    assert (report.findings, report.summary.files) == ([], 2)

"""Tests the clients in ``inspect``, ``trace`` and ``why``."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import pytest

from tests.cli.bridged_sites import as_json
from tests.cli.client_deployments import MIRRORED, PARCELS, PLANT, SHOP, kafka_client
from tests.run.changed_files import write_files
from tests.support.commands import Run

pytestmark = pytest.mark.usefixtures("folder")

MISSPELT = PARCELS | {"loader.yaml": PARCELS["loader.yaml"].replace("bootstrap:", "bootstrp:")}
WITHOUT_GROUP = PARCELS | {"loader-user.yaml": PARCELS["loader-user.yaml"].replace('"loader", p', '"other", p')}


def deploy(files: Mapping[str, str]) -> None:
    write_files(Path("deploy"), dict(files))


@pytest.mark.slow
def test_inspect_lists_each_client_with_its_names(run: Run) -> None:
    deploy(WITHOUT_GROUP | {"audit.yaml": kafka_client("audit", KAFKA_TOPIC="parcels.sorted")})
    lines = [" ".join(line.split()) for line in run("inspect", "deploy").out.splitlines()]
    start = lines.index("3 clients") + 1
    assert lines[start : start + 7] == [
        "audit at bus deploy/audit.yaml:11 unchecked",
        "topic parcels.sorted deploy/audit.yaml:14 unchecked: the rights are unknown",
        "loader at bus as loader deploy/loader.yaml:11 broken",
        "topic parcels.sorted reads deploy/loader.yaml:14 met: may read",
        "group loader reads deploy/loader.yaml:15 broken: may not join",
        "sorter at bus as sorter deploy/sorter.yaml:11 checked",
        "topic parcels.sorted writes deploy/sorter.yaml:14 met: may write",
    ]
    (deployment,) = as_json(run, "inspect deploy", 0)["deployments"]
    assert deployment["complete"]
    assert [client["state"] for client in deployment["clients"]] == ["unchecked", "broken", "checked"]


def test_trace_follows_a_message_from_a_client_to_clients(run: Run) -> None:
    deploy(PLANT)
    (client,) = as_json(run, "trace deploy --from sensor --topic status", 0)["clients"]
    assert (client["client"], client["topic"], client["outcome"]) == ("dashboard", "site/7/status", "gets")


@pytest.mark.slow
def test_trace_lists_only_the_topics_that_a_client_may_write(run: Run) -> None:
    deploy(MIRRORED)
    result = as_json(run, "trace deploy --from sorter", 0)
    assert [pattern["names"] for pattern in result["patterns"]] == [["bus.parcels.sorted"]]
    clients = [(client["client"], client["topics"]["filters"]) for client in result["clients"]]
    assert clients == [("archive", ["parcels.sorted"]), ("loader", ["parcels.sorted"])]


ROUTES = [
    pytest.param(PARCELS, "sorter loader parcels.sorted", None, id="one cluster"),
    pytest.param(PARCELS, "loader bus parcels.sorted", ("loader", "permission"), id="may not write"),
    pytest.param(PARCELS, "bus client:sorter parcels.sorted", ("bus", "permission"), id="may not read"),
    pytest.param(WITHOUT_GROUP, "sorter loader parcels.sorted", ("bus", "permission"), id="may not join"),
    pytest.param(MISSPELT, "sorter loader parcels.sorted", ("bus", "connect"), id="wrong address"),
    pytest.param(MIRRORED, "sorter archive parcels.sorted", None, id="mirror"),
    pytest.param(PLANT, "sensor dashboard alarm/fire", ("hub", "permission"), id="after a bridge"),
    pytest.param(PLANT, "sensor dashboard other", ("edge", "filter"), id="not bridged"),
    pytest.param(SHOP, "mq packer orders.paid", None, id="bound"),
    pytest.param(SHOP, "mq packer orders.lost", ("mq", "filter"), id="not bound"),
]


@pytest.mark.parametrize(("files", "route", "broken"), ROUTES)
@pytest.mark.slow
def test_why_and_trace_agree_on_a_route(
    run: Run, files: Mapping[str, str], route: str, broken: tuple[str, str] | None
) -> None:
    deploy(files)
    options = "deploy --from {} --to {} --topic {}".format(*route.split())
    code = 0 if broken is None else 1
    answer = as_json(run, f"why {options}", code)
    conditions = [(hop["from"], entry) for hop in answer["hops"] for entry in hop["conditions"]]
    faults = [(source, entry["condition"]) for source, entry in conditions if entry["state"] == "broken"]
    assert faults == ([] if broken is None else [broken])
    assert answer["arrives"] == as_json(run, f"trace {options}", code)["arrives"] == (broken is None)


@pytest.mark.slow
def test_a_client_of_a_failed_broker_gets_nothing(run: Run) -> None:
    deploy(PARCELS)
    assert not as_json(run, "trace deploy --from sorter --to loader --topic parcels.sorted --fail bus", 1)["arrives"]


@pytest.mark.slow
def test_an_unknown_end_is_a_usage_error(run: Run) -> None:
    deploy(PARCELS)
    ran = run("why", "deploy", "--from", "sortr", "--to", "loader", "--topic", "parcels.sorted")
    assert ran.code == 2
    assert "there is no broker or client `sortr`; did you mean `sorter`?" in ran.err


@pytest.mark.slow
@pytest.mark.parametrize("port", [1883, 1884])
def test_no_command_shows_a_secret(run: Run, port: int) -> None:
    deploy(PLANT | {"compose.yaml": PLANT["compose.yaml"].replace("//edge:1883", f"//hunter2-token@edge:{port}")})
    route = "deploy --from sensor --to dashboard --topic status"
    for command in (
        "inspect deploy",
        f"trace {route}",
        f"why {route} --format json",
        "view deploy",
        "view deploy --svg",
    ):
        ran = run(*command.split())
        assert "sensor" in ran.out
        assert "hunter2" not in ran.out + ran.err

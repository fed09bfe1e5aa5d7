"""Tests what ``diff`` says about the topics, queues and groups of clients."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from momlint.findings.change_records import ChangedLine, ClientChange, DeploymentChanges, Review, TopicDescription
from momlint.report import review
from tests.cli.bridged_sites import as_json, commit
from tests.cli.client_deployments import MIRRORED, PARCELS, PLANT, SHOP, acl, edit, kafka_client
from tests.run.changed_files import write_files
from tests.support.commands import Run

pytestmark = pytest.mark.usefixtures("folder")

REQUIRED = PARCELS | {
    "topology.yaml": """\
momlint: 1
deployment: .
topics:
  parcels.scanned: {publishers: [bus], subscribers: [{client: sorter}], never: [{client: loader}]}
"""
}
HIDDEN = "valueFrom: {secretKeyRef: {name: elsewhere, key: value}}"


def changes(run: Run, code: int) -> list[str]:
    """Return one line for each change of a client. A breaking change starts with ``!``."""
    (deployment,) = as_json(run, "diff old new", code)["deployments"]
    assert "hunter2" not in json.dumps(deployment)
    return [
        f"{'!' * change['breaking']}{change['client']} {change['kind']} {change['noun']} "
        f"{' '.join(change['names']['filters'])} by {change['cause']} at {change['file']}:{change['line']}"
        for change in deployment.get("clients", ())
    ]


EDITS = {
    "a misspelt grant": (
        (PARCELS, "sorter-user.yaml", "parcels.sorted", "parcels.sortd"),
        "!sorter lost topic parcels.sorted by grant at new/sorter-user.yaml:9",
        "sorter gained topic parcels.sortd by grant at new/sorter-user.yaml:9",
    ),
    "a deleted grant": (
        (PARCELS, "sorter-user.yaml", acl("parcels.sorted", "Write"), ""),
        "!sorter lost topic parcels.sorted by grant at old/sorter-user.yaml:9",
    ),
    "an unused grant": (
        (PARCELS, "sorter-user.yaml", acl("parcels.scanned", "Read"), ""),
        "sorter lost topic parcels.scanned by grant at old/sorter-user.yaml:10",
    ),
    "a wider grant": (
        (PARCELS, "sorter-user.yaml", acl("parcels.scanned", "Read"), acl("parcels.", "Read", pattern="prefix")),
        "sorter gained topic parcels.* by grant at new/sorter-user.yaml:10",
    ),
    "a group": (
        (PARCELS, "loader-user.yaml", '"loader", pattern', '"load", pattern'),
        "!loader lost group loader by grant at new/loader-user.yaml:10",
    ),
    "a name without a right": (
        (PARCELS, "loader.yaml", "parcels.sorted", "parcels.lost"),
        "!loader refused topic parcels.lost by name at new/loader.yaml:14",
        "loader lost topic parcels.sorted by name at new/loader.yaml:14",
    ),
    "a permitted name": (
        (PLANT, "compose.yaml", "site/+/status", "site/+/alarm"),
        "dashboard lost topic site/+/status by name at new/compose.yaml:19",
        "dashboard gained topic site/+/alarm by name at new/compose.yaml:19",
    ),
    "another user": (
        (PARCELS, "sorter.yaml", 'USERNAME, value: "sorter"', 'USERNAME, value: "loader"'),
        "!sorter lost topic parcels.sorted by grant at new/sorter.yaml:12",
        "sorter lost topic parcels.scanned by grant at new/sorter.yaml:12",
        "sorter gained topic parcels.sorted by grant at new/sorter.yaml:12",
    ),
    "a misspelt Service": (
        (PARCELS, "loader.yaml", "bootstrap:9092", "bootstrp:9092"),
        "!loader lost topic parcels.sorted by connection at new/loader.yaml:11",
    ),
    "the broker's port": (
        (PARCELS, "kafka.yaml", "9092", "9094"),
        "!loader lost topic parcels.sorted by connection at new/kafka.yaml:8",
        "!sorter lost topic parcels.sorted by connection at new/kafka.yaml:8",
    ),
    "a super user": (
        (PARCELS, "kafka.yaml", "{type: simple}", "{type: simple, superUsers: [loader]}"),
        *["loader gained topic * by grant at new/kafka.yaml:9"] * 2,
    ),
    "a mirror": (
        (MIRRORED, "mirror.yaml", "parcels.*", "letters.*"),
        "!archive lost topic bus.parcels.sorted by link at new/mirror.yaml:13",
    ),
    "the prefix of a bridge": (
        (PLANT, "edge.conf", "site/7/", "plant/7/"),
        "!dashboard lost topic site/7/status by link at new/edge.conf:7",
    ),
    "a bridge that cannot connect": (
        (PLANT, "edge.conf", "hub:1883", "hub:1884"),
        "!dashboard lost topic site/7/status by link at new/edge.conf:4",
    ),
    "the rights of a bridge": (
        (PLANT, "acl", "readwrite #", "readwrite alarm/#"),
        "!dashboard lost topic site/7/status by link at new/edge.conf:7",
    ),
    "part of a filter": (
        (PLANT, "acl", "read site/#", "read site/7/#"),
        "!dashboard lost topic site/# by grant at new/acl:4",
    ),
    "a binding": (
        (SHOP, "definitions.json", '"paid"', '"payed"'),
        "!packer lost topic orders.paid by binding at new/definitions.json:13",
        "packer gained topic orders.payed by binding at new/definitions.json:13",
    ),
    "a renamed queue": (
        (SHOP, "definitions.json", '"packing"', '"packs"'),
        "!packer lost queue packing by declaration at old/definitions.json:10",
    ),
    "a wider permission": (
        (SHOP, "definitions.json", "^packing$", ".*"),
        "packer regranted queue .* by grant at new/definitions.json:6",
    ),
    "a forbidden topic": (
        (REQUIRED, "loader-user.yaml", acl("parcels.sorted", "Read"), acl("parcels.", "Read", pattern="prefix")),
        "!loader gained topic parcels.* by grant at new/loader-user.yaml:9",
    ),
    "a required topic": (
        (REQUIRED, "sorter-user.yaml", acl("parcels.scanned", "Read"), ""),
        "!sorter lost topic parcels.scanned by grant at old/sorter-user.yaml:10",
    ),
}


@pytest.mark.parametrize("name", EDITS)
@pytest.mark.slow
@pytest.mark.sample(7)
def test_an_edit_names_the_client_and_the_line(run: Run, name: str) -> None:
    arguments, *expected = EDITS[name]
    edit(*arguments)
    is_breaking = any(line.startswith("!") for line in expected)
    assert sorted(changes(run, int(is_breaking))) == sorted(expected)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "before", "after"),
    [
        ("loader.yaml", 'value: "parcels.sorted"', HIDDEN),
        ("loader.yaml", 'value: "bus-kafka-bootstrap:9092"', HIDDEN),
        ("loader.yaml", "bus-kafka-bootstrap", "kafka.example.org"),
        ("loader.yaml", 'USERNAME, value: "loader"', f"USERNAME, {HIDDEN}"),
        ("loader-user.yaml", "{name: loader,", "{name: other,"),
    ],
)
def test_a_value_that_becomes_unknown_is_no_loss(run: Run, name: str, before: str, after: str) -> None:
    edit(PARCELS, name, before, after)
    assert changes(run, 0) == []


@pytest.mark.slow
def test_a_repaired_connection_is_a_gain(run: Run) -> None:
    broken = PARCELS | {"loader.yaml": PARCELS["loader.yaml"].replace(":9092", ":9099")}
    edit(broken, "loader.yaml", ":9099", ":9092")
    assert changes(run, 0) == ["loader gained topic parcels.sorted by connection at new/loader.yaml:11"]


@pytest.mark.slow
def test_added_and_removed_clients_are_listed(run: Run) -> None:
    edit(PARCELS, "loader.yaml", PARCELS["loader.yaml"], kafka_client("audit", KAFKA_TOPIC="parcels.sorted"))
    ran = run("diff", "old", "new")
    assert ran.code == 0
    assert "`audit` gains the topic `parcels.sorted` at `bus`: it is a new client of this broker" in ran.out
    assert "Clients in `new`:\n  added `audit`\n  no longer found `loader`\n" in ran.out


@pytest.mark.slow
def test_a_client_whose_name_gains_its_namespace_is_the_same_client(run: Run) -> None:
    twin = PARCELS["loader.yaml"].replace("namespace: streams", "namespace: depot")
    edit(PARCELS | {"twin.yaml": "{}"}, "twin.yaml", "{}", twin.replace("bootstrap:", "bootstrap.streams.svc:"))
    (deployment,) = as_json(run, "diff old new", 0)["deployments"]
    assert (deployment["added_clients"], deployment.get("removed_clients")) == (["loader.depot"], None)


@pytest.mark.slow
def test_a_pull_request_with_one_cluster(run: Run, folder: Path) -> None:
    write_files(Path("deploy"), PARCELS)
    commit(folder)
    Path("deploy/sorter-user.yaml").write_text(PARCELS["sorter-user.yaml"].replace("Write", "Describe"))
    ran = run("diff", "--base", "HEAD", "deploy")
    assert (ran.code, ran.out) == (
        1,
        "Breaking changes in `deploy`:\n"
        "  `sorter` loses the topic `parcels.sorted` at `bus`: its user `sorter` no longer has the right to write"
        " (deploy/sorter-user.yaml:9, old version)\n\n"
        "Message flow changes in 1 of 1 deployment, with breaking changes.\n",
    )


def test_names_stay_text() -> None:
    name = "a`<img>\x1b[31m\n::error::`[x](y)``<b>"
    change = ClientChange(
        "gained",
        False,
        name,
        name,
        "topic",
        TopicDescription((name,), (), name),
        "",
        "name",
        name,
        ChangedLine(name, 1),
    )
    result = Review([DeploymentChanges("bus", clients=[change], added_clients=[name])])
    outside_code = re.sub(r"(?<!`)`[^`]+`(?!`)", "", review.markdown(result))
    assert not any(markup in outside_code for markup in ("<img>", "<b>", "[x](y)"))
    for output in (review.text(result), review.markdown(result), review.json_text(result)):
        assert "\x1b" not in output
        assert "\n::" not in output

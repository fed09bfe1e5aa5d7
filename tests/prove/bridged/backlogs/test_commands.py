"""Tests that ``why``, ``diff``, ``--base``, ``view`` and ``fix`` follow ``max_outage``."""

from __future__ import annotations

import json
from pathlib import Path

import jsonschema
import pytest

from tests.prove.bridged.backlogs.designs import FLEET, start_repository
from tests.support.repositories import run, write

pytestmark = [pytest.mark.every_case, pytest.mark.usefixtures("repository")]
SHORT = FLEET.replace("300000", "20000")
WHY = "why", "topology.yaml", "--from", "shop-01", "--to", "hq", "--topic", "sales/x"


def valid(kind: str, *arguments: str) -> dict:
    document = json.loads(run(*arguments, "--format", "json")[1])
    jsonschema.validate(document, json.loads(run("schema", "--of", kind)[1]))
    return document


def test_why_shows_the_sum_of_each_queue() -> None:
    write({"topology.yaml": SHORT})
    output = run(*WHY)[1]
    assert "`shop-01->hub` has room: 30/min for 8h is 14,400 messages, it holds 20,000" in output
    assert "`hub->hq` has no room: 10/s for 8h is 288,000 messages, it holds 20,000" in output
    sums = [(each["link"], each["messages"], each["room"]) for each in valid("why", *WHY)["backlogs"]]
    assert sums == [("shop-01->hub", 14400, "yes"), ("hub->hq", 288000, "no")]


def test_diff_shows_each_key_that_changes_its_meaning() -> None:
    new = FLEET.replace("20000", "25000").replace("30/min", "20/min").replace("8h", "9h")
    write({"old.yaml": FLEET, "new.yaml": new, "same.yaml": FLEET.replace("8h", "480min").replace("30/min", "0.5/s")})
    (deployment,) = valid("diff", "diff", "old.yaml", "new.yaml")["deployments"]
    changes = [(each["key"], len(each["names"]), each["old"], each["new"]) for each in deployment["backlogs"]]
    assert changes == [
        ("max_outage", 1, "8h", "9h"),
        ("rate", 1, "30/min", "20/min"),
        ("max_messages", 20, "20000", "25000"),
    ]
    assert "Outages and backlogs" not in run("diff", "old.yaml", "same.yaml")[1]


@pytest.mark.parametrize(
    ("edited", "steps"),
    [(FLEET.replace("8h", "90min"), "from 8h to 90min"), (FLEET.replace(", max_outage: 8h", ""), "from 8h to none")],
    ids=["shorter", "removed"],
)
def test_a_shorter_outage_is_a_weaker_promise(edited: str, steps: str) -> None:
    start_repository({"topology.yaml": FLEET})
    write({"topology.yaml": edited})
    findings = json.loads(run("check", "--base", "HEAD", "--format", "json", ".")[1])["findings"]
    (weaker,) = [finding for finding in findings if finding["code"] == "MOM857"]
    assert steps in weaker["message"]


def test_a_longer_outage_is_not() -> None:
    start_repository({"topology.yaml": FLEET.replace("8h", "7h")})
    write({"topology.yaml": FLEET})
    code, output = run("check", "--base", "HEAD", ".")
    assert (code, "MOM857" in output) == (0, False)


def test_the_picture_shows_the_queue_that_overflows() -> None:
    write({"topology.yaml": SHORT})
    run("view", "topology.yaml", "--output", "page.html")
    assert "The queue at hub overflows, because it must hold 288,000 messages." in Path("page.html").read_text()


def test_fix_raises_no_limit() -> None:
    write({"topology.yaml": SHORT})
    code, output = run("fix", "topology.yaml")
    assert (code, output) == (1, "Nothing could be fixed. 1 error is left: see `momlint check`.\n")
    assert Path("topology.yaml").read_text() == SHORT

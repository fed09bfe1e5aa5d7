"""`init`, `diff` and `inspect` on deployments with stores."""

import json
from pathlib import Path

import pytest

from tests.prove.stores.deployments import (
    LISTENER,
    PERSISTENT,
    bridge,
    jetstream_cluster,
    kafka_cluster,
    mosquitto_fleet,
    requiring,
)
from tests.support.repositories import check, inspect, run, write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def initialised(files):
    """Return the output of `init --requirements`, after `check` has proved it."""
    write(files)
    code, text = run("init", "--requirements")
    assert code == 0
    Path("topology.yaml").write_text(text)
    assert check().verdict.status == "proved"
    return text


@pytest.mark.slow
def test_init_requires_a_replicated_stream_to_survive():
    text = initialised(jetstream_cluster(3))
    assert "subscribers: [{broker: n1, queue: ORDERS}], durable: true}" in text
    assert text.endswith("failures:\n  tolerate: {brokers: 1, restarts: 1}\n")
    write(jetstream_cluster(2))
    assert check().verdict.status == "failed"


@pytest.mark.slow
def test_init_promises_no_failure_that_stops_the_only_stream():
    assert "tolerate" not in initialised(jetstream_cluster(1, "memory"))


@pytest.mark.parametrize(("boat", "survives"), [(PERSISTENT, True), ("", False)])
@pytest.mark.slow
def test_init_marks_the_flows_that_survive_a_restart(boat, survives):
    text = initialised(mosquitto_fleet({"boat": boat + LISTENER + bridge("shore"), "shore": PERSISTENT + LISTENER}))
    assert ("durable: true" in text, "restarts: 1" in text) == (True, survives)


def difference(old, new, *options):
    write(old, "old")
    write(new, "new")
    return run("diff", "old", "new", *options)


@pytest.mark.slow
def test_diff_reports_a_stream_that_loses_its_majority():
    code, text = difference(jetstream_cluster(3), jetstream_cluster(2))
    assert code == 1
    assert "the stream `ORDERS` of `main` no longer survives the failure of a member (new/streams.sh:2)" in text


@pytest.mark.slow
def test_diff_lists_a_stronger_store_as_not_breaking():
    code, text = difference(jetstream_cluster(1), jetstream_cluster(3))
    assert code == 0
    assert "the stream `ORDERS` of `main` now survives 1 failed member instead of 0 (new/streams.sh:2)" in text


@pytest.mark.slow
def test_a_weaker_store_that_still_meets_tolerate_breaks_nothing():
    promise = requiring('"orders.>": {publishers: [n1], subscribers: [{broker: n1, queue: ORDERS}]}', "{links: 1}")
    code, text = difference(jetstream_cluster(3) | promise, jetstream_cluster(1) | promise)
    assert code == 0
    assert text.startswith("Non-breaking changes")


def test_diff_reports_a_lost_volume():
    configs = {"boat": PERSISTENT + LISTENER + bridge("shore"), "shore": PERSISTENT + LISTENER}
    code, text = difference(
        mosquitto_fleet(configs), mosquitto_fleet(configs, without_volume=["boat"]), "--format=json"
    )
    changes = json.loads(text)["deployments"][0]["stores"]
    assert code == 1
    assert {change["cluster"] for change in changes} == {"boat"}
    assert all("is not on a lasting volume" in change["lost_in_restart"] for change in changes)


@pytest.mark.slow
def test_diff_points_at_a_minimum_that_leaves_no_spare_replica():
    code, text = difference(*(kafka_cluster(min_insync_replicas=minimum) for minimum in (2, 3)))
    assert code == 1
    assert "`__consumer_offsets` of `kafka` no longer survives the failure of a member (new/kafka.yaml:8)" in text


@pytest.mark.slow
def test_inspect_lists_members_and_stores():
    write(jetstream_cluster(3))
    (cluster,) = inspect()[0]["clusters"]
    (stream,) = cluster["stores"]
    assert cluster["members"] == ["n1", "n2", "n3"]
    assert (stream["name"], stream["copies"], stream["needs"], stream["failures"]) == ("ORDERS", 3, 2, 1)
    assert "3 copies; survives 1 failed member; survives a restart" in run("inspect")[1]

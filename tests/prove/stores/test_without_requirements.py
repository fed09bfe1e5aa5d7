"""The findings about volumes and replication that need no requirement."""

import pytest

from tests.prove.stores.deployments import jetstream_cluster, kafka_cluster, requiring
from tests.support.repositories import check, codes, write

ORDERS = '"orders.>": {publishers: [n1], subscribers: [{broker: n1, queue: ORDERS}]}'


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("replicas", "expected"), [(1, ["MOM505 note"]), (2, ["MOM505 note"]), (3, [])])
def test_a_stream_needs_three_replicas_to_survive_a_server(replicas, expected):
    write(jetstream_cluster(replicas))
    assert codes(check()) == expected


@pytest.mark.slow
def test_the_note_yields_to_the_error_unless_that_is_ignored():
    write(jetstream_cluster(2) | requiring(ORDERS, "{brokers: 1}"))
    assert codes(check()) == ["MOM504 error"]
    assert codes(check(ignore=["MOM504"])) == ["MOM505 note"]


@pytest.mark.parametrize(("version", "expected"), [("3.6.1", ["MOM838 warning"]), ("3.7.0", ["MOM505 note"])])
def test_kafka_caps_the_minimum_at_the_replicas_from_3_7(version, expected):
    write(
        kafka_cluster(version, default_replication_factor=3, min_insync_replicas=2, offsets_topic_replication_factor=1)
    )
    report = check()
    assert codes(report) == expected
    assert "3" in report.findings[0].help


def test_more_copies_than_members():
    write(kafka_cluster(replicas=2, offsets_topic_replication_factor=3))
    (finding,) = check().findings
    assert (finding.code, finding.span.start.line) == ("MOM838", 8)
    assert "asks for 3 replicas, but `kafka` has 2 brokers" in finding.message


def test_a_single_development_broker_is_quiet():
    write(kafka_cluster(replicas=1, offsets_topic_replication_factor=1))
    assert codes(check()) == []


def test_a_volume_beside_the_data_folder():
    files = jetstream_cluster(3)
    write(files | {"compose.yaml": files["compose.yaml"].replace("n2:/data", "n2:/var/lib/nats")})
    (finding,) = check().findings
    assert (finding.code, finding.file, finding.data["broker"]) == ("MOM837", "compose.yaml", "n2")

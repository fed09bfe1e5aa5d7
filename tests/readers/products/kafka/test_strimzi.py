"""Tests Strimzi resources. The field names follow its CRDs, and the defaults follow the operator's source."""

import pytest

from tests.readers.products.kafka.connectors import IDENTITY, config
from tests.readers.products.kafka.strimzi_mirrors import mirror_maker, resource
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, ["MOM801 error"]),
        ({"api": "kafka.strimzi.io/v1"}, ["MOM801 error"]),
        ({"api": "eventstreams.ibm.com/v1alpha1"}, ["MOM801 error"]),
        ({"name": "into-b"}, ["MOM801 error"]),
        ({"topicsPattern": None}, ["MOM801 error"]),
        ({"topicsPattern": ".*", "topicsExcludePattern": "orders, bills"}, []),
        ({"sourceConnector": None}, []),
        ({"sourceConnector": {"config": IDENTITY, "state": "stopped"}}, []),
        ({"sourceCluster": "typo"}, ["MOM808 error"]),
        ({"sourceConnector": "text"}, ["MOM816 note"]),
    ],
)
def test_opposite_mirror(fields, expected):
    write({"one.yaml": mirror_maker("a", "b"), "two.yaml": mirror_maker("b", "a", **fields)})
    assert codes(check()) == expected


@pytest.mark.parametrize("name", [None, "other"])
def test_alternative_examples_are_not_duplicates(name):
    write({"one.yaml": mirror_maker("a", "b"), "two.yaml": mirror_maker("a", "b", name=name, topicsPattern=".*")})
    report = check()
    assert (codes(report), verdict(report)[:6]) == ([], "Proved")


@pytest.mark.parametrize(("servers", "expected"), [("b:9092", []), ("a:9092", ["MOM811 warning"])])
def test_connector_writes_to_the_cluster_of_its_worker(servers, expected):
    settings = config("a", "b")
    spec = {"class": settings.pop("connector.class"), "config": settings}
    write({"worker.yaml": resource("KafkaConnect", "worker", {"bootstrapServers": servers})})
    write({"mirror.yaml": resource("KafkaConnector", "mirror", spec)})
    write({"sink.yaml": resource("KafkaConnector", "sink", {"class": "FileStreamSink"})})
    report = check()
    assert (codes(report), report.summary.brokers, report.summary.links) == (expected, 2, 1)


@pytest.mark.slow
def test_sites_with_the_same_resource_name_beside_a_third_mirror():
    write({f"site-{site}.yaml": mirror_maker(site, other, name="mirror") for site, other in ("ab", "ba")})
    write({"archive.yaml": mirror_maker("a", "c")})
    assert codes(check()) == ["MOM801 error"]

"""A mirror is a Kafka client at both ends, so a mistake gets the finding that it gets in an application."""

import pytest
import yaml

from momlint import State
from tests.readers.products.kafka import mirror_sites as sites
from tests.readers.products.kafka.mirror_sites import Dialling
from tests.support.repositories import check, codes, run, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

SASL, SCRAM, EAST = "SASL_PLAINTEXT", "SCRAM-SHA-512", "east-kafka-bootstrap"
#: Each way to connect, with the reason of its error. A sound one has none.
IN_COMPOSE = {
    "plain": (Dialling(), None),
    "login": (Dialling("east:9094", SASL), None),
    "one-good-address": (Dialling("east:9099,east:9092"), None),
    "closed-port": (Dialling("east:9099"), "no-listener"),
    "controller-port": (Dialling("east:9093"), "peer-refuses"),
    "port-for-the-host": (Dialling("east:9095"), "peer-refuses"),
    "misspelt-host": (Dialling("eest:9092"), "no-such-host"),
    "loopback": (Dialling("localhost:9092"), "own-container"),
    "other-network": (Dialling(network="west"), "no-shared-network"),
    "unexpected-tls": (Dialling(protocol="SSL"), "peer-refuses"),
    "missing-login": (Dialling("east:9094"), "peer-refuses"),
    "unexpected-login": (Dialling(protocol=SASL), "peer-refuses"),
    "other-mechanism": (Dialling("east:9094", SASL, SCRAM), "peer-refuses"),
    "unknown-user": (Dialling("east:9094", SASL, user="reader"), "peer-refuses"),
    "wrong-password": (Dialling("east:9094", SASL, password="daisy-17"), "peer-refuses"),
}
IN_KUBERNETES = {
    "plain": (Dialling(f"{EAST}:9092"), None),
    "tls": (Dialling(f"{EAST}:9093", "SSL"), None),
    "login": (Dialling(f"{EAST}.data.svc:9094", SASL, SCRAM), None),
    "closed-port": (Dialling(f"{EAST}:9099"), "no-listener"),
    "misspelt-service": (Dialling("east-kafka-botstrap:9092"), "no-such-service"),
    "other-namespace": (Dialling(f"{EAST}:9092", namespace="tools"), "no-such-service"),
    "misspelt-namespace": (Dialling(f"{EAST}.datta.svc:9092"), "no-such-service"),
    "missing-tls": (Dialling(f"{EAST}:9093"), "peer-refuses"),
    "unexpected-tls": (Dialling(f"{EAST}:9092", "SSL"), "peer-refuses"),
    "missing-login": (Dialling(f"{EAST}:9094"), "peer-refuses"),
    "other-mechanism": (Dialling(f"{EAST}:9094", SASL), "peer-refuses"),
}


def faults(report):
    return [finding for finding in report.findings if finding.severity != "note"]


def assert_like_an_application(application, mirrors, dialling, reason):
    write(application(dialling), "application")
    expected = faults(check("application"))
    assert [finding.severity for finding in expected] == ([] if reason is None else ["error"])
    for mirror in mirrors:
        write(mirror(dialling), mirror.__name__)
        report = check(mirror.__name__)
        found = faults(report)
        assert [finding.reason for finding in found] == ([] if reason is None else [reason]), mirror.__name__
        assert (report.verdict.status == "proved") == (reason is None), mirror.__name__
        for own, other in zip(found, expected, strict=True):
            assert (own.code, own.severity) == (other.code, other.severity)
            assert other.message.endswith(own.message.replace("`orders`", "`copier`"))
        for requirement in report.verdict.requirements:
            assert requirement.state is (State.HOLDS if reason is None else State.FAILS)


@pytest.mark.parametrize("name", IN_COMPOSE)
@pytest.mark.sample(6)
def test_a_mirror_in_compose_gets_the_finding_of_an_application(name):
    mirrors = (sites.dedicated_mirror, sites.legacy_mirror, sites.connect_worker)
    assert_like_an_application(sites.compose_application, mirrors, *IN_COMPOSE[name])


@pytest.mark.parametrize("name", IN_KUBERNETES)
@pytest.mark.sample(4)
def test_a_mirror_of_strimzi_gets_the_finding_of_an_application(name):
    mirrors = (sites.strimzi_mirror, sites.strimzi_target, sites.strimzi_connector, sites.strimzi_legacy)
    assert_like_an_application(sites.pod_application, mirrors, *IN_KUBERNETES[name])


LOGIN = Dialling("west:9094", SASL).settings()
ERROR, WARNING = ["MOM808 error"], ["MOM808 warning"]


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (sites.prefixed("west.", LOGIN), []),
        ({"west.bootstrap.servers": "west:9094"}, ERROR),
        # A global setting applies to each cluster that has none of its own.
        (LOGIN | {"west.bootstrap.servers": "west:9094"}, []),
        # The worker does not use the settings of the producer.
        (sites.prefixed("west.producer.", LOGIN) | {"west.bootstrap.servers": "west:9094"}, ERROR),
        ({"east->west.producer.override.security.protocol": "SSL"}, ERROR),
        ({"east.consumer.security.protocol": "SSL"}, ERROR),
        ({"east.admin.security.protocol": "SSL"}, ERROR),
        # The cluster's own setting is copied to its consumer, and wins.
        ({"east->west.consumer.security.protocol": "SSL"}, []),
        # Without a mechanism, Kafka uses GSSAPI.
        ({"west.bootstrap.servers": "west:9094", "west.security.protocol": SASL}, ERROR),
        ({"west.security.protocol": "plaintext"}, []),
        ({"west.security.protocol": "TLS"}, ERROR),
        ({"west.bootstrap.servers": "west"}, ERROR),
        ({"west.bootstrap.servers": "west:9094", "west.security.protocol": "${env:PROTOCOL}"}, []),
    ],
)
def test_each_client_of_a_flow_has_its_own_settings(settings, expected):
    write(sites.dedicated_mirror(Dialling(), settings))
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("worker", "connector", "expected"),
    [
        (LOGIN | sites.prefixed("producer.", LOGIN), {}, []),
        (LOGIN, sites.prefixed("producer.override.", LOGIN), []),
        (LOGIN, {}, ERROR),
        ({"bootstrap.servers": "west:9099"}, {}, ERROR),
        ({}, {"target.cluster.security.protocol": "SSL"}, WARNING),
    ],
)
def test_the_producer_of_a_worker_inherits_only_its_servers(worker, connector, expected):
    write(sites.connect_worker(Dialling(), worker, connector))
    assert codes(check()) == expected


CERTIFICATE = {"type": "tls", "certificateAndKey": {"secretName": "copier", "certificate": "a", "key": "b"}}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [({}, ERROR), ({"authentication": CERTIFICATE}, []), ({"authentication": {"type": "custom"}}, [])],
)
def test_a_listener_with_mutual_tls_needs_a_certificate(fields, expected):
    write(sites.strimzi_mirror(Dialling(f"{EAST}:9095", "SSL"), **fields))
    assert [code for code in codes(check()) if "note" not in code] == expected


@pytest.mark.parametrize("servers", ["east.example.com:9092", "legacy:9092", "10.1.2.3:9092"])
def test_a_cluster_outside_the_files_is_an_assumption(servers):
    files = sites.dedicated_mirror(Dialling(servers))
    project = yaml.safe_load(files["compose.yaml"])
    del project["services"]["east"]
    write(files | {"compose.yaml": yaml.safe_dump(project)})
    report = check()
    assert (codes(report), report.verdict.status) == ([], "proved")
    assert {"connect", "login"} <= {assumption.condition for assumption in report.verdict.assumptions}


@pytest.mark.parametrize("servers", ["old-kafka-bootstrap:9092", "west-kafka-bootstrap.other.svc:9092"])
def test_a_service_outside_the_files_does_not_mean_the_other_end(servers):
    files = sites.strimzi_mirror(Dialling(servers))
    del files["east.yaml"]
    write(files)
    report = check()
    assert (faults(report), report.verdict.status) == ([], "proved")


@pytest.mark.parametrize("servers", ["eest:9092", "east:9099"])
def test_a_topology_file_can_declare_an_address(servers):
    files = sites.dedicated_mirror(Dialling(servers))
    write(files | {"topology.yaml": files["topology.yaml"] + f"brokers: {{east: {{hosts: ['{servers}']}}}}\n"})
    report = check()
    assert (codes(report), report.verdict.status) == ([], "proved")


def test_a_file_that_nothing_starts_gets_a_warning_and_no_proof():
    files = sites.dedicated_mirror(Dialling("east:9094"))
    del files["topology.yaml"]
    write(files | sites.compose({}, Dialling()))
    report = check()
    assert (codes(report), report.verdict.status) == (WARNING, "not-proved")


def test_a_mirror_in_the_network_stack_of_its_server_can_use_the_listener_for_the_host():
    files = sites.dedicated_mirror(Dialling("east:9095"))
    project = yaml.safe_load(files["compose.yaml"])
    del project["services"]["copier"]["networks"]
    project["services"]["copier"]["network_mode"] = "service:east"
    write(files | {"compose.yaml": yaml.safe_dump(project)})
    assert codes(check()) == []


def test_a_cluster_that_advertises_another_server_is_not_proved():
    files = sites.dedicated_mirror(Dialling())
    write(files | {"compose.yaml": files["compose.yaml"].replace("OPEN://east:9092", "OPEN://west:9092")})
    report = check()
    assert any(finding.code == "MOM808" and "the server `west`" in finding.message for finding in report.findings)
    assert report.verdict.status == "failed"


def test_a_fault_stops_only_the_flows_of_its_cluster():
    flows = {"clusters": "east, west, north", "north.bootstrap.servers": "north.example.com:9092", "enabled": "true"}
    files = sites.dedicated_mirror(Dialling("east:9099"), flows)
    working = "  stock: {publishers: [north], subscribers: [west], arrives_as: north.stock}\n"
    write(files | {"topology.yaml": files["topology.yaml"] + working})
    assert [requirement.state for requirement in check().verdict.requirements] == [State.FAILS, State.HOLDS]


@pytest.mark.parametrize("output", ["text", "json", "sarif"])
@pytest.mark.parametrize("mirror", [sites.dedicated_mirror, sites.legacy_mirror, sites.connect_worker])
def test_no_report_shows_a_password(mirror, output):
    write(mirror(Dialling("east:9094", SASL, password="daisy-17")))
    code, text = run("check", "--format", output, "--engine", "graph")
    assert code == 1
    assert "daisy-17" not in text
    assert "tulip-42" not in text

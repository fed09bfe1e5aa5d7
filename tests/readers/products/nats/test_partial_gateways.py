"""A server without a ``gateway`` block gets the messages of other clusters, but sends them none."""

import pytest

from momlint import Status
from tests.brokers.edits.comparison import alarms, check_texts
from tests.brokers.nats_accounts import deliveries
from tests.brokers.nats_networks import SUBJECTS, cluster, predicted, servers

WEST = 'gateway { name: k, listen: "0.0.0.0:7222", gateways: [{name: east, url: "nats://e.example:7222"}] }\n'
EAST = 'gateway { name: east, listen: "0.0.0.0:7222", gateways: [{name: k, url: "nats://a.example:7222"}] }\n'
BROKERS = {"a": cluster() + WEST, "b": cluster("a"), "e": EAST}


def report_on(publisher, subscriber, extra="", more=""):
    files = {f"{name}.conf": text.replace(".example", "") for name, text in BROKERS.items()}
    files["b.conf"] += extra
    service = "  {0}: {{image: 'nats:2.11', command: -c /etc/nats.conf, volumes: ['./{0}.conf:/etc/nats.conf']}}\n"
    files["compose.yaml"] = "services:\n" + "".join(map(service.format, BROKERS))
    requirement = f"orders: {{publishers: [{publisher}], subscribers: [{subscriber}]}}"
    files["topology.yaml"] = f"momlint: 1\ndeployment: .\ntopics:\n  {requirement}\n{more}"
    return check_texts(files)


@pytest.mark.parametrize("extra", ["", "gateway {}\n"])
def test_the_finding_is_at_the_server_without_a_gateway(extra):
    (finding,) = alarms(report_on("b", "e", extra))
    assert (finding.code, finding.file.rpartition("/")[2]) == ("MOM803", "b.conf")
    assert "`gateway` block" in finding.help


@pytest.mark.parametrize(("publisher", "subscriber"), [("e", "b"), ("a", "e"), ("b", "a")])
def test_the_other_routes_are_proved(publisher, subscriber):
    report = report_on(publisher, subscriber)
    assert (report.verdict.status, alarms(report)) == (Status.PROVED, [])


def test_a_route_through_a_failed_neighbour_is_not_proved():
    report = report_on("e", "b", more="failures:\n  colours: {normal: [], down: [a]}\n")
    assert report.verdict.status is Status.INCOMPLETE


def test_a_top_level_host_is_an_address_that_the_container_needs():
    def assumed(extra):
        return {assumption.condition for assumption in report_on("b", "a", extra).verdict.assumptions}

    assert "start" in assumed("host: 192.168.1.10\n")
    assert "start" in assumed("net: 192.168.1.10\n")
    assert "start" not in assumed("host: 0.0.0.0\n")


@pytest.mark.slow
def test_real_servers_agree(tmp_path):
    files, ports = servers(BROKERS)
    seen = deliveries(files, ports, tmp_path, BROKERS, SUBJECTS, [">"])
    assert {(publisher, subscriber) for publisher, _, subscriber, _ in seen} == {
        (publisher, subscriber) for publisher in BROKERS for subscriber in BROKERS
    } - {("b", "e")}
    assert {key: count for key, count in seen.items() if key[0] != key[2]} == predicted(tmp_path, files, BROKERS, [">"])

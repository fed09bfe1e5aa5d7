"""Address resolution and grouping of loose files and Compose projects."""

import re

import pytest
import yaml

from momlint import check_text
from momlint.findings.catalogue import rule_name
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")


def compose(**services):
    def service(name, more):
        return {"image": "eclipse-mosquitto:2", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"], **more}

    return yaml.safe_dump({"services": {f"svc-{name}": service(name, more) for name, more in services.items()}})


def test_an_unmatched_address_is_an_external_broker():
    write({"edge.conf": mosquitto("iot.provider.example:1883"), "hub.conf": mosquitto()})
    report = check()
    assert (codes(report), report.proof.external) == ([], ("iot.provider.example:1883",))
    assert verdict(report).startswith("Proved: no message loops")


def test_a_port_without_a_listener_is_a_warning_that_a_manifest_settles():
    write({"edge.conf": mosquitto("hub:8883"), "hub.conf": mosquitto()})
    (finding,) = check().findings
    assert (finding.code, finding.severity) == ("MOM808", "warning")
    write({"topology.yaml": "momlint: 1\n" + re.search("`(brokers: .*)`", finding.help)[1]})
    assert codes(check()) == []


def test_an_ambiguous_address_lists_the_candidates():
    write({"edge.conf": mosquitto("hub"), "east/hub.conf": mosquitto(), "west/hub.conf": mosquitto()})
    report = check()
    assert codes(report) == ["MOM815 warning"]
    assert "`east/hub.conf` and `west/hub.conf`" in report.findings[0].message
    assert verdict(report).startswith("Incomplete")


def test_a_similar_name_on_a_possible_cycle_is_a_note():
    write({"edge.conf": mosquitto("mqtt-hub.prod.example"), "hub.conf": mosquitto("edge", topic="u/# out")})
    report = check()
    assert (codes(report), report.summary.complete) == (["MOM815 note"], False)


def test_a_similar_name_that_hides_a_loop_is_a_warning():
    write({"edge.conf": mosquitto("mqtt-hub.prod.example"), "hub.conf": mosquitto("edge")})
    (finding,) = check().findings
    assert (finding.code, finding.severity, "MOM801" in finding.message) == ("MOM815", "warning", True)
    write({"topology.yaml": "momlint: 1\n" + re.search("`(brokers: .*)`", finding.help)[1]})
    assert codes(check()) == ["MOM801 error"]


def test_a_manifest_can_declare_a_similar_name_external():
    brokers = "{e: {config: e.conf}, hub: {config: hub.conf}, cloud: {external: true, hosts: [my-hub.example]}}"
    write({"e.conf": mosquitto("my-hub.example"), "hub.conf": mosquitto("e")})
    write({"topology.yaml": f"momlint: 1\nbrokers: {brokers}\n"})
    assert verdict(check()).startswith("Proved")


def test_the_examples_of_mom815():
    rule = rule_name("MOM815").load()
    write({rule.file: rule.bad})
    (finding,) = check().findings
    assert (finding.code, finding.file, tuple(finding.span.start)) == ("MOM815", "compose.yaml", (16, 15))
    write({rule.file: rule.good})
    assert codes(check()) == []


@pytest.mark.parametrize("address", ["plant.provider.example:1883", "plant.provider.example:8883"])
def test_a_name_like_the_own_folder_is_not_a_self_link(address):
    for folder in ("prod", "staging"):
        write({f"{folder}/plant/mosquitto.conf": mosquitto(address)})
        assert codes(check()) == []


@pytest.mark.parametrize("variants", [("dev", "prod"), ("blue", "green"), ("eu", "us")])
def test_alternatives_never_clash_and_each_is_checked(variants):
    first, second = (f"edge/mosquitto.{variant}.conf" for variant in variants)
    same_id = "remote_clientid edge\n"
    write({first: mosquitto("hub", topic="x out", more=same_id), second: mosquitto("hub", more=same_id)})
    write({"hub/mosquitto.conf": mosquitto("edge")})
    report = check()
    assert (codes(report), report.summary.deployments) == (["MOM801 error"], 2)


def test_files_named_like_alternatives_are_peers_if_they_connect():
    write({"mosquitto.local.conf": mosquitto("prod"), "mosquitto.prod.conf": mosquitto("local")})
    assert codes(check()) == ["MOM801 error"]


def test_a_host_port_resolves_through_published_ports():
    write({"a.conf": mosquitto("host.docker.internal:1884"), "b.conf": mosquitto("svc-a")})
    write({"compose.yaml": compose(a={}, b={"ports": ["1884:1883"]})})
    assert codes(check()) == ["MOM801 error"]


def test_a_published_port_is_closed_inside_the_network():
    write({"a.conf": mosquitto("svc-b:1884"), "b.conf": mosquitto()})
    write({"compose.yaml": compose(a={}, b={"ports": ["1884:1883"]})})
    assert codes(check()) == ["MOM808 error"]


def test_services_without_a_common_network_have_broken_links():
    write({"a.conf": mosquitto("svc-b"), "b.conf": mosquitto("svc-a")})
    write({"compose.yaml": compose(a={"networks": ["x"]}, b={}) + "networks: {x: }\n"})
    assert codes(check()) == ["MOM801 error", "MOM808 error", "MOM808 error"]


def test_a_proxy_makes_the_deployment_incomplete():
    write({"a.conf": mosquitto("svc-b"), "compose.yaml": compose(a={}, b={"image": "haproxy", "volumes": []})})
    assert codes(check()) == ["MOM815 note"]


def test_two_projects_join_through_their_addresses():
    write({"a.conf": mosquitto("svc-b"), "compose.yaml": compose(a={})}, "east")
    write({"b.conf": mosquitto("svc-a"), "compose.yaml": compose(b={})}, "west")
    report = check()
    assert (codes(report), report.summary.deployments) == (["MOM801 error"], 1)


def test_inspect_shows_a_stock_image_as_a_broker():
    write({"a.conf": mosquitto("svc-b"), "compose.yaml": compose(a={}, b={"volumes": []})}, "prod")
    deployments = inspect()
    assert deployments[0]["links"][0].pop("conditions")
    assert [cluster["members"] for cluster in deployments[0].pop("clusters")] == [["svc-a"]]
    assert deployments == [
        {
            "name": "prod",
            "grouped_by": "compose",
            "complete": True,
            "brokers": [
                {"name": "svc-a", "kind": "mosquitto", "external": False, "files": ["prod/a.conf"]},
                {"name": "svc-b", "kind": "mosquitto", "external": False, "files": ["prod/compose.yaml"]},
            ],
            "links": [{"from": "svc-a", "to": "svc-b", "file": "prod/a.conf", "line": 4}],
            "inputs": [{"file": "prod/a.conf", "status": "read"}, {"file": "prod/compose.yaml", "status": "read"}],
        }
    ]


@pytest.mark.parametrize("fault", ["loop", "client-id"])
def test_a_baseline_still_matches_when_compose_renames_the_brokers(fault):
    a, b = ("b", "a") if fault == "loop" else ("svc-c:1883", "svc-c:1883")
    write({"a.conf": mosquitto(a, more="clientid x\n"), "b.conf": mosquitto(b, more="clientid x\n")})
    run("baseline", "write", ".")
    write({"compose.yaml": compose(a={"hostname": "a"}, b={"hostname": "b"}, c={"volumes": []})})
    report = check(baseline="momlint-baseline.json")
    assert (report.findings, report.outdated) == ([], 0)
    assert "`svc-" in report.known[0].message


def test_a_mounted_file_that_no_service_runs_stays_out_of_the_project():
    bridge = mosquitto("svc-b", more="clientid x\n")
    write({"conf/mosquitto.conf": bridge, "conf/spare.conf": bridge})
    write({"compose.yaml": compose(a={"volumes": ["./conf:/mosquitto/config"]}, b={"volumes": []})})
    report = check()
    assert (codes(report), report.summary.deployments) == ([], 1)


def test_a_compose_file_can_be_given_as_text():
    assert codes(check_text(rule_name("MOM815").load().bad, "compose.yaml", engine="graph")) == ["MOM815 note"]


@pytest.mark.parametrize("variants", [("blue", "green"), ("dev", "prod-eu")])
def test_alternatives_that_no_broker_addresses_do_not_clash(variants):
    write({f"mosquitto.{variant}.conf": mosquitto("cloud.example", more="clientid x\n") for variant in variants})
    report = check()
    assert (codes(report), report.summary.deployments) == ([], 2)

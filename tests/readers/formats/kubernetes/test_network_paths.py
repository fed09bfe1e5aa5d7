"""Checks the links that NetworkPolicies, Services and Compose networks close."""

import json
import re
import subprocess
from pathlib import Path

import pytest
import yaml

from momlint.readers.inputs.discovery.discover import discover
from momlint.readers.inputs.grouping import deployments_of
from momlint.source.workspace import Workspace
from tests.readers.checks.hops.chains import standings
from tests.readers.formats.kubernetes.manifests import broker, config_map, dump, resource, service, workload
from tests.readers.formats.kubernetes.network_policies import DENY, FROM_EDGE, policy
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, mosquitto, run, write

REQUIREMENT = 'momlint: 1\ndeployment: .\ntopics:\n  "t/#": {publishers: [edge], subscribers: [hub]}\n'
TO_HUB = "{to: [{podSelector: {matchLabels: {app: hub}}}]}"


def pair(hub=None, edge=None, folder="."):
    write({"hub.yaml": dump(*hub or broker("hub")), "edge.yaml": dump(*edge or broker("edge", "hub:1883"))}, folder)


def path(folder="."):
    """Return what the packaging shows about the path of the only link."""
    (deployment,) = deployments_of(discover([folder]).kinds, (), Workspace(folders=(folder,)))
    ((_, resolution),) = deployment.peers
    assert resolution.kind == "found"
    return {True: "open", False: "closed", None: "unknown"}[resolution.path is None or resolution.path.is_open]


def fault():
    (finding,) = check().findings
    assert finding.code == "MOM808"
    return finding


def egress(*rules):
    return f"{{podSelector: {{matchLabels: {{app: edge}}}}, policyTypes: [Egress], egress: [{', '.join(rules)}]}}"


@pytest.mark.slow
def test_a_closed_path_fails_the_requirement_and_shows_the_policy():
    pair()
    write({"policy.yaml": policy(DENY)})
    assert [(place.file, place.message) for place in fault().related] == [
        ("policy.yaml", "restricts the ingress of `hub`")
    ]
    assert standings("edge", "hub")["connect"] == "broken"
    write({"topology.yaml": REQUIREMENT})
    assert codes(check()) == ["MOM808 error"]
    assert check().findings[0].affected.topics


@pytest.mark.parametrize("namespaces", [(None, None), ("field", "centre")])
@pytest.mark.slow
def test_the_advice_opens_both_directions_and_dns(namespaces):
    here, there = namespaces
    address = f"hub.{there}.svc:1883" if there else "hub:1883"
    deny = "{podSelector: {}, policyTypes: [Ingress, Egress]}"
    write({"edge/all.yaml": dump(*broker("edge", address), namespace=here)})
    write({"hub/all.yaml" if there else "edge/hub.yaml": dump(*broker("hub"), namespace=there)})
    write({"edge/deny.yaml": policy(deny, namespace=here)})
    if there:
        write({"hub/deny.yaml": policy(deny, namespace=there)})
    additions = re.findall(r"NetworkPolicy(?: in the namespace `(\w+)`)? with `spec: (.*?)`", fault().help)
    assert len(additions) == 3
    for number, (namespace, spec) in enumerate(additions):
        write({f"edge/allow{number}.yaml": policy(spec, f"allow{number}", namespace or None)})
    assert (path(), codes(check())) == ("open", [])


@pytest.mark.parametrize(
    ("ports", "expected"),
    [
        ("{port: 1883}", "open"),
        ("{port: 80}", "closed"),
        ("{port: mqtt}", "open"),
        ("{port: outer}", "closed"),
        ("{port: '${PORT}'}", "unknown"),
        ("{port: 4143}", "unknown"),
    ],
)
def test_rules_name_the_port_of_the_pod(ports, expected):
    pod = workload("hub", container={"ports": [{"name": "mqtt", "containerPort": 1883}]})
    exposed = service("hub", ports=[{"name": "outer", "port": 80, "targetPort": "mqtt"}])
    pair([config_map("hub"), pod, exposed], broker("edge", "hub:80"))
    write({"policy.yaml": policy(f"{{podSelector: {{}}, ingress: [{{ports: [{ports}]}}]}}")})
    assert path() == expected


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        (TO_HUB, "closed"),
        ("{ports: [{port: 443}]}", "closed"),
        ("{ports: [{port: 53, protocol: UDP}]}", "open"),
        ("{to: [{namespaceSelector: {}}]}", "open"),
        ("{to: [{namespaceSelector: {matchLabels: {name: kube-system}}}]}", "unknown"),
        ("{to: [{ipBlock: {cidr: 10.96.0.10/32}}]}", "unknown"),
        ("{ports: [{port: 5353, protocol: UDP}]}", "unknown"),
    ],
)
def test_an_isolated_source_needs_dns(rule, expected):
    pair()
    write({"policy.yaml": policy(egress(TO_HUB, rule))})
    assert path() == expected


def test_an_address_from_a_service_variable_needs_no_dns():
    pair()
    write({"policy.yaml": policy(egress(TO_HUB)), "start.sh": "echo $HUB_SERVICE_HOST\n"})
    assert path() == "unknown"


@pytest.mark.parametrize(
    "files",
    [
        {"platform/allow.yaml": policy(FROM_EDGE, "allow")},
        {"allow-prod.yaml": policy(FROM_EDGE, "allow")},
        {"other.yaml": policy(FROM_EDGE)},
        {"allow.yaml": policy(FROM_EDGE, "allow", "somewhere")},
        {"allow.yaml": policy(FROM_EDGE.replace("app: edge", "app: '${CLIENT}'"), "allow")},
        {"allow.yaml": policy(FROM_EDGE.replace("from", "form"), "allow")},
        {"allow.yaml": policy("{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]}", "allow")},
        {"allow.yaml": "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nspec: [\n"},
        {"allow.yaml": policy("{}", kind="CiliumNetworkPolicy", version="cilium.io/v2")},
        {"allow.yaml": policy("{}", version="projectcalico.org/v3")},
        {"allow.yaml": policy("{}", kind="AdminNetworkPolicy", version="policy.networking.k8s.io/v1alpha1")},
        {"chart/templates/allow.yaml": "{{- if .Values.on }}\n" + policy(DENY) + "{{- end }}\n"},
        {"roles/allow.yml.j2": policy(FROM_EDGE, "allow")},
        {"main.tf": 'resource "kubernetes_network_policy" "allow" {}\n'},
        {"up.sh": f"kubectl apply -f - <<EOF\n{policy(FROM_EDGE, 'allow')}EOF\n"},
        {"up.sh": "kubectl delete networkpolicy rules\n"},
        {"policy.yaml": policy(DENY, namespace="somewhere")},
        {"edge.yaml": dump(config_map("edge", "hub:1883"), workload("edge", pod={"hostNetwork": True}))},
        {"hub.yaml": dump(config_map("hub"), service("hub"))},
    ],
)
def test_what_may_allow_the_link_makes_it_an_assumption(files):
    pair()
    write({"policy.yaml": policy(DENY)} | files)
    assert (path(), codes(check())) == ("unknown", [])


def test_a_policy_that_cannot_allow_the_link_changes_nothing():
    pair()
    write({"policy.yaml": policy(DENY), "platform/web.yaml": policy(FROM_EDGE.replace("edge", "web"), "web")})
    assert path() == "closed"


def test_a_policy_for_one_of_several_replicas_closes_no_path():
    pair([config_map("hub"), workload("hub", "StatefulSet", replicas=2, serviceName="hub"), service("hub")])
    write({"policy.yaml": policy("{podSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: hub-0}}}")})
    assert path() == "unknown"


def test_an_outer_address_may_come_from_another_cluster():
    exposed = service("hub", type="LoadBalancer", loadBalancerIP="192.0.2.7")
    pair([config_map("hub"), workload("hub"), exposed], broker("edge", "192.0.2.7:1883"))
    write({"policy.yaml": policy(DENY)})
    assert (path(), codes(check())) == ("unknown", [])


@pytest.mark.parametrize(
    ("labels", "script", "expected"),
    [
        ({"team": "field"}, "", "open"),
        ({}, "", "closed"),
        (None, "", "unknown"),
        ({}, "kubectl label namespace field team=field\n", "unknown"),
    ],
)
def test_namespace_objects_supply_labels(labels, script, expected):
    spec = "{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {team: field}}}]}]}"
    write({"hub.yaml": dump(*broker("hub"), namespace="centre"), "policy.yaml": policy(spec, namespace="centre")})
    write({"edge.yaml": dump(*broker("edge", "hub.centre.svc:1883"), namespace="field"), "up.sh": script})
    if labels is not None:
        namespace = resource("Namespace", "field") | {"metadata": {"name": "field", "labels": labels}}
        write({"namespaces/field.yaml": dump(namespace)})
    assert path() == expected


def overlay(name, more=""):
    return {f"{name}/kustomization.yaml": f"namespace: site\nresources: [../base, policy.yaml]\n{more}"}


def base():
    pair(folder="base")
    write({"base/kustomization.yaml": "resources: [hub.yaml, edge.yaml]\n"})


def test_a_remote_base_may_allow_the_link():
    base()
    write({"prod/kustomization.yaml": "resources: [../base, policy.yaml, 'https://example.com/allow.yaml']\n"})
    write({"prod/policy.yaml": policy(DENY)})
    assert {"MOM808 error", "MOM808 warning"}.isdisjoint(codes(check()))


def test_each_overlay_has_its_own_policies():
    base()
    write(overlay("dev") | overlay("prod") | {"dev/policy.yaml": policy(FROM_EDGE), "prod/policy.yaml": policy(DENY)})
    assert [place.file for place in fault().related] == ["prod/policy.yaml"]


@pytest.mark.parametrize(
    "patch", ["{path: patch.yaml}", "{target: {kind: NetworkPolicy}, patch: '[{op: remove, path: /spec/ingress}]'}"]
)
@pytest.mark.slow
def test_a_patched_policy_is_unknown(patch):
    base()
    write(overlay("prod", f"patches: [{patch}]\n") | {"prod/policy.yaml": policy(DENY)})
    if "path: patch" in patch:
        write({"prod/patch.yaml": policy("{podSelector: {matchLabels: {app: web}}}")})
    assert (path(), codes(check())) == ("unknown", [])


@pytest.mark.parametrize(("peer", "expected"), [("{matchLabels: {app: edge}}", "closed"), ("{}", "open")])
@pytest.mark.slow
def test_common_labels_agree_with_kustomize(peer, expected):
    require_renderers()
    spec = f"{{podSelector: {{}}, ingress: [{{from: [{{podSelector: {peer}}}]}}]}}"
    write({"in/hub/all.yaml": dump(*broker("hub")), "in/hub/policy.yaml": policy(spec)})
    write({"in/hub/kustomization.yaml": "commonLabels: {part: hub}\nresources: [all.yaml, policy.yaml]\n"})
    write({"in/edge.yaml": dump(*broker("edge", "hub:1883")), "in/kustomization.yaml": "resources: [hub, edge.yaml]\n"})
    write({"out/all.yaml": subprocess.run(["kustomize", "build", "in"], capture_output=True, check=True).stdout})
    assert path("in") == path("out") == expected


@pytest.mark.slow
def test_a_rendered_policy_is_located_in_its_template():
    require_renderers()
    pair(folder="templates")
    write({"Chart.yaml": "apiVersion: v2\nname: site\nversion: 1.0.0\n", "values.yaml": "isolated: true\n"})
    write({"templates/policy.yaml": "{{- if .Values.isolated }}\n" + policy(DENY) + "{{- end }}\n"})
    (finding,) = check(render=True).findings
    assert [place.file for place in finding.related] == ["templates/policy.yaml"]


@pytest.mark.slow
def test_a_new_or_edited_policy_file_invalidates_the_cache(monkeypatch, tmp_path_factory):
    monkeypatch.delenv("MOMLINT_NO_CACHE", raising=False)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
    pair()
    counts = []
    for files in ({}, {"policy.yaml": policy(DENY)}, {"policy.yaml": policy(FROM_EDGE)}):
        write(files)
        counts.append(len(json.loads(run("check", "--format", "json")[1])["findings"]))
    assert counts == [0, 1, 0]


def missed_hub(*addresses):
    return [config_map("hub", *addresses), workload("hub"), service("hub", app="hbu")]


@pytest.mark.slow
def test_a_selector_that_misses_the_broker_breaks_the_link():
    pair(missed_hub())
    assert fault().reason == "service-selects-nothing"
    write({"topology.yaml": REQUIREMENT})
    assert codes(check()) == ["MOM808 error"]
    assert check().findings[0].affected.topics


@pytest.mark.slow
def test_the_service_of_a_stopped_broker_is_not_meant_for_another_broker():
    require_renderers()
    ports = {"ports": [{"containerPort": 1883}]}
    hub = dump(config_map("mq-hub"), workload("mq-hub", replicas=0), service("mq-hub"))
    edge = dump(config_map("mq", "mq-hub:1883"), workload("mq", container=ports), service("mq"))
    write({"Chart.yaml": "apiVersion: v2\nname: site\nversion: 1.0.0\n", "templates/edge.yaml": edge})
    write({"templates/hub.yaml": hub.replace("app: mq-hub", 'app: {{ print "mq-" "centre" }}')})
    report = check(render=True)
    assert report.summary.links == 1
    assert "service-selects-nothing" not in {finding.reason for finding in report.findings}


def test_a_link_through_a_missed_selector_still_closes_a_loop():
    pair(missed_hub("edge:1883"))
    assert codes(check()) == ["MOM801 error", "MOM808 error"]


@pytest.mark.parametrize(
    "files",
    [
        {"proxy/all.yaml": dump(workload("hbu", container={"image": "haproxy"}))},
        {"up.sh": "helm install hbu charts/proxy\n"},
        {"hub.yaml": dump(config_map("hub"), workload("hub"), service("hub", app="${APP}"))},
        {"hub.yaml": dump(config_map("hub"), workload("hub"), service("hub", selector=None))},
        {"hub.yaml": dump(config_map("core"), workload("core"), service("hub"))},
    ],
)
def test_a_service_whose_pods_may_be_elsewhere_is_no_fault(files):
    pair(missed_hub())
    write(files)
    assert {"MOM808 error", "MOM808 warning"}.isdisjoint(codes(check()))


@pytest.mark.parametrize(
    ("target", "spec", "reasons"),
    [
        ("mqtt", {}, []),
        (1883, {}, []),
        ("mqtts", {}, ["target-port-missing"]),
        (8883, {}, ["no-listener"]),
        ("${PORT}", {}, []),
        ("mqtts", {"clusterIP": "None"}, []),
    ],
)
def test_the_pod_needs_the_target_port(target, spec, reasons):
    pod = workload("hub", container={"ports": [{"name": "mqtt", "containerPort": 1883}]})
    pair([config_map("hub"), pod, service("hub", ports=[{"port": 1883, "targetPort": target}], **spec)])
    assert [finding.reason for finding in check().findings] == reasons


def compose(edge, hub, address="hub", upstreams=(), **networks):
    services = {
        name: {"image": "eclipse-mosquitto:2", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"], **more}
        for name, more in (("edge", edge), ("hub", hub))
    }
    write({"compose.yaml": yaml.dump({"services": services, "networks": {"front": {}, "back": {}} | networks})})
    write({"edge.conf": mosquitto(f"{address}:1883"), "hub.conf": mosquitto(*upstreams)})


@pytest.mark.parametrize(
    ("edge", "hub", "address"),
    [
        ({"networks": ["front"]}, {"networks": ["back"]}, "hub"),
        ({}, {"networks": {"back": {"aliases": ["centre"]}}}, "centre"),
        ({}, {"networks": ["back"], "container_name": "centre"}, "centre"),
        ({"network_mode": "none"}, {}, "hub"),
        ({}, {"network_mode": "none"}, "hub"),
    ],
)
def test_services_without_a_shared_network_cannot_path(edge, hub, address):
    compose(edge, hub, address)
    assert fault().reason == "no-shared-network"
    write({"topology.yaml": REQUIREMENT})
    assert codes(check()) == ["MOM808 error"]
    assert check().findings[0].affected.topics


def test_links_between_separate_networks_still_close_a_loop():
    compose({"networks": ["front"]}, {"networks": ["back"]}, upstreams=["edge:1883"])
    assert codes(check()) == ["MOM801 error", "MOM808 error", "MOM808 error"]


@pytest.mark.parametrize(
    ("edge", "networks", "script"),
    [
        ({"networks": ["front", "back"]}, {}, ""),
        ({"networks": ["front"]}, {"front": {"name": "same"}, "back": {"name": "same"}}, ""),
        ({"networks": ["front"]}, {"front": {"external": True}}, ""),
        ({"networks": ["front"], "extra_hosts": ["hub:host-gateway"]}, {}, ""),
        ({"networks": ["front"], "dns": ["192.0.2.1"]}, {}, ""),
        ({"network_mode": "host"}, {}, ""),
        ({"networks": ["front"]}, {}, "docker network connect site_back site-edge-1\n"),
    ],
)
def test_a_name_that_may_resolve_is_no_fault(edge, networks, script):
    compose(edge, {"networks": ["back"]}, **networks)
    Path("up.sh").write_text(script)
    assert {"MOM808 error", "MOM808 warning"}.isdisjoint(codes(check()))

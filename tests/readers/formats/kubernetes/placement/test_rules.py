"""Placement rules. The expected values follow the Kubernetes documentation and the operators' source."""

import re

import pytest

from tests.readers.formats.kubernetes.placement.manifests import (
    HOST,
    NAME,
    OWN,
    PREFERRED,
    REQUIRED,
    SERVERS,
    ZONE,
    apart,
    kafka,
    nats_values,
    placement,
    pool,
    rabbit,
    release,
    resource,
    save,
    spread,
    term,
    warnings,
    workload,
)
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow


def test_required_anti_affinity_separates_the_members():
    (rule,) = placement(rabbit(**apart(term(OWN, ZONE)))).anti_affinities
    assert rule[:3] == ("zone", SERVERS, SERVERS)


def test_an_override_replaces_the_terms_of_the_cluster():
    (rule,) = placement(rabbit(apart(term(OWN)), **apart(term(OWN, ZONE)))).anti_affinities
    assert rule.domain == "machine"


@pytest.mark.parametrize(
    ("pod", "reason"),
    [
        ({"affinity": {"podAntiAffinity": {PREFERRED: [{"podAffinityTerm": term(OWN)}]}}}, "only preferred"),
        ({"affinity": {"podAntiAffinity": {"required": [term(OWN)]}}}, "no field `required`"),
        (apart(term(OWN, namespaces=["other"])), "selects no member"),
        (spread(OWN, whenUnsatisfiable="ScheduleAnyway"), "only a preference"),
    ],
)
def test_a_weak_rule_guarantees_nothing(pod, reason):
    read = placement(rabbit(pod))
    assert read.anti_affinities == read.spreads == read.unknowns == ()
    assert reason in read.weak_rules[0].reason


@pytest.mark.parametrize(
    "pod",
    [
        apart(term(OWN, "example.com/rack")),
        apart(term({NAME: "${NAME}"})),
        apart(term(OWN, namespaceSelector={"matchLabels": {"team": "clay"}})),
        apart({"topologyKey": HOST, "labelSelector": OWN}),
        {"schedulerName": "volcano", **apart(term(OWN))},
        {"affinity": "${AFFINITY}"},
        {"nodeSelector": {ZONE: "${ZONE}"}},
        spread(OWN, maxSkew="${SKEW}"),
        spread(OWN, matchLabelKeys=["apps.kubernetes.io/pod-index"]),
    ],
)
def test_a_rule_with_an_unknown_effect_is_not_used(pod):
    read = placement(rabbit(pod))
    assert read.anti_affinities == read.spreads == read.pins == ()
    assert "machine" in read.unknowns[0].aspects


def test_a_script_that_patches_the_rules_makes_them_unknown():
    write({"up.sh": """kubectl patch rabbitmqcluster pottery --type merge -p '{"spec": {"affinity": null}}'\n"""})
    read = placement(rabbit(**apart(term(OWN))))
    assert read.anti_affinities == ()
    assert "`up.sh`" in read.unknowns[0].reason


def test_a_spread_constraint_counts_the_pods_of_other_workloads():
    save("deploy/shop.yaml", workload("shop", OWN))
    (rule,) = placement(rabbit(spread(OWN, minDomains=3, maxSkew=2))).spreads
    assert (rule.matched, rule.max_skew, rule.min_domains, rule.other_pods) == (SERVERS, 2, 3, 2)


@pytest.mark.parametrize(("key", "expected"), [(ZONE, [("a", "b")]), ("disk", [])])
def test_node_affinity_pins_only_if_every_term_does(key, expected):
    terms = [
        {"matchExpressions": [{"key": label, "operator": "In", "values": [value]}]}
        for label, value in ((ZONE, "a"), (key, "b"))
    ]
    read = placement(rabbit(affinity={"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}}}))
    assert [pin.values for pin in read.pins] == expected


def test_a_host_port_separates_the_replicas_of_a_workload():
    arguments = ["--cluster", "nats://0.0.0.0:6222", "--cluster_name", "bus", "--routes", "nats://bus-0.bus:6222"]
    servers = workload(
        "bus", {"app": "bus"}, image="nats:2.10", args=arguments, ports=[{"containerPort": 4222, "hostPort": 4222}]
    )
    service = resource("v1", "Service", "bus", {"clusterIP": "None", "selector": {"app": "bus"}})
    (rule,) = placement(servers, service).anti_affinities
    assert rule[:3] == ("machine", ("bus-0", "bus-1"), ("bus-0", "bus-1"))


def test_a_pools_template_replaces_the_clusters_as_a_whole():
    cluster = kafka({"pod": apart(term({NAME: "kafka"}))})
    (rule,) = placement(cluster, pool("a", pod={"priorityClassName": "high"}), pool("b")).anti_affinities
    assert (rule.owners, len(rule.matched)) == (("ferry-b-3", "ferry-b-4", "ferry-b-5"), 6)
    assert "the pool `a` has its own `template.pod`" in placement().weak_rules[0].reason


@pytest.mark.parametrize(
    ("constraint", "expected"),
    [
        (spread({"strimzi.io/name": "ferry-kafka"}), [(6, 6, 0)]),
        (spread({"strimzi.io/cluster": "ferry"}), [(6, 6, 1)]),
        (spread({"strimzi.io/cluster": "ferry"}, matchLabelKeys=["strimzi.io/pool-name"]), [(3, 3, 0)] * 2),
    ],
)
def test_one_constraint_may_count_several_pools_and_the_entity_operator(constraint, expected):
    read = placement(kafka({"pod": constraint}, entityOperator={"topicOperator": {}}), pool("a"), pool("b"))
    assert [(len(rule.owners), len(rule.matched), rule.other_pods) for rule in read.spreads] == expected


def test_zookeeper_has_the_label_of_its_cluster():
    (rule,) = placement(kafka({"pod": spread({"strimzi.io/cluster": "ferry"})}, zookeeper={"replicas": 5})).spreads
    assert (rule.matched, rule.other_pods) == (("ferry-kafka-0", "ferry-kafka-1", "ferry-kafka-2"), 5)


@pytest.mark.parametrize("is_release", [False, True])
def test_the_nats_chart_supplies_the_selector_of_a_spread_constraint(is_release):
    values = nats_values(
        podTemplate={"topologySpreadConstraints": {HOST: {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}}}
    )
    save("deploy/values.yaml", release("nats", "1.2.0", values) if is_release else values)
    (rule,) = placement().spreads
    assert (rule.domain, len(rule.matched), rule.other_pods) == ("machine", 3, 0)


def test_a_values_file_does_not_show_the_name_of_its_release():
    rules = apart(term({"app.kubernetes.io/instance": "my-nats"}))
    save("deploy/values.yaml", nats_values(podTemplate={"merge": {"spec": rules}}))
    assert warnings() == []
    assert [note.aspects for note in placement().unknowns] == [("machine",)]


@pytest.mark.parametrize(
    "document",
    [
        release("rabbitmq", "15.0.0", {"replicaCount": 3, "affinity": "{{ include 'rules' . }}"}, "bitnami"),
        release("kafka", "32.x", {"controller": {"topologyKey": ZONE}}, "bitnami"),
        release("nats", "0.19.9", {"cluster": {"enabled": True, "replicas": 3}}),
        release("nats", "1.2.0", nats_values(), valuesFrom=[{"kind": "Secret", "name": "more"}]),
    ],
)
def test_the_placement_of_other_packaging_is_unknown(document):
    read = placement(document)
    assert (read.unknowns[0].aspects, len(read.unknowns[0].members)) == (("machine", "zone", "drain"), 3)


@pytest.mark.slow
def test_a_large_bundle_is_searched_once_for_all_brokers(monkeypatch):
    bundle = "description: |\n" + "  a controller may patch it\n" * 1000
    write({"monitoring/bundle.yaml": bundle})
    for number in range(4):
        save(f"site-{number}/cluster.yaml", rabbit(name=f"pottery-{number}"))
    searched, finditer = [], re.finditer

    def counting(pattern, text, *flags):
        searched.append(text == bundle and "patch" in pattern)
        return finditer(pattern, text, *flags)

    monkeypatch.setattr(re, "finditer", counting)
    check()
    assert sum(searched) == 1

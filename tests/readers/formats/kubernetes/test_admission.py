"""A proof uses only what Kubernetes accepts and can schedule."""

import pytest

from momlint import Severity, Status
from tests.brokers.edits.kubernetes import working
from tests.readers.formats.kubernetes.admission_cases import REFUSED, UNPROVED, edited
from tests.readers.formats.kubernetes.placement import manifests
from tests.readers.formats.kubernetes.placement.manifests import (
    HOST,
    OWN,
    apart,
    budget,
    kafka,
    placement,
    pool,
    rabbit,
    term,
)
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.usefixtures("repository")


def report_on(deployment):
    write(deployment.files)
    return check()


def assumes_start(report):
    return "brokers-start" in [assumption.condition for assumption in report.verdict.assumptions]


@pytest.mark.parametrize(("base", "old", "new", "expected"), REFUSED)
def test_a_refused_object_is_one_error(base, old, new, expected):
    report = report_on(edited(base, old, new))
    (finding,) = [finding for finding in report.findings if finding.code == "MOM813"]
    assert expected in f"{finding.message} {finding.help}"
    assert (finding.severity, report.verdict.status) == (Severity.ERROR, Status.FAILED)


@pytest.mark.parametrize(("base", "old", "new", "expected"), UNPROVED)
def test_a_rule_that_does_not_work_proves_nothing(base, old, new, expected):
    report = report_on(edited(base, old, new))
    assert report.verdict.status is not Status.PROVED
    assert any(expected in finding.message for finding in report.findings)


@pytest.mark.parametrize("deployment", [working("kafka"), edited("kafka", 'value: "3"', "value: !!str 3")])
def test_checked_fields_need_no_assumption(deployment):
    report = report_on(deployment)
    assert (report.verdict.status, codes(report), assumes_start(report)) == (Status.PROVED, [], False)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("      containers:", "      nodeSelector: {disk: fast}\n      containers:"),
        ("          env:", "          livenessProbe: {}\n          env:"),
        ("20Gi", "DISK_SIZE"),
        ("20Gi", '"${SIZE}"'),
        ("apps/v1", "apps/v1beta2"),
        ("apps/v1", "apps.kruise.io/v1beta1"),
    ],
)
def test_an_unchecked_field_is_a_named_assumption(old, new):
    report = report_on(edited("kafka", old, new))
    assert (report.verdict.status, codes(report), assumes_start(report)) == (Status.PROVED, [], True)


def test_a_workload_without_a_namespace_has_its_names_in_that_of_its_service():
    assert codes(report_on(edited("kafka", "{name: bus, namespace: works}", "{name: bus}"))) == []


def test_a_config_map_outside_the_repository_may_complete_kafkas_settings():
    report = report_on(edited("kafka", "{name: settings}", "{name: elsewhere}"))
    assert report.verdict.status is Status.INCOMPLETE


def test_a_misspelt_field_is_one_warning():
    (finding,) = report_on(edited("rabbitmq", "replicas", "replica")).findings
    assert (finding.code, finding.help) == ("MOM840", "did you mean `replicas`?")


def test_a_chart_passes_on_an_incomplete_constraint():
    values = manifests.nats_values(podTemplate={"topologySpreadConstraints": {HOST: {"maxSkew": 1}}})
    assert not placement(manifests.release("nats", "1.3.9", values)).spreads
    assert codes(check("deploy")) == ["MOM813 error"]


def test_the_budget_of_an_empty_pool_is_reported_only_if_the_members_have_none():
    idle = budget({**OWN, "pool": "extra"}, name="pottery-extra")
    assert len(manifests.warnings(rabbit(), idle)) == 1
    assert not manifests.warnings(rabbit(), idle, budget(OWN))


# Strimzi's changelog: 0.48 drops Kafka 3 and adds 4.1.0, and 0.49 adds 4.1.1 and merges the templates.
@pytest.mark.parametrize(("version", "rules", "unknowns"), [("3.9.0", 0, 0), ("4.1.0", 0, 1), ("4.1.1", 1, 0)])
def test_any_template_of_a_pool_replaces_the_clusters_before_strimzi_0_49(version, rules, unknowns):
    cluster, nodes = kafka({"pod": apart(term({"strimzi.io/name": "ferry-kafka"}))}), pool("main")
    cluster["spec"]["kafka"]["version"] = version
    nodes["spec"]["template"] = {"persistentVolumeClaim": {"metadata": {"labels": {"backup": "daily"}}}}
    found = placement(cluster, nodes)
    assert (len(found.anti_affinities), len(found.unknowns)) == (rules, unknowns)

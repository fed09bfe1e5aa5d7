"""The warning for a selector that misses the members (MOM509)."""

import pytest

from tests.readers.formats.kubernetes.placement.manifests import (
    HOST,
    NAME,
    OWN,
    PREFERRED,
    apart,
    budget,
    kafka,
    nats_values,
    pool,
    rabbit,
    release,
    save,
    spread,
    term,
    warnings,
    workload,
)
from tests.support.renderers import require_renderers
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow


def test_a_budget_with_the_name_of_the_product_misses_an_operators_pods():
    (finding,) = warnings(rabbit(), budget({NAME: "rabbitmq"}))
    assert (finding.file, finding.severity) == ("deploy/cluster.yaml", "warning")
    assert finding.message == "the budget `pottery-budget` selects no pod, so it does not protect `pottery`"
    assert 'the labels `{app.kubernetes.io/name: "pottery", app.kubernetes.io/component: "rabbitmq"' in finding.help


def test_rules_for_a_service_that_is_deployed_elsewhere_are_silent():
    search = {NAME: "glaze-search"}
    save("deploy/search.yaml", budget(search, "glaze-search", minAvailable=1))
    save(
        "deploy/cluster.yaml",
        rabbit(**apart(term(OWN), term(search))),
        budget({"app.kubernetes.io/component": "rabbitmq"}),
    )
    assert not check().findings


@pytest.mark.parametrize(
    "documents",
    [
        [rabbit(**apart(term({"app": "pottery"})))],
        [rabbit(**apart(term({NAME: "pottery-server"})))],
        [rabbit(**apart(term({NAME: "potery"})))],
        [rabbit(**apart(term({NAME: "rabbitmq"})))],
        [rabbit(**apart({"topologyKey": HOST}))],
        [
            rabbit(
                affinity={"podAntiAffinity": {PREFERRED: [{"weight": 1, "podAffinityTerm": term({"app": "pottery"})}]}}
            )
        ],
        [rabbit(spread({NAME: "other"}, whenUnsatisfiable="ScheduleAnyway"))],
        [kafka({"pod": apart(term({"strimzi.io/name": "ferry"}))}), pool("a"), pool("b")],
        [kafka(), pool("a", pod=spread({"strimzi.io/name": "ferry-a"}))],
        [kafka(zookeeper={"replicas": 3, "template": {"pod": apart(term({"app": "ferry-zookeeper"}))}})],
        [release("nats", "1.2.0", nats_values(podTemplate={"merge": {"spec": apart(term({"app": "nats"}))}}))],
        [workload("bus", {NAME: "bus"}, apart(term({"app": "bus"})), image="nats:2.10")],
    ],
)
def test_a_selector_that_misses_is_reported_once(documents):
    assert len(warnings(*documents)) == 1


@pytest.mark.parametrize(
    "documents",
    [
        [rabbit(), budget({NAME: "rabbitmq"}, namespace="other")],
        [rabbit(), budget({NAME: "${NAME}"})],
        [rabbit(), budget({NAME: "pottery-exporter"})],
        [rabbit(), budget({"app": "shop"}), workload("shop", {"app": "shop"})],
        [rabbit(**apart(term({NAME: "pottery-b"}))), rabbit(name="pottery-b")],
        [rabbit(**apart(term({NAME: "pottery-b"}, namespaces=["other"])))],
        [rabbit({"schedulerName": "volcano", **spread({NAME: "other"})})],
        [kafka(), pool("a", pod=spread({"tier": "hot"}), tier="hot")],
        [kafka(cruiseControl={}), pool("a"), budget({"strimzi.io/name": "ferry-cruise-control"})],
    ],
)
def test_other_selectors_are_silent(documents):
    assert warnings(*documents) == []


@pytest.mark.parametrize("other", [workload("shop", {NAME: "pottery-shop"}), rabbit(name="pottery-shop")])
def test_the_selected_pods_may_be_in_another_folder(other):
    assert len(warnings(rabbit(), budget({NAME: "pottery-shop"}))) == 1
    save("shop/shop.yaml", other)
    assert warnings() == []


@pytest.mark.parametrize("file", ["deploy/pdb.yaml", "budgets/pdb.yaml"])
def test_a_budget_in_its_own_file_is_reported_there_and_can_be_suppressed(file, tmp_path):
    save(file, budget({"app": "pottery"}))
    assert [finding.file for finding in warnings(rabbit())] == [file]
    write({file: (tmp_path / file).read_text().replace("selector:", "selector: # momlint: ignore[MOM509]")})
    assert not check().findings


def test_the_advice_never_gives_pods_a_second_budget():
    (finding,) = warnings(kafka(), pool("a"), budget({"app": "ferry"}))
    assert finding.help.startswith("remove this budget")


@pytest.mark.parametrize("render", [False, True])
def test_kustomize_labels_a_budget_but_not_the_pods_of_an_operator(render):
    overlay = {"resources": ["cluster.yaml"], "commonLabels": {"team": "clay"}}
    if render:
        require_renderers()
        overlay["patches"] = [
            {"target": {"kind": "RabbitmqCluster"}, "patch": "- {op: add, path: /spec/replicas, value: 5}"}
        ]
    save("deploy/kustomization.yaml", overlay)
    (finding,) = warnings(rabbit(), budget(OWN), render=render)
    assert (finding.file, finding.label) == ("deploy/cluster.yaml", "the pods have no label `team`")

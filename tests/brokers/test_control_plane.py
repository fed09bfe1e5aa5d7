"""Check the control plane's answers against behaviour that Kubernetes documents."""

import pytest

from tests.brokers.control_plane import MACHINE, ZONE, Endpoint

pytestmark = pytest.mark.slow

MACHINES = {"a1": "a", "a2": "a", "b1": "b"}
SELECTOR = {"matchLabels": {"app": "bus"}}


def manifest(version, kind, **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "bus"}, "spec": spec}


def workload(kind="StatefulSet", apart=None, **spec):
    pod = {"containers": [{"name": "bus", "image": "nats", "ports": [{"name": "client", "containerPort": 4222}]}]}
    if apart:
        term = {"topologyKey": apart, "labelSelector": SELECTOR}
        pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    template = {"metadata": {"labels": {"app": "bus"}}, "spec": pod}
    return manifest("apps/v1", kind, **{"replicas": 3, "selector": SELECTOR, "template": template, **spec})


def start(plane, *manifests):
    plane.set_machines(MACHINES)
    for wanted in manifests:
        assert plane.apply(wanted) is None
    return plane.settle()


def test_an_unknown_field_is_refused_only_by_strict_validation(plane):
    assert "unknown field" in plane.apply(workload(replica=3))
    assert plane.apply(workload(replica=3), strict=False) is None


def test_a_stateful_set_can_scale_but_keeps_its_service(plane):
    assert plane.update_refusal(workload(), workload(replicas=5)) is None
    assert "Forbidden" in plane.update_refusal(workload(), workload(serviceName="other"))


@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
@pytest.mark.parametrize(("apart", "machines", "pending"), [(None, 1, 0), (MACHINE, 3, 0), (ZONE, 2, 1)])
def test_pods_are_packed_as_far_as_their_rules_allow(plane, kind, apart, machines, pending):
    placed = list(start(plane, workload(kind, apart)).values())
    assert (len(set(placed) - {None}), placed.count(None)) == (machines, pending)


@pytest.mark.parametrize(("limit", "evicted"), [(0, 0), (1, 1), ("50%", 2)])
def test_a_budget_limits_evictions(plane, limit, evicted):
    budget = manifest("policy/v1", "PodDisruptionBudget", selector=SELECTOR, maxUnavailable=limit)
    assert [plane.evict(pod) for pod in start(plane, workload(), budget)].count(None) == evicted


def test_a_service_leads_only_to_the_named_ports_that_exist(plane):
    ports = [{"name": "a", "port": 1, "targetPort": "client"}, {"name": "b", "port": 2, "targetPort": "other"}]
    service = manifest("v1", "Service", selector={"app": "bus"}, ports=ports)
    start(plane, workload(replicas=1, serviceName="bus"), service)
    assert plane.endpoints("bus") == {Endpoint("bus-0", 1, 4222, "TCP")}
    assert plane.host_names("bus") == {"bus-0"}

"""Disruption budgets and stop hooks. The expected values follow the Kubernetes documentation."""

import pytest

from tests.readers.formats.kubernetes.placement.manifests import (
    NAME,
    OWN,
    SERVERS,
    budget,
    kafka,
    nats_values,
    placement,
    pool,
    rabbit,
    release,
    save,
    workload,
)
from tests.support.repositories import write

pytestmark = pytest.mark.slow


def evictions(read):
    """Return what each budget allows, or None if that is unknown."""
    if any("drain" in note.aspects for note in read.unknowns):
        return None
    return [entry.evictions for entry in read.budgets]


@pytest.mark.parametrize(
    ("limit", "expected"),
    [
        ({"maxUnavailable": 0}, [0]),
        ({"maxUnavailable": "33%"}, [1]),
        ({"maxUnavailable": "50%"}, [2]),
        ({"minAvailable": 1}, [2]),
        ({"minAvailable": 4}, [0]),
        ({"minAvailable": "50%"}, [1]),
        ({"minAvailable": "67%"}, [0]),
        ({"minAvailable": "${COUNT}"}, None),
        ({"minAvailable": 2, "maxUnavailable": 1}, None),
    ],
)
def test_percentages_round_up(limit, expected):
    assert evictions(placement(rabbit(), budget(OWN, **limit))) == expected


def test_other_pods_count_as_available():
    (entry,) = placement(rabbit(), workload("shop", OWN), budget(OWN, minAvailable=2)).budgets
    assert (entry.members, entry.evictions, entry.other_pods) == (SERVERS, 3, 2)


@pytest.mark.parametrize(("version", "expected"), [("policy/v1", [1]), ("policy/v1beta1", [])])
def test_an_empty_selector_depends_on_the_api_version(version, expected):
    assert evictions(placement(rabbit(), budget({}) | {"apiVersion": version})) == expected


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"deploy/pdb.yaml": budget(OWN)}, [1]),
        ({"deploy/pdb.yaml": budget(OWN, namespace="other")}, []),
        ({"deploy/pdb-prod.yaml": budget(OWN)}, None),
        ({"deploy/PDB.YAML": budget(OWN)}, [1]),
        ({"deploy/budgets/pdb.yaml": budget(OWN)}, [1]),
        ({"deploy/a.yaml": budget(OWN), "deploy/b.yaml": budget(OWN, maxUnavailable=2)}, None),
        ({"east/pdb.yaml": budget(OWN), "east/cluster.yaml": rabbit()}, []),
        ({"more/pdb.yaml": budget(OWN), "more/kustomization.yaml": {"resources": ["pdb.yaml"]}}, None),
        ({"deploy/pdb.yaml": budget(OWN), "deploy/kustomization.yaml": {"resources": ["cluster.yaml"]}}, []),
    ],
)
def test_a_budget_counts_only_if_it_is_applied_with_the_cluster(files, expected):
    for file, document in files.items():
        save(file, document)
    assert evictions(placement(rabbit())) == expected


@pytest.mark.parametrize(("change", "expected"), [({}, [2]), ({"$patch": "delete"}, [])])
def test_an_overlay_patches_a_budget(change, expected):
    save("base/all.yaml", rabbit(), budget(OWN))
    save("base/kustomization.yaml", {"resources": ["all.yaml"]})
    save("deploy/patch.yaml", budget(OWN, maxUnavailable=2) | change)
    save("deploy/kustomization.yaml", {"resources": ["../base"], "patches": [{"path": "patch.yaml"}]})
    assert evictions(placement()) == expected


@pytest.mark.parametrize(
    ("limit", "expected"), [({}, [1]), ({"maxUnavailable": 2}, [2]), ({"maxUnavailable": 0}, None)]
)
def test_strimzi_has_one_budget_for_all_pools(limit, expected):
    assert evictions(placement(kafka({"podDisruptionBudget": limit}), pool("a"), pool("b"))) == expected


def test_a_budget_that_cannot_be_parsed_is_unknown():
    write({"deploy/pdb.yaml": "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: ferry\n"})
    assert evictions(placement(kafka(), pool("a"))) is None


def test_strimzis_budget_may_be_switched_off():
    assert evictions(placement(kafka(), pool("a"), budget({NAME: "kafka"}, minAvailable=1))) == [1, 2]
    write({"operator/values.yaml": "generatePodDisruptionBudget: false\n"})
    assert evictions(placement()) is None


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ({}, [1]),
        ({"podDisruptionBudget": {"enabled": False}}, []),
        ({"podDisruptionBudget": {"merge": {"spec": {"maxUnavailable": 2}}}}, [2]),
        ({"podDisruptionBudget": {"patch": [{"op": "replace", "path": "/spec/maxUnavailable", "value": 0}]}}, [0]),
        ({"extraResources": [budget({NAME: "nats"}, minAvailable=2)]}, [1, 2]),
    ],
)
def test_the_nats_chart_has_a_budget(values, expected):
    assert evictions(placement(release("nats", "1.2.0", nats_values(**values)))) == expected


@pytest.mark.parametrize(
    ("cluster", "waits"),
    [
        (rabbit(), True),
        (rabbit(terminationGracePeriodSeconds=30), False),
        (
            rabbit({"containers": [{"name": "rabbitmq", "lifecycle": {"preStop": {"exec": {"command": ["true"]}}}}]}),
            False,
        ),
    ],
)
def test_the_stop_hook_can_be_cut_short_or_replaced(cluster, waits):
    assert (placement(cluster).stop_hook is not None) == waits

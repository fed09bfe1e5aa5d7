"""Tests the defaults that a node loses, and the restart of a whole cluster."""

import pytest

from tests.readers.products.rabbitmq.definitions import definitions
from tests.support.evidence import compose
from tests.support.manifests import config_map, manifest, service, workload
from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


@pytest.mark.parametrize(("key", "expected"), [("load_definitions", ["MOM808"]), ("management.load_definitions", [])])
def test_definitions_without_users_leave_no_default_user(key, expected):
    files = {"rabbitmq.conf": f"{key} = /etc/rabbitmq/definitions.json\n", "definitions.json": definitions()}
    bus = {"image": "rabbitmq:3.13-management", "volumes": [f"./{name}:/etc/rabbitmq/{name}" for name in files]}
    till = {"image": "acme/till", "environment": {"AMQP_URL": "amqp://guest:guest@bus/%2F"}}
    write(files | {"compose.yaml": compose(bus=bus, till=till)})
    assert [finding.code for finding in check().findings] == expected


@pytest.mark.parametrize(
    ("added", "expected"),
    [({}, ["MOM808 warning"]), ({"SPRING_RABBITMQ_VIRTUAL_HOST": "shop"}, []), ({"SPRING_PROFILES_ACTIVE": "a"}, [])],
)
def test_a_spring_image_without_a_virtual_host_needs_the_root_one(added, expected):
    defaults = {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": "oar-71", "RABBITMQ_DEFAULT_VHOST": "shop"}
    login = {"SPRING_RABBITMQ_HOST": "bus", "SPRING_RABBITMQ_USERNAME": "till", "SPRING_RABBITMQ_PASSWORD": "oar-71"}
    bus = {"image": "rabbitmq:4.1", "environment": defaults}
    write({"compose.yaml": compose(bus=bus, till={"image": "acme/till", "environment": login | added})})
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("policy", "probe", "replicas", "waits"),
    [
        ({}, "check_running", 3, True),
        ({"podManagementPolicy": "Parallel"}, "check_running", 3, False),
        ({}, "ping", 3, False),
        ({}, "check_running || true", 3, False),
        ({}, "check_running", 1, False),
    ],
)
def test_an_ordered_restart_waits_for_peers_that_never_start(policy, probe, replicas, waits):
    settings = config_map("bus", {"rabbitmq.conf": "cluster_formation.peer_discovery_backend = k8s\n"})
    mounts = [
        {"name": "settings", "mountPath": "/etc/rabbitmq/rabbitmq.conf", "subPath": "rabbitmq.conf"},
        {"name": "data", "mountPath": "/var/lib/rabbitmq"},
    ]
    command = ["sh", "-c", f"rabbitmq-diagnostics -q {probe}"]
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    nodes = workload(
        "bus",
        "rabbitmq:3.13",
        {"RABBITMQ_ERLANG_COOKIE": "made-up"},
        "StatefulSet",
        container={"volumeMounts": mounts, "readinessProbe": {"exec": {"command": command}}},
        pod={"volumes": [{"name": "settings", "configMap": {"name": "bus"}}]},
        serviceName="bus",
        replicas=replicas,
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": claim}],
        **policy,
    )
    write({"bus.yaml": manifest(settings, service("bus", 5672, clusterIP="None"), nodes)})
    reported = [finding.severity for finding in check().findings if finding.reason == "ordered-restart-waits"]
    assert reported == ["warning"] * waits

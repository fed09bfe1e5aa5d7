"""Tests edits that the Topology Operator's webhooks refuse, and that Kubernetes refuses for the NATS chart."""

import pytest

from tests.deployments.changes.regressions.deployments import check_edit, faults
from tests.readers.formats.kubernetes.manifests import manifest
from tests.support.repositories import codes

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

GRANT = {"vhost": "/", "user": "picker", "permissions": {"read": ".*"}}
REFUSED = ["MOM842 error"]


@pytest.mark.parametrize(
    ("kind", "spec", "edit", "expected"),
    [
        ("Permission", GRANT, {"user": "packer"}, REFUSED),
        ("Permission", GRANT, {"permissions": {"read": "a.*"}}, []),
        ("TopicPermission", GRANT, {"permissions": {"exchange": "amq.topic"}}, REFUSED),
        ("User", {}, {"tags": ["management"]}, []),
        ("OperatorPolicy", {"name": "a", "pattern": ".*", "definition": {"max-length": 9}}, {"name": "b"}, REFUSED),
        ("SuperStream", {"name": "a"}, {"partitions": 2}, REFUSED),
    ],
)
def test_a_resource_of_the_topology_operator(kind, spec, edit, expected):
    def files(fields):
        version = "rabbitmq.com/v1alpha1" if kind == "SuperStream" else "rabbitmq.com/v1beta1"
        resource = manifest(version, kind, "one", spec=fields | {"rabbitmqClusterReference": {"name": "mq"}})
        return {"mq.yaml": manifest("rabbitmq.com/v1beta1", "RabbitmqCluster", "mq", spec={"replicas": 1}) + resource}

    assert faults(check_edit(files(spec), files(spec | edit))) == expected


@pytest.mark.parametrize(
    ("claim", "expected"),
    [({"size": "50Gi"}, REFUSED), ({"storageClassName": "fast"}, REFUSED), ({"size": "10Gi"}, [])],
)
def test_a_claim_of_the_nats_chart(claim, expected):
    def files(options):
        chart = {"chart": "nats", "version": "1.3.9", "sourceRef": {"kind": "HelmRepository", "name": "nats"}}
        values = {"config": {"jetstream": {"enabled": True, "fileStore": {"pvc": options}}}}
        spec = {"chart": {"spec": chart}, "values": values}
        return {"mq.yaml": manifest("helm.toolkit.fluxcd.io/v2", "HelmRelease", "mq", spec=spec)}

    assert codes(check_edit(files({}), files(claim))) == expected

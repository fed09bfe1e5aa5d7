"""Kubernetes refuses to change the `clusterIP` of a Service, and keeps it if an update omits it."""

import pytest

from tests.deployments.changes.effects.histories import check_change, effects_in

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


def manifest(address, annotations="{}"):
    stated = f"clusterIP: {address}, " if address else ""
    return (
        f"apiVersion: v1\nkind: Service\nmetadata: {{name: bus, annotations: {annotations}}}\n"
        f"spec: {{{stated}selector: {{app: bus}}, ports: [{{port: 4222}}]}}\n---\n"
        "apiVersion: v1\nkind: Pod\nmetadata: {name: bus, labels: {app: bus}}\n"
        "spec: {containers: [{name: bus, image: 'nats:2.11'}]}\n"
    )


@pytest.mark.parametrize(
    ("old", "new", "is_refused"),
    [("", "None", True), ("None", "10.0.0.7", True), ("", "10.0.0.7", False), ("None", "", False)],
)
def test_a_new_address_is_refused(old, new, is_refused):
    report = check_change({"bus.yaml": manifest(old)}, {"bus.yaml": manifest(new)})
    assert effects_in(report) == ["MOM842 error"] * is_refused


def test_flux_may_recreate_the_service():
    forced = manifest("None", "{kustomize.toolkit.fluxcd.io/force: enabled}")
    assert effects_in(check_change({"bus.yaml": manifest("")}, {"bus.yaml": forced})) == []

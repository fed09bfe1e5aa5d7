"""Tests clean-ups that must pass ``--base``, each beside a similar change that must fail."""

import pytest

from tests.deployments.changes.connections.deployments import compose
from tests.deployments.changes.regressions.deployments import (
    AMQP_URL,
    application,
    broker,
    check_edit,
    faults,
    manifests,
)

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {A: b}\n"


@pytest.mark.parametrize(
    ("before", "added", "expected"),
    [
        ({}, {".gitignore": "secret*\n"}, []),
        ({}, {"k8s/.gitignore": "/secret.yaml\n"}, []),
        ({}, {"k8s/secret.yaml.example": SECRET}, []),
        ({".gitignore": "*.log\n"}, {".gitignore": "*.tmp\n"}, ["MOM813 error"]),
    ],
)
def test_a_resource_leaves_git(before, added, expected):
    files = {"k8s/kustomization.yaml": "resources: [bus.yaml, orders.yaml, secret.yaml]\n", "k8s/secret.yaml": SECRET}
    assert faults(check_edit(manifests() | files | before, {"k8s/secret.yaml": None} | added)) == expected


@pytest.mark.parametrize(
    ("source", "password", "expected"),
    [
        ({"env_file": ".env"}, "CHANGE_ME", []),
        ({"env_file": [{"path": ".env", "required": False}]}, "CHANGE_ME", []),
        ({"env_file": ".env"}, "other-pw-1", ["warning"]),
        ({"env_file": "log.env"}, "CHANGE_ME", ["error"]),
    ],
)
def test_a_password_moves_to_an_unread_file(source, password, expected):
    file = "orders/src/main/resources/application.yml"
    settings = "spring:\n  rabbitmq:\n    host: bus\n    username: app\n    password: {}\n"
    before = {"compose.yaml": compose(bus=broker(), orders={"build": "orders"}), file: settings.format("fern-moss-71")}
    before |= {"orders/Dockerfile": "FROM eclipse-temurin:21\nCOPY . /app\n", "log.env": "LOG=info\n"}
    after = {
        "compose.yaml": compose(bus=broker(), orders={"build": "orders"} | source),
        file: settings.format(password),
    }
    assert [fault.split()[1] for fault in faults(check_edit(before, after))] == expected


@pytest.mark.parametrize(
    ("dependency", "remaining", "severity"),
    [({}, ["site"], "warning"), ({"depends_on": ["bus"]}, ["site"], "error"), ({}, ["site", "mailer"], "error")],
)
def test_a_removed_broker_leaves_a_shared_address(dependency, remaining, severity):
    sharing = {"image": "acme/app:1", "env_file": "app.env"}
    before = {"compose.yaml": compose(bus=broker(), mailer=sharing, site=sharing | dependency)}
    after = {"compose.yaml": compose(**dict.fromkeys(remaining, sharing))}
    assert faults(check_edit(before | {"app.env": f"AMQP_URL={AMQP_URL}\n"}, after)) == [f"MOM808 {severity}"]


def test_a_removed_broker_leaves_an_address_in_a_config_map():
    files = manifests()
    sharing = files["k8s/orders.yaml"].partition("env:")[0] + "envFrom: [{configMapRef: {name: app}}]\n"
    files |= {"k8s/orders.yaml": sharing, "k8s/site.yaml": sharing.replace("orders", "site")}
    files["k8s/app.yaml"] = (
        f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: app}}\ndata: {{AMQP_URL: '{AMQP_URL}'}}\n"
    )
    assert faults(check_edit(files, {"k8s/bus.yaml": None, "k8s/orders.yaml": None})) == ["MOM808 warning"]


@pytest.mark.parametrize(
    "other", [application({"NATS_URL": "nats://relay:4222"}), broker("nats", container_name="relay")]
)
@pytest.mark.parametrize(("host", "fails"), [("house-bus", False), ("realy", True)])
def test_a_client_moves_within_an_external_network(other, host, fails):
    def project(name):
        services = compose(other=other, orders=application({"NATS_URL": f"nats://{name}:4222"}))
        return {"compose.yaml": services + "networks: {default: {name: house, external: true}}\n"}

    assert any("error" in fault for fault in faults(check_edit(project("relay"), project(host)))) == fails

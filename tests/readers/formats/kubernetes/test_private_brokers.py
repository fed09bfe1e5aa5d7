"""A private image of any name is an unread broker if it has a product's port and mounts its data folder."""

import re

import pytest

from tests.readers.formats.kubernetes.manifests import dump, resource
from tests.support.repositories import check, codes, run, write


def workload(name, **container):
    labels = {"app": name}
    pod = {"containers": [{"name": name, "image": f"acme/{name}:1", **container}], "volumes": [{"name": "data"}]}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    return resource("Deployment", name, spec=spec) | {"apiVersion": "apps/v1"}


def manifests(folder="/var/lib/rabbitmq", port=5672):
    return dump(
        workload("bus", ports=[{"containerPort": port}], volumeMounts=[{"name": "data", "mountPath": folder}]),
        resource("Service", "bus", spec={"selector": {"app": "bus"}, "ports": [{"port": port}]}),
        workload("shop", env=[{"name": "AMQP_URL", "value": "amqp://bus:5682"}]),
    )


@pytest.mark.parametrize(
    ("folder", "port"), [("/var/lib/rabbitmq", 5672), ("/var/lib/rabbitmq/mnesia", 5671), ("/mosquitto/data/", 1883)]
)
def test_data_folder_and_port_show_a_broker(folder, port):
    write({"all.yaml": manifests(folder, port)})
    assert [finding.reason for finding in check().findings] == ["unrecognised-image"]
    assert run("check")[0] == 0


@pytest.mark.parametrize(
    ("folder", "port"), [("/var/lib/rabbitmq", 8080), ("/var/lib/rabbitmq-certs", 5672), ("/mosquitto/data", 5672)]
)
def test_one_sign_alone_shows_no_broker(folder, port):
    write({"all.yaml": manifests(folder, port)})
    assert "MOM816" not in run("check", "--allow-empty")[1]


def test_advised_setting_lets_the_check_find_a_wrong_port():
    write({"all.yaml": manifests()})
    (finding,) = check().findings
    write({"momlint.toml": re.search("`(images.*?)`", finding.help)[1]})
    assert "error[MOM808]" in run("check")[1]


def test_image_that_is_stated_as_an_application_is_no_broker():
    write({"all.yaml": manifests(), "momlint.toml": 'images."acme/bus" = "application"'})
    assert "MOM816" not in run("check", "--allow-empty")[1]


def test_chart_with_such_a_broker_asks_for_rendering():
    template = manifests().replace("acme/bus:1", "{{ .Values.image }}")
    chart = "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
    write({"Chart.yaml": chart, "values.yaml": "image: acme/bus:1\n", "templates/all.yaml": template})
    report = check()
    assert codes(report) == ["MOM816 note"]
    assert "--render" in report.findings[0].help

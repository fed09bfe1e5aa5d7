"""Tests kustomizations that list a remote add-on, or a file of which the repository has only a sample."""

import pytest

from tests.readers.formats.helm.charts import BROKER, CLIENT, ERROR, WARNING, faults
from tests.support.renderers import require_renderers
from tests.support.repositories import check, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

ADD_ON = "- https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml\n"
GENERATOR = "secretGenerator:\n- {name: app, envs: [app.env]}\n"
SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: app}\nstringData: {URL: 'nats://mq:4300'}\n"
FROM_SECRET = "valueFrom: {secretKeyRef: {name: app, key: URL}}"
NEEDS_KUSTOMIZE = """\
replacements:
- source: {kind: Service, name: mq}
  targets: [{select: {name: courier}, fieldPaths: [spec.template.spec.containers.0.name]}]
"""
PATCH = (
    "patches:\n- patch: |\n    {apiVersion: apps/v1, kind: Deployment, metadata: {name: meter}, spec: {replicas: 2}}\n"
)


def checked(entries, files=None, value="value: nats://mq:4222", **options):
    write({"mq.yaml": BROKER.replace("BROKER", "mq"), "courier.yaml": CLIENT.replace("value: ADDRESS", value)})
    write({"kustomization.yaml": f"resources:\n- mq.yaml\n- courier.yaml\n{entries}", **(files or {})})
    return check(**options)


@pytest.mark.parametrize(
    ("entries", "files", "assumption"),
    [
        (ADD_ON, {}, "remote-add-ons"),
        (ADD_ON + PATCH, {}, "remote-add-ons"),
        ("- https://get.example/backup/v2/install.yaml\n", {}, "remote-add-ons"),
        (GENERATOR, {"app.env.example": "DB_PASSWORD=x\n"}, "sample-settings"),
        (GENERATOR.replace("envs", "files"), {"app.sample.env": "x\n"}, "sample-settings"),
        ("- secret.yaml\n", {"secret.example.yaml": SECRET}, "sample-settings"),
    ],
)
def test_the_proof_names_its_assumption_and_a_local_fault_stays_an_error(entries, files, assumption):
    report = checked(entries, files)
    assert verdict(report).startswith("Proved")
    assert assumption in report.proof.assumed
    assert faults(checked(entries, files, "value: nats://mq:4300")) == ERROR


@pytest.mark.parametrize(
    ("entries", "files"),
    [
        ("- https://get.example/nats/install.yaml\n", {}),
        ("- github.com/acme/platform//base?ref=v1\n", {}),
        (f"components:\n{ADD_ON}", {}),
        (GENERATOR, {}),
        ("- more.yaml\n", {"more.yaml.example": f"{SECRET}---\nkind: Deployment\n"}),
    ],
)
def test_any_other_absent_input_is_a_gap(entries, files):
    assert verdict(checked(entries, files)).startswith("Incomplete")


def test_the_sample_of_a_config_file_proves_nothing():
    mounting = BROKER.replace("BROKER", "mq") + (
        "          args: [-c, /conf/nats.conf]\n          volumeMounts: [{name: conf, mountPath: /conf}]\n"
        "      volumes: [{name: conf, secret: {secretName: conf}}]\n"
    )
    files = {"mq.yaml": mounting, "nats.conf.example": "port: 4222\n"}
    assert verdict(checked("secretGenerator:\n- {name: conf, files: [nats.conf]}\n", files)).startswith("Incomplete")


@pytest.mark.parametrize("more", ["", NEEDS_KUSTOMIZE])
def test_a_fault_in_a_sample_is_a_warning(more):
    if more:
        require_renderers()
    files = {"app.env.example": "URL=nats://mq:4300\n"}
    assert faults(checked(GENERATOR + more, files, FROM_SECRET, render=bool(more))) == WARNING

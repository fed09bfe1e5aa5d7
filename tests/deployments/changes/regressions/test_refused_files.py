"""Tests the files that were read in the base, and that their own tool now refuses."""

import pytest

from tests.deployments.changes.regressions.deployments import application, broker, chart, check_edit, faults, manifests
from tests.support.evidence import compose

pytestmark = pytest.mark.usefixtures("repository")

ERROR = ["MOM813 error"]
SHOP = compose(bus=broker(), orders=application())


# `docker compose config` refuses each of the first five.
@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("   restart: always", ERROR),
        ("    image: acme/orders:2", ERROR),
        ("    command: *missing", ERROR),
        ("    extends: missing", ERROR),
        ("    networks: {a: b}\n  web: nginx", ERROR),
        ("{% if debug %}", []),
    ],
)
def test_compose_refuses_a_file(line, expected):
    report = check_edit({"compose.yaml": SHOP}, {"compose.yaml": f"{SHOP}{line}\n"})
    assert faults(report) == expected
    assert not expected or [finding.code for finding in report.findings] == ["MOM813"]


@pytest.mark.slow
def test_a_file_that_was_invalid_or_absent_in_the_base_stays_a_gap():
    broken = f"{SHOP}   restart: always\n"
    before = {"old/compose.yaml": broken, "compose.yaml": SHOP}
    assert faults(check_edit(before, {"old/compose.yaml": f"{broken}# edited\n", "new/compose.yaml": broken})) == []


@pytest.mark.slow
@pytest.mark.parametrize("file", ["k8s/bus.yaml", "k8s/orders.yaml"])
def test_a_manifest_is_no_longer_yaml(file):
    files = manifests()
    assert faults(check_edit(files, {file: files[file].replace("  replicas", "\treplicas")})) == ERROR


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("{{ if .Values.host }}", ERROR),
        ("# {{ .Values.missing.host }}", ERROR),
        (" misplaced: [", ERROR),
        ('{{ fail "choose a region" }}', ["MOM813 warning"]),
    ],
)
def test_a_chart_no_longer_renders(line, expected):
    files, name = chart(), "shop/templates/orders.yaml"
    assert faults(check_edit(files, {name: f"{files[name]}{line}\n"}, render=True)) == expected


@pytest.mark.slow
def test_the_values_of_a_chart_are_no_longer_yaml():
    assert (
        faults(check_edit(chart(), {"shop/values.yaml": "bus:\n  enabled: true\n host: bus\n"}, render=True)) == ERROR
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "edits",
    [
        {"k8s/bus.yaml": None},
        {"k8s/kustomization.yaml": "resources: [bus.yaml, ordres.yaml]\n"},
        {"k8s/kustomization.yaml": "resources: [bus.yaml, orders.yaml\n"},
    ],
    ids=["deleted-resource", "misspelt-resource", "syntax"],
)
def test_kustomize_refuses_an_overlay(edits):
    before = manifests() | {"k8s/kustomization.yaml": "resources: [bus.yaml, orders.yaml]\n"}
    assert faults(check_edit(before, edits)) == ERROR

"""Flux and Argo CD releases of the app-template chart."""

import pytest

from tests.readers.formats.kubernetes.app_template_releases import MOUNTS, flux, values
from tests.readers.formats.kubernetes.manifests import GAP, LOOP, broker, dump, marked, resource
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

pytestmark = pytest.mark.slow


def argo(given):
    return resource(
        "Application", "mosquitto", spec={"source": {"chart": "app-template", "helm": {"valuesObject": given}}}
    )


def with_edge(release):
    write({"edge/all.yaml": dump(*broker("edge", "mosquitto")), "hub/release.yaml": dump(release)})
    return check()


@pytest.mark.parametrize("release", [flux, argo])
def test_inline_config(release):
    assert verdict(with_edge(release(values("cloud.example")))).startswith("Proved")
    report = with_edge(release(values()))
    assert codes(report) == LOOP
    assert ("hub/release.yaml", "topic t/# out") in marked(report)
    assert "hunter2x" not in str(run("check", "."))


@pytest.mark.parametrize("name", ["mosquitto", "{{ .Release.Name }}-config"])
def test_config_map_by_name(name):
    assert codes(with_edge(flux(values(name=name, advancedMounts={"main": {"app": MOUNTS}})))) == LOOP


@pytest.mark.parametrize(("configuration", "expected"), [("nameReference: []\n", LOOP), ("namespace: []\n", GAP)])
def test_generated_config_map(configuration, expected):
    overlay = (
        "resources: [release.yaml]\nconfigurations: [c.yaml]\nconfigMapGenerator: [{name: g, files: [mosquitto.conf]}]"
    )
    write({"hub/kustomization.yaml": overlay, "hub/c.yaml": configuration, "hub/mosquitto.conf": mosquitto("edge")})
    assert codes(with_edge(flux(values(name="g", globalMounts=MOUNTS) | {"configMaps": {}}))) == expected


@pytest.mark.parametrize(
    "release",
    [
        flux(values("cloud.example"), valuesFrom=[{"kind": "Secret", "name": "more"}]),
        flux(values(name="absent", globalMounts=MOUNTS) | {"configMaps": {}}),
        flux(values() | {"service": {f"s{number}": {} for number in range(51)}}),
        flux({}),
    ],
)
def test_unread_values_are_incomplete(release):
    assert verdict(with_edge(release)).startswith("Incomplete")


def test_a_release_that_depends_on_a_broker_is_not_one():
    assert codes(with_edge(flux({}, "client", dependsOn=[{"name": "mosquitto"}]))) == []

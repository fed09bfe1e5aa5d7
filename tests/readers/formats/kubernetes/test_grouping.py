"""Which manifests are checked together."""

from __future__ import annotations

from random import Random

import pytest

from momlint.base.access import Access
from momlint.readers.formats.kubernetes.projects import read
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.kubernetes.manifests import GAP, LOOP, broker, config_map, dump, links, service, workload
from tests.support.budget import seeds
from tests.support.repositories import check, codes, inspect, write

LAYOUTS = ("{name}-{kind}.yaml", "{name}/{kind}.yaml", "{kind}/{name}.yaml", "{name}/{kind}/object.yaml")


def environment(layout, **peers):
    return {
        layout.format(name=name, kind=manifest["kind"]): dump(manifest)
        for name, peer in peers.items()
        for manifest in broker(name, peer)
    }


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.slow
def test_copies_and_unrelated_deployments_stay_apart(layout):
    for folder in ("one", "two"):
        write(environment(layout, a="b", b="a"), folder)
    write(environment(layout, a="c", c="far.example"), "other")
    assert [(finding.code, finding.file[:3]) for finding in check().findings] == [("MOM801", "one"), ("MOM801", "two")]


def test_environment_does_not_borrow_a_missing_object():
    write(environment(LAYOUTS[2], a="b", b="a"), "one")
    write(
        {file: text for file, text in environment(LAYOUTS[2], a="b", b="a").items() if file != "ConfigMap/a.yaml"},
        "two",
    )
    assert codes(check()) == LOOP + GAP


@pytest.mark.parametrize("layout", ["{stage}/{name}.yaml", "{name}-{stage}.yaml", "{name}/{stage}.yaml"])
@pytest.mark.slow
def test_alternative_config_maps_are_paired_by_name(layout):
    write({"common/pods.yaml": dump(workload("a"), workload("b"), service("a"), service("b"))})
    for name, stage, peers in (("a", "dev", "b"), ("b", "dev", ""), ("a", "prod", ""), ("b", "prod", "a")):
        write({layout.format(name=name, stage=stage): dump(config_map(name, *peers))})
    assert links() == [["a>b"], ["b>a"]]
    assert [deployment["name"] for deployment in inspect()] == ["common:dev", "common:prod"]


@pytest.mark.parametrize("layout", ["{name}-{stage}.yaml", "{name}/{stage}.yaml", "{name}/{stage}/all.yaml"])
@pytest.mark.slow
def test_alternative_workloads_are_paired_by_environment(layout):
    for name, stage, peers in (("a", "dev", "b"), ("b", "dev", ""), ("a", "prod", ""), ("b", "prod", "a")):
        write({layout.format(name=name, stage=stage): dump(*broker(name, *peers))})
    assert links() == [["a>b"], ["b>a"]]


def test_object_that_is_defined_twice_in_one_file_is_reported():
    write({"all.yaml": dump(config_map("a", "b"), *broker("a"), *broker("b", "a"))})
    assert codes(check()) == GAP


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
def test_project_is_the_same_when_read_from_its_own_files(seed):
    random = Random(seed)
    files = {}
    for number in range(random.randint(3, 14)):
        folders = random.choices(["dev", "prod", "x", "y"], k=random.randint(0, 2))
        objects = random.sample(broker(*random.sample(["north", "south", "west"], 2)), random.randint(1, 3))
        files["/".join([*folders, f"{number}.yaml"])] = dump(*objects, namespace=random.choice([None, None, "n"]))
    write(files)

    def projects(names):
        return {
            (project.file, project.variant): set(project.texts)
            for project in read(sorted(names), Access("."), {}, known_products())
        }

    found = projects(files)
    assert {file for file, text in files.items() if "mosquitto" in text} <= set().union(*found.values())
    for key, texts in found.items():
        assert projects({file for other in found if other[0] == key[0] for file in found[other]})[key] == texts


def test_application_does_not_borrow_the_config_of_another():
    write(
        {
            "one/all.yaml": dump(*broker("a")),
            "two/all.yaml": dump(workload("b", volume={"configMap": {"name": "a-config"}})),
        }
    )
    assert codes(check()) == GAP

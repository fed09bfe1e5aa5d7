"""Objects with a field of the wrong type or with an odd value never cause an internal error."""

import copy
from random import Random

import pytest

from momlint.readers.inputs.reading.brokers import read_projects
from momlint.source.workspace import Workspace
from tests.readers.formats.kubernetes.manifests import broker, config_map, dump, resource, service, workload
from tests.support.budget import seeds
from tests.support.repositories import check, write

ODD = (
    None,
    "",
    "x",
    "../..",
    "/",
    "a\0b",
    "${X}",
    "$(A)",
    "x" * 300,
    -1,
    10**30,
    [],
    [[1]],
    ["x"],
    [{}],
    {},
    {"x": {"y": 1}},
)
CONTAINER = {
    "env": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}],
    "envFrom": [{"secretRef": {"name": "s"}}],
    "args": ["mosquitto", "-c", "/mosquitto/config/$(A)"],
    "ports": [{"name": "mqtt", "containerPort": 1883}],
}
VOLUME = {
    "projected": {"sources": [{"configMap": {"name": "b-config", "items": [{"key": "mosquitto.conf", "path": "x"}]}}]}
}
OBJECTS = [
    resource("Template", "t", parameters=[{"name": "P", "value": "b"}], objects=broker("a", "${P}")),
    config_map("b", "a"),
    config_map("c", "up"),
    resource("Secret", "s", data={"k": "eA=="}),
    workload("b", "StatefulSet", VOLUME, {"subPath": "."}, container=CONTAINER, replicas=2, serviceName="b"),
    service("b", ports=[{"port": 1883, "targetPort": "mqtt", "nodePort": 30000}]),
    resource("Service", "up", spec={"externalName": "b.example"}),
    resource("Route", "r", spec={"host": "b.example", "to": {"name": "b"}}),
]
KUSTOMIZATION = {
    "resources": ["all.yaml"],
    "namespace": "n",
    "labels": [{"pairs": {"a": "b"}, "includeSelectors": True}],
    "images": [{"name": "eclipse-mosquitto", "newTag": "2"}],
    "secretGenerator": [{"name": "s", "behavior": "merge", "literals": ["a=b"], "files": ["f"], "envs": ["f"]}],
}
CHART = {"name": "mosquitto", "type": "application", "dependencies": [{"name": "x", "repository": "file://."}]}


def places(value):
    if not isinstance(value, dict | list):
        return
    keys = value if isinstance(value, dict) else range(len(value))
    for key in keys:
        yield value, key
        yield from places(value[key])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "file", "documents"),
    [
        ("kubernetes", "all.yaml", OBJECTS),
        ("kubernetes", "kustomization.yaml", [KUSTOMIZATION]),
        ("helm", "Chart.yaml", [CHART]),
    ],
)
def test_mutations(kind, file, documents):
    write({"all.yaml": dump(*OBJECTS), "f": "c=d\n"})
    for seed in seeds(6):
        random, changed = Random(seed), copy.deepcopy(documents)
        for parent, key in random.sample([*places(changed)], 2):
            parent[key] = random.choice(ODD)
        write({file: dump(*changed)})
        read_projects(kind, [file], Workspace())  # A check would retry a failed reader and could hide the error.
        assert "MOM902" not in {finding.code for finding in check().findings}, seed

"""The patches that momlint applies itself. ``kustomize build`` is the oracle."""

import copy
import subprocess
from random import Random

import pytest
import yaml

from momlint.base.access import Access
from momlint.readers.formats.kubernetes.kustomize.evaluation import KustomizeBuild
from momlint.readers.formats.kubernetes.kustomize.tree import KustomizationTree
from momlint.readers.inputs.packagings import known_products
from momlint.source.values import Table
from tests.readers.formats.kubernetes.manifests import GAP, LOOP, broker, config_map, dump, marked, resource, service
from tests.readers.formats.unlisted import verdict_of
from tests.support.budget import SCALE
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, mosquitto, verdict, write

BASE = {"base/kustomization.yaml": "resources: [edge.yaml, hub.yaml]\n", "base/edge.yaml": dump(*broker("edge", "hub"))}
ONE_WAY = BASE | {"base/hub.yaml": dump(*broker("hub"))}
LOOPING = BASE | {"base/hub.yaml": dump(*broker("hub", "edge"))}
BACK = mosquitto("edge")


def overlay(**fields):
    return {"prod/kustomization.yaml": dump({"resources": ["../base"], **fields})}


def operations(kind, name, *entries):
    return {"target": {"kind": kind, "name": name}, "patch": dump([*entries])}


def replaced_config(text):
    return operations("ConfigMap", "hub-config", {"op": "replace", "path": "/data/mosquitto.conf", "value": text})


@pytest.mark.parametrize(
    ("fields", "file"),
    [
        ({"patches": [{"patch": dump(config_map("hub", "edge"))}]}, "prod/kustomization.yaml"),
        ({"patches": [{"path": "patch.yaml"}]}, "prod/patch.yaml"),
        ({"patchesStrategicMerge": ["patch.yaml"]}, "prod/patch.yaml"),
        ({"patchesJson6902": [replaced_config(BACK)]}, "prod/kustomization.yaml"),
    ],
)
def test_a_finding_points_into_the_patch(fields, file):
    write(
        ONE_WAY | overlay(**fields) | {"prod/patch.yaml": dump(config_map("hub", "edge"))}
        if "patch.yaml" in file
        else ONE_WAY | overlay(**fields)
    )
    report = check()
    assert codes(report) == LOOP
    assert (file, "topic t/# out") in marked(report)


def test_a_patch_removes_a_link():
    assert verdict_of(LOOPING | overlay(patches=[replaced_config(mosquitto())])) == "Proved"


@pytest.mark.slow
def test_a_patch_deletes_a_broker():
    spare = broker("spare", "cloud.example.org", topic="# both", more="try_private false\n")
    files = BASE | {"base/hub.yaml": dump(*broker("hub"), *spare)}
    deletions = [{"patch": dump(written | {"$patch": "delete"})} for written in spare]
    assert verdict_of(files | overlay()) != "Proved"
    assert verdict_of(files | overlay(patches=deletions)) == "Proved"


@pytest.mark.slow
def test_a_link_that_a_patch_puts_where_nothing_reads_it_is_a_gap():
    patch = resource("ConfigMap", "hub-config", data={"later.txt": "connection c\naddress edge\ntopic # out\n"})
    write(ONE_WAY | overlay(patches=[{"patch": dump(patch)}]))
    report = check()
    assert (codes(report), report.findings[0].file) == (GAP, "prod/kustomization.yaml")


@pytest.mark.slow
def test_an_address_from_an_inline_patch_is_claimed():
    rule = {"host": "old.example.org", "http": {"paths": [{"backend": {"service": {"name": "unknown"}}}]}}
    ingress = resource("Ingress", "in", spec={"rules": [rule]})
    files = BASE | {"base/hub.yaml": dump(*broker("hub", "new.example.org"), ingress)}
    change = {"op": "replace", "path": "/spec/rules/0/host", "value": "new.example.org"}
    assert verdict_of(files | overlay()) == "Proved"
    assert verdict_of(files | overlay(patches=[operations("Ingress", "in", change)])) == "Incomplete"


@pytest.mark.slow
def test_a_patch_changes_the_values_of_an_app_template():
    values = {
        "controllers": {"main": {"containers": {"app": {"image": {"repository": "eclipse-mosquitto", "tag": "2"}}}}},
        "configMaps": {"config": {"data": {"mosquitto.conf": mosquitto()}}},
        "service": {"app": {"controller": "main", "ports": {"mqtt": {"port": 1883}}}},
        "persistence": {
            "config": {"type": "configMap", "identifier": "config", "globalMounts": [{"path": "/mosquitto/config"}]},
            "certificate": {"type": "secret", "name": "tls", "globalMounts": [{"path": "/tls"}]},
        },
    }
    version = {"apiVersion": "helm.toolkit.fluxcd.io/v2"}
    release = resource("HelmRelease", "hub", spec={"chart": {"spec": {"chart": "app-template"}}, "values": values})
    changed = {"values": {"configMaps": {"config": {"data": {"mosquitto.conf": BACK}}}}}
    files = BASE | {"base/hub.yaml": dump(release | version)}
    assert verdict_of(files | overlay()) == "Proved"
    other = resource("HelmRelease", "web", spec={"chart": {"spec": {"chart": "web"}}}) | version
    timeouts = operations("HelmRelease", "", {"op": "add", "path": "/spec/timeout", "value": "10m"})
    assert (
        verdict_of(BASE | {"base/hub.yaml": dump(release | version, other)} | overlay(patches=[timeouts])) == "Proved"
    )
    failing = operations("HelmRelease", "hub", {"op": "replace", "path": "/spec/values/absent", "value": "x"})
    assert verdict_of(files | overlay(patches=[failing])) == "Incomplete"
    write(files | overlay(patches=[{"patch": dump(resource("HelmRelease", "hub", spec=changed) | version)}]))
    assert codes(check()) == LOOP


@pytest.mark.slow
def test_copies_cannot_grow_an_object_without_limit():
    copies = [{"op": "copy", "from": "/spec", "path": f"/spec/copy{number}"} for number in range(60)]
    write(ONE_WAY | overlay(patches=[operations("Deployment", "hub", *copies)]))
    assert verdict(check()).startswith("Incomplete")


def random_pod(random):
    def some(make, names):
        return [make(name) for name in random.sample(names, random.randint(1, len(names)))]

    def port(number):
        return {"containerPort": number, "name": word()} | random.choice([{}, {}, {"protocol": "TCP"}])

    def word():
        return random.choice("uvwxyz") * 2

    def container(name):
        fields = {
            "args": [word()],
            "env": some(lambda key: {"name": key, "value": word()}, ["A", "B", "C"]),
            "envFrom": [{"secretRef": {"name": word()}}],
            "ports": some(port, [1, 2, 3]),
            "volumeMounts": some(lambda path: {"mountPath": path, "name": word()}, ["/a", "/b"]),
        }
        return {"name": name} | dict(random.sample(sorted(fields.items()), random.randint(1, 4)))

    volumes = some(lambda name: {"name": name, "configMap": {"name": word()}}, ["p", "q"])
    return {"containers": some(container, ["a", "b"]), "volumes": volumes}


def random_object(random, type_, name):
    api_version, _, kind = type_.rpartition("/")
    template = {"metadata": {"labels": {"app": random.choice("ab")}}, "spec": random_pod(random)}
    if kind == "Service":
        protocols = [{}, {"protocol": "TCP"}]
        numbers = random.sample([1, 2, 3], 2)
        ports = [{"port": number, "targetPort": random.randint(1, 9)} | random.choice(protocols) for number in numbers]
        spec = service(name)["spec"] | {"ports": ports}
    elif kind == "CronJob":
        spec = {"jobTemplate": {"spec": {"template": template}}}
    else:
        spec = {"template": template}
    metadata = {"name": name, "labels": {"tier": random.choice("ab")}}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec}


def places(value, path=""):
    """Yield the JSON pointer, the parent and the key of each part of a value."""
    parts = value.items() if isinstance(value, dict) else enumerate(value)
    for key, part in parts:
        yield f"{path}/{key}", value, key
        if isinstance(part, dict | list):
            yield from places(part, f"{path}/{key}")


def random_merge_patch(random, type_, name):
    patch = random_object(random, type_, name)
    for _ in range(random.choice([0, 1, 1, 2])):
        _, parent, key = random.choice([*places(patch["spec"])] or [("", {"key": 1}, "key")])
        directive = {"$patch": random.choice(["delete", "delete", "replace", "merge"])}
        if isinstance(parent[key], dict) and random.random() < 0.8:
            parent[key] |= directive
        elif isinstance(parent[key], list) and random.random() < 0.5:
            parent[key].append(random.choice([directive, copy.deepcopy(parent[key][0])]))
        elif isinstance(parent, dict):
            parent[key] = None
    return patch


def random_operation(random, written):
    found = [*places(written["spec"], "/spec")]
    path, parent, key = random.choice(found)
    sibling = path.rpartition("/")[0] + random.choice(["/-", "/new", "/0"])
    action = random.choice(["add", "replace", "remove", "move", "copy", "test"])
    value = random.choice([parent[key], parent[key], "zz"])
    if action in ("add", "replace") and value == "zz":
        sibling = "/metadata/annotations/a~1b"
    path = random.choice([path, path, sibling])
    return {"op": action, "path": path, "value": value, "from": random.choice(found)[0]}


TYPES = [
    "apps/v1/Deployment", "apps/v1/StatefulSet", "batch/v1/CronJob", "v1/Service", "extensions/v1beta1/Deployment",
    "rabbitmq.com/v1beta1/RabbitmqCluster",
]  # fmt: skip
TARGETS = [
    {}, {"name": "o."}, {"name": "(o1|x)"}, {"name": "o1", "namespace": "default"}, {"namespace": "base"},
    {"labelSelector": "tier=a"}, {"labelSelector": "tier notin (a,c),team"}, {"group": "apps", "version": "v1"},
    {"labelSelector": "!team"}, {"name": "o1", "namespace": "prod"},
]  # fmt: skip


def random_overlay(random):
    type_ = random.choice(TYPES)
    objects = [random_object(random, type_, name) for name in ("o1", "o2")]
    base = {"resources": ["all.yaml"]} | random.choice(
        [{}, {"namespace": "base"}, {"labels": [{"pairs": {"team": "a"}}]}]
    )
    fields = random.choice([{}, {"namespace": "prod"}])
    files = {"base/kustomization.yaml": dump(base), "base/all.yaml": dump(*objects)}
    for number in range(random.randint(1, 2)):
        target = {"kind": objects[0]["kind"]} | random.choice(TARGETS)
        if random.random() < 0.6:
            field, patch = "patches", random_merge_patch(random, type_, "o1")
            entry = random.choice([{}, {"target": target}])
        else:
            field, patch = random.choice(["patches", "patchesJson6902"]), [random_operation(random, objects[0])]
            entry = {"target": {"name": "o1"} | target}
        files[f"prod/{number}.yaml"] = dump(patch)
        entry |= random.choice([{"path": f"{number}.yaml"}, {"patch": dump(patch)}])
        fields.setdefault(field, []).append(entry)
    return files | overlay(**fields)


def plain(value):
    """Return a value with strings for its scalars, and without the null entries, which count as absent."""
    if isinstance(value, dict):
        return {key: plain(entry) for key, entry in value.items() if entry is not None}
    if isinstance(value, list):
        return [plain(item) for item in value]
    return str(getattr(value, "value", value))


def content(body):
    return plain(body.get("spec")), plain(body["metadata"].get("annotations") or {})


@pytest.mark.slow
def test_random_patches_give_the_objects_of_kustomize(tmp_path, monkeypatch):
    require_renderers()
    count, applied = 25 * SCALE, 0
    for seed in range(count):
        (tmp_path / str(seed)).mkdir()
        monkeypatch.chdir(tmp_path / str(seed))
        files = random_overlay(Random(seed))
        write(files)
        built = KustomizeBuild(KustomizationTree("prod/kustomization.yaml", Access("."), known_products()), {}, Table())
        if built.unapplied:
            continue
        applied += 1
        process = subprocess.run(["kustomize", "build", "prod"], capture_output=True, text=True, check=False)
        if "updating name reference" in process.stderr:
            continue  # The patches were applied, and left a string where Kubernetes needs a mapping.
        assert process.returncode == 0, (seed, process.stderr)
        expected = {body["metadata"]["name"]: content(body) for body in yaml.safe_load_all(process.stdout)}
        assert {result.name.value: content(result.body) for result in built.resources} == expected, seed
    assert applied > count / 2


@pytest.mark.slow
@pytest.mark.parametrize("field", ["patches", "patchesJson6902"])
@pytest.mark.parametrize("fields", [{}, {"namespace": "prod"}, {"namePrefix": "a-"}])
def test_a_first_annotation_is_added_only_if_kustomize_adds_it(field, fields, repository):
    require_renderers()
    patch = dump([{"op": "add", "path": "/metadata/annotations/team", "value": "a"}])
    entry = {"target": {"kind": "Service", "name": "o1"}, "patch": patch}
    write({"all.yaml": dump({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "o1"}})})
    write({"kustomization.yaml": dump({"resources": ["all.yaml"], field: [entry], **fields})})
    built = KustomizeBuild(KustomizationTree("kustomization.yaml", Access("."), known_products()), {}, Table())
    process = subprocess.run(["kustomize", "build", "."], capture_output=True, text=True, check=False)
    assert bool(built.unapplied) == bool(process.returncode), process.stderr


@pytest.mark.slow
@pytest.mark.parametrize("base_fields", ["", "namePrefix: a-\n", "nameSuffix: -b\nnamespace: mq\n"])
def test_affixes_give_the_names_and_references_of_kustomize(base_fields, repository):
    require_renderers()
    variables = [{"name": name, "valueFrom": {"secretKeyRef": {"name": name, "key": "k"}}} for name in ("own", "other")]
    pod = {
        "containers": [{"name": "own", "image": "app", "env": variables, "envFrom": [{"secretRef": {"name": "own"}}]}]
    }
    more = [
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "own"}},
        {
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": {"name": "app"},
            "spec": {"serviceName": "hub", "template": {"spec": pod}},
        },
    ]
    base = {
        "base/kustomization.yaml": f"resources: [hub.yaml, more.yaml]\n{base_fields}",
        "base/more.yaml": dump(*more),
    }
    write(ONE_WAY | base | overlay(namePrefix="prod-", nameSuffix="-1"))
    built = KustomizeBuild(KustomizationTree("prod/kustomization.yaml", Access("."), known_products()), {}, Table())
    output = subprocess.run(["kustomize", "build", "prod"], capture_output=True, text=True, check=True).stdout
    expected = {(body["kind"], body["metadata"]["name"]): content(body) for body in yaml.safe_load_all(output)}
    assert {(result.kind, result.name.value): content(result.body) for result in built.resources} == expected


@pytest.mark.slow
def test_an_overlay_that_may_select_a_renamed_object_needs_rendering(repository):
    base = {"base/kustomization.yaml": "resources: [edge.yaml, hub.yaml]\nnamePrefix: a-\n"}
    write(ONE_WAY | base | overlay(replicas=[{"name": "a-hub", "count": 0}]))
    assert [finding.reason for finding in check().findings] == ["overlay-not-rendered"]

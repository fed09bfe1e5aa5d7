"""Kustomize builds the files of `render --to strimzi`, the API server accepts them, and the scheduler places the pods.

No operator runs. The resource definitions are rebuilt from momlint's catalogue, which is generated from Strimzi's own
and which the writer does not use. The catalogue omits the templates of pods, so the API server judges those in a Pod.
"""

import subprocess
from collections import Counter

import pytest
import yaml

from momlint.model.facts.catalogues import catalogue_of
from tests.deployments.designs.round_trip import design_text
from tests.support.budget import seeds
from tests.support.renderers import require_renderers
from tests.support.repositories import write
from tests.support.timing import HANG_SECONDS
from tests.tools.strimzi.designs import FROM_EXTERNAL, MIRROR, NEEDED_LINES, delete_line

pytestmark = pytest.mark.slow

GROUP, VERSION = "kafka.strimzi.io", "v1"
KINDS = ("Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser", "KafkaMirrorMaker2")
ANYTHING = {"x-kubernetes-preserve-unknown-fields": True}

#: Two clusters share a Kubernetes cluster and its zones. `edge` has no zones, and `partner` no resources.
DESIGN = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{c}-{z}": {for_each: {c: [main, lake], z: [a, b, c]}, cluster: "{c}", site: cloud, zone: "{z}", rack: "{z}"}
  "edge-{n}": {for_each: {n: 1..3}, cluster: edge, site: plant}
  partner: {external: true, hosts: [kafka.partner.example]}
links:
  - {from: edge, to: main, kind: identity, topics: ["Metrics_?"]}
  - {from: main, to: lake, topics: [{filter: "*-pii", deny: true}, "orders*"]}
  - {from: main, to: partner, topics: [prices]}
topics:
  "Metrics_?": {publishers: [edge], subscribers: [main], replicas: 3, min_insync_replicas: 2}
  Metrics_A: {publishers: [edge], subscribers: [main]}
  orders:
    publishers: [main]
    subscribers: [lake]
    arrives_as: main.orders
    replicas: 3
    min_insync_replicas: 2
    config: {retention.ms: 14d, compression.type: zstd}
  orders-pii: {publishers: [main], never: [lake]}
  prices: {publishers: [main], subscribers: [partner], arrives_as: main.prices, tolerate: none}
failures:
  tolerate: {brokers: 1, among: [main, lake, edge]}
"""
#: This change leaves a retired flow, retired logins and a retired topic.
SMALLER_DESIGN = "".join(line for line in DESIGN.splitlines(keepends=True) if "partner" not in line)


def schema_of(name, names):
    """Return the OpenAPI schema of a field of the catalogue. `names` has all its fields."""
    catalogue = catalogue_of("strimzi")
    types = catalogue.find(name, VERSION).types
    if not types:
        return ANYTHING
    (value_type,) = types
    limits = {"minimum": value_type.minimum, "maximum": value_type.maximum, "enum": value_type.choices or None}
    schema = {"type": value_type.name} | {key: limit for key, limit in limits.items() if limit is not None}
    if value_type.name == "array":
        schema["items"] = schema_of(f"{name}[]", names)
    elif value_type.name == "string" and value_type.pattern:
        schema["pattern"] = value_type.pattern
    elif value_type.name == "object":
        keys = [field.rpartition(".")[2] for field in names if field.rpartition(".")[0] == name]
        fields = [key for key in keys if key != "*" and not key.endswith("[]")]
        schema["properties"] = {key: schema_of(f"{name}.{key}", names) for key in fields}
        schema["required"] = [key for key in fields if catalogue.find(f"{name}.{key}", VERSION).required]
        if "*" in keys:
            schema |= ANYTHING
    return schema


def definition_of(kind):
    spec = schema_of(f"{kind}.spec", catalogue_of("strimzi").names(VERSION))
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    plural = f"{kind.lower()}s"
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{GROUP}"},
        "spec": {
            "group": GROUP,
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": VERSION, "served": True, "storage": True, "schema": schema}],
        },
    }


@pytest.fixture(scope="session")
def definitions(shared_plane):
    require_renderers()
    for kind in KINDS:
        shared_plane.define(definition_of(kind))


@pytest.fixture
def render(run, tmp_path, definitions):
    """Return a function that writes the files of a design. It returns the objects of each site.

    It returns None if the design is not proved, or is refused.
    """

    def rendered(text):
        write({"topology.yaml": text}, tmp_path)
        result = run("render", str(tmp_path / "topology.yaml"), "--to", "strimzi", "-o", str(tmp_path / "deploy"))
        assert result.code in (0, 1), result
        return built(tmp_path / "deploy") if result.code == 0 else None

    return rendered


def built(folder):
    """Return the objects that Kustomize builds from the overlay of each site."""
    sites = {}
    for overlay in (folder / "overlays").iterdir():
        output = subprocess.run(["kustomize", "build", overlay], capture_output=True, check=True, timeout=HANG_SECONDS)
        assert not output.stderr
        sites[overlay.name] = [*yaml.load_all(output.stdout, yaml.CSafeLoader)]
    return sites


def pods_of(resources):
    """Yield the pods of the pools and mirrors, with the labels that Strimzi's operator gives them."""
    for resource in resources:
        metadata, spec = resource["metadata"], resource["spec"]
        if resource["kind"] == "KafkaNodePool":
            component = f"{metadata['labels']['strimzi.io/cluster']}-kafka"
        elif resource["kind"] == "KafkaMirrorMaker2":
            component = f"{metadata['name']}-mirrormaker2"
        else:
            continue
        for number in range(spec["replicas"]):
            own = {"name": f"{metadata['name']}.{number}", "labels": {"strimzi.io/name": component}}
            yield {
                "apiVersion": "v1",
                "kind": "Pod",
                "metadata": own | {"namespace": metadata["namespace"]},
                "spec": spec.get("template", {}).get("pod", {}) | {"containers": [{"name": "kafka", "image": "kafka"}]},
            }


def refusals(plane, sites):
    """Return why the API server refuses the objects of some sites, or their pods."""
    manifests = [manifest for resources in sites.values() for manifest in (*resources, *pods_of(resources))]
    return [*filter(None, (plane.apply(manifest, dry_run=True) for manifest in manifests))]


def placed(plane, resources, machines):
    """Return the machine of each pod, or None for a pending one."""
    plane.clear()
    plane.set_machines(machines)
    for pod in pods_of(resources):
        assert plane.apply(pod) is None
    return plane.settle()


def machines_in(zones):
    return {f"{zone}.{number}": zone for zone in zones for number in (1, 2)}


def test_each_object_is_valid_before_and_after_a_change(plane, render):
    sites = render(DESIGN)
    assert {resource["kind"] for resource in sites["cloud"]} == {*KINDS}
    assert refusals(plane, sites) == []
    smaller = render(SMALLER_DESIGN)
    assert [resource["spec"].get("mirrors") for resource in smaller["cloud"]].count([]) == 1
    assert refusals(plane, smaller) == []


@pytest.mark.parametrize(
    ("spec", "refusal"),
    [
        ({"replica": 3}, "unknown field"),
        ({"roles": "broker"}, "must be of type array"),
        ({"roles": ["voter"]}, "Unsupported value"),
        ({"storage": {}}, "Required value"),
        ({"template": {"pod": {"affinity": {"nodeAfinity": {}}}}}, "unknown field"),
    ],
)
@pytest.mark.usefixtures("definitions")
def test_a_faulty_pool_is_refused(plane, spec, refusal):
    metadata = {"name": "a", "namespace": "kafka", "labels": {"strimzi.io/cluster": "main"}}
    sound = {"replicas": 1, "roles": ["broker"], "storage": {"type": "ephemeral"}}
    pool = {"apiVersion": f"{GROUP}/{VERSION}", "kind": "KafkaNodePool", "metadata": metadata, "spec": sound}
    assert refusals(plane, {"site": [pool]}) == []
    assert refusal in "".join(refusals(plane, {"site": [pool | {"spec": sound | spec}]}))


@pytest.mark.parametrize("line", NEEDED_LINES, ids=str.strip)
def test_a_mirror_without_a_needed_line_is_refused(plane, render, tmp_path, line):
    assert refusals(plane, render(FROM_EXTERNAL)) == []
    delete_line(tmp_path / MIRROR, line)
    if "appears twice" in NEEDED_LINES[line]:
        with pytest.raises(subprocess.CalledProcessError) as failure:
            built(tmp_path / "deploy")
        assert b"already defined" in failure.value.stderr
    else:
        assert refusals(plane, built(tmp_path / "deploy")) != []


def test_each_pod_runs_in_its_zone_or_stays_pending(plane, render):
    sites = render(DESIGN)
    designed = {f"{cluster}-{zone}.0": zone for cluster in ("main", "lake") for zone in "abc"}
    # The scheduler prefers the first zone, which the design lacks.
    for zones in ("xabc", "xab"):
        machines = machines_in(zones)
        zone_of = {pod: machines.get(machine) for pod, machine in placed(plane, sites["cloud"], machines).items()}
        for pod, zone in designed.items():
            assert zone_of.pop(pod) == (zone if zone in zones else None), pod
        for mirror in ("edge-to-main", "main-to-lake", "main-to-partner"):
            first, second = zone_of.pop(f"{mirror}.0"), zone_of.pop(f"{mirror}.1")
            assert first != second
            assert {first, second} <= {*"abc"}
        assert zone_of == {}

    # A server without a zone needs a machine of its own.
    assert Counter(placed(plane, sites["plant"], machines_in("x")).values()) == {"x.1": 1, "x.2": 1, None: 1}


def designed_zones(text):
    """Return the zone of the pod of each server that has one."""
    brokers = yaml.safe_load(text)["brokers"].items()
    return {f"{name}.0": entry["zone"] for name, entry in brokers if "zone" in entry and not entry.get("external")}


@pytest.mark.parametrize("seed", seeds(2, first=1))
def test_the_objects_of_a_random_design_are_valid_and_run_in_their_zones(plane, render, seed):
    texts = (design_text("kafka", f"{seed} {draw}", "detailed") for draw in range(20))
    text, sites = next((text, sites) for text in texts if designed_zones(text) and (sites := render(text)))
    assert refusals(plane, sites) == []
    designed = designed_zones(text)
    machines = machines_in(["x", "y", *sorted({*designed.values()})])
    zone_of = {}
    for resources in sites.values():
        zone_of |= {pod: machines[machine] for pod, machine in placed(plane, resources, machines).items()}
    assert zone_of.items() >= designed.items()

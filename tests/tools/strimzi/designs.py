"""Small Kafka designs for the tests of `render --to strimzi`, and their written resources."""

from pathlib import Path

import yaml

from tests.tools.compose.kafka_files import SAFE

OVERLAY = Path("deploy/overlays/production/kustomization.yaml")

ONE_CLUSTER = f"""\
momlint: 1
routing: {{product: kafka}}
brokers:
  kafka-a: {{cluster: main, zone: a}}
  kafka-b: {{cluster: main, zone: b}}
  kafka-c: {{cluster: main, zone: c}}
failures: {{tolerate: {{zones: 1}}}}
topics:
  orders: {{publishers: [main], subscribers: [main], {SAFE}, partitions: 4}}
"""

TWO_SITES = f"""\
momlint: 1
routing: {{product: kafka}}
brokers:
  "{{c}}-{{z}}": {{for_each: {{c: [east, west], z: [a, b, c]}}, cluster: "{{c}}", site: "{{c}}", zone: "{{c}}-{{z}}"}}
links:
  - {{from: east, to: west, topics: ["orders.*"]}}
topics:
  orders.new: {{publishers: [east], subscribers: [west], arrives_as: east.orders.new, {SAFE}, partitions: 4}}
"""

#: The mirror has two workers in several zones. Its source is external, so the proof assumes that the mirror logs in.
FROM_EXTERNAL = """\
momlint: 1
routing: {product: kafka}
brokers:
  shop: {external: true, hosts: [shop.example]}
  "lake-{z}": {for_each: {z: [a, b, c]}, cluster: lake, zone: "{z}"}
links: [{from: shop, to: lake}]
topics:
  orders: {publishers: [shop], subscribers: [lake], arrives_as: shop.orders, replicas: 3, min_insync_replicas: 2}
failures: {tolerate: {brokers: 1, among: [lake]}}
"""
MIRROR = Path("deploy/base/production/mirrors/shop-to-lake.yaml")
#: Kustomize or the API server refuses the mirror of `FROM_EXTERNAL` without one of these lines. Each has its finding.
NEEDED_LINES = {
    "      checkpointConnector:": "the key `autoRestart` appears twice",
    "        authentication:": "has no field `spec.mirrors[].source.tls.type`",
    "            nodeSelectorTerms:": "`requiredDuringSchedulingIgnoredDuringExecution` has an invalid value",
    "            - topologyKey: topology.kubernetes.io/zone": "in a placement rule of its pods",
}


def delete_line(path, line):
    """Delete the first such line of a file, and return its number."""
    lines = path.read_text().split("\n")
    index = lines.index(line)
    path.write_text("\n".join(lines[:index] + lines[index + 1 :]))
    return index + 1


def render(run, design=None, *arguments, folder="deploy"):
    """Write a design to the current folder, if there is one, and render it."""
    if design is not None:
        Path("topology.yaml").write_text(design)
    return run("render", "topology.yaml", "--to", "strimzi", "-o", folder, *arguments)


def written(run, design, *arguments):
    """Render a design, whose files must pass their own check."""
    ran = render(run, design, *arguments)
    assert "and checked them" in ran.out, ran.out + ran.err
    return ran.out


def edited(design, old, new):
    assert old in design
    return design.replace(old, new)


def resources(kind, site="production"):
    """Return the resources of a kind that the base of a site lists, by name."""
    base = Path("deploy/base", site)
    files = yaml.safe_load((base / "kustomization.yaml").read_text())["resources"]
    documents = [document for file in files for document in yaml.safe_load_all((base / file).read_text())]
    return {document["metadata"]["name"]: document for document in documents if document["kind"] == kind}


def spec(kind, name, site="production"):
    return resources(kind, site)[name]["spec"]


def may(user, site, operation, topic):
    """Return whether a user may do something with a topic, by the rules of Kafka's authoriser."""
    effects = set()
    for acl in spec("KafkaUser", user, site)["authorization"]["acls"]:
        resource = acl["resource"]
        is_prefix = resource.get("patternType") == "prefix"
        matches = topic.startswith(resource["name"]) if is_prefix else resource["name"] in (topic, "*")
        if resource["type"] == "topic" and matches and {operation, "All"} & {*acl["operations"]}:
            effects.add(acl.get("type", "allow"))
    return effects == {"allow"}

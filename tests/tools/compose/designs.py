"""Small designs for the tests of `render --to compose`."""

import subprocess
from pathlib import Path


def shops(count=2, prefix="sales", more=""):
    """Return a Mosquitto design in which some shops send to a hub."""
    return f"""\
momlint: 1
routing: {{product: mosquitto}}
brokers:
  hub:
  "shop-{{n}}": {{for_each: {{n: 1..{count}}}}}
links:
  - {{from: "shop-*", to: hub, topics: ["{prefix}/#"]}}
topics:
  "{prefix}/#": {{publishers: ["shop-*"], subscribers: [hub]}}
{more}"""


def render(run, design=None, *arguments, folder="deploy"):
    """Write a design to the current folder, if there is one, and render it."""
    if design is not None:
        Path("topology.yaml").write_text(design)
    return run("render", "--to", "compose", "-o", folder, *arguments)


def contents(folder="deploy"):
    """Return the content of each file below a folder."""
    files = (path for path in Path(folder).rglob("*") if path.is_file())
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}


def commit():
    subprocess.run(["git", "add", "--all"], check=True)
    author = "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"
    subprocess.run(["git", *author, "commit", "--quiet", "--message", "Render"], check=True)


_EXTERNAL_LINKS = {
    "nats": "{between: [lake, core], kind: leaf}",
    "rabbitmq": "{from: core, to: lake, kind: federation}",
}
_REPLICAS = {"nats": "", "rabbitmq": ", replicas: 3"}


def with_external_cluster(product, failures):
    """Return a design with the external cluster `core`. Its `failures` start on line 10."""
    return f"""\
momlint: 1
routing: {{product: {product}}}
brokers:
  "core-{{z}}": {{for_each: {{z: [a, b, c]}}, cluster: core, site: core, external: true, hosts: ["core-{{z}}.example"]}}
  "lake-{{z}}": {{for_each: {{z: [a, b, c]}}, cluster: lake, site: lake}}
links: [{_EXTERNAL_LINKS[product]}]
topics:
  orders: {{publishers: [core], subscribers: [lake]{_REPLICAS[product]}}}
  stock: {{publishers: [lake], subscribers: [lake]{_REPLICAS[product]}}}
{failures}
"""

"""Small Kafka designs for the tests of their written files."""

from pathlib import Path

from tests.tools.compose.designs import render

SAFE = "replicas: 3, min_insync_replicas: 2"
TWO_CLUSTERS = '{"{c}-{n}": {for_each: {c: [east, west], n: 1..3}, cluster: "{c}"}}'
FLOW = "from: east, to: west"
ORDERS = "orders: {publishers: [east], subscribers: [west], arrives_as: east.orders}"


def design(*topics, links=(), brokers="[east, west]", more=""):
    text = f"momlint: 1\nrouting: {{product: kafka}}\nbrokers: {brokers}\n"
    if links:
        text += "links:\n" + "".join(f"  - {{{link}}}\n" for link in links)
    return text + "topics:\n" + "".join(f"  {topic}\n" for topic in topics) + more


def plan_lines(cluster, *kinds, folder="deploy"):
    """Return the lines of some kinds in the plan of a cluster's job."""
    lines = Path(folder, cluster, "plan.txt").read_text().splitlines()
    return [line for line in lines if line.partition(" ")[0] in kinds]


def created(cluster, folder="deploy"):
    """Return the values of each named topic of a cluster."""
    return dict(line.split(" ", 2)[1:] for line in plan_lines(cluster, "topic", folder=folder))


def written(run, text, *arguments):
    """Render a design, whose files must pass their own check."""
    ran = render(run, text, *arguments)
    assert "and checked them" in ran.out, ran.out + ran.err
    return ran.out

"""Small Kafka designs for the tests of their written files."""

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


def written(run, text):
    """Render a design, whose files must pass their own check."""
    ran = render(run, text)
    assert "and checked them" in ran.out, ran.out + ran.err
    return ran.out

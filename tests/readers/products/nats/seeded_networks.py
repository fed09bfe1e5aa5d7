"""A cluster whose servers `west` and `east` list only `seed`, which is on the Compose networks of both."""

REQUIREMENT = "momlint: 1\ndeployment: compose.yaml\ntopics:\n  orders: {publishers: [west], subscribers: [east]}\n"
CLUSTER = "--cluster_name main --cluster nats://0.0.0.0:6222"


def seeded_networks(east="[right]", more=""):
    """Return the files. `east` has these networks, and `more` follows the route at the end of its command."""
    compose = f"""\
services:
  seed: {{image: "nats:2.10", command: "{CLUSTER}", networks: [left, right]}}
  west: {{image: "nats:2.10", command: "{CLUSTER} --routes nats://seed:6222", networks: [left]}}
  east: {{image: "nats:2.10", command: "{CLUSTER} --routes nats://seed:6222{more}", networks: {east}}}
networks: {{left: , right: , spare: }}
"""
    return {"compose.yaml": compose, "topology.yaml": REQUIREMENT}

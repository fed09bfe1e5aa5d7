"""Builds small NATS designs."""

import yaml


def cluster(name, size, **keys):
    return {f"{name}-{number}": {"cluster": name, **keys} for number in range(1, size + 1)}


def leaf(name, hub="hub", **keys):
    return {"between": [name, hub], "kind": "leaf", "durable": True, **keys}


def stored(publisher, *subscribers, **keys):
    return {"publishers": [publisher], "subscribers": [*subscribers], "replicas": 1, **keys}


def design(topics, links=(), brokers=None):
    """Return a design with the cluster `hub`, and a plain broker for each other end of a link."""
    brokers = brokers or cluster("hub", 1)
    clusters = {keys["cluster"] for keys in brokers.values()}
    leaves = {name: None for link in links for name in link["between"] if name not in clusters}
    document = {"momlint": 1, "routing": {"product": "nats"}, "brokers": brokers | leaves, "links": [*links]}
    return yaml.safe_dump(document | {"topics": topics}, sort_keys=False)

"""Builds bridged topologies with requirements, such as a small factory."""

from dataclasses import replace

import yaml

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.bridged.network import net_of
from tests.prove.bridged import brute

FACTORY = """\
momlint: 1
brokers: {line1: , line2: , hub: , cloud: }
routing: {protocol: relay}
links:
  - {from: line1, to: hub, topics: [{filter: "t/#", add: "f/1/"}, {filter: "a/#"}]}
  - {from: line2, to: hub, topics: [{filter: "t/#", add: "f/2/"}, {filter: "a/+"}]}
  - {from: hub, to: cloud, topics: [{filter: "f/2/#"}, {filter: "a/#"}]}
"""


def net_from(text, **changes):
    return net_of(replace(open_bytes(text.encode(), "t.yaml", Access(".")).topologies[0].topology, **changes))


def with_requirement(rng, generate):
    """Return a random topology with one requirement, the same topology for the oracle, and the requirement."""
    topology = yaml.safe_load(generate(rng, dollars=False))
    names, syntax = [*topology["brokers"]], topology["routing"]["syntax"]
    key = brute.random_filter(rng, syntax)
    entry = {role: rng.sample(names, rng.randint(1, 2)) for role in ("publishers", "subscribers", "never")}
    if rng.random() < 0.4:
        entry["arrives_as"] = brute.random_filter(rng, syntax)
    if rng.random() < 0.5:
        entry["max_hops"] = rng.randint(0, 3)
    demand = [{"at": broker, "filter": entry.get("arrives_as", key)} for broker in entry["subscribers"]]
    text, walked = (yaml.safe_dump(topology | more) for more in ({"topics": {key: entry}}, {"subscriptions": demand}))
    return text, walked, key, entry

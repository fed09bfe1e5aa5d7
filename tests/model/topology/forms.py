"""Writes one topology in each form, without momlint's help. A topology is plain data whose scalars are strings."""

from __future__ import annotations

import random
from copy import deepcopy
from typing import Any

import yaml

from tests.reference.routed_generator import random_topology, renamed, with_other_names
from tests.reference.routed_series import text_of

ROLES = {"publishers": "publishes", "subscribers": "subscribes"}
Data = dict[str, Any]


def _with_default_ids(topology: Data) -> Data:
    """Remove the id of each two-way link that has no parallel one."""
    ends = [{*link.get("between", ()), link.get("from"), link.get("to")} - {None} for link in topology["links"]]
    names = {}
    for link, brokers in zip(topology["links"], ends, strict=True):
        if "between" in link and ends.count(brokers) == 1:
            names[link.pop("id")] = "--".join(link["between"])
    return renamed(topology, names)


def long_form(rng: random.Random) -> Data:
    """Return a random topology whose links and topics are in the order in which its brokers would list them."""
    topology = with_other_names(rng, random_topology(rng, shared_topics=False, recovery=False, latency_metric=False))
    data = yaml.load(text_of(_with_default_ids(topology)), yaml.BaseLoader)
    has_attributes = rng.random() < 0.4 or "sites" in str(data.get("failures"))
    data["brokers"] = {name: (has_attributes and entry) or {} for name, entry in data["brokers"].items()}
    rank = list(data["brokers"]).index
    for link in data["links"]:
        if "between" in link and rng.random() < 0.7:
            link.pop("cost", None)
            link.pop("latency_ms", None)
        link.get("between", []).sort(key=rank)
    data["links"].sort(key=lambda link: [*map(rank, link["between"])] if len(link) == 1 else [])
    topics = data.get("topics", {})
    for topic in topics.values():
        for role in ROLES:
            topic[role].sort(key=rank)
    order = sorted(topics, key=lambda name: rank(topics[name]["publishers"][0]) if len(topics[name]) == 2 else -1)
    data["topics"] = {name: topics[name] for name in order}
    return data


def with_lists(data: Data) -> Data:
    """Use a list of brokers, pairs and top-level colours."""
    data = deepcopy(data)
    if not any(data["brokers"].values()):
        data["brokers"] = list(data["brokers"])
    data["links"] = [link["between"] if len(link) == 1 else link for link in data["links"]]
    if "colours" in data.get("failures", {}):
        data["colours"] = data["failures"].pop("colours")
    return data


def repeated(data: Data) -> Data:
    """Repeat all links and topics at their brokers."""
    data = deepcopy(data)
    pairs = [set(link.get("between", ())) for link in data["links"]]
    for name, broker in data["brokers"].items():
        broker["neighbours"] = [other for other in data["brokers"] if {name, other} in pairs]
        for role, key in ROLES.items():
            if topics := [topic for topic, entry in data["topics"].items() if name in entry[role]]:
                broker[key] = topics
    return data


def by_broker(data: Data) -> Data:
    """Keep `links` and `topics` only for attributes."""
    data = repeated(data)
    data["links"] = [link for link in data["links"] if len(link) > 1]
    for topic in data["topics"].values():
        del topic["publishers"], topic["subscribers"]
    data["topics"] = {name: topic for name, topic in data["topics"].items() if topic}
    return data


FORMS = (with_lists, by_broker, repeated)


def as_yaml(data: Data, *, block: bool = False) -> str:
    """Write the sections that are not empty. With `block`, no list is in brackets."""

    class Dumper(yaml.CSafeDumper):
        yaml_implicit_resolvers = {}  # noqa: RUF012 - so that numbers stay unquoted

    sections = {key: value for key, value in data.items() if value}
    return yaml.dump(sections, Dumper=Dumper, sort_keys=False, default_flow_style=False if block else None)

"""Adds further keys to a generated design. The result need not be proved."""

import re

_EVERY_TOPIC = {"mosquitto": "#", "rabbitmq": "#", "nats": ">", "kafka": "*"}


def vary(document, random):
    """Apply one to three variations to a document of any product."""
    for variation in random.sample(_VARIATIONS, random.randint(1, 3)):
        variation(document, random)
    return document


def _brokers(document):
    if isinstance(document["brokers"], list):
        document["brokers"] = dict.fromkeys(document["brokers"])
    document["brokers"] = {name: dict(entry or {}) for name, entry in document["brokers"].items()}
    return {name: entry for name, entry in document["brokers"].items() if "for_each" not in entry}


def _ends(document):
    """Return the names of the plain brokers and the clusters."""
    return sorted({entry.get("cluster", name) for name, entry in _brokers(document).items()})


def _delivered(document):
    topics = document.get("topics", {}).items()
    return [(key, entry) for key, entry in topics if entry.get("publishers") and entry.get("subscribers")]


def _some_link(document, random):
    return random.choice(document.get("links") or [{}])


def _add_hosts(document, random):
    domain = random.choice(["example.com", "internal"])
    for name, entry in _brokers(document).items():
        entry["hosts"] = [f"mq-{name}.{domain}"]


def _add_scenario(document, random):
    names = [*_brokers(document), *_ends(document)]
    if names:
        document.setdefault("failures", {})["scenarios"] = {"normal": [], "broken": [random.choice(names)]}


def _add_groups(document, random):
    names = [*_brokers(document)]
    if names:
        document["groups"] = {"power": random.sample(names, min(len(names), random.randint(1, 2)))}
        document.setdefault("failures", {})["tolerate"] = {"groups": 1}


def _tolerate_others(document, random):
    failures = [{"restarts": 1}, {"brokers": 1}, {"clusters": 1}, {"links": 1}]
    document.setdefault("failures", {})["tolerate"] = random.choice(failures)


def _leave_unprotected(document, random):
    if (ends := _ends(document)) and "failures" in document:
        document["failures"]["unprotected"] = random.sample(ends, random.randint(1, len(ends)))


def _exempt_entry(document, random):
    if entries := _delivered(document):
        random.choice(entries)[1]["tolerate"] = "none"


def _split_entry(document, random):
    """Move the subscribers of an entry into one without publishers."""
    plain = [(key, entry) for key, entry in _delivered(document) if not {"arrives_as", "durable"} & entry.keys()]
    if plain:
        key, entry = random.choice(plain)
        readers = {"topic": entry.get("topic", key), "subscribers": entry.pop("subscribers")}
        document["topics"]["readers"] = readers


def _add_observer(document, random):
    """Subscribe to the first level of an entry's topics at one of its subscribers."""
    if entries := _delivered(document):
        key, entry = random.choice(entries)
        first, separator = re.match(r"([^./]*)(.?)", entry.get("arrives_as") or entry.get("topic", key)).groups()
        everything = first + separator + _EVERY_TOPIC[document["routing"]["product"]]
        document["topics"]["observer"] = {"topic": everything, "subscribers": entry["subscribers"][:1]}


def _allow_duplicates(document, random):
    if entries := _delivered(document):
        random.choice(entries)[1]["duplicates"] = "allow"


def _add_budgets(document, random):
    for link in document.get("links", ()):
        link["latency_ms"] = random.choice([5, 20])
    for _, entry in _delivered(document):
        entry |= {"max_latency_ms": 100, "max_hops": random.randint(1, 3)}


def _name_links(document, random):
    for number, link in enumerate(document.get("links", ())):
        link.setdefault("id", f"wan{number}")


def _widen_link(document, random):
    _some_link(document, random).pop("topics", None)


def _make_link_two_way(document, random):
    link = _some_link(document, random)
    if "from" in link:
        link["between"] = [link.pop("from"), link.pop("to")]


def _assume_link(document, random):
    _some_link(document, random)["assumed"] = True


def _make_broker_external(document, random):
    plain = [(name, entry) for name, entry in _brokers(document).items() if "cluster" not in entry]
    if len(plain) > 1:
        name, entry = random.choice(plain)
        entry |= {"external": True, "hosts": [f"{name}.example.net"]}


def _add_idle_broker(document, random):
    _brokers(document)
    document["brokers"]["lab"] = {}


def _forbid_transit(document, random):
    plain = [entry for entry in _brokers(document).values() if "cluster" not in entry]
    if plain:
        random.choice(plain)["transit"] = False


_VARIATIONS = [
    _add_hosts,
    _add_scenario,
    _add_groups,
    _tolerate_others,
    _leave_unprotected,
    _exempt_entry,
    _split_entry,
    _add_observer,
    _allow_duplicates,
    _add_budgets,
    _name_links,
    _widen_link,
    _make_link_two_way,
    _assume_link,
    _make_broker_external,
    _add_idle_broker,
    _forbid_transit,
]


#: Settings of Kafka's topics, with values that people choose.
_TOPIC_SETTINGS = {
    "retention.ms": ["14d", "45d", 2592000000, "5184000000", -1],
    "retention.bytes": [-1, 10737418240],
    "cleanup.policy": ["delete", "delete", "compact", "compact,delete"],
    "compression.type": ["zstd", "lz4", "producer"],
    "max.message.bytes": [2097152, "8388608"],
    "message.timestamp.type": ["CreateTime", "LogAppendTime"],
    "segment.ms": ["1d", 3600000],
    "min.cleanable.dirty.ratio": [0.1],
    "unclean.leader.election.enable": [False],
}


def add_kafka_details(document, random):
    """Give a Kafka document settings of topics, and other places for its clusters. Each detail has its own chance."""
    for detail, share in _KAFKA_DETAILS.items():
        if random.random() < share:
            detail(document, random)


def _add_config(document, random):
    for key, entry in document["topics"].items():
        if "?" not in key and random.random() < 0.7:
            settings = random.sample([*_TOPIC_SETTINGS], random.randint(1, 3))
            entry["config"] = {setting: random.choice(_TOPIC_SETTINGS[setting]) for setting in settings}


def _add_partitions(document, random):
    for _, entry in _delivered(document):
        entry["partitions"] = random.choice([3, 6, 24])


def _add_owners(document, random):
    for _, entry in _delivered(document):
        entry |= {"owner": random.choice(["payments", "Team: data"]), "description": "One record for each event."}


def _add_version(document, random):
    # Strimzi 1.4 no longer runs the last one.
    version = random.choice(["4.4", "4.4.0", "4.3", "4.3.1", "4.1"])
    for entry in _brokers(document).values():
        entry["version"] = version


def _share_site(document, random):
    """Put all clusters into one site, or into none."""
    if "takeover" in document.get("failures", {}):
        return
    is_stated = random.random() < 0.5
    for entry in _brokers(document).values():
        del entry["site"]
        if is_stated:
            entry["site"] = "cloud"
        if "zone" in entry:
            entry["zone"] = f"eu-west-1{entry['zone'][-1]}"


def _drop_zones(document, _):
    for entry in _brokers(document).values():
        entry.pop("zone", None)
        entry.pop("rack", None)
    for level in document.get("failures", {}).get("tolerate", ()):
        if "zones" in level:
            level["brokers"] = level.pop("zones")


def _stretch_cluster(document, _):
    """Make each zone a site."""
    for entry in _brokers(document).values():
        if "zone" in entry:
            entry["site"] = entry["zone"]


def _add_brokers(document, random):
    """Give each server of a cluster that holds replicas a neighbour without a vote."""
    brokers = document["brokers"]
    clusters = sorted({entry["cluster"] for entry in brokers.values() if "cluster" in entry})
    cluster = random.choice(clusters or [None])
    for name, entry in [*brokers.items()]:
        if clusters and entry.get("cluster") == cluster and "broker" in entry.get("roles", ["broker"]):
            entry.setdefault("roles", ["broker", "controller"])
            brokers[f"{name}2"] = entry | {"roles": ["broker"]}


def _make_cluster_external(document, random):
    if len(ends := _ends(document)) > 1:
        end = random.choice(ends)
        for name, entry in _brokers(document).items():
            if entry.get("cluster", name) == end:
                entry |= {"external": True, "hosts": [f"{name}.example.net"]}


#: The share of the designs that gets each detail, if it fits their shape.
_KAFKA_DETAILS = {
    _add_config: 0.6,
    _add_partitions: 0.4,
    _add_owners: 0.2,
    _add_version: 0.15,
    _share_site: 0.35,
    _drop_zones: 0.15,
    _stretch_cluster: 0.05,
    _add_brokers: 0.2,
    _make_cluster_external: 0.2,
}

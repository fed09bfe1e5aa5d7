"""Generates the files of the main bridged series, in which every feature may meet every other.

A file starts as one of `bridged_generator` or `bridged_levels`. Further edits make entries ``durable``, close a loop of
undeclared topics, and turn brokers into clusters. They have a random stream of their own, so the files of those
generators do not depend on them.
"""

import random

from tests.reference.bridged import ROLES, as_list
from tests.reference.bridged_flow import ends_of
from tests.reference.bridged_generator import after_edit, switched_on
from tests.reference.bridged_generator import generate as plain_file
from tests.reference.bridged_levels import with_levels
from tests.reference.bridged_networks import add_link, add_parallel_link, add_standbys, spelt
from tests.reference.clusters import reference_of

#: The shares of the files that start with service levels, and of those that are meant to get each further feature.
LEVELS_SHARE = 0.1
DURABLE_SHARE = 0.4
LOOP_SHARE = 0.06
CLUSTER_SHARE = 0.33


def _routed_entries(document):
    return [entry for entry in document.get("topics", {}).values() if entry.keys() >= {*ROLES}]


def _durable_entries(document):
    return [entry for entry in document.get("topics", {}).values() if entry.get("durable")]


def _durable_entry(document, rng):
    """Require ``durable``, and say what each link keeps. Most keep their messages."""
    rng.choice(_routed_entries(document))["durable"] = True
    share = rng.choice([1, 1, 0.8, 0.5])
    for link in document["links"]:
        link.setdefault("durable", rng.random() < share)


def _leaving_publisher(document, rng):
    """Return a link that leaves a publisher of a durable entry, with that publisher, or else any link."""
    publishers = {name for entry in _durable_entries(document) for name in entry["publishers"]}
    leaving = []
    for link in document["links"]:
        leaving += [(link, sender) for sender in link.get("between", [link.get("from")])]
    return rng.choice([(link, sender) for link, sender in leaving if sender in publishers] or leaving)


def _lossy_link(document, rng):
    link, _ = _leaving_publisher(document, rng)
    link["durable"] = False


def _unknown_link(document, rng):
    rng.choice(document["links"]).pop("durable", None)


def _fallback(document, rng):
    """Give a link a fallback to any broker."""
    link, sender = _leaving_publisher(document, rng)
    if link.get("kind") == "federation":
        return
    receiver = rng.choice([name for name in document["brokers"] if name != sender])
    group = link.setdefault("choice", {"group": f"of-{link['id']}"})["group"]
    keys = {"from": sender, "to": receiver, "durable": rng.random() < 0.7}
    add_link(document, **keys, choice={"group": group, "fallback": True})


def _spare_link(document, rng):
    """Add a parallel link that ``once`` holds in reserve. It may differ in durability and loop prevention."""
    if "product" in document["routing"]:
        return
    add_parallel_link(document, rng)
    spare = document["links"][-1]
    spare.pop("connection", None)
    spare["durable"] = rng.random() < 0.5
    if rng.random() < 0.4:
        rng.choice([link for link in document["links"] if ends_of(link) == ends_of(spare)])["unguarded"] = True
    document["routing"]["guard"]["once"] = True


def _moving_backlogs(document, rng):
    """Give the uplinks standbys, in a product whose links take their backlog along."""
    if "product" not in document["routing"] and not any("alternatives" in link for link in document["links"]):
        add_standbys(document, rng)
    as_rabbitmq(document)


def as_rabbitmq(document):
    """Name the product, and keep the rest of the routing as it is."""
    routing = document["routing"]
    if "product" in routing:
        return
    routing.update(product="rabbitmq", syntax=routing.get("syntax", "mqtt"))
    routing["guard"].setdefault("hops", 3)
    routing["guard"].setdefault("visited", "none")
    for link in document["links"]:
        if "alternatives" in link:
            link.setdefault("returns", True)


#: Each edit of a file with ``durable``, with the share of those files that get it.
OUTAGE_EDITS = [
    (_durable_entry, 0.2),
    (_fallback, 0.3),
    (_spare_link, 0.25),
    (_moving_backlogs, 0.15),
    (_lossy_link, 0.3),
    (_unknown_link, 0.15),
]


def _with_durable(document, rng, *, is_sound):
    """Return a file after the edits about outages. If it `is_sound`, they add no fault."""
    if not _routed_entries(document):
        return document
    durable = after_edit(document, rng, _durable_entry, sound=True if is_sound else None)
    if durable is None:
        return document
    for edit in switched_on(OUTAGE_EDITS, rng):
        durable = after_edit(durable, rng, edit, sound=True if is_sound else None) or durable
    return durable


def _undeclared_loop(document, rng):
    """Lead a topic that no client uses back over a link."""
    link = rng.choice([link for link in document["links"] if "topics" not in link] or document["links"])
    sender, receiver = ends_of(link)
    topics = [{"filter": spelt(document, "status")}]
    add_link(document, **{"from": receiver, "to": sender}, topics=topics, forgets=True, durable=True)


def _clusters(document, rng):
    """Replace one or two brokers with clusters, and give the entries replicas. Mostly let members or zones fail."""
    as_rabbitmq(document)
    own = [name for name, broker in document["brokers"].items() if not broker.get("external")]
    clusters = rng.sample(own, min(len(own), rng.choice([1, 1, 2])))
    brokers = {}
    for name, broker in document["brokers"].items():
        if name not in clusters:
            brokers[name] = broker
            continue
        # Members need a site if `tolerate` counts sites.
        site = {"site": f"site-{name}"} if any("site" in other for other in document["brokers"].values()) else {}
        for number, zone in enumerate(rng.choice(["abc", "abc", "abc", "aab", "ab"]), 1):
            brokers[f"{name}-{number}"] = site | broker | {"cluster": name, "zone": f"zone-{zone}"}
    document["brokers"] = brokers
    for entry in _routed_entries(document):
        entry["replicas"] = rng.choice([3, 3, 3, 3, 2, 1])
    # `among` must select all clusters, or none.
    for holder in (document.get("failures", {}), *document.get("topics", {}).values()):
        for case in as_list(holder.get("tolerate", [])):
            if isinstance(case, dict) and not set(clusters).isdisjoint(case.get("among", ())):
                case["among"] = [*dict.fromkeys([*case["among"], *clusters])]
    if rng.random() < 0.7 and any("publishers" in entry for entry in document.get("topics", {}).values()):
        failures = document.setdefault("failures", {})
        case = rng.choice([{"zones": 1}, {"brokers": 1, "among": clusters}])
        failures["tolerate"] = [*as_list(failures.get("tolerate", [])), case]


def generate(seed):
    """Return the file of a seed. That of an even seed is sound. That of an odd seed mostly has a fault."""
    rng = random.Random(f"mixed {seed}")
    first_file = with_levels if rng.random() < LEVELS_SHARE else plain_file
    has_durable, has_loop, has_clusters = (rng.random() < share for share in (DURABLE_SHARE, LOOP_SHARE, CLUSTER_SHARE))
    is_sound = seed % 2 == 0
    # A fault of these features would hide behind an earlier one, so most of their files start as sound ones.
    starts_sound = (has_durable or has_clusters) and rng.random() < 0.7
    document = first_file(seed - seed % 2 if starts_sound else seed)
    if has_durable:
        document = _with_durable(document, rng, is_sound=is_sound)
    for edit in [_undeclared_loop] * has_loop + [_clusters] * has_clusters:
        document = after_edit(document, rng, edit, sound=is_sound or None, reference_of=reference_of) or document
    return document

"""Generates bridged files with several entries and several faults, most of them loops and duplicates.

A file gets half the usual features of a network, up to four entries, further links, and a failure that moves something.
"""

import random

from tests.reference.bridged import as_list, faults_of
from tests.reference.bridged_flow import TooLarge, ends_of
from tests.reference.bridged_generator import CLIENT_EDITS, FAILURE_EDITS, add_route, switched_on
from tests.reference.bridged_networks import NETWORK_EDITS, add_link, add_standbys, skeleton, spelt

_FILTERS = ["a/#", "a/x", "a/y", "b/#", "b/x", "#"]


def _faulty_link(document, rng):
    """Add a link for one or two filters. It often runs beside another, or against it."""
    ends = rng.sample([*document["brokers"]], 2)
    if rng.random() < 0.7:
        ends = rng.sample(ends_of(rng.choice(document["links"])), 2)
    topics = [{"filter": spelt(document, text)} for text in rng.sample(_FILTERS, rng.choice([1, 1, 2]))]
    if rng.random() < 0.12:
        topics = [{"filter": spelt(document, rng.choice(["#", "a/#"])), "add": spelt(document, "q/")}]
    link = add_link(document, **{"from": ends[0], "to": ends[1]}, topics=topics)
    if rng.random() < 0.4:
        moving = rng.choice(ends)
        others = [name for name in document["brokers"] if name not in ends]
        link |= {"alternatives": {moving: [rng.choice(others)]}} if others else {}


def _tolerated_broker(document, rng):
    """Let a broker fail from which a link moves."""
    moving = [end for link in document["links"] for end in link.get("alternatives", ())]
    failures = document.setdefault("failures", {})
    case = {"brokers": 1, "among": [rng.choice(moving or [*document["brokers"]])]}
    failures["tolerate"] = [*as_list(failures.get("tolerate", [])), case]


def _allowing_entry(document, rng):
    rng.choice([entry for entry in document["topics"].values() if "subscribers" in entry])["duplicates"] = "allow"


def _durable_entry(document, rng):
    entries = [entry for entry in document["topics"].values() if {"publishers", "subscribers"} <= entry.keys()]
    rng.choice(entries)["durable"] = True
    for link in document["links"]:
        link["durable"] = True


def with_several_faults(seed):
    """Return the file of a seed. It has a loop or a duplicate, and faults in at least two entries."""
    rng = random.Random(f"several faults {seed}")
    while True:
        document = skeleton(rng)
        edits = switched_on([(edit, share / 2) for edit, share in NETWORK_EDITS], rng)
        edits += [add_route] * rng.choice([2, 3, 4])
        edits += switched_on([(edit, share / 2) for edit, share in CLIENT_EDITS], rng)
        edits += [_faulty_link] * rng.choice([1, 2, 2, 3])
        edits += switched_on([(add_standbys, 0.3), (_allowing_entry, 0.25), (_durable_entry, 0.25)], rng)
        edits.append(rng.choice([_tolerated_broker] * len(FAILURE_EDITS) + [edit for edit, _ in FAILURE_EDITS]))
        try:
            for edit in edits:
                edit(document, rng)
            faults = [*faults_of(document)]
        except TooLarge:
            continue
        entries = {key for fault in faults for key in (fault.entry, *fault.readers)} - {None}
        if len(entries) > 1 and any(fault.readers for fault in faults):
            return document

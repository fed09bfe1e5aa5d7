"""Compares the narrowed trial of a random edit with the reference, and with a check of the whole edited file.

    python -m tests.reference.trial_series FIRST COUNT

Each file is a catalogue: its links list their topics, and some topics overlap. Half have a mistake before the edit.
"""

import copy
import random
import sys
from collections import Counter
from itertools import product

from momlint.base.access import Access
from momlint.checking import Options
from momlint.checking.advice.trials import Budget, Narrowing, Trials, trial_options
from momlint.checking.reading import open_bytes
from tests.reference.bridged import WARNINGS, faults_of
from tests.reference.bridged_comparison import text_of
from tests.support.budget import seeds
from tests.support.reductions import forced_reductions

CI_SEEDS = seeds(8)
SITES = ["north", "south", "east"]
HUBS = ["hub1", "hub2"]
TOPICS = ["a/x", "a/y", "b/+/x", "b/eu/y", "c/#", "d"]


def catalogue(rng):
    """Return a sound file. A topic with `tolerate` takes both hubs."""
    links, topics = {}, {}
    for name in TOPICS:
        source, target, other = rng.sample(SITES, 3)
        topics[name] = {"publishers": [source], "subscribers": [target]}
        topics[name] |= rng.choice([{}, {"never": [other]}, {"max_hops": 2}, {"max_latency_ms": 2}])
        hubs = HUBS[:1]
        if rng.random() < 0.15:
            hubs = HUBS
            topics[name] |= {"tolerate": {"brokers": 1, "among": [*HUBS]}, "duplicates": "allow"}
        for hub in hubs:
            for tail, head in (source, hub), (hub, target):
                link = {"id": f"{tail}-{head}", "from": tail, "to": head, "latency_ms": 1, "topics": []}
                links.setdefault((tail, head), link)["topics"].append({"filter": name})
    brokers = {name: {} for name in [*HUBS, *SITES]}
    document = {"momlint": 1, "routing": {"protocol": "relay"}, "brokers": brokers}
    document |= {"links": [*links.values()], "topics": topics}
    if rng.random() < 0.3:
        document["failures"] = {"colours": {"red": [rng.choice(SITES)]}}
    return document


def _some_filters(document, rng):
    return rng.choice(document["links"])["topics"]


def _some_entry(document, rng):
    return rng.choice([*document["topics"].values()])


def drop_filter(document, rng):
    filters = max((link["topics"] for link in rng.sample(document["links"], 3)), key=len)
    if len(filters) > 1:
        filters.pop(rng.randrange(len(filters)))


def replace_filter(document, rng):
    rng.choice(_some_filters(document, rng))["filter"] = rng.choice([*TOPICS, "a/z", "b/us/x", "c/x"])


def add_filter(document, rng):
    filters = _some_filters(document, rng)
    filters.insert(rng.randint(0, len(filters)), {"filter": rng.choice([*TOPICS, "a/#", "b/eu/#", "e"])})


def add_exclusion(document, rng):
    filters = _some_filters(document, rng)
    filters.insert(0, {"filter": rng.choice([rng.choice(filters)["filter"], "a/+", "b/eu/#", "c/x"]), "deny": True})


def add_subscriber(document, rng):
    entry = _some_entry(document, rng)
    named = [*entry["publishers"], *entry["subscribers"], *entry.get("never", ())]
    entry["subscribers"] += [name for name in [*SITES, "hub1"] if name not in named][:1]


def tighten_budget(document, rng):
    _some_entry(document, rng)["max_hops"] = 1


def remove_entry(document, rng):
    del document["topics"][rng.choice([*document["topics"]])]


def rename_topic(document, rng):
    rng.choice(_some_filters(document, rng)).update(rng.choice([{"add": "c/"}, {"to": "a/x"}]))


def change_link(document, rng):
    rng.choice(document["links"]).update(rng.choice([{"latency_ms": 5}, {"max_hops": 1}, {"demand_hops": 1}]))


#: The last two can affect any topic, so their trials must check the whole file.
EDITS = [
    drop_filter,
    replace_filter,
    add_filter,
    add_exclusion,
    add_subscriber,
    tighten_budget,
    remove_entry,
    rename_topic,
    change_link,
]


def versions(edit, seed):
    """Return a file before and after an edit. The edit may also undo the mistake of the first version."""
    rng = random.Random(f"trial {edit.__name__} {seed}")
    before = catalogue(rng)
    if rng.random() < 0.5:
        rng.choice(EDITS)(before, rng)
    after = copy.deepcopy(before)
    edit(after, rng)
    return (after, before) if rng.random() < 0.3 else (before, after)


def _opened(text):
    return open_bytes(text.encode(), "topology.yaml", Access.of("topology.yaml"))


def _check(opened):
    return Trials("topology.yaml", trial_options(Options()), Budget()).check(opened)


def narrowed_trial(text, edited_text):
    """Return the outcome of a narrowed trial, or None if the trial must check the whole file."""
    run = _check(_opened(text))
    with forced_reductions():
        return Narrowing(run).outcome(_opened(edited_text), _check)


def _summary(outcome):
    entries = sorted((entry.topic, entry.violated) for entry in outcome.result.proof.requirements)
    faults = Counter(fault.code for fault in outcome.faults)
    return entries, faults, outcome.routes, outcome.exempt_routes, outcome.is_decided, outcome.holds


def differences(edit, seed):
    """Return what the narrowed trial of an edit gets wrong. A trial that checks the whole file gets nothing wrong."""
    before, after = versions(edit, seed)
    narrowed = narrowed_trial(text_of(before), text_of(after))
    if narrowed is None:
        return []
    lines = []
    violated = {entry.topic for entry in narrowed.result.proof.requirements if entry.violated}
    faults = [*faults_of(after)]
    failing = {fault.entry for fault in faults if fault.entry is not None and fault.kind not in WARNINGS}
    if not narrowed.is_decided:
        # A trial stops at a loop.
        if not any(fault.kind == "loop" for fault in faults):
            lines.append("the trial is undecided without a loop")
    elif violated != failing:
        lines.append(f"{sorted(violated)} fail, but the reference says {sorted(failing)}")
    if narrowed.holds and faults:
        lines.append(f"the trial holds despite {faults[0].kind}")
    whole = _check(_opened(text_of(after)))
    if _summary(narrowed) != _summary(whole):
        lines.append(f"the trial gives {_summary(narrowed)}, but the whole check gives {_summary(whole)}")
    return lines


def main(first, count):
    differing = 0
    for seed, edit in product(range(first, first + count), EDITS):
        lines = differences(edit, seed)
        differing += bool(lines)
        for line in lines:
            print(f"{edit.__name__} {seed}: {line}", flush=True)
    print(f"{count * len(EDITS)} edits, {differing} with a difference")
    return 1 if differing else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))

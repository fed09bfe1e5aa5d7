"""Compares the reduced checks of small routed graphs with the reference, and with a plain check.

    python -m tests.reference.rim_series --count 500

`routed_series` starts from a sound design. These graphs are arbitrary, so they also have hubs outside the core, one-way
uplinks and chains of unprotected brokers.
"""

import sys
from random import Random

from tests.reference.routed_series import Outcome, checked, differences, run_series

HUBS = ["h1", "h2", "h3"]
SITES = ["s1", "s2", "s3"]
_LEVELS = [{"links": 1}, {"links": 1}, {"brokers": 1}, {"brokers": 1, "among": HUBS[:2]}, {"links": 2}]


def _links(rng):
    pairs = rng.sample([("h1", "h2"), ("h2", "h3"), ("h1", "h3"), ("h1", "h2")], rng.choice([1, 2, 3, 3, 4]))
    for site in SITES:
        pairs += [(site, hub) for hub in rng.sample(HUBS, rng.choice([1, 2, 2]))]
    if rng.random() < 0.2:
        pairs.append(("s1", "s2"))
    links = []
    for number, pair in enumerate(pairs):
        tail, head = rng.sample(pair, 2)
        ends = {"between": [tail, head]} if rng.random() < 0.9 else {"from": tail, "to": head}
        links.append({"id": f"l{number}", **ends})
    return links


def generate(seed):
    rng = Random(f"rim {seed}")
    is_transit = rng.random() < 0.4
    brokers = {hub: {} for hub in HUBS} | {site: {"transit": is_transit} for site in SITES}
    topics = {}
    for name in ["t", "u", "v"][: rng.randint(1, 3)]:
        ends = [[rng.choice(HUBS)], rng.sample(SITES, rng.choice([1, 1, 3]))]
        publishers, subscribers = rng.choice([ends, ends[::-1], [SITES[:1], SITES[1:]]])
        topics[name] = {"publishers": publishers, "subscribers": subscribers}
        if rng.random() < 0.3:
            topics[name]["tolerate"] = rng.choice(_LEVELS)
    failures = {"tolerate": rng.choice(_LEVELS)}
    if rng.random() < 0.8:
        failures["unprotected"] = rng.choice([SITES, SITES, SITES[1:], [*SITES, "h3"]])
    if rng.random() < 0.2:
        home, *targets = rng.sample([*brokers], 3)
        failures["takeover"] = {home: targets}
    routing = rng.choice([{}, {}, {}, {"after_failure": "keep"}])
    sections = {"brokers": brokers, "links": _links(rng), "routing": routing, "topics": topics, "failures": failures}
    return {"momlint": 1, **sections}


def _results(report):
    findings = sorted((finding.code, finding.span.start.line, finding.message) for finding in report.findings)
    return findings, [(entry.topic, entry.state, entry.routes, entry.exempt) for entry in report.verdict.requirements]


def compare(seed):
    """Check one graph. Return its status, and what the reduced report gets wrong."""
    topology = generate(seed)
    reduced = checked(topology, "auto", is_reduced=True)
    wrong = differences(topology, reduced)
    if _results(reduced) != _results(checked(topology)):
        wrong.append("the reductions change the findings or the requirements")
    return Outcome(reduced.verdict.status.value, wrong)


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], generate))

"""Tests the law that a further uplink or replica which breaks nothing never fails a run.

    python -m tests.reference.safer_designs FIRST COUNT [--kind NAME]

Each seed gives a file that passes. The law adds a link, or a member of a cluster, and asks the reference whether the
new file has a fault. If it has none, the run must still pass.
"""

import argparse
import sys
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from functools import partial
from itertools import combinations
from random import Random
from typing import NamedTuple

from momlint.cli.checking.check import exit_code
from tests.reference import bridged_comparison, bridged_generator, cluster_generator, routed_series
from tests.reference.bridged_flow import TooLarge, ends_of
from tests.reference.clusters import all_faults
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_generator import sound_topology

#: The additions that the reference judges for one seed, until one breaks nothing.
_TRIES = 6


def _with_uplink(document, rng):
    """Copy a link, and perhaps move one of its ends. An unprotected broker is the most likely to get it."""
    safer = deepcopy(document)
    links = [link for link in safer.get("links", ()) if isinstance(link, dict)]
    if not links:
        return None
    unprotected = set(safer.get("failures", {}).get("unprotected", ()))
    exposed = [link for link in links if not unprotected.isdisjoint(ends_of(link))]
    link = deepcopy(rng.choice(exposed or links))
    ends = [*ends_of(link)]
    moved = 0 if ends[1] in unprotected else 1
    others = sorted({end for other in links for end in ends_of(other)} - {ends[1 - moved]})
    ends[moved] = rng.choice(others)
    for key in ("alternatives", "returns", "connection", "choice"):
        link.pop(key, None)
    if isinstance(link.get("latency_ms"), dict):  # Its keys name the old ends.
        link["latency_ms"] = max(link["latency_ms"].values())
    link |= {"between": ends} if "between" in link else {"from": ends[0], "to": ends[1]}
    if any(_shares_queue(link, other) and link.get("topics") != other.get("topics") for other in links):
        return None  # The language has no such links (MOM206), so the reference does not define them.
    safer["links"].append(link | {"id": "further"})
    return safer


def _shares_queue(link, other):
    """Return whether two federation links read one queue at their upstream."""
    return link.get("kind") == other.get("kind") == "federation" and set(ends_of(link)) == set(ends_of(other))


def _with_flow(design, rng):
    """Add a link between two clusters that have none. It follows their order, as the reference allows no loop."""
    safer = deepcopy(design)
    links = safer.get("links", ())
    linked = {tuple(ends_of(link)) for link in links}
    names = [name for name in cluster_generator.NAMES if any(name in ends for ends in linked)]
    pairs = [pair for pair in combinations(names, 2) if pair not in linked]
    if not pairs:
        return None
    source, target = rng.choice(pairs)
    links.append(deepcopy(rng.choice(links)) | {"id": "further", "from": source, "to": target})
    return safer


def _with_replica(design, rng):
    """Add one or two members to a cluster, in its own zones or in new ones. A topic may get a replica there too."""
    safer = deepcopy(design)
    members = [entry for entry in safer["brokers"].values() if entry and "cluster" in entry]
    if not members:
        return None
    model = rng.choice(members)
    for number in range(rng.randint(1, 2)):
        member = deepcopy(model)
        if rng.random() < 0.7:
            member |= {key: f"further-{key}-{number}" for key in ("zone", "rack") if key in member}
        safer["brokers"][f"{model['cluster']}-further-{number}"] = member
    stored = [entry for entry in safer["topics"].values() if "replicas" in entry]
    if stored and rng.random() < 0.5:
        rng.choice(stored)["replicas"] += 1
    return safer


def _has_routed_fault(topology):
    network = RoutedNetwork(topology)
    return any(network.faults().values()) or bool(network.file_faults())


def _has_bridged_fault(document):
    return any(True for _ in all_faults(document))


class Kind(NamedTuple):
    """How to make, extend, judge, check and print the files of one generator."""

    generate: Callable
    additions: tuple
    has_fault: Callable = _has_bridged_fault
    check: Callable = bridged_comparison.check
    text_of: Callable = bridged_comparison.text_of


def _design(product, seed):
    """Return a sound design. Only the odd seeds of the generators have a fault."""
    return cluster_generator.generate(product, 2 * seed)


KINDS = {
    "routed": Kind(
        lambda seed: sound_topology(Random(seed)),
        (_with_uplink,),
        _has_routed_fault,
        routed_series.checked,
        routed_series.text_of,
    ),
    "bridged": Kind(lambda seed: bridged_generator.generate(2 * seed), (_with_uplink,)),
    "kafka": Kind(partial(_design, "kafka"), (_with_replica, _with_flow)),
    "rabbitmq": Kind(partial(_design, "rabbitmq"), (_with_replica, _with_flow)),
    # The reference defines one supercluster with a tree of leaf nodes, which has no room for a further link.
    "nats": Kind(partial(_design, "nats"), (_with_replica,)),
}


def _harmless_addition(kind, document, rng):
    for _ in range(_TRIES):
        safer = rng.choice(kind.additions)(document, rng)
        with suppress(TooLarge):  # The reference cannot judge this file.
            if safer is not None and not kind.has_fault(safer):
                return safer
    return None


def violations(kind, seed, rng):
    """Return the safer file and its errors if it fails, no errors if it passes, or None if the law says nothing."""
    document = kind.generate(seed)
    safer = _harmless_addition(kind, document, rng)
    if safer is None or exit_code(kind.check(document), "error"):
        return None
    report = kind.check(safer)
    if not exit_code(report, "error"):
        return safer, []
    errors = [f"{finding.code} {finding.message}" for finding in report.findings if finding.severity == "error"]
    return safer, errors or [f"the verdict is {report.verdict.status.value}"]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("first", type=int)
    parser.add_argument("count", type=int)
    parser.add_argument("--kind", choices=KINDS)
    arguments = parser.parse_args()
    totals = Counter()
    for name in [arguments.kind] if arguments.kind else KINDS:
        for seed in range(arguments.first, arguments.first + arguments.count):
            result = violations(KINDS[name], seed, Random(seed))
            if result is None:
                continue
            safer, errors = result
            totals[name] += 1
            if errors:
                totals["violations"] += 1
                print(f"{name} {seed}: {errors[0]}\n{KINDS[name].text_of(safer)}")
        print(f"{totals[name]} safer {name} files")
    print(f"{totals['violations']} violations")
    return bool(totals["violations"])


if __name__ == "__main__":
    sys.exit(main())

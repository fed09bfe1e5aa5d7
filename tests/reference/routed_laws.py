"""Checks the laws that need no oracle on random routed topologies. `test_routed_commands.py` has the law of agreement.

python -m tests.reference.routed_laws --count 2000
"""

import sys
from copy import deepcopy
from random import Random

from tests.reference.routed import ROLES, RoutedNetwork
from tests.reference.routed_generator import add_random_colour, tolerate_more, with_other_names
from tests.reference.routed_series import Outcome, checked, results_of, run_series, topology_of


def _publish_more(rng, topology):
    if "topics" in topology:
        key = rng.choice(["#", "a/#", *topology["topics"]]).replace("again", "#")
        topology["topics"]["further"] = {"topic": key, "publishers": [rng.choice(list(topology["brokers"]))]}


def _widen_topic(rng, topology):
    if "topics" in topology:
        rng.choice(list(topology["topics"].values()))["topic"] = "#"


def _add_budget(rng, topology):
    entry = rng.choice(list(topology.get("topics", {"": {}}).values()))
    if "subscribers" in entry:
        entry.setdefault(*rng.choice([("max_hops", 2), ("max_hops", 9), ("max_latency_ms", 3), ("max_latency_ms", 99)]))


def more_never_helps(rng, topology, report):
    """Yield the faults that a further publisher, a wider topic, a budget, a colour or a tolerated failure removes."""
    more = deepcopy(topology)
    while more == topology:
        change = rng.choice([_publish_more, _widen_topic, _add_budget, add_random_colour, tolerate_more])
        change(rng, more)
    old, new = RoutedNetwork(topology), RoutedNetwork(more)
    if new.unprotected and (new.tolerated - old.tolerated) & set(new.colours.values()):
        return  # `unprotected` now applies to a colour.
    larger = checked(more)
    before, after = results_of(report), results_of(larger)
    for topic, result in before.items():
        if (result == "fails" != after[topic]) or (result != "holds" == after[topic]):
            yield f"after {change.__name__}, {topic} {after[topic]} instead of {result}"
    if not old.topics and not old.file_faults() and report.verdict.status == "failed" != larger.verdict.status:
        yield f"after {change.__name__}, the status is {larger.verdict.status}"


def _reordered(rng, topology):
    """Shuffle everything except the brokers and the links, whose order breaks ties, and the failover targets."""

    def shuffled(items):
        chosen = rng.sample(list(items), len(items))
        return {key: items[key] for key in chosen} if isinstance(items, dict) else chosen

    failures = topology["failures"]
    for entry in topology.get("topics", {}).values():
        entry.update({role: shuffled(entry[role]) for role in ROLES if role in entry})
    for link in topology["links"]:
        link.get("between", []).reverse()
    for table, rows in failures.get("recovery", {}).items():
        failures["recovery"][table] = shuffled(rows)
    for table, rows in topology["routing"].get("tables", {}).items():
        topology["routing"]["tables"][table] = shuffled(rows)
    for section in (topology, topology["routing"], failures):
        for key in ("topics", "groups", "tables", "colours", "tolerate", "takeover", "unprotected", "recovery"):
            if key in section:
                section[key] = shuffled(section[key])
    return shuffled(topology)


def _with_green(rng, topology):
    colours = topology["failures"].get("colours", {})
    if "recovery" not in topology["failures"] and [] not in colours.values():
        topology["failures"]["colours"] = rng.choice([{"green": []} | colours, colours | {"green": []}])
    return topology


def _with_unrelated_entry(rng, topology):
    """Add an entry that shares no topic, and repeats the ends of another one."""
    complete = [entry for entry in topology.get("topics", {}).values() if all(role in entry for role in ROLES)]
    if complete:
        entry = rng.choice(complete)
        topology["topics"] = {"unrelated": {role: list(entry[role]) for role in ROLES}} | topology["topics"]
    return topology


def irrelevance(rng, topology, report):
    """Yield the results that change with other names, another order, ``green: []`` and an unrelated entry."""
    changed = deepcopy(topology)
    for change in (with_other_names, _reordered, _with_green, _with_unrelated_entry):
        changed = change(rng, changed)
    other = checked(changed)
    if report.verdict.status != other.verdict.status:
        yield f"irrelevant changes turn {report.verdict.status} into {other.verdict.status}"
    before, after = results_of(report), results_of(other)
    if not before.items() <= after.items():
        yield f"irrelevant changes turn {before} into {after}"


def size(rng, topology, report):
    """Yield the findings that the reductions add or remove."""
    reduced = checked(topology, is_reduced=True)
    for finding in (*report.findings, *reduced.findings):
        if (finding in report.findings) != (finding in reduced.findings):
            yield f"the reductions change {finding.code}: {finding.message}"
    if reduced.verdict.requirements != report.verdict.requirements:
        yield "the reductions change the requirements"


def no_silent_doubt(rng, topology, report):
    """Yield a verdict that is no proof, if no finding says why."""
    is_explained = any(finding.severity in ("error", "warning") for finding in report.findings)
    if report.verdict.status not in ("proved", "nothing-to-prove") and not is_explained:
        yield f"{report.verdict.status} without a finding"


def spelling(rng, topology, report):
    """Yield the results that change if some publishers of an entry move to an entry of their own."""
    complete = [name for name, entry in topology.get("topics", {}).items() if all(role in entry for role in ROLES)]
    if not complete:
        return
    changed, name = deepcopy(topology), rng.choice(complete)
    entry = changed["topics"][name]
    kept = rng.randrange(len(entry["publishers"]))
    changed["topics"]["moved"] = {"topic": entry.get("topic", name), "publishers": entry["publishers"][kept:]}
    entry["publishers"] = entry["publishers"][:kept]
    if not kept:
        del entry["publishers"]
    other = checked(changed)
    before, after = results_of(report), results_of(other)
    if report.verdict.status != other.verdict.status or not before.items() <= after.items():
        yield f"{report.verdict.status} and {before} become {other.verdict.status} and {after}"


LAWS = spelling, more_never_helps, irrelevance, size, no_silent_doubt


def broken_laws(seed):
    """Return the status of one random topology, and how it breaks the laws."""
    rng, topology = Random(f"laws {seed}"), topology_of(seed)
    report = checked(topology)
    broken = [f"{law.__name__}: {breach}" for law in LAWS for breach in law(rng, topology, report)]
    return Outcome(str(report.verdict.status), broken)


if __name__ == "__main__":
    sys.exit(run_series(broken_laws, __doc__.splitlines()[0]))

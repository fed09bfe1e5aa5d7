"""Checks the laws that need no oracle on random routed topologies. `test_routed_commands.py` has the law of agreement.

python -m tests.reference.routed_laws --count 2000 [--levels]
"""

import sys
from copy import deepcopy
from random import Random

from tests.reference.routed import ALL_PAIRS, ROLES, SHORT_FORMS, RoutedNetwork, overlap
from tests.reference.routed_generator import add_random_colour, elements_of, tolerate_more, with_other_names
from tests.reference.routed_rules import new_rule
from tests.reference.routed_series import (
    Outcome,
    checked,
    command,
    configuration_of,
    results_of,
    results_of_policies,
    run_series,
    text_of,
    topology_with_policies,
)
from tests.support.verdicts import own_severity

_UNORDERED = "topics", "groups", "specs", "tables", "colours", "tolerate", "takeover", "unprotected", "recovery"


def _all_results(topology, report):
    """Return the result of each entry of `topics`, each specification and each custom rule."""
    return results_of(report) | results_of_policies(topology, report)


def _has_levels(topology):
    return any("tolerate" in entry for entry in topology.get("topics", {}).values())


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


def _raise_level(rng, topology):
    entries = [entry for entry in topology.get("topics", {}).values() if "tolerate" in entry]
    if entries:
        tolerate_more(rng, {"failures": rng.choice(entries)})


def more_never_helps(rng, topology, report):
    """Yield the faults that a further publisher, a wider topic, a budget, a colour or a tolerated failure removes."""
    more = deepcopy(topology)
    changes = [_publish_more, _widen_topic, _add_budget, add_random_colour, tolerate_more]
    changes += [_raise_level] * 2 * _has_levels(topology)
    while more == topology:
        change = rng.choice(changes)
        change(rng, more)
    old, new = RoutedNetwork(topology), RoutedNetwork(more)
    added = set().union(*(new.tolerated_by(name) - old.tolerated_by(name) for name in new.levels))
    if new.unprotected and added & set(new.colours.values()):
        return  # `unprotected` now applies to a colour.
    larger = checked(more)
    before, after = _all_results(topology, report), _all_results(more, larger)
    for topic, result in before.items():
        if (result == "fails" != after[topic]) or (result != "holds" == after[topic]):
            yield f"after {change.__name__}, {topic} {after[topic]} instead of {result}"
    # A further failure may give `takeover` something to check, which repairs MOM205.
    has_fault = any(finding.severity == "error" and finding.code != "MOM205" for finding in report.findings)
    if has_fault and not old.topics and not old.file_faults() and larger.verdict.status != "failed":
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
        for key in _UNORDERED:
            if key in section and not isinstance(section[key], str):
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
        keys = [key for key in (*ROLES, "tolerate") if key in entry]
        topology["topics"] = {"unrelated": {key: deepcopy(entry[key]) for key in keys}} | topology["topics"]
    return topology


def irrelevance(rng, topology, report):
    """Yield the results that change with other names, another order, ``green: []`` and an unrelated entry."""
    changed = deepcopy(topology)
    for change in (with_other_names, _reordered, _with_green, _with_unrelated_entry):
        changed = change(rng, changed)
    other = checked(changed)
    if report.verdict.status != other.verdict.status:
        yield f"irrelevant changes turn {report.verdict.status} into {other.verdict.status}"
    before, after = _all_results(topology, report), _all_results(changed, other)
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
    if "tolerate" in entry and changed["failures"].keys() >= {"tolerate", "takeover"}:
        return  # The new entry has the failures of the file, in which its brokers need failover targets.
    kept = rng.randrange(len(entry["publishers"]))
    changed["topics"]["moved"] = {"topic": entry.get("topic", name), "publishers": entry["publishers"][kept:]}
    entry["publishers"] = entry["publishers"][:kept]
    if not kept:
        del entry["publishers"]
    other = checked(changed)
    before, after = _all_results(topology, report), _all_results(changed, other)
    if report.verdict.status != other.verdict.status or not before.items() <= after.items():
        yield f"{report.verdict.status} and {before} become {other.verdict.status} and {after}"


def breaking_never_helps(rng, topology, report):
    """Yield the required routes that go when a link is removed or reversed."""
    broken = deepcopy(topology)
    link = rng.choice(broken["links"])
    is_named = f"'{link['id']}'" in str((broken["failures"], broken.get("groups")))
    if not is_named and rng.random() < 0.5:
        broken["links"].remove(link)
    else:
        link["to"], link["from"] = link.pop("between", None) or (link["from"], link["to"])
        link.update({key: 1 for key, value in link.items() if isinstance(value, dict)})
    other = checked(broken)
    before, after = ({entry.topic: entry.routes for entry in found.verdict.requirements} for found in (report, other))
    if before != after or report.summary.pairs != other.summary.pairs:
        yield f"breaking {link['id']} turns the routes {before} into {after}"


def _budgets_as_rules(topology, report):
    """Yield a rule for each `max_hops`, with the results that are at least as bad as that of the budget."""
    for name, entry in topology.get("topics", {}).items():
        if "max_hops" not in entry:
            continue
        severities = set()
        for finding in report.findings:
            is_about_hops = finding.code == "MOM602" or finding.data.get("measure") == "hops"
            if is_about_hops and finding.data["topic"] == name:
                severities.add(own_severity(finding))
        if severities:
            parameters = {"topics": {"names": [name]}, "at_most": entry["max_hops"]}
            yield "hops-within", parameters, {"fails"} if "error" in severities else {"fails", "doubted"}


def _level_of(topology, name):
    """Return the value of `tolerate` that applies to an entry."""
    return topology.get("topics", {}).get(name, {}).get("tolerate", topology["failures"].get("tolerate", "none"))


def _tolerance_as_rules(topology, report):
    """Yield a rule for the topics that a tolerated failure disconnects, if a rule can state their `tolerate`."""
    network = RoutedNetwork(topology)
    for finding in (finding for finding in report.findings if finding.code in ("MOM502", "MOM510")):
        names = list(finding.affected.topics) if finding.affected else []
        first = names[0] if names else ALL_PAIRS
        level = _level_of(topology, first)
        case, *others = level if isinstance(level, list) else [level]
        case = SHORT_FORMS[case] if isinstance(case, str) else case
        if others or not case or not case.keys() <= {"links", "brokers", "groups"}:
            continue
        # `survives` states its own failures, so it has no equivalent of another colour.
        failed = network.colours.get(finding.witness.colour)
        if not failed or failed in network.tolerated_by(first):
            yield "survives", case | ({"topics": {"names": names}} if names else {}), {"fails"}


def _missed_by_rules(topology, report):
    equivalents = [*_budgets_as_rules(topology, report), *_tolerance_as_rules(topology, report)]
    if not equivalents:
        return
    changed = deepcopy(topology)
    for entry in changed.get("topics", {}).values():
        entry.pop("max_hops", None)
    changed["rules"] = [new_rule(number, *rule[:2]) for number, rule in enumerate(equivalents)]
    results = results_of_policies(changed, checked(changed))
    for rule, (*_, expected) in zip(changed["rules"], equivalents, strict=True):
        if results[rule["code"]] not in expected:
            yield f"{rule['check']} with {rule['with']} {results[rule['code']]}, unlike its entry"


def _hidden_by_colour(rng, topology):
    if "recovery" in topology["failures"]:
        return  # Recovery tables apply only in their colours.
    plain = deepcopy(topology) | {"failures": {}}
    for entry in plain.get("topics", {}).values():
        entry.pop("tolerate", None)
    plain["specs"] = [spec for spec in plain.get("specs", ()) if "'colour'" not in str(spec)]
    before = _all_results(plain, checked(plain))
    if set(before.values()) == {"holds"}:
        return
    coloured = plain | {"failures": {"colours": {"amber": rng.sample(elements_of(plain), 1)}}}
    after = _all_results(coloured, checked(coloured))
    for name, result in before.items():
        if (result == "fails" != after[name]) or (result != "holds" == after[name]):
            yield f"beside a colour, {name} {after[name]} instead of {result}"


def one_scope(rng, topology, report):
    """Yield the faults that an equivalent rule misses, and those of normal operation that a colour hides."""
    yield from _missed_by_rules(topology, report)
    yield from _hidden_by_colour(rng, topology)


def idle_leaves(rng, topology, report):
    """Yield the faults that further edges without clients hide. They come first, so a sample would take them."""
    before = _all_results(topology, report)
    if set(before.values()) <= {"holds"} or "topics" not in topology or "recovery" in topology["failures"]:
        return
    hub = rng.choice(list(topology["brokers"]))
    edges = {f"aside{number}": {"transit": False} for number in range(3)}
    links = [{"between": [name, hub], "latency_ms": 1} for name in edges]
    more = topology | {"brokers": edges | topology["brokers"], "links": links + topology["links"]}
    after = _all_results(more, checked(more, is_reduced=True))
    for name, result in before.items():
        if result != "holds" == after[name]:
            yield f"beside idle leaves, {name} holds instead of {result}"


def exit_code(rng, topology, report):
    """Yield the exit code if a promise is refuted, and the code is not 1 with the default settings."""
    if "fails" not in _all_results(topology, report).values():
        return
    with configuration_of(topology) as config:
        file = config.with_name("topology.yaml")
        file.write_text(text_of(topology))
        code = command("check", "--no-cache", "--quiet", file).code
    if code != 1:
        yield f"a refuted promise gives the exit code {code}"


def _without_colours(failures, names):
    """Remove some colours, and the recovery routes that apply only in them."""
    failures["colours"] = {name: items for name, items in failures["colours"].items() if name not in names}
    failures["planned"]["added"] = [name for name in failures["planned"]["added"] if name not in names]
    for table, rows in list(failures["recovery"].items()):
        for row in rows:
            key = "except" if "except" in row else "colours"
            row[key] = [name for name in row[key] if name not in names]
        rows[:] = [row for row in rows if row.get("colours", set(failures["colours"]) - set(row.get("except", ())))]
        if not rows:
            del failures["recovery"][table]


def _only_entry(topology, name):
    """Return a file with one entry, its shared publishers, and its `tolerate` as that of the file."""
    single = {key: deepcopy(value) for key, value in topology.items() if key not in ("specs", "rules")}
    failures, entry = single["failures"], single["topics"][name]
    own_filter, publishers = entry.get("topic", name), []
    for other_name, other in single["topics"].items():
        if overlap(own_filter, other.get("topic", other_name)):
            publishers += other.get("publishers", ())
    failures["tolerate"] = _level_of(topology, name)
    entry.pop("tolerate", None)
    single["topics"] = {name: entry | {"publishers": list(dict.fromkeys(publishers))}}
    if "planned" in failures:
        network = RoutedNetwork(single)
        needed = {scenario.colour for scenario in network.scenarios() if network.binds(scenario, name)}
        _without_colours(failures, network.planned - needed)
    return single


def alone(rng, topology, report):
    """Yield an entry whose result differs from the one that it gets alone, with its `tolerate` as that of the file.

    The contract implies these exceptions:

    - Its messages may loop in the failure of another entry, and a warning about that puts it in doubt.
    - Such a failure may lack a colour (MOM402), which puts every entry in doubt.
    - MOM503 replaces the findings of a colour that cuts every route, and the other entries decide whether it does.
    """
    routed = sorted({route.topic for route in RoutedNetwork(topology).routes()})
    if not (_has_levels(topology) and routed):
        return
    name = rng.choice(routed)
    single = checked(_only_entry(topology, name))
    together, by_itself = results_of(report)[name], results_of(single)[name]
    codes, own_codes = ({finding.code for finding in found.findings} for found in (report, single))
    if together == by_itself or "MOM503" in codes | own_codes:
        return
    if together == "doubted" and "MOM402" in codes:
        return
    if (together, by_itself) == ("doubted", "holds") and _shows_loop(report):
        return
    yield f"{name} {together} beside the other entries, and {by_itself} alone"


def _shows_loop(report):
    """Return whether a finding shows a message that circles. It hides the warnings about its route for other topics."""
    walks = [finding.witness.walk for finding in report.findings if finding.witness]
    return any(len(set(walk)) < len(walk) for walk in walks)


LAWS = spelling, more_never_helps, irrelevance, size, no_silent_doubt, breaking_never_helps, one_scope, exit_code
LAWS += (idle_leaves,)


def broken_laws(seed, laws=(*LAWS, alone), *, has_levels=False):
    """Return the status of one random topology, and how it breaks some laws. `alone` needs `has_levels`."""
    topology = topology_with_policies(seed, has_levels=has_levels)
    report = checked(topology)
    broken = []
    for law in laws:
        rng = Random(f"{law.__name__} {seed}")
        broken += [f"{law.__name__}: {breach}" for breach in law(rng, topology, report)]
    return Outcome(str(report.verdict.status), broken)


if __name__ == "__main__":
    sys.exit(run_series(broken_laws, __doc__.splitlines()[0], offers_levels=True))

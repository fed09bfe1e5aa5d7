"""The laws about what a promise covers. See `bridged_laws` for the form of a law."""

import copy
import random

from momlint.cli.checking.check import exit_code
from momlint.model.bridged.network import net_of
from momlint.model.topology.load import load_source
from momlint.prove.bridged.requirements.listing import list_requirements
from momlint.source import read_source
from tests.reference.bridged import SHORT_FORMS, WARNINGS, Reference, as_list
from tests.reference.bridged_comparison import RULE_CODES, check, entry_states, is_undecided, kinds_of, text_of
from tests.reference.bridged_flow import TooLarge, ends_of
from tests.reference.bridged_generator import is_reduced
from tests.reference.bridged_levels import has_levels, subscribed_keys
from tests.reference.bridged_networks import spelt
from tests.reference.bridged_topics import Renaming, link_filters
from tests.support.verdicts import own_severity


def required_routes(document):
    """Return the publisher, the subscriber and the label of each route whose loss momlint would report."""
    (loaded,) = load_source(read_source(text_of(document).encode(), "topology.yaml"))
    net = net_of(loaded.topology)
    listed, routes = list_requirements(net), set()
    for requirement in (*listed.required, *listed.expected):
        for publisher in requirement.publishers:
            ends = {(net.names[publisher], net.names[end.broker]) for end in requirement.subscribers}
            routes |= {(*pair, requirement.label) for pair in ends if pair[0] != pair[1]}
    return None if listed.is_partial else routes


def _renamings(document, link):
    filters = link_filters(link, document["routing"].get("syntax", "mqtt")) or ()
    return {item.renaming for item in filters} - {None, Renaming()}


def _breaks(document, link):
    """Yield each way to break a link, with the links that replace it."""
    denial = {"filter": spelt(document, "#", link.get("syntax")), "deny": True}
    yield "narrowing", [link | {"topics": [denial, *link.get("topics", ())]}]
    # Without the link, only an added prefix still says for whom a message is meant.
    renamings = {renaming for other in document["links"] for renaming in _renamings(document, other)}
    if any(renaming.strip or renaming.to for renaming in renamings):
        return
    if "from" in link:
        yield "reversing", [link | {"from": link["to"], "to": link["from"]}]
    if not document.get("failures") and "groups" not in document:
        yield "removing", []


def breaking_never_helps(document, seed, report):
    """Removing or reversing a link, or narrowing its filter, removes no required route.

    A route with a renaming may go if its messages needed that link to get their names, if they passed a broker
    twice, or if they still reach the subscriber's broker.
    """
    reference, rng = Reference(document), random.Random(seed)
    prefixes = {broker.get("prefix") for broker in document["brokers"].values()}
    plain_links = [link for link in document["links"] if not _renamings(document, link)]
    if not (reference.declares_publishers and plain_links) or len(prefixes) > 1:
        return None
    link = rng.choice(plain_links)
    name, replacement = rng.choice([*_breaks(document, link)])
    position = document["links"].index(link)
    broken = document | {"links": [*document["links"][:position], *replacement, *document["links"][position + 1 :]]}
    before, after = required_routes(document), required_routes(broken)
    if before is None or after is None:
        return None
    try:
        removed = [route for route in before - after if not _may_go(reference, Reference(broken), link, *route[:2])]
    except TooLarge:
        return None
    return [f"{name} a link removes a route"] if removed else []


def _may_go(before, after, link, source, destination):
    if not before.renamings:
        return False
    # Demand travels against the messages, so each link can be needed for a renaming.
    if any("demand_hops" in other for other in before.document["links"]):
        return True
    for arrival in _arrivals(before, source):
        links = [before.document["links"][step.number] for step in arrival.path]
        if arrival.path[-1].renaming != Renaming() and link in links:
            return True
        senders = [step.sender for step in arrival.path]
        if arrival.header.broker == destination and len(set(senders)) < len(senders):
            return True
    return any(arrival.header.broker == destination for arrival in _arrivals(after, source))


def _arrivals(reference, source):
    """Yield each copy that a link makes of the messages from one broker."""
    for publisher in (client for client in reference.publishers if client.home == source):
        for topic in reference.messages[publisher]:
            for run in reference.normal.runs(publisher, topic):
                yield from (arrival for arrival in run.copies if arrival.path)


def _case_of_rule(entry):
    """Return the parameters of ``survives`` that state the ``tolerate`` of an entry, if there are any."""
    case, *others = as_list(entry.get("tolerate", "none"))
    case = SHORT_FORMS[case] if isinstance(case, str) else case
    return {} if others or case.keys() - {"links", "brokers", "groups"} else case


def _with_equivalents(document, rng):
    """Make one promise as keys of an entry, as custom rules and as a specification. Also declare a colour."""
    other = copy.deepcopy(document)
    entries = other.get("topics", {})
    keys = [key for key, entry in entries.items() if "publishers" in entry]
    if not keys:
        return None, None
    key = rng.choice([key for key in keys if _case_of_rule(entries[key])] or keys)
    entry, selector = entries[key], {"topics": {"tags": ["chosen"]}}
    for name in ("never", "never_others", "max_hops", "max_latency_ms"):
        entry.pop(name, None)
    entry["tags"], other["rules"], other["specs"] = ["chosen"], {}, []
    if "subscribers" in entry:
        entry["max_hops"] = rng.randint(1, 2)
        other["rules"]["hops-within"] = selector | {"at_most": entry["max_hops"]}
    clients = [*entry["publishers"], *entry.get("subscribers", ())]
    if others := [name for name in other["brokers"] if name not in clients]:
        entry["never"] = [rng.choice(others)]
        allowed = [name for name in other["brokers"] if name not in entry["never"]]
        other["rules"]["stays-within"] = selector | {"brokers": {"names": allowed}}
        premise = f'src = {entry["publishers"][0]} & topic = "{entry.get("topic", key)}"'
        other["specs"].append({"ctl": f"{premise} -> AG loc != {entry['never'][0]}"})
    if case := _case_of_rule(entry):
        other["rules"]["survives"] = selector | case
    failing = rng.choice([*ends_of(rng.choice(other["links"])), rng.choice(other["links"])["id"]])
    other.setdefault("failures", {}).setdefault("colours", {})["further"] = [failing]
    return {section: value for section, value in other.items() if value}, key


def one_scope(document, seed, report):
    """A custom rule finds the faults of the equivalent entry, and a specification those of normal operation."""
    other, key = _with_equivalents(document, random.Random(seed))
    if other is None:
        return None
    after = check(other, reduced=is_reduced(seed))
    if is_undecided(after):
        return None
    found = {(finding.code, own_severity(finding).value) for finding in after.findings}
    lines = []
    for finding in after.findings:
        if finding.affected is None or key not in finding.affected.topics:
            continue
        if finding.code == "MOM602" and (RULE_CODES["hops-within"], "error") not in found:
            lines.append("hops-within misses a fault of max_hops")
        is_interrupted = finding.code in ("MOM502", "MOM510") and not (finding.witness and finding.witness.colour)
        if is_interrupted and "survives" in other["rules"] and (RULE_CODES["survives"], "error") not in found:
            lines.append("survives misses a fault of tolerate")
        if finding.code == "MOM819":
            if found.isdisjoint(
                (RULE_CODES["stays-within"], level) for level in ("error", own_severity(finding).value)
            ):
                lines.append("stays-within misses a fault of never")
            is_normal = finding.data.keys().isdisjoint(("colour", "failed", "standby"))
            if is_normal and _is_specified(other, key, finding) and ("MOM701", "error") not in found:
                lines.append("a specification misses a fault in normal operation")
    return [*dict.fromkeys(lines)]


def _is_specified(document, key, leak):
    return leak.data["source"] == document["topics"][key]["publishers"][0]


def _with_one_level(document, key):
    """Return a copy in which the ``tolerate`` of an entry is that of the file, and no other entry has one."""
    single = {section: copy.deepcopy(value) for section, value in document.items() if section not in ("rules", "specs")}
    failures = single.setdefault("failures", {})
    failures["tolerate"] = single["topics"][key].get("tolerate", failures.get("tolerate", "none"))
    for entry in single["topics"].values():
        entry.pop("tolerate", None)
    return single


def _needs_other_clients(reference):
    """Return whether the other clients decide which routes an entry has, or where its messages go."""
    has_demand = any("demand_hops" in link for link in reference.document["links"])
    return has_demand or any(map(reference.forbidden_by, reference.entries))


def _only_entry(document, key):
    """Return a copy with one level, in which only one entry has subscribers. The others keep their publishers."""
    single = _with_one_level(document, key)
    if _needs_other_clients(Reference(document)):
        return single
    single.pop("subscriptions", None)
    for other, entry in [*single["topics"].items()]:
        if other == key or "arrives_as" in entry:
            continue  # Without `arrives_as`, an entry would share its publishers with more subscribers.
        if "publishers" not in entry:
            del single["topics"][other]
        else:
            single["topics"][other] = {name: entry[name] for name in ("topic", "publishers") if name in entry}
    return single


def alone(document, seed, report):
    """An entry's delivery gets the result that it gets alone, with its ``tolerate`` as that of the file.

    The law compares whether the entry fails. The contract implies these exceptions:

    - Loops and duplicates are faults of the file. They cover the failures of all entries, so doubts may differ.
    - ``never`` covers those failures too, so an entry that forbids may fail beside the others only.
    - So may any entry if a link stays at its standby after the failure of another one.
    - The other subscribers must stay if they create demand, or if ``never`` yields to them.
    - A route that two entries list may count for only one of them, which must then fail.
    """
    if not has_levels(document) or is_undecided(report):
        return None
    reference, key = Reference(document), random.Random(seed).choice(subscribed_keys(document))
    single = _only_entry(document, key)
    after = check(single, reduced=is_reduced(seed))
    # MOM503 replaces the findings of a colour that cuts every route, and other entries decide whether it does.
    if is_undecided(after) or any(finding.code == "MOM503" for finding in (*report.findings, *after.findings)):
        return None
    states = entry_states(document, report)
    fails_together, fails_alone = "fails" in states[key], "fails" in entry_states(single, after)[key]
    if fails_alone and not fails_together:
        subscribers = {*reference.entries[key]["subscribers"]}
        sharing = [other for other, entry in reference.entries.items() if subscribers & {*entry.get("subscribers", ())}]
        return [] if any("fails" in states[other] for other in sharing) else ["an entry fails only alone"]
    may_stay = any(link.get("returns") is False for link in document["links"])
    if fails_together and not (fails_alone or may_stay or reference.forbidden_by(key)):
        return ["an entry fails only beside the others"]
    return []


def exit_status(document, seed, report):
    """With the default settings, a refuted requirement gives exit code 1, and no unproved one gives 0."""
    states = {requirement.state.value for requirement in report.verdict.requirements}
    code = exit_code(report, "error")
    if "fails" in states or any(kinds_of(finding) - WARNINGS for finding in report.findings):
        return [] if code == 1 else [f"a refuted requirement gives exit code {code}"]
    if states - {"holds"}:
        return [] if code else ["an unproved requirement gives exit code 0"]
    return None

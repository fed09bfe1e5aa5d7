"""Tests the laws of the language on a series of random bridged files.

    python -m tests.reference.bridged_laws FIRST COUNT [--law NAME] [--each COUNT] [--reference] [--levels] [--shrink]

A law compares answers of momlint with each other, so it also catches a mistake that the reference shares. Each law is
a function of a file, its seed and its report. It returns a line for each violation, or None if it says nothing about
that file.
"""

import copy
import random
import re
import sys
from collections import defaultdict

from tests.reference.bridged import Reference, as_list
from tests.reference.bridged_agreement import agreement
from tests.reference.bridged_comparison import (
    LOOP_RULES,
    advice_of,
    check,
    disagreements,
    entry_states,
    is_undecided,
    reported_kinds,
)
from tests.reference.bridged_flow import ends_of
from tests.reference.bridged_generator import is_reduced
from tests.reference.bridged_levels import has_levels
from tests.reference.bridged_networks import CLIENT_FILTERS, spelt
from tests.reference.bridged_scope_laws import alone, breaking_never_helps, exit_status, one_scope
from tests.reference.bridged_series import parser_of, run

#: The kinds of fault that no further requirement may remove. A loss may turn into another kind of loss.
LASTING = {
    "loss": {"loss", "partial-loss", "cut", "core-cut"},
    "loop": {"loop"},
    "duplicate": {"duplicate", "loop"},
    "leak": {"leak"},
    "escape": {"escape"},
    "detour": {"detour"},
    "interruption": {"interruption"},
    "specification": {"specification"},
}
#: More leaves than any search takes one by one.
IDLE_LEAVES = 5
#: Other names. The brokers change their alphabetical order.
NAMES = {"hub1": "zinc", "hub2": "tin", "hub3": "iron", "edge1": "lead", "edge2": "gold", "edge3": "brass"}
LEVELS = {"a": "w", "b": "d", "p": "c", "q": "m", "x": "k", "y": "e"}


def _verdict_change(before, after):
    """Describe how the verdicts of two files with one meaning differ. Advice on unused parts may differ."""
    if is_undecided(before) or is_undecided(after):
        return []
    # Only `publications` says that a file lists all its topics.
    is_sound = [not reported_kinds(report) - {"undeclared-loop"} for report in (before, after)]
    is_proved = [report.verdict.status == "proved" for report in (before, after)]
    if is_sound[0] != is_sound[1] or (is_proved[0] != is_proved[1] and advice_of(before) == advice_of(after)):
        return [f"{before.verdict.status.value} becomes {after.verdict.status.value}"]
    return []


def _without_renaming(document):
    """Remove what renames topics. An entry requires a name to stay, and a subscription does not."""
    document = copy.deepcopy(document)
    owners = [*document["brokers"].values(), *document.get("topics", {}).values()]
    owners += [item for link in document["links"] for item in link.get("topics", ())]
    for owner in owners:
        for key in ("prefix", "arrives_as", "add", "strip", "to", "to_syntax"):
            owner.pop(key, None)
    return document


def _as_lists(document, rng):
    """Move some publishers and subscribers from the entries to the lists."""
    reference, moved = Reference(document), copy.deepcopy(document)
    # Only an entry is an exception to another entry's `never`.
    forbidding = [reference.filter_of(key) for key in reference.entries if reference.forbidden_by(key)]
    secrets = [topic for topic in reference.topics if any(pattern.matches(topic) for pattern in forbidding)]
    for key, entry in reference.entries.items():
        if entry.keys() - {"topic", "publishers", "subscribers"} or any(map(reference.filter_of(key).matches, secrets)):
            continue
        roles = rng.choice(
            [["publishers"], ["subscribers"], ["publishers", "subscribers"], ["publishers", "subscribers"]]
        )
        for role, section in (("publishers", "publications"), ("subscribers", "subscriptions")):
            if role not in roles:
                continue
            for broker in moved["topics"][key].pop(role, ()):
                item = {"at": broker, "filter": entry.get("topic", key)}
                if item not in moved.setdefault(section, []):
                    moved[section].append(item)
        if not moved["topics"][key].keys() - {"topic"}:
            del moved["topics"][key]
    return moved


def _as_entries(document):
    """Write each item of the lists as an entry, unless a key or a `never` tells the two apart."""
    moved, reference = copy.deepcopy(document), Reference(document)
    if not reference.declares_publishers or any(map(reference.forbidden_by, reference.entries)):
        return moved
    for role, section in (("publishers", "publications"), ("subscribers", "subscriptions")):
        for item in document.get(section, ()):
            if item.keys() == {"at", "filter"}:
                moved[section].remove(item)
                topics = moved.setdefault("topics", {})
                topics[f"listed{len(topics)}"] = {"topic": item["filter"], role: [item["at"]]}
        if not moved.get(section):
            moved.pop(section, None)
    return moved


def _leaks_alike(document, seed, report):
    """Declare the publishers of the entries with ``arrives_as`` as publications too. That binds them to no more."""
    listed = copy.deepcopy(document)
    for key, entry in document["topics"].items():
        for broker in entry["publishers"] if "arrives_as" in entry else ():
            item = {"at": broker, "filter": entry.get("topic", key)}
            if item not in listed.setdefault("publications", []):
                listed["publications"].append(item)
    after = check(listed, reduced=is_reduced(seed))
    is_new = "leak" in reported_kinds(after) - reported_kinds(report)
    return ["`arrives_as` hides a leak"] if is_new and not is_undecided(report) else []


def spelling(document, seed, report):
    """One promise gets one verdict, as entries, as lists, or as a mixture."""
    reference = Reference(document)
    if any("arrives_as" in entry for entry in reference.entries.values()) and reference.prohibitions:
        return _leaks_alike(document, seed, report)
    # Entries with only one kind of client mean the same as the lists, also if links rename topics.
    plain = document if reference.renamings and not reference.entries else _without_renaming(document)
    # Only an entry counts as a client that `stays-within` selects.
    if "topics" not in plain.get("rules", {}).get("stays-within", {"topics": {}}):
        plain = plain | {"rules": {name: rule for name, rule in plain["rules"].items() if name != "stays-within"}}
    spellings = {"lists": _as_lists(plain, random.Random(seed)), "entries": _as_entries(plain)}
    spellings = {name: other for name, other in spellings.items() if other != plain}
    if not spellings:
        return None
    before = report if plain == document else check(plain, reduced=is_reduced(seed))
    name = random.Random(seed).choice([*spellings])
    after = check(spellings[name], reduced=is_reduced(seed))
    return [f"as {name}, {change}" for change in _verdict_change(before, after)]


def _with_more(document, rng):
    """Return a copy that asks for more, and the name of the addition."""
    more = copy.deepcopy(document)
    entries = [entry for entry in more.get("topics", {}).values() if "publishers" in entry and "subscribers" in entry]
    broker = rng.choice([*more["brokers"]])
    additions = ["publication", "colour", "tolerate"] + ["wider publication"] * ("publications" in more)
    addition = rng.choice(additions + ["budget"] * any("max_hops" not in entry for entry in entries))
    if addition == "publication":
        more.setdefault("publications", []).append({"at": broker, "filter": spelt(more, rng.choice(CLIENT_FILTERS))})
    elif addition == "wider publication":
        item = rng.choice(more["publications"])
        item["filter"] = spelt(more, "#", item.get("syntax"))
    elif addition == "budget":
        rng.choice([entry for entry in entries if "max_hops" not in entry])["max_hops"] = rng.randint(1, 5)
    else:
        failures = more.setdefault("failures", {})
        # A further `tolerate` can bring a colour under `unprotected`.
        if addition == "colour" or failures.keys() >= {"colours", "unprotected"}:
            addition = "colour"
            failures.setdefault("colours", {})["further"] = [rng.choice([broker, rng.choice(more["links"])["id"]])]
        else:
            owner = failures
            if has_levels(more):
                owner = rng.choice([failures, *(entry for entry in more["topics"].values() if "tolerate" in entry)])
            owner["tolerate"] = [*as_list(owner.get("tolerate", [])), rng.choice([{"links": 1}, {"brokers": 1}])]
    return more, addition


def more_never_helps(document, seed, report):
    """A further or wider publication, a budget, a colour or a tolerated failure removes no fault."""
    kinds = reported_kinds(report)
    if not (kinds and Reference(document).declares_publishers):
        return None
    more, addition = _with_more(document, random.Random(seed))
    # A subscription that gets nothing asks for a publication, so one may help it.
    if "publication" in addition and any(Reference(document).normal.unserved_subscriptions()):
        return None
    after = check(more, reduced=is_reduced(seed))
    if is_undecided(after):
        return []
    removed = [kind for kind, alike in LASTING.items() if not alike & reported_kinds(after)]
    # A formula whose premise no declared message meets is about all topics. A publication may end that.
    if "publication" in addition and not all(map(Reference(document).normal.topics_of, Reference(more).specifications)):
        removed = [kind for kind in removed if kind != "specification"]
    return [f"a {addition} removes a {kind}" for kind in removed if kinds & (LASTING[kind] - {"loop"} | {kind})]


def _has_loop(report):
    return any(finding.code in LOOP_RULES for finding in report.findings)


def another_topic(document, seed, report):
    """Declaring another topic hides no loop. A further link closes a cycle, which the file may not have."""
    rng = random.Random(seed)
    tail, head = ends_of(rng.choice(document["links"]))
    back = {"id": "back", "from": head, "to": tail, "forgets": True, "topics": [{"filter": spelt(document, "a/#")}]}
    bare = {key: document[key] for key in ("momlint", "brokers", "routing")} | {"links": [*document["links"], back]}
    if not _has_loop(check(bare, reduced=is_reduced(seed))):
        return None
    publisher, subscriber = rng.sample([*bare["brokers"]], 2)
    entry = {"publishers": [publisher], "subscribers": [subscriber]}
    after = check(bare | {"topics": {"unrelated": entry}}, reduced=is_reduced(seed))
    return [] if _has_loop(after) or is_undecided(after) else ["a topic hides a loop"]


def idle_leaves(document, seed, report):
    """Further leaves without clients hide no fault. They come first, so a sample of the leaves would take them."""
    kinds = reported_kinds(report)
    if not (kinds and Reference(document).declares_publishers) or is_undecided(report):
        return None
    more = copy.deepcopy(document)
    hub = random.Random(seed).choice([*more["brokers"]])
    names = [f"aside{number}" for number in range(IDLE_LEAVES)]
    more["brokers"] = {name: {"transit": False} for name in names} | more["brokers"]
    more["links"] = [{"id": f"from-{name}", "from": name, "to": hub} for name in names] + more["links"]
    after = check(more, reduced=is_reduced(seed))
    if is_undecided(after):
        return []
    return [f"idle leaves hide a {kind}" for kind in sorted(kinds - reported_kinds(after))]


def allowing_copies(document, seed, report):
    """``duplicates: allow`` on every entry removes no fault but duplicates, and adds none."""
    allowing = copy.deepcopy(document)
    for entry in allowing.get("topics", {}).values():
        if entry.get("subscribers"):
            entry["duplicates"] = "allow"
    if allowing == document or not reported_kinds(report) & {"duplicate", "loop"}:
        return None
    after = check(allowing, reduced=is_reduced(seed))
    if is_undecided(report) or is_undecided(after):
        return []
    before, left = reported_kinds(report), reported_kinds(after)
    lines = [f"the key removes a {kind}" for kind in sorted(before - left - {"duplicate"})]
    lines += [f"the key adds a {kind}" for kind in sorted(left - before)]
    if "duplicate" in left and not document.get("subscriptions"):
        lines.append("a duplicate remains")
    return lines


def _renamed(value):
    if isinstance(value, dict):
        return {_renamed(key): _renamed(item) for key, item in value.items()}
    if isinstance(value, list):
        return [*map(_renamed, value)]
    if isinstance(value, str):
        return re.sub(r"\w+", lambda word: (NAMES | LEVELS).get(word[0], word[0]), value)
    return value


def _shuffled(items, rng):
    if isinstance(items, dict):
        return dict(_shuffled([*items.items()], rng))
    return rng.sample(items, len(items))


def irrelevance(document, seed, report):
    """Other names, another order, an unrelated entry and a colour without failures change no verdict."""
    rng, other, reference = random.Random(seed), _renamed(document), Reference(document)
    sections = ["brokers", "topics", "publications", "subscriptions", "groups"]
    # `once` gives the order of the links a meaning.
    if not any(guard.get("once") for guard in reference.normal.network.guards.values()):
        sections.append("links")
    for section in sections:
        if section in other:
            other[section] = _shuffled(other[section], rng)
    if rng.random() < 0.5:
        other.setdefault("failures", {}).setdefault("colours", {})["green"] = []
    filters = [client.filter for client in reference.publishers + reference.subscribers]
    if reference.declares_publishers and not any(pattern.matches("unrelated") for pattern in filters):
        other["brokers"] |= {"sender": {"tags": ["home"]}, "receiver": {"tags": ["home"]}}
        for name in ("wire", "radio"):
            other["links"].append({"id": name, "from": "sender", "to": "receiver", "deduplicated": True})
        for name in ("sender", "receiver"):
            other["brokers"][name]["guard"] = {"once": False}
        entry = {"publishers": ["sender"], "subscribers": ["receiver"]} | rng.choice([{}, {"max_hops": 1}])
        other.setdefault("topics", {})["unrelated"] = entry
    return _verdict_change(report, check(other, reduced=is_reduced(seed)))


def size(document, seed, report):
    """The findings are the same with the reductions on and off. The two searches reach their limits at other times."""
    reports = [report, check(document, reduced=not is_reduced(seed))]
    if any(map(is_undecided, reports)):
        return None
    plain, reduced = reports[::-1] if is_reduced(seed) else reports
    before, after = (
        {f"{finding.code} {finding.severity.value}" for finding in answer.findings} for answer in (plain, reduced)
    )
    # A search shows one example of the cycles that share a broker, and of the topics that a route loses.
    hidden = set()
    if "MOM801 error" in before & after or any("counter" in link for link in document["links"]):
        hidden.add("MOM802 note")
    if "MOM803 error" in before & after:
        hidden.add("MOM803 warning")
    before, after = before - hidden, after - hidden
    lines = [f"the reductions remove {name}" for name in sorted(before - after)]
    lines += [f"the reductions add {name}" for name in sorted(after - before)]
    states = zip(entry_states(document, plain).values(), entry_states(document, reduced).values(), strict=True)
    if not lines and any(old != new and "undecided" not in old | new for old, new in states):
        lines.append("the reductions change the state of an entry")
    if not lines and plain.verdict.status != reduced.verdict.status:
        lines.append("the reductions change the verdict")
    return lines


def no_silent_doubt(document, seed, report):
    """Every verdict that is no proof has a finding that says why."""
    has_reason = any(finding.severity != "note" or finding.code == "MOM816" for finding in report.findings)
    if has_reason or report.verdict.status in ("proved", "nothing-to-prove"):
        return []
    return [f"{report.verdict.status.value} without a finding"]


#: The laws that seldom need a further check, and those that check a further file or run a further command.
QUICK_LAWS = no_silent_doubt, exit_status, breaking_never_helps, allowing_copies
COSTLY_LAWS = spelling, more_never_helps, irrelevance, size, agreement, one_scope, another_topic, idle_leaves
LAWS = {law.__name__: law for law in (*QUICK_LAWS, *COSTLY_LAWS, alone)}


def main():
    parser = parser_of(__doc__)
    parser.add_argument("--law", action="append", choices=LAWS, help="test only this law")
    parser.add_argument("--each", type=int, help="stop testing a law once it has applied to this many files")
    parser.add_argument("--reference", action="store_true", help="also compare each file with the reference")
    arguments, tested = parser.parse_args(), defaultdict(set)

    def violations(document, seed, report):
        lines = disagreements(document, report) if arguments.reference else []
        for name in arguments.law or LAWS:
            if len(tested[name] - {seed}) == arguments.each:
                continue
            found = LAWS[name](document, seed, report)
            if found is not None:
                tested[name].add(seed)
            lines += [f"{name}: {line}" for line in found or ()]
        return lines

    code = run(arguments, violations)
    for name in arguments.law or LAWS:
        print(f"{name} applied to {len(tested[name])} files")
    return code


if __name__ == "__main__":
    sys.exit(main())

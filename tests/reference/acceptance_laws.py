"""Tests two laws about accepted findings on random files. The references say which faults a file has.

- ``alone``: accepting one finding, in any way, hides no other fault.
- ``wider``: if an edit widens a fault, neither a baseline nor the comments of a base hide that.
  If an edit only removes a client, they still hide everything. So does a baseline if the links are reordered.

python -m tests.reference.acceptance_laws {alone,wider} {bridged,routed} FIRST COUNT
"""

import argparse
import copy
import json
import sys
from collections import Counter
from contextlib import chdir, contextmanager
from itertools import product
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from unittest.mock import patch

import momlint
from momlint.findings.baseline import of_findings, written
from tests.deployments.changes.effects.histories import commit
from tests.reference import bridged_comparison, routed_generator, routed_series
from tests.reference.bridged import ROLES, Reference
from tests.reference.bridged_flow import TooLarge
from tests.reference.bridged_generator import CLIENT_EDITS, FAILURE_EDITS, add_route, switched_on
from tests.reference.bridged_networks import (
    LINK_FILTERS,
    NETWORK_EDITS,
    add_further_link,
    any_broker,
    remove_link,
    skeleton,
    spelt,
)
from tests.reference.bridged_topics import SEPARATORS
from tests.reference.routed import RoutedNetwork
from tests.support.repositories import run

FILE, BASELINE, SETTINGS = Path("topology.yaml"), Path("known.json"), Path("momlint.toml")
WAYS = "comment", "ignore", "settings", "baseline", "base"
#: The kinds of fault in both references, by family. A fault stays the same if an edit changes only its kind.
FAMILIES = {
    **dict.fromkeys(["loss", "partial-loss", "cut", "core-cut", "lost"], "loss"),
    **dict.fromkeys(["budget", "late", "long"], "budget"),
    **dict.fromkeys(["loop", "duplicate"], "repeat"),
    "leak": "leak",
}
#: The rules that report each family.
CODES = {
    "loss": ("MOM30", "MOM40", "MOM502", "MOM503", "MOM506", "MOM510", "MOM803"),
    "budget": ("MOM601", "MOM602", "MOM308"),
    "repeat": ("MOM801", "MOM804", "MOM807"),
    "leak": ("MOM819",),
}
#: These rules report no fault of a required route. MOM306 grows if a route is no longer required, and MOM402 lists the
#: failures without a scenario in the order of the links.
OTHER_FAULTS = {"MOM306", "MOM402"}
#: The tries to find a fitting edit, and the most edits of one kind in a bridged file.
TRIES, MAX_EDITS = 15, 3


# Edits


def _entries(document, role):
    return [entry for entry in document.get("topics", {}).values() if entry.get(role)]


def _add_client(document, rng):
    role = rng.choice([*ROLES, "never"])
    for entry in rng.sample(_entries(document, role), min(1, len(_entries(document, role)))):
        taken = [name for key in (*ROLES, "never", "never_others") for name in entry.get(key, ())]
        entry[role] = [*entry[role], *{any_broker(document, rng)} - {*taken}]


def _remove_client(document, rng):
    role = rng.choice(ROLES)
    # Without one subscriber, `never_others` forbids more.
    entries = [entry for entry in _entries(document, role) if len(entry[role]) > 1 and "never_others" not in entry]
    for entry in rng.sample(entries, min(1, len(entries))):
        entry[role] = entry[role][1:]


def _reorder_links(document, rng):
    rng.shuffle(document["links"])


def _change_filters(document, rng):
    """Let a link forward or block other topics."""
    link = rng.choice(document["links"])
    item = {"filter": spelt(document, rng.choice(LINK_FILTERS), link.get("syntax"))}
    others = link.get("topics", [{"filter": spelt(document, "#", link.get("syntax"))}])
    link["topics"] = rng.choice([[item], [*others, item], [item | {"deny": True}, *others]])


def _add_secret(document, rng):
    publisher, forbidden = rng.sample([*document["brokers"]], 2)
    topics = document.setdefault("topics", {})
    topics[f"secret{len(topics)}"] = {"topic": spelt(document, "a/#"), "publishers": [publisher], "never": [forbidden]}


def _copy_entry(document, rng):
    for entry in rng.sample(_entries(document, "subscribers"), min(1, len(_entries(document, "subscribers")))):
        document["topics"][f"copy{len(document['topics'])}"] = copy.deepcopy(entry)


class Bridged:
    """The files, the edits and the faults of bridged topologies."""

    text_of = staticmethod(bridged_comparison.text_of)
    edits = (*[_change_filters] * 4, *[_add_client] * 3, add_route, _add_secret, add_further_link, remove_link)

    @staticmethod
    def document(seed):
        """Return a small file with clients. The reference follows it again for each edit."""
        rng = Random(f"file {seed}")
        document = skeleton(rng)
        if rng.random() < 0.3:
            document["routing"]["syntax"] = rng.choice([*SEPARATORS])
        for edit in switched_on(NETWORK_EDITS, rng)[:MAX_EDITS]:
            edit(document, rng)
        edits = [add_route, *switched_on(CLIENT_EDITS, rng)[:MAX_EDITS], *switched_on(FAILURE_EDITS, rng)[:1]]
        for edit in edits:
            edit(document, rng)
        return document

    @staticmethod
    def faults(*documents):
        """Return the family, entry, publisher, topic and subscriber of each file's faults, for the same topics."""
        references = [*map(Reference, documents)]
        topics = [*dict.fromkeys(topic for reference in references for topic in reference.topics)]
        for reference in references:
            reference.topics = topics
        return [
            {
                (FAMILIES[fault.kind], fault.entry, fault.publisher, fault.topic, fault.broker)
                for fault in reference.faults()
                if fault.kind in FAMILIES
            }
            for reference in references
        ]


def _routed_edit(document, rng):
    edited = routed_generator.edited(rng, document)
    document.clear()
    document.update(edited)


class Routed:
    """The same for routed topologies."""

    text_of = staticmethod(routed_series.text_of)
    edits = (_routed_edit, _routed_edit, _add_client, _add_client, _copy_entry)

    @staticmethod
    def document(seed):
        document = routed_generator.random_topology(Random(seed))
        document.get("failures", {}).pop("planned", None)  # MOM411 would replace the findings of edited tables.
        return document

    @staticmethod
    def faults(*documents):
        found = []
        for network in map(RoutedNetwork, documents):
            found.append(set())
            for scenario, route in product(network.scenarios(), network.routes()):
                for kind in network.route_faults(scenario, route) & FAMILIES.keys():
                    found[-1].add((FAMILIES[kind], route.topic, route.publisher, route.topic, route.subscriber))
        return found


def _further(new, old):
    """Return the faults that only `new` has.

    A message that was lost before cannot be late too. Nor is its loss new if a listed subscription had it there.
    """
    new = {fault for fault in new if (fault[0], None, *fault[2:]) not in old}
    lost = {fault[1:] for fault in old if fault[0] == "loss"}
    return {fault for fault in new - old if fault[0] != "budget" or fault[1:] not in lost}


def _edited(kind, document, rng, edits, is_wanted):
    """Return a file after one of some edits, with both versions' faults, or None if no edit `is_wanted`."""
    for _ in range(TRIES):
        edited = copy.deepcopy(document)
        rng.choice(edits)(edited, rng)
        try:
            if edited != document and is_wanted(*(faults := kind.faults(document, edited))):
                return edited, *faults
        except (TooLarge, KeyError):  # A scenario may name the link that an edit has removed.
            continue
    return None


def faulty_file(kind, seed, rng):
    """Return a file with faults, after up to two edits that add further ones."""
    document = kind.document(seed)
    for _ in range(rng.choice([1, 2])):
        if found := _edited(kind, document, rng, kind.edits, lambda old, new: _further(new, old)):
            document = found[0]
    return document


# Checks


@contextmanager
def _in_empty_folder():
    """Skip the slow searches for corrections, root causes and MOM501, which decide no verdict."""
    with (
        TemporaryDirectory() as folder,
        chdir(folder),
        patch("momlint.checking.advice.corrections._MAX_TRIALS", 0),
        routed_series.without_root_causes(),
    ):
        SETTINGS.write_text('ignore = ["MOM501"]\n')
        yield


def _reported(text, **options):
    """Return the errors and warnings of a file, with those that the report merges."""
    FILE.write_text(text)
    report = momlint.check([FILE], engine="graph", **options)
    assert not report.failures, report.failures
    findings = [repeat for finding in report.findings for repeat in (finding, *finding.repeats)]
    return [finding for finding in findings if finding.severity != "note" and finding.code != "MOM109"]


def _is_valid(findings):
    return not any(finding.code.startswith(("MOM1", "MOM9")) for finding in findings)


def _commented(text, findings):
    """Return a file with a comment for each finding. It stays on its line."""
    lines = text.splitlines()
    for line in {finding.span.start.line for finding in findings}:
        codes = sorted({finding.code for finding in findings if finding.span.start.line == line})
        lines[line - 1] += f"  # momlint: ignore[{', '.join(codes)}]"
    return "\n".join(lines) + "\n"


def _with_same_comments(commented, old_text, new_text):
    """Give the lines of an edited file the comments that they had. An edited line keeps that of its first key."""
    comments = {}
    for before, after in zip(old_text.splitlines(), commented.splitlines(), strict=True):
        if before != after:
            comments[before] = comments[_name_of(before)] = after.removeprefix(before)
    return "".join(
        f"{line}{comments.get(line) or comments.get(_name_of(line), '')}\n" for line in new_text.splitlines()
    )


def _name_of(line):
    return line.partition("," if line.lstrip().startswith("-") else ":")[0]


def _all_commented(text):
    """Comment every finding of a file, also those that another one superseded. Return None if some remain."""
    findings = []
    for _ in range(4):
        if not (remaining := _reported(_commented(text, findings))):
            return _commented(text, findings)
        findings += remaining
    return None


def _accepting(way, text, finding):
    """Accept one finding, and return what is still reported and whether it may cover another finding."""
    code, line = finding.code, finding.span.start.line
    if way == "ignore":
        return _reported(text, ignore=[code, "MOM501"]), lambda other: other.code == code
    if way == "settings":
        SETTINGS.write_text(f'ignore = ["MOM501"]\nper-file-ignores = {{"{FILE}" = {json.dumps([code])}}}\n')
        return _reported(text), lambda other: other.code == code
    if way == "baseline":
        BASELINE.write_text(written(of_findings([finding], ".")))
        return _reported(text, baseline=BASELINE), lambda other: (other.code, other.data) == (code, finding.data)
    commented = _commented(text, [finding])
    if way == "base":
        FILE.write_text(commented)
        commit()
        commented += "# An edit.\n"
    reported = _reported(commented, base="HEAD" if way == "base" else None)
    return (
        reported,
        lambda other: other.code == code and line in (other.span.start.line, other.stable_location[1].start.line),
    )


# The laws. Each returns what it has tested, and the lines that describe its violations.


def alone(kind, seed, way):
    """Accept each of two findings in turn. The other findings must stay, and so must each other family of faults."""
    rng = Random(f"alone {seed}")
    document = faulty_file(kind, seed, rng)
    try:
        text, (faults,) = kind.text_of(document), kind.faults(document)
    except TooLarge:
        return "skipped", []
    with _in_empty_folder():
        findings = _reported(text)
    if not (findings and _is_valid(findings)):
        return "skipped", []
    lines = []
    for finding in rng.sample(findings, min(2, len(findings))):
        with _in_empty_folder():
            reported, may_cover = _accepting(way, text, finding)
        codes = {other.code for other in reported}
        for other in findings:
            # A finding may take the place of the accepted one, and then supersede another of its own rule.
            if not may_cover(other) and other.code not in codes:
                lines.append(f"{way}: accepting {finding.code} hides {other.code}")
        if way in ("comment", "baseline", "base"):
            others = [other for other in findings if other.code == finding.code and not may_cover(other)]
            if len([other for other in reported if other.code == finding.code]) < len(others):
                lines.append(f"{way}: accepting {finding.code} hides another one")
        own = {family for family, prefixes in CODES.items() if finding.code.startswith(prefixes)}
        for family in {fault[0] for fault in _further(faults, {fault for fault in faults if fault[0] in own})}:
            if not any(code.startswith(CODES[family] + CODES["loss"] * (family == "budget")) for code in codes):
                lines.append(f"{way}: accepting {finding.code} hides a {family} of the reference")
    return ("several findings" if len(findings) > 1 else "one finding"), lines


def wider(kind, seed, way):
    """Accept every finding of a file, and then check a wider and a narrower version of it."""
    rng = Random(f"wider {seed}")
    document = faulty_file(kind, seed, rng)
    text = kind.text_of(document)

    def widens(old, new):
        return {fault[0] for fault in _further(new, old)} & {fault[0] for fault in old}

    widened = _edited(kind, document, rng, kind.edits, widens)
    # A comment belongs to one line, and the order of the links decides the line of a loop.
    harmless = [_remove_client, _reorder_links] if way == "baseline" else [_remove_client]
    narrowed = _edited(kind, document, rng, harmless, lambda old, new: new <= old)
    with _in_empty_folder():
        findings = _reported(text) if widened else []
        if not (widened and _is_valid(findings) and (check := _accepting_all(way, text))):
            return "skipped", []
        lines = []
        if not check(kind.text_of(widened[0])):
            further = min(_further(widened[2], widened[1]), key=str)
            lines.append(f"{way}: a wider {further[0]} is hidden: {further[1:]}")
        if narrowed is not None:
            # A repair can reveal a finding of another kind, for which the repaired one stood.
            kinds = {(finding.code, finding.reason) for finding in findings} | {("MOM858", "suppressed-fault-widened")}
            reported = {(finding.code, finding.reason) for finding in check(kind.text_of(narrowed[0]))}
            codes = {code for code, _ in reported & kinds} - OTHER_FAULTS
            prefixes = tuple(prefix for prefixes in CODES.values() for prefix in prefixes)
            if codes := sorted(code for code in codes if code.startswith((*prefixes, "MOM858"))):
                lines.append(f"{way}: a narrower fault is reported: {' and '.join(codes)}")
    return "widened", lines


def _accepting_all(way, text):
    """Accept all findings of a file, and return a function that checks another version."""
    if way == "baseline":
        assert run("baseline", "write", "--quiet", "--engine", "graph", "--output", str(BASELINE), str(FILE))[0] == 0
        assert not _reported(text, baseline=BASELINE)
        return lambda edited: _reported(edited, baseline=BASELINE)
    if (commented := _all_commented(text)) is None:
        return None
    commit()
    return lambda edited: _reported(_with_same_comments(commented, text, edited), base="HEAD")


LAWS = {"alone": (alone, WAYS), "wider": (wider, ("baseline", "base"))}
KINDS = {"bridged": Bridged, "routed": Routed}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("law", choices=LAWS)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of files")
    parser.add_argument("--way", choices=WAYS, help="accept the findings only in this way")
    arguments = parser.parse_args()
    (law, ways), tested, violations = LAWS[arguments.law], Counter(), 0
    for seed in range(arguments.first, arguments.first + arguments.count):
        for way in [arguments.way] if arguments.way else ways:
            outcome, lines = law(KINDS[arguments.kind], seed, way)
            tested[outcome] += 1
            violations += len(lines)
            for line in lines:
                print(f"{seed}: {line}", flush=True)
    print(f"{dict(tested)}, {violations} violations")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())

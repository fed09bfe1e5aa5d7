"""Compares ``check`` with the reference on random designs with clusters. Each seed gives one for each product.

python -m tests.reference.cluster_series FIRST COUNT [--product NAME] [--shrink]
"""

import argparse
import gc
import sys
from collections import Counter
from itertools import product

from tests.reference.bridged_comparison import KINDS, check, entry_states, text_of
from tests.reference.bridged_generator import is_reduced
from tests.reference.cluster_generator import PRODUCTS, generate
from tests.reference.cluster_stores import clusters_of, placements
from tests.reference.clusters import faults_of
from tests.reference.shrinking import shrunk
from tests.support.verdicts import own_severity

#: The code and severity of a finding → the kinds of fault that it can report.
CLUSTER_KINDS = KINDS | {
    ("MOM820", "error"): {"empty-standby", "not-durable", "lost-write"},
    ("MOM206", "error"): {"impossible-stream"},
    ("MOM816", "note"): {"undecided"},
}
#: Warnings about a part of the file that has no effect. The reference does not define them.
ADVICE = {("MOM205", "warning"), ("MOM503", "warning"), ("MOM511", "warning"), ("MOM805", "warning")}
#: z3 itself decides this query, which is about links and whole brokers. It must confirm all others.
SOLVED_ALONE = {
    "the tolerated failures, which the solver alone decided",
    "the failure scenarios that the solver alone decided",
}
#: A kind of fault that gets no finding, and the limit that a proof must state instead.
NOT_COVERED = "outage-during-failure"
#: One mistake gets one finding. So a kind of fault needs none beside a finding of these kinds.
HIDDEN_BY = {
    "core-cut": {"loss", "cut", "stranded"},
    "empty-standby": {"loss"},
    "lost-write": {"store"},
    "partial-loss": {"loss"},
}


def disagreements(design, report):
    """Return one line for each way in which a report differs from the reference. Equal causes give equal lines."""
    faults = [*faults_of(design)]
    if report.verdict.status != "proved" or NOT_COVERED in {limit.name for limit in report.verdict.limits}:
        faults = [fault for fault in faults if fault.kind != NOT_COVERED]
    expected = {fault.kind for fault in faults}
    if report.verdict.status == "proved":
        if faults:
            return [f"false proof: {' and '.join(sorted(expected))}"]
        proof = report.proof
        solved = proof.decided_twice + sum(query in SOLVED_ALONE for query in proof.unconfirmed)
        return [] if solved == proof.questions else ["z3 did not confirm the proof"]
    lines = [f"failure: {failure}" for failure in report.failures]
    findings = {
        (finding.code, own_severity(finding).value) for finding in report.findings if finding.severity != "note"
    }
    for finding, kinds in CLUSTER_KINDS.items():
        # Neither side defines the other results of a design whose streams are impossible or undecided.
        if kinds & expected & {"impossible-stream", "undecided"}:
            is_reported = any((each.code, own_severity(each).value) == finding for each in report.findings)
            return lines if is_reported else [*lines, f"missed {min(kinds)}"]
    reported = set()
    for code, severity in sorted(findings - ADVICE):
        kinds = CLUSTER_KINDS.get((code, severity), set())
        reported |= kinds
        if kinds.isdisjoint(expected):
            lines.append(f"false {code} {severity}")
    lines += [f"missed {kind}" for kind in sorted(expected - reported) if reported.isdisjoint(HIDDEN_BY.get(kind, ()))]
    lines += _wrong_examples(design, report)
    if not (faults or findings):
        lines.append(f"a sound design is {report.verdict.status.value}")
    return lines or sorted({*_entry_disagreements(design, report, faults)})


def _wrong_examples(design, report):
    """Yield a line for each finding whose placement is not permitted, or keeps enough copies in its failure."""
    clusters = clusters_of(design)
    for finding in report.findings:
        if finding.code == "MOM504" and finding.data.get("placement"):
            cluster = clusters[finding.data["cluster"]]
            holders = frozenset(finding.data["placement"])
            if holders != cluster.voters and holders not in placements(cluster, len(holders)):
                yield "a finding names an impossible placement"
            if len(holders.difference(finding.data["failed"])) >= finding.data["needs"]:
                yield "a finding names a placement that survives"


def _entry_disagreements(design, report, faults):
    for key, states in entry_states(design, report).items():
        kinds = {fault.kind for fault in faults if fault.entry == key}
        if kinds and states == {"holds"}:
            yield f"an entry holds despite {' and '.join(sorted(kinds))}"
        if "fails" in states and not kinds:
            yield "an entry fails without a fault"


def smallest(design, seed, line):
    """Shrink a design for as long as it is valid, and gives the same line."""
    expected = {fault.kind for fault in faults_of(design)}

    def still_differs(smaller):
        try:
            if {fault.kind for fault in faults_of(smaller)} != expected:
                return False
        except (KeyError, IndexError, TypeError, ValueError):
            return False  # The removal has left no valid file.
        report = check(smaller, reduced=is_reduced(seed))
        is_valid = not any(finding.code.startswith("MOM1") for finding in report.findings)
        return is_valid and line in disagreements(smaller, report)

    return shrunk(design, still_differs)


def describe(design, seed):
    """Print a design, an example of each kind of its faults, and its report."""
    print(text_of(design), end="")
    for fault in {(fault.kind, fault.entry): fault for fault in reversed([*faults_of(design)])}.values():
        print(f"# reference: {fault}")
    report = check(design, reduced=is_reduced(seed))
    print(f"# check: {report.verdict.status.value} {entry_states(design, report)}")
    for finding in report.findings:
        print(f"#   {finding.code} {finding.severity.value}: {finding.message}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of seeds")
    parser.add_argument("--product", action="append", choices=PRODUCTS, help="check only this product")
    parser.add_argument("--shrink", action="store_true", help="print a shrunk file for each class of disagreement")
    arguments = parser.parse_args()
    gc.set_threshold(100_000)  # The collector would spend a tenth of the time on the caches.
    classes = Counter()
    verdicts = Counter()
    kinds = Counter()
    for seed, name in product(range(arguments.first, arguments.first + arguments.count), arguments.product or PRODUCTS):
        design = generate(name, seed)
        report = check(design, reduced=is_reduced(seed))
        verdicts[report.verdict.status.value] += 1
        kinds.update({fault.kind for fault in faults_of(design)} or ["none"])
        for line in disagreements(design, report):
            print(f"{name} {seed}: {line}", flush=True)
            classes[line] += 1
            if arguments.shrink and classes[line] == 1:
                describe(smallest(design, seed, line), seed)
    print(f"{verdicts.total()} designs, {classes.total()} disagreements")
    print(f"verdicts: {dict(verdicts.most_common())}")
    print(f"faults: {dict(kinds.most_common())}")
    return 1 if classes else 0


if __name__ == "__main__":
    sys.exit(main())

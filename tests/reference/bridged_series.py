"""Compares ``check`` with the reference on a series of random bridged files.

python -m tests.reference.bridged_series FIRST COUNT [--combined | --levels | --faults] [--engine smt] [--shrink]
"""

import argparse
import gc
import json
import sys
from collections import Counter
from itertools import combinations
from pathlib import Path
from typing import NamedTuple

from momlint.base.errors import UsageError
from tests.reference.bridged_comparison import check, disagreements, is_undecided, omits_undeclared_loops, text_of
from tests.reference.bridged_faulty import with_several_faults
from tests.reference.bridged_flow import TooLarge
from tests.reference.bridged_generator import combined, features_of, is_reduced
from tests.reference.bridged_levels import with_levels
from tests.reference.bridged_mixed import generate
from tests.reference.clusters import all_faults
from tests.reference.confirmations import confirmation_of
from tests.reference.shrinking import shrunk


def smallest(document, seed, line, compare, engine="auto"):
    """Shrink a file for as long as it is valid and `compare` still gives the `line`."""

    def still_differs(smaller):
        try:
            next(all_faults(smaller), None)
        except (KeyError, IndexError, TypeError, ValueError, TooLarge):
            return False  # The removal has left no valid file.
        try:
            report = check(smaller, reduced=is_reduced(seed), engine=engine)
        except UsageError:
            return False  # The same goes for a custom rule.
        if any(finding.code.startswith("MOM1") for finding in report.findings):
            return False
        try:
            return line in compare(smaller, seed, report)
        except TooLarge:
            return False

    return shrunk(document, still_differs)


def describe(document, seed, engine="auto"):
    """Print a file, an example of each kind of its faults, and its report."""
    print(text_of(document), end="")
    if document.get("rules"):
        print(f"# rules: {document['rules']}")
    for fault in {(fault.kind, fault.entry): fault for fault in reversed([*all_faults(document)])}.values():
        print(f"# reference: {fault}")
    report = check(document, reduced=is_reduced(seed), engine=engine)
    states = {requirement.topic: requirement.state.value for requirement in report.verdict.requirements}
    print(f"# check{' with reductions' * is_reduced(seed)}: {report.verdict.status.value} {states}")
    for finding in report.findings:
        if finding.code != "MOM501":
            print(f"#   {finding.code} {finding.severity.value}: {finding.message}")


def parser_of(description):
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of files")
    parser.add_argument("--engine", choices=["auto", "graph", "smt"], default="auto", help="the engine of `check`")
    parser.add_argument("--shrink", action="store_true", help="print a shrunk file for each class of disagreement")
    parser.add_argument("--log", type=Path, help="keep each result in this file, and skip the seeds that it has")
    files = parser.add_mutually_exclusive_group()
    files.add_argument("--combined", action="store_true", help="combine features that seldom meet otherwise")
    files.add_argument("--levels", action="store_true", help="give entries of `topics` their own `tolerate`")
    files.add_argument("--faults", action="store_true", help="give each file several faults")
    return parser


class _Result(NamedTuple):
    """What a series keeps of one file."""

    status: str
    confirmation: str
    features: list
    lines: list


def _document_of(arguments, seed):
    if arguments.levels:
        return with_levels(seed)
    if arguments.faults:
        return with_several_faults(seed)
    return combined(seed) if arguments.combined else generate(seed)


def _results(arguments, compare):
    """Yield each seed with its result, from the log if that has one."""
    logged = {}
    if arguments.log is not None and arguments.log.exists():
        logged = {seed: _Result(*result) for seed, *result in map(json.loads, arguments.log.read_text().splitlines())}
    for seed in range(arguments.first, arguments.first + arguments.count):
        if seed in logged:
            yield seed, logged[seed]
            continue
        document = _document_of(arguments, seed)
        report = check(document, reduced=is_reduced(seed), engine=arguments.engine)
        status = "undecided" if is_undecided(report) or omits_undeclared_loops(report) else report.verdict.status.value
        confirmation = confirmation_of(report) if status == "proved" else ""
        result = _Result(status, confirmation, sorted(features_of(document)), compare(document, seed, report))
        if arguments.log is not None:
            with arguments.log.open("a") as log:
                print(json.dumps([seed, *result]), file=log)
        yield seed, result


def run(arguments, compare):
    """Print the disagreements and the coverage of a series, and return the exit code."""
    gc.set_threshold(100_000)  # The collector would spend a tenth of the time on the caches.
    classes, statuses, pairs = Counter(), Counter(), {"sound": set(), "faulty": set()}
    proofs = Counter()
    for seed, result in _results(arguments, compare):
        group = "faulty" if seed % 2 or arguments.combined or arguments.faults else "sound"
        statuses[group, result.status] += 1
        if result.status == "proved":
            proofs[result.confirmation] += 1
        pairs[group].update(combinations(result.features, 2))
        for line in result.lines:
            print(f"{seed}: {line}", flush=True)
            classes[line] += 1
            if arguments.shrink and classes[line] == 1:
                small = smallest(_document_of(arguments, seed), seed, line, compare, arguments.engine)
                describe(small, seed, arguments.engine)
    print(f"{arguments.count} files, {classes.total()} disagreements")
    for line, count in classes.most_common():
        print(f"  {count} {line}")
    print(f"proofs: {dict(proofs)}")
    features = sorted({feature for pair in pairs["sound"] | pairs["faulty"] for feature in pair})
    for group, seen in pairs.items():
        counts = {status: count for (name, status), count in statuses.most_common() if name == group}
        undecided = counts.get("undecided", 0) / max(1, sum(counts.values()))
        missing = [" + ".join(pair) for pair in combinations(features, 2) if pair not in seen]
        print(f"{group}: {counts}, {undecided:.1%} undecided")
        print(f"  {len(missing)} pairs of {len(features)} features are missing: {', '.join(missing[:12])}")
    return 1 if classes else 0


if __name__ == "__main__":
    sys.exit(run(parser_of(__doc__).parse_args(), lambda document, _, report: disagreements(document, report)))

"""Compares the reduced checks of small bridged fleets with the reference, and with a plain check.

    python -m tests.reference.reduction_series FIRST COUNT

The reference decides which faults a file has. The plain check adds the details, such as the number of routes that each
failure stops: it searches each failure in the whole topology. One reduction can keep another from running, so each file
is checked in several `MODES`.
"""

import sys
from itertools import islice, product
from typing import NamedTuple

import pytest

import momlint
from momlint.solvers.bridged.tolerance import FailureSearch
from momlint.solvers.sessions import GaveUp
from tests.reference.bridged_comparison import disagreements, text_of
from tests.reference.bridged_fleets import NETWORKS, generate
from tests.reference.bridged_flow import TooLarge
from tests.support.budget import seeds
from tests.support.reductions import forced_reductions

CI_SEEDS = seeds(8)
#: The findings that show one example of several loops or duplicates. A reduced search may meet another one first.
_EXAMPLES = {"MOM801", "MOM802", "MOM804", "MOM807"}
#: The findings that name one of the routes that a failure interrupts. It may be any of them.
_INTERRUPTIONS = {"MOM501", "MOM502"}


class _AbandonedSearch(FailureSearch):
    """Gives up after two failures. The graph engine must then search the others."""

    def witnesses(self):
        yield from islice(super().witnesses(), 2)
        raise GaveUp("the test ends this search")


class Mode(NamedTuple):
    """An engine, the thresholds that keep their usual value, and further names of the analyser with their values."""

    engine: str
    usual: tuple = ()
    patches: tuple = ()


MODES = {
    "graph": Mode(
        "graph",
        usual=("tolerated_failures.LIST_FROM",),
        patches=(("momlint.prove.bridged.failures.tolerated_failures._MANY_FAILURES", 0),),
    ),
    "listed": Mode(
        "auto",
        usual=("colours.SCREEN_FROM",),
        patches=(
            ("momlint.prove.bridged.loops.shards._PATIENCE", 1),
            ("momlint.prove.bridged.reductions.regions._MAX_SUSPECTS", 1),
            ("momlint.prove.bridged.failures.colours._MAX_KEPT", 1),
        ),
    ),
    "screened": Mode(
        "auto",
        usual=("tolerated_failures.LIST_FROM",),
        patches=(("momlint.prove.bridged.failures.screening.MAX_BLOCKS", 2),),
    ),
    "screened, unpruned": Mode(
        "auto", usual=("tolerated_failures.LIST_FROM", "search.REDUCE_FROM", "survival.PRUNE_FROM")
    ),
    "abandoned": Mode(
        "auto",
        usual=("tolerated_failures.LIST_FROM",),
        patches=(("momlint.prove.bridged.failures.tolerated_failures.FailureSearch", _AbandonedSearch),),
    ),
}


def check(document, engine):
    """Check a file. Skip the slow searches for corrections and root causes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("momlint.checking.advice.corrections._MAX_TRIALS", 0)
        patch.setattr("momlint.checking.advice.causes.search._MAX_CAUSES", 0)
        return momlint.check_text(text_of(document), "topology.yaml", engine=engine)


def check_reduced(document, mode):
    with forced_reductions(usual=mode.usual), pytest.MonkeyPatch.context() as patch:
        for name, value in mode.patches:
            patch.setattr(name, value)
        return check(document, mode.engine)


def results_of(report):
    """Return one line for each result that no reduction may change."""
    verdict, proof = report.verdict, report.proof
    lines = {f"failure: {failure}" for failure in report.failures}
    lines.add(f"{verdict.status.value}, {proof.required_routes} routes, {proof.exempt_routes} exempt")
    lines.add(f"{proof.scenarios} scenarios")
    lines.update(f"{entry.name.value} {entry.state.value}" for entry in verdict.properties)
    lines.update(map(str, verdict.exemptions))
    for entry in verdict.requirements:
        lines.add(f"{entry.topic} {entry.state.value}: {entry.routes, entry.forbidden, entry.exempt}")
    return lines | set(map(_line_of, report.findings))


def _line_of(finding):
    line = f"{finding.code} {finding.severity.value}"
    if finding.code in _EXAMPLES:
        return line
    line += f" at line {finding.span.start.line}"
    if finding.code == "MOM510":
        return f"{line}: {finding.witness.cut}"
    if finding.code in _INTERRUPTIONS and finding.affected is not None:
        return f"{line}: {finding.witness.cut} stops {finding.affected.pairs} of {sorted(finding.affected.topics)}"
    return f"{line}: {finding.message}; {finding.label}; {finding.affected}"


def _against_reference(document, report):
    """Compare a report with the reference, which lacks NATS links, and colours without declared publishers."""
    has_publishers = "topics" in document or "publications" in document
    has_colours = "colours" in document.get("failures", {})
    if "product" in document["routing"] or (has_colours and not has_publishers):
        return []
    try:
        return disagreements(document, report)
    except TooLarge:
        return []  # The orders of arrival are too many. The plain check still judges the report.


def differences(document):
    """Return a line for each result of a mode that differs from the reference or from the plain check."""
    plain = results_of(check(document, "graph"))
    reports = {name: check_reduced(document, mode) for name, mode in MODES.items()}
    # The other reports must have the same results, so one comparison with the reference covers them.
    lines = _against_reference(document, reports["screened"])
    for name, report in reports.items():
        reduced = results_of(report)
        lines += [f"{name} omits: {line}" for line in sorted(plain - reduced)]
        lines += [f"{name} adds: {line}" for line in sorted(reduced - plain)]
    return lines


def main(first, count):
    differing = 0
    for seed, network in product(range(first, first + count), NETWORKS):
        lines = differences(generate(network, seed))
        differing += bool(lines)
        for line in lines:
            print(f"{network.__name__} {seed}: {line}", flush=True)
    print(f"{count * len(NETWORKS)} files, {differing} with a difference")
    return 1 if differing else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))

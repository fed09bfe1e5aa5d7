"""Compares `check` with the solvers that read rendered models."""

from __future__ import annotations

import random
from collections import Counter
from pathlib import Path
from typing import Any

import yaml
import z3

from momlint.base.errors import TooLarge
from momlint.checking import Options
from momlint.cli import topologies
from momlint.findings import Severity
from momlint.model.bridged.network import net_of
from momlint.prove.bridged.specifications.export import Export, render_smt2, render_smv
from momlint.run.options import ReadingOptions
from momlint.solvers.nusmv import run
from momlint.tools.export import bridged
from tests.prove.bridged.brute import GENERATORS, random_filter
from tests.prove.routed.engines.nusmv import nusmv
from tests.reference.bridged_topics import SEPARATORS
from tests.support.checking import lint_files
from tests.support.timing import HANG_SECONDS, scaled
from tests.support.verdicts import own_severity

A_BLOCK, SPECS = 10, 8
_UNARY = {"ctl": ["EX", "AX", "EF", "AF", "EG", "AG", "!"], "ltl": ["X", "F", "G", "!"]}
_BINARY = {"ctl": ["E [{} U {}]", "A [{} U {}]"], "ltl": ["{} U {}", "{} V {}"]}
_JUNCTIONS = ["{} & {}", "{} | {}", "{} -> {}", "{} xor {}"]


class Formulas:
    """Generates random specifications about some brokers, colours and topic filters."""

    def __init__(self, rng: random.Random, brokers: list[str], colours: list[str], filters: list[str]) -> None:
        self.rng, self.brokers, self.colours, self.filters = rng, brokers, colours, filters

    def specs(self) -> list[dict[str, str]]:
        """Return CTL and then LTL specifications, in the order in which NuSMV answers."""
        logics = sorted(self.rng.choices(["ctl", "ltl"], k=SPECS))
        return [{"name": f"s{number}", logic: self._spec(logic)} for number, logic in enumerate(logics)]

    def _spec(self, logic: str) -> str:
        # Few formulas hold for every message, so most specifications select some.
        premises = [premise for premise in self._premises() if self.rng.random() < 0.75]
        return f"{' & '.join(premises) or 'TRUE'} -> {self._formula(logic, self.rng.randint(1, 3))}"

    def _premises(self) -> list[str]:
        rng = self.rng
        premises = [f'src = "{rng.choice(self.brokers)}"', f'topic = "{rng.choice(self.filters)}"']
        return premises + [f'colour = "{rng.choice(self.colours)}"' for _ in self.colours[:1]]

    def _formula(self, logic: str, depth: int) -> str:
        rng = self.rng
        if not depth:
            first, second = rng.choices(self.brokers, k=2)
            places = [f'loc = "{first}"', f'loc != "{first}"', f'loc in {{"{first}", "{second}"}}', "loc = src"]
            return f"({rng.choice([*places, *places, *self._premises()])})"
        if rng.random() < 0.6:
            return f"({rng.choice(_UNARY[logic])} {self._formula(logic, depth - 1)})"
        operands = self._formula(logic, depth - 1), self._formula(logic, depth - 1)
        return f"({rng.choice([*_BINARY[logic], *_BINARY[logic], *_JUNCTIONS]).format(*operands)})"


def random_topology(rng: random.Random) -> dict[str, Any]:
    """Generate a topology with standby brokers, requirements, colours and specifications."""
    topology: dict[str, Any] = yaml.safe_load(rng.choice(GENERATORS)(rng))
    brokers, syntax = [*topology["brokers"]], topology["routing"]["syntax"]
    filters = [random_filter(rng, syntax) for _ in range(2)] + [SEPARATORS[syntax].join(rng.choices("ab", k=2))]
    for link in topology["links"]:
        ends = link.get("between") or [link["from"], link["to"]]
        others = [broker for broker in brokers if broker not in ends]
        if others and rng.random() < 0.3:
            link["alternatives"] = {rng.choice(ends): [rng.choice(others)]}
    publisher, subscriber, *rest = rng.sample(brokers, len(brokers))
    if rng.random() < 0.3:
        topology["publications"] = [{"at": publisher, "filter": filters[0]}]
        topology["subscriptions"] = [{"at": subscriber, "filter": filters[0]}]
    else:
        requirement: dict[str, Any] = {"publishers": [publisher], "subscribers": [subscriber]}
        requirement |= {"never": rest[:1]} if rest and rng.random() < 0.5 else {}
        requirement |= {"max_hops": 1} if rng.random() < 0.2 else {}
        topology["topics"] = {rng.choice(filters): requirement}
        if rng.random() < 0.7:
            everything = "#" if syntax in ("mqtt", "amqp") else ">"
            topology["publications"] = [{"at": broker, "filter": everything} for broker in brokers]
    colours = {"normal": [], "cut": [rng.choice(topology["links"])["id"]], "down": [rng.choice(brokers)]}
    topology["failures"] = {"colours": colours}
    if rng.random() < 0.3:
        standby = rng.choice([broker for broker in brokers if broker not in colours["down"]])
        topology["failures"]["takeover"] = {colours["down"][0]: standby}
    topology["specs"] = Formulas(rng, brokers, [*colours], filters).specs()
    return topology


def export_of(path: Path) -> Export:
    topology = topologies.load(str(path), None, ReadingOptions()).topology
    assert topology is not None
    return bridged.export_of(net_of(topology))


def z3_answers(script: str) -> list[bool]:
    """Return for each query whether it is unsatisfiable, which means that its property holds."""
    context = z3.Context()
    lines = z3.Z3_eval_smtlib2_string(context.ref(), script).splitlines()
    assert set(lines[1::2]) <= {"sat", "unsat"}, lines
    return [line == "unsat" for line in lines[1::2]]


def compare(path: Path, seen: Counter[str]) -> None:
    """Assert that NuSMV and z3 agree with `check` on a topology file, and count the results in `seen`."""
    report = lint_files([str(path)], Options(timeout=scaled(20)))
    codes = {finding.code for finding in report.findings}
    assert not codes & {"MOM101", "MOM102", "MOM104", "MOM108", "MOM902"}, [
        finding.message for finding in report.findings
    ]
    if report.summary.undecided or "MOM807" in codes:
        seen["undecided or growing"] += 1
        return
    try:
        export = export_of(path)
    except TooLarge:
        seen["too large"] += 1
        return
    answers = [answer.holds for answer in run(nusmv(), render_smv(export), traces=False, timeout=HANG_SECONDS)]
    count = len(export.net.topology.specs)
    built_in, specs = answers[:-count], answers[-count:]
    violated = {finding.data["specification"] for finding in report.findings if finding.code == "MOM701"}
    assert specs == [f"s{number}" not in violated for number in range(count)]
    by_z3 = z3_answers(render_smt2(export))
    if export.decisions and not built_in[0]:
        by_z3[1] = built_in[1]  # z3's paths may be too short for the second copy of a message that loops.
    assert by_z3 == built_in
    is_loop_free, is_single, *claims = built_in
    # A warning is about a move to a standby address that no colour causes.
    errors = {finding.code for finding in report.findings if own_severity(finding) is Severity.ERROR}
    assert is_loop_free == ("MOM801" not in errors)
    # The encodings count the copies of each name, and not those that one subscriber reads under several.
    # A note is about a replayed backlog.
    duplicates = [finding for finding in report.findings if finding.code == "MOM804" and finding.severity != "note"]
    assert not is_loop_free or is_single == all("matches both" in finding.message for finding in duplicates)
    failed = {claim.arrives for claim, holds in zip(export.claims, claims, strict=True) if not holds}
    assert (False in failed) == ("MOM819" in errors)
    # The encodings omit the parts of a publication whose loss is only a warning.
    assert (True in failed) == bool(errors & {"MOM803", "MOM602"})
    seen["compared"] += 1
    seen["reduced"] += len(export.brokers) < len(export.net.outs)
    seen["confirmed"] += report.proof.decided_twice == report.proof.questions
    seen.update(f"specification {holds}" for holds in specs)
    seen.update(codes & {"MOM801", "MOM803", "MOM804", "MOM819"})

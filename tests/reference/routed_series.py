"""Compares `check` with the reference on random routed topologies.

python -m tests.reference.routed_series --count 2000
python -m tests.reference.routed_series --count 2000 --levels    # entries of `topics` have their own `tolerate`
python -m tests.reference.routed_series --show 17
python -m tests.reference.routed_series --count 0 --log FILE    # sums up an earlier run with that log
"""

import argparse
import gc
import io
import json
import sys
from collections import Counter
from contextlib import contextmanager, nullcontext, redirect_stderr, redirect_stdout
from functools import lru_cache, partial
from itertools import combinations
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from textwrap import indent
from typing import NamedTuple
from unittest.mock import patch

import yaml

import momlint
from momlint.cli import main
from tests.reference.confirmations import confirmation_of
from tests.reference.routed import ALL_PAIRS, LOOPS, REFUTING, RoutedNetwork, Scenario
from tests.reference.routed_generator import (
    FEATURES,
    add_overridden_keys,
    exposed_topology,
    features_of,
    random_topology,
)
from tests.reference.routed_levels import DIGEST, with_levels
from tests.reference.routed_rules import add_tags, random_rule, rule_result
from tests.reference.routed_specs import (
    formula_of,
    has_impossible_premise,
    holds_on_any_path,
    random_spec,
    spec_result,
    written_spec,
)
from tests.reference.routed_twins import topology_with_odd_edge
from tests.support.commands import Ran
from tests.support.reductions import forced_reductions
from tests.support.verdicts import own_severity

#: These rules doubt a file for how it is written, and say nothing about its messages.
_ABOUT_FORM = {"MOM205", "MOM401", "MOM404", "MOM503", "MOM511", "MOM603"}
#: The rule that reports each fault of a budget.
_BUDGET_RULES = {"late": "MOM601", "long": "MOM602"}
_ENGINES = "auto", "graph", "auto", "graph", "auto", "graph", "smt"


def text_of(topology):
    """Write a topology as YAML, with one line for each link, topic and row. Its `rules` have their own file."""
    sections = {key: value for key, value in topology.items() if value and key != "rules"}
    if "specs" in sections:
        sections["specs"] = [written_spec(spec) for spec in sections["specs"]]
    return yaml.dump(sections, Dumper=_Dumper, sort_keys=False, default_flow_style=None, width=1000)


class _Dumper(yaml.CSafeDumper):
    def ignore_aliases(self, data):
        return True


def without_root_causes():
    """Skip the search for root causes. It decides no verdict, and repeats the check of a faulty file many times."""
    return patch("momlint.checking.advice.causes.search._MAX_CAUSES", 0)


def _rules_text(topology):
    return yaml.dump_all(topology.get("rules", ()), Dumper=_Dumper, sort_keys=False, default_flow_style=None)


@contextmanager
def configuration_of(topology):
    """Write a configuration file with the custom rules of a topology, in a temporary folder."""
    with TemporaryDirectory() as folder:
        file = Path(folder, "momlint.toml")
        file.write_text('rules = ["rules.yaml"]' if topology.get("rules") else "")
        file.with_name("rules.yaml").write_text(_rules_text(topology))
        yield file


def _with_current_plan(topology):
    """Let momlint accept the digest of generated tables. MOM411 would otherwise replace their findings."""
    if topology.get("failures", {}).get("planned", {}).get("network") != DIGEST:
        return nullcontext()
    return patch("momlint.prove.routed.recovery.colours.network_digest", return_value=DIGEST)


def checked(topology, engine="graph", *, is_reduced=False, usual=()):
    """Return the report of `check`. See `forced_reductions` for `usual`."""
    reductions = forced_reductions(usual) if is_reduced else nullcontext()
    with reductions, without_root_causes(), _with_current_plan(topology), configuration_of(topology) as config:
        return momlint.check_text(text_of(topology), "topology.yaml", engine=engine, config=config)


def command(*arguments):
    """Run momlint in this process, and return its exit code and its output."""
    out, err = (io.TextIOWrapper(io.BytesIO(), encoding="utf-8", write_through=True) for _ in range(2))
    with redirect_stdout(out), redirect_stderr(err), without_root_causes():
        code = main([*map(str, arguments)])
    return Ran(code, *(stream.buffer.getvalue().decode() for stream in (out, err)))


def results_of(report):
    """Return ``holds``, ``fails``, ``doubted`` or ``undecided`` for each entry of `topics`."""
    results = {}
    for entry, proof in zip(report.verdict.requirements, report.proof.requirements, strict=True):
        # Each custom rule has its own result.
        codes = {finding.code for finding in entry.findings if finding.code.startswith("MOM")} - _ABOUT_FORM
        if entry.state == "fails":
            results[entry.topic] = "fails"
        elif proof.undecided:
            results[entry.topic] = "undecided"
        elif entry.routes and (codes or proof.unchecked):
            results[entry.topic] = "doubted"
        else:
            results[entry.topic] = "holds"
    return results


def results_of_policies(topology, report):
    """Return ``holds``, ``fails`` or ``doubted`` for each specification and each custom rule."""
    names = [spec["name"] for spec in topology.get("specs", ())] + [rule["code"] for rule in topology.get("rules", ())]
    results = dict.fromkeys(names, "holds")
    for finding in report.findings:
        name = finding.data["specification"] if finding.code == "MOM701" else finding.code
        if name in results and results[name] != "fails":
            results[name] = "fails" if own_severity(finding) == "error" else "doubted"
    return results


def expected_result(faults):
    """Return the result of a requirement with some faults."""
    if faults & REFUTING:
        return "fails"
    return "doubted" if faults else "holds"


def differences(topology, report):
    """Return what a report gets wrong."""
    network = RoutedNetwork(topology)
    faults, policies = network.faults(), results_of_policies(topology, report)
    return [
        *_wrong_results(network, faults, report),
        *_wrong_specs(topology, network, policies, report),
        *_wrong_custom_rules(topology, network, policies, report),
        *_wrong_status(network, faults, set(policies.values()) - {"holds"}, report),
        *_wrong_rules(network, faults, report),
        *_wrong_witnesses(network, report),
        *_needed_items(topology, faults, report),
        *_empty_levels(network, report),
    ]


def _wrong_results(network, faults, report):
    codes = {finding.code for finding in report.findings}
    for topic, result in results_of(report).items():
        expected = expected_result(faults[topic] - LOOPS)
        has_routes = any(route.topic == topic for route in network.routes())
        if expected == "holds" and has_routes and "no-colour" in network.file_faults():
            expected = "doubted"
        if expected == "holds" and result == "doubted" and faults[topic] & LOOPS:
            continue  # A warning about a loop puts the entries that it names in doubt.
        if "MOM503" in codes and "cut" in faults[topic]:
            continue  # MOM503 replaces MOM506 if the colour cuts every route. It doubts all requirements.
        if "MOM402" in codes and result == "doubted" and faults[topic] & REFUTING == {"cut"}:
            continue  # MOM402 leaves every requirement unchecked. Only some cuts refute it beforehand.
        if result == "fails" and faults[topic] == {"core-cut"} and topic in _topics_named(report, "MOM304"):
            continue  # A row over a missing link is an error for the cut routes that this link would join.
        if result != expected:
            yield f"{topic}: {result}, but the reference finds {sorted(faults[topic])}"


def _wrong_specs(topology, network, results, report):
    lines = text_of(topology).splitlines()
    empty_lines = [lines[finding.span.start.line - 1] for finding in report.findings if finding.code == "MOM205"]
    for spec in topology.get("specs", ()):
        name, formula = spec["name"], formula_of(spec)
        if (expected := spec_result(network, formula)) != results[name]:
            yield f"{name}: {results[name]}, but the reference says {expected}"
        if any(f"name: {name}," in line for line in empty_lines):
            if not holds_on_any_path(network, formula):
                yield f"MOM205 calls {name} empty"
        elif has_impossible_premise(network, formula):
            yield f"MOM205 is missing for {name}"


def _wrong_custom_rules(topology, network, results, report):
    for rule in topology.get("rules", ()):
        code, (expected, topics) = rule["code"], rule_result(network, rule)
        if expected != results[code]:
            yield f"{code} ({rule['check']}): {results[code]}, but the reference says {expected}"
        elif _topics_named(report, code) != topics - {ALL_PAIRS}:
            yield f"{code} names {sorted(_topics_named(report, code))}, and the reference {sorted(topics)}"


def _wrong_status(network, faults, broken_policies, report):
    codes, status = {finding.code for finding in report.findings}, report.verdict.status
    all_faults = network.file_faults().union(broken_policies, *faults.values())
    is_proved = status == "proved"
    # MOM304 and MOM403 are errors even if no message uses their rows.
    may_lack_proof = not codes.isdisjoint({*_ABOUT_FORM, "MOM304", "MOM403"})
    must_fail = all_faults & {*REFUTING, "loop", "fails"}
    if (is_proved if all_faults else not (is_proved or may_lack_proof)) or (must_fail and status != "failed"):
        yield f"{status}, but the reference finds {sorted(all_faults)}"


def _wrong_rules(network, faults, report):
    codes = {finding.code for finding in report.findings}
    all_faults = network.file_faults().union(*faults.values())
    is_allowed = {
        "MOM402": "no-colour" in all_faults,
        "MOM510": "core-cut" in all_faults,
        "MOM901": False,
        "MOM902": False,
    }
    is_needed = {
        "MOM402": "no-colour" in all_faults and "MOM401" not in codes,
        "MOM409": "no-target" in all_faults,
        "MOM510": all_faults == {"core-cut"},
    }
    yield from (f"unexpected {code}" for code in codes if code.startswith("MOM1") or not is_allowed.get(code, True))
    yield from (f"{code} is missing" for code in is_needed if is_needed[code] and code not in codes)
    for fault, rule in _BUDGET_RULES.items():
        exceeding = {topic for topic in faults if fault in faults[topic]}
        named, over_uplinks = (_topics_named(report, code) for code in (rule, "MOM308"))
        if not named <= exceeding <= named | over_uplinks:
            yield f"{rule} names {sorted(named)}, and the reference {sorted(exceeding)}"


def _topics_named(report, code):
    findings = [finding for finding in report.findings if finding.code == code and finding.affected is not None]
    return {topic for finding in findings for topic in finding.affected.topics}


def _wrong_witnesses(network, report):
    """Yield the loops and black holes whose example is not the path of a lost message."""
    for finding in report.findings:
        if finding.code in ("MOM302", "MOM303") and (witness := finding.witness):
            scenario = Scenario(network.colours.get(witness.colour, frozenset(witness.cut)), witness.colour)
            paths = network.first_paths(scenario, witness.source or witness.walk[0], witness.destination)
            if not any(path.end != "arrived" and witness.walk[: len(path.brokers)] == path.brokers for path in paths):
                yield f"{finding.code} shows {witness.walk}, and the reference {paths[0].brokers}"


def _needed_items(topology, faults, report):
    """Yield the items of `unprotected` that MOM205 calls empty, although the results depend on them."""
    for span in (finding.span for finding in report.findings if finding.code == "MOM205"):
        line = text_of(topology).splitlines()[span.start.line - 1]
        if line.strip().startswith("unprotected:"):
            broker = line[span.start.column - 1 : span.end.column - 1]
            others = [other for other in topology["failures"]["unprotected"] if other != broker]
            if (
                RoutedNetwork(topology | {"failures": topology["failures"] | {"unprotected": others}}).faults()
                != faults
            ):
                yield f"MOM205 calls {broker} empty"


def _empty_levels(network, report):
    """Yield the entries of a proved file that have no route, although they state failures to survive."""
    with_routes = {route.topic for route in network.routes()}
    for name, entry in network.topics.items() if report.verdict.status == "proved" else ():
        if "tolerate" in entry and network.tolerated_by(name) and name not in with_routes:
            yield f"the `tolerate` of {name} is silently empty"


def topology_of(seed):
    """Return the topology of a seed."""
    rng = Random(seed)
    topology = exposed_topology(rng) if seed % 10 == 1 else random_topology(rng)
    add_overridden_keys(rng, topology)
    return topology


@lru_cache(maxsize=1)
def topology_with_policies(seed, *, has_levels=False):
    """Return the topology of a seed. Two in three also get specifications, custom rules or both. Do not modify it."""
    rng = Random(f"policies {seed}")
    topology = topology_with_odd_edge(Random(seed), seed // 5) if seed % 5 == 3 else topology_of(seed)
    if has_levels:
        topology = with_levels(Random(f"levels {seed}"), topology)
        if seed % 3:
            return topology  # A broken rule or specification would hide whether the levels are proved.
    if rng.random() < 0.45:
        add_tags(rng, topology)
        network = RoutedNetwork(topology)
        topology["rules"] = [random_rule(rng, network, number) for number in range(1, rng.choice([2, 2, 3]))]
    if rng.random() < 0.4:
        network = RoutedNetwork(topology)
        topology["specs"] = [random_spec(rng, network, f"spec{number}") for number in range(rng.choice([1, 1, 2]))]
    return topology


class Outcome(NamedTuple):
    """The result of one seed: a `label` to count, what is `wrong`, and the `features` that its file has."""

    label: str
    wrong: list
    features: tuple = ()


def report_of(seed, topology, *, has_levels=False):
    """Check the topology of a seed. The engines take turns, but a file with service levels always gets z3."""
    engine = _ENGINES[seed % len(_ENGINES)]
    return checked(topology, "auto" if has_levels and engine == "graph" else engine, is_reduced=seed % 4 == 0)


def compare(seed, *, has_levels=False):
    """Check one random topology. Return its status, and what the report gets wrong."""
    topology = topology_with_policies(seed, has_levels=has_levels)
    report = report_of(seed, topology, has_levels=has_levels)
    features = features_of(topology)
    label = f"{'sound' if RoutedNetwork(topology).is_sound() else 'faulty'}, {report.verdict.status}"
    if "one uplink" in features and not {"static rows", "tables", "keep", "recovery"}.isdisjoint(features):
        label += ", one uplink with rows or keep"
    if report.verdict.status == "proved":
        label += f", {confirmation_of(report)}"
    return Outcome(label, differences(topology, report), features)


def run_series(compare_seed, description, topology_of_seed=topology_with_policies, *, offers_levels=False):
    """Run a series from the command line. `compare_seed` returns an `Outcome`.

    If the series `offers_levels`, both functions take the keyword `has_levels`.
    """
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--count", type=int, default=2000, help="the number of files")
    parser.add_argument("--show", type=int, metavar="SEED", help="print the file of one seed")
    parser.add_argument("--log", type=Path, help="keep each result in this file, and skip the seeds that it has")
    if offers_levels:
        parser.add_argument("--levels", action="store_true", help="give entries of `topics` their own `tolerate`")
    arguments = parser.parse_args()
    if offers_levels:
        compare_seed = partial(compare_seed, has_levels=arguments.levels)
        topology_of_seed = partial(topology_of_seed, has_levels=arguments.levels)
    if arguments.show is not None:
        topology = topology_of_seed(arguments.show)
        sys.stdout.write(text_of(topology) + indent(_rules_text(topology), "# "))
        return 0
    gc.set_threshold(50_000)  # The command line and the tests also collect garbage seldom.
    outcomes = {}
    if arguments.log is not None and arguments.log.exists():
        lines = map(json.loads, arguments.log.read_text().splitlines())
        outcomes = {seed: Outcome(*outcome) for seed, *outcome in lines}
    for seed in range(arguments.first, arguments.first + arguments.count):
        if seed not in outcomes:
            outcomes[seed] = compare_seed(seed)
            if arguments.log is not None:
                with arguments.log.open("a") as log:
                    print(json.dumps([seed, *outcomes[seed]]), file=log)
    return _print_summary(outcomes)


def _print_summary(outcomes):
    """Print the differences, the counts and the pairs of features that no file has. Return the exit code."""
    pairs = set()
    for seed, outcome in outcomes.items():
        pairs.update(combinations(outcome.features, 2))
        for difference in outcome.wrong:
            print(f"seed {seed}: {difference}")
    for label, count in sorted(Counter(outcome.label for outcome in outcomes.values()).items()):
        print(f"{count:6} {label}")
    for first, second in combinations(FEATURES, 2) if pairs else ():
        if (first, second) not in pairs:
            print(f"no file has both {first} and {second}")
    failed = sum(bool(outcome.wrong) for outcome in outcomes.values())
    print(f"{failed} of {len(outcomes)} files differ")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], offers_levels=True))

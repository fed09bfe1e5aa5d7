"""Compares NuSMV and z3 on the exports of random routed topologies with `check` and the reference.

Each declared colour gets its own answer about delivery. Each file also gets random specifications.

python -m tests.reference.routed_exports --count 500
"""

import re
import sys
from collections import Counter
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import z3

from momlint.solvers import nusmv
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_answers import declared_scenarios
from tests.reference.routed_generator import add_random_colour, features_of
from tests.reference.routed_series import (
    Outcome,
    checked,
    command,
    differences,
    results_of_policies,
    run_series,
    text_of,
    topology_of,
)
from tests.reference.routed_specs import formula_of, random_spec, spec_result

_SPECS = 4


def with_specs(seed):
    """Return the topology of a seed with specifications instead of budgets."""
    rng, topology = Random(f"exports {seed}"), topology_of(seed)
    if rng.random() < 0.5:
        add_random_colour(rng, topology)
    for entry in topology.get("topics", {}).values():
        entry.pop("max_hops", None)
        entry.pop("max_latency_ms", None)
    specs = [random_spec(rng, RoutedNetwork(topology), f"spec{number}") for number in range(_SPECS)]
    # NuSMV answers the CTL formulas first.
    return topology | {"specs": sorted(specs, key=lambda spec: "ltl" in spec)}


def answers_of_nusmv(model, colours):
    """Return whether messages arrive in each colour, and whether each specification of the file holds."""
    built_in, _, own = model.partition("-- Specifications from the topology file")
    arrivals = " & ".join(f"({spec})" for spec in re.findall(r"(?m)^SPEC (.*)$", built_in)) or "TRUE"
    by_colour = "".join(f"SPEC {f'colour = {colour}' if colour else 'TRUE'} -> {arrivals}\n" for colour in colours)
    text = re.sub(r"(?m)^SPEC .*$", "", built_in) + by_colour + own
    answers = [answer.holds for answer in nusmv.run(nusmv.find_nusmv(), text, traces=False)]
    return dict(zip(colours, answers, strict=False)), answers[len(colours) :]


def answers_of_z3(script, colours):
    """Return whether messages arrive in each colour. Each query is repeated for each colour that it covers."""
    lines, asked, conditions = [], [], {}
    for line in script.splitlines():
        if match := re.fullmatch(r"; x(\d+): .*", line):
            conditions[colours[int(match[1])]] = f"x{match[1]}"
        elif line.startswith("; no x selected: "):
            conditions |= {colour: None for colour in colours if colour is None or colour in re.findall(r"\w+", line)}
        elif line.startswith("(define-fun failure"):
            conditions = {
                colour: f"colour_{index}" if colour else "(not failure)" for index, colour in enumerate(colours)
            }
        if line != "(check-sat)":
            lines.append(line)
            continue
        no_selector = f"(not (or false false {' '.join(filter(None, conditions.values()))}))"
        lines += (f"(push 1)(assert {term or no_selector})(check-sat)(pop 1)" for term in conditions.values())
        asked += conditions
        conditions = {}
    context = z3.Context()
    answers = z3.Z3_eval_smtlib2_string(context.ref(), "\n".join(lines)).split()
    assert set(answers) <= {"sat", "unsat"}, answers
    failing = {colour for colour, answer in zip(asked, answers, strict=True) if answer == "sat"}
    return {colour: colour not in failing for colour in colours}


def compare(seed):
    """Export one random topology. Return whether it delivers in every colour, and the answers that differ."""
    topology = with_specs(seed)
    network = RoutedNetwork(topology)
    delivers = {}
    for scenario in declared_scenarios(network):
        delivers[scenario.colour] = not any(network.route_faults(scenario, route) for route in network.routes())
    with TemporaryDirectory() as folder:
        file = Path(folder, "topology.yaml")
        file.write_text(text_of(topology))
        model, script = (command("render", file, "--to", language).out for language in ("smv", "smt2"))
    by_nusmv, true_specs = answers_of_nusmv(model, list(delivers))
    report = checked(topology, "auto", is_reduced=seed % 4 == 0)
    results = results_of_policies(topology, report)

    wrong = differences(topology, report)
    for solver, answers in (("NuSMV", by_nusmv), ("z3", answers_of_z3(script, list(delivers)))):
        wrong += (f"{solver} is wrong about {colour}" for colour in delivers if answers[colour] != delivers[colour])
    for spec, is_true in zip(topology["specs"], true_specs, strict=True):
        # The model omits the tolerated failures that have no colour.
        result = spec_result(network, formula_of(spec), with_tolerated=False)
        if is_true != (result == "holds"):
            wrong.append(f"{spec['name']}: {result}, but NuSMV says {is_true}")
    label = "delivers" if all(delivers.values()) else "loses"
    label += "".join(f", {count} {result}" for result, count in sorted(Counter(results.values()).items()))
    return Outcome(label, wrong, features_of(topology))


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], with_specs))

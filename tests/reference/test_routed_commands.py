"""After one random edit, `trace`, `why`, `diff`, `view`, `render` and `fix` agree with the reference."""

import json
from itertools import permutations, product
from pathlib import Path
from random import Random

import pytest
import yaml
import z3

from momlint.checking import Options
from momlint.tools.fixing.fixer import Fixer
from momlint.tools.view.counterexamples import faults_in
from momlint.tools.view.gathering import gather
from tests.reference.routed import NORMAL, REFUTING, RoutedNetwork, Scenario
from tests.reference.routed_generator import edited, elements_of, sound_topology
from tests.reference.routed_series import text_of, without_root_causes
from tests.support.budget import seeds

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]

VIOLATED = ("late", "lost")


@pytest.fixture(autouse=True)
def _no_search_for_root_causes():
    with without_root_causes():
        yield


def versions(rng):
    """Write a sound topology and an edited one. Return both, and their meanings."""
    old = sound_topology(rng, topics=True)
    new = edited(rng, old)
    Path("old.yaml").write_text(text_of(old))
    Path("new.yaml").write_text(text_of(new))
    return old, new, RoutedNetwork(old), RoutedNetwork(new)


def status(network, scenario, route):
    """Return ``down``, ``exempt``, ``lost``, ``late`` or ``holds``, if ties are broken as momlint breaks them."""
    source, dest = network.servers(scenario.failed, route)
    if source is None or dest is None:
        return "down"
    # The other version may tolerate a failure that this one does not.
    faults = network.route_faults(scenario, route, as_if_bound=True)
    if dest not in network.reachable(scenario.failed, source):
        return "lost" if faults else "exempt"
    if "lost" in faults:
        return "lost"
    return "late" if faults & REFUTING else "holds"


def followed(network):
    """Return the scenarios in which the brokers have routes."""
    return [scenario for scenario in network.scenarios() if scenario.colour or not network.recovery]


def assert_trace_and_why_agree(run, topology, network, rng):
    # Without an option, the commands take the first colour, so they cannot show an undeclared normal operation.
    scenarios = [scenario for scenario in followed(network) if scenario != NORMAL or not network.colours]
    routes = [route for route in network.routes() if route.publisher != route.subscriber] or network.routes()
    cases = list(product(scenarios, routes))
    kind = rng.choice(sorted({status(network, *case) for case in cases}))
    scenario, route = rng.choice([case for case in cases if status(network, *case) == kind])
    statuses = {status(network, scenario, other) for other in network.routes() if other[1:] == route[1:]}
    options = ["--from", route.publisher, "--to", route.subscriber, "--format", "json"]
    if scenario.colour is not None:
        options += ["--scenario", scenario.colour]
    for name in sorted(scenario.failed) if scenario.colour is None else ():
        options += ["--fail", name]
    trace = json.loads(run("trace", "new.yaml", *options).out)
    why = json.loads(run("why", "new.yaml", *options, "--engine", rng.choice(["auto", "graph"])).out)
    assert trace["arrives"] == why["arrives"] == (kind in ("holds", "late"))
    assert why["holds"] == (statuses == {"holds"})
    assert why.get("exempt", False) == (kind == "exempt")
    if why["arrives"] and network.routing.get("uplinks") != "one":
        ends = network.servers(scenario.failed, route)
        assert tuple(why["walk"]) == network.paths(scenario, *ends)[0].brokers
        needed = set()
        for link in topology["links"]:
            without = RoutedNetwork(topology | {"links": [other for other in topology["links"] if other is not link]})
            if without.paths(scenario, *ends)[0].end != "arrived":
                needed.add(f"link {link['id']}")
        assert {line["name"] for line in why["lines"] if line["kind"] == "link"} == needed


def broken_routes(old, new, known):
    """Return the ends and the failure of each route that held in a sound version, and is now violated."""
    broken = set()
    for scenario, route in product(followed(new), new.routes()):
        is_comparable = scenario.failed <= known and route in old.routes()
        # A route that has no path at all is listed only for normal operation.
        is_comparable &= not scenario.failed or route.subscriber in new.reachable(NORMAL.failed, route.publisher)
        if is_comparable and status(new, scenario, route) in VIOLATED and status(old, scenario, route) == "holds":
            broken.add((*route[1:], scenario.failed))
    return broken


def assert_diff_agrees(run, old, new, known):
    result = run("diff", "old.yaml", "new.yaml", "--format", "json")
    reported = set()
    for change in json.loads(result.out)["changes"]:
        if change["change"] == "broken":
            failures = (frozenset(failure["failed"]) for failure in change["failures"])
            reported.update((change["source"], change["destination"], failed) for failed in failures)
    assert broken_routes(old, new, known) <= reported
    colour_of = {failed: name for name, failed in new.colours.items()}
    for source, dest, failed in reported:
        routes = [route for route in new.routes() if route[1:] == (source, dest)]
        assert any(status(new, Scenario(failed, colour_of.get(failed)), route) != "holds" for route in routes)
    if any(faults & REFUTING for faults in new.faults().values()):
        assert result.code == 1
    elif not reported and new.is_sound() and result.code:
        assert run("check", "new.yaml", "--engine", "graph", "--no-cache").code == 1


def assert_view_agrees(network):
    (picture,) = gather(["new.yaml"], Options(engine="graph")).pictures
    names = [*(link.id for link in picture.links), *(broker.id for broker in picture.brokers)]
    scenarios = {scenario.failed: scenario for scenario in followed(network)}
    for number, state in enumerate(picture.states):
        failed = {names[link] for link in state.links} | {picture.brokers[broker].id for broker in state.brokers}
        if (scenario := scenarios.get(frozenset(failed))) is None:
            continue
        violated = [route for route in network.routes() if status(network, scenario, route) in VIOLATED]
        for requirement in picture.requirements:
            result, topic = requirement.others.get(number, requirement.usual).result, requirement.record.topic
            assert (result == "fails") == any(route.topic == topic for route in violated), (state.name, topic)
        assert not violated or any(faults_in(picture, number)), state.name


def assert_export_agrees(run, network):
    """A solver finds a model of the exported queries only for a faulty topology."""
    context, script = z3.Context(), run("render", "new.yaml", "--to", "smt2").out
    answers = set(z3.Z3_eval_smtlib2_string(context.ref(), script).split())
    assert answers <= {"sat", "unsat"}
    assert "sat" not in answers or not network.is_sound()


def arrives(network, scenario, ends):
    return all(path.end == "arrived" for path in network.first_paths(scenario, *ends))


def assert_fix_breaks_nothing(network, *, safe):
    (result,) = Fixer(Options(), safe=safe).fix(["new.yaml"])
    if not result.contents:
        assert not result.gone
        return
    fixed = RoutedNetwork(yaml.safe_load(result.contents["new.yaml"]))
    planned = {scenario.failed: scenario for scenario in followed(fixed)}
    for scenario in followed(network):
        after = planned.get(scenario.failed, scenario)
        for route in network.routes():
            assert status(network, scenario, route) != "holds" or status(fixed, after, route) == "holds"
        for ends in permutations(network.brokers, 2) if scenario.colour or scenario == NORMAL else ():
            assert not arrives(network, scenario, ends) or arrives(fixed, after, ends)
    left = [(finding.code, finding.data) for finding in result.left if finding.data]
    assert result.gone
    assert not [finding for finding in result.gone if (finding.code, finding.data) in left]


@pytest.mark.parametrize("seed", seeds(14))
@pytest.mark.sample(2)
def test_all_commands_agree_with_the_reference(run, seed, monkeypatch):
    monkeypatch.setattr("momlint.tools.view.gathering.arrange", lambda *_: None)  # The layout decides no result.
    rng = Random(seed)
    before, after, old, new = versions(rng)
    assert_trace_and_why_agree(run, after, new, rng)
    assert_diff_agrees(run, old, new, known={*elements_of(before)})
    assert_view_agrees(new)
    assert_export_agrees(run, new)
    assert_fix_breaks_nothing(new, safe=seed % 2 == 0)


@pytest.mark.parametrize("seed", seeds(6))
def test_diff_passes_no_broken_route_that_it_does_not_list(run, seed, monkeypatch):
    monkeypatch.setattr("momlint.answers.routed.difference.MAX_PROMISED", 0)
    monkeypatch.setattr("momlint.answers.routed.difference.MAX_ENTRIES", 1)
    before, _, old, new = versions(Random(seed))
    if broken_routes(old, new, known={*elements_of(before)}):
        assert run("diff", "old.yaml", "new.yaml").code in (1, 3)
    else:
        assert run("diff", "new.yaml", "new.yaml").code == 0

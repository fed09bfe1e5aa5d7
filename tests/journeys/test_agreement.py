"""After one random edit, `check`, `diff`, `why`, `view` and `fix` all agree with an independent walker.

``MOMLINT_TEST_SEEDS=1000:4000`` selects other seeds.
"""

import json
import os
from itertools import permutations
from pathlib import Path
from random import Random

import pytest
import yaml

from momlint.lint import Options
from momlint.tools.fixing.fixer import Fixer
from momlint.tools.view.gathering import gather
from momlint.tools.view.showing import faults_in
from tests.journeys.route_walker import Walker, edited, name_of, random_topology
from tests.support.budget import ALL

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]

SEEDS = range(*map(int, os.environ.get("MOMLINT_TEST_SEEDS", "0:1000" if ALL else "0:40").split(":")))
VIOLATED = ("late", "lost")
#: The rules that report only a required route that does not hold.
ROUTE_RULES = {"MOM301", "MOM302", "MOM303", "MOM502", "MOM506", "MOM601", "MOM602"}


def write(file, topology):
    sections = {key: value for key, value in topology.items() if value}
    Path(file).write_text(yaml.safe_dump(sections, sort_keys=False, default_flow_style=None, width=200))
    return Walker(topology)


def assert_check_agrees(run, new):
    result = run("check", "new.yaml", "--engine", "graph", "--no-cache", "--format", "json")
    report = json.loads(result.out)
    walks = [(route[0], new.route(failed, *route)) for failed in new.scenarios() for route in new.routes()]
    violated = {topic for topic, walk in walks if walk.status in VIOLATED}
    holding = {entry["topic"] for entry in report["verdict"]["requirements"] if entry["state"] == "holds"}
    assert violated.isdisjoint(holding)
    if violated:
        assert result.code == 1
    else:
        assert ROUTE_RULES.isdisjoint(finding["code"] for finding in report["findings"])
    over_budget = {
        finding["data"]["topic"] for finding in report["findings"] if finding["code"] in ("MOM601", "MOM602")
    }
    assert over_budget == {topic for topic, walk in walks if walk.status == "late"}


def assert_diff_agrees(run, old, new):
    cases = [(failed, failed) for failed in new.scenarios() if old.knows(failed) and new.knows(failed)]
    cases += [(old.colours[name], failed) for name, failed in new.colours.items() if name in old.colours]
    expected = set()
    for was_failed, failed in cases:
        for route in new.routes():
            before, after = old.route(was_failed, *route).status, new.route(failed, *route).status
            stops_holding = before == "holds" and after in VIOLATED
            is_newly_lost = before == "late" and after == "lost"
            # Under the same failure, only an edit of `takeover` brings an end up or down.
            is_newly_required = before == "down" and after in VIOLATED
            loses_takeover = before in ("holds", "late") and after == "down"
            if stops_holding or is_newly_lost or (was_failed == failed and (is_newly_required or loses_takeover)):
                expected.add((*route[1:], failed))
    result = run("diff", "old.yaml", "new.yaml", "--format", "json")
    broken = set()
    for change in json.loads(result.out)["changes"]:
        if change["change"] == "broken":
            failures = (frozenset(failure["failed"]) for failure in change["failures"])
            broken.update((change["source"], change["destination"], failed) for failed in failures)
    assert broken == expected
    # A route may also fail in another way than before, or under a failure that only the new version requires.
    faults = [
        {
            (route, failed, walker.route(failed, *route).status)
            for failed in walker.scenarios()
            for route in walker.routes()
        }
        for walker in (old, new)
    ]
    before, after = ({fault for fault in version if fault[2] in VIOLATED} for version in faults)
    if expected or (after and not before):
        assert result.code == 1
    elif result.code:
        assert error_codes(run, "new.yaml") - error_codes(run, "old.yaml") or after - before


def error_codes(run, file):
    findings = json.loads(run("check", file, "--engine", "graph", "--no-cache", "--format", "json").out)["findings"]
    errors = [finding for finding in findings if finding["severity"] == "error"]
    return {(error["code"], topic) for error in errors for topic in error.get("affected", {}).get("topics") or [""]}


def assert_why_agrees(run, new, rng):
    _, source, dest = rng.choice([*new.routes()])
    colour, failed = rng.choice([*new.colours.items()])
    walks = [new.route(failed, *route) for route in new.routes() if route[1:] == (source, dest)]
    ends = "--from", source, "--to", dest
    answer = json.loads(
        run("why", "new.yaml", *ends, "--scenario", colour, "--engine", "graph", "--format", "json").out
    )
    assert answer["arrives"] == (walks[0].status in ("holds", "late"))
    assert answer["holds"] == all(walk.status == "holds" for walk in walks)
    if not answer["arrives"]:
        return
    assert tuple(answer["walk"]) == walks[0].path
    needed = set()
    for link in new.topology["links"]:
        without = Walker(new.topology | {"links": [other for other in new.topology["links"] if other is not link]})
        if without.follow(failed, walks[0].path[0], walks[0].path[-1]).status == "lost":
            needed.add(f"link {name_of(link)}")
    assert {line["name"] for line in answer["lines"] if line["kind"] == "link"} == needed
    assert sum(line["kind"] == "link" for line in answer["path"]) == len(walks[0].path) - 1


def assert_view_agrees(new):
    content = gather(["new.yaml"], Options(engine="graph"))
    (picture,) = content.pictures
    brokers = [broker.id for broker in picture.brokers]
    states = {state.name: number for number, state in enumerate(picture.states) if state.kind == "colour"}
    has_other_errors = any(
        finding.severity == "error" and finding.code not in ROUTE_RULES for finding in content.report.findings
    )
    for colour, failed in new.colours.items():
        walks = [(route[0], new.route(failed, *route)) for route in new.routes()]
        for requirement in picture.requirements:
            statuses = {walk.status for topic, walk in walks if topic == requirement.record.topic}
            result = requirement.others.get(states[colour], requirement.usual).result
            assert (result == "fails") == (not statuses.isdisjoint(VIOLATED)), (colour, requirement.record.topic)
        red = {brokers[number] for number in faults_in(picture, states[colour])[1]}
        violated = [walk for _, walk in walks if walk.status in VIOLATED]
        assert {walk.path[0] for walk in violated} <= red, colour
        assert violated or has_other_errors or not red, colour


def assert_fix_breaks_nothing(new, *, safe):
    (result,) = Fixer(Options(), safe=safe).fix(["new.yaml"])
    if not result.contents:
        assert not result.gone
        return
    fixed = Walker(yaml.safe_load(result.contents["new.yaml"]))
    for failed in new.scenarios():
        for route in new.routes():
            assert new.route(failed, *route).status != "holds" or fixed.route(failed, *route).status == "holds"
    for failed in new.colours.values():
        for ends in permutations(new.topology["brokers"], 2):
            assert new.follow(failed, *ends).status != "holds" or fixed.follow(failed, *ends).status == "holds"
    left = [(finding.code, finding.data) for finding in result.left if finding.data]
    assert result.gone
    assert not [finding for finding in result.gone if (finding.code, finding.data) in left]


@pytest.mark.parametrize("seed", SEEDS)
def test_all_commands_agree_with_the_walker(run, seed, monkeypatch):
    monkeypatch.setattr("momlint.tools.view.gathering.arrange", lambda *_: None)  # The layout decides no result.
    rng = Random(seed)
    topology = random_topology(rng)
    old, new = write("old.yaml", topology), write("new.yaml", edited(rng, topology))
    assert_check_agrees(run, new)
    assert_diff_agrees(run, old, new)
    assert_why_agrees(run, new, rng)
    assert_view_agrees(new)
    assert_fix_breaks_nothing(new, safe=seed % 2 == 0)


@pytest.mark.parametrize("seed", SEEDS if ALL else SEEDS[:10])
def test_diff_passes_no_broken_route_that_it_does_not_list(run, seed, monkeypatch):
    monkeypatch.setattr("momlint.analysers.routed.difference.MAX_PROMISED", 0)
    monkeypatch.setattr("momlint.analysers.routed.compared_scope.MAX_ENTRIES", 1)
    rng = Random(seed)
    topology = random_topology(rng)
    old, new = write("old.yaml", topology), write("new.yaml", edited(rng, topology))
    cases = [(failed, *route) for failed in new.scenarios() if old.knows(failed) for route in new.routes()]
    if any(old.route(*case).status == "holds" and new.route(*case).status in VIOLATED for case in cases):
        assert run("diff", "old.yaml", "new.yaml").code in (1, 3)
    else:
        assert run("diff", "new.yaml", "new.yaml").code == 0

"""The rules, z3's own search and a brute-force walker agree on delivery, with ties broken in any way."""

from random import Random

import pytest
import yaml

import momlint
from momlint.analysers.routed import analyser, second_opinion
from momlint.analysers.routed.smt import engine
from tests.analysers.routed.budgets.walker import loses_messages, random_topology
from tests.support.budget import examples


def with_many_ties(rng):
    """Return a random topology in which ties often meet static or fixed routes, and few failures hide them."""
    topology = random_topology(rng)
    if rng.random() < 0.3:
        return topology
    for link in topology["links"]:
        link["cost"] = 1
    at, via = rng.sample(rng.choice(topology["links"][:3])["between"], 2)
    topology["routing"] = {
        "after_failure": rng.choice(["heal", "heal", "keep"]),
        "static_rows": rng.choice(["keep", "withdraw"]),
        "tables": {at: {via: [name for name in topology["brokers"] if name != at]}},
    }
    for topic in topology["topics"].values():
        del topic["subscribers"][1:]
    if rng.random() < 0.7:
        topology["failures"]["tolerate"] = {"brokers": 1, "among": [rng.choice([*topology["brokers"]])]}
    return topology


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(examples(600)))
def test_both_engines_agree_with_a_walker(monkeypatch, seed):
    topology = with_many_ties(Random(seed))
    losing = {name for name, topic in topology["topics"].items() if loses_messages(topology, topic)}
    faults, tied = [], set()
    confirm_delivery, drafts = second_opinion.confirm_delivery, analyser.RoutedAnalysis.drafts

    def always_search(context, silent):
        faults.append(context.ask.delivery_fault(context.topology, context.overlay, []))
        confirm_delivery(context, silent)

    def record_ties(analysis):
        for draft in drafts(analysis):
            tied.update(draft.affected.topics if draft.code == "MOM307" else ())
            yield draft

    monkeypatch.setattr(engine, "expected_run_seconds", lambda overlay: 60)
    monkeypatch.setattr(second_opinion, "confirm_delivery", always_search)
    monkeypatch.setattr(analyser.RoutedAnalysis, "drafts", record_ties)
    report = momlint.check_text(yaml.safe_dump(topology, sort_keys=False))

    assert not [finding for finding in report.findings if finding.code in ("MOM102", "MOM901", "MOM902")]
    assert isinstance(faults[0], str) if losing else faults[0] is None
    assert tied <= losing
    assert losing.isdisjoint(entry.topic for entry in report.verdict.requirements if entry.state == "holds")
    if report.verdict.status == "proved":
        assert not any(entry.trusted for entry in report.verdict.properties)

"""z3's own search for a lost message agrees with the reference. It derives failover and the exemptions itself."""

from random import Random

import pytest

from momlint.rules.routed import proof
from momlint.solvers.routed import engine
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_generator import edited, sound_topology
from tests.reference.routed_series import checked
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.parametrize("unprotected", [False, True])
def test_the_solver_agrees_with_the_reference(monkeypatch, seed, unprotected):
    rng = Random(seed)
    absent = dict.fromkeys(["one_uplink", "recovery", "colours", "hop_budgets", "latency_budgets"], False)
    topology = edited(rng, sound_topology(rng, unprotected=unprotected, **absent))
    topology["routing"].pop("uplinks", None)
    topology["failures"].pop("colours", None)  # The script leaves the cut of a colour to MOM506.
    answers, confirm_delivery = [], proof.confirm_delivery

    def always_search(levels, silent):
        (context,) = levels
        answers.append(context.ask.delivery_fault(context.topology, context.overlay, []))
        confirm_delivery(levels, silent)

    monkeypatch.setattr(engine, "expected_run_seconds", lambda overlay: 60)
    monkeypatch.setattr(proof, "confirm_delivery", always_search)
    report = checked(topology, "auto")

    assert not [finding for finding in report.findings if finding.code in ("MOM102", "MOM901", "MOM902")]
    assert isinstance(answers[0], str) if any(RoutedNetwork(topology).faults().values()) else answers[0] is None
    if report.verdict.status == "proved":
        assert not any(entry.trusted for entry in report.verdict.properties)

"""Compares the colours that are checked through their base with the reference, and with the check of each colour."""

import random

import pytest

import momlint
from momlint.prove.bridged.failures.survival import Survival
from tests.reference.bridged import faults_of
from tests.reference.bridged_comparison import UNDECIDED, check
from tests.reference.bridged_generator import generate
from tests.support import reductions
from tests.support.budget import SCALE

SHARE_FROM = "momlint.prove.bridged.failures.colours.SHARE_FROM"


def with_leaves(seed):
    """Return a random file with two more leaves, which fail in colours together with other brokers."""
    document, rng = generate(seed), random.Random(seed)
    brokers = [*document["brokers"]]
    for leaf in ("leaf1", "leaf2"):
        hub, standby = rng.sample(brokers, 2)
        link = {"id": f"to-{leaf}", "between": [leaf, hub]}
        if rng.random() < 0.5:
            link["alternatives"] = {hub: [standby]}
        document["brokers"][leaf] = {"transit": False}
        document["links"].append(link)
        for entry in document.get("topics", {}).values():
            role = rng.choice(["publishers", "subscribers", None, None])
            if role in entry and "never" not in entry:
                entry[role] = [*entry[role], leaf]
    colours = document.setdefault("failures", {}).setdefault("colours", {})
    for base in ([], [rng.choice(brokers)]):
        for leaves in (["leaf1"], ["leaf2", rng.choice(brokers)], ["leaf1", "leaf2"]):
            colours[f"added{len(colours)}"] = sorted({*base, *leaves})
    return document


def results(report):
    """Return the results, without MOM901. A colour need not repeat a search that normal operation has given up."""
    findings = [finding for finding in report.findings if finding.code != UNDECIDED]
    return findings, report.verdict.requirements, report.proof.exempt_routes, report.proof.exemptions


def compare(seed, monkeypatch):
    """Check one file with and without bases. Return the number of colours that their base has decided."""
    document, decided = with_leaves(seed), []
    in_harmless_colour = Survival.in_harmless_colour

    def recording(survival, scenario, *exemptions):
        decided.append(scenario)
        return in_harmless_colour(survival, scenario, *exemptions)

    with monkeypatch.context() as patch:
        patch.setattr(Survival, "in_harmless_colour", recording)
        report = check(document, reduced=True)
        patch.setitem(reductions.THRESHOLDS, SHARE_FROM, 1 << 30)
        assert results(report) == results(check(document, reduced=True)), seed
    assert not report.failures, seed
    if report.verdict.status is momlint.Status.PROVED:
        assert not [*faults_of(document)], seed
    return len(decided)


@pytest.mark.slow
def test_a_base_changes_no_result(monkeypatch):
    count = 6 * SCALE
    decided = [compare(seed, monkeypatch) for seed in range(count)]
    assert sum(map(bool, decided)) > count / 4

"""Compares the check of stores with an oracle that tries every placement and failure."""

from __future__ import annotations

import random
import re
from collections import Counter

import pytest

from momlint.model.bridged.network import net_of
from momlint.model.facts.stores import majority
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.certificates.bridged.stores import proved_stores
from momlint.rules.bridged.analyser import check_only_requirements
from momlint.rules.interface import Request
from tests.prove.stores import oracle
from tests.prove.stores.networks import TOPIC, Network, cluster, random_network, store, topic
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(20))
@pytest.mark.sample(7)
def test_a_random_network_agrees_with_the_oracle(seed: int) -> None:
    network = random_network(seed)
    expected = oracle.faults(network)
    drafts, outcome = network.check()
    (record,) = outcome.proof.requirements
    assert not outcome.verdicts
    assert {draft.code for draft in drafts} == ({"MOM504"} if expected else set())
    assert ("MOM504" in record.violated) == bool(expected)
    assert any("stops the link" not in draft.message for draft in drafts) == ("end" in expected)
    for draft in drafts:
        failed = frozenset(_expanded(network, draft.data["failed"]))
        assert any(failed <= declared and oracle.fault(network, declared) for declared in oracle.failures(network))
    (alone,) = check_only_requirements(network.load(), Request(lambda _: True, "graph"))
    assert ("MOM504" in alone.violated) == bool(expected)


def _expanded(network: Network, names):
    members = {own.name: [member.name for member in own.members] for own in network.clusters}
    return (part for name in names for part in network.groups.get(name) or members.get(name) or [name])


@pytest.mark.slow
def test_the_checker_of_certificates_counts_as_the_oracle_does() -> None:
    for network in map(random_network, seeds(60)):
        proved = proved_stores(net_of(network.load().topology), [TOPIC]).get("stores", [])
        for own in network.clusters:
            members = {member.name for member in own.members}
            partial = [failed for failed in oracle.failures(network) if members & failed and members - failed]
            writable = {
                needed.name or TOPIC
                for needed in oracle.stores_at_ends(network, own)
                if partial and all(oracle.states(own, needed, failed) == {True} for failed in partial)
            }
            assert {name for of, _, _, name, *_ in proved if of == own.name} == writable


@pytest.mark.slow
def test_the_random_networks_have_each_kind_of_result() -> None:
    results = Counter(min(oracle.faults(random_network(seed)), default="") for seed in range(60))
    assert min(results[kind] for kind in ("", "end", "way")) >= 8


@pytest.mark.parametrize("seed", seeds(30))
def test_following_the_advice_keeps_the_store_writable(seed: int) -> None:
    rng = random.Random(seed)
    size, copies, needs = rng.randint(2, 6), rng.randint(1, 4), rng.choice([None, 1, 2, 3])

    def network_of(size, copies, needs):
        held = store("q", copies) if needs is None else topic("q", copies, needs)
        return Network([], [cluster("a", size, held)], "a", "a", "q", Tolerate(brokers=1 + seed % 2))

    drafts, _ = network_of(size, copies, needs).check(engine="graph")
    assert bool(drafts) == bool(oracle.faults(network_of(size, copies, needs)))
    if drafts:
        advice = drafts[0].help.partition("alternatively")[0]

        def advised(pattern, present):
            return int(found[1]) if (found := re.search(pattern, advice)) else present

        copies, lowered = advised(r"copies to (\d+)", copies), advised(r"minimum to (\d+)", needs)
        assert ("more brokers" in advice) == (copies > size)
        assert lowered == needs or lowered >= 2
        assert needs is not None or copies - majority(copies) >= 1
        assert not oracle.faults(network_of(max(size, copies), copies, lowered))

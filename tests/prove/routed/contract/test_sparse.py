"""MOM306 reports the routes that lose messages although no topic needs them."""

from collections import defaultdict
from itertools import permutations
from random import Random

import pytest

from tests.reference.routed import NORMAL, RoutedNetwork
from tests.reference.routed_answers import first_hops, topology_with_tables
from tests.reference.routed_generator import add_random_row, sound_topology
from tests.reference.routed_series import checked, text_of
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


def missing_routes(network):
    """Map each broker to the reachable destinations that other brokers send to it but that it has no route for."""
    found = defaultdict(set)
    for scenario in network.scenarios() if network.recovery else [NORMAL]:  # MOM502 covers static tables in failures.
        hops = first_hops(network, scenario)
        for (_, dest), via in hops.items():
            if via != dest and (via, dest) not in hops and dest in network.reachable(scenario.failed, via):
                found[via].add(dest)
    return dict(found)


def test_a_missing_route_is_reported_once_at_its_table():
    sizes = set()
    for seed in seeds(12):
        rng = Random(seed)
        topology = topology_with_tables(rng, share=rng.choice([0, 0.3, 0.7]))
        lines, reported = text_of(topology).splitlines(), {}
        for finding in checked(topology).findings:
            assert finding.code not in {"MOM302", "MOM303", "MOM304", "MOM403", "MOM404", "MOM405", "MOM408"}, seed
            if finding.code == "MOM306":
                broker = finding.data["broker"]
                assert broker not in reported, seed
                reported[broker] = set(finding.data["destinations"])
                assert broker not in RoutedNetwork(topology).recovery or broker in lines[finding.span.start.line - 1]
        assert reported == missing_routes(RoutedNetwork(topology)), seed
        sizes.add(min(len(reported), 2))
    assert sizes >= {0, 2}


def unused_losses(network):
    """Return the pairs that no topic needs, and that lose a message although it has a path."""
    unused, lost = set(permutations(network.brokers, 2)) - {route[1:] for route in network.routes()}, set()
    for scenario in network.scenarios():
        for source, dest in unused - lost:
            has_path = source not in scenario.failed and dest in network.reachable(scenario.failed, source)
            if has_path and network.paths(scenario, source, dest)[0].end != "arrived":
                lost.add((source, dest))
    return lost


def test_the_reductions_count_the_unused_losses_of_static_rows():
    with_losses = 0
    for seed in seeds(12):
        rng = Random(seed)
        plain = dict.fromkeys(["recovery", "tables", "keep", "one_uplink", "takeover"], False)
        topology = sound_topology(rng, topics=True, edges=True, static_rows=True, **plain)
        add_random_row(rng, topology)
        if (network := RoutedNetwork(topology)).is_sound():
            findings, lost = checked(topology, is_reduced=True).findings, unused_losses(network)
            latent = [finding.affected.pairs for finding in findings if finding.code == "MOM306"]
            assert max(latent, default=0) <= len(lost) <= sum(latent), seed
            with_losses += bool(lost)
    assert with_losses

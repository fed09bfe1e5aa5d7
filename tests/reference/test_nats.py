"""Compares `check` with the reference for NATS clusters: deliveries, duplicates, hops and latencies."""

import random
from contextlib import nullcontext
from itertools import combinations, product

import pytest

import momlint
from tests.deployments.designs.kind_estates import ClusteredEstate, design_of, topology_text
from tests.reference.nats import faults_of
from tests.support.budget import seeds
from tests.support.reductions import forced_reductions
from tests.support.repositories import write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository", "without_causes")]


def timed_links(estate, latency):
    """Return the links of an estate with their latencies. The servers discover none."""
    links = []
    for servers in estate.clusters.values():
        links += ({"between": [*ends], "kind": "route"} for ends in combinations(servers, 2))
    for first, second in combinations(estate.hubs if estate.gateways else (), 2):
        pairs = product(estate.clusters[first], estate.clusters[second])
        links += ({"between": [*ends], "kind": "gateway"} for ends in pairs)
    for link in estate.links():
        if link["kind"] == "leaf":
            leaf, hubs = link["between"]
            links += (link | {"between": [leaf, hub]} for hub in ([hubs] if isinstance(hubs, str) else hubs))
    return [link | {"latency_ms": latency(link["kind"], *link["between"])} for link in links]


@pytest.mark.parametrize("seed", seeds(6))
@pytest.mark.sample(2)
def test_check_agrees_with_the_reference(seed):
    estate, draw = ClusteredEstate(f"reference {seed}", most_servers=15), random.Random(seed)

    def latency(kind, first, second):
        # A leaf link has one latency, because the file cannot give one to a server that it only learns.
        ends = [first] if kind == "leaf" else sorted((first, second))
        return random.Random(f"{seed} {kind} {ends}").choice([1, 4, 9])

    if seed % 2:
        del estate.requirements["failures"]["scenarios"]
    sections = design_of(estate)
    if seed % 4 == 3:
        estate.strict_servers = draw.choice([estate.clusters[name] for name in estate.hubs])[-1:]
        write(estate.files(), "deploy")
        sections = estate.sections_for_files("deploy")
    elif seed % 3:
        sections["links"] = timed_links(estate, latency)
        for topic in estate.requirements["topics"].values():
            topic.update(draw.choice([{"max_hops": draw.randint(2, 4)}, {"max_latency_ms": draw.randint(8, 24)}]))
    write({"topology.yaml": topology_text(sections, estate.requirements)})
    with forced_reductions() if seed % 5 in (0, 2) else nullcontext():
        report = momlint.check("topology.yaml", engine="auto" if seed % 5 < 2 else "graph", render=False)
    states = {entry.topic: entry.state for entry in report.verdict.requirements}
    failing, has_duplicates = faults_of(estate, latency)
    assert states == {subject: "fails" if subject in failing else "holds" for subject in estate.subjects}
    assert any(finding.code == "MOM804" for finding in report.findings) == has_duplicates

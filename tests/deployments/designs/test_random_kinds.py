"""Tests that a random NATS or Kafka design gets the verdict of its broker files, and matches them."""

import pytest

from momlint.findings.verdict import Property
from tests.deployments.designs.kind_estates import ClusteredEstate, KafkaEstate, NatsEstate, design_of, topology_text
from tests.support.budget import seeds
from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository", "without_causes")]


def checked(*sections):
    write({"topology.yaml": topology_text(*sections)})
    return check("topology.yaml")


def outcome(report):
    return report.verdict.status, {entry.topic: entry.state for entry in report.verdict.requirements}


def compare_verdicts(estate):
    """Assert that the design and the files of an estate get the same verdict, and return its status."""
    alone = checked(design_of(estate), estate.requirements)
    write(estate.files(), "deploy")
    # With `deployment`, loops and duplicates would also count on the topics that no requirement names.
    assert outcome(alone) == outcome(checked(estate.sections_for_files("deploy"), estate.requirements))
    assert alone.summary.undecided == 0
    return alone.verdict.status


def compare_links(estate):
    """Assert that the design of an estate matches the files that `compare_verdicts` has written."""
    design = design_of(estate)
    both = checked({"deployment": "deploy", "design": True}, design, estate.requirements)
    assert [finding.message for finding in both.findings if finding.code in ("MOM855", "MOM856")] == []
    # A design with a cycle has a finding of its own, and is not compared.
    has_cycle = any(finding.reason in ("leaf-cycle", "supercluster-loop") for finding in both.findings)
    assert has_cycle or Property.DESIGN in both.proof.checked


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.parametrize("estate_class", [NatsEstate, KafkaEstate])
def test_a_design_agrees_with_its_files(estate_class, seed):
    estate = estate_class(seed)
    compare_verdicts(estate)
    compare_links(estate)


@pytest.mark.parametrize("seed", seeds(3))
def test_a_design_of_nats_clusters_agrees_with_its_files(seed, record_property):
    estate = ClusteredEstate(seed)
    failures = estate.requirements["failures"]
    if seed % 3:  # The cut link fails most designs.
        del failures["scenarios"]
    if seed % 6 == 2:
        failures["tolerate"] = {"links": 1}
        failures.pop("takeover", None)
    # Few designs prove sixteen random routes.
    estate.requirements["topics"] = dict([*estate.requirements["topics"].items()][: 1 + seed % 4])
    record_property("servers", len(estate.brokers))
    record_property("status", compare_verdicts(estate).value)
    if seed % 10 == 0:
        compare_links(estate)

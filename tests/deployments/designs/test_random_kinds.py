"""Tests that a random NATS or Kafka design gets the verdict of its broker files, and matches them."""

import pytest

from momlint.findings.verdict import Property
from tests.deployments.designs.kind_estates import KafkaEstate, NatsEstate, design_of, topology_text
from tests.support.budget import ALL
from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


def checked(*sections):
    write({"topology.yaml": topology_text(*sections)})
    return check("topology.yaml")


def outcome(report):
    return report.verdict.status, {entry.topic: entry.state for entry in report.verdict.requirements}


def compare(estate):
    """Assert that the design and the files of an estate agree, and return the status of their verdict."""
    design = design_of(estate)
    alone = checked(design, estate.requirements)
    write(estate.files(), "deploy")
    # With `deployment`, loops and duplicates would also count on the topics that no requirement names.
    assert outcome(alone) == outcome(checked(estate.sections_for_files("deploy"), estate.requirements))
    both = checked({"deployment": "deploy", "design": True}, design, estate.requirements)
    assert [finding.message for finding in both.findings if finding.code in ("MOM855", "MOM856")] == []
    # A design with a cycle has a finding of its own, and is not compared.
    has_cycle = any(finding.reason in ("leaf-cycle", "supercluster-loop") for finding in both.findings)
    assert has_cycle or Property.DESIGN in both.proof.checked
    return alone.verdict.status


@pytest.mark.parametrize("seed", range(150 if ALL else 4))
@pytest.mark.parametrize("estate_class", [NatsEstate, KafkaEstate])
def test_a_design_agrees_with_its_files(estate_class, seed):
    compare(estate_class(seed))

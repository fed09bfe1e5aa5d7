"""The answers behind the commands lose a route of a design with clusters only if the reference finds a fault."""

import pytest

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.model.topology import Tolerate
from tests.reference.bridged_comparison import text_of
from tests.reference.cluster_generator import PRODUCTS, generate
from tests.reference.clusters import faults_of
from tests.support.budget import seeds
from tests.tools.lsp.renaming import opened_of


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.parametrize("seed", seeds(12, first=27))
@pytest.mark.sample(10)
def test_the_offered_scenarios_agree_with_the_reference(product, seed):
    design = generate(product, seed)
    (loaded,) = opened_of(text_of(design), "topology.yaml").topologies
    answers = BridgedAnswers(loaded.topology)
    tolerated, has_more = answers.sample_of_tolerated([])
    lost = 0
    for scenario in (answers.scenario(), *answers.declared(), *tolerated):
        lost += sum(counts["lost"] for counts in answers.counts(scenario).values())
    kinds = {fault.kind for fault in faults_of(design)}
    assert kinds or not lost
    # Only a finding offers the failure of a zone together with a further member.
    is_complete = not has_more and all(case.size == 1 for case in (loaded.topology.tolerate or Tolerate()).cases)
    if is_complete and "store" in kinds:
        assert lost

"""Builds the proof summary for the declared links of a managed service. Its product has already checked each link."""

from __future__ import annotations

from collections import Counter

from momlint.findings import Proof
from momlint.findings.verdict import Property, total_coverage
from momlint.model.network.content import ContentNetwork, passage_of
from momlint.model.network.managed_services import coverage_of


def proof_of_links(network: ContentNetwork, *, has_other_claims: bool) -> Proof:
    """Count the links that were checked. If there are none, the other claims about the network prove nothing."""
    passages = [*map(passage_of, network.declared_links)]
    coverage = total_coverage(map(coverage_of, passages))
    proof = Proof(coverage=coverage, faulty_links=sum(passage.status == "faulty" for passage in passages))
    links = frozenset([Property.LINKS])
    if sound := coverage.covered - proof.faulty_links:
        proof.checked, proof.assumed = links, {network.selection.assumption: sound}
        proof.assumed |= Counter(
            name for passage in passages if passage.status == "proved" for name in passage.assumptions
        )
    if proof.faulty_links:
        proof.violated = links
    if has_other_claims and not coverage.covered:
        proof.skipped = links
    return proof

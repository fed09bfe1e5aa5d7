"""Collects the proposed edits of brokers, links and filters, and sorts them so that the most likely is tried first.

For example, the correction of ``privte/#`` to ``private/#`` comes before the removal of a link. `Tier` sets that order.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.checking.advice.edits import DataEdit, Files
from momlint.checking.advice.proposals import brokers, filters, links
from momlint.checking.advice.proposals.records import Proposal
from momlint.checking.advice.symptoms import Fault
from momlint.model.facts.forwarding import implements_key

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.checking.advice.symptoms import Symptoms
    from momlint.findings import Finding

_KINDS: Final = (
    brokers.broker_edits,
    links.deduplication_edits,
    links.link_edits,
    brokers.selector_edits,
    filters.filter_edits,
    links.number_edits,
    links.cell_edits,
    links.further_links,
)


def proposals_for(symptoms: Symptoms, findings: Sequence[Finding]) -> list[Proposal]:
    """Return each proposal once, by tier and rating. None adds a key that the product cannot implement."""
    proposals = [*links.missed_cells(symptoms, findings), *filters.spelling_edits(symptoms, findings)]
    proposals += filters.syntax_edits(symptoms, findings)
    proposals += brokers.placement_edits(symptoms.estate, findings)
    proposals += brokers.standby_edits(symptoms.estate, findings)
    topology = symptoms.estate.topology
    # Without requirements, any edit that stops the messages would seem to repair a loop.
    states_all_traffic = bool(topology.topics or topology.subscriptions) and not topology.partial_topics
    if symptoms.samples and (states_all_traffic or Fault.EXCESS not in symptoms.faults):
        for edits_of_kind in _KINDS:
            proposals += edits_of_kind(symptoms)
    proposals = [proposal for proposal in proposals if implements_key(topology.product, proposal.new_key)]
    unique: dict[object, Proposal] = {}
    for proposal in sorted(proposals, key=lambda each: (each.tier, each.changes_requirement, -each.rating)):
        for variant in _at_use_and_anchor(proposal, symptoms.estate.files):
            unique.setdefault(variant.edits, variant)
    return list(unique.values())


def _at_use_and_anchor(proposal: Proposal, files: Files) -> Iterator[Proposal]:
    """Yield a proposal. If its value has an anchor, either this use of it is wrong, or the value is wrong for all."""
    edit, *others = proposal.edits
    if not isinstance(edit, DataEdit):
        yield proposal
        return
    document = files.documents[edit.file]
    paths = files.paths_of(document.find(edit.path))
    if len(paths) <= 1:
        yield proposal
        return
    uses = [path for path in paths if not str(path[0]).startswith("x-")]
    aliases = document.locate(edit.path, "value").via
    if len(uses) > 1 or others:
        yield proposal._replace(span=aliases[0] if aliases else proposal.span)
    if not others:
        yield proposal._replace(edits=(edit._replace(is_shared=True),))

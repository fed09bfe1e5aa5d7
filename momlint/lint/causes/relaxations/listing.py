"""Collects the relaxations of all kinds, the most likely first."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.relaxations import brokers, cells, filters, links, numbers, selectors, syntaxes
from momlint.lint.causes.relaxations.form import Relaxation, Tier
from momlint.lint.causes.symptoms import Fault
from momlint.lint.near_misses import Clues

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.findings import Finding
    from momlint.lint.causes.symptoms import Symptoms
    from momlint.lint.corrections import Corrector

_KINDS: Final = (brokers, links, selectors, filters, numbers, cells)
#: The rules about a name that nothing declares.
_UNKNOWN_NAMES: Final = frozenset({"MOM104", "MOM108", "MOM113"})
#: The search tries this many spellings from each of the two most likely groups.
_MAX_SPELLINGS: Final = 4


def relaxations_for(symptoms: Symptoms, findings: Sequence[Finding], corrector: Corrector) -> list[Relaxation]:
    """Return each relaxation once, by tier and rating."""
    relaxations = [*cells.missed_cells(symptoms, findings), *_spellings(symptoms, findings, corrector)]
    relaxations += syntaxes.relaxations(symptoms, findings)
    topology = symptoms.estate.topology
    # Without requirements, any edit that stops the messages would seem to repair a loop.
    states_all_traffic = bool(topology.topics or topology.subscriptions) and not topology.partial_topics
    if symptoms.samples and (states_all_traffic or Fault.EXCESS not in symptoms.faults):
        for kind in _KINDS:
            relaxations += kind.relaxations(symptoms)
    unique: dict[object, Relaxation] = {}
    for relaxation in sorted(relaxations, key=lambda each: (each.tier, each.changes_requirement, -each.rating)):
        unique.setdefault(relaxation.edits, relaxation)
    return list(unique.values())


def _spellings(symptoms: Symptoms, findings: Sequence[Finding], corrector: Corrector) -> Iterator[Relaxation]:
    """Yield the corrections of the words that resemble another word of the files."""
    unknown = [finding for finding in findings if finding.code in _UNKNOWN_NAMES]
    if not unknown and not (symptoms.estate.is_bridged and Fault.LOSS in symptoms.faults):
        return
    topics = [str(sample.data["topic"]) for sample in symptoms.samples if "topic" in sample.data]
    topics += [topic for sample in symptoms.samples if sample.affected for topic in sample.affected.topics[:1]]
    names = [symptoms.estate.names[broker] for broker in symptoms.focus[:_MAX_SPELLINGS]]
    names += [symptoms.estate.files.text_at(finding.file, finding.span) for finding in unknown[:_MAX_SPELLINGS]]
    groups = corrector.near_misses.ranked(Clues(topics, names, symptoms.cited))
    for rating in (4.0, 1.0):
        for miss in next(groups)[:_MAX_SPELLINGS]:
            edits = tuple(TextEdit(miss.file, span, new) for span, _, new in miss.replacements)
            is_required = miss.line in corrector.required
            yield Relaxation(Tier.SLIP, rating, miss.file, edits[0].span, edits, miss.text, "", is_required, miss)

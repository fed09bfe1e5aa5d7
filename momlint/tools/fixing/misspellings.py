"""Finds the only name that a misspelt host, queue, topic or broker can mean."""

from __future__ import annotations

from collections import Counter

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.phrasing import fields_of, phrases_in
from momlint.base.spelling import WORD, is_misspelling, only_misspelt
from momlint.findings import Finding
from momlint.model.opened import Opened


def misspelt_client_name(finding: Finding) -> tuple[str, str] | None:
    """Return the name in a client's setting that fails a requirement, and the required name."""
    copies = (copy for copy in (finding, *finding.repeats) if (copy.file, copy.span) == (finding.file, finding.span))
    for part in (part for copy in copies for part in phrases_in(copy.phrase)):
        if FaultTrait.MISSPELT_NAME in fault_of(part).traits:
            written, meant = str(fields_of(part)["name"]), str(fields_of(part)["meant"])
            return (written, meant) if is_misspelling(written, meant) else None
    return None


def misspelt_key(finding: Finding) -> tuple[str, str] | None:
    """Return an unknown key of a topology file, and the valid key that is one typing error away."""
    fields = fields_of(finding.phrase)
    if finding.code != "MOM102" or "near" not in fields:
        return None
    written, meant = str(fields_of(fields.get("message", "")).get("key", "")), str(fields["near"])
    return (written, meant) if is_misspelling(written, meant) else None


def misspelt_broker(finding: Finding, opened: Opened) -> tuple[str, str] | None:
    """Return an undeclared broker that is used once, and the only declared one that is an edit away.

    If the file has the undeclared spelling more often, the declaration is the mistake.
    """
    if FaultTrait.UNDECLARED_BROKER not in fault_of(finding.phrase).traits:
        return None
    written = str(fields_of(finding.phrase)["name"])
    declared = {broker.id for loaded in opened.topologies if loaded.topology for broker in loaded.topology.brokers}
    meant = only_misspelt(written, declared)
    if meant is None:
        return None
    sources = (source for loaded in opened.topologies for source, _ in loaded.documents if source.file == finding.file)
    words = Counter(WORD.findall(next((source.text for source in sources), "")))
    own, others = set(WORD.findall(written)), set(WORD.findall(meant))
    is_usual = sum(words[word] for word in own - others) > sum(words[word] for word in others - own) > 0
    return None if is_usual else (written, meant)

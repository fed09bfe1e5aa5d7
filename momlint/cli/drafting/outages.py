"""Explains why ``momlint init`` does not mark some entries as durable."""

from __future__ import annotations

from collections import defaultdict

from momlint.base.phrasing import counted, fields_of, listed
from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import DraftedTopic, labelled
from momlint.findings import Finding
from momlint.findings.verdict import Property

_MAX_NAMED = 5


def with_outage_remarks(draft: Requirements, trial: DraftChecker) -> Requirements:
    """Add a remark about the entries that cross a link and are not durable, with the causes that `check` would give."""
    exposed = [entry for entry in labelled(draft.entries) if not entry.is_durable and _may_cross_link(entry)]
    if not exposed:
        return draft
    durable = [entry._replace(is_durable=True) for entry in exposed]
    report = trial.report(Requirements(durable, restarts=draft.restarts, takeover=draft.takeover))
    by_cause: dict[object, list[Finding]] = defaultdict(list)
    for finding in report.findings:
        if Property.DURABILITY in finding.meaning.refutes:
            by_cause[finding.code, fields_of(finding.phrase).get("why")].append(finding)
    if not by_cause:
        exposed = [entry for entry in exposed if len(entry.brokers) > 1]
    if not exposed:
        return draft
    keys = listed([entry.key for entry in exposed], _MAX_NAMED)
    sentences = [f"The messages of {keys} during an outage."]
    for first, *others in [*by_cause.values()][:_MAX_NAMED]:
        if first.message.isprintable() and DraftedTopic(first.message, ()).is_writable:
            more = f" (and {counted(len(others), 'similar case')})" if others else ""
            sentences.append(f"{first.message[0].upper()}{first.message[1:]}{more}.")
    if not by_cause:
        sentences.append("momlint cannot prove that they are kept.")
    return draft.leaving(" ".join(sentences))


def _may_cross_link(entry: DraftedTopic) -> bool:
    """Return whether an entry names several brokers or a client. One pattern may stand for several brokers."""
    has_pattern = entry.min_matches > 1 and not entry.for_each
    return len(entry.brokers) > 1 or has_pattern or bool(entry.writers or entry.readers)

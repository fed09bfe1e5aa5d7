"""Names the requirements that a ``for_each`` has made by their topics.

Each requirement has a unique key. If several rows give the same one, the key also has the row's cells, as in
``sales/# for shop-1 eu``. Baselines, certificates and the verdict's JSON need that key, but a reader needs the topic.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from momlint.base.phrasing import Phrase
from momlint.findings import CheckedRequirement, Finding, Proof, Report
from momlint.findings.folded import Folded, abridged
from momlint.findings.guarantees import BEFORE_MATCH
from momlint.findings.masking.text import mask

_NAME = re.compile("`([^`]*)`")


class _TopicsByKey(Mapping[str, str]):
    """The result of `topics_by_key`. It unfolds the requirements only for a name that may be a folded key."""

    def __init__(self, requirements: Sequence[CheckedRequirement]) -> None:
        self._requirements = requirements
        self._abridged = _by_key(abridged(requirements))

    @cached_property
    def _whole(self) -> dict[str, str]:
        return _by_key(self._requirements) if isinstance(self._requirements, Folded) else self._abridged

    def __getitem__(self, name: str) -> str:
        may_be_folded = BEFORE_MATCH in name and name not in self._abridged
        return self._whole[name] if may_be_folded else self._abridged[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._whole)

    def __len__(self) -> int:
        return len(self._whole)

    def __bool__(self) -> bool:
        return bool(self._abridged)


def topics_by_key(proof: Proof) -> Mapping[str, str]:
    """Return the topic of each requirement whose key has cells. Both are masked, as the texts of a report are."""
    return _TopicsByKey(proof.requirements)


def _by_key(requirements: Sequence[CheckedRequirement]) -> dict[str, str]:
    return {mask(entry.topic): mask(entry.row.topic) for entry in requirements if entry.row and entry.row.is_in_key}


def with_topics(text: str, topics: Mapping[str, str]) -> str:
    """Replace each of some keys that a text has in backticks. A phrase keeps what identifies it."""
    changed = _NAME.sub(lambda name: f"`{topics.get(name[1], name[1])}`", text)
    if changed == text:
        return text
    return Phrase(changed, text.reason, text.fields, text.recorded) if isinstance(text, Phrase) else changed


def with_row_names(report: Report, *, keeps_keys: bool) -> Report:
    """Return a report whose findings name topics. With `keeps_keys`, their `affected` topics stay keys."""
    topics = topics_by_key(report.proof)
    # A row with a finding is never folded.
    of_cells = {entry.row.cells: entry.row.topic for entry in abridged(report.proof.requirements) if entry.row}
    return replace(report, findings=[_named(finding, topics, of_cells, keeps_keys) for finding in report.findings])


def _named(finding: Finding, topics: Mapping[str, str], of_cells: Mapping[str, str], keeps_keys: bool) -> Finding:
    affected, entry, cause = finding.affected, finding.shared_entry, finding.root_cause
    if affected is not None and not keeps_keys:
        affected = replace(affected, topics=tuple(dict.fromkeys(topics.get(key, key) for key in affected.topics)))
    if entry is not None:
        entry = entry._replace(topic=of_cells.get(entry.match, ""))
    if cause is not None:
        cause = cause._replace(message=with_topics(cause.message, topics), help=with_topics(cause.help, topics))
    return replace(
        finding,
        message=with_topics(finding.phrase, topics),
        help=with_topics(finding.help, topics),
        label=with_topics(finding.label, topics),
        related=tuple(replace(place, message=with_topics(place.message, topics)) for place in finding.related),
        repeats=tuple(_named(other, topics, of_cells, keeps_keys) for other in finding.repeats),
        affected=affected,
        shared_entry=entry,
        root_cause=cause,
    )

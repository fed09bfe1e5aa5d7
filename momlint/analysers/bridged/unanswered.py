"""Reports the queries about a bridged topology that have no answer: MOM901 and MOM902."""

from __future__ import annotations

from collections.abc import Iterable

from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Draft, Place


def unanswered(
    place: Place, undecided: Iterable[tuple[str, str]], disagreements: Iterable[tuple[str, str]]
) -> list[Draft]:
    """Return a finding for each undecided query and each disagreement. Both hold (subject, reason) pairs."""
    bug = "this is a bug in momlint; please report it with the topology and this message"
    drafts = [
        Draft("MOM901", place, phrase("undecided", subject=subject, why=why), help=_help(subject, why))
        for subject, why in undecided
    ]
    return drafts + [
        Draft("MOM902", place, phrase("engines-disagree", subject=subject, details=details), help=bug)
        for subject, details in disagreements
    ]


def _help(subject: str, why: str) -> str:
    """Return the help line for an undecided query."""
    from momlint.analysers.bridged.propagation.shards import TOO_MANY

    if why == TOO_MANY:
        return "topic rewrites in a cycle create too many topics; narrow the filters of those links"
    if reason_of(why) == "spec-topic-grows":
        return "remove the loop that rewrites the topic (MOM807), or restrict the specification to other topics"
    if reason_of(why) == "search-too-large":
        # A longer time limit does not change the size limits.
        if reason_of(subject) == "tolerance-check":
            return "lower `failures.tolerate` or narrow it with `among`; with `--engine graph`, try the default engine"
        return "fix any loop first, or narrow the filters and topics that the check covers"
    return "raise the time limit with `--timeout`"

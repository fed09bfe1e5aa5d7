"""Describes how many of the declared links a verdict covers, and why it omits the others."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import counted
from momlint.findings.verdict import Coverage, Omission

#: A short name for each reason.
OMISSIONS: Final = {
    Omission.EXTERNAL_DESTINATION: "external destination",
    Omission.UNCHECKED_TARGET_TYPE: "unchecked target type",
    Omission.GRANT_ELSEWHERE: "grant may be elsewhere",
    Omission.UNKNOWN_POLICY: "unknown policy",
    Omission.UNKNOWN_FILTER: "unknown filter",
    Omission.UNKNOWN_VALUE: "unknown value",
    Omission.UNDOCUMENTED: "undocumented behaviour",
}


def share(coverage: Coverage) -> str:
    """Return a count such as ``12 of 15 declared links``."""
    return f"{coverage.covered:,} of {counted(coverage.declared, 'declared link')}"


def links_claim(coverage: Coverage) -> str:
    """Return the claim that a proof makes about the covered links."""
    if coverage.covered == 1:
        return f"{share(coverage)} admits its sender and can match a message"
    return f"{share(coverage)} admit their senders and can match a message"


def covered_lines(coverage: Coverage) -> Iterator[str]:
    """Yield the share of covered links, if the input declares any such link."""
    if coverage.declared:
        yield f"Covered: {share(coverage)}."


def omitted_links(coverage: Coverage) -> str:
    """Count the omitted links by reason."""
    return ", ".join(f"{OMISSIONS[reason]} ({number:,})" for reason, number in coverage.omitted)

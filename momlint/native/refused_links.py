"""Reports a link that a broker's settings keep from connecting."""

from __future__ import annotations

from momlint.findings import Problem, Related, Severity
from momlint.native.form import At, NativeFile


def report_refused(native: NativeFile, at: At, message: str, help_: str, *related: Related) -> None:
    """Report MOM808 as a warning, because a proxy or a later change may let the link connect.

    The link stays in the topology, so that a loop through it is still found.
    """
    file = native.texts[at.text][0]
    native.problems.append(
        Problem("MOM808", at.span, message, help_, related, file, "connection fails", severity=Severity.WARNING)
    )


def is_fully_read(native: NativeFile) -> bool:
    """Return whether no unread input can add settings to a broker."""
    return not any(one.code in ("MOM101", "MOM813", "MOM816") for one in native.problems)

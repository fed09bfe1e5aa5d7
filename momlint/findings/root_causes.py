"""Defines the root cause that several findings share, and the proof that a change loses with a finding."""

from __future__ import annotations

from typing import NamedTuple

from momlint.findings.locations import Related, Span


class TextEdit(NamedTuple):
    """Puts `text` in place of a `span` of a `file`."""

    file: str
    span: Span
    text: str


class CountedCut(NamedTuple):
    """The numbers of `brokers` and `routes` that a failure cuts off. `colour` and `failed` are those of its witness."""

    colour: str | None
    failed: tuple[str, ...]
    brokers: int
    routes: int


class CutExtent(NamedTuple):
    """All the `brokers` of publishers and subscribers that some failures cut off, and the counts for each failure."""

    brokers: tuple[str, ...]
    cuts: tuple[CountedCut, ...]
    #: The further failures of the same findings, whose brokers are not counted.
    uncounted_failures: int

    def cut_by(self, colour: str | None, failed: tuple[str, ...]) -> CountedCut | None:
        """Return the counts for the failure of a witness, if it has any."""
        return next((cut for cut in self.cuts if (cut.colour, cut.failed) == (colour, tuple(sorted(failed)))), None)


class RootCause(NamedTuple):
    """What some findings have in common. Reports for people show one block for them all.

    `line` is the entry or cell that needs the edit, with its label. It is None if no entry stands out, and `suspects`
    then has those that the findings depend on. An empty `help` leaves the finding's own.

    `instruction` describes an edit that has passed a check of the whole topology, with its line. `edits` make it,
    unless the layout prevents that. `decision` says why ``fix`` leaves it to the author, if it does. `stranded` names
    the brokers that are cut off on the findings' own routes, which may be examples. `extent` counts those of all
    routes. A `message` replaces that of the findings in the block.
    """

    line: Related | None
    help: str = ""
    edits: tuple[TextEdit, ...] = ()
    instruction: str = ""
    decision: str = ""
    suspects: tuple[Related, ...] = ()
    stranded: tuple[str, ...] = ()
    message: str = ""
    extent: CutExtent | None = None


class LostProof(NamedTuple):
    """Marks a finding that is an error because its change loses the proof of the `subject`.

    `former_severity` is the one that it has without a base. Both are empty if only the loss gives the finding.
    """

    subject: str = ""
    former_severity: str = ""

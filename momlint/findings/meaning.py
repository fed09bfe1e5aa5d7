"""Defines what a finding means for a proof. Each rule declares this in the ``verdict`` section of its file."""

from __future__ import annotations

import enum
from typing import NamedTuple

from momlint.findings.verdict import ACCEPTED_EXEMPTIONS, Condition, Property

_REPEATS = frozenset({Property.LOOP_FREEDOM, Property.DUPLICATE_FREEDOM})
_ARRIVAL = frozenset({Property.DELIVERY, Property.LINKS, Property.CLIENT_ACCESS})


class FindingRole(enum.StrEnum):
    """What a finding is about. With any role but `FAULT`, a part of the check is missing."""

    FAULT = "fault"
    #: Input that momlint skipped because it is invalid or unknown.
    UNREAD = "unread"
    #: Valid input that momlint could not evaluate.
    GAP = "gap"
    UNDECIDED = "undecided"
    BUG = "bug"


class LinkEffect(enum.StrEnum):
    """What a finding shows about the link at its location: it delivers nothing, or it may lose messages."""

    BROKEN = "broken"
    DOUBTED = "doubted"


class Hypothesis(enum.StrEnum):
    """A value of incomplete input that can make a finding untrue."""

    MORE_ROUTES = "more-routes"
    WIDER_FILTERS = "wider-filters"
    BLOCKED_ROUTES = "blocked-routes"
    #: A filter has its real text, where momlint has put a sample in place of an unknown value.
    REAL_FILTERS = "real-filters"


class Meaning(NamedTuple):
    """What a finding means for a proof. The default is that of a custom rule.

    `fault` and `faults` are the singular and plural noun in the verdict. The finding shows that the properties in
    `refutes` are false, and that those in `doubts` may be. If it does neither, `unaffected` explains why. With `link`,
    its doubts apply only to the requirements that need the link, and `condition` is the one that the link does not
    meet.

    The finding is withdrawn if it disappears under a hypothesis in `withdrawn_by`. A hypothesis is one extreme of the
    unknown input, so it can confirm only a finding that `is_monotone`.
    """

    fault: str = "custom rule violation"
    faults: str = "custom rule violations"
    refutes: frozenset[Property] = frozenset()
    doubts: frozenset[Property] = frozenset()
    unaffected: str = ""
    role: FindingRole = FindingRole.FAULT
    link: LinkEffect | None = None
    withdrawn_by: frozenset[Hypothesis] = frozenset()
    is_monotone: bool = True
    condition: Condition = Condition.START
    #: The clause of the verdict if the finding doubts `Property.LINKS`.
    obstacle: str = "a link may not connect"
    #: The condition that the verdict assumes if the user accepts the finding, by hiding it or lowering its severity.
    accepted_as: str = ""
    #: Whether it says that messages are lost or that a link does not work, even if no checked property depends on it.
    shows_loss: bool = False
    #: Whether the files only suggest the fault, or momlint could not analyse the part that decides it.
    is_uncertain: bool = False

    @property
    def is_acceptable(self) -> bool:
        """Return whether hiding the finding or lowering its severity restores the proof."""
        return bool(self.accepted_as)

    @property
    def fails_unless_accepted(self) -> bool:
        """Return whether the properties in `doubts` fail, unless the user accepts that some routes are exempt."""
        return self.accepted_as == ACCEPTED_EXEMPTIONS

    @property
    def affects_verdict(self) -> bool:
        """Return whether the finding can stop a proof."""
        return bool(self.refutes or self.doubts) or self.role is not FindingRole.FAULT

    @property
    def is_about_repeats(self) -> bool:
        """Return whether the finding shows that a message reaches a broker twice, or would without loop prevention."""
        return not _REPEATS.isdisjoint(self.refutes) or (bool(self.doubts) and self.doubts <= _REPEATS)

    @property
    def warns_of_loss(self) -> bool:
        """Return whether a passing status would contradict the finding, if it is reported as a warning."""
        return self.shows_loss or not _ARRIVAL.isdisjoint(self.doubts)

    def as_note(self) -> Meaning:
        """Return the meaning of a finding that its check has lowered to a note, because it is harmless."""
        if self.role is not FindingRole.FAULT:
            return self
        return self._replace(refutes=frozenset(), doubts=frozenset(), link=None, accepted_as="")


#: What the findings of a custom rule mean, by their reason. A tie or a standby withholds the proof.
CUSTOM_MEANINGS = {
    "": Meaning(),
    "tie-breaks-rule": Meaning(
        fault="custom rule that depends on a tie",
        faults="custom rules that depend on a tie",
        doubts=frozenset({Property.DELIVERY}),
    ),
    "standby-breaks-rule": Meaning(
        fault="custom rule that a standby breaks",
        faults="custom rules that a standby breaks",
        doubts=frozenset({Property.DELIVERY, Property.DUPLICATE_FREEDOM}),
    ),
}

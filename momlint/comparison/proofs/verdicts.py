"""Compares the verdicts of one topology in two revisions, and lists the properties and requirements that are lost."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import counted, joined
from momlint.findings.verdict import STATED, Property, PropertyState, RequirementState, State, Status, Verdict

PROOF_LOST: Final = "MOM858"
#: A claim in one of these states is not lost. An undecided check has its own finding and exit code.
_KEPT: Final = (State.HOLDS, State.UNDECIDED)


class Losses(NamedTuple):
    """The requirements and the properties that a change takes from a proof, in their new states."""

    requirements: Sequence[RequirementState] = ()
    properties: Sequence[PropertyState] = ()

    @property
    def claims(self) -> list[RequirementState | PropertyState]:
        """Return them all."""
        return [*self.requirements, *self.properties]

    @property
    def subject(self) -> str:
        """Name the requirements, or else the properties, as in "`orders` and 2 more requirements"."""
        topics = [*dict.fromkeys(requirement.topic for requirement in self.requirements)]
        if len(topics) > 1:
            return f"`{topics[0]}` and {counted(len(topics) - 1, 'more requirement')}"
        if topics:
            return f"the requirement `{topics[0]}`"
        return joined([entry.name.replace("-", " ") for entry in self.properties])


def may_have_lost(verdict: Verdict) -> bool:
    """Return whether a topology file states a promise, and something in its verdict does not hold."""
    states_promise = bool(verdict.requirements) or any(entry.name in STATED for entry in verdict.properties)
    claims: list[RequirementState | PropertyState] = [*verdict.requirements, *verdict.properties]
    return states_promise and any(claim.state not in _KEPT for claim in claims)


def losses_between(old: Verdict, new: Verdict) -> Losses:
    """Return what held in the `old` verdict and no longer does. If that was a proof, new claims count too."""
    was_proved = old.status is Status.PROVED
    held_topics: dict[str, bool] = {}
    for requirement in old.requirements:
        held_topics[requirement.topic] = held_topics.get(requirement.topic, True) and requirement.state is State.HOLDS
    held_properties = {entry.name: entry.state is State.HOLDS for entry in old.properties}

    requirements = []
    # One finding may stand for an old duplicate and a new one. The comparison of routes then finds the new one.
    had_duplicates = not held_properties.get(Property.DUPLICATE_FREEDOM, True)
    for requirement in new.requirements:
        if had_duplicates and requirement.has_only_duplicates:
            continue
        if requirement.state not in _KEPT and held_topics.get(requirement.topic, was_proved):
            requirements.append(requirement)
    properties = []
    for entry in new.properties:
        if entry.state not in _KEPT and held_properties.get(entry.name, was_proved):
            properties.append(entry)
    return Losses(requirements, properties)

"""Reports MOM853: no client can ever take a step."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.analysers.clients.form import ClientConstant
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.validation.nearest import did_you_mean

if TYPE_CHECKING:
    from momlint.analysers.clients.form import PubsubRole
    from momlint.analysers.clients.queries import ClientQueries


def find(queries: ClientQueries) -> Iterator[Draft]:
    """Yield a finding for each unreachable step. Steps that depend on it become related locations."""
    for number, role in enumerate(queries.form.roles):
        if role.count == 0:
            continue  # The role is deliberately empty.
        dead = [step for step in range(len(role.steps)) if queries.takes(number, step) is False]
        roots, follows = _roots(role, dead)
        for step in roots:
            reason, help_ = _why(role, step, dead)
            yield Draft(
                "MOM853",
                role.steps[step].place,
                phrase("unreachable-step", step=step + 1, role=role.name, why=reason),
                help=help_,
                related=tuple(
                    RelatedDraft(role.steps[other].place, "this step is unreachable as a result")
                    for other in follows.get(step, ())
                ),
                label="unreachable step",
                data={"role": role.name, "step": step + 1},
            )


def _roots(role: PubsubRole, dead: list[int]) -> tuple[list[int], dict[int, list[int]]]:
    """Return the unreachable steps that are root causes, and the dependent steps of each.

    A step is dependent if only unreachable steps lead to its source states.
    """
    # Find the states that clients reach, and the first unreachable step that leads to each state.
    alive = {role.start}
    leads: dict[int, int] = {}
    for number, step in enumerate(role.steps):
        if number not in dead:
            alive |= step.sources if step.target is None else {step.target}
        elif step.target is not None:
            leads.setdefault(step.target, number)
    # Map each dependent step to the step before it.
    cause: dict[int, int] = {}
    for number in dead:
        sources = role.steps[number].sources
        before = [leads[state] for state in sorted(sources) if state in leads and leads[state] != number]
        if before and sources.isdisjoint(alive):
            cause[number] = before[0]
    # Follow those causes back to a root.
    follows: dict[int, list[int]] = {}
    roots = []
    for number in dead:
        first, seen = number, {number}
        while first in cause and cause[first] not in seen:
            first = cause[first]
            seen.add(first)
        root = first
        if first in cause:  # The steps form an unreachable cycle. Report the first.
            circle = {first}
            while (first := cause[first]) not in circle:
                circle.add(first)
            root = min(circle)
        if root == number:
            roots.append(number)
        else:
            follows.setdefault(root, []).append(number)
    return roots, follows


def _why(role: PubsubRole, index: int, dead: list[int]) -> tuple[str, str]:
    """Return the reason why a step is unreachable, and the help text."""
    step = role.steps[index]
    names = listed([role.states[state] for state in sorted(step.sources)])
    reached = {role.start}
    for number, other in enumerate(role.steps):
        if number not in dead and other.target is not None:
            reached.add(other.target)
    if step.sources.isdisjoint(reached):
        noun = "state" if len(step.sources) == 1 else "states"
        known = [role.states[state] for state in sorted(reached)]
        hint = did_you_mean(role.states[min(step.sources)], known) if len(step.sources) == 1 else ""
        return (
            phrase("state-never-reached", noun=noun, names=names, hint=hint),
            "correct `from`, or add a step that reaches that state",
        )
    if step.verb == "on":
        earlier = [
            number
            for number, other in enumerate(role.steps[:index])
            if other.verb == "on" and other.object == step.object and step.sources <= other.sources
        ]
        if earlier and role.steps[earlier[0]].condition == ClientConstant(value=True):
            return phrase("earlier-step-wins", earlier=earlier[0] + 1), "put the more specific step first"
        return phrase("message-never-arrives"), "subscribe earlier, or add a step that publishes the message"
    if step.condition != ClientConstant(value=True):
        return phrase("condition-never-holds"), "correct `if`"
    return f"{_needs(step.verb)} in {names}", "correct `from`, or remove the step"


def _needs(verb: str) -> str:
    if verb == "connect":
        return phrase("never-offline")
    return phrase("never-connected")

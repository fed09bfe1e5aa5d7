"""Finds the ranks that prove loop freedom, for a new certificate.

The rank of a forwarding step is the length of the longest path that can follow it. `loops.check_proof` verifies the
ranks, and does not trust this module.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Any

from momlint.base.errors import TooLarge
from momlint.model.bridged.network import BridgedNetwork
from momlint.prove.certificates.bridged.loops import DETAILS, Group, RankedStep, Unproved, steps_of


def prove(net: BridgedNetwork) -> dict[str, Any]:
    """Return the least detailed proof that no message loops. Raise `Unproved` if there is none."""
    for detail in DETAILS:
        try:
            ranks = _ranks(steps_of(net, detail))
        except TooLarge:
            reason = "it has too many forwarding steps"
            continue
        if ranks is not None:
            return {"detail": detail, "ranks": ranks}
        reason = "its filters and loop prevention do not limit the length of a message's path"
    raise Unproved(reason)


def _ranks(steps: Sequence[RankedStep]) -> list[int] | None:
    """Return the length of the longest path after each step, or None if the steps form a cycle."""
    # This is a topological sort from the ends of the paths. For each state and split-horizon group, `unranked` counts
    # the outgoing steps without a rank, and `waiting` lists the incoming ones.
    unranked: dict[int, Counter[Group]] = defaultdict(Counter)
    waiting: dict[int, dict[Group, list[int]]] = defaultdict(lambda: defaultdict(list))
    for number, step in enumerate(steps):
        unranked[step.source][step.leaves] += 1
        waiting[step.target][step.enters].append(number)

    def ready(state: int) -> list[int]:
        """Take the steps into `state` whose successors all have a rank."""
        groups = unranked[state]
        if not groups:
            return [number for numbers in waiting.pop(state, {}).values() for number in numbers]
        if len(groups) == 1 and None not in groups:
            # Split horizon keeps a step that enters through the last unranked group from leaving through it.
            return waiting[state].pop(next(iter(groups)), [])
        return []

    ranked = [(number, 0) for state in [*waiting] for number in ready(state)]
    for number, rank in ranked:  # The list grows during the loop.
        state, group = steps[number].source, steps[number].leaves
        unranked[state][group] -= 1
        if not unranked[state][group]:
            del unranked[state][group]
            ranked.extend((earlier, rank + 1) for earlier in ready(state))
    return [rank for _, rank in sorted(ranked)] if len(ranked) == len(steps) else None

"""Reads the conditions, names and grants of a client's hop. Nothing here compares topics."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import ClientCondition, ClientGrant, ClientHop, ClientName, Direction

VERBS = {"reads": "read", "writes": "write"}
#: The wildcards and placeholders in the grants of all products.
_NOT_LITERAL = re.compile(r"[*#+>?%]")


def first_broken(conditions: Iterable[ClientCondition]) -> ClientCondition | None:
    """Return the first of some conditions that is broken, if any is."""
    return next((condition for condition in conditions if condition.standing is Standing.BROKEN), None)


def obstacles(hop: ClientHop, direction: Direction) -> list[ClientCondition]:
    """Return what stops a client whatever the topic. A reader that names groups needs one of them."""
    broken = [condition for condition in hop.conditions if condition.standing is Standing.BROKEN]
    groups = [name for name in hop.names if name.kind == "group"]
    if direction == "reads" and groups and all(group.standing is Standing.BROKEN for group in groups):
        reason = f"its user may not join the group `{groups[0].name}`"
        broken.append(ClientCondition(Condition.PERMISSION, Standing.BROKEN, reason, groups[0].location))
    if direction == "writes" and (name := hop.transactional_id) and name.standing is Standing.BROKEN:
        reason = f"its user may not use the transactional id `{name.name}`"
        broken.append(ClientCondition(Condition.PERMISSION, Standing.BROKEN, reason, name.location))
    return broken


def right_of(name: ClientName, direction: Direction) -> bool | None:
    """Return whether the user of a client may read or write one of its names."""
    return name.may_read if direction == "reads" else name.may_write


def user_phrase(hop: ClientHop) -> str:
    """Describe the user of a client. The phrase includes the user name if the hop has one."""
    return f"its user `{hop.user}`" if hop.user else "its user"


def best_grant(grants: Sequence[ClientGrant], name: str) -> ClientGrant | None:
    """Return the grant that most likely applies to a name. This only selects a line to show, and decides no right."""
    return max(grants, key=lambda grant: grant_fit(grant, name), default=None)


def grant_fit(grant: ClientGrant, name: str) -> int:
    """Score the literal start of a grant against a name. Zero means that the grant cannot cover the name."""
    if grant.kind in ("queue", "exchange"):
        return 1  # A user has one regular expression for each direction.
    literal, *wildcards = _NOT_LITERAL.split(grant.pattern, maxsplit=1)
    if not wildcards:
        return len(name) + 2 if literal == name else 0
    return len(literal) + 1 if f"{name}/".startswith(literal) else 0


def only_queues(hop: ClientHop) -> list[ClientName]:
    """Return the queues that a client reads, if their bindings are known and it names nothing else to read."""
    names = [name for name in hop.names if name.direction != "writes"]
    return names if all(name.inlet is not None for name in names) else []

"""Groups the ACLs of a Kafka cluster into few calls of ``kafka-acls``, because each call starts a JVM."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.kafka.acls import Acl, Resource

#: More would approach the longest command line of Linux.
_MOST_RESOURCES: Final = 500


class AclCommand(NamedTuple):
    """Gives each principal each operation on each resource. A principal is ``allow`` or ``deny``, and a user."""

    reason: str
    principals: Sequence[tuple[str, str]]
    operations: Sequence[str]
    resources: Sequence[Resource]


def acl_commands(acls: Iterable[Acl]) -> list[AclCommand]:
    """Return commands that create exactly these ACLs. Denials come first, so no login has more meanwhile."""
    principals: dict[tuple[str, tuple[str, ...], Resource], list[tuple[str, str]]] = defaultdict(list)
    for acl in acls:
        principals[acl.reason, acl.operations, acl.resource].append(("allow" if acl.allows else "deny", acl.login.name))
    resources: dict[tuple[str, tuple[tuple[str, str], ...], tuple[str, ...], bool], list[Resource]] = defaultdict(list)
    for (reason, operations, resource), shared in principals.items():
        resources[reason, tuple(shared), operations, resource.is_prefix].append(resource)
    commands = [
        AclCommand(reason, shared, operations, listed[first : first + _MOST_RESOURCES])
        for (reason, shared, operations, _), listed in resources.items()
        for first in range(0, len(listed), _MOST_RESOURCES)
    ]
    return sorted(commands, key=lambda command: all(effect == "allow" for effect, _ in command.principals))

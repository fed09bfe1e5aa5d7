"""Converts the options of a ``kafka-acls`` command to ACLs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Final, TypeAlias

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.products.kafka.model.acls import ALL, READ, WILDCARD, WRITE
from momlint.readers.products.kafka.model.declared import ACL_COMMANDS
from momlint.source.values import Scalar, Table, Value

ACL_VALUED: Final = (
    "allow-host", "allow-principal", "authorizer", "authorizer-properties", "bootstrap-controller", "bootstrap-server",
    "command-config", "delegation-token", "deny-host", "deny-principal", "group", "operation", "principal",
    "resource-pattern-type", "topic", "transactional-id", "user-principal", "zk-tls-config-file",
)  # fmt: skip
ACL_SWITCHES: Final = (
    "add", "cluster", "consumer", "force", "help", "idempotent", "list", "producer", "remove", "version",
)  # fmt: skip
#: The kind of resource that each option names.
_KINDS: Final = {"topic": "topic", "group": "group", "transactional-id": "transactionalId", "cluster": "cluster"}
#: The operations that ``--producer`` and ``--consumer`` stand for, by the option of the resource.
_ROLES: Final[dict[str, dict[str, tuple[str, ...]]]] = {
    "producer": {"topic": (WRITE, "Describe", "Create"), "transactional-id": (WRITE, "Describe")},
    "consumer": {"topic": (READ, "Describe"), "group": (READ,)},
}
_COMPOUNDS: Final = {
    name.lower(): name for name in ("DescribeConfigs", "AlterConfigs", "ClusterAction", "IdempotentWrite")
}
_Options: TypeAlias = Mapping[str, Sequence[Scalar]]


def acl_requests(at: Scalar, options: _Options, unread: Scalar | None) -> Iterator[ApiRequest]:
    """Yield a request for each principal. `unread` is an unknown word, which may hold further options."""
    if "add" not in options and "remove" not in options:
        return
    method, segment = "POST" if "add" in options else "DELETE", at.with_value(ACL_COMMANDS)
    rights = [*_rights(at, options)]
    principals = [(effect, name) for effect in ("allow", "deny") for name in options.get(f"{effect}-principal", ())]
    if unread or not (rights and principals):
        yield ApiRequest(method, (segment, at.with_value("${principal}")), None, at, is_certain=False)
    for effect, principal in principals:
        hosts = options.get(f"{effect}-host") or [at.with_value(WILDCARD)]
        acls: list[Value] = [
            build(at, resource=resource, operation=operation, type=effect, host=host)
            for (resource, operation), host in product(rights, hosts)
        ]
        user = principal.with_value(principal.value.strip().removeprefix("User:"))
        yield ApiRequest(method, (segment, user), build(at, acls=acls), at)


def _rights(at: Scalar, options: _Options) -> Iterator[tuple[Table, str]]:
    """Yield each resource with each of its operations."""
    pattern = "".join(word.value.lower() for word in options.get("resource-pattern-type", ())[-1:])
    pattern = {"": "literal", "prefixed": "prefix"}.get(pattern, pattern)
    words = [word.value.strip().lower().replace("_", "") for word in options.get("operation", ())]
    stated = [_COMPOUNDS.get(word, word.capitalize()) for word in words] or [ALL]
    roles = [by_option for role, by_option in _ROLES.items() if role in options]
    for option, kind in _KINDS.items():
        operations = [operation for role in roles for operation in role.get(option, ())] if roles else stated
        for name in options.get(option, ()):
            resource = build(at, type=kind, name=name, patternType="literal" if kind == "cluster" else pattern)
            yield from ((resource, operation) for operation in operations)
    if "producer" in options and "idempotent" in options:
        yield build(at, type="cluster"), "IdempotentWrite"

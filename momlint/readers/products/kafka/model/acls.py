"""Kafka's ACLs and the rules of its authoriser, for mirrors and applications alike.

Every packaging writes an ACL as an entry of a Strimzi ``KafkaUser``. `acls_in` reads that form.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final, Literal, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.stores import Location
from momlint.model.network.rights import Grant, RequiredRight
from momlint.readers.products.certificates import KEYWORDS, STREET, USER_ID, Notation
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, Value, text_at, walk

READ: Final = "Read"
WRITE: Final = "Write"
CREATE: Final = "Create"
ALTER: Final = "Alter"
ALL: Final = "All"
#: As a literal name it matches every resource, and as a principal every user.
WILDCARD: Final = "*"
ILLEGAL_IN_TOPICS: Final = re.compile(r"[^A-Za-z0-9._-]")
#: How Java's ``X500Principal.getName`` writes a subject.
SUBJECT_NOTATION: Final = Notation({**KEYWORDS, STREET: "STREET", USER_ID: "UID"}, escaped='"#+,;<=>\\')
_KINDS: Final = ("topic", "group", "cluster", "transactionalId")
#: Signs of a template in a syntax that `unknown_names` does not know.
_TEMPLATE: Final = re.compile(r"\$[\w({]|[{}<>]|%\w")


class Authoriser(NamedTuple):
    """How a cluster decides on requests. `kind` is None if the repository does not show it."""

    kind: Literal["acls", "none", "other"] | None = None
    #: Their principals without ``User:``.
    super_users: frozenset[str] = frozenset()
    #: Whether everyone may use a resource that has no ACL, or None if that is unknown.
    allows_unlisted: bool | None = None
    #: False if unread input may change the stated settings.
    is_exact: bool = True
    #: Whether the user of a certificate is its common name, and not its whole subject.
    takes_common_name: bool = False
    #: Whether that rule matches only a subject that starts with its common name.
    needs_leading_name: bool = False

    def principal_of(self, subject: str, known: Iterable[str]) -> str:
        """Return the user of a certificate. A subject of only a common name stands for a `known` one that has more."""
        if self.takes_common_name and (subject.startswith("CN=") or not self.needs_leading_name):
            return common_name(subject)
        longer = [principal for principal in known if subject in principal.split(",")]
        return longer[0] if len(longer) == 1 else subject

    def may_exempt(self, principal: str) -> bool:
        """Return whether a user may be a super user. The list may name it with or without its certificate's fields."""
        name = common_name(principal)
        return any(common_name(entry) == name or is_unknown(entry) for entry in self.super_users)


class Acl(NamedTuple):
    """Allows or denies `operations` on the resources of a `kind`. `kind` and `name` are None if they are unknown."""

    kind: str | None
    name: str | None
    location: Location
    operations: frozenset[str] = frozenset([ALL])
    is_prefix: bool = False
    allows: bool = True
    #: False if it applies only to one host, or may not exist.
    is_certain: bool = True
    #: The name with its placeholders, if only they make it unknown.
    template: str = ""
    host: str = WILDCARD

    @property
    def is_wildcard(self) -> bool:
        """Return whether it matches every name."""
        return self.name == WILDCARD and not self.is_prefix

    @property
    def is_impossible(self) -> bool:
        """Return whether no topic can have its name."""
        return self.kind == "topic" and not self.is_wildcard and bool(ILLEGAL_IN_TOPICS.search(self.name or ""))

    @property
    def glob(self) -> str | None:
        """Return its names as a glob, or None if they are unknown."""
        if self.name is None:
            return None
        return self.name + "*" if self.is_prefix else self.name

    def includes(self, operation: str) -> bool:
        """Return whether it applies to an operation.

        A client describes a resource before it reads or writes it. Those rights imply ``Describe``, but a denial wins.
        """
        if not self.allows and "Describe" in self.operations and operation in (READ, WRITE):
            return True
        return operation in self.operations or ALL in self.operations


class AclIndex:
    """Finds the ACLs for a name, in a time that does not depend on the number of other ACLs."""

    def __init__(self, acls: Iterable[Acl]) -> None:
        self._by_name: dict[tuple[str | None, str | None, bool], list[Acl]] = defaultdict(list)
        for acl in acls:
            is_general = acl.name is None or acl.is_wildcard
            self._by_name[(acl.kind, None, False) if is_general else (acl.kind, acl.name, acl.is_prefix)].append(acl)
        self._prefix_lengths = sorted({len(name or "") for _, name, is_prefix in self._by_name if is_prefix})

    def matching(self, kind: str, name: str) -> Iterator[Acl]:
        """Yield the ACLs that match a resource, and those with an unknown name."""
        prefixes = ((kind, name[:length], True) for length in self._prefix_lengths if length <= len(name))
        for key in ((kind, name, False), *prefixes, (kind, None, False), (None, None, False)):
            yield from self._by_name.get(key, ())


def is_unknown(text: str) -> bool:
    """Return whether a name has a placeholder."""
    return bool(_TEMPLATE.search(text) or unknown_names(text))


def common_name(principal: str) -> str:
    """Return the user name in a principal, which may be the subject of a certificate."""
    match = re.search(r"(?:^|[:,] ?)CN=([^,]*)", principal)
    return match[1] if match else principal.removeprefix("User:")


def acls_in(holder: Table, *, is_certain: bool = True) -> list[Acl]:
    """Return the ACLs in the list ``acls`` of a mapping. An entry with an unknown part may allow or deny more."""
    listed = holder.get("acls") or []
    at = holder.at.get("acls")
    if not at:
        return []
    entries = listed if isinstance(listed, list) else [None]
    return [acl for entry in entries for acl in _acls_of(entry, at, is_certain=is_certain)]


def _acls_of(entry: Value, at: Scalar, *, is_certain: bool) -> Iterator[Acl]:
    """Yield the ACL of one entry. If the entry's effect is unknown, yield an uncertain denial and an uncertain grant.

    `at` locates an entry that has no readable ``resource``.
    """
    resource = entry.get("resource") if isinstance(entry, Table) else None
    if not isinstance(entry, Table) or not isinstance(resource, Table):
        yield from (Acl(None, None, at.location, allows=allows, is_certain=False) for allows in (False, True))
        return
    stated = resource.get("name")
    place = stated if isinstance(stated, Scalar) else entry.at["resource"]
    kind, pattern = text_at(resource, "type"), text_at(resource, "patternType") or "literal"
    name = "kafka-cluster" if kind == "cluster" else text_at(resource, "name")
    has_name = bool(name) and kind in _KINDS and pattern in ("literal", "prefix")
    is_named = has_name and not is_unknown(name)
    operations = frozenset(value.value for _, value in walk([entry.get("operation"), entry.get("operations")]))
    if not operations or any(map(is_unknown, operations)):
        operations, is_certain = frozenset([ALL]), False
    effects = {"": [True], "allow": [True], "deny": [False]}.get(text_at(entry, "type"), [False, True])
    is_certain = is_certain and len(effects) == 1 and text_at(entry, "host") in ("", WILDCARD)
    for allows in effects:
        yield Acl(
            kind=kind if kind in _KINDS else None,
            name=name if is_named else None,
            location=place.location,
            operations=operations,
            is_prefix=pattern == "prefix",
            allows=allows,
            is_certain=is_certain,
            template=name if has_name and not is_named else "",
            host=text_at(entry, "host") or WILDCARD,
        )


def grants_of(acls: Iterable[Acl], kind: str, operation: str) -> tuple[Grant, ...]:
    """Return the ACLs for an operation as globs. The denials come first, because a denial wins."""
    grants = [
        Grant(f"{operation} {kind}", acl.glob if acl.is_certain else None, acl.allows)
        for acl in acls
        if acl.kind in (kind, None) and acl.includes(operation) and not acl.is_impossible
    ]
    return tuple(sorted(grants, key=lambda grant: grant.allows))


def need_of(operation: str, kind: str, name: str) -> RequiredRight:
    """Return the need for an operation on the resources that match the glob `name`."""
    prefix = name.partition("*")[0].partition("?")[0]
    if prefix == name:
        target = f"`{name}`"
    elif prefix:
        target = f"prefix `{prefix}`"
    else:
        target = "`*`"
    description = phrase("right-on", action="write to" if operation == WRITE else "read", kind=kind, name=name)
    advice = f"allow `{operation}` on the {kind} {target}"
    return RequiredRight((f"{operation} {kind}",), name, description, advice, not unknown_names(name))

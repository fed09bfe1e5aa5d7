"""Collects the users of a Kafka cluster, with their ACLs and their Secrets."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from momlint.model.facts.stores import Location
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.kafka.model.acls import (
    WILDCARD,
    Acl,
    AclIndex,
    Authoriser,
    acls_in,
    common_name,
    is_unknown,
)
from momlint.readers.products.kafka.model.declared import ACL_COMMANDS, ACLS, SECRETS, USERS
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.source.values import Table, text_at


@dataclass(eq=False)
class KafkaPrincipal:
    """A user and its ACLs. The principal of a user with a certificate is ``CN=NAME``."""

    principal: str
    location: Location
    acls: list[Acl] = field(default_factory=list)
    #: Whether a ``KafkaUser`` declares it. The operator then removes all other ACLs of the user.
    is_managed: bool = False
    #: The type of its ``authentication``, if it is managed.
    login: str = ""
    #: False if unread input may change its ACLs, or if they have several versions.
    is_exact: bool = True

    @property
    def name(self) -> str:
        """Return the name that findings use."""
        return common_name(self.principal)

    @cached_property
    def index(self) -> AclIndex:
        """Return its ACLs by name."""
        return AclIndex(self.acls)


class KafkaPrincipals:
    """The users of the cluster that consists of `servers`. `with_commands` adds the ACLs that scripts create."""

    def __init__(self, servers: Sequence[KafkaServer], *, with_commands: bool = False) -> None:
        authorisers = {server.authoriser for server in servers}
        self.authoriser = authorisers.pop() if len(authorisers) == 1 else Authoriser("other")
        self.by_principal: dict[str, KafkaPrincipal] = {}
        #: The ACLs that apply, or may apply, to every user.
        self.shared: list[Acl] = []
        #: The names of the users whose resources may belong to this cluster or to another one.
        self.uncertain: set[str] = set()
        self._secrets: dict[str, set[tuple[str, str]]] = defaultdict(set)
        self._secret_prefix = servers[0].secret_prefix
        for request in (request for server in servers for request in server.requests):
            if request.path[0].value == USERS:
                self._add_user(request)
            elif request.path[0].value == ACLS:
                self._add_acls(request)
            elif request.path[0].value == ACL_COMMANDS and with_commands:
                # A removal matches ACLs by filters, so its effect stays unknown.
                self._add_acls(request._replace(body=None) if request.method == "DELETE" else request)
            elif request.path[0].value == SECRETS and request.is_certain:
                self._add_secret(request.path[1].value, text_at(request.body, "user"), request)
        self._by_name: dict[str, list[KafkaPrincipal]] = defaultdict(list)
        for user in self.by_principal.values():
            self._by_name[user.name].append(user)

    def _add_user(self, request: ApiRequest) -> None:
        name = request.path[1]
        if not isinstance(request.body, Table) or is_unknown(name.value):
            self.uncertain.add(name.value)
            return
        login = text_at(request.body, "authentication")
        principal = f"CN={name.value}" if login.startswith("tls") else name.value
        acls = acls_in(request.body)
        user = KafkaPrincipal(
            principal,
            location=(name.source.file, name.span),
            acls=acls,
            is_managed=True,
            login=login,
            is_exact=request.is_certain,
        )
        earlier = self.by_principal.setdefault(principal, user)
        if earlier is not user and (_rules(earlier.acls) != _rules(acls) or not request.is_certain):
            # Several overlays may each have a version of the user, and only one of them applies.
            earlier.acls += acls
            earlier.is_exact = False
        if self._secret_prefix is not None:
            self._add_secret(self._secret_prefix + name.value, name.value, request)

    def _add_acls(self, request: ApiRequest) -> None:
        principal = request.path[1]
        location = principal.source.file, principal.span
        is_known = not is_unknown(principal.value)
        if isinstance(request.body, Table):
            acls = acls_in(request.body, is_certain=request.is_certain and is_known)
        else:
            acls = [Acl(None, None, location, allows=allows, is_certain=False) for allows in (False, True)]
        if principal.value == WILDCARD or not is_known:
            self.shared += acls
        else:
            user = self.by_principal.setdefault(principal.value, KafkaPrincipal(principal.value, acls[0].location))
            user.acls += acls

    def _add_secret(self, secret: str, user: str, request: ApiRequest) -> None:
        self._secrets[secret].add((text_at(request.body, "namespace"), user))

    @cached_property
    def shared_index(self) -> AclIndex:
        """Return the `shared` ACLs by name."""
        return AclIndex(self.shared)

    @cached_property
    def whole_index(self) -> AclIndex:
        """Return the ACLs of all users by name."""
        return AclIndex(acl for _, acl in self.all_acls())

    def all_acls(self) -> Iterator[tuple[KafkaPrincipal | None, Acl]]:
        """Yield each ACL with its user. A `shared` ACL has none."""
        yield from ((user, acl) for user in self.by_principal.values() for acl in user.acls)
        yield from ((None, acl) for acl in self.shared)

    def matching(self, user: KafkaPrincipal | None, kind: str, name: str) -> list[Acl]:
        """Return the ACLs that may decide what a user can do with a resource."""
        return [*(user.index.matching(kind, name) if user else ()), *self.shared_index.matching(kind, name)]

    def named(self, name: str) -> KafkaPrincipal | None:
        """Return the only user with a name."""
        users = self._by_name.get(name, [])
        return self.by_principal.get(name) or (users[0] if len(users) == 1 else None)

    def with_secrets(self, secrets: Sequence[str], namespace: str) -> KafkaPrincipal | None:
        """Return the user whose login a pod reads, if there is exactly one. An empty namespace may be any."""
        names = {
            name
            for secret in secrets
            for home, name in self._secrets.get(secret, ())
            if home == namespace or not (home and namespace)
        }
        return self.named(names.pop()) if len(names) == 1 else None


def _rules(acls: Sequence[Acl]) -> set[object]:
    """Return the effect of some ACLs, without their locations."""
    return {(acl.kind, acl.glob, acl.operations, acl.allows, acl.is_certain) for acl in acls}

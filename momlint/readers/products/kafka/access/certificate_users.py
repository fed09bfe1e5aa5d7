"""Finds the users of the certificates at a Kafka cluster, and checks that its set-up commands may do their work.

A repository rarely has its certificates, so the name of a key store stands for the name in it. If the cluster knows no
such user, that proves a fault only where other key stores do have the names of super users.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.products.certificates import CertificateName, name_of_file
from momlint.readers.products.kafka.access.users import KafkaPrincipal, KafkaPrincipals
from momlint.readers.products.kafka.model.declared import KEY_STORES
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.source.template_variables import unknown_names
from momlint.source.values import Scalar


class CertificateUsers:
    """The users of the cluster that consists of `servers`, with the ACLs that scripts give them."""

    def __init__(self, servers: Sequence[KafkaServer]) -> None:
        self._servers = servers
        self.principals = KafkaPrincipals(servers, with_commands=True)
        self._authoriser = self.principals.authoriser
        self._has_named_files = has_named_files(servers)

    def user(self, subject: str, *, is_assumed: bool) -> KafkaPrincipal | None:
        """Return the user of a certificate, or None if its name is a guess that nothing supports."""
        name = self._principal(subject, is_assumed=is_assumed)
        if name in self.principals.by_principal:
            return self.principals.by_principal[name]
        if is_assumed and name not in self._authoriser.super_users and not self._has_named_files:
            return None
        return KafkaPrincipal(name, self._servers[0].get("authorizer.class.name").location)

    def refused_commands(self, cluster: str) -> Iterator[Problem]:
        """Yield a problem for each key store of a set-up command whose user may create nothing."""
        authoriser = self._authoriser
        if authoriser.kind != "acls" or not authoriser.is_exact or authoriser.allows_unlisted is not False:
            return
        if not all(server.certificate_ports == server.logins.keys() for server in self._servers):
            return
        for path, name in _key_stores_of_commands(self._servers):
            user = self.user(name.subject, is_assumed=True)
            if user is None or user.principal in authoriser.super_users:
                continue
            acls = (*user.acls, *self.principals.shared)
            if not any(acl.allows and (acl.includes("Create") or acl.includes("Alter")) for acl in acls):
                message = phrase("command-not-authorised", cluster=cluster)
                help_ = f"add `User:{user.principal}` to `super.users` on every server"
                yield Problem("MOM808", path.span, message, help_, file=path.source.file, data={"broker": cluster})

    def _principal(self, subject: str, *, is_assumed: bool) -> str:
        known = (*self.principals.by_principal, *self._authoriser.super_users) if is_assumed else ()
        return self._authoriser.principal_of(subject, dict.fromkeys(known))


def has_named_files(servers: Sequence[KafkaServer]) -> bool:
    """Return whether the key store of a server or of a set-up command has the name of a super user."""
    if any(server.names_own_certificate for server in servers):
        return True
    subjects = {name.subject for _, name in _key_stores_of_commands(servers)}
    for authoriser in {server.authoriser for server in servers}:
        known = authoriser.super_users
        if any(authoriser.principal_of(subject, known) in known for subject in subjects):
            return True
    return False


def _key_stores_of_commands(servers: Sequence[KafkaServer]) -> list[tuple[Scalar, CertificateName]]:
    requests = (request for server in servers for request in server.requests if request.is_certain)
    paths = {request.path[1].value: request.path[1] for request in requests if request.path[0].value == KEY_STORES}
    return [
        (path, name) for path in paths.values() if not unknown_names(path.value) and (name := name_of_file(path.value))
    ]

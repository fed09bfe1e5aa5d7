"""Reports a ``User`` of the Messaging Topology Operator that may open no virtual host (MOM830)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.kubernetes.discovery.inventory import inventory_of, listed_elsewhere
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.products.rabbitmq.packaging.cluster_references import GROUP
from momlint.source.placeholders import unknown_names
from momlint.source.values import Table, text_at

#: A command, a provider, an import or a back end that may grant permissions.
_OTHER_GRANTS: Final = (
    rb"set_permissions|api/permissions|declare permission|rabbitmq_permissions|load_definitions|definitions\.import"
    rb"|auth_backends|default_users\."
)


def idle_user_problems(users: Sequence[KubernetesObject], cluster: KubernetesCluster) -> Iterator[Problem]:
    """Yield a warning for each user of one broker that has no tag and no ``Permission``, although another has one."""
    own = cluster.of_kind("Permission", group=GROUP)
    if len(users) < 2 or cluster.project.problems or not all(resource.is_exact for resource in (*users, *own)):
        return
    permissions = [resource.body for resource in own]
    permissions += (listed.body for listed in listed_elsewhere(cluster, "Permission", f"{GROUP}/"))
    idle = [user for user in users if not any(_may_grant(permission, user, cluster) for permission in permissions)]
    if len(idle) in (0, len(users)) or inventory_of(cluster).mentions(_OTHER_GRANTS):
        return
    for user in idle:
        # A tag opens the management API, which needs no permission.
        if not user.spec.get("tags"):
            name = user.name
            message = phrase("user-without-permission", name=name.value)
            advice = "add a `Permission` whose `userReference` names it, or remove the user"
            problem = Problem("MOM830", name.span, message, advice, file=name.source.file, label="has no permission")
            yield graded(problem, "something outside these files grants it one")


def _may_grant(permission: Table, user: KubernetesObject, cluster: KubernetesCluster) -> bool:
    """Return whether a ``Permission`` may name a user, by its resource or by the name in its Secret."""
    if reference := text_at(permission, "spec", "userReference", "name"):
        return reference == user.name.value or bool(unknown_names(f"{reference} {user.name.value}"))
    secret = text_at(user.body, "spec", "importCredentialsSecret", "name")
    granted, login = text_at(permission, "spec", "user"), cluster.value("Secret", secret, user.namespace, "username")
    if not granted or login is None:
        return True
    is_encrypted = login.value.startswith("ENC[")
    return granted == login.value or is_encrypted or bool(unknown_names(f"{granted} {login.value}"))

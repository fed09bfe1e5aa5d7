"""Reports the resources of the RabbitMQ operators that are refused, or that have no effect.

`operator_problems` reports what the operators refuse when a resource is created. A manifest does not state the
operator's release, so the rules that only some releases have are left out.

`idle_user_problems` reports a ``User`` that may open no virtual host (MOM830).

`misspelt_vhosts` finds the objects that misspell the name of a virtual host (MOM808). The operator creates no virtual
host for an object, so the broker refuses the object.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_slip
from momlint.findings import Problem, Related
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, lacks, missing, switch_at
from momlint.readers.formats.kubernetes.discovery.custom_resources import inventory_of, listed_elsewhere
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number
from momlint.readers.products.catalogues.resources import resource_problems
from momlint.readers.products.rabbitmq.packaging.topology_operator import GROUP, misspelt_uri_keys
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, Value, text_at

_DEFAULT_PARTITIONS: Final = 3

#: A command, a provider, an import or a back end that may grant permissions.
_OTHER_GRANTS: Final = (
    rb"set_permissions|api/permissions|declare permission|rabbitmq_permissions|load_definitions|definitions\.import"
    rb"|auth_backends|default_users\."
)


def operator_problems(resource: KubernetesObject, cluster: KubernetesCluster) -> list[Problem]:
    """Return the problems of a resource with its schema, or else with the operator's rules."""
    return resource_problems("rabbitmq-operators", GROUP, resource, cluster, _refusals(resource, cluster))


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


def misspelt_vhosts(resources: Sequence[KubernetesObject]) -> dict[KubernetesObject, Problem]:
    """Return an error for each object of one broker whose virtual host name is probably a typing error.

    Such a name occurs only once, and closely resembles a name that several other objects use. A quite different name is
    accepted, because that virtual host may be declared elsewhere.
    """
    names = {resource: name for resource in resources if (name := _vhost_of(resource))}
    declared = {name.value: name for resource, name in names.items() if resource.kind == "Vhost"}
    if any(map(unknown_names, declared)):
        return {}
    uses = Counter(name.value for name in names.values())
    common = {name.value: name for name in names.values() if uses[name.value] > 1}
    undeclared = [name for text, name in common.items() if text not in declared]
    used = [name for text, name in declared.items() if text in common]
    problems = {}
    for resource, name in names.items():
        if uses[name.value] > 1 or unknown_names(name.value):
            continue
        # Either the declaration misspells a name that several objects use, or one object misspells a declared name.
        if resource.kind == "Vhost" and (meant := _meant(name, undeclared)):
            message = phrase("declared-vhost-misspelt", written=name.value, meant=meant.value)
            problems[resource] = _error(resource, name, message, meant)
        elif resource.kind != "Vhost" and (meant := _meant(name, used)):
            message = phrase(
                "vhost-misspelt", kind=resource.kind, name=resource.name.value, written=name.value, meant=meant.value
            )
            problems[resource] = _error(resource, name, message, meant)
    return problems


def _refusals(resource: KubernetesObject, cluster: KubernetesCluster) -> Iterator[Refusal]:
    spec = resource.body.get("spec")
    if not isinstance(spec, Table):
        return
    yield from _exclusive(spec.get("rabbitmqClusterReference"), "name", "connectionSecret")
    yield from misspelt_uri_keys(resource, cluster)
    match resource.kind:
        case "Permission" | "TopicPermission":
            yield from _exclusive(spec, "user", "userReference")
            if lacks(spec, "user") and lacks(spec, "userReference"):
                yield missing(resource.name, "user", "add `user` or `userReference`")
        case "Queue" if text_at(spec, "type") == "quorum" and switch_at(spec, "durable") is False:
            why = phrase("field-needs", field="type: quorum", other="durable: true")
            yield Refusal(spec.at["durable"], why, "set `durable: true`")
        case "Shovel":
            for end in ("src", "dest"):
                if text_at(spec, f"{end}Protocol") == "amqp10" and lacks(spec, f"{end}Address"):
                    yield missing(spec.at[f"{end}Protocol"], f"{end}Address")
        case "SuperStream":
            yield from _routing_keys(spec)
        case "RabbitmqCluster" if switch_at(spec, "tls", "disableNonTLSListeners"):
            if lacks(spec, "tls", "secretName") and lacks(spec, "secretBackend", "vault", "tls"):
                yield missing(spec.table("tls").at["disableNonTLSListeners"], "tls.secretName")


def _exclusive(table: Value, name: str, reference: str) -> Iterator[Refusal]:
    if isinstance(table, Table) and text_at(table, name) and isinstance(table.get(reference), Table):
        why = phrase("fields-exclusive", field=name, other=reference)
        yield Refusal(table.at[reference], why, "remove one of them")


def _routing_keys(spec: Table) -> Iterator[Refusal]:
    keys = spec.get("routingKeys")
    partitions = _DEFAULT_PARTITIONS if lacks(spec, "partitions") else number(text_at(spec, "partitions"))
    if isinstance(keys, list) and keys and partitions not in (None, len(keys)):
        yield Refusal(spec.at["routingKeys"], phrase("keys-differ-from-partitions"), f"set `partitions: {len(keys)}`")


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


def _vhost_of(resource: KubernetesObject) -> Scalar | None:
    name = resource.spec.get("name" if resource.kind == "Vhost" else "vhost")
    return name if isinstance(name, Scalar) else None


def _meant(written: Scalar, names: Iterable[Scalar]) -> Scalar | None:
    return next((name for name in names if is_slip(written.value, name.value)), None)


def _error(resource: KubernetesObject, at: Scalar, message: str, meant: Scalar) -> Problem:
    return Problem(
        "MOM808",
        at.span,
        message,
        help=f"write `{meant.value}`, or declare both virtual hosts",
        related=(Related(meant.source.file, meant.span, "a similar name"),),
        file=at.source.file,
        label="no other object has this name",
        data={"resource": f"{resource.kind}/{resource.name.value}"},
    )

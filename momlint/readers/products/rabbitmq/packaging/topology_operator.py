"""Translates the objects of RabbitMQ's Messaging Topology Operator to the API calls that the operator makes.

`setup_of` finds the broker of each object. A reference that names no broker is reported (MOM808).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import most_alike
from momlint.findings import Problem, Related, Severity
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, is_final
from momlint.readers.formats.kubernetes.discovery.custom_resources import listed_elsewhere, meant_cluster
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, dns_names
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, unknown
from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.packaging.api import API
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Table, Value, table_of, text_at

#: The keys of the ``uriSecret`` of each kind.
_URIS: Final = {"Federation": ("uri",), "Shovel": ("srcUri", "destUri")}
_DEFAULTS: Final = {"vhost": "/", "destinationType": "queue"}
_SNAKE_CASE: Final = ("autoDelete", "defaultQueueType", "routingKey")
_ZERO: Final = {"maxHops": "0", "expires": "0", "messageTTL": "0", "pattern": None}
_MAX_PARTITIONS: Final = 999

GROUP: Final = "rabbitmq.com"
_KEY: Final = "rabbitmqClusterReference"
_CLUSTER: Final = "RabbitmqCluster"


def requests_of(resource: KubernetesObject, cluster: KubernetesCluster) -> list[ApiRequest]:
    """Return the calls that create an object. Raise `Invalid` if it is malformed."""
    kind, spec = KINDS[resource.kind], resource.spec
    path = tuple(_segment(part, resource, cluster) for part in kind.path.split())
    body = spec.table("permissions") if resource.kind.endswith("Permission") else Table()
    if resource.kind == "Permission":  # The operator sends an omitted pattern as an empty one.
        body = merged(table_of(**dict.fromkeys(("configure", "read", "write"), resource.name.with_value(""))), body)
    if resource.kind == "OperatorPolicy":
        body.put(resource.name.with_value("apply-to"), resource.name.with_value("queues"))
    for field in kind.fields.split():
        value = (
            spec.table(field)
            if field in ("arguments", "definition", "srcQueueArgs", "destQueueArgs")
            else spec.scalar(field)
        )
        # The operator omits a field that has Go's zero value.
        is_zero = isinstance(value, Scalar) and value.value == _ZERO.get(field, "")
        if value and not is_zero:
            body.put(spec.at[field].with_value(_api_key(field)), value)
    causes: dict[str, str] = {}
    secrets: list[str] = []
    if resource.kind in _URIS:
        for key in _URIS[resource.kind]:
            secrets += _split_uris(_literal(resource, cluster, "uriSecret", key))
            uris, reasons = _uris(resource, cluster, key)
            body.put(resource.name.with_value(_api_key(key)), uris)
            causes |= reasons
        parameter, body = body, Table()
        body.put(resource.name.with_value("value"), parameter)
    method = "POST" if resource.kind == "Binding" else "PUT"
    request = ApiRequest(method, path, body, resource.name, tuple(causes.items()), user="", secrets=tuple(secrets))
    return [request, *(_partitions(resource, *path[1:]) if resource.kind == "SuperStream" else ())]


def setup_of(resource: KubernetesObject, cluster: KubernetesCluster) -> Setup:
    """Return an empty set-up for the broker that an object names. Raise `Invalid` if it names none."""
    reference = resource.spec.table(_KEY)
    secret = reference.table("connectionSecret").scalar("name")
    name = reference.scalar("name") or secret
    if name is None:
        raise Invalid(resource.name, phrase("no-cluster-reference"))
    namespace = reference.string("namespace") or resource.namespace
    uri = secret and cluster.value("Secret", secret.value, namespace, "uri")
    address = read_address(uri.value, TOP) if uri else None
    if address and not address.unknown and "." in address.host:
        return Setup(API, name, host=address.host, port=address.port)
    service = address.host if address and address.host and not address.unknown else name.value
    return _setup_at(name, service, namespace)


class Kind(NamedTuple):
    """The API path of a kind, with ``spec`` fields in braces. `fields` are the other fields that affect delivery."""

    path: str
    fields: str


KINDS: Final = {
    "Vhost": Kind("vhosts {name}", "defaultQueueType"),
    "Exchange": Kind("exchanges {vhost} {name}", "type arguments"),
    "SuperStream": Kind("exchanges {vhost} {name}", ""),
    "Queue": Kind("queues {vhost} {name}", "type arguments durable autoDelete"),
    "Binding": Kind("bindings {vhost} e {source} {destinationType} {destination}", "routingKey arguments"),
    "Policy": Kind("policies {vhost} {name}", "pattern definition priority applyTo"),
    "OperatorPolicy": Kind("operator-policies {vhost} {name}", "pattern definition priority applyTo"),
    "Permission": Kind("permissions {vhost} {user}", ""),
    "TopicPermission": Kind("topic-permissions {vhost} {user}", ""),
    "Federation": Kind(
        "parameters federation-upstream {vhost} {name}",
        "maxHops exchange queue ackMode expires messageTTL queueType resourceCleanupMode",
    ),
    "Shovel": Kind(
        "parameters shovel {vhost} {name}",
        "ackMode deleteAfter srcDeleteAfter srcProtocol srcAddress srcQueue srcExchange srcExchangeKey "
        "destProtocol destAddress destQueue destExchange destExchangeKey srcQueueArgs destQueueArgs",
    ),
}


def user_requests(user: KubernetesObject, cluster: KubernetesCluster) -> list[ApiRequest]:
    """Return the call that creates a ``User``, if the repository has the name and the password that it imports."""
    name, password, hashed = (
        _literal(user, cluster, "importCredentialsSecret", key) for key in ("username", "password", "passwordHash")
    )
    if hashed or not (name and password):
        return []
    word = user.name.with_value
    body = table_of(password=word(password))
    return [ApiRequest("PUT", (word("users"), word(name)), body, user.name, user="", secrets=(password,))]


def _literal(resource: KubernetesObject, cluster: KubernetesCluster, field: str, key: str) -> str:
    """Return a value of the Secret that a field names, or '' unless it is deployed as the repository has it."""
    name = text_at(resource.body, "spec", field, "name")
    secret = cluster.find("Secret", name, resource.namespace)
    if secret is None or secret.is_templated or secret.has_other_keys or not is_final(secret):
        return ""
    value = cluster.value("Secret", name, resource.namespace, key)
    return "" if value is None or value.unset or value.value.startswith("ENC[") else value.value


def _split_uris(text: str) -> list[str]:
    return [uri.strip() for uri in re.split(r",(?=\s*amqp)", text)]


def _api_key(field: str) -> str:
    return re.sub("(?<=[a-z])(?=[A-Z])", "_" if field in _SNAKE_CASE else "-", field).lower()


def _segment(part: str, resource: KubernetesObject, cluster: KubernetesCluster) -> Scalar:
    """Return one segment of an API path. A `part` such as ``{vhost}`` names a field of the resource's ``spec``.

    Without a ``user`` field, the user name comes from the Secret of the referenced ``User``.
    """
    if not part.startswith("{"):
        return resource.name.with_value(part)
    field = part[1:-1]
    if (value := resource.spec.scalar(field)) and value.value:
        return value
    if field in _DEFAULTS:
        return resource.name.with_value(_DEFAULTS[field])
    if field == "user":
        user = cluster.find("User", resource.spec.table("userReference").string("name"), resource.namespace)
        if user and is_final(user) and user.spec.get("importCredentialsSecret") is None:
            # The operator picks a random name, which no other login in the repository can have.
            return resource.name.with_value(f"generated name of {user.name.value}")
        secret = user.spec.table("importCredentialsSecret").string("name") if user else ""
        return cluster.value("Secret", secret, resource.namespace, "username") or unknown(resource.name, "username")
    raise Invalid(resource.name, phrase("no-spec-field", field=field))


def _uris(resource: KubernetesObject, cluster: KubernetesCluster, key: str) -> tuple[list[Value], dict[str, str]]:
    """Return the comma-separated URIs in a Secret. They are located at the reference, or at their template.

    A missing value becomes a variable, and the second result maps that variable to the reason.
    """
    name = resource.spec.table("uriSecret").scalar("name")
    if name is None:
        raise Invalid(resource.name, phrase("no-uri-secret"))
    value = cluster.value("Secret", name.value, resource.namespace, key)
    secret = cluster.find("Secret", name.value, resource.namespace)
    variable = unknown(name, f"{name.value}_{key}")
    is_templated = secret is not None and secret.is_templated
    if is_templated and variable.unset in cluster.variables:
        return [variable], {}
    if value and ("://" in value.value or value.unset):
        at = value if is_templated else name
        return [at.with_value(uri) for uri in _split_uris(value.value)], {}
    if refusal := next(misspelt_uri_keys(resource, cluster), None):
        raise Invalid(name, refusal.why)
    if secret is None or (is_templated and value is None):
        state = "was not found"
    elif value and value.value.strip():
        state = "is encrypted or is not a URI"
    else:
        state = "is missing" if value is None else "is empty"
    return [variable], {variable.value: phrase("secret-key-unusable", key=key, secret=name.value, state=state)}


def misspelt_uri_keys(resource: KubernetesObject, cluster: KubernetesCluster) -> Iterator[Refusal]:
    """Yield a refusal for each key of a link's URIs that its Secret lacks, if the Secret has a similar one."""
    keys, name = _URIS.get(resource.kind, ()), text_at(resource.body, "spec", "uriSecret", "name")
    secret = cluster.find("Secret", name, resource.namespace) if keys else None
    if secret is None or secret.is_templated or secret.has_other_keys or not is_final(secret):
        return
    unread = {key.lower(): key for key in secret.data if key not in keys}
    for key in keys:
        if key not in secret.data and (similar := most_alike(key.lower(), unread, alike=0.5)):
            written = unread[similar]
            why = phrase("secret-key-misspelt", secret=name, written=written, key=key)
            at = resource.spec.table("uriSecret").scalar("name") or resource.name
            yield Refusal(at, why, f"rename the key `{written}` to `{key}`")


def _partitions(resource: KubernetesObject, vhost: Scalar, name: Scalar) -> Iterator[ApiRequest]:
    """Yield the streams of a super stream, and their bindings to its direct exchange."""
    word, count = name.with_value, resource.spec.string("partitions") or "3"
    if not re.fullmatch("[0-9]{1,3}", count):
        raise Invalid(resource.spec.at["partitions"], phrase("invalid-partitions", limit=_MAX_PARTITIONS))
    for key in resource.spec.scalars("routingKeys") or [word(str(number)) for number in range(int(count))]:
        stream = word(f"{resource.name.value}-{key.value}")
        yield ApiRequest("PUT", (word("queues"), vhost, stream), table_of(type=word("stream")), name)
        path = (word("bindings"), vhost, word("e"), name, word("q"), stream)
        yield ApiRequest("POST", path, table_of(routing_key=key), name)


def setup_elsewhere(resource: KubernetesObject, cluster: KubernetesCluster) -> Setup | None:
    """Return an empty set-up for a cluster in another project, to which an object without a reference may belong."""
    for listed in listed_elsewhere(cluster, _CLUSTER, f"{GROUP}/"):
        if not unknown_names(listed.name.value):
            namespace = text_at(listed.body, "metadata", "namespace") or resource.namespace
            return _setup_at(resource.name, listed.name.value, namespace)
    return None


def lacks_reference(resource: KubernetesObject) -> bool:
    """Return whether an object certainly names no cluster. No template or patch can then add a name."""
    spec = resource.body.get("spec")
    if not resource.is_exact or not isinstance(spec, Table) or unknown_names(" ".join(spec)):
        return False
    reference = spec.get(_KEY) or Table()
    if not isinstance(reference, Table) or unknown_names(" ".join(reference)):
        return False
    name = reference.get("name")
    is_named = name is not None and not (isinstance(name, Scalar) and not name.value)
    return not is_named and not reference.get("connectionSecret")


def missing_reference(resource: KubernetesObject) -> Problem:
    """Return the warning for an object that `lacks_reference`."""
    message = phrase("cluster-reference-missing", kind=resource.kind, name=resource.name.value)
    return _warning(resource, resource.name, message, f"add `{_KEY}` with the name of the `{_CLUSTER}`")


def misspelt_references(resources: Sequence[KubernetesObject], cluster: KubernetesCluster) -> Iterator[Problem]:
    """Yield a warning for each of the objects of one broker, if they misspell the name of a declared cluster."""
    references = [(resource, resource.spec.table(_KEY)) for resource in resources if resource.is_exact]
    names = [
        (resource, name)
        for resource, reference in references
        if (name := reference.scalar("name")) and not reference.get("connectionSecret")
    ]
    meant = meant_cluster(cluster, _CLUSTER, f"{GROUP}/", names[0][1].value) if names else None
    if meant is None:
        return
    related = Related(meant.source.file, meant.span, "the cluster is declared here")
    for resource, name in names:
        message = phrase(
            "cluster-misspelt", kind=resource.kind, name=resource.name.value, written=name.value, meant=meant.value
        )
        yield _warning(resource, name, message, f"write `{meant.value}`", related)


def _setup_at(at: Scalar, service: str, namespace: str) -> Setup:
    return Setup(API, at, host=f"{service}.{namespace}".lower(), name=service, aliases=dns_names(service, namespace))


def _warning(resource: KubernetesObject, at: Scalar, message: str, advice: str, *related: Related) -> Problem:
    data = {"resource": f"{resource.kind}/{resource.name.value}"}
    return Problem(
        code="MOM808",
        span=at.span,
        message=message,
        help=advice,
        related=related,
        file=at.source.file,
        label="not applied",
        data=data,
        severity=Severity.WARNING,
    )

"""Finds the broker of each Messaging Topology Operator object, and reports references that name none (MOM808)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related, Severity
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.kubernetes.discovery.inventory import listed_elsewhere
from momlint.readers.formats.kubernetes.discovery.misspelt_clusters import meant_cluster
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.packaging.api import API
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Table, text_at

GROUP: Final = "rabbitmq.com"
_KEY: Final = "rabbitmqClusterReference"
_CLUSTER: Final = "RabbitmqCluster"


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

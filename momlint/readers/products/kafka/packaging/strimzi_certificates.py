"""Reports a Strimzi client that uses the certificates of another cluster than the one that it dials (MOM808).

By default, the operator generates two certificate authorities for each cluster. One signs the certificates of the
brokers, and the other those of the users. No other cluster trusts them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.kubernetes.admission.refusals import is_final
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.products.kafka.packaging.kafka_users import dialled_cluster
from momlint.readers.products.kafka.packaging.strimzi_fields import cluster_name, tables_at
from momlint.source.values import Scalar, Table, table_at, text_at

_AUTHORITY: Final = "-cluster-ca-cert"


def certificate_problems(cluster: KubernetesCluster, owner: KubernetesObject, client: Table) -> Iterator[Problem]:
    """Yield the faults of one `client` of `owner`, such as the source of a mirror."""
    servers = text_at(client, "bootstrapServers")
    kafka = dialled_cluster(cluster, owner, servers)
    if kafka is None or not is_final(owner):
        return
    listeners = tables_at(table_at(kafka.body, "spec", "kafka"), "listeners")
    listener = next((each for each in listeners if text_at(each, "port") == servers.rpartition(":")[2]), Table())
    if text_at(listener, "tls") != "true":
        return
    name = kafka.name.value
    trusted = [entry.get("secretName") for entry in tables_at(table_at(client, "tls"), "trustedCertificates")]
    if len(trusted) == 1 and isinstance(secret := trusted[0], Scalar) and secret.value.endswith(_AUTHORITY):
        other = cluster.find("Kafka", secret.value.removesuffix(_AUTHORITY), owner.namespace)
        if other is not None and _have_own_authorities(kafka, other, "clusterCa"):
            message = phrase("authority-of-other-cluster", cluster=name, other=other.name.value)
            advice = f"trust the authority that signs the brokers of `{name}`, by default in `{name}{_AUTHORITY}`"
            yield _problem(secret, message, advice, other)
    secret = table_at(client, "authentication", "certificateAndKey").get("secretName")
    if isinstance(secret, Scalar) and text_at(listener, "authentication", "type") == "tls":
        user = cluster.find("KafkaUser", secret.value, owner.namespace)
        if user is None or not is_final(user) or text_at(user.body, "spec", "authentication", "type") != "tls":
            return
        other = cluster.find("Kafka", cluster_name(user), owner.namespace)
        if other is not None and _have_own_authorities(kafka, other, "clientsCa") and not _has_secret_prefix(other):
            message = phrase("certificate-of-other-cluster", cluster=name, other=other.name.value)
            yield _problem(secret, message, f"use the Secret of a `KafkaUser` of `{name}`", user)


def _have_own_authorities(kafka: KubernetesObject, other: KubernetesObject, field: str) -> bool:
    """Return whether two clusters have different names, and the operator generates the authority `field` of each."""
    return kafka.name.value != other.name.value and all(
        is_final(each) and text_at(each.body, "spec", field, "generateCertificateAuthority") in ("", "true")
        for each in (kafka, other)
    )


def _has_secret_prefix(kafka: KubernetesObject) -> bool:
    return bool(text_at(kafka.body, "spec", "entityOperator", "userOperator", "secretPrefix"))


def _problem(secret: Scalar, message: str, advice: str, source: KubernetesObject) -> Problem:
    related = (Related(*source.name.location, "the operator writes the Secret for this resource"),)
    return graded(
        Problem(
            "MOM808", secret.span, message, advice, related=related, file=secret.source.file, label="connection fails"
        )
    )

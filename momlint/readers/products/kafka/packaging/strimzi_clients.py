"""Translates the ``bootstrapServers``, ``tls`` and ``authentication`` of a Strimzi client to Kafka's settings.

`references` finds the ``Kafka`` and ``KafkaUser`` resources that a client refers to.

`certificate_problems` reports a client that uses the certificates of another cluster than the one that it dials
(MOM808). By default, the operator generates two certificate authorities for each cluster. One signs the certificates of
the brokers, and the other those of the users. No other cluster trusts them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related
from momlint.model.facts.stores import Location
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, is_final, is_placeholder, lacks, missing
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, unknown
from momlint.readers.products.kafka.mirrors.connect import WORKER
from momlint.readers.products.kafka.mirrors.sessions import CERTIFICATE_SECRET, SERVERS
from momlint.readers.products.kafka.packaging.strimzi_fields import CLUSTER_AUTHORITY, cluster_name, stated, tables_at
from momlint.source.values import Invalid, Scalar, Table, table_at, table_of, text_at, walk

#: The SASL mechanism of each type of ``authentication``.
_MECHANISMS: Final = {
    "plain": "PLAIN",
    "scram-sha-256": "SCRAM-SHA-256",
    "scram-sha-512": "SCRAM-SHA-512",
    "oauth": "OAUTHBEARER",
}
#: The fields that each type needs, although the schema has them as optional.
_LOGIN_FIELDS: Final = {
    "tls": ("certificateAndKey",),
    **dict.fromkeys(("plain", "scram-sha-256", "scram-sha-512"), ("username", "passwordSecret")),
}
_LOGIN_MODULE: Final = "org.apache.kafka.common.security.plain.PlainLoginModule"
#: The field, the setting and the end of the default name of a worker's group and storage topics.
_WORKER_NAMES: Final = (
    ("groupId", "group.id", ""),
    ("configStorageTopic", "config.storage.topic", "-configs"),
    ("offsetStorageTopic", "offset.storage.topic", "-offsets"),
    ("statusStorageTopic", "status.storage.topic", "-status"),
)

#: Matches ``main-kafka-bootstrap.prod.svc:9093``. The groups are the cluster, the optional namespace and the port.
_BOOTSTRAP: Final = re.compile(r"([\w-]+)-kafka-bootstrap(?:\.([\w-]+)(?:\.svc(?:\.cluster\.local)?)?)?:(\d+)")
#: The default group of each kind of worker. The default topics start with it.
DEFAULT_GROUPS: Final = {"KafkaMirrorMaker2": "mirrormaker2-cluster", "KafkaConnect": "connect-cluster"}


def client_settings(cluster: KubernetesCluster, owner: KubernetesObject, client: Table) -> dict[str, Scalar]:
    """Return the servers and the security settings of one client of `owner`."""
    servers = client.scalar("bootstrapServers")
    if servers is None:
        return {}
    authentication, tls = table_at(client, "authentication"), client.get("tls")
    kind = text_at(authentication, "type")
    at = servers if tls is None else client.at["tls"]
    protocol = "PLAINTEXT" if tls is None else "SSL"
    settings = {SERVERS: servers, "security.protocol": at.with_value(protocol)}
    if kind in _MECHANISMS:
        settings["security.protocol"] = authentication.at["type"].with_value(f"SASL_{protocol}")
        settings["sasl.mechanism"] = authentication.at["type"].with_value(_MECHANISMS[kind])
        if user := stated(authentication, "username"):
            password = _password(cluster, owner, table_at(authentication, "passwordSecret"))
            entry = f'{_LOGIN_MODULE} required username="{user.value}" password="{password}";'
            settings["sasl.jaas.config"] = user.with_value(entry)
    elif kind == "tls":
        secret = stated(table_at(authentication, "certificateAndKey"), "secretName")
        settings[CERTIFICATE_SECRET] = secret or unknown(authentication.at["type"], "secretName")
    if not _has_known_security(owner, client, kind):
        # The placeholder keeps the protocol in its name, because `tls` still shows that the link is encrypted.
        settings["security.protocol"] = unknown(at, protocol)
    return settings


def worker_settings(cluster: KubernetesCluster, owner: KubernetesObject, client: Table) -> Table:
    """Return the settings of the worker and of its producer, under the keys that a connector's reader looks up."""
    own, config = client_settings(cluster, owner, client), table_at(client, "config")
    if not own:
        return Table()
    settings = own | {f"producer.{key}": value for key, value in own.items()}
    for key in config:
        is_kept = key.startswith("producer.") or key.endswith(".storage.replication.factor")
        if is_kept and (setting := stated(config, key)):
            settings[key] = setting
    for field, key, suffix in _WORKER_NAMES:
        default = own[SERVERS].with_value(DEFAULT_GROUPS[owner.kind] + suffix)
        settings[key] = stated(client, field) or stated(config, key) or default
    return table_of(**{WORKER + key: value for key, value in settings.items()})


def _has_known_security(owner: KubernetesObject, client: Table, kind: str) -> bool:
    """Return whether ``tls`` and an ``authentication`` of this `kind` alone decide how a client connects."""
    has_known_kind = kind in (*_MECHANISMS, "tls") or client.get("authentication") is None
    has_own_settings = any(key.startswith(("sasl.", "security.", "ssl.key")) for key in table_at(client, "config"))
    has_plain_tls = isinstance(client.get("tls"), Table | None)
    return owner.is_exact and has_known_kind and has_plain_tls and not has_own_settings


def _password(cluster: KubernetesCluster, owner: KubernetesObject, reference: Table) -> str:
    """Return the password in a Secret, or a placeholder if it is unknown or would need escapes in a JAAS entry."""
    name, key = text_at(reference, "secretName"), text_at(reference, "password")
    password = cluster.value("Secret", name, owner.namespace, key)
    is_plain = password is not None and password.value.isprintable() and {*"\"'\\"}.isdisjoint(password.value)
    return password.value if password is not None and is_plain else "${password}"


def login_refusals(spec: Table) -> Iterator[Refusal]:
    """Yield the fields that the ``authentication`` of each client in a resource needs and lacks."""
    sources = (table_at(mirror, "source") for mirror in tables_at(spec, "mirrors"))
    used = {text_at(mirror, f"{end}Cluster") for mirror in tables_at(spec, "mirrors") for end in ("source", "target")}
    clusters = (client for client in tables_at(spec, "clusters") if text_at(client, "alias") in used)
    for client in (table_at(spec, "target"), *sources, *clusters):
        authentication = table_at(client, "authentication")
        for field in _LOGIN_FIELDS.get(text_at(authentication, "type"), ()):
            if lacks(authentication, field):
                yield missing(authentication.at["type"], f"authentication.{field}")


def trusted_secrets(owner: KubernetesObject, client: Table) -> dict[str, tuple[tuple[str, ...], Location]]:
    """Return `Service.trusted_secrets` for one client. It is empty without TLS, or if the client may trust more."""
    tls = client.get("tls")
    if not isinstance(tls, Table) or not is_final(owner) or tls.keys() - {"trustedCertificates"}:
        return {}
    paths = (path for path, _ in walk(owner.body.get("spec")))
    if any("ssl.truststore" in str(key) for path in paths for key in path):
        return {}
    entries = tls.get("trustedCertificates") or []
    if not isinstance(entries, list):
        return {}
    secrets = [secret for entry in entries if (secret := stated(table_at(entry), "secretName"))]
    if len(secrets) < len(entries) or any(is_placeholder(secret.value) for secret in secrets):
        return {}
    # Without a list, Java uses its own trust store. An image, an option or a variable can replace that.
    spec = table_at(owner.body, "spec")
    may_replace_store = "image" in spec or table_at(spec, "template", "connectContainer").get("env")
    if not secrets and (may_replace_store or table_at(spec, "jvmOptions").get("javaSystemProperties")):
        return {}
    at = secrets[0] if secrets else client.at["tls"]
    trusted = tuple(secret.value for secret in secrets), at.location
    return dict.fromkeys(text_at(client, "bootstrapServers").replace(",", " ").split(), trusted)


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
    if len(trusted) == 1 and isinstance(secret := trusted[0], Scalar) and secret.value.endswith(CLUSTER_AUTHORITY):
        other = cluster.find("Kafka", secret.value.removesuffix(CLUSTER_AUTHORITY), owner.namespace)
        if other is not None and _have_own_authorities(kafka, other, "clusterCa"):
            message = phrase("authority-of-other-cluster", cluster=name, other=other.name.value)
            advice = (
                f"trust the authority that signs the brokers of `{name}`, by default in `{name}{CLUSTER_AUTHORITY}`"
            )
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


def references(resource: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the users that a resource logs in as, and then also the clusters that it connects to."""
    values = [*walk(resource.body.get("spec"))]
    users = [
        value.value for path, value in values if "authentication" in path and path[-1] in ("secretName", "username")
    ]
    yield from (("KafkaUser", user) for user in users)
    if users:
        yield from (("Kafka", name) for name in _cluster_names(resource))


def limited_clusters(resource: KubernetesObject) -> Iterator[tuple[str, str, str]]:
    """Yield the clusters that a resource connects to, each with the setting of its size limit."""
    return (("Kafka", name, "message.max.bytes") for name in _cluster_names(resource))


def _cluster_names(resource: KubernetesObject) -> Iterator[str]:
    for path, value in walk(resource.body.get("spec")):
        if path[-1:] == ("bootstrapServers",) and (address := _BOOTSTRAP.fullmatch(value.value)):
            yield address[1]


def dialled_cluster(cluster: KubernetesCluster, owner: KubernetesObject, servers: str) -> KubernetesObject | None:
    """Return the ``Kafka`` resource that a client of `owner` connects to, if the project has it."""
    address = _BOOTSTRAP.fullmatch(servers)
    return cluster.find("Kafka", address[1], address[2] or owner.namespace) if address else None


def message_limit(cluster: KubernetesCluster, owner: KubernetesObject, servers: str) -> Scalar | None:
    """Return the ``message.max.bytes`` of the ``Kafka`` resource that a client of `owner` connects to."""
    kafka = dialled_cluster(cluster, owner, servers)
    try:
        return None if kafka is None else kafka.spec.table("kafka").table("config").scalar("message.max.bytes")
    except Invalid:
        return None  # Kubernetes refuses a malformed cluster, so its settings come from somewhere else.

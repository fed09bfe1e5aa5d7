"""Decides which objects concern message brokers, and which other objects they refer to."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.formats.kubernetes import ROUTES, STORES, WORKLOADS
from momlint.formats.kubernetes.objects import Resource
from momlint.formats.kubernetes.registry import has_operator
from momlint.products.registry import kind_of
from momlint.source.values import walk

#: Objects that install any chart or application.
RELEASES = ("HelmRelease", "HelmChart", "Application", "ApplicationSet")
PRODUCT = (
    r"qdrouterd|skupper-router|qpid-dispatch|amq-interconnect"
    r"|mosquitto|emqx|nanomq|vernemq|(?<![a-z])g?nats|rabbitmq|active-?mq|artemis|amq-broker|mirror-?maker|mm2"
)
#: Images, programs, file names and link settings of brokers. A client's broker address does not match.
_BROKER = re.compile(
    rf"""(?:image|repository|chart)["']? *:.{{0,200}}?(?:{PRODUCT}|kafka-connect)"""
    r"(?![\w-]{0,50}(?:/|operator|exporter|reloader|surveyor|-box|-account|-kafka|-client))"
    r"|(?:mosquitto|emqx|nanomq|vernemq|nats|rabbitmq)\.conf|(?:activemq|broker)\.xml|mm2\.properties|(?:qd|sk)routerd"
    r"|rabbitmq(?:ctl|admin|-server)|nats-server|gnatsd|mirror-maker|mirrorsourceconnector|/mosquitto/config"
    r"|/api/(?:parameters|policies|definitions|bindings|exchanges|queues)|/connectors|federation-upstream|src-uri"
    r"|/etc/qpid-dispatch"
    r"|<networkconnector|<cluster-connection|leafnodes|nats-route:|vmq_bridge|topic +\S{1,300} +(?:in|out|both)\b"
)


def mentions_broker(text: str) -> bool:
    """Return whether a text seems to start or configure a broker."""
    return _BROKER.search(text.lower()) is not None


def has_broker_resource(text: str) -> bool:
    """Return whether unparsed YAML has a custom resource of a broker's operator."""
    versions = " ".join(re.findall(r"apiVersion.{0,100}", text))
    kinds = set(re.findall(r"""(?m)^ {0,4}["']?kind["']? *: *["']?(\w+)""", text)) - {*RELEASES}
    if not re.search("Mirror|Replicator", text):
        kinds -= {"KafkaConnect", "KafkaConnector"}
    return "CustomResourceDefinition" not in kinds and any(has_operator(kind, versions) for kind in kinds)


def product_of(key: str, content: str) -> str | None:
    """Return the product that a value of a ConfigMap or Secret configures."""
    name = re.sub(r"\.(?:template|tmpl|tpl|in)$", "", key)
    return kind_of(name, content.encode("utf-8", "replace")) if content.strip() else None


def is_relevant(resource: Resource) -> bool:
    """Return whether an object itself starts or configures a broker."""
    if resource.kind in STORES:
        return any(product_of(key, one.value) or mentions_broker(one.value) for key, one in resource.data.items())
    if resource.kind in (*WORKLOADS, *RELEASES):
        return mentions_broker("\n".join(f"{path[-1]}: {one.value}" for path, one in walk(resource.body)))
    return has_operator(resource.kind, resource.api_version)


def references(resource: Resource) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of each object that this one refers to. The kind of a custom resource is empty."""
    if resource.kind in (*STORES, "Service"):
        return
    for path, value in walk(resource.body):
        field = "".join(path[-2:] if path[-1] == "name" else path[-1:]).lower()
        if resource.kind.startswith("Kafka") and "env" not in path and not field.endswith("/cluster"):
            continue  # Strimzi's other references supply metrics, logging and credentials.
        if "secret" in field and "imagepull" not in field:
            yield "Secret", value.value
        elif "configmap" in field:
            yield "ConfigMap", value.value
        elif field == "valuesfromname":
            yield from ((kind, value.value) for kind in STORES)
        elif resource.kind in ROUTES and field in ("toname", "servicename"):
            yield "Service", value.value
        elif resource.kind not in WORKLOADS and field.endswith(("referencename", "/cluster", "applytocrnames")):
            yield "", value.value

"""Decides which objects concern message brokers, and which other objects they refer to.

An object *describes stores* if it configures stores and can define no link.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import cache, lru_cache

from momlint.base.literals import may_match
from momlint.base.loading import load
from momlint.readers.formats.distributions import Distribution
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import (
    AUTOSCALER,
    BUILT_IN,
    CONFIG_KINDS,
    ROUTES,
    WORKLOADS,
    operator_of,
    without_blobs,
)
from momlint.readers.formats.kubernetes.charts.releases import may_be_derived
from momlint.readers.formats.kubernetes.model.external_secrets import template_holders, templated_secret
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import walk

#: Objects that install any chart or application.
RELEASES = ("HelmRelease", "HelmChart", "Application", "ApplicationSet")
#: The image of a container, or that in the values of a chart.
IMAGE = re.compile(r"""image["']? *:(?:\s++(?:registry:.*+\s++)?repository:)? *["']?([\w./:-]{1,200})""")


def mentions_broker(text: str, products: Products) -> bool:
    """Return whether a text seems to start or configure a broker."""
    text = without_blobs(text).lower()
    pattern = _broker_pattern(products)
    is_named = may_match(pattern, text.encode(errors="replace")) and re.search(pattern, text) is not None
    return is_named or _has_image_of(products.kinds, text, products)


def _has_image_of(readers: Collection[str], text: str, products: Products) -> bool:
    """Return whether a text has the image of a distribution with one of these readers."""
    distributions = (distribution_of(image, products) for image in IMAGE.findall(text))
    return any(distribution and distribution.reader in readers for distribution in distributions)


@lru_cache(maxsize=1_000)
def distribution_of(image: str, products: Products) -> Distribution | None:
    """Return the broker that an image holds."""
    return products.distributions.of_image(image)


@cache
def _broker_pattern(products: Products) -> str:
    """Return a pattern for a broker's image or chart, such as ``image: rabbitmq:4``, its settings or its paths."""
    declared = products.kubernetes
    folders = (re.escape(entry.data_folder.rstrip("/")) for entry in products.distributions if entry.data_folder)
    mounts = "".join(rf"""|mountpath["']? *: *["']?{folder}(?![\w.-])""" for folder in folders)
    return (
        rf"""(?:image|repository|chart)["']? *:.{{0,200}}?(?:{products.name_pattern}|{declared.other_images})"""
        # Exclude a registry path and a companion image, such as `nats-box` or `rabbitmq-exporter`.
        r"(?![\w-]{0,50}(?:/|operator|exporter|reloader|surveyor|-box|-account|-kafka|-client))"
        f"|{declared.settings}|{declared.api_paths}{mounts}"
    )


def mentions_store(text: str, products: Products) -> bool:
    """Return whether a text seems to describe stores, such as the settings of a Kafka server."""
    text = without_blobs(text).lower()
    return bool(re.search(products.stores.settings, text)) or _has_image_of(products.stores.kinds, text, products)


def has_broker_resource(text: str, products: Products, *, has_links: bool = True) -> bool:
    """Return whether unparsed YAML has a custom resource that configures a broker.

    `has_links` selects the operators whose resources can define links, or else those that only describe stores.
    """
    versions = " ".join(re.findall(r"apiVersion.{0,100}", text))
    kinds = set(re.findall(r"""(?m)^ {0,4}["']?kind["']? *: *["']?(\w+)""", text)) - {*RELEASES}
    if "CustomResourceDefinition" in kinds:
        return False  # A definition names the kind that it defines, without creating a resource of it.
    for kind in kinds:
        operator = operator_of(kind, versions, products)
        if not operator or operator.has_links != has_links:
            continue
        # A kind that also serves other purposes counts only if the text matches its pattern.
        if kind not in operator.contexts or re.search(operator.contexts[kind], text):
            return True
    return False


def product_of(key: str, content: str, products: Products) -> str | None:
    """Return the product that a value of a ConfigMap or Secret configures."""
    name = re.sub(r"\.(?:template|tmpl|tpl|in)$", "", key)
    return products.kind_of(name, content.encode("utf-8", "replace")) if content.strip() else None


def is_relevant(resource: KubernetesObject, products: Products) -> bool:
    """Return whether an object itself starts or configures a broker."""
    return may_link(resource, products) or _describes_stores(resource, products)


def may_link(resource: KubernetesObject, products: Products) -> bool:
    """Return whether an object itself starts or configures a broker that can have links."""
    if resource.kind in CONFIG_KINDS:
        return any(
            product_of(key, text.value, products) not in (None, *products.stores.kinds)
            or mentions_broker(text.value, products)
            for key, text in resource.data.items()
        )
    if resource.kind in (*WORKLOADS, *RELEASES):
        return mentions_broker(_text_of(resource), products)
    return resource.operator is not None and resource.operator.has_links


def _describes_stores(resource: KubernetesObject, products: Products) -> bool:
    if resource.kind in CONFIG_KINDS:
        return any(
            product_of(key, text.value, products) in products.stores.kinds or mentions_store(text.value, products)
            for key, text in resource.data.items()
        )
    if resource.kind in WORKLOADS:
        return mentions_store(_text_of(resource), products)
    if resource.kind in RELEASES:
        return may_be_derived(resource, products)
    return resource.operator is not None and not resource.operator.has_links


def _text_of(resource: KubernetesObject) -> str:
    return "\n".join(f"{path[-1]}: {value.value}" for path, value in walk(resource.body))


def with_unknown_stores(resource: KubernetesObject, products: Products) -> KubernetesObject:
    """Mark the values of an object as unknown if it only describes stores. Return any other object unchanged.

    Call this for an object that something unread may change.
    """
    only_describes_stores = not may_link(resource, products) and _describes_stores(resource, products)
    return replace(resource, is_exact=False) if only_describes_stores else resource


def consulted(resource: KubernetesObject) -> Iterator[tuple[str, str, str]]:
    """Yield (kind, name, field) for each object from which the operator of `resource` reads an optional field.

    An object without that field does not matter.
    """
    if resource.operator and resource.operator.consults:
        yield from load(resource.operator.consults)(resource)


def references(resource: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of each object that this one refers to. The kind of a custom resource is empty."""
    if templated_secret(resource):
        yield from template_holders(resource)
    if resource.kind in (*CONFIG_KINDS, "Service") or not (resource.operator or resource.kind in BUILT_IN):
        return
    if resource.operator and resource.operator.supported_by:
        yield from load(resource.operator.supported_by)(resource)
    affects_routing = resource.operator.follows if resource.operator else None
    for path, value in walk(resource.body):
        # For example, `secretKeyRef.name` gives "secretkeyrefname".
        field = "".join(path[-2:] if path[-1] == "name" else path[-1:]).lower()
        if affects_routing and not affects_routing(path, field):
            continue
        if "secret" in field and "imagepull" not in field:
            yield "Secret", value.value
        elif "configmap" in field:
            yield "ConfigMap", value.value
        elif field == "valuesfromname":
            yield from ((kind, value.value) for kind in CONFIG_KINDS)
        elif resource.kind == AUTOSCALER and field == "scaletargetrefname":
            yield resource.spec.table("scaleTargetRef").string("kind"), value.value
        elif resource.kind in ROUTES and field in ("toname", "servicename"):
            yield "Service", value.value
        elif resource.kind not in WORKLOADS and field.endswith(("referencename", "/cluster", "applytocrnames")):
            # RabbitMQ's `rabbitmqClusterReference.name`, the label `strimzi.io/cluster` or Artemis's `applyToCrNames`.
            yield "", value.value

"""Creates brokers for the configs in ConfigMaps and Secrets that no known broker mounts.

The workload may be deployed from elsewhere, or have an unknown image. The config is checked as if the product's
official image loaded it.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels
from momlint.readers.formats.kubernetes.model.workloads import selector
from momlint.readers.formats.kubernetes.parsing.relevance import product_of
from momlint.readers.formats.packaging import ImageLayout
from momlint.source.values import Scalar

_SUFFIX = r"(?:[-.](?:config(?:map|uration|s)?|conf|cfg|cm|map|settings|secret|definitions|files?|xml))+$"


def unmounted_brokers(
    cluster: KubernetesCluster, config_object: KubernetesObject, keys: Sequence[str], idle: Sequence[KubernetesObject]
) -> Iterator[Pod]:
    """Yield a broker for each main config among `keys`. `idle` are the Services that select no broker."""
    products = cluster.products
    kinds = {key: kind for key in keys if (kind := product_of(key, config_object.data[key].value, products))}
    mains = [key for key in kinds if not _is_included(key, config_object.data, kinds)]
    for key in mains:
        image, path, other_configs = products.images.layouts.get(kinds[key], ImageLayout("", f"/etc/{key}"))
        folder, default = posixpath.split(path)
        path = f"{folder}/{other_configs.get(posixpath.splitext(key)[1], default)}"
        name = products.stem_of(key) if len(mains) > 1 else re.sub(_SUFFIX, "", config_object.name.value)
        pod = Pod(config_object, name, kinds[key], image, unmanaged=True, config="" if image else path)
        others = {other: value for other, value in config_object.data.items() if other not in mains}
        for place in (folder, *_included_folders(config_object.data[key])):
            pod.files |= {posixpath.join(folder, place, other): value for other, value in others.items()}
        pod.files[path] = config_object.data[key]
        own_labels = labels(config_object.body.table("metadata").table("labels")) if len(mains) == 1 else {}
        pod.services = [
            service.name.value
            for service in idle
            if config_object.may_be_in(service.namespace) and _belongs(service, name, own_labels, products)
        ]
        if cluster.find("Service", name, config_object.namespace) is None and all(
            name != existing.name for existing in cluster.pods
        ):
            pod.services = [*pod.services, name]
        yield pod


def _included_folders(config: Scalar) -> list[str]:
    return re.findall(r"(?m)^[ \t]*include_dir[ \t]+(\S+)", config.value)[:1]


def _is_included(key: str, data: Mapping[str, Scalar], kinds: Mapping[str, str]) -> bool:
    """Return whether another config of the same product includes this one."""
    if "include" in data[key].value:
        return False
    others = [data[other] for other in kinds if other != key and kinds[other] == kinds[key]]
    return any(_included_folders(config) or re.search(rf"include.*{re.escape(key)}", config.value) for config in others)


def _belongs(service: KubernetesObject, name: str, own_labels: Mapping[str, str], products: Products) -> bool:
    """Return whether a Service has the name or the labels of a broker whose workload is unknown."""

    def words(text: str) -> set[str]:
        return set(text.split("-")) - products.common_words - {"svc", "service", "headless"} or {text}

    wanted = selector(service)
    return bool(wanted) and (wanted.items() <= own_labels.items() or words(name) == words(service.name.value))

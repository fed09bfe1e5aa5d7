"""Creates brokers for the configs in ConfigMaps and Secrets that no known broker mounts."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.formats.kubernetes.cluster import Cluster, Pod
from momlint.formats.kubernetes.objects import Resource, labels
from momlint.formats.kubernetes.relevance import product_of
from momlint.formats.kubernetes.workloads import selector
from momlint.products.naming import COMMON_WORDS, stem_of
from momlint.source.values import Scalar

#: The official image of each product, and the config file that it loads.
_DEFAULTS = {
    "mosquitto": ("eclipse-mosquitto", "/mosquitto/config/mosquitto.conf"),
    "vernemq": ("vernemq/vernemq", "/vernemq/etc/vernemq.conf.local"),
    "nanomq": ("emqx/nanomq", "/etc/nanomq.conf"),
    "emqx": ("emqx/emqx", "/opt/emqx/etc/emqx.conf"),
    "nats": ("nats", "/etc/nats/nats-server.conf"),
    "rabbitmq": ("rabbitmq", "/etc/rabbitmq/definitions.json"),
    "activemq": ("apache/activemq-classic", "/opt/apache-activemq/conf/activemq.xml"),
    "artemis": ("apache/activemq-artemis", "/var/lib/artemis-instance/etc/broker.xml"),
    "qpid": ("qdrouterd", "/etc/qpid-dispatch/qdrouterd.conf"),
    "mm2": ("mirrormaker", "/etc/mm2/mm2.properties"),
}
_OTHER_FORMATS = {("rabbitmq", ".config"): "advanced.config", ("artemis", ".properties"): "broker.properties"}
_SUFFIX = r"(?:[-.](?:config(?:map|uration|s)?|conf|cfg|cm|map|settings|secret|definitions|files?|xml))+$"


def unmounted_brokers(
    cluster: Cluster, store: Resource, keys: Sequence[str], idle: Sequence[Resource]
) -> Iterator[Pod]:
    """Yield a broker for each main config among `keys`. `idle` are the Services that select no broker."""
    products = {key: kind for key in keys if (kind := product_of(key, store.data[key].value))}
    mains = [key for key in products if not _is_included(key, store.data, products)]
    for key in mains:
        image, path = _DEFAULTS[products[key]]
        folder, default = posixpath.split(path)
        path = f"{folder}/{_OTHER_FORMATS.get((products[key], posixpath.splitext(key)[1]), default)}"
        name = stem_of(key) if len(mains) > 1 else re.sub(_SUFFIX, "", store.name.value)
        pod = Pod(store, name, products[key], image, unmanaged=True)
        others = {other: value for other, value in store.data.items() if other not in mains}
        for place in (folder, *_included_folders(store.data[key])):
            pod.files |= {posixpath.join(folder, place, other): value for other, value in others.items()}
        pod.files[path] = store.data[key]
        own = labels(store.body.table("metadata").table("labels")) if len(mains) == 1 else {}
        pod.services = [one.name.value for one in idle if store.may_be_in(one.namespace) and _belongs(one, name, own)]
        if cluster.find("Service", name, store.namespace) is None and all(name != one.name for one in cluster.pods):
            pod.services = [*pod.services, name]
        yield pod


def _included_folders(config: Scalar) -> list[str]:
    return re.findall(r"(?m)^[ \t]*include_dir[ \t]+(\S+)", config.value)[:1]


def _is_included(key: str, data: Mapping[str, Scalar], products: Mapping[str, str]) -> bool:
    """Return whether another config of the same product includes this one."""
    if "include" in data[key].value:
        return False
    others = [data[other] for other in products if other != key and products[other] == products[key]]
    return any(_included_folders(one) or re.search(rf"include.*{re.escape(key)}", one.value) for one in others)


def _belongs(service: Resource, name: str, own_labels: Mapping[str, str]) -> bool:
    """Return whether a Service has the name or the labels of a broker whose workload is unknown."""

    def words(text: str) -> set[str]:
        return set(text.split("-")) - COMMON_WORDS - {"svc", "service", "headless"} or {text}

    wanted = selector(service)
    return bool(wanted) and (wanted.items() <= own_labels.items() or words(name) == words(service.name.value))

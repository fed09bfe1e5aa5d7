"""Calls the product reader for a configuration file or a container."""

from __future__ import annotations

import re

from momlint.base.loading import load
from momlint.base.versions import image_version
from momlint.model.facts.choices import SeparateReplicas
from momlint.model.network.broker import Broker
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.identification import identify
from momlint.readers.products.naming import stem_of
from momlint.readers.products.product import Product
from momlint.readers.products.registry import MANAGED_SERVICES, PRODUCTS, is_cluster_server
from momlint.source.files import File

#: The ordinal of the first replica, as in ``broker-0``.
_FIRST = re.compile(r"(?<![0-9])0(?![0-9])")


def read_config(kind: str, file: File, context: ReaderContext) -> Broker:
    """Read a configuration file and its includes. Bad content becomes a problem, never an exception."""
    builder: BrokerBuilder = load(PRODUCTS[kind].read)(file, context)
    if is_cluster_server(kind) and stem_of(file.name) in ("server", "broker"):
        builder.called = kind  # Its path suggests no name for the cluster.
    return _finished(builder, PRODUCTS[kind])


def read_container(container: Container, context: ReaderContext) -> Broker | None:
    """Read the broker that a container runs. Return None if it runs no supported product."""
    context = context._replace(container=container)
    if service := MANAGED_SERVICES.get(container.product):
        built: BrokerBuilder = load(service.build)(container, context)
        return built.build(service.family, ("#",))
    if container.config:
        return read_config(container.product, context.files.read("", container.config), context)
    for product in identify(container, context.files):
        if not product.launch:
            continue
        version = context.version if context.version.numbers else image_version(container.image, product.images)
        builder = load(product.launch)(container, context._replace(version=version))
        if builder is not None:
            _replicate(builder, container)
            builder.separate_replicas = _separate_replicas(builder, container, product)
            return _finished(builder, product)
    return None


def _replicate(builder: BrokerBuilder, container: Container) -> None:
    """Record the number of replicas, and repeat each client id that they have in common."""
    builder.replicas = container.replicas
    if (container.replicas or 1) > 1:
        # The first replica stands for all, so an id with its ordinal may differ in the others.
        common = [client for client in builder.client_ids if client.explicit and not _FIRST.search(client.name)]
        advice = "put the host name in the client id, or `${node}` in EMQX"
        builder.client_ids += [client._replace(advice=advice) for client in common]


def _separate_replicas(builder: BrokerBuilder, container: Container, product: Product) -> SeparateReplicas | None:
    if container.shared_address is None or product.isolation is None:
        return None
    isolation = load(product.isolation)(builder, container)
    return None if isolation is None else SeparateReplicas(container.shared_address, isolation)


def _finished(builder: BrokerBuilder, product: Product) -> Broker:
    return builder.build(product.family, PRODUCTS[builder.kind].comments)

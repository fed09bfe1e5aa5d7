"""Calls the product reader for a configuration file or a container."""

from __future__ import annotations

from momlint.base.loading import load
from momlint.base.versions import image_version
from momlint.formats.containers import Container
from momlint.products.context import Context
from momlint.products.form import NativeFile
from momlint.products.registry import PRODUCTS
from momlint.source.files import File


def read_config(kind: str, file: File, context: Context) -> NativeFile:
    """Read a configuration file and its includes. Bad content becomes a problem, never an exception."""
    native: NativeFile = load(PRODUCTS[kind].read)(file, context)
    native.family = PRODUCTS[kind].family
    return native


def read_container(container: Container, context: Context) -> NativeFile | None:
    """Read the broker that a container runs. Return None if it runs no supported product."""
    if container.config:
        return read_config(container.product, context.files.read("", container.config), context)
    for product in [PRODUCTS[container.product]] if container.product else PRODUCTS.values():
        versioned = context._replace(version=image_version(container.image, product.images))
        native: NativeFile | None = load(product.launch)(container, versioned) if product.launch else None
        if native is not None:
            native.family = product.family
            return native
    return None

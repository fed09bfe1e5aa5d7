"""Selects the products that a container may run, so that only their readers are imported."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator

from momlint.formats.commands import commands_of
from momlint.formats.containers import Container, WorkloadKind
from momlint.formats.distributions import Distribution
from momlint.formats.model import Service
from momlint.products.distributions import DISTRIBUTIONS
from momlint.products.product import Product
from momlint.products.registry import PRODUCTS
from momlint.products.text import optional_file
from momlint.source.files import Files
from momlint.source.utf8 import as_utf8


def identify(container: Container, files: Files) -> Iterator[Product]:
    """Yield the products whose readers should be asked. The product of the container's image comes first."""
    if container.product:
        yield PRODUCTS[container.product]
        return
    if container.kind is not WorkloadKind.UNDECIDED:
        return
    distribution = DISTRIBUTIONS.of_image(container.image)
    own = PRODUCTS.get(distribution.reader) if distribution else None
    # The image of a cluster server also holds the tools that link clusters, and those are asked first.
    first = own if own and not own.is_cluster_server else None
    named = named_kinds(container)
    for product in sorted(PRODUCTS.values(), key=lambda product: product is not first):
        if product.launch and (product.kind in named or _may_be_configured(product, container, files)):
            yield product


def named_kinds(container: Container) -> set[str]:
    """Return the kinds of the products that the image, the commands or the variables of a container suggest."""
    text = f"{container.image} {_command_text(container)}".lower()
    return {
        distribution.reader
        for distribution, keywords in DISTRIBUTIONS.readable
        if any(map(text.__contains__, keywords))
        or (distribution.variables and any(name.startswith(distribution.variables) for name in container.environment))
    }


def _command_text(container: Container) -> str:
    return " ".join(word.value for command in commands_of(container) for word in command)


def _may_be_configured(product: Product, container: Container, files: Files) -> bool:
    """Return whether API calls or mounted files may show that a private image runs a product."""
    if container.requests:
        return True
    if not container.paths:
        return False
    parts = [part for entry in DISTRIBUTIONS if entry.reader == product.kind for part in entry.paths]
    command = _command_text(container)
    for path in container.paths:
        name = posixpath.basename(path)
        if name.startswith(product.names) or any(part in path for part in parts):
            return True
        if name in command or any(suffix in name for suffix in product.suffixes):
            file = optional_file(files, "", path)
            if file and (posixpath.basename(file.name) in product.names or product.detect(as_utf8(file.data))):
                return True
    return False


def broker_distribution(service: Service) -> Distribution | None:
    """Return the broker that the image and the commands of a service start, whether or not momlint can read it."""
    container = service.container
    distribution = DISTRIBUTIONS.of_image(container.image)
    if distribution is None or container.product not in ("", distribution.reader):
        return None
    if container.kind is not WorkloadKind.UNDECIDED:
        return None
    commands = [[word.value for word in command] for command in commands_of(container)]
    if distribution.reader and commands[-1:] in ([["entrypoint"]], [[""]]):
        return None  # This stands for a script that was not evaluated, so only the reader can tell.
    return distribution if any(map(distribution.is_started_by, commands or [[]])) else None

"""Tells the packaging formats, such as Compose and Kubernetes, about the broker products.

The formats do not import the products. They receive a `Products` record instead, which merges each product's packaging
facts, such as its image names. Nothing is imported until a file needs the record.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from momlint.base.loading import load

if TYPE_CHECKING:
    from momlint.readers.formats.containers import Container
    from momlint.readers.formats.known_products import BrokerSummary, Products
    from momlint.source.files import Files


@cache
def products_with(images: tuple[tuple[str, str], ...]) -> Products:
    """Return what the formats know about the products, with the private images of the ``images`` setting."""
    from dataclasses import replace

    from momlint.readers.formats.distributions import Distributions

    products = known_products()
    return replace(products, distributions=Distributions(products.distributions, images)) if images else products


@cache
def known_products() -> Products:
    """Return what the formats know about the products."""
    from momlint.readers.formats.known_products import Products
    from momlint.readers.formats.packaging import merged
    from momlint.readers.products import distributions, naming, registry

    references = dict.fromkeys(product.packaging for product in registry.PRODUCTS.values() if product.packaging)
    services = (service.packaging for service in registry.MANAGED_SERVICES.values())
    return Products(
        **merged(map(load, (*references, *services))),
        distributions=distributions.DISTRIBUTIONS,
        kinds=registry.LINKING_KINDS,
        suffixes=registry.SUFFIXES,
        common_words=naming.COMMON_WORDS,
        kind_of=registry.kind_of,
        may_be_config=registry.may_be_native,
        without_template_suffix=registry.without_template_suffix,
        stem_of=naming.stem_of,
        broker_in=_broker_in,
        may_hold_address=_may_hold_address,
    )


def _broker_in(container: Container, files: Files) -> BrokerSummary | None:
    """Summarise the broker that a container runs, or return None if it runs none."""
    from momlint.readers.formats.known_products import BrokerSummary
    from momlint.readers.products.context import ReaderContext
    from momlint.readers.products.reading import read_container

    variables = {name: variable.value for name, variable in container.environment.items()}
    broker = read_container(container, ReaderContext(container.service.value, files, variables))
    return None if broker is None else BrokerSummary(broker.kind, bool(broker.problems), bool([*broker.addresses()]))


def _may_hold_address(data: bytes) -> bool:
    from momlint.readers.products.applications.screening import may_describe_application

    return may_describe_application(data)

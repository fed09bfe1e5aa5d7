"""Lists the Dapr components that lead to a broker. momlint does not work out which applications use them."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.readers.formats.distributions import Distributions
from momlint.readers.formats.model import UnreadWorkload
from momlint.source.decoding import decode
from momlint.source.values import Invalid, PackagingFile, folder_of, text_at
from momlint.source.yaml_values import parse

_REASON = "momlint reads a Dapr component only if a container mounts it"


def unread_components(file: str, data: bytes, distributions: Distributions) -> Iterator[UnreadWorkload]:
    """Yield a client for each component in a YAML file."""
    try:
        documents = parse(PackagingFile(file, decode(data)[0], folder_of(file)), unique_keys=False)
    except Invalid:
        return  # It is a template, whose chart accounts for it.
    for document in documents:
        category, _, product = text_at(document, "spec", "type").partition(".")
        is_component = text_at(document, "apiVersion").startswith("dapr.io/") and category in ("pubsub", "bindings")
        if is_component and (distributions.is_mentioned(product) or product.startswith(("mqtt", "jetstream"))):
            name = text_at(document, "metadata", "name") or product
            yield UnreadWorkload(name, file, document.at["spec"].span, None, _REASON, is_read_if_mounted=True)

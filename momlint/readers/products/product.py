"""Describes a broker product to the rest of momlint. `momlint.readers.products.registry` lists the descriptions."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import cache
from typing import NamedTuple

from momlint.base.literals import may_match
from momlint.base.spelling import SuggestedEdit
from momlint.model.network.protocols import Family

#: A smaller file is as quick to search as to filter.
_LARGE = 10_000


class Product(NamedTuple):
    """A broker product. Functions are named as ``module:function``, so that a reader loads only when it is needed."""

    #: The product's name in a topology file.
    kind: str
    title: str
    family: Family
    #: The file names that always belong to it.
    names: tuple[str, ...]
    suffixes: tuple[str, ...]
    #: Receives the UTF-8 content of any other file that has one of the `suffixes`.
    detect: Callable[[bytes], bool]
    #: Names ``(file: File, context: ReaderContext) -> BrokerBuilder``.
    read: str
    #: Names ``(container: Container, context: ReaderContext) -> BrokerBuilder | None``, which returns None if the
    #: container does not run this product.
    launch: str | None = None
    #: ``(builder, container) -> Isolation | None`` returns None if the settings join the container's replicas.
    isolation: str | None = None
    #: The markers that start a comment. ``<!--`` also means that a file may be XML.
    comments: tuple[str, ...] = ("#",)
    #: A regular expression for the names of the images whose tags are versions of the product.
    images: str = ""
    #: Names the `momlint.readers.formats.packaging.Packaging` record, which describes the product to the formats.
    packaging: str = ""
    #: Names the subclass of `momlint.source.writer.Writer` with which `momlint fix` edits the product's files.
    writer: str | None = None
    #: Matches the start of a config file that has no suffix.
    start: bytes = b""
    #: Finds the file names in include directives. A file that includes the product's settings belongs to it.
    include: bytes = b""
    #: Returns whether a file that the user names, and that nothing detects, may belong to the product.
    may_be_named: Callable[[str, bytes], bool] | None = None
    switches: tuple[SuggestedEdit, ...] = ()
    #: The advice on how to load a fragment. Without it, an unused fragment gets no warning.
    include_advice: str = ""
    #: Set if the brokers have no links, and only run the clusters that other products share.
    is_cluster_server: bool = False
    #: Names ``(resources: Sequence[CustomResource], brokers: Sequence[Broker]) -> Iterator[ManagedResource]``.
    managed_resources: str = ""
    #: Names ``(broker: Broker) -> BrokerImports``. Both records are in `momlint.readers.products.managed`.
    imports: str = ""
    #: Returns the listeners of a `Broker` with their users and TLS, if the reader leaves those to linking.
    unlinked_listeners: str = ""
    #: Names ``(links: Sequence[DesignedLink]) -> Sequence[BrokerBuilder]``. See `momlint.model.network.designed_links`.
    design: str = ""


class ManagedService(NamedTuple):
    """A service of a cloud. It has no config file or image: the adapters in its `packaging` read its resources.

    `build` names ``(container: Container, context: ReaderContext) -> BrokerBuilder``, which finds those resources in
    `Container.declared`.
    """

    kind: str
    family: Family
    build: str
    packaging: str


@cache
def _compiled(pattern: bytes, start: bytes = b"") -> re.Pattern[bytes]:
    return re.compile(start + pattern, re.MULTILINE)


def _may_have(data: bytes, pattern: bytes) -> bool:
    return len(data) < _LARGE or may_match(pattern, data.lower())


def has(data: bytes, pattern: bytes) -> bool:
    """Return whether the regular expression occurs in `data`."""
    return _may_have(data, pattern) and _compiled(pattern).search(data) is not None


def has_line(data: bytes, pattern: bytes) -> bool:
    """Return whether a line of `data` starts with the regular expression, ignoring indentation."""
    # Searching for a line break is several times faster than testing `^` at every position.
    return _may_have(data, pattern) and _compiled(pattern, rb"\n[ \t]*").search(b"\n" + data) is not None

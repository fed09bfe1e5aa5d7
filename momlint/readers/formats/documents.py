"""Finds the documents, such as a README, with commands that link brokers.

Each product reads the commands with its own `DocumentReader`. `find_in_input` reports the documents that no product has
read.

Deletions in a document are ignored, and steps that only its prose describes are missed.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.findings import Problem
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.packaging import Documents, LinkSignature
from momlint.readers.formats.registry import DOCUMENT_SUFFIXES
from momlint.readers.formats.unread import find, problem_at
from momlint.source.decoding import as_utf8, decode

if TYPE_CHECKING:
    from momlint.readers.formats.model import Project


def find_in_input(name: str, data: bytes, products: Products, *, built: bool = False) -> list[Problem]:
    """Search a file that no project accounts for. Unlike `find`, this also searches a document."""
    candidates = products.documents if name.lower().endswith(DOCUMENT_SUFFIXES) else ()
    documents = next((candidate for candidate in candidates if has_command(as_utf8(data), candidate)), None)
    if documents is None:
        return find(name, data, products, built=built)
    text = decode(data)[0]
    help_ = "move the commands to a shell script that names each broker, or exclude this file"
    signature = LinkSignature(documents.what, help_, (), (), documents.command)
    match = re.search(signature.pattern, text.text)
    return [problem_at(name, "document", text, match.start(), signature)] if match else []


class DocumentReader(Protocol):
    """Reads the set-up instructions for one product, and distinguishes them from examples."""

    def read(self, file: str, access: Access, variables: Mapping[str, str], products: Products) -> Project | None:
        """Return the project of a document, or None unless all its commands were evaluated."""

    def hosts_in(self, text: str) -> set[str]:
        """Return the remote hosts in the broker addresses of a text."""

    def needs_second_broker(self, text: str) -> bool:
        """Return whether a text has a kind of link that cannot be a maintenance step within one broker."""

    def adds_links(self, text: str, servers: Sequence[object]) -> bool:
        """Return whether a text has a kind of link that these linked brokers lack."""

    def is_temporary(self, request: ApiRequest) -> bool:
        """Return whether a request creates a link that removes itself."""


def detect(_name: str, data: bytes, products: Products) -> bool:
    """Return whether a document has a command that declares a link."""
    return any(has_command(data, documents) for documents in products.documents)


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each document whose commands were all evaluated."""
    readers: list[DocumentReader] = [load(documents.reader) for documents in products.documents]
    projects = (reader.read(file, access, variables, products) for file in files for reader in readers)
    return [project for project in projects if project]


def has_command(data: bytes, documents: Documents) -> bool:
    """Return whether a document has a command that declares a link of one product."""
    return any(map(data.__contains__, documents.keywords)) and re.search(documents.command.encode(), data) is not None

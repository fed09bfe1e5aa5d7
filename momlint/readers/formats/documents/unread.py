"""Extends the search for unread links to documents."""

from __future__ import annotations

import re

from momlint.findings import Problem
from momlint.readers.formats.documents import has_command
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.registry import DOCUMENT_SUFFIXES
from momlint.readers.formats.signatures import LinkSignature
from momlint.readers.formats.unread import find, problem_at
from momlint.source.decoding import as_utf8, decode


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

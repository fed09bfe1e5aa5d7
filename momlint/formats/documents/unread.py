"""Extends the search for unread links to documents."""

from __future__ import annotations

import re

from momlint.findings import Problem
from momlint.formats import documents
from momlint.formats.signatures import Signature
from momlint.formats.unread import find, problem_at
from momlint.source.decoding import decode
from momlint.source.utf8 import as_utf8


def find_in_input(name: str, data: bytes, *, built: bool = False) -> list[Problem]:
    """Search a file that no project accounts for. Unlike `find`, this also searches a document."""
    if not (name.lower().endswith(documents.SUFFIXES) and documents.detect(name, as_utf8(data))):
        return find(name, data, built=built)
    text = decode(data)[0]
    help_ = "move the commands to a shell script that names each broker, or exclude this file"
    signature = Signature("the RabbitMQ federation or shovel command", help_, (), (), documents.LINK_COMMAND)
    match = re.search(signature.pattern, text.text)
    return [problem_at(name, "document", text, match.start(), signature)] if match else []

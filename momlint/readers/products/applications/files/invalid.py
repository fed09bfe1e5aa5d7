"""Describes a settings file that does not load, and keeps its client in the census."""

from __future__ import annotations

import posixpath
import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.clients import Surroundings
from momlint.readers.products.applications.endpoints import endpoint_of
from momlint.readers.products.applications.files.flattening import Document, syntax_error, syntax_of
from momlint.readers.products.applications.settings import UNKNOWN, ClientSetting, Launch, RefusedSetting, settings_in
from momlint.readers.products.applications.table import key_table
from momlint.source.credentials import mark
from momlint.source.files import File

#: A build or the application may fill in such a file before it is parsed.
_TEMPLATE: Final = re.compile(r"\{\{|\{%|<%|#\{|(?m:^\s*\$)|[:=] *(?:\$\w|%|<)")


def refusal_of(file: File, path: str, *, has_unique_keys: bool = False) -> RefusedSetting | None:
    """Return why a file does not load, or None if it does or may be a template."""
    error = syntax_error(file, syntax_of(path), has_unique_keys)
    if error is None or _TEMPLATE.search(error.at.source.text.text):
        return None
    text, line = error.at.source.text, error.at.span.start.line - 1
    # Nothing shows which values of a damaged line are secrets, so the excerpt keeps only its key.
    if line < len(text.lines) and (parts := re.match(r'[\s{}]*+(?:"?[\w.-]+"?:\s*+)?+(.+)', text.lines[line])):
        mark(text, text.starts[line] + parts.start(1), text.starts[line] + parts.end(1))
    why = phrase("client-file-invalid", name=posixpath.basename(path), why=error.why)
    return RefusedSetting(error.at.sourced(), why, "correct the syntax of the file")


def has_lost_address(file: File, values: Document, surroundings: Surroundings) -> bool:
    """Return whether the text of a file gives a broker's host to an address key, although no setting does."""
    hosts = "|".join(re.escape(host) for broker in surroundings.brokers for host in broker.hosts)
    if not hosts or any(map(endpoint_of, settings_in(values, file.name))):
        return False
    key = rf"bootstrap.?servers?|(?:{'|'.join(key_table().markers)})[\W_]{{0,20}}(?:host|brokers?)"
    code = re.sub(r"(?m)(?:^|\s)(?:[#;]|//).*", "", file.data.decode(errors="replace").lower())
    return re.search(rf"(?:{key})\W{{0,20}}(?:{hosts})(?![a-z.-])", code) is not None


def hidden_addresses(file: File, document: str, launch: Launch) -> list[ClientSetting]:
    """Return an unknown address for each protocol that a file names. Any address that was read takes precedence."""
    content, unknown = file.data.lower(), launch.service.container.service._replace(value=UNKNOWN)
    values = {f"{word}.host": unknown for word in key_table().markers if word.encode() in content}
    return [setting._replace(is_built_in=True) for setting in settings_in(values, document)]

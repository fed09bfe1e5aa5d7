"""Writes the output files of every command, and replaces no file that someone wrote.

An output may replace an empty file, an earlier report, an earlier output of its own kind, and any file that momlint
does not recognise. Everything else needs ``--force``. The commands that edit a file in place use `rewrite_files`.
"""

from __future__ import annotations

import os
import re
from enum import StrEnum
from typing import Final

from momlint.base.access import CONFIGURATIONS, MAX_MEGABYTES, MEGABYTE, Refused, read_start, reason
from momlint.base.errors import UsageError
from momlint.base.writing import write_file
from momlint.model.written_files import LIST_FILE
from momlint.readers.inputs.kinds import TOPOLOGY, classify, is_yaml
from momlint.source.decoding import as_utf8


class FileKind(StrEnum):
    """The kinds of file that momlint recognises, as a message names them."""

    TOPOLOGY = "a topology file"
    DEPLOYMENT = "a file that configures or deploys brokers"
    SETTINGS = "a settings file"
    LIST = "the list of a written folder"
    BASELINE = "a baseline"
    CERTIFICATE = "a certificate"
    PLAN = "a section of recovery tables"


#: How the files that momlint writes for its own use begin.
_STARTS: Final = {
    FileKind.BASELINE: re.compile(rb'\s*\{\s*"version": *\d+,\s*(?:"exact_examples": *true,\s*)?"findings"'),
    FileKind.CERTIFICATE: re.compile(rb'\{"momlint-certificate"'),
}
#: How each format of a report names the rule of a finding.
_FINDING: Final = re.compile(
    rb"""(?m)^(?:error|warning|note)\[MOM\d|:\d+: MOM\d+ (?:error|warning|note) |^::.*title=MOM\d|^[|*].*MOM\d"""
    rb"""|"(?:code|ruleId|check_name)": *"MOM\d|type="MOM\d"""
)
_TOP_LEVEL_KEY: Final = re.compile(rb"""(?m)^["']?([\w-]+)["']?[ \t]*:(?:\s|$)""")


def write_output(path: str, data: bytes, *, force: bool, kind: FileKind | None = None) -> None:
    """Write a file atomically. Raise `UsageError` if that fails, or if `require_replaceable` refuses it."""
    require_replaceable(path, force=force, kind=kind, data=data)
    try:
        write_file(path, data)
    except (OSError, ValueError) as error:
        words = getattr(error, "strerror", None) or error
        raise UsageError(f"{path}: the report cannot be written: {words}") from error


def require_replaceable(path: str | None, *, force: bool, kind: FileKind | None = None, data: bytes = b"") -> None:
    """Raise `UsageError` if an output would replace a recognised file that is not of its `kind`, and has other `data`.

    A command whose work takes long also calls this before it starts.
    """
    if force or path is None or not os.path.isfile(path) or not os.path.getsize(path):
        return
    try:
        present = read_start(path, MAX_MEGABYTES * MEGABYTE)
    except Refused:
        return  # A path such as /dev/stdout leads to a file that the shell has opened.
    except OSError as error:
        raise UsageError(f"{path} exists, and cannot be read: {reason(error)}; --force replaces it") from error
    if present.strip() and present != data and (found := _kind_of(path, present)) not in (None, kind):
        raise UsageError(f"{path} is {found}, and was not replaced; choose another file, or pass --force")


def _kind_of(path: str, data: bytes) -> FileKind | None:
    from momlint.readers.products.registry import kind_of

    name, text = os.path.basename(path), as_utf8(data)
    if name in CONFIGURATIONS:
        return FileKind.SETTINGS
    if name == LIST_FILE:
        return FileKind.LIST
    for kind, start in _STARTS.items():
        if start.match(text):
            return kind
    input_kind = classify(path, data)
    if input_kind == TOPOLOGY:
        return FileKind.TOPOLOGY
    if _FINDING.search(text):  # A report quotes the files that it is about, and can look like one of them.
        return None
    if input_kind or kind_of(path, data):
        return FileKind.DEPLOYMENT
    return _kind_of_fragment(text) if is_yaml(path) else None


def _kind_of_fragment(text: bytes) -> FileKind | None:
    """Recognise a YAML file that a topology may include. It has sections, but no version."""
    from momlint.model.topology.model import TopologyFile

    keys = {key.decode() for key in _TOP_LEVEL_KEY.findall(text)}
    if keys == {"failures"} and b"recovery:" in text:
        return FileKind.PLAN
    return FileKind.TOPOLOGY if keys and keys <= TopologyFile.model_fields.keys() else None

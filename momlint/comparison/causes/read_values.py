"""Decides what a report may show of a changed line, from what the readers made of its value.

The syntax of a topology file, a broker's configuration or a manifest says what a value means, so patterns find their
secrets. A *variable* has no such meaning, whatever its name. Every line of any other file counts as a variable. Its
value is shown only if a reader has taken it for a host, a port, a topic or the name of an object.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Final

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.findings.masking import mask, mask_lines
from momlint.findings.masking.comparisons import unread_words
from momlint.findings.masking.text import words_in
from momlint.findings.meaning import FindingRole
from momlint.model.read_names import Understanding
from momlint.source.credentials import MIN_VALUE

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.network.broker import Broker
    from momlint.model.opened import Opened

_SHEETS: Final = (".csv", ".tsv", ".txt")
#: The further files of a broker that have its syntax. Others may be lists of passwords.
_INCLUDES: Final = (".conf", ".config", ".json", ".xml", "acl")
#: A line that shows its file to be a Compose file, a manifest, a template of CloudFormation or a Terraform module.
_PACKAGING: Final = re.compile(r'services:|apiVersion:|Resources:|resource "')
#: The start of a block of variables in such a file.
_VARIABLES: Final = re.compile(
    r"(?i)(?<![\w.-])(?:env|environment|stringData|literals|values|parameters|args|command|secrets)[\"']?\s*[:={]"
    r"|^(?:x-|variable |locals )|^[\s\"'-]*(?:value|default)[\"']?\s*[:=]"
)
_CAPITAL_NAME: Final = re.compile(r"""[\s"'-]*(?:export )?[A-Z][A-Z0-9_]*["']?\s*[:=]""")


class ReadValues:
    """What the readers have found in some versions of one topology file or deployment.

    `findings` are printed beside the lines. What one says about input that momlint has understood is no secret.
    """

    def __init__(self, versions: Iterable[Opened], findings: Iterable[Finding] = ()) -> None:
        self._names: set[str] = set()
        for finding in findings:
            if finding.meaning.role is FindingRole.FAULT:
                self._names.update(mask(finding.message).split("`")[1::2])
        self._passwords: set[str] = set()
        self._topology_files: set[str] = set()
        self._configurations: set[str] = set()
        for opened in versions:
            self._add(opened)

    def _add(self, opened: Opened) -> None:
        self._topology_files |= opened.topology_files()
        self._names |= opened.read_names()
        self._passwords.update(password for password in opened.read_passwords() if len(password) >= MIN_VALUE)
        for part in opened.joined.values():
            for broker in part.network.brokers.values():
                self._configurations.update(_configurations_of(broker, opened))

    @cached_property
    def understanding(self) -> Understanding:
        """Return what excerpts may show of any of the versions."""
        return Understanding(frozenset(self._topology_files), frozenset(words_in(self._names - self._passwords)))

    def masked(self, file: str, lines: Sequence[str], numbers: Iterable[int]) -> SourceLines:
        """Return the lines of a file with the passwords marked, and the unread values in some lines, counted from 0."""
        # A password that is also the name of a host would hide that host in every line.
        credentials = credentials_of(lines) | FileCredentials(values=self._passwords - self._names)
        # The reader of a sheet has marked the cells that it does not use.
        is_read_sheet = file.lower().endswith(_SHEETS) and bool(credentials.ranges)
        if is_read_sheet or file in self._topology_files:
            return SourceLines(lines, credentials)
        has_syntax = file in self._configurations or any(map(_PACKAGING.match, lines))
        harmless = (self._names - self._passwords) | self.understanding.words
        starts = mask_lines(lines).starts
        for number in numbers:
            if 0 <= number < len(lines) and (not has_syntax or _is_variable(lines, number)):
                for start, end in unread_words(lines[number], harmless):
                    credentials.ranges.add((starts[number] + start, starts[number] + end))
        return SourceLines(lines, credentials)


def _is_variable(lines: Sequence[str], number: int) -> bool:
    """Return whether a line assigns a name in capitals, or is in a block of variables."""
    if _CAPITAL_NAME.match(lines[number]):
        return True
    depth = len(lines[number]) + 1
    for line in reversed(lines[: number + 1]):
        content = line.lstrip(" \t-")
        indent = len(line) - len(content)
        if content and not content.startswith("#") and indent < depth:
            if _VARIABLES.search(line):
                return True
            depth = indent
    return False


def _configurations_of(broker: Broker, opened: Opened) -> Iterator[str]:
    """Yield the files that have the syntax of a broker, and their templates."""
    for file, _ in broker.texts:
        if file.endswith(_INCLUDES) or (file == broker.file and broker.has_config):
            yield file
            if file in opened.origins and opened.origins[file].file.endswith((".j2", ".tpl", ".tftpl", ".template")):
                yield opened.origins[file].file

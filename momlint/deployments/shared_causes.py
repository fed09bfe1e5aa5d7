"""Finds the cause of each finding in a deployment, and moves the finding to the variable or chart value that is wrong.

One line can configure many hosts: a template, a file that several services mount, or a resource with `for_each`. Each
finding at such a line gets a `SharedCause`. `momlint.checking.one_cause` merges equal causes after suppressions and the
baseline, which therefore still see every finding at its original place.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.base.causes import SharedCause
from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.base.faults import FaultTrait, traits_in, wrong_value_in
from momlint.base.phrasing import fields_of, phrases_in, reason_of
from momlint.base.spelling import WORD
from momlint.checking.results import moved
from momlint.findings import Finding, Position, Related, Span
from momlint.findings.masking import mask_lines
from momlint.findings.meaning import FindingRole
from momlint.model.opened import real_files, real_location
from momlint.readers.formats.terraform import MODULE_SUFFIXES

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.opened import Opened
    from momlint.readers.inputs.opened import OpenedDeployment
    from momlint.rules.interface import FleetServices
    from momlint.source.origin import EmbeddedPiece, Sourced


_DIFFERS_FROM_DESIGN: Final = "MOM855"
_QUOTED: Final = re.compile(r"`([^`]+)`")
_HOSTS: Final = re.compile(r"\0(?:[-_./]\0)+")


def trace_causes(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Give the findings their causes. Call this while they still point into generated texts."""
    fleet = _Fleet(opened)
    copies: dict[Hashable, list[int]] = defaultdict(list)
    for index, finding in enumerate(result.findings):
        if not finding.is_hidden and finding.file not in fleet.topology_files:
            copies[finding.code, real_location(opened, finding.file, finding.span), finding.message].append(index)
    for indices in copies.values():
        # The report and its baseline have one finding for all copies, so they must stay equal.
        findings = [result.findings[index] for index in indices]
        cause, variables = fleet.traced(findings)
        suspects = [] if variables else fleet.suspects(findings[0])
        places = [Related(suspect.file, suspect.span, "the template inserts this value") for suspect in suspects]
        for index, finding in zip(indices, findings, strict=True):
            with_suspects = replace(finding, related=(*places, *finding.related))
            result.findings[index] = _with_cause(with_suspects, cause, variables)
        for variable in (*variables, *suspects):
            fleet.show(result, variable)
    return result


def lead_to_values(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Move the findings to their values. Call this while they still point into generated texts."""
    for index, finding in enumerate(result.findings):
        if finding.is_hidden or finding.meaning.role in (FindingRole.GAP, FindingRole.UNREAD):
            continue
        pieces = _pieces_at(opened, finding.file, finding.span)
        culprit = _wrong_piece(finding, pieces)
        if culprit is None:
            # Any of the values may be the one to edit.
            values = [piece.definition for piece in pieces if piece.definition]
            places = [Related(value.file, value.span, "the value is set here") for value in values]
            result.findings[index] = replace(finding, related=(*finding.related, *places))
        elif culprit.definition is not None:
            location = culprit.definition.file, culprit.definition.span
            result.findings[index] = moved(finding, location, "the template uses it here")
        _mask_secrets(result, opened, finding, pieces)
    return result


def _with_cause(finding: Finding, cause: SharedCause, variables: Sequence[Sourced]) -> Finding:
    """Move a finding to its only variable. A gap stays where the verdict lists it."""
    if len(variables) != 1 or finding.meaning.role is FindingRole.GAP:
        places = (Related(variable.file, variable.span, "the value is set here") for variable in variables)
        return replace(finding, cause=cause, related=(*finding.related, *places))
    return moved(replace(finding, cause=cause), (variables[0].file, variables[0].span), "the template uses it here")


class _Fleet:
    """The brokers of a deployment, with the files that configure them."""

    def __init__(self, opened: Opened) -> None:
        self._opened = opened
        self.topology_files = {source.file for source in opened.description.sources} if opened.description else set()
        self._owners: dict[str, set[str]] = defaultdict(set)
        for part in opened.joined.values():
            for broker in part.network.brokers.values():
                for file, _ in broker.texts:
                    self._owners[file].add(part.network.peers.name_of(broker))
        self._uses: dict[str, set[str]] = defaultdict(set)
        for file, owners in self._owners.items():
            for real_file in real_files(opened, file):
                self._uses[real_file] |= owners
        self._names: set[str] = set()
        for topology in filter(None, (loaded.topology for loaded in opened.topologies)):
            self._names.update(topology.names.shown(broker.id) for broker in topology.brokers)
        self._name_words = {word for name in self._names for word in WORD.findall(name)}
        self._shown: set[str] = set()

    def traced(self, copies: Sequence[Finding]) -> tuple[SharedCause, list[Sourced]]:
        """Return the cause of equal findings, and the variables that hold their wrong value."""
        first = copies[0]
        place = real_location(self._opened, first.file, first.span)
        culprits = [_culprit(finding, self._parts(finding)) for finding in copies]
        variables = {_place(part.definition): part.definition for part in culprits if part and part.definition}
        if all(culprits) or first.wrong_value:
            key: object = tuple(_reasons(first.phrase)), sorted(variables) or _wrong_value(first)
        else:
            # Any value at the location may be the wrong one, and the related places may hold it too.
            inserted = (part.definition for finding in copies for part in self._parts(finding))
            related = tuple(real_location(self._opened, other.file, other.span) for other in first.related)
            key = self._without_names(first.message), sorted(set(map(_place, filter(None, inserted)))), related
        owners = [self._owners.get(finding.file, set()) for finding in copies]
        # One resource of a Terraform file can stand for many nodes of one broker.
        has_own_text = all(len(names) == 1 for names in owners) and not first.file.endswith(MODULE_SUFFIXES)
        hosts = tuple(sorted(set().union(*owners))) if has_own_text else ()
        cause = SharedCause(
            repr((first.code, place, key)), hosts, () if has_own_text else self._named_in(first.message)
        )
        is_fleet = len(self._uses.get(place[0], ())) > 1
        return cause, [*variables.values()] if is_fleet else []

    def suspects(self, finding: Finding) -> list[Sourced]:
        """Return the variables at a difference from the design. Any of them may be wrong, or else the design."""
        if finding.code != _DIFFERS_FROM_DESIGN:
            return []
        inserted = filter(None, (part.definition for part in self._parts(finding)))
        return [*{_place(variable): variable for variable in inserted}.values()]

    def show(self, result: FileResult, variable: Sourced) -> None:
        """Add a variable's file to the sources. Its values are masked if a generated text has them as secrets."""
        if variable.file not in self._shown:
            self._shown.add(variable.file)
            lines = result.sources.get(variable.file) or variable.text.lines
            secrets = FileCredentials(values=self._secrets(result, variable.file))
            result.sources[variable.file] = SourceLines(lines, credentials_of(lines) | secrets)

    def _secrets(self, result: FileResult, file: str) -> Iterator[str]:
        """Yield the values from `file` that are masked in a generated text."""
        for name, origin in self._opened.origins.items():
            lines = result.sources.get(name)
            if origin.parts is None or not lines:
                continue
            for number, (line, masked) in enumerate(zip(lines, mask_lines(lines), strict=True), 1):
                if line != masked:
                    for part in origin.parts(Span(Position(number, 1), Position(number, len(line) + 1))):
                        if part.definition and part.definition.file == file and part.text not in masked:
                            yield part.text

    def _parts(self, finding: Finding) -> Sequence[EmbeddedPiece]:
        origin = self._opened.origins.get(finding.file)
        return origin.parts(finding.span) if origin is not None and origin.parts is not None else ()

    def _without_names(self, message: str) -> str:
        """Replace the broker names in a message with a marker, so that the messages of all hosts are equal."""
        return _HOSTS.sub("\0", WORD.sub(lambda word: "\0" if word[0] in self._name_words else word[0], message))

    def _named_in(self, message: str) -> tuple[str, ...]:
        """Return the brokers that a message names. The name of a link starts with that of its broker."""
        named = []
        for quoted in _QUOTED.findall(message):
            starts = (quoted[:end] for end in range(len(quoted), 0, -1) if quoted[end : end + 1] in ("", "."))
            longest = next((start for start in starts if start in self._names), None)
            if longest is not None:
                named.append(longest)
        return tuple(named)


def _culprit(finding: Finding, parts: Sequence[EmbeddedPiece]) -> EmbeddedPiece | None:
    """Return the part of a finding's location that holds the wrong value, if that is certain."""
    value = _wrong_value(finding)
    if not value:
        is_quoted = len(parts) == 1 and any(
            parts[0].text in fields_of(text).values() for text in phrases_in(finding.phrase)
        )
        return parts[0] if is_quoted and parts[0].definition else None
    equal = [part for part in parts if part.text.strip() == value]
    containing = [part for part in parts if re.search(rf"(?<![\w/.-]){re.escape(value)}(?![\w/.-])", part.text)]
    for candidates in (containing, equal):
        if len(candidates) == 1:
            return candidates[0]
    return None


def _wrong_value(finding: Finding) -> str:
    return wrong_value_in(finding.phrase) or finding.wrong_value


def _reasons(message: str) -> Iterator[str]:
    return map(reason_of, phrases_in(message))


def _place(variable: Sourced) -> tuple[str, Span]:
    return variable.file, variable.span


def _pieces_at(opened: OpenedDeployment, file: str, span: Span) -> Sequence[EmbeddedPiece]:
    """Return the pieces of the rendered text behind a location, which may be in a file inside a ConfigMap."""
    while origin := opened.origins.get(file):
        if origin.values is not None:
            return origin.values(span)
        file, span = origin.locate(span)
    return ()


def _wrong_piece(finding: Finding, pieces: Sequence[EmbeddedPiece]) -> EmbeddedPiece | None:
    """Return the piece that holds the wrong text, if that is certain."""
    with_words = [piece for piece in pieces if re.search(r"[^\s\"']", piece.text)]
    if len(with_words) == 1:
        return with_words[0]
    wrong = wrong_value_in(finding.phrase) or finding.wrong_value
    if wrong:
        pattern = rf"(?<![\w-]){re.escape(wrong)}(?![\w-])"
    elif FaultTrait.WRONG_PORT in traits_in(finding.phrase):
        pattern = r"(?:^|:)\d+(?![\w.-])"
    else:
        return None
    holding = [piece for piece in with_words if re.search(pattern, piece.text)]
    return holding[0] if len(holding) == 1 else None


def _mask_secrets(
    result: FileResult, opened: OpenedDeployment, finding: Finding, pieces: Sequence[EmbeddedPiece]
) -> None:
    """Mask a value in its own file if the generated text masks it. The key there may not show that it is a secret."""
    values = [(piece.text, piece.definition) for piece in pieces if piece.definition]
    if not values:
        return
    lines = mask_lines(result.sources.get(finding.file, ()))
    shown = "\n".join(lines[finding.span.start.line - 1 : finding.span.end.line])
    for text, value in values:
        own = result.sources.get(value.file) or value.text.lines
        is_secret = text not in shown or text not in value.value
        secrets = FileCredentials(values=[value.value] if is_secret else [])
        result.sources[value.file] = SourceLines(own, credentials_of(own) | secrets)

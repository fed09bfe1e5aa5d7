"""Moves a finding from a chart's template to the value that holds its wrong text."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.base.faults import FaultTrait, traits_in, wrong_value_in
from momlint.checking.results import moved
from momlint.findings import Finding, Related, Span
from momlint.findings.masking import mask_lines
from momlint.findings.meaning import FindingRole

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.readers.inputs.opened import OpenedDeployment
    from momlint.rules.interface import FleetServices
    from momlint.source.origin import EmbeddedPiece


def lead_to_values(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Move the findings to their values. Call this while they still point into generated texts."""
    for index, finding in enumerate(result.findings):
        if finding.is_hidden or finding.meaning.role in (FindingRole.GAP, FindingRole.UNREAD):
            continue
        pieces = _pieces_at(opened, finding.file, finding.span)
        culprit = _culprit(finding, pieces)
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


def _pieces_at(opened: OpenedDeployment, file: str, span: Span) -> Sequence[EmbeddedPiece]:
    """Return the pieces of the rendered text behind a location, which may be in a file inside a ConfigMap."""
    while origin := opened.origins.get(file):
        if origin.values is not None:
            return origin.values(span)
        file, span = origin.locate(span)
    return ()


def _culprit(finding: Finding, pieces: Sequence[EmbeddedPiece]) -> EmbeddedPiece | None:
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

"""Finds the manifests that a script may deploy with other values than the evaluated ones.

For example, ``envsubst < broker.yaml | kubectl apply -f -`` may run in a loop over an unknown list. momlint has then
missed some instances of ``broker.yaml``.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.readers.formats.scripts.certainty import open_guards
from momlint.readers.formats.scripts.shell.state import ProgramCall
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.source.placeholders import unknown_names
from momlint.source.values import PackagingFile

_FILLS = re.compile(r"\b(?:envsubst|sed|process|new-app)\b")
_LINK_SETTING = re.compile(r"(?i)\b(?:address|topic|bootstrap)|\b(?:amqp|nats|mqtt|tcp|ssl|tls)[\w-]{0,9}://")
#: A command that creates objects, such as ``kubectl -n prod apply -f -``.
_DEPLOYS = re.compile(r"(?i)\b(?:kubectl|oc)\b.{0,200}?\s(?:apply|create|replace|new-app)\s")

#: Each call that applies something, with the base names of its known manifests.
Applied = Sequence[tuple[ProgramCall, set[str]]]


def missed_manifests(source: PackagingFile, applied: Applied) -> set[str]:
    """Return the base names of the manifests whose instances are not all known. Unrelated words may be included."""
    after_gap = (name for call, names in applied if call.state.unmodelled for name in names)
    return {*_not_evaluated(source, applied), *_partly_evaluated(applied), *_alternatives(applied), *after_gap}


def fills_placeholders(content: Str, source: PackagingFile) -> bool:
    """Return whether the applied `content` lacks a placeholder of its manifest."""
    return not {*unknown_names(source.text.text)} <= {*unknown_names(content.text)}


def edits_links(content: Str, source: PackagingFile) -> bool:
    """Return whether the applied `content` lacks a line of its manifest that has an address or a topic."""
    return any(map(_LINK_SETTING.search, {*source.text.text.splitlines()} - {*content.text.splitlines()}))


def _not_evaluated(source: PackagingFile, applied: Applied) -> Iterator[str]:
    """Yield the words of the lines that fill and apply a file, but gave no known manifest."""
    understood = {piece.start for call, names in applied if names for word in call.words for piece in word.pieces}
    for line in re.finditer(r"(?:.*[\\|]\r?\n)*+.*", source.text.text):
        code = line[0].partition("#")[0]
        if _FILLS.search(code) and _DEPLOYS.search(code) and understood.isdisjoint(range(*line.span())):
            yield from re.findall(r"[\w.-]+", code)


def _partly_evaluated(applied: Applied) -> Iterator[str]:
    """Yield the manifests of a command in a loop or function that also receives unknown input."""
    unknown = {_position(call) for call, names in applied if not names and call.stdin and call.stdin.doubt}
    return (name for call, names in applied if _position(call) in unknown for name in names)


def _position(call: ProgramCall) -> tuple[object, ...]:
    return tuple((word.pieces[0].source.file, word.pieces[0].start) for word in call.words[:2])


def _alternatives(applied: Applied) -> Iterator[str]:
    """Yield the manifests that get different values under different undecidable conditions."""
    uses = defaultdict(set)
    for call, names in applied:
        if guards := tuple(open_guards(call)):
            for name in names:
                uses[name].add((guards, call.stdin.text if call.stdin else call.line))
    return (
        name
        for name, applications in uses.items()
        if all(len({*column}) > 1 for column in zip(*applications, strict=True))
    )

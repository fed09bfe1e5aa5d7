"""Adapts a deployment's result to the user's files and to older baselines."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.findings import (
    Finding,
    Position,
    Related,
    Span,
)
from momlint.inputs.model import Deployment
from momlint.inputs.overview import real_location
from momlint.lint.results import FileResult

if TYPE_CHECKING:
    from momlint.inputs.opened import Opened


def finish_deployment(result: FileResult, opened: Opened, deployment: Deployment) -> None:
    """Record a deployment's files and baseline names, and point its findings at the files that users edit."""
    result.file, result.inputs, result.summary.files = None, deployment.files, 0
    result.renamed = {old: new for old, new in _former_names(opened, deployment) if old != new}
    result.findings = [_relocated(finding, opened) for finding in result.findings]
    for name, origin in opened.origins.items():
        lines = result.sources.pop(name, ())
        result.sources.update({file: text.lines for file, text in origin.texts.items() if file not in opened.origins})
        for target, codes, span in result.suppressions.pop(name, ()):
            line = lines[target - 1].rstrip() if target <= len(lines) else ""
            setting = Span(Position(target, len(line) - len(line.lstrip()) + 1), Position(target, len(line) + 1))
            file, moved = real_location(opened, name, span)
            others = [one for one in result.suppressions.get(file, ()) if one[2].start.line != moved.start.line]
            result.suppressions[file] = [*others, (real_location(opened, name, setting)[1].start.line, codes, moved)]


def _former_names(opened: Opened, deployment: Deployment) -> Iterator[tuple[str, str]]:
    """Yield (former name, current name). A broker was named after its file, or after its address if it had none."""
    for joined in opened.joined.values():
        peers = joined.network.peers
        yield from ((name, peers.names[id_]) for id_, name in deployment.former_names if id_ in peers.names)
        yield from joined.network.spellings.items()
        for broker in peers.brokers.values():
            for address in broker.addresses():
                if name := peers.name_at(broker, address):
                    yield from ((address.text, name), (f"{address.host}:{address.port}", name))


def _relocated(finding: Finding, opened: Opened) -> Finding:
    def moved(places: Iterable[Related]) -> tuple[Related, ...]:
        return tuple(Related(*real_location(opened, one.file, one.span), one.message) for one in places)

    file, span = real_location(opened, finding.file, finding.span)
    anchor = finding.anchor and real_location(opened, *finding.anchor)
    return replace(
        finding, file=file, span=span, anchor=anchor, related=moved(finding.related), steps=moved(finding.steps)
    )

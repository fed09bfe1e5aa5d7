"""Gives ``momlint why`` the same line to change as MOM803."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.analysers.bridged.form import relay_of
from momlint.cli import topologies
from momlint.cli.query import Query
from momlint.flow.causes import Cause
from momlint.flow.message import REASONS, Message
from momlint.flow.topology import topologies_of

if TYPE_CHECKING:
    from momlint.lint.corrections import Trial


def smallest_edits(query: Query, topic: str, obstacles: Sequence[Cause]) -> list[dict[str, object]]:
    """Return the file, line and instruction of each smallest edit after which a message arrives."""
    from momlint.lint.corrections import Corrector
    from momlint.lint.near_misses import Clues

    source, dest = query.arguments.source, query.arguments.dest or ""

    def delivers(trial: Trial) -> bool:
        for edited in topologies_of([trial.opened]):
            if edited.bridged and source in edited.brokers:
                message = Message(relay_of(edited.topology), edited.brokers.index(source), topic)
                return any(delivery.broker == dest for delivery in message.deliveries())
        return False

    lines = {(line.file, line.span.start.line) for line in (query.opened.line(cause.place) for cause in obstacles)}
    at_limit = any(cause.reason in (REASONS["hops"], REASONS["demand"]) for cause in obstacles[:1])
    corrector = Corrector(
        query.opened.opened, topologies.run_of(query.arguments.paths, query.arguments.reading).options
    )
    answer = corrector.search(Clues([topic], [source, dest], lines), delivers, at_limit=at_limit)
    return [{"file": found.edit.file, "line": found.edit.line[1], "edit": found.advice} for found in answer.corrections]

"""Finds the smallest edit that delivers a message, so that ``momlint why`` suggests the same line as MOM803."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.records import DeliveryCause
from momlint.base.clock import with_timer_paused
from momlint.base.errors import TooLarge, UsageError
from momlint.checking.advice.corrections import Clues, Corrector, EditedInput
from momlint.cli.queries.failures import selected_scenario
from momlint.cli.queries.query import FlowQuery
from momlint.tools.flow.topology import SourceLine, topologies_of


def smallest_edits(
    query: FlowQuery, topic: str, source: str, dest: str, obstacles: Sequence[DeliveryCause]
) -> list[tuple[SourceLine, str]]:
    """Return the line and the instruction of each smallest edit after which a message arrives."""
    if query.is_sample:
        return []  # An edit could break a topic that the sample lacks.

    def delivers(trial: EditedInput) -> bool:
        for edited in topologies_of([trial.opened]):
            if edited.bridged and source in edited.brokers:
                try:
                    answers = BridgedAnswers(edited.topology)
                    scenario = selected_scenario(query, answers)
                    deliveries = answers.deliveries(edited.brokers.index(source), topic, scenario)
                except (TooLarge, UsageError):
                    return False  # An edit that makes too many copies, or renames what fails, is no correction.
                return any(delivery.broker == dest for delivery in deliveries)
        return False

    lines = {(line.file, line.span.start.line) for line in (query.opened.line(cause.place) for cause in obstacles)}
    at_limit = any(cause.kind == "hops" for cause in obstacles[:1])
    corrector = Corrector(query.opened.opened, query.options)
    clues = Clues([topic], [source, dest], lines)
    # The search counts its own trials, so it must not use the time of the query.
    answer = with_timer_paused(lambda: corrector.search(clues, delivers, at_limit=at_limit))
    return [
        (query.opened.quoted(edit.file, edit.replacements[0].span, corrector.near_misses.text_at(edit.line)), advice)
        for edit, advice in ((correction.edit, correction.advice) for correction in answer.corrections)
    ]

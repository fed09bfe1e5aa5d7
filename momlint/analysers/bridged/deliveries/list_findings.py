"""Reports the subscriptions that get nothing, the expected topics that are lost, and the unreceived publications."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.analysers.bridged.deliveries import reach
from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, Lost, check_requirements
from momlint.analysers.bridged.deliveries.picked_results import missing_in_some_way
from momlint.analysers.bridged.deliveries.requirement_findings import requirement_drafts
from momlint.analysers.bridged.deliveries.unheard import unreceived_publications
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.ledger import (
    EntryState,
    Unchecked,
    Violated,
)
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def list_findings(
    outcomes: Outcomes, normal: DeliveryVerdict | None, reported: Sequence[Draft]
) -> Iterator[Draft | EntryState]:
    """Yield the states of the entries, and then the findings. Raises `TooLarge` or `ReplayError`.

    `normal` is the verdict on the requirements, or None if they are undecided. `reported` holds its findings.
    """
    if normal is None and not outcomes.net.publishes_anything:
        return
    # An entry whose publishers are all unknown has that finding, and only looks like a subscription.
    unread = {topic.name for topic in outcomes.net.topology.topics if topic.incomplete and not topic.publishers}
    idle = [message for message in missing_in_some_way(outcomes) if message.need.entry not in unread]
    drafts, lost = [*reach.report(outcomes, idle)], [] if normal is None else [*normal.lost]
    if expected := outcomes.listed.expected:
        # A loop that keeps renaming a topic has its own error, and may leave the expected topics undecided.
        undecided: list[str] | None = [] if any(outcome.growth for _, outcome in outcomes.analysed) else None
        verdict = check_requirements(outcomes.net, outcomes.cross_check, requirements=expected, undecided=undecided)
        lost += verdict.lost
        idle_ends = {(message.need.broker, message.need.place) for message in idle}
        # A topic that arrives under some choices is required, so it has an error already.
        parts = [loss for loss in verdict.lost if loss.diversion is None and loss.subscriber[:2] not in idle_ends]
        drafts += _warnings(verdict, parts, reported)
        # An entry does not hold, even if another finding stands for its warning.
        entries = {loss.requirement.entry for loss in parts if loss.requirement.entry}
        yield Unchecked("a part of a publication does not arrive", entries)
    drafts += unreceived_publications(outcomes, lost)
    yield Violated("MOM803", [message.need.entry for message in idle if message.need.entry])
    yield from drafts


def _warnings(verdict: DeliveryVerdict, lost: list[Lost], reported: Sequence[Draft]) -> list[Draft]:
    """Return a MOM803 warning for each part of a publication that misses a subscription, unless it has an error."""
    places = {draft.place for draft in reported if draft.code == "MOM803"}
    warnings = []
    for draft in requirement_drafts(replace(verdict, lost=lost)):
        if draft.place not in places:
            message = phrase("part-undelivered", message=draft.message)
            help_ = f"{draft.help}; if `{draft.data['source']}` does not publish this topic, narrow its publication"
            warnings.append(replace(draft, message=message, help=help_, warned=True))
    return warnings

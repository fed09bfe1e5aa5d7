"""Reports the stores that lose ``durable`` messages in a restart (MOM836), or may lose them (MOM816)."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Draft, RelatedDraft
from momlint.prove.bridged.durability.restarts import RestartExposure, RestartResult
from momlint.source.node_names import worded_as

#: The number of further settings that a note locates.
_MAX_RELATED = 5
_ADVICE = "test a restart, then remove `restarts` from `tolerate`"


def restart_findings(result: RestartResult) -> list[Draft]:
    """Return one finding for each setting, and one note for all stores that only a crash empties."""
    drafts = [*map(_draft, result.exposed), *map(_orphaned_draft, result.orphaned)]
    return [*drafts, _note(result.unsaved)] if result.unsaved else drafts


def _draft(exposure: RestartExposure) -> Draft:
    topic, (broker, store, durability) = exposure.requirement.topic, exposure.weakness
    place = exposure.place.at_setting(durability.location)
    related = (RelatedDraft(topic.durable_place, "`durable` is required here"),)
    if store is None or durability.state == "unknown":
        message = phrase("restart-unknown", topic=topic.name, broker=broker, why=durability.reason)
        return Draft("MOM816", place, message, durability.advice or _ADVICE, related=related)
    if exposure.outage:
        message = phrase(
            "lost-in-restart-and-outage", broker=broker, link=exposure.outage, topic=topic.name, why=durability.reason
        )
    else:
        message = phrase(
            "lost-in-restart", broker=broker, topic=topic.name, noun=store.noun, store=store.name, why=durability.reason
        )
        if not store.name:
            unnamed = phrase("lost-in-restart-anywhere", broker=broker, topic=topic.name, why=durability.reason)
            message = worded_as(unnamed, message)
    data = {"topic": topic.name, "broker": broker}
    return Draft(
        "MOM836",
        place,
        message,
        durability.advice,
        related=related,
        label="loses messages",
        data=data,
        wrong_value=durability.value,
    )


def _orphaned_draft(exposure: RestartExposure) -> Draft:
    """Return the finding about a changing client id. The backlog may be at the remote broker."""
    topic, (broker, _, durability) = exposure.requirement.topic, exposure.weakness
    return Draft(
        "MOM836",
        exposure.place.at_setting(durability.location),
        phrase("bridge-leaves-backlog", topic=topic.name, broker=broker, why=durability.reason),
        durability.advice,
        related=(RelatedDraft(topic.durable_place, "`durable` is required here"),),
        label="loses messages",
        data={"topic": topic.name, "broker": broker},
    )


def _note(exposures: Sequence[RestartExposure]) -> Draft:
    first, *others = exposures
    broker, store, durability = first.weakness
    assert store is not None
    related = [
        RelatedDraft(other.place.at_setting(other.weakness.durability.location), f"also at `{other.weakness.broker}`")
        for other in others[:_MAX_RELATED]
    ]
    message = phrase("restart-caveat", broker=broker, noun=store.noun, store=store.name, why=durability.reason)
    if not store.name:
        message = worded_as(phrase("restart-caveat-anywhere", broker=broker, why=durability.reason), message)
    place = first.place.at_setting(durability.location)
    return Draft("MOM836", place, message, durability.advice, related=related, data={"broker": broker}, noted=True)

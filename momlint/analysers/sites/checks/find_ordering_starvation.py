"""Reports MOM822: a subscriber waits forever for an event that is filtered out before it reaches its site."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Draft, RelatedDraft, Witness
from momlint.model.topology.places import delivery_places

if TYPE_CHECKING:
    from momlint.analysers.sites.paths import DesignCase, Starvation

_HELP = {
    "publisher": "use `numbering: link`, so that every broker numbers the events it forwards, or `routing: flooding`",
    "sequencer": "use `numbering: subscriber`, so that each subscriber has its own counter, or `routing: flooding`",
}


def find(case: DesignCase) -> Iterator[Draft]:
    """Yield a finding for each subscriber that can wait forever for a missing sequence number."""
    for starvation in case.starved() or ():
        settings = case.design.settings
        assert settings is not None
        assert settings.numbering is not None
        subscriber, (other, missing), (publisher, held) = starvation.subscriber, starvation.missing, starvation.held
        yield Draft(
            "MOM822",
            subscriber.place.key,
            phrase("ordering-starvation", subscriber=subscriber.name, topic=missing),
            help=_HELP[settings.numbering],
            witness=Witness(trace=tuple(_trace(case, starvation))),
            related=tuple(_related(starvation)),
            label=f"receives no further events from `{publisher.name}`",
            data={
                "subscriber": subscriber.name,
                "publishers": (other.name, publisher.name),
                "topics": (missing, held),
            },
        )


def _related(starvation: Starvation) -> Iterator[RelatedDraft]:
    """Yield the source locations of the publishers of the two events."""
    (other, missing), (publisher, held) = starvation.missing, starvation.held
    labels = {other.name: f"publishes `{missing}`"}
    labels[publisher.name] = f"publishes `{missing}` and `{held}`" if other is publisher else f"publishes `{held}`"
    for name in dict.fromkeys((other.name, publisher.name)):
        client = other if name == other.name else publisher
        yield RelatedDraft(delivery_places.entry(client.place, "publishes"), labels[name])


def _trace(case: DesignCase, starvation: Starvation) -> Iterator[str]:
    """Yield the trace lines that lead to the blocked subscriber."""
    sites = case.design.sites
    assert sites is not None
    subscriber, (other, missing), (publisher, held) = starvation.subscriber, starvation.missing, starvation.held
    site = sites[subscriber.site].name
    numberer = "the sequencer" if case.sequencer() is not None else f"`{publisher.name}`"
    yield f"{other.name} publishes {missing}: number 1 from {numberer}, which does not reach {site}"
    yield f"{publisher.name} publishes {held}: number 2 from {numberer}, which reaches {site}"
    yield f"{site} holds number 2 back: {subscriber.name} waits for number 1"

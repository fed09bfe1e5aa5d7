"""Reports the readers of a RabbitMQ design that would compete for one queue.

The default exchange puts a message for ``amq.default.jobs`` into the one queue ``jobs`` of its broker. Two shovels
that read it get half of the messages each, and so do a shovel and a subscriber. The analysis gives each link its own
copy, so such a design must write the competition as a ``choice``, or use a named exchange.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.covering import overlap
from momlint.model.topology.exchanges import reached_queues
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Link, Topology


class _Reader(NamedTuple):
    """A link or a subscriber, as a finding names it."""

    description: str
    place: Place


def report_competing_readers(context: ResolutionContext, topology: Topology) -> None:
    """Report each written link that competes with another reader for the messages of a required queue."""
    drafts: dict[Place, Draft] = {}
    for broker, topic, links in reached_queues(topology):
        readers = [*_subscribers(topology, broker, topic), *_link_readers(links)]
        if len(readers) > 1:
            first, second = readers[:2]
            name = topology.brokers[broker].id
            message = phrase(
                "readers-share-queue", first=first.description, second=second.description, topic=topic, broker=name
            )
            help_ = "publish it to a named exchange, which gives each a copy, or leave it out of the link's `topics`"
            if first.place.section == "links":
                help_ += "; if any one link may take each message, put them in one `choice` group"
            related = [RelatedDraft(first.place, "the other reader")]
            drafts.setdefault(
                context.origins.written(second.place), Draft("MOM206", second.place, message, help_, related=related)
            )
    context.drafts += drafts.values()


def _subscribers(topology: Topology, broker: int, topic: str) -> list[_Reader]:
    """Return the first subscriber of a topic at a broker. Several of them may be the workers of one service."""
    for entry in topology.topics:
        if broker in entry.subscribers and overlap(entry.arrives_as or entry.filter, topic, "amqp"):
            return [_Reader("a subscriber", entry.subscriber_place(broker))]
    for item in topology.subscriptions or ():
        if item.broker == broker and overlap(item.filter, topic, "amqp"):
            return [_Reader("a subscriber", item.place)]
    return []


def _link_readers(links: Sequence[Link]) -> Iterator[_Reader]:
    """Yield a reader for each link. Of the alternatives of a choice, only the one with most links counts."""
    groups: dict[str, dict[str, list[Link]]] = defaultdict(lambda: defaultdict(list))
    counted = []
    for link in links:
        if link.choice is None:
            counted.append(link)
        else:
            groups[link.choice.group][link.choice.alternative].append(link)
    for alternatives in groups.values():
        counted += sorted(alternatives.values(), key=len)[-1]
    for link in counted:
        yield _Reader(f"the link `{link.shown_id}`", link.place)

"""The stage that checks the planned streams and consumers of a NATS design, after its routes are known to deliver.

    routing: {product: nats}
    brokers: [hub, shop]
    links: [{between: [shop, hub], kind: leaf}]
    topics:
      orders: {publishers: [shop], subscribers: [hub], durable: true}

    >>> check_planned_streams(context, deliveries, earlier).drafts  # The link passes all that the streams need.
    []

A stream copies its messages over the links, with subjects of its own. If the filters of the links leave no plan for a
route, that route is unchecked (MOM816). The verdict also lists the subjects that a consumer reads again after a
failover.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.stages.deliveries import Deliveries
from momlint.analysers.conclusions import (
    Conclusion,
    Conclusions,
    Gap,
)
from momlint.analysers.ledger import (
    Unchecked,
)
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.findings.verdict import Limit


def check_planned_streams(context: BridgedContext, deliveries: Deliveries, earlier: Conclusions) -> Conclusions:
    """Report each route that no plan can serve, and what a failover does to the consumers."""
    topology = context.topology
    is_design = topology.clustering.has_origins and context.loaded.configuration is None
    if not (is_design and any(topology.entry_stores.values())) or deliveries.verdict is None:
        return Conclusions()
    if earlier.has_error("MOM803") or topology.incomplete:
        return Conclusions()  # The other finding explains why a link blocks a subject.
    return context.run(phrase("settings-check"), _search(context))


def _search(context: BridgedContext) -> Iterator[Conclusion]:
    from momlint.analysers.bridged.plan.design import Design
    from momlint.analysers.bridged.plan.nats.conflicts import conflicts_of
    from momlint.analysers.bridged.plan.nats.plan import NatsPlan

    layout = context.stream_layout
    if replayed := layout.replayed_subjects():
        yield Limit("replayed-streams", replayed)
    if not any(entry.deny or entry.filter != ">" for link in context.topology.links for entry in link.filters or ()):
        return
    drafts: dict[Place, Draft] = {}
    for draft, requirements in conflicts_of(NatsPlan(Design(context.loaded, context.outcomes), layout)):
        keys = [requirement.topic.name for requirement in requirements]
        yield Unchecked("no plan of its streams fits the links", keys)
        drafts.setdefault(context.loaded.origins.written(draft.place), draft)
    yield from map(Gap, drafts.values())
    yield from drafts.values()

"""Add the servers of the declared clusters to a diagram, and the topics, queues and streams that they hold."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.model.facts.designed_stores import stored_subject
from momlint.report.counts import PRODUCT_WORDS
from momlint.tools.view.form import DrawnPart, Location, Picture

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, ClusterMember, Store
    from momlint.model.topology.resolved import Topology

#: A diagram lists this many topics, queues or streams of one cluster.
_MAX_STORES = 1_000


def add_design_parts(picture: Picture, topology: Topology) -> None:
    """Add the parts of each cluster, with secrets masked, and name the product of the brokers."""
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    if topology.product is not None:
        title, _ = PRODUCT_WORDS[topology.product]
        for number, broker in enumerate(picture.brokers):
            picture.brokers[number] = broker._replace(product="" if broker.external else title)
    for cluster in topology.clusters:
        if cluster.is_designed:
            number = numbers[cluster.name]
            picture.parts += (_server(member, cluster, number) for member in cluster.members)
            stores = [store for store in cluster.stores if store.name and not store.holds_nothing]
            picture.parts += (_store(store, cluster, number, topology) for store in stores[:_MAX_STORES])
            if len(stores) > _MAX_STORES:
                total = counted(len(stores), stores[0].noun)
                picture.notes.append(f"The diagram has {_MAX_STORES:,} of the {total} of {mask(cluster.name)}.")


def location_of(member: ClusterMember) -> Location:
    """Return where a server runs, with secrets masked."""
    return Location(mask(member.site or ""), f"zone {mask(member.zone)}" if member.zone else "")


def _server(member: ClusterMember, cluster: Cluster, broker: int) -> DrawnPart:
    labels = {"site": member.site, "zone": member.zone, "rack": member.rack}
    facts = [f"{key} {mask(label)}" for key, label in labels.items() if label]
    if member.holds_nothing:
        facts.append("holds no messages")
    file, span = member.location
    return DrawnPart(
        id=mask(member.name),
        broker=broker,
        shape="member",
        noun=cluster.server_noun,
        about="; ".join(facts),
        location=f"{file}:{span.start.line}",
        runs_in=location_of(member),
    )


def _store(store: Store, cluster: Cluster, broker: int, topology: Topology) -> DrawnPart:
    note = f"×{store.copies or store.requested_copies}"
    about = f"{counted(store.copies or 0, 'replica')}, of which a write needs {store.needs}"
    subject = stored_subject(topology.entry_stores.get(store.name, ()))
    if subject and any(cluster.name in origin.brokers and origin.brokers[1:] for origin in subject.origins):
        note += ", or elsewhere"
        about += "; without `placement`, the stream may lie in another cluster"
    file, span = store.location
    return DrawnPart(mask(store.name), broker, "topic", store.noun, about, f"{file}:{span.start.line}", note=note)

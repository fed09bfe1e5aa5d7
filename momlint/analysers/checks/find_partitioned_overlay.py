"""MOM204: report groups of linked brokers that are disconnected from each other."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.components import connected
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.resolved import Topology


def find(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per connected component other than the largest, located at its first broker."""
    if "links" in topology.incomplete:
        return
    brokers = topology.brokers
    ends = ((link.tail, link.head) for link in topology.links)
    parts = [members for members in connected(range(len(brokers)), ends) if len(members) > 1]
    if len(parts) < 2:
        return
    main = max(parts, key=lambda members: (len(members), -members[0]))
    for members in parts:
        if members is main:
            continue
        names = tuple(brokers[member].id for member in members)
        yield Draft(
            "MOM204",
            brokers[members[0]].declaration,
            phrase("partitioned", names=listed(names), brokers=counted(len(main), "broker")),
            label=f"this part has {counted(len(members), 'broker')}",
            help="add a link between the parts, or describe them as two topologies",
            data={"brokers": names, "largest": len(main)},
            related=[RelatedDraft(brokers[main[0]].declaration, "a broker in the largest connected part")],
        )

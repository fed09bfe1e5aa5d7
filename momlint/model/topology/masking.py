"""Removes the secrets from a topology before it is exported."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.findings.masking import mask

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


def masked_names(names: Iterable[str]) -> list[str]:
    """Mask distinct names. Those that differ only in a secret get a number, so that they stay distinct."""
    originals = [*names]
    taken = set(originals)
    results = []
    for name in originals:
        result = masked = mask(name)
        number = 1
        while result != name and result in taken:
            number += 1
            result = f"{masked} #{number}"
        taken.add(result)
        results.append(result)
    return results


def masked_topology(topology: Topology) -> Topology:
    """Return a topology without secrets in its texts.

    Masking the export instead would be too late, because a model makes identifiers of the names.
    """
    brokers = []
    for broker, name in zip(topology.brokers, masked_names(broker.id for broker in topology.brokers), strict=True):
        address, site = broker.address and mask(broker.address), broker.site and mask(broker.site)
        brokers.append(replace(broker, id=name, address=address, site=site, zone=broker.zone and mask(broker.zone)))
    links = zip(topology.links, masked_names(link.id for link in topology.links), strict=True)
    topics = zip(topology.topics, masked_names(topic.name for topic in topology.topics), strict=True)
    colours = zip(topology.colours, masked_names(colour.name for colour in topology.colours), strict=True)
    return replace(
        topology,
        name=mask(topology.name),
        brokers=tuple(brokers),
        links=tuple(link if link.id == name else replace(link, id=name) for link, name in links),
        topics=tuple(replace(topic, name=name) for topic, name in topics),
        colours=tuple(replace(colour, name=name) for colour, name in colours),
        specs=tuple(replace(spec, name=spec.name and mask(spec.name), text=mask(spec.text)) for spec in topology.specs),
    )

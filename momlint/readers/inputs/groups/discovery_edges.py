"""Joins standalone brokers that find each other by discovery, such as multicast, instead of by address.

A *slot* identifies a broker's file. A *segment* is a set of brokers that share a discovery group.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint
from momlint.readers.inputs.reading.outlines import BrokerOutline
from momlint.readers.products.discovery import segments
from momlint.readers.products.naming import stem_of


def discovery_edges(endpoints: Iterable[BrokerEndpoint]) -> Iterator[tuple[str, str]]:
    """Yield the pairs of slots whose brokers share a discovery group."""
    loose = [endpoint for endpoint in endpoints if endpoint.placement is None and endpoint.broker.settings is not None]
    for kind in sorted({endpoint.broker.kind for endpoint in loose}):
        brokers = {endpoint.slot: endpoint.broker for endpoint in loose if endpoint.broker.kind == kind}
        slots = {broker.id: slot for slot, broker in brokers.items()}
        for members in _distinct_segments([*brokers.values()]):
            yield from pairwise(slots[broker.id] for broker in members)


def _distinct_segments(brokers: Sequence[BrokerOutline]) -> Iterator[list[BrokerOutline]]:
    """Yield the segments, except those whose files all have the same name and content. Such files are copies."""
    for members in segments(brokers):
        if len({(stem_of(broker.file), broker.digest) for broker in members}) > 1:
            yield members

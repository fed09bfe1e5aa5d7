"""Withholds the proof of delivery over two core address federations in a row.

The XML parser of Artemis 2.57.0 takes a policy's hop limit from ``max-consumers``, and not from ``max-hops``. The limit
therefore stays at one hop. Another release may apply it, so the links keep the written limit for loops.
"""

from __future__ import annotations

from collections import defaultdict

from momlint.base.phrasing import phrase
from momlint.readers.products.artemis.ends import ArtemisBrokers
from momlint.readers.products.artemis.model import BY_ADDRESS

_ADVICE = "federate each pair of brokers directly, with a `max-hops` of 1, or use AMQP federation"


def report_chains(brokers: ArtemisBrokers) -> None:
    """Warn of each ``max-hops`` in XML that would admit the federated messages of a third broker."""
    if not brokers.linker.manifest.declares_interest:
        return
    federated = [(broker, route) for broker, _ in brokers for route in broker.routes if route.counter == BY_ADDRESS]
    senders: dict[str, set[str]] = defaultdict(set)
    for broker, route in federated:
        sender, receiver = brokers.ends(broker, route)
        senders[receiver].add(sender)
    for broker, route in federated:
        sender, receiver = brokers.ends(broker, route)
        is_in_xml = not broker.file_of(route.at).endswith((".properties", ".json"))
        if route.max_hops != 1 and is_in_xml and senders[sender] - {receiver}:
            broker.report("MOM811", route.at, phrase("xml-hop-limit-ignored"), _ADVICE, label="may have no effect")

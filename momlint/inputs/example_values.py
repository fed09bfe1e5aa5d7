"""Marks the addresses that come from a README. Such an address is no evidence of an external broker."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.network.addresses import EXAMPLE_HELP
from momlint.network.broker import Broker
from momlint.source.gaps import gap
from momlint.source.template_variables import PLACEHOLDER


def with_examples(broker: Broker, values: Collection[str], aliases: Mapping[str, str]) -> Broker:
    """Record the hosts that contain a part of one of `values`. `aliases` maps host names to their targets."""
    texts = (re.sub(r"\w+://(?:[^/]*@)?|:\d+\b", " ", PLACEHOLDER.sub(" ", one[:10_000])).lower() for one in values)
    parts = {part for text in texts for part in re.findall(r"[\w.-]+", text)}

    def is_example(host: str) -> bool:
        return any(part in aliases.get(host, host) for part in parts)

    hosts = frozenset(
        address.host for address in broker.addresses() if not address.unknown and is_example(address.host)
    )
    message = phrase("example-cluster-address")
    clusters = [node for node in broker.nodes if broker.shares_nodes and any(map(is_example, node.hosts))]
    gaps = (gap(node.at.span, message, EXAMPLE_HELP, file=broker.file_of(node.at)) for node in clusters)
    return replace(broker, example_hosts=hosts).with_problems(*gaps)

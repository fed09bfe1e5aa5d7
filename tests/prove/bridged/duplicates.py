"""Decides by brute force whether a message arrives twice."""

from __future__ import annotations

from collections import Counter

from momlint.model.bridged.network import BridgedNetwork
from tests.prove.bridged.brute import Found
from tests.reference.bridged_topics import matches

#: A topology with more message states than this is replaced, because brute force would be slow.
MAX_STATES = 600


def receives(net: BridgedNetwork, broker: int, pattern: str, result: Found) -> bool:
    syntax = net.language.syntax
    return any(at == net.names[broker] and matches(syntax, pattern, topic) for at, topic in result.arrivals)


def is_duplicated(net: BridgedNetwork, message: tuple[int, str], result: Found) -> bool:
    copies = result.arrivals + Counter([(net.names[message[0]], message[1])])
    twice = Found(Counter(place for place, count in copies.items() if count > 1))
    if not net.wanted:
        return bool(twice.arrivals)
    return any(receives(net, need.broker, need.name, twice) for need in net.wanted)

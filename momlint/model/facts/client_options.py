"""Describes the options that decide whether a client's connection keeps its messages, such as ``acks`` or QoS."""

from __future__ import annotations

from typing import Final, NamedTuple

from momlint.model.facts.durability import Durability

#: The options that must keep messages, by protocol and direction.
NEEDED_OPTIONS: Final = {
    ("kafka", "writes"): ("acks",),
    ("amqp", "writes"): ("persistence", "confirms"),
    ("amqp", "reads"): ("acknowledgement",),
    ("mqtt", "writes"): ("qos",),
    ("mqtt", "reads"): ("qos", "session"),
}


class ClientOption(NamedTuple):
    """The effect of one of `NEEDED_OPTIONS` on the messages that a client reads or writes."""

    name: str
    direction: str
    durability: Durability
    #: Whether it loses messages only in a cluster of several members, as ``acks=1`` does.
    needs_replicas: bool = False
    #: Whether a setting of the broker decides it, whatever the client asks for.
    is_imposed: bool = False

"""Finds the pipelines that may publish a message to a topic that already has it.

The argument assumes that all brokers of one protocol are linked. It therefore holds for any links that keep topic
names. If a broker may rename topics, all topics of its protocol count as one.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from momlint.inputs.pipelines.reader import End, Pipeline
from momlint.network.broker import Broker
from momlint.products.mqtt.filters import overlap


class Brokers:
    """What the configured brokers may do with a message."""

    def __init__(self, natives: Iterable[Broker]) -> None:
        #: The protocols whose topics may be renamed, and those whose brokers may also accept MQTT.
        self._renaming, self._with_mqtt = {"amqp"}, {"mqtt"}
        for native in natives:
            protocol = "amqp" if native.family.syntax == "jms" else native.family.syntax
            if _may_rename(native):
                self._renaming.add(protocol)
            if protocol == "amqp" or (protocol == "nats" and _mentions(native, r"\bmqtt[\"\s:=]*(?:[{$#]|$)")):
                self._with_mqtt.add(protocol)
        if self._renaming & self._with_mqtt:
            self._renaming |= self._with_mqtt

    def may_share(self, one: End, other: End) -> bool:
        """Return whether a message at one end may also appear at the other, without passing a pipeline."""
        protocols = {one.protocol, other.protocol}
        if len(protocols) > 1 and not protocols <= self._with_mqtt:
            are_apart = one.hosts and other.hosts and one.hosts.isdisjoint(other.hosts)
            if are_apart or "kafka" in protocols or "mqtt" not in protocols:
                return False
        return bool(protocols & self._renaming) or overlap(one.topic, other.topic)


def _mentions(native: Broker, pattern: str) -> bool:
    lines = (line for _, text in native.texts for line in text.lines if not line.lstrip().startswith("#"))
    return any(re.search(pattern, line, re.IGNORECASE) for line in lines)


def _may_rename(native: Broker) -> bool:
    """Return whether a broker may rename topics. Local rules become links only later or never, so search the text."""
    has_prefix = any(one.strip != one.add for route in native.routes for one in route.filters)
    return has_prefix or _mentions(native, r"\b(?:mappings|maps|imports)\b|repub|rewrite|mount_?point")


def suspects(pipelines: Sequence[Pipeline], brokers: Brokers) -> set[Pipeline]:
    """Return the pipelines that may take part in a loop or add a second path."""
    ends = {end for one in pipelines for end in (*one.inputs, *one.outputs)}
    shared = {end: {other for other in ends if brokers.may_share(end, other)} for end in ends}
    consumers = {end: [one for one in pipelines for own in one.inputs if own in shared[end]] for end in ends}

    def repeating(start: End) -> set[Pipeline]:
        reached, used, repeats = [start], set(), False
        for end in reached:
            used.update(consumers[end])
            for output in (output for one in consumers[end] for output in one.outputs):
                repeats = repeats or not shared[output].isdisjoint(reached)
                if output not in reached:
                    reached.append(output)
        return used if repeats else set()

    return {suspect for start in {end for one in pipelines for end in one.inputs} for suspect in repeating(start)}

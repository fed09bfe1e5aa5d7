"""Finds the ``max_queued_messages`` of each Mosquitto broker, which limits every session there."""

from __future__ import annotations

import math
from typing import Final

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.mosquitto.recorded import DATABASE, session_host
from momlint.analysers.bridged.plan.servers import servers_of
from momlint.analysers.bridged.storage.placements import addresses_of
from momlint.model.facts.queue_limits import QUEUE_RULES, Amount

_SETTING: Final = QUEUE_RULES["mosquitto"].max_messages


def amount_of(limit: str | None) -> Amount:
    """Return the messages that a limit allows. None is the default."""
    assert _SETTING is not None
    assert _SETTING.default is not None
    if limit is None:
        return _SETTING.default
    return math.inf if limit == _SETTING.unlimited else int(limit)


def queue_limits(design: Design) -> dict[int, str]:
    """Return the limit of each broker: the highest that its links state or the proof needs.

    Only a stated ``backlog`` lowers the limit of an earlier run. A lower ``rate`` thus discards no waiting message.
    """
    assert _SETTING is not None
    net = design.net
    stated: dict[int, Amount] = {}
    for arc in net.arcs:
        backlog = design.topology.links[arc.link].backlog_from(net.names[arc.tail])
        if backlog is not None and (amount := backlog.amount("max_messages")) is not None:
            for sender in addresses_of(net, arc, arc.tail):
                stated[sender] = max(stated.get(sender, 0), amount)
    limits = dict(stated)
    for listed in design.listed:
        if listed.name == _SETTING.name:
            for broker in (net.numbers[name] for name in listed.where.names):
                limits[broker] = max(limits.get(broker, 0), amount_of(str(listed.value)))
    databases = design.earlier.get(DATABASE, {})
    for broker in range(len(design.topology.brokers)):
        database = databases.get(session_host(servers_of(design, broker)[0]))
        if database is None or broker in stated:
            continue
        if (earlier := amount_of(database["limit"])) > limits.get(broker, amount_of(None)):
            limits[broker] = earlier
    return {broker: _SETTING.text(amount) for broker, amount in limits.items()}

"""Builds the problems and the advice that the checks of addresses share."""

from __future__ import annotations

import json

from momlint.findings import Problem
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.peers import Peers


def manifest_advice(peers: Peers, source: Broker, target: Broker, address: Address) -> str:
    """Describe the topology file entries that link `source` to `target`."""

    def entry(broker: Broker, *more: str) -> str:
        config = [f"config: {json.dumps(broker.file)}"] if broker.has_config else []
        return f"{json.dumps(peers.name_of(broker))}: {{{', '.join([*config, *more])}}}"

    entries = {source.id: entry(source), target.id: entry(target, f"hosts: [{json.dumps(address.text)}]")}
    return f"list the deployment's brokers in a topology file, including `brokers: {{{', '.join(entries.values())}}}`"


def address_fault(broker: Broker, address: Address, message: str, help_: str, label: str) -> Problem:
    """Return the problem of an address that does not work."""
    file = broker.file_of(address.at)
    return Problem(
        code="MOM808",
        span=address.at.span,
        message=message,
        help=help_,
        related=(),
        file=file,
        label=label,
        data={"broker": address.text},
    )

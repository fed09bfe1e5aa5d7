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


def hosts_advice(name: str, address: Address, *, is_listed: bool = False) -> str:
    """Describe the line that gives an address to a broker. With `is_listed`, a topology file lists the brokers."""
    hosts = f"hosts: [{json.dumps(address.text)}]"
    if is_listed:
        return f"add `{hosts}` to its entry in the topology file"
    return f"add `brokers: {{{json.dumps(name)}: {{{hosts}}}}}` to a topology file with `deployment`"


def external_entry(name: str, address: Address) -> str:
    """Return the entry of ``brokers`` that declares an external broker at an address."""
    return f"{json.dumps(name)}: {{external: true, hosts: [{json.dumps(address.text)}]}}"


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

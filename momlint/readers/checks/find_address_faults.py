"""Reports the addresses that lead to an unknown broker (MOM808), or to an uncertain one (MOM815, MOM816).

Each address in a broker's configuration already has a `Resolution`, whose `kind` selects the finding. A topology file
that is ``closed`` lists every broker, so any other address is a fault.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import replace

from momlint.base.hosts import is_short
from momlint.base.labels import prefixed_by_project
from momlint.base.phrasing import listed, phrase
from momlint.findings import Problem, Severity
from momlint.model.network.addresses import Address
from momlint.model.network.applications import as_client, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.peers import Peers
from momlint.readers.checks.address_problems import address_fault, external_entry, hosts_advice, manifest_advice
from momlint.readers.checks.certainty import graded
from momlint.source.gaps import Effect, gap

#: A host that a user or a script must replace, such as ``HUB_HOST``. It counts only if no broker has this name.
_PLACEHOLDER_HOST = re.compile(r"(?:^|//)(?:[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+|CHANGEME|HOSTNAME)(?:[:/]|$)")


def find(network: Network) -> Iterator[Problem]:
    """Yield a problem for each address that is ambiguous or unresolved."""
    peers = network.peers
    for broker in network.brokers.values():
        yield from _uncertain_sessions(peers, broker)
        addresses = [address for address in broker.addresses() if _may_fail(peers, broker, address)]
        if not addresses:
            continue
        ends = [end for route in broker.routes for end in (route.local, route.remote)]
        # If the broker at an end is already known, only its standby addresses still have to be resolved.
        linked = {address for end in ends for address in end.addresses[1 if end.broker else 0 :]}
        unattached = {address for end in ends if end.protocol is None for address in end.addresses}
        for address in dict.fromkeys(addresses):
            kind = peers.resolution(broker, address).kind
            if broker.family.is_client and (kind == "service" or (kind == "similar" and address not in linked)):
                continue  # A client may use any server, and it has its own gap for a guess.
            if kind == "foreign":
                # One connection can have both transfers and routes that only the broker's own family understands.
                if address in unattached or (broker.id, address) not in network.transfer_addresses:
                    yield _other_product(peers, broker, address)
            elif peers.manifest.closed and peers.name_at(broker, address) is None and not address.unknown:
                if address in linked:
                    message = phrase("unknown-address", address=address.text)
                    help_ = "add the address to its broker's `hosts`, or remove `closed` if the broker is external"
                    yield address_fault(broker, address, message, help_, label="unknown address")
            elif peers.resolution(broker, address).is_dead_port:
                yield _dead_port(broker, address)
            elif _PLACEHOLDER_HOST.search(address.text) and kind == "external":
                message = phrase("placeholder-address", address=address.text)
                help_ = "check the finished file, or write the host in lower case if it is real"
                yield _gap(broker, address, message, help_, Effect.ROUTE)
            else:
                yield from _unresolved(peers, broker, address)


def _uncertain_sessions(peers: Peers, mirror: Broker) -> Iterator[Problem]:
    """Yield a problem for each bootstrap server of a mirror whose cluster is uncertain, or whose port is dead."""
    connections = (connection for own in link_sessions(mirror) for connection in own.session.connections)
    for address in dict.fromkeys(connection.address for connection in connections):
        if address is None:
            continue
        resolution = peers.resolution(mirror, address)
        if peers.resolution(as_client(mirror), address).is_dead_port:
            yield _dead_port(mirror, address)
        elif resolution.kind == "ambiguous":
            yield from _unresolved(peers, mirror, address)
        elif resolution.kind == "similar":
            name = resolution.targets[0].rpartition("#")[2]
            message = phrase("similar-address", address=address.text, names=listed([name]))
            help_ = f"if it does, {hosts_advice(name, address)}; otherwise list it for another, `external` broker"
            yield _gap(mirror, address, message, help_)


def _dead_port(broker: Broker, address: Address) -> Problem:
    """Return the warning about a loopback port that no broker opens."""
    entry = external_entry(f"tunnel-{address.port}", address)
    help_ = f"correct the port; for a tunnel, list it under `brokers` in a topology file, as in `{entry}`"
    problem = address_fault(broker, address, phrase("dead-local-port", address=address.text), help_, "closed port")
    return graded(problem, "a tunnel or another program opens the port")


def _may_fail(peers: Peers, broker: Broker, address: Address) -> bool:
    """Return whether an address needs a check. A resolved one can fail only if the topology file is ``closed``."""
    return peers.manifest.closed or peers.resolution(broker, address).kind != "found"


def _other_product(peers: Peers, broker: Broker, address: Address) -> Problem:
    """Return the gap for an address that names a broker of another product."""
    target = peers.foreign(broker, address)
    name = f"`{peers.name_of(target)}`, a broker" if target else "a broker"
    message = phrase("foreign-peer", address=address.text, name=name)
    help_ = "to check the messages that it forwards, declare equivalent `links` in a topology file"
    return _gap(broker, address, message, help_, Effect.ROUTE)


def _unresolved(peers: Peers, broker: Broker, address: Address) -> Iterator[Problem]:
    """Yield a gap if an address has no certain broker in the network. Its `Resolution` selects the message."""
    resolution = peers.resolution(broker, address)
    kind, targets = resolution.kind, resolution.targets
    present = [peers.brokers[id_] for id_ in targets if id_ in peers.brokers]
    choose = f"in a topology file, add `hosts: [{json.dumps(address.text)}]` to the broker that this address reaches"
    if kind == "ambiguous":
        message = phrase("ambiguous-address", address=address.text, targets=listed(targets, 10))
        if all("#" in id_ for id_ in targets) and (prefixed := prefixed_by_project(targets)):
            first, *others = prefixed
            choose = f"if it reaches `{first}`, {hosts_advice(first, address)}"
            choose += f"; the other {'name is' if len(others) == 1 else 'names are'} {listed(others)}"
        yield replace(_gap(broker, address, message, choose), label="ambiguous address", severity=None)
    elif kind == "similar":
        is_single = len(present) == 1
        names = [peers.name_of(present[0])] if is_single else targets
        message = phrase("similar-address", address=address.text, names=listed(names))
        help_ = f"if it does, {manifest_advice(peers, broker, present[0], address)}" if is_single else choose
        if is_single and is_short(address.host) and all(end.id != end.file for end in (broker, present[0])):
            # Between two containers, the name is more probably wrong than unknown to momlint.
            help_ = f"correct the address, or give the broker's container that name; if it works as it is, {choose}"
        yield _gap(broker, address, message, help_)
    elif kind == "claimed":
        message = phrase("peer-not-in-manifest", address=address.text, target=targets[0])
        yield _gap(broker, address, message, f"add `{peers.name_of(broker)}` to that topology file")
    elif kind == "ignored":
        message = phrase("peer-ignored-by-git", address=address.text, target=targets[0])
        help_ = "to check that file, pass it as an argument or set `respect-gitignore = false`; otherwise exclude it"
        yield _gap(broker, address, message, help_)
    elif kind == "service":
        message = phrase("unrecognised-service", address=address.text)
        yield _gap(broker, address, message, choose)


def _gap(broker: Broker, address: Address, message: str, help_: str, effect: Effect = Effect.ADDRESS) -> Problem:
    file, data = broker.file_of(address.at), {"broker": address.text}
    severity = Severity.NOTE if effect is Effect.ADDRESS else None
    return gap(
        address.at.span,
        message,
        help_,
        related=(),
        file=file,
        label="treated as external",
        data=data,
        severity=severity,
        effect=effect,
    )

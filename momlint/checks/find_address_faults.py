"""Reports the addresses that lead to a wrong port or listener (MOM808), or to an uncertain broker (MOM815, MOM816)."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import replace

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed, phrase
from momlint.findings import Problem, Severity
from momlint.network.addresses import Address
from momlint.network.broker import Broker
from momlint.network.network import Network
from momlint.network.peers import Peers
from momlint.source.gaps import Effect, gap

#: A host that a user or a script must replace, such as ``HUB_HOST``. It counts only if no broker has this name.
_PLACEHOLDER_HOST = re.compile(r"(?:^|//)(?:[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+|CHANGEME|HOSTNAME)(?:[:/]|$)")


def find(network: Network) -> Iterator[Problem]:
    """Yield a problem for each address that is ambiguous, unresolved or on the wrong port."""
    peers = network.peers
    for broker in network.brokers.values():
        addresses = [address for address in broker.addresses() if _may_fail(peers, broker, address)]
        if not addresses:
            continue
        ends = [end for route in broker.routes for end in (route.local, route.remote)]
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
                    yield _fault(broker, address, message, help_, "unknown address", None)
            elif _PLACEHOLDER_HOST.search(address.text) and kind == "external":
                message = phrase("placeholder-address", address=address.text)
                help_ = "check the finished file, or write the host in lower case if it is real"
                yield _gap(broker, address, message, help_, Effect.ROUTE)
            else:
                yield from _unresolved(peers, broker, address)


def _may_fail(peers: Peers, broker: Broker, address: Address) -> bool:
    """Return whether an address needs a check. One that is found fails only in a container or a closed manifest."""
    return peers.manifest.closed or broker.has_own_network or peers.resolution(broker, address).kind != "found"


def _other_product(peers: Peers, broker: Broker, address: Address) -> Problem:
    """Return the gap for an address that names a broker of another product."""
    target = peers.foreign(broker, address)
    name = f"`{peers.name_of(target)}`, a broker" if target else "a broker"
    message = phrase("foreign-peer", address=address.text, name=name)
    help_ = "to check the messages that it forwards, declare equivalent `links` in a topology file"
    return _gap(broker, address, message, help_, Effect.ROUTE)


def _unresolved(peers: Peers, broker: Broker, address: Address) -> Iterator[Problem]:
    kind, targets, forwarded = peers.resolution(broker, address)
    present = [peers.brokers[id_] for id_ in targets if id_ in peers.brokers]
    if kind == "found" and present:
        yield from _loopback_listener(peers, broker, address, present[0])
        return
    choose = f"in a topology file, add `hosts: [{json.dumps(address.text)}]` to the broker that this address reaches"
    if kind == "closed" and forwarded and address.port not in dict(forwarded):
        message = phrase("port-not-forwarded", host=address.host, port=address.port)
        label = f"it forwards {listed([str(port) for port, _ in forwarded], plain=True)}"
        yield _fault(broker, address, message, "correct the port, or add it to the Service", label)
    elif kind == "closed" and present:
        message = phrase("no-listener", broker=peers.name_of(present[0]), port=peers.port_at(broker, address))
        help_ = f"correct the port; if a proxy forwards it, {_manifest(peers, broker, present[0], address)}"
        label = f"the broker listens on {listed([*map(str, sorted(present[0].ports))], plain=True) or 'no port'}"
        yield _fault(broker, address, message, help_, label)
    elif kind == "ambiguous":
        message = phrase("ambiguous-address", address=address.text, targets=listed(targets, 10))
        yield replace(_gap(broker, address, message, choose), label="ambiguous address", severity=None)
    elif kind == "similar":
        is_single = len(present) == 1
        names = [peers.name_of(present[0])] if is_single else targets
        message = phrase("similar-address", address=address.text, names=listed(names))
        help_ = f"if it does, {_manifest(peers, broker, present[0], address)}" if is_single else choose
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


def _loopback_listener(peers: Peers, broker: Broker, address: Address, target: Broker) -> Iterator[Problem]:
    """Yield a problem if an address in another container leads to a listener that is bound to loopback."""
    are_apart = target is not broker and broker.has_own_network and target.has_own_network
    if not are_apart or is_loopback(address.host):
        return
    port = peers.port_at(broker, address)
    bound = next(
        (listener.loopback for listener in target.listeners if listener.port == port and listener.loopback), None
    )
    if bound is not None and target.is_fully_read:
        message = phrase("local-listener", broker=peers.name_of(target), port=port)
        help_ = "bind the listener to an address that this broker can reach, and require a login there"
        problem = _fault(broker, address, message, help_, "connection fails")
        yield replace(problem, related=(target.related(bound, "bound to loopback"),))


def _manifest(peers: Peers, source: Broker, target: Broker, address: Address) -> str:
    """Describe the manifest entries that link `source` to `target`."""

    def entry(broker: Broker, *more: str) -> str:
        config = [f"config: {json.dumps(broker.file)}"] if broker.has_config else []
        return f"{json.dumps(peers.name_of(broker))}: {{{', '.join([*config, *more])}}}"

    entries = {source.id: entry(source), target.id: entry(target, f"hosts: [{json.dumps(address.text)}]")}
    return f"list the deployment's brokers in a topology file, including `brokers: {{{', '.join(entries.values())}}}`"


def _fault(
    broker: Broker, address: Address, message: str, help_: str, label: str, severity: Severity | None = Severity.WARNING
) -> Problem:
    file = broker.file_of(address.at)
    return Problem("MOM808", address.at.span, message, help_, (), file, label, {"broker": address.text}, severity)


def _gap(broker: Broker, address: Address, message: str, help_: str, effect: Effect = Effect.ADDRESS) -> Problem:
    file, data = broker.file_of(address.at), {"broker": address.text}
    severity = Severity.NOTE if effect is Effect.ADDRESS else None
    return gap(address.at.span, message, help_, (), file, "treated as external", data, severity, effect=effect)

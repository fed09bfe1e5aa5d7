"""Reports addresses that do not resolve cleanly (MOM808, MOM815) and client ids that clash (MOM809)."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import replace

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed
from momlint.findings import Problem, Severity
from momlint.network.addresses import Address
from momlint.products import example_values
from momlint.products.form import Client, NativeFile
from momlint.products.refused_links import is_fully_read
from momlint.products.wiring import Wiring

#: A host that a user or a script must replace, such as ``HUB_HOST``. It counts only if no broker has this name.
_PLACEHOLDER_HOST = re.compile(r"(?:^|//)(?:[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+|CHANGEME|HOSTNAME)(?:[:/]|$)")


def address_problems(wiring: Wiring) -> Iterator[Problem]:
    """Yield a problem for each address that is ambiguous, unresolved or on the wrong port."""
    for native in wiring.files.values():
        linked = {one for link in native.links for one in link.addresses[0 if link.other is None else 1 :]}
        for address in dict.fromkeys(native.addresses()):
            if wiring.manifest.closed and wiring.name_at(native, address) is None and not address.unknown:
                if address in linked:
                    message = f"no broker is known by the address `{address.text}`"
                    help_ = "add the address to its broker's `hosts`, or remove `closed` if the broker is external"
                    yield _problem("MOM808", native, address, message, help_, "unknown address")
            elif _PLACEHOLDER_HOST.search(address.text) and wiring.resolution(native, address).kind == "external":
                message = f"the address `{address.text}` looks like a placeholder"
                help_ = "check the finished file, or write the host in lower case if it is real"
                yield _problem("MOM816", native, address, message, help_, "treated as external")
            else:
                yield from _unresolved(wiring, native, address)


def _unresolved(wiring: Wiring, native: NativeFile, address: Address) -> Iterator[Problem]:
    kind, targets, forwarded = wiring.resolution(native, address)
    present = [wiring.files[one] for one in targets if one in wiring.files]
    choose = f"in a manifest, add `hosts: [{json.dumps(address.text)}]` to the broker that this address reaches"
    if kind == "closed" and forwarded and address.port not in dict(forwarded):
        message = f"`{address.host}` does not forward port {address.port}"
        label = f"it forwards {listed([str(port) for port, _ in forwarded], plain=True)}"
        help_ = "correct the port, or add it to the Service"
        yield _problem("MOM808", native, address, message, help_, label, Severity.WARNING)
    elif kind == "closed" and present:
        ports = [str(port) for port in sorted({port for broker in present[0].brokers for port in broker.ports})]
        message = f"`{wiring.name_of(present[0])}` has no listener on port {wiring.port_at(native, address)}"
        help_ = f"correct the port; if a proxy forwards it, {_manifest(wiring, native, present[0], address)}"
        label = f"the broker listens on {listed(ports, plain=True) or 'no port'}"
        yield _problem("MOM808", native, address, message, help_, label, Severity.WARNING)
    elif kind == "found" and present:
        yield from _loopback_listener(wiring, native, address, present[0])
    elif kind == "ambiguous":
        message = f"the address `{address.text}` matches several brokers: {listed(targets, 10)}"
        yield _problem("MOM815", native, address, message, choose, "ambiguous address")
    elif kind == "similar":
        is_single = len(present) == 1
        names = [wiring.name_of(present[0])] if is_single else targets
        message = f"the address `{address.text}` does not resolve to a broker, but may mean {listed(names)}"
        help_ = f"if it does, {_manifest(wiring, native, present[0], address)}" if is_single else choose
        yield _problem("MOM815", native, address, message, help_, "treated as external", Severity.NOTE)
    elif kind == "claimed":
        message = f"the address `{address.text}` matches `{targets[0]}`, whose manifest does not list this broker"
        help_ = f"add `{wiring.name_of(native)}` to that manifest"
        yield _problem("MOM815", native, address, message, help_, "treated as external", Severity.NOTE)
    elif kind == "ignored":
        message = f"the address `{address.text}` matches `{targets[0]}`, which was skipped because Git ignores it"
        help_ = "to check that file, pass it as an argument or set `respect-gitignore = false`; otherwise exclude it"
        yield _problem("MOM815", native, address, message, help_, "treated as external", Severity.NOTE)
    elif kind in ("external", "private") and address.host in native.example_hosts:
        message = f"the address `{address.text}` comes from a README and matches no broker, so it may be an example"
        yield _problem("MOM816", native, address, message, example_values.HELP, "treated as external")
    elif kind == "service":
        message = f"the address `{address.text}` leads to a service that momlint does not recognise as a broker"
        yield _problem("MOM815", native, address, message, choose, "treated as external", Severity.NOTE)


def _loopback_listener(wiring: Wiring, native: NativeFile, address: Address, target: NativeFile) -> Iterator[Problem]:
    """Yield a problem if an address in another container leads to a listener that is bound to loopback."""
    port = wiring.port_at(native, address)
    are_apart = target is not native and native.has_own_network and target.has_own_network
    if are_apart and port in target.loopback_ports and not is_loopback(address.host) and is_fully_read(target):
        message = f"`{wiring.name_of(target)}` accepts only local connections on port {port}"
        help_ = "bind the listener to an address that this broker can reach, and require a login there"
        problem = _problem("MOM808", native, address, message, help_, "connection fails", Severity.WARNING)
        yield replace(problem, related=(target.related(target.loopback_ports[port], "bound to loopback"),))


def _manifest(wiring: Wiring, source: NativeFile, target: NativeFile, address: Address) -> str:
    """Describe the manifest entries that link `source` to `target`."""

    def entry(native: NativeFile, *more: str) -> str:
        config = [f"config: {json.dumps(native.file)}"] if native.has_config else []
        return f"{json.dumps(wiring.name_of(native))}: {{{', '.join([*config, *more])}}}"

    entries = {source.id: entry(source), target.id: entry(target, f"hosts: [{json.dumps(address.text)}]")}
    return f"list the deployment's brokers in a manifest, including `brokers: {{{', '.join(entries.values())}}}`"


def _problem(
    code: str,
    native: NativeFile,
    address: Address,
    message: str,
    help_: str,
    label: str,
    severity: Severity | None = None,
) -> Problem:
    file = native.texts[address.at.text][0]
    return Problem(code, address.at.span, message, help_, (), file, label, {"broker": address.text}, severity)


def client_id_clashes(wiring: Wiring) -> Iterator[Problem]:
    """Yield a problem for each connection that uses another connection's client id at the same broker."""
    seen: dict[tuple[object, ...], tuple[NativeFile, Client]] = {}
    for native in wiring.files.values():
        for client in native.clients:
            address = client.address
            # A default client id starts with the host name, so it can only clash on the same machine.
            if not client.explicit and not is_loopback(address.host):
                continue
            broker = wiring.name_at(native, address) or f"{address.host}:{address.port}"
            owner = native.id if wiring.resolution(native, address).kind in ("private", "ambiguous") else None
            other, first = seen.setdefault((owner, broker, client.explicit, client.name), (native, client))
            if first is not client:
                what = f"client id `{client.name}`" if client.explicit else f"default client id of `{client.name}`"
                what = "same user name" if client.is_user_name else what
                yield Problem(
                    "MOM809",
                    client.at.span,
                    f"two connections have the {what} at `{broker}`, {client.effect}",
                    client.advice,
                    (other.related(first.at, "the same client id"),),
                    native.texts[client.at.text][0],
                    "already used by another connection",
                    {"broker": broker},
                )

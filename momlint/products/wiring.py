"""Connects the brokers of one topology: gives each link two named ends and adds the external brokers."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.base.hosts import is_loopback
from momlint.base.labels import reserve
from momlint.base.loading import load
from momlint.network.addresses import Address
from momlint.network.locations import At
from momlint.products.endpoints import EXTERNAL, PeerKey, Resolution
from momlint.products.families import SEPARATORS, common_syntax, cross, default_prefix, translated
from momlint.products.form import Link, NativeFile, Pass
from momlint.products.naming import unique_names
from momlint.products.network import MqttBridge, Queue
from momlint.products.product import Syntax
from momlint.products.queues import report_unchecked

#: The usual ports of one MQTT broker: plain, TLS, and TLS for clients behind a firewall.
_MQTT_PORTS = (1883, 8883, 443)
#: An AWS IoT broker has a host name with this marker and a legacy one without it.
_AWS_ATS = re.compile(r"-ats(?=\.iot\.[\w-]+\.amazonaws\.com$)")


@dataclass(slots=True)
class Manifest:
    """The settings of a manifest that affect how configuration files are joined.

    `routing` holds the keys that its ``routing`` section sets. `others` are its brokers without files. `closed`
    forbids external brokers. `subscriptions` are (broker, filter, syntax). `prefixes` are topic prefixes by broker id.
    If `declares_interest`, the subscriptions in the configuration files are ignored.
    """

    routing: frozenset[str] = frozenset()
    syntax: Syntax | None = None
    others: tuple[str, ...] = ()
    closed: bool = False
    subscriptions: tuple[tuple[str, str, Syntax | None], ...] = ()
    declares_interest: bool = False
    prefixes: Mapping[str, str] = field(default_factory=dict)
    queues: tuple[Queue, ...] = ()
    topics: tuple[str, ...] = ()
    declares_failures: bool = False
    declares_links: bool = False


class Wire(NamedTuple):
    """A link with the names of its ends, and of the standby brokers for its remote end."""

    link: Link
    tail: str
    head: str
    alternatives: list[str]


class Implied(NamedTuple):
    """A broker that a link names and no file declares."""

    name: str
    at: At
    external: bool


class Wiring:
    """The brokers and links of one topology. It implements `momlint.products.network.Network`."""

    def __init__(
        self,
        files: Sequence[NativeFile],
        peers: Mapping[PeerKey, Resolution],
        names: Mapping[str, str],
        manifest: Manifest,
        *,
        blocked: bool = False,
    ) -> None:
        """Connect `files`, which are modified. `names` holds the preferred name for some broker ids.

        If `blocked`, each link carries only the topics that it is certain to carry (see `may_block`).
        """
        self.files = {native.id: native for native in files}
        self.manifest = manifest
        self.queues, self.declares_interest = manifest.queues, manifest.declares_interest
        self.topics, self.declares_failures, self.closed = manifest.topics, manifest.declares_failures, manifest.closed
        self.declares_links = manifest.declares_links
        self.routed = files[0].family.routed
        self.checked_queues: set[Queue] = set()
        self.names = unique_names(files, names)
        self.syntax = manifest.syntax or common_syntax(files)
        families = {native.family.name: native.family for native in files}
        self.guards = {name: family.guard for name, family in families.items()}
        self.implied: dict[str, list[Implied]] = {native.id: [] for native in files}
        self.blockable: list[tuple[Link, Sequence[Pass]]] = []
        #: The name of the external broker that each spelling of an address reaches.
        self.spellings: dict[str, str] = {}
        self._peers = peers
        self._subscriptions: dict[str, list[tuple[str, Syntax | None]]] = {}
        for name, filter_, syntax in manifest.subscriptions:
            self._subscriptions.setdefault(name, []).append((filter_, syntax))
        self._renamed: dict[tuple[str, str], str] = {}
        self._external: dict[tuple[object, ...], str] = {}
        self.mqtt_bridges = list(self._cross_families())
        for family in families.values():
            if family.connect is not None:
                load(family.connect)([native for native in files if native.family is family], self)
        report_unchecked(files, self)
        if blocked:
            self._block()
        self._taken = {self.name(native.id, broker.key) for native in files for broker in native.brokers}
        self._taken.update(manifest.others)
        ends = [(native, link, self._remote(native, link)) for native in files for link in native.links]
        self.wires: dict[str, list[Wire]] = {native.id: [] for native in files}
        for native, link, remote in ends:
            if remote is not None:
                local = self.name(*(link.near or (native.id, link.broker)))
                standby = [one for one in dict.fromkeys(self._standby(native, link)) if one not in (local, remote)]
                tail, head = (local, remote) if link.outward else (remote, local)
                self.wires[native.id].append(Wire(link, tail, head, standby))

    def resolution(self, native: NativeFile, address: Address) -> Resolution:
        """Return what an address leads to."""
        return self._peers.get((native.id, address.host, address.port), EXTERNAL)

    def target(self, native: NativeFile, address: Address) -> NativeFile | None:
        """Return the broker of any product at `address`, or None if it has no configuration in this topology."""
        kind, targets, _ = self.resolution(native, address)
        present = (self.files[one] for one in targets if one in self.files)
        return next(present, None) if kind in ("found", "closed") else None

    def name(self, id_: str, key: str = "") -> str:
        """Return the name of a broker, or of its virtual host or account `key`."""
        return self._renamed.get((id_, key)) or (f"{self.names[id_]}/{key}" if key else self.names[id_])

    def name_at(self, native: NativeFile, address: Address, key: str = "") -> str | None:
        """Return the name of the broker at `address`, or None if it is external."""
        target = self.target(native, address)
        if target is not None:
            return self.name(target.id, key)
        kind, targets, _ = self.resolution(native, address)
        return targets[0] if kind == "declared" else None

    def prefix(self, native: NativeFile) -> str:
        """Return the prefix that a broker adds to topics in the topology's syntax."""
        return self.manifest.prefixes.get(native.id, default_prefix(native.family, self.syntax))

    def file_at(self, native: NativeFile, address: Address) -> NativeFile | None:
        """Return the broker with the same link protocol at `address`, or None."""
        target = self.target(native, address)
        return target if target is not None and target.family is native.family else None

    def port_at(self, native: NativeFile, address: Address) -> int | None:
        """Return the port on which the broker at `address` gets the connection, or None if it is unknown."""
        forwarded = dict(self.resolution(native, address).forwarded)
        return forwarded.get(address.port) if forwarded and address.port else address.port

    def name_of(self, native: NativeFile) -> str:
        """Return the broker's name in reports."""
        return self.names[native.id]

    def subscribed(self, native: NativeFile, key: str) -> list[str]:
        """Return the filters that the manifest subscribes to at a broker, in the product's topic syntax."""
        name = self.name(native.id, key)
        return [
            translated(filter_, syntax or self.syntax, native.family.syntax)
            for filter_, syntax in self._subscriptions.get(name, ())
        ]

    def rename(self, names: Mapping[tuple[str, str], str]) -> None:
        """Name brokers, given as (id, key)."""
        self._renamed.update(names)

    def set_guard(self, family: str, guard: Mapping[str, object]) -> None:
        """Replace the loop prevention of all brokers that share a link protocol."""
        self.guards[family] = guard

    def may_block(self, link: Link, certain: Sequence[Pass] = ()) -> None:
        """Record that unevaluated access control or a condition may block all of a link except `certain`."""
        self.blockable.append((link, certain))

    def _block(self) -> None:
        narrowed: set[int] = set()
        for link, certain in self.blockable:
            link.passes = [one for one in certain if id(link) not in narrowed or one in link.passes]
            narrowed.add(id(link))
        for native in self.files.values():
            native.links[:] = [link for link in native.links if link.passes or id(link) not in narrowed]

    def _cross_families(self) -> Iterator[MqttBridge]:
        """Adapt and yield the MQTT bridges that connect to non-MQTT brokers."""
        links = [(native, link) for native in self.files.values() for link in native.links]
        for native, link in links:
            target = self.target(native, link.addresses[0]) if link.addresses else None
            if target is None or target.family is native.family:
                continue
            name, keys = self.name_of(target), [broker.key for broker in target.brokers]
            link.far_key = "" if "" in keys else keys[0]
            if len(keys) > 1 and link.far_key:
                native.incomplete(
                    link.addresses[0].at,
                    f"`{name}` has {len(keys)} virtual hosts or accounts; momlint assumes the bridge uses `{keys[0]}`",
                    "if the bridge uses a different virtual host or account, check it in a separate manifest",
                )
            for one in link.passes:
                if "." in one.filter + one.strip + one.add:
                    native.incomplete(
                        one.at,
                        f"`{name}` treats the dot in `{one.filter}` as a separator, which momlint does not model",
                        "avoid dots in topics that cross from MQTT to another protocol",
                    )
            separator = SEPARATORS[self.syntax]
            prefix = self.prefix(target).removesuffix(separator).replace(separator, ".") or target.family.mqtt_prefix
            cross(link, f"{prefix}.".replace(".", "/") if target.family.mqtt_prefix else "")
            yield MqttBridge(native, link, target, prefix)

    def _remote(self, native: NativeFile, link: Link) -> str | None:
        """Return the name of a link's remote end, or None if the link leads nowhere."""
        if link.other is not None:
            return self.name(*link.other)
        if not link.addresses:
            return None
        address = link.addresses[0]
        name = self.name_at(native, address, link.far_key)
        if name is not None:
            if name not in self._taken:
                self.implied[native.id].append(Implied(reserve(name, self._taken), address.at, external=False))
            return name
        if self.manifest.closed and not address.unknown:
            return None
        # The same placeholder or ambiguous name may stand for a different broker in each file.
        owner = native.id if self.resolution(native, address).kind in ("private", "ambiguous") else None
        key = owner, *(link.external_id or _external_id(native, address, link.far_key))
        spelling = f"{address.text}/{link.far_key}" if link.far_key else address.text
        if key not in self._external:
            name = reserve(spelling, self._taken)
            self._external[key] = name
            self.implied[native.id].append(Implied(name, address.at, external=True))
        self.spellings.setdefault(spelling, self._external[key])
        return self._external[key]

    def _standby(self, native: NativeFile, link: Link) -> Iterator[str]:
        """Yield the brokers that a link fails over to, in order."""
        yield from (self.name(*other) for other in link.others)
        for address in link.addresses[1:] if link.other is None else ():
            target = self.target(native, address)
            if target is not None and (target.family is not native.family) != link.forgets:
                native.incomplete(
                    address.at,
                    f"the standby broker `{self.name_of(target)}` is not checked: its protocol differs from the first",
                    "use brokers of one product for all addresses of a bridge",
                )
            elif (name := self.name_at(native, address, link.far_key)) is not None and name in self._taken:
                yield name


def _external_id(native: NativeFile, address: Address, key: str) -> tuple[object, ...]:
    """Identify the external broker at an address. Local ports stay separate, because they are often tunnels."""
    if native.family.name == "mqtt" and address.port in _MQTT_PORTS and not is_loopback(address.host):
        return "mqtt", _AWS_ATS.sub("", address.host)
    return address.host, address.port, address.path, key

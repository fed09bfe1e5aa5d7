"""Holds both revisions of a change, with the addresses that both have, and describes a connection that it breaks."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Final, NamedTuple, Protocol

from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.checking.base_revision import is_within
from momlint.deployments.changes.connections.edits import EditableSpan, Edits
from momlint.deployments.changes.connections.mentions import AddressMention
from momlint.deployments.changes.connections.revisions import Revision, labels_of, name_at
from momlint.deployments.changes.connections.sites import Client, Server, Site
from momlint.deployments.changes.containers import mounted_paths

#: The doubts about an address in code, one in a list, and one in the file of another environment.
ONLY_CODE: Final = "the program does not use this value"
ALTERNATIVE: Final = "another address in the list serves the client"
OTHER_DEPLOYMENT: Final = "the file is meant for another deployment"


class MentionPair(NamedTuple):
    """An address at the base, and the one in its place. `others` are all addresses under the same key now."""

    old: AddressMention
    new: AddressMention
    others: Sequence[AddressMention] = ()

    @property
    def alternatives(self) -> list[AddressMention]:
        """Return the other servers of the same connection. A list may also hold the addresses of other systems."""
        others = [other for other in self.others if other.address.text != self.new.address.text]
        ports = {self.old.address.port_number, self.new.address.port_number}
        return [
            other for other in others if other.place.line == self.new.place.line or other.address.port_number in ports
        ]


class BrokenConnection(NamedTuple):
    """An `edit`, and the `other` side of the connection that it breaks. One with a `doubt` is a warning."""

    message: str
    advice: str
    edit: EditableSpan
    other: EditableSpan
    other_label: str
    doubt: str = ""
    #: The broker's name, or the host of one that is deployed elsewhere.
    broker: str = ""
    #: Further places at which another rule may report the same connection.
    places: Sequence[EditableSpan] = ()
    #: The names of the workloads that it cuts off.
    clients: Sequence[str] = ()
    #: The hosts that they dial.
    hosts: Sequence[str] = ()
    #: The passwords that its lines may show, and the places that hold nothing but one.
    secrets: Sequence[str] = ()
    secret_places: Sequence[EditableSpan] = ()


class OtherFiles(Protocol):
    """The files that no site accounts for."""

    def search(self, labels: Collection[str]) -> tuple[Sequence[AddressMention], Sequence[AddressMention]]:
        """Return the old and the new mentions of the further files that have one of some words."""

    def defines(self, label: str, *, is_new: bool = False) -> bool:
        """Return whether one of them may define a name. With `is_new`, the change must add it."""


class Change:
    """Two revisions, with the mentions that are known so far."""

    def __init__(self, old: Revision, new: Revision, edits: Edits, files: OtherFiles) -> None:
        self.old, self.new, self.edits, self.files = old, new, edits, files
        #: The pairs by the first label of their host at the base, and the slots of those that differ.
        self.pairs: dict[str, list[MentionPair]] = defaultdict(list)
        self.edited_slots: set[Hashable] = set()
        #: The pairs that keep their host and port, by those.
        self.kept: dict[str, list[MentionPair]] = defaultdict(list)
        #: The mentions in the work tree, by their first label and each of their host, port and password.
        self.users: dict[tuple[str, str], list[AddressMention]] = defaultdict(list)
        self._of_containers: dict[tuple[EditableSpan, str], list[AddressMention]] = defaultdict(list)
        self.reaches_own_site = cache(self._reaches_own_site)
        self._led: dict[str, dict[Server, list[MentionPair]]] = {}
        self.edited_files = cache(lambda site: [file for file in site.files if file in edits.files])

    def add(self, old: Sequence[AddressMention], new: Sequence[AddressMention]) -> None:
        """Add both revisions of some files or sites."""
        for mention in new:
            if mention.client is not None:
                self._of_containers[mention.place, mention.address.text].append(mention)
            for part in mention.address.parts:
                self.users[label_of(mention), part.value].append(mention)
        for pair in paired_mentions(old, new):
            self.pairs[label_of(pair.old)].append(pair)
            if pair.old.address.values != pair.new.address.values:
                self.edited_slots.add(pair.new.slot)
            if pair.old.address.text == pair.new.address.text:
                self.kept[pair.new.address.text].append(pair)

    def load(self, labels: Collection[str]) -> None:
        """Add the mentions of the other files that may name a host with one of some first labels."""
        if labels:
            self.add(*self.files.search(labels))

    def pairs_at(self, server: Server) -> list[MentionPair]:
        """Return the addresses that led to a server at the base. Its labels must be loaded."""
        pairs = []
        for label in sorted(labels_of(server)):
            if label not in self._led:
                self._led[label] = defaultdict(list)
                for pair in self.pairs[label]:
                    for target in self.old.led_to(pair.old):
                        self._led[label][target].append(pair)
            pairs += self._led[label][server]
        return pairs

    def _reaches_own_site(self, place: EditableSpan, address: str) -> bool:
        """Return whether some container has an address from a place, and a server of its own site answers it."""
        for mention in self._of_containers[place, address]:
            if mention.client and any(server.site is mention.client.site for server in self.new.led_to(mention)):
                return True
        return False

    def workloads_with(self, pairs: Iterable[MentionPair]) -> list[str]:
        """Return the names of the workloads that have some addresses."""
        services = {pair.new.service for pair in pairs}
        owners = [
            owner.service for service in services if not service.workloads for owner in self.new.owners_of(service)
        ]
        return [name for service in (*services, *owners) for name in service.workloads]

    def is_broker(self, server: Server, mentions: Iterable[AddressMention]) -> bool:
        """Return whether momlint knows a server as a broker, or one of its `mentions` at the base shows that."""
        return any(mention.address.shows_broker for mention in mentions) or server.is_known_broker

    def had_name(self, server: Server, mention: AddressMention) -> bool:
        """Return whether the site of a server in the work tree had the host of a mention at the base too."""
        site = self.old.sites.get(server.site.key)
        before = site.servers.get(server.key) if site else None
        return before is not None and bool(name_at(before, mention))

    def may_edit_clients(self, old: Server, new: Server) -> bool:
        """Return whether the change edits a file outside a broker's site, or the settings of another container."""
        own = old.files | new.files
        if any(file not in own and file not in new.site.files for file in self.edits.files):
            return True
        return _other_settings(old) != _other_settings(new)

    def edits_files_of(self, client: Client, server: Server) -> bool:
        """Return whether the change edits a file that a client mounts or is built from, apart from a server's own."""
        build = client.container.built_from
        paths = [*mounted_paths(client.container), *([real_path(build.folder or ".")] if build else ())]
        for file in self.edits.files:
            if file not in client.site.files and file not in server.files and is_within(file, paths):
                return True
        return False

    def labels_other_pods(self, labels: Collection[str], site: Site) -> bool:
        """Return whether the change adds all values of a selector to a file that a site lacks."""
        for file in self.edits.files:
            added = "" if file in site.files else "\n".join(self.edits.of(file).added.values())
            if "labels" in added and all(label in added for label in labels):
                return True
        return False


def _other_settings(server: Server) -> list[object]:
    settings: list[object] = []
    for client in server.site.clients:
        if client.container is not server.container:
            started = client.container.container
            stated = (value for name, value in started.environment.items() if name not in client.container.injected)
            settings += (value.value for value in (*stated, *started.command))
    settings += (found.address.values for found in server.site.addresses if found.source == "setting")
    return settings


def label_of(mention: AddressMention) -> str:
    """Return the first label of a mention's host."""
    return mention.host.partition(".")[0]


def paired_mentions(old: Iterable[AddressMention], new: Iterable[AddressMention]) -> Iterator[MentionPair]:
    """Yield the addresses that stay, and those that are edited in place. A key that gains or loses one has no edit."""
    before = _by_slot(old)
    for slot, after in _by_slot(new).items():
        formers = before.get(slot, ())
        by_host = {former.host: former for former in formers}
        is_in_place = len(formers) == len(after) and {*by_host} != {mention.host for mention in after}
        for position, mention in enumerate(after):
            former = by_host.get(mention.host)
            if len(formers) == len(after) and (formers[position].host == mention.host or (is_in_place and not former)):
                former = formers[position]
            if former is not None:
                yield MentionPair(former, mention, after if len(after) > 1 else ())


def title_of(mention: AddressMention) -> str:
    """Name the workload or the file that has a mention."""
    return phrase("rename-service", name=min(mention.service.workloads, default=mention.place.file))


def _by_slot(mentions: Iterable[AddressMention]) -> Mapping[Hashable, Sequence[AddressMention]]:
    slots = defaultdict(list)
    for mention in mentions:
        slots[mention.slot].append(mention)
    return slots

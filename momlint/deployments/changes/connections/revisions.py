"""Resolves the addresses of each revision to its servers, and pairs the sites, servers and addresses of two revisions.

A `Change` holds both revisions. A `BrokenConnection` describes a connection that it breaks.
"""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from typing import Final, NamedTuple, Protocol

from momlint.base.environments import are_apart
from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.checking.base_revision import is_within
from momlint.deployments.changes.connections.addresses import Setting, variable_key
from momlint.deployments.changes.connections.edits import EditableSpan, Edits
from momlint.deployments.changes.connections.mentions import AddressMention
from momlint.deployments.changes.connections.sites import COMPOSE, KUBERNETES, Client, Server, Site, environments_of
from momlint.deployments.changes.containers import mounted_paths
from momlint.deployments.changes.renames.files import is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.services import Service, nearest_folder
from momlint.readers.products.applications.keys import words_of

#: The doubts about an address in code, one in a list, and one in the file of another environment.
ONLY_CODE: Final = "the program does not use this value"
ALTERNATIVE: Final = "another address in the list serves the client"
OTHER_DEPLOYMENT: Final = "the file is meant for another deployment"


class Revision:
    """The sites of a revision. `stacks` has the folders of the Compose projects that start a broker."""

    def __init__(self, sites: Sequence[Site], stacks: Collection[str]) -> None:
        self.sites = {site.key: site for site in sites}
        self._stacks = stacks
        self._scopes: dict[Hashable, Scope] = {}
        self._nearby: dict[tuple[str, Scope], list[Server]] = {}

    def scope_of(self, mention: AddressMention) -> Scope:
        """Return where a mention applies. Code runs in every environment."""
        if mention.client is not None:
            return self.site_scope(mention.client.site)
        file = mention.place.file
        if (file, mention.service.platform) not in self._scopes:
            words = () if mention.source == "code" else words_of(file)
            platforms = [name for name in (COMPOSE, KUBERNETES) if not word_lists()[name].isdisjoint(words)]
            platforms = platforms or self._platforms_using(file, mention.service)
            platform = mention.service.platform or (platforms[0] if len(platforms) == 1 else "")
            self._scopes[file, mention.service.platform] = self._scope(file, platform, environments_of(words))
        return self._scopes[file, mention.service.platform]

    def site_scope(self, site: Site) -> Scope:
        """Return where a site applies."""
        if site not in self._scopes:
            self._scopes[site] = self._scope(site.project.file, site.platform, site.environments)
        return self._scopes[site]

    def led_to(self, mention: AddressMention) -> list[Server]:
        """Return the servers that have the host of a mention, and may have its port."""
        port = mention.address.port_number
        return [server for server in self.named(mention) if server.accepts(name_at(server, mention), port)]

    def named(self, mention: AddressMention) -> list[Server]:
        """Return the servers that have the host of a mention. Those of its own site hide the others."""
        label, client = _host_of(mention).partition(".")[0], mention.client
        own = self._by_site.get((label, client.site), ()) if client else ()
        servers = [server for server in own if name_at(server, mention)]
        if servers:
            return servers
        return [server for server in self.nearby(label, mention) if name_at(server, mention)]

    def nearby(self, label: str, mention: AddressMention) -> list[Server]:
        """Return the servers that a mention may meet, and that have a name with a first label."""
        scope = self.scope_of(mention)
        if (label, scope) not in self._nearby:
            candidates = [*self._by_stack.get((label, scope.stack, True), ())]
            for folder in _folders_above(scope.stack):
                candidates += self._by_stack.get((label, folder, False), ())
            self._nearby[label, scope] = [server for server in candidates if scope.meets(self.site_scope(server.site))]
        servers = self._nearby[label, scope]
        if mention.client is None:
            return servers
        own = mention.client.site
        return [server for server in servers if server.site is own or server.site.project.file != own.project.file]

    def is_overridden(self, mention: AddressMention, setting: Setting) -> bool:
        """Return whether a variable of the deployment takes the place of a setting."""
        owners = self.containers_of(mention)
        return not setting.overridden_by.isdisjoint(_variable_keys(owners) if owners else self._variable_keys)

    def containers_of(self, mention: AddressMention) -> list[Client]:
        """Return the containers that are known to have a mention, or else may have it."""
        return [mention.client] if mention.client else self.owners_of(mention.service)

    def is_alias(self, mention: AddressMention) -> bool:
        """Return whether a container has its own entry for the host of a mention, such as a link."""
        return any(mention.host in client.stack.extra_hosts for client in self.containers_of(mention))

    def is_for_other_deployment(self, mention: AddressMention, site: Site) -> bool:
        """Return whether the path of a settings file names an environment that a site does not."""
        environments = self.scope_of(mention).environments - word_lists()["own_environments"]
        return mention.client is None and bool(environments) and not environments <= site.selected_environments

    def host_in(self, service: Service, key: str) -> str:
        """Return the host that a service's containers have in the variable with a `variable_key`, if they have one."""
        for client in self.owners_of(service):
            if host := client.site.hosts_in_variables.get((client.container.name, key)):
                return host
        return ""

    def owners_of(self, service: Service) -> list[Client]:
        """Return the containers that are built from the folder of a service, or that have its name."""
        return [client for key in sorted(service.keys) for client in self._clients.get(key, ())]

    @cached_property
    def namespaces(self) -> frozenset[str]:
        """Return the namespaces that the sites state."""
        stated = {client.namespace for site in self.sites.values() for client in site.clients}
        return frozenset(stated.union(server.namespace for server in self._servers) - {""})

    @cached_property
    def _servers(self) -> list[Server]:
        return [server for site in self.sites.values() for server in site.servers.values()]

    @cached_property
    def _by_site(self) -> Mapping[tuple[str, Site], Sequence[Server]]:
        servers = defaultdict(list)
        for server in self._servers:
            for label in labels_of(server):
                servers[label, server.site].append(server)
        return servers

    @cached_property
    def _by_stack(self) -> Mapping[tuple[str, str, bool], Sequence[Server]]:
        """Index the servers by label and folder. With True, a folder also has those of the stacks below it."""
        servers: dict[tuple[str, str, bool], list[Server]] = defaultdict(list)
        for (label, site), named in self._by_site.items():
            stack = self.site_scope(site).stack
            servers[label, stack, False] += named
            for folder in (stack, *_folders_above(stack)):
                servers[label, folder, True] += named
        return servers

    @cached_property
    def _clients(self) -> Mapping[str, Sequence[Client]]:
        clients = defaultdict(list)
        for site in self.sites.values():
            for client in site.clients:
                for key in client.service.keys:
                    clients[key].append(client)
        return clients

    @cached_property
    def _variable_keys(self) -> set[str]:
        return _variable_keys(client for site in self.sites.values() for client in site.clients)

    def _platforms_using(self, file: str, service: Service) -> list[str]:
        """Return the platforms whose containers select a settings file by a profile, or that mount it."""
        if file in self._mounted and not self.owners_of(service):
            return [COMPOSE]
        words = words_of(posixpath.basename(file).removesuffix(suffix_of(file)))
        is_profile = is_settings(file) and len(words) > 1
        owners = self.owners_of(service) if is_profile else ()
        platforms = sorted({client.site.platform for client in owners if words[-1] in client.profiles})
        return platforms or ([COMPOSE] if is_profile and words[-1] == "docker" and self._stacks else [])

    @cached_property
    def _mounted(self) -> set[str]:
        """Return the files that Compose mounts by name."""
        clients = (client for site in self.sites.values() if site.platform == COMPOSE for client in site.clients)
        return {mount.name for client in clients for mount in client.mounts}

    def _scope(self, file: str, platform: str, environments: frozenset[str]) -> Scope:
        stack, folders = nearest_folder(file, self._stacks), file.split("/")[:-1]
        for depth, folder in enumerate(folders, 1):
            if folder.lower() in word_lists()["example_folders"]:
                examples = "/".join(folders[:depth])
                return Scope(platform, environments, max(stack, examples, key=len), is_example=True)
        return Scope(platform, environments, stack, is_example=False)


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


class Scope(NamedTuple):
    """Where a mention or a site applies. An empty field is unknown."""

    platform: str
    environments: frozenset[str]
    #: The folder of its Compose project, or its own folder of examples.
    stack: str
    is_example: bool

    def meets(self, other: Scope) -> bool:
        """Return whether both may belong to one deployment."""
        if len({self.platform, other.platform} - {""}) > 1 or are_apart(self.environments, other.environments):
            return False
        if self.is_example or other.is_example:
            return self.stack == other.stack
        return _contains(self.stack, other.stack) or _contains(other.stack, self.stack)


def labels_of(server: Server) -> set[str]:
    """Return the first labels of a server's names."""
    return {host.partition(".")[0] for host in server.hosts}


def name_at(server: Server, mention: AddressMention) -> str:
    """Return the name under which a server answers a mention, or an empty string."""
    return server.name_for(_host_of(mention), mention.client.namespace if mention.client else "")


def pair_sites(old: Sequence[Site], new: Sequence[Site]) -> None:
    """Give a site whose main file has changed the key of its old revision, which has some of its other files."""
    old_keys, new_keys = {site.key for site in old}, {site.key for site in new}
    gone = {
        (site.platform, site.project.variant, file): site
        for site in old
        if site.key not in new_keys
        for file in site.files
    }
    for site in new:
        if site.key in old_keys:
            continue
        formers = (gone.get((site.platform, site.project.variant, file)) for file in sorted(site.files))
        if former := next((former for former in formers if former and former.key not in new_keys), None):
            site.key = former.key
            new_keys.add(former.key)


def paired_servers(old: Site, new: Site) -> Iterator[tuple[Server, Server]]:
    """Yield the servers that both revisions of a site have. A renamed one stays in its file, and keeps its `trait`."""
    unpaired: dict[Hashable, tuple[list[Server], list[Server]]] = defaultdict(lambda: ([], []))
    for key, server in old.servers.items():
        if key in new.servers:
            yield server, new.servers[key]
        else:
            unpaired[server.place.file, server.trait][0].append(server)
    for key, server in new.servers.items():
        if key not in old.servers:
            unpaired[server.place.file, server.trait][1].append(server)
    for gone, added in unpaired.values():
        if len(gone) == len(added):
            yield from zip(gone, added, strict=True)


def _host_of(mention: AddressMention) -> str:
    """Return the host of a mention, or the one for which it is an alias in its container."""
    return mention.client.stack.extra_hosts.get(mention.host, mention.host) if mention.client else mention.host


def _variable_keys(clients: Iterable[Client]) -> set[str]:
    return {variable_key(name) for client in clients for name in client.container.container.environment}


def _folders_above(folder: str) -> list[str]:
    names = [] if folder == posixpath.curdir else folder.split("/")
    return ["/".join(names[:depth]) or posixpath.curdir for depth in range(len(names))]


def _contains(folder: str, other: str) -> bool:
    return folder in (posixpath.curdir, other) or other.startswith(f"{folder}/")

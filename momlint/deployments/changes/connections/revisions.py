"""Resolves the addresses of one revision to its servers, and pairs the sites and servers of two revisions."""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.base.environments import are_apart
from momlint.deployments.changes.connections.addresses import Setting, variable_key
from momlint.deployments.changes.connections.mentions import AddressMention
from momlint.deployments.changes.connections.sites import COMPOSE, KUBERNETES, Client, Server, Site, environments_of
from momlint.deployments.changes.renames.files import is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.services import Service, nearest_folder
from momlint.readers.products.applications.keys import words_of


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

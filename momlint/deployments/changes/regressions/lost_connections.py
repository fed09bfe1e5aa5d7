"""Reports the clients and links whose broker a change switches off or removes (MOM808).

Without a base, an address that leads to no broker counts as external. If it reached a broker in the base, and nothing
can have taken that name, it now leads nowhere. Any other client that is no longer checked gets a note (MOM848).

`Reached` records which addresses of the work tree still lead to a broker. It opens no deployment, so it is cheap.
`VacantNames` decides whether anything can have taken a name.
"""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from typing import NamedTuple

from momlint.base.hosts import is_internal, is_loopback, service_of
from momlint.base.old_files import old_name
from momlint.base.phrasing import listed, phrase
from momlint.base.read_cache import real_path
from momlint.checking.base_revision import is_within
from momlint.deployments.changes.connections.repeated_connections import stopped_brokers
from momlint.deployments.changes.containers import (
    asks_for,
    has_same_start,
    mounted_contents,
    mounted_paths,
    variable_at,
)
from momlint.deployments.changes.regressions.revisions import Client, Contents, Revisions, is_document, places_of
from momlint.findings import Finding, Problem, Related, Span
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.model.network.addresses import Address
from momlint.model.network.applications import Application, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.peers import PeerKey, Resolution
from momlint.model.opened import real_location
from momlint.model.units import DeployedClient, Deployment, Package
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.model import Project, Service, real_place
from momlint.readers.inputs.addresses.endpoints import names_on_networks
from momlint.readers.inputs.clients.reading import Running, applications_of
from momlint.readers.products.identification import broker_distribution

_Location = tuple[str, Span]
#: A finding locates this many of the other callers.
_MAX_RELATED = 5


class LostConnections:
    """The connections of the base that the work tree lacks. `findings` are those that the run already has."""

    def __init__(self, revisions: Revisions, findings: Sequence[Finding]) -> None:
        self._revisions, self._findings = revisions, findings
        self._reached = Reached(revisions)
        self._names = VacantNames(revisions, self._reached.applied)
        self._candidates = [unit for unit in revisions.old.units if self._reached.may_have_lost(unit)]
        self._applications = cache(self._read_applications)
        self._has_edited_code = cache(self._is_edited)
        self._departed: dict[int, dict[tuple[str, int], str]] = {}

    @property
    def has_candidates(self) -> bool:
        """Return whether a connection may be lost. This reads nothing."""
        return bool(self._candidates)

    def problems(self) -> Iterator[Problem]:
        """Yield one fault for each lost broker, and a note for each other client that is no longer checked."""
        losses: dict[_Location, dict[Hashable, _Loss]] = defaultdict(dict)
        notes: dict[Hashable, Problem] = {}
        for unit, link_losses in zip(self._candidates, self._lost_links, strict=True):
            for outcome in (*self._client_outcomes(unit), *link_losses):
                if isinstance(outcome, Problem):
                    notes.setdefault((outcome.file, outcome.span), outcome)
                elif outcome.broker not in self._stopped_brokers and _line_of(outcome.at) not in self._cited:
                    losses[outcome.broker_at].setdefault((outcome.at, outcome.caller), outcome)
        yield from (_fault([*own.values()]) for own in losses.values())
        yield from notes.values()

    def proves(self, finding: Finding) -> bool:
        """Return whether a warning about an unknown host is certain, because a link has lost the broker there."""
        if finding.code != "MOM808" or finding.kind != "unknown-host" or not finding.doubts:
            return False
        lines = {_line_of(loss.at) for losses in self._lost_links for loss in losses if not loss.doubt}
        return any(_line_of(place) in lines for place in places_of(finding))

    @cached_property
    def _lost_links(self) -> list[list[_Loss]]:
        return [[*self._link_losses(unit)] for unit in self._candidates]

    @cached_property
    def _cited(self) -> set[tuple[str, int]]:
        """Return the lines that a fault in a connection already cites."""
        faults = (finding for finding in self._findings if finding.code in ("MOM808", "MOM854"))
        return {_line_of(place) for fault in faults for place in places_of(fault)}

    @cached_property
    def _stopped_brokers(self) -> set[str]:
        """Return the brokers that a finding reports as scaled to zero."""
        return {name for finding in self._findings for name in stopped_brokers(finding)}

    def _client_outcomes(self, unit: Deployment) -> Iterator[_Loss | Problem]:
        old = self._revisions.old.contents(unit)
        for client in old.clients.values():
            successor = self._successor(client) if self._reached.has_fewer_sessions(client.deployed) else None
            if successor is None:
                continue
            new_id = successor.application.owner.id if successor.application else ""
            if len(answered_sessions(client.deployed)) <= self._reached.sessions[new_id]:
                continue  # Only its project has another name.
            if losses := [*self._client_losses(unit, client, successor)]:
                yield from losses
            elif new_id not in self._reached.attached:
                yield self._note(client, successor)

    def _successor(self, client: Client) -> _Successor | None:
        """Find a client in the work tree. Return None if it no longer runs, or has moved to another file."""
        application, project = client.application, client.project
        file, _ = real_place(project, application.owner.file_of(application.at), application.at.span)
        name = client.service.name if client.service else application.name
        packages = self._packages.get((project.file, project.variant)) or self._packages.get(file, [])
        successors = []
        for package in packages:
            services, running = self._applications(package, id(client.package))
            if name in services or name in running:
                found = running[name].application if name in running else None
                successors.append(_Successor(self._revisions.new.projects[package], services.get(name), found))
        return max(successors, key=self._checked_sessions, default=None)

    def _checked_sessions(self, successor: _Successor) -> int:
        return self._reached.sessions[successor.application.owner.id] if successor.application else -1

    @cached_property
    def _packages(self) -> Mapping[Hashable, list[Package]]:
        """Return the new packages by their main file and variant, and by each file that they read."""
        packages: dict[Hashable, list[Package]] = defaultdict(list)
        for package, project in self._revisions.new.projects.items():
            for key in ((project.file, project.variant), *project.texts):
                packages[key].append(package)
        return packages

    @cached_property
    def _old_packages(self) -> Mapping[int, Package]:
        return {id(package): package for unit in self._candidates for package, _ in unit.clients}

    def _read_applications(self, package: Package, old_id: int) -> tuple[dict[str, Service], dict[str, Running]]:
        """Return the services and the applications of a new project by name.

        Some addresses count only beside their broker, so the applications are read with the brokers of the base.
        """
        new, old = self._revisions.new, self._old_packages[old_id]
        project = new.projects[package]
        running = applications_of(
            package._replace(services=old.services, surroundings=old.surroundings), project, new.workspace
        )
        by_name = {entry.service.name if entry.service else entry.application.name: entry for entry in running.values()}
        return {service.name: service for service in project.services}, by_name

    def _client_losses(self, unit: Deployment, client: Client, successor: _Successor) -> Iterator[_Loss]:
        """Yield a loss for each session whose addresses all led to brokers that are gone."""
        application, old = successor.application, self._revisions.old.contents(unit)
        if application is None or client.application.name not in self._revisions.state_of(unit).reaching:
            return
        entry = self._entry(successor)
        if entry is not None and entry.outcome is WorkloadOutcome.UNREAD:
            return
        targets = {key[1:]: resolution.targets for _, key, resolution in client.deployed.reaches if key}
        for session in application.sessions:
            addresses = [connection.address for connection in session.connections if connection.address]
            keys = [(application.owner.id, address.host, address.port) for address in addresses]
            if not addresses or not self._reached.answered.isdisjoint(keys):
                continue
            if all(self._names.is_gone(each, targets.get((each.host, each.port), ()), unit) for each in addresses):
                address = addresses[0]
                at = real_place(successor.project, application.owner.file_of(address.at), address.at.span)
                guesses = (*old.opened.guesses, *successor.project.guesses)
                doubt = self._guess_doubt(guesses, at, address) or self._client_doubt(client, successor)
                doubt = doubt or self._pairing_doubt(keys[0], application.name)
                broker, broker_at = _definition(old, targets[address.host, address.port][0])
                doubt = doubt or self._leftover_doubt(unit, client, address.host, broker)
                yield _Loss(application.name, address.host, at, broker, broker_at, doubt, is_client=True)

    def _link_losses(self, unit: Deployment) -> Iterator[_Loss]:
        """Yield a loss for each end of a link whose addresses all led to brokers that are gone."""
        targets = {key: resolution.targets for key, resolution in links_of(unit) if resolution.kind == "found"}
        callers = {key[0]: self._reached.homes[key[0]] for key in targets if self._reached.is_lost_link(key)}
        for caller, new_unit in callers.items():
            old, new = self._revisions.old.contents(unit), self._revisions.new.contents(new_unit)
            broker = new.brokers.get(caller)
            if broker is None or caller not in old.brokers or caller not in new.opened.workloads:
                continue
            if not self._revisions.state_of(unit).has_working_links:
                return
            # Linking replaces the seeds of a cluster with its members. It goes on without one of them.
            dialled = {address.host for addresses in _dialled_by_routes(old.brokers[caller]) for address in addresses}
            for addresses in _dialled_by_routes(broker):
                if addresses[0].host not in dialled:
                    continue
                keys = [(caller, address.host, address.port) for address in addresses]
                pairs = zip(addresses, keys, strict=True)
                if all(
                    self._reached.is_lost_link(key) and self._names.is_gone(to, targets.get(key, ()), unit)
                    for to, key in pairs
                ):
                    address = addresses[0]
                    at = real_location(new.opened, broker.file_of(address.at), address.at.span)
                    doubt = self._guess_doubt((*old.opened.guesses, *new.opened.guesses), at, address)
                    name = new.opened.workloads[caller].name
                    yield _Loss(name, address.host, at, *_definition(old, targets[keys[0]][0]), doubt, is_client=False)

    def _guess_doubt(self, guesses: Iterable[Guess], at: _Location, address: Address) -> str:
        """Return the doubt of a guess that may decide the address, or whether its broker runs."""
        file, span = at
        text = self._revisions.new.text_of(file)
        written = text.lines[span.start.line - 1 : span.end.line] if text else ()
        is_literal = address.host in "".join(written).lower()
        for guess in guesses:
            if guess.kind is GuessKind.VALUES:
                return guess.doubt
            if guess.file and (guess.file in (file, *self._revisions.edited) or not is_literal):
                return guess.doubt
        return ""

    def _client_doubt(self, client: Client, successor: _Successor) -> str:
        """Return a doubt if the change also edits the client, which may then no longer use the address."""
        before, after = client.service, successor.service
        if before is None or after is None:
            return ""
        has_new_code = after.built_from is not None and self._has_edited_code(after.built_from.folder)
        if has_same_start(before, after) and not has_new_code and not self._has_new_files(before, after):
            return ""
        return f"the same change makes `{client.application.name}` stop using this address"

    def _has_new_files(self, before: Service, after: Service) -> bool:
        """Return whether the change edits what a container mounts, such as its settings."""
        if mounted_contents(before) != mounted_contents(after):
            return True
        return any(map(self._has_edited_code, mounted_paths(after)))

    def _leftover_doubt(self, unit: Deployment, client: Client, host: str, broker: str) -> str:
        """Return a doubt if a client only shares the line of its address with one that the change removes or edits."""
        service, owner = client.service, client.application.owner
        if service is None:
            return ""
        for line, address in _address_lines(client):
            user = self._departed_clients(unit).get(line) if address.host == host else None
            if user and not asks_for(service, broker, variable_at(service, owner.file_of(address.at), address)):
                return f"only `{user}` used this shared setting"
        return ""

    def _departed_clients(self, unit: Deployment) -> Mapping[tuple[str, int], str]:
        """Return the old clients that the change removes or edits, by the lines of their addresses."""
        if id(unit) not in self._departed:
            departed = self._departed[id(unit)] = {}
            for name, client in self._revisions.old.contents(unit).clients.items():
                successor = self._successor(client)
                if successor is None or self._client_doubt(client, successor):
                    departed.update((line, name) for line, _ in _address_lines(client))
        return self._departed[id(unit)]

    def _pairing_doubt(self, key: PeerKey, client: str) -> str:
        """Return a doubt if another Compose file has the broker. One that has the client too is an alternative."""
        file = self._reached.paired.get(key)
        if file is None:
            return ""
        projects = (self._revisions.new.projects[package] for package in self._packages.get(file, []))
        services = (service for project in projects if project.file == file for service in project.services)
        if any(service.name == client for service in services):
            return ""
        return f"it runs with `{os.path.basename(file)}`, which has that service"

    def _is_edited(self, folder: str) -> bool:
        """Return whether the change edits a file at or below a path, other than documentation and packaging."""
        return any(is_within(file, [real_path(folder or os.curdir)]) for file in self._edited_code)

    @cached_property
    def _edited_code(self) -> list[str]:
        kinds = self._revisions.old.kinds
        return [file for file in self._revisions.edited if not is_document(file) and file not in kinds]

    def _entry(self, successor: _Successor) -> CensusEntry | None:
        if successor.application is None:
            return None
        file, _ = _location_of(successor)
        return self._census.get((file, successor.application.name))

    @cached_property
    def _census(self) -> Mapping[tuple[str, str], CensusEntry]:
        entries = (entry for unit in self._revisions.new.units for entry in unit.census)
        return {(entry.file, entry.name): entry for entry in entries if entry.role is WorkloadRole.CLIENT}

    def _note(self, client: Client, successor: _Successor) -> Problem:
        file, span = _location_of(successor)
        entry, name = self._entry(successor), client.application.name
        why = entry.reason if entry and entry.reason else "momlint no longer finds its broker"
        advice = "make sure that it still reaches a broker, or that it needs none"
        message = phrase("client-no-longer-checked", client=name, why=why)
        return Problem("MOM848", span, message, advice, file=file, data={"client": name})


class _Loss(NamedTuple):
    """A client or a linking broker that keeps the address of a broker which is gone."""

    caller: str
    host: str
    at: _Location
    broker: str
    #: The broker's definition in the base.
    broker_at: _Location
    doubt: str
    is_client: bool


class _Successor(NamedTuple):
    """A client in the work tree. It has no `application` if momlint no longer finds a broker's address in it."""

    project: Project
    service: Service | None
    application: Application | None


def _address_lines(client: Client) -> Iterator[tuple[tuple[str, int], Address]]:
    for address in client.addresses():
        at = real_place(client.project, client.application.owner.file_of(address.at), address.at.span)
        yield _line_of(at), address


def _dialled_by_routes(broker: Broker) -> Iterator[Sequence[Address]]:
    """Yield the addresses of each end of a broker's routes. A link needs only one of them."""
    ends = (end for route in broker.routes for end in (route.local, route.remote))
    yield from dict.fromkeys(end.addresses for end in ends if end.addresses)
    if not broker.shares_nodes:
        return
    # The nodes of a mirror are the clusters that it dials.
    for node in broker.nodes:
        servers = [(server, *server.rpartition(":")[::2]) for server in sorted(node.hosts)]
        if addresses := [Address(text, host, int(port), node.at) for text, host, port in servers if port.isdecimal()]:
            yield addresses
            continue
        # The listeners of a Strimzi cluster share one identifier without a port.
        for own in link_sessions(broker):
            if own.node == node.key and (written := [each.address for each in own.session.connections if each.address]):
                yield written


def _definition(old: Contents, broker: str) -> tuple[str, _Location]:
    service = old.opened.workloads[broker]
    at = service.container.service
    return service.replica_of or service.name, real_location(old.opened, at.file, at.span)


def _location_of(successor: _Successor) -> _Location:
    project, service, application = successor
    if application is not None:
        return real_place(project, application.owner.file_of(application.at), application.at.span)
    assert service is not None
    return real_place(project, service.container.service.file, service.container.service.span)


def _line_of(location: _Location) -> tuple[str, int]:
    file, span = location
    return file, span.start.line


def _fault(losses: Sequence[_Loss]) -> Problem:
    """Describe the losses of one broker, at the first that is certain."""
    first, *others = sorted(losses, key=lambda loss: (bool(loss.doubt), loss.at))
    message = phrase("broker-gone", host=first.host, broker=first.broker)
    data = {"broker": first.broker}
    if first.is_client:
        message, data["client"] = phrase("client-refused", client=first.caller, why=message), first.caller
    advice = "restore the broker, or give its callers the address of another one"
    if len(callers := sorted({loss.caller for loss in losses})) > 1:
        advice = f"the same cause affects {len(callers)} services ({listed(callers)}); {advice}"
    broker_file, broker_span = first.broker_at
    related = [Related(old_name(broker_file), broker_span, "the broker ran here")]
    places = [at for at in dict.fromkeys(loss.at for loss in others) if at != first.at]
    related += (Related(*at, "this address leads to it too") for at in places[:_MAX_RELATED])
    file, span = first.at
    problem = Problem("MOM808", span, message, advice, tuple(related), file=file, label="connection fails", data=data)
    return graded(problem, first.doubt)


class VacantNames:
    """The host names that a change gives up. `applied` has the files that each kustomization applied in the base."""

    def __init__(self, revisions: Revisions, applied: Mapping[str, set[str]]) -> None:
        self._revisions, self._applied = revisions, applied

    def is_gone(self, address: Address, targets: Sequence[str], unit: Deployment) -> bool:
        """Return whether an address named the container of a broker, and nothing can have that name now."""
        broker = self._revisions.old.contents(unit).opened.workloads.get(targets[0]) if targets else None
        if broker is None or is_loopback(address.host):
            return False
        is_qualified_name = broker.pod and service_of(address.host, "")[1] == broker.pod.namespace.name
        if not (is_internal(address.host) or is_qualified_name) or self._may_be_replaced:
            return False
        home = project_of(targets[0])
        homes = {(package.file, package.variant) for package in unit.packages if package.file == home}
        brokers = ((target, variant) for target in targets for _, variant in homes)
        if not self._new_brokers.isdisjoint(brokers):
            return False  # The broker still runs, and has only lost the name.
        dropped = self._applied.get(home, ())
        for host in (address.host, service_of(address.host, "")[0]):
            takers = self._holders[host] - (self._old_holders[host] - homes)
            if any(file not in dropped for file, _ in takers):
                return False
        return True

    @cached_property
    def _new_brokers(self) -> set[tuple[str, str]]:
        """Return the id of each broker in the work tree, with each variant that starts it."""
        packages = (package for unit in self._revisions.new.units for package in unit.packages)
        return {(f"{package.file}#{name}", package.variant) for package in packages for name in package.services}

    @cached_property
    def _holders(self) -> Mapping[str, set[tuple[str, str]]]:
        return _holders_of_names(self._revisions.new.projects.values())

    @cached_property
    def _old_holders(self) -> Mapping[str, set[tuple[str, str]]]:
        return _holders_of_names(self._revisions.old.projects.values())

    @cached_property
    def _may_be_replaced(self) -> bool:
        """Return whether the change adds a broker, unread input or another possible source of names."""
        revisions = self._revisions
        added = _name_takers(revisions.new.projects.values()) - _name_takers(revisions.old.projects.values())
        return bool(added) or revisions.additions.may_supply_names


def _holders_of_names(projects: Iterable[Project]) -> Mapping[str, set[tuple[str, str]]]:
    """Map each host name to the main file and variant of each project in which a running service has it."""
    holders = defaultdict(set)
    for project in projects:
        for service in project.services:
            # A Kubernetes Service without pods has a placeholder without an image.
            if service.container.image or project.compose_files:
                for _, host in names_on_networks(service):
                    holders[host].add((project.file, project.variant))
    return holders


def _name_takers(projects: Iterable[Project]) -> set[Hashable]:
    """Return the brokers, the unread workloads and the gaps of some projects."""
    takers: set[Hashable] = set()
    for project in projects:
        # The files show every name of a pod, so `_holders_of_names` decides for it.
        takers.update(service.name for service in project.services if broker_distribution(service) and not service.pod)
        takers.update((workload.name, workload.file) for workload in project.unread)
        takers.update((problem.file, problem.message) for problem in project.problems)
    return takers


class Reached:
    """The addresses of the new deployments that a broker answers."""

    def __init__(self, revisions: Revisions) -> None:
        #: The number of each client's sessions that a broker answers.
        self.sessions: Counter[str] = Counter()
        #: The ids of the clients that are checked, even against a broker that may not run with them.
        self.attached: set[str] = set()
        self.answered: set[PeerKey] = set()
        #: The new deployment of each packaged broker.
        self.homes: dict[str, Deployment] = {}
        #: The files that each kustomization with brokers applied in the base.
        self.applied: dict[str, set[str]] = defaultdict(set)
        for package in (package for unit in revisions.old.units for package in unit.packages):
            if os.path.basename(package.file) in KUSTOMIZATIONS:
                self.applied[package.file].update(file for file in package.files if file != package.file)
        old_reaches = (reach for unit in revisions.old.units for each in _clients_of(unit) for reach in each.reaches)
        self._certain_before = {key for _, key, resolution in old_reaches if not resolution.doubt}
        #: The other Compose file of each address that only a shared folder now leads to a broker.
        self.paired: dict[PeerKey, str] = {}
        for unit in revisions.new.units:
            for package, clients in unit.clients:
                for client in clients:
                    self._add_client(package, client)
            for package in unit.packages:
                self.homes.update((f"{package.file}#{service}", unit) for service in package.services)
            # The configuration of a removed container may stay behind, and then counts as a standalone broker.
            standalone = {loose.file for loose in unit.loose}
            for key, resolution in links_of(unit):
                if resolution.kind == "declared" or not standalone.issuperset(resolution.targets):
                    self.answered.add(key)

    def _add_client(self, package: Package, client: DeployedClient) -> None:
        """Record what a client of the work tree reaches.

        A broker that its kustomization no longer lists has become a project of its own, which nothing applies.
        A broker in another Compose file of the folder may never run with the client.
        """
        applied, sessions = self.applied.get(package.file, ()), set()
        for session, key, resolution in client.reaches:
            project = project_of(resolution.targets[0]) if resolution.targets else ""
            if key is None:
                continue
            self.attached.add(client.id)
            if resolution.doubt and key in self._certain_before:
                self.paired[key] = project
            elif project not in applied or project in package.files:
                sessions.add(session)
                self.answered.add(key)
        self.sessions[client.id] = max(self.sessions[client.id], len(sessions))

    def may_have_lost(self, unit: Deployment) -> bool:
        """Return whether a client or a link of an old deployment may have lost its broker."""
        links = (key for key, resolution in links_of(unit) if any(map(project_of, resolution.targets)))
        if any(map(self.is_lost_link, links)):
            return True
        return any(map(self.has_fewer_sessions, _clients_of(unit)))

    def has_fewer_sessions(self, client: DeployedClient) -> bool:
        """Return whether a client of the base now has fewer answered sessions under the same id."""
        return len(answered_sessions(client)) > self.sessions[client.id]

    def is_lost_link(self, key: PeerKey) -> bool:
        """Return whether a broker still runs, and no container answers one of its old addresses."""
        return key[0] in self.homes and key not in self.answered


def _clients_of(unit: Deployment) -> Iterator[DeployedClient]:
    return (client for _, clients in unit.clients for client in clients)


def links_of(unit: Deployment) -> Iterator[tuple[PeerKey, Resolution]]:
    """Yield the resolved addresses of a deployment's brokers and mirrors."""
    yield from unit.peers
    yield from unit.cluster_peers


def project_of(broker: str) -> str:
    """Return the main file of the project in the id of a packaged broker."""
    return broker.rpartition("#")[0]


def answered_sessions(client: DeployedClient) -> set[int]:
    """Return the numbers of the sessions that have a known address of a broker."""
    return {session for session, key, _ in client.reaches if key}

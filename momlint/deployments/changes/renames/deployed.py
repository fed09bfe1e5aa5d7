"""Adds what the deployments show about a mention: its client, its direction and its brokers."""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import partial

from momlint.checking.reading import open_unit
from momlint.deployments.changes.renames.cues import Cue
from momlint.deployments.changes.renames.mentions import NameMention
from momlint.deployments.changes.renames.services import Service, built_folder, nearest_folder, service_folders
from momlint.model.network.facts import RECEIVE, NameRules, facts_of
from momlint.model.network.network import Network
from momlint.model.opened import Opened, real_location
from momlint.model.units import Deployment, Unit
from momlint.readers.inputs.clients.reading import applications_of, projects_again
from momlint.source.workspace import Workspace, attempt


class DeployedNames:
    """The clients and bindings of some units. `files` has all files of the repository."""

    def __init__(self, units: Iterable[Unit], workspace: Workspace, files: Iterable[str]) -> None:
        self._folders = service_folders(files)
        self._uses: dict[tuple[str, int, str], list[NameMention]] = defaultdict(list)
        self._brokers: dict[Service, set[tuple[str, str]]] = defaultdict(set)
        self._clients: dict[str, set[Service]] = defaultdict(set)
        self.bindings: list[NameMention] = []
        #: The folders of the Compose projects that start a broker.
        self.stacks: set[str] = set()
        for unit in units:
            if isinstance(unit, Deployment) and not unit.is_test_data:
                projects = (package for package in unit.packages if package.format == "compose")
                self.stacks.update(posixpath.dirname(package.file) for package in projects)
                if opened := attempt(partial(open_unit, unit, workspace)):
                    built = dict(_built_folders(unit, workspace))
                    for lowered in opened.joined.values():
                        self._add_clients(unit, opened, lowered.network, built)
                        self.bindings += _bindings(unit, opened, lowered.network)

    def placed(self, mention: NameMention) -> NameMention:
        """Return a mention with its service, and with the facts about that service."""
        service = mention.service
        if not service.platform:
            service = service._replace(folder=nearest_folder(mention.file, self._folders))
        if uses := self._uses.get((mention.file, mention.span.start.line, mention.name)):
            directions = {use.cue.direction for use in uses}
            return mention._replace(
                service=service._replace(workloads=service.workloads.union(*(use.service.workloads for use in uses))),
                cue=mention.cue._replace(direction=min(directions) if len(directions) == 1 else ""),
                brokers=frozenset().union(*(use.brokers for use in uses)),
                is_shown=all(use.is_shown for use in uses),
            )
        candidates = {client for key in service.keys for client in self._clients.get(key, ())}
        clients = [client for client in candidates if client.is_same(service)]
        if not service.workloads:
            service = service._replace(workloads=frozenset().union(*(client.workloads for client in clients)))
        return mention._replace(service=service, brokers=frozenset().union(*map(self._brokers.__getitem__, clients)))

    def _add_clients(self, unit: Deployment, opened: Opened, network: Network, built: Mapping[str, str]) -> None:
        hops_of = defaultdict(list)
        for hop in network.client_hops:
            hops_of[hop.client].append(hop)
        for application in network.attached.applications:
            service = Service(frozenset([application.name]), built.get(application.owner.id, ""))
            for key in service.keys:
                self._clients[key].add(service)
            hops = [hop for hop in hops_of[application.name] if hop.node]
            for session in application.sessions:
                nodes = [
                    node for hop in hops if hop.protocol == session.protocol for node in (hop.node, *hop.other_nodes)
                ]
                brokers = frozenset(_broker_id(unit, network, node) for node in nodes)
                self._brokers[service] |= brokers
                is_shown = bool(brokers and session.connections) and not session.doubt
                for use in (*session.uses, *session.routing_keys):
                    file, span = real_location(opened, application.owner.file_of(use.at), use.at.span)
                    name, cue = use.name or "", Cue(direction=use.direction)
                    mention = NameMention(name, file, span, cue, service, brokers=brokers, is_shown=is_shown)
                    self._uses[file, span.start.line, name].append(mention)


def _built_folders(unit: Deployment, workspace: Workspace) -> Iterator[tuple[str, str]]:
    """Yield the id of each client that the repository builds, with its folder."""
    for package, project in projects_again([package for package, _ in unit.clients], workspace).items():
        for client, (_, container) in applications_of(package, project, workspace).items():
            if container and (build := container.built_from):
                yield client, built_folder(build.folder, build.dockerfile)


def _broker_id(unit: Deployment, network: Network, node: str) -> tuple[str, str]:
    """Identify a broker. A link may carry any name, so linked brokers count as one."""
    return unit.name, "" if any(network.all_links()) else node


def _bindings(unit: Deployment, opened: Opened, network: Network) -> Iterator[NameMention]:
    """Yield the exchange, the key and the destination of each binding."""
    for fact in facts_of(network):
        if isinstance(fact, NameRules) and (fact.ability.action, fact.ability.scope_noun) == (RECEIVE, "exchange"):
            ability, brokers = fact.ability, frozenset([_broker_id(unit, network, fact.ability.node)])
            for rule in fact.rules:
                file, span = real_location(opened, *rule.location)
                key = rule.pattern.removeprefix(ability.scope)[1:]
                for noun, name in (
                    ("exchange", ability.scope),
                    (ability.holder_noun, ability.holder),
                    ("routing_key", key),
                ):
                    if name.strip("#*."):
                        yield NameMention(name, file, span, Cue(noun, protocol="amqp"), brokers=brokers)

"""Opens a deployment: reads its brokers and builds one topology for each set of connected broker protocols.

Each such set is a *part*. A part is *routed* if it is a network of routers, and *bridged* otherwise. A `Description` is
a topology file that adds requirements or facts to the deployment. To *widen* is to read each unknown topic filter as
one that matches everything.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.components import connected
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.base.versions import CURRENT, Version
from momlint.findings import Problem
from momlint.model.network.broker import Broker
from momlint.model.network.ignore_comments import LineComments
from momlint.model.network.linking import WIDENING, AssumedPeers, Assumption
from momlint.model.network.locations import TOP
from momlint.model.network.lowering import Lowered
from momlint.model.network.protocols import RouterHooks
from momlint.model.topology.load import LoadedTopology, load_configuration
from momlint.model.units import Deployment, LooseFile, Package
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.model import Project
from momlint.readers.inputs.addresses.clusters import with_aliases
from momlint.readers.inputs.groups.address_gaps import without_idle_gaps
from momlint.readers.inputs.joining import ClusterNames, DeploymentPart, Visitor
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.inputs.packagings import known_products
from momlint.readers.inputs.reading.brokers import (
    BROKERS,
    PROJECTS,
    has_optional_fragments,
    read_loose,
    read_projects,
    read_service,
    without_optional_fragments,
)
from momlint.readers.products.registry import is_cluster_server
from momlint.source import Source
from momlint.source.comments import find_suppressions
from momlint.source.credentials import mark_origins
from momlint.source.decoding import Text, as_utf8, decode
from momlint.source.gaps import gap, hides_no_link, without_links
from momlint.source.line_continuations import continuation
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.readers.inputs.topology_files.description import Description


class _Read(NamedTuple):
    """A deployment's brokers, their preferred names by id, its projects, and its applications with their projects."""

    brokers: Sequence[Broker]
    names: Mapping[str, str]
    projects: Sequence[Project]
    idle_gaps: Sequence[Problem]
    visitors: Sequence[Visitor] = ()
    client_projects: Collection[Project] = ()


def open_deployment(deployment: Deployment, workspace: Workspace, *, skip_optional: bool = False) -> OpenedDeployment:
    """Open a deployment. Raise `OSError` if one of its main files cannot be read."""
    open_again = partial(open_deployment, workspace=workspace)
    description: Description | None = None
    versions: Mapping[str, Version] = {}
    if deployment.described_by is not None:
        from momlint.readers.inputs.topology_files.description import Description

        description = Description(deployment.described_by, workspace, facts_only=deployment.is_supplement)
        workspace = description.workspace.without_draft(deployment.described_by.file)
    read_again = partial(_read, deployment, workspace, skip_optional=skip_optional)
    read = read_again({}, widen=False)
    #: The parts that the facts were read from, if the facts change none of them. They are then joined only once.
    unchanged: list[DeploymentPart] | None = None
    if description is not None and description.has_facts:
        parts = _parts(deployment, read, None, description)
        description.match_names(parts, deployment.peers)
        if description.names or any(description.cluster_names):
            parts = _parts(deployment, read, None, description)
        facts = description.read_facts(parts, deployment.peers)
        cluster_peers = facts.applied_to_mirrors(deployment.cluster_peers)
        if facts.peers == tuple(deployment.peers) and cluster_peers == tuple(deployment.cluster_peers):
            unchanged = parts
        deployment, versions = deployment._replace(peers=facts.peers, cluster_peers=cluster_peers), facts.versions
        redirects_clients = bool(facts.hosts and deployment.clients)
        if redirects_clients:
            clients = (
                (package, tuple(map(facts.applied_to, package_clients)))
                for package, package_clients in deployment.clients
            )
            deployment = deployment._replace(clients=tuple(clients))
            read_again = partial(_read, deployment, workspace, skip_optional=skip_optional)
        if versions or redirects_clients:
            read, unchanged = read_again(versions, widen=False), None

    def assuming(assumption: Assumption) -> OpenedDeployment:
        # Only the readers know which filters are unknown. The other hypotheses link the same brokers again.
        brokers = read_again(versions, widen=True) if assumption in WIDENING else read
        return _open(deployment, workspace, brokers, description, _parts(deployment, brokers, assumption, description))

    opened = _open(deployment, workspace, read, description, unchanged or _parts(deployment, read, None, description))
    opened.assuming = assuming
    if not skip_optional and any(map(has_optional_fragments, read.projects)):
        opened.without_optional = partial(open_again, deployment, skip_optional=True)
    if description is not None:
        opened.may_hide_findings = description.may_hide_findings
        opened.undescribed = partial(open_again, deployment._replace(is_supplement=True))
    return opened


def parts_of(deployment: Deployment, workspace: Workspace) -> list[DeploymentPart]:
    """Return the brokers of each of a deployment's topologies. Raise `OSError` like `open_deployment`."""
    return _parts(deployment, _read(deployment, workspace, {}, widen=False, skip_optional=False), None)


def contents_of(deployment: Deployment, workspace: Workspace) -> tuple[Sequence[Broker], list[Project]]:
    """Return a deployment's brokers before linking, and the projects that start or configure them."""
    read = _read(deployment._replace(clients=()), workspace, {}, widen=False, skip_optional=False)
    sources = dict.fromkeys(setup.source for package in deployment.packages for setup in package.setups)
    projects = {(project.file, project.variant): project for project in read.projects}
    for source in sources:
        if (source.file, source.variant) not in projects:
            projects[source.file, source.variant] = _project(source, workspace)
    return read.brokers, [*projects.values()]


def _read(
    deployment: Deployment, workspace: Workspace, versions: Mapping[str, Version], *, widen: bool, skip_optional: bool
) -> _Read:
    """Read the standalone brokers, the projects with their brokers, and the clients of a deployment."""
    brokers = [_loose_broker(loose, workspace, versions.get(loose.file, CURRENT), widen) for loose in deployment.loose]
    names = {loose.file: loose.name for loose in deployment.loose if loose.name is not None}
    projects = [_project(package, workspace) for package in deployment.packages]
    for package, project in zip(deployment.packages, projects, strict=True):
        for name, broker in _packaged_brokers(package, project, workspace, versions, widen, skip_optional):
            brokers.append(broker)
            names[broker.id] = name
    brokers.sort(key=lambda broker: (is_cluster_server(broker.kind), not broker.has_config, broker.file, broker.id))
    aliases = dict(deployment.aliases)
    brokers = [with_aliases(broker, aliases) for broker in brokers]
    brokers, idle_gaps = without_idle_gaps(deployment, brokers, projects)
    if not deployment.clients:
        return _Read(brokers, names, projects, idle_gaps)
    from momlint.readers.inputs.clients.reading import read_clients

    clients = read_clients(deployment.clients, workspace, dict(zip(deployment.packages, projects, strict=True)))
    return _Read(brokers, names, projects, idle_gaps, *clients)


def _open(
    deployment: Deployment,
    workspace: Workspace,
    read: _Read,
    description: Description | None,
    plain: Sequence[DeploymentPart],
) -> OpenedDeployment:
    """Build a topology for each of the `plain` parts of a deployment.

    The entries for the packaging files and for the `description` follow these topologies.
    """
    brokers = [*read.brokers, *(visitor.application.owner for visitor in read.visitors)]
    projects = [*read.client_projects, *read.projects]
    # Each topology, with the documents of the topology file that apply to it.
    shares = (
        description.shares(plain, deployment.workload_names) if description else [(part.joined, None) for part in plain]
    )
    parts = _with_shared_brokers([joined for joined, _ in shares])
    origins = {name: origin for project in projects for name, origin in project.origins.items()}
    origins.update(item for broker in brokers for item in broker.origins.items())
    mark_origins({name: text for broker in brokers for name, text in broker.texts}, origins)
    read_only = {*origins, *(file for project in projects for file in project.texts)}
    topologies = []
    for index, (joined, (_, documents)) in enumerate(zip(parts, shares, strict=True)):
        name = _part_name(deployment, joined, parts)
        if description is not None and documents is not None:
            topologies.append(description.load(joined, documents, name, index, deployment.workload_names))
        else:
            topologies.append(load_configuration(joined, workspace.access(deployment.files[0]), name, index))
        topologies[-1].kinds.update(dict.fromkeys(read_only, deployment.grouped_by))
    topologies += _packaging(deployment, read, workspace, len(topologies))
    if topologies[-1].topology is None and topologies[-1].problems:
        for loaded in topologies:
            if loaded.topology is not None and loaded.topology.protocol != "relay":
                loaded.topology.incomplete |= {"links"}  # Unread packaging may link the routers.
    opened = OpenedDeployment(
        topologies[0].source,
        topologies,
        wanted=[],
        deployment=deployment,
        joined=dict(enumerate(parts)),
        origins=origins,
    )
    opened.idle_gaps = read.idle_gaps
    opened.is_rendered = any(project.rendered for project in projects)
    opened.guesses = [*dict.fromkeys(guess for project in projects for guess in project.guesses)]
    opened.values = sorted({file for project in projects for file in project.values})
    problems = (problem for project in read.projects for problem in _problems_of(project, deployment))
    opened.linkless_gaps = [*filter(hides_no_link, problems)]
    opened.workloads = {
        f"{project.file}#{service.name}": service for project in read.projects for service in project.services
    }
    if description is not None:
        described = description.entry(len(topologies))
        opened.source, opened.topologies, opened.description = described.source, [*topologies, described], described
    return opened


def _with_shared_brokers(parts: list[Lowered]) -> list[Lowered]:
    """Add a gap where external brokers may join separate topologies into a loop or a second path."""
    bridged = [number for number, part in enumerate(parts) if not part.routed]
    if len(bridged) > 1:
        from momlint.readers.checks.find_shared_external_brokers import find_between

        for position, problem in find_between([parts[number].network for number in bridged]):
            network, sources = parts[bridged[position]]
            parts[bridged[position]] = Lowered(replace(network, problems=(*network.problems, problem)), sources)
    return parts


def _loose_broker(loose: LooseFile, workspace: Workspace, version: Version, widen: bool) -> Broker:
    if loose.setups:
        return _with_setups(loose, workspace, version, widen)
    parsed = None if widen or version.numbers else BROKERS.take((loose.file, loose.siblings), workspace)
    return parsed or read_loose(loose.file, loose.kind, workspace, loose.siblings, widen=widen, version=version)


def _with_setups(loose: LooseFile, workspace: Workspace, version: Version, widen: bool) -> Broker:
    """Read a standalone broker with the requests of its set-ups. It also gets their texts and problems."""
    requests: list[ApiRequest] = []
    problems: list[Problem] = []
    texts: dict[str, Text] = {}
    for package, name in loose.setups:
        project = _project(package, workspace)
        (service,) = (service for service in project.services if service.name == name)
        requests += service.container.requests
        problems += (replace(each, file=each.file or project.file) for each in (*project.problems, *service.problems))
        texts.update(project.texts)
    broker = read_loose(loose.file, loose.kind, workspace, widen=widen, version=version, requests=requests)
    own = dict(broker.texts)
    others = tuple(item for item in texts.items() if item[0] not in own)
    return replace(broker, texts=(*broker.texts, *others)).with_problems(*problems)


def _packaged_brokers(
    package: Package,
    project: Project,
    workspace: Workspace,
    versions: Mapping[str, Version],
    widen: bool,
    skip_optional: bool,
) -> Iterator[tuple[str, Broker]]:
    """Yield the service name and configuration of each of a package's brokers."""
    names, key = set(package.services), package._replace(services=())
    for service in project.services:
        if service.name in names:
            parsed = None if widen or skip_optional else BROKERS.take((key, service.name), workspace)
            running = without_optional_fragments(service) if skip_optional else service
            broker = parsed or read_service(project, running, workspace, widen=widen)
            if broker and broker.id in versions:
                broker = read_service(project, running, workspace, widen=widen, version=versions[broker.id])
            if broker:
                yield service.name, broker


def _project(package: Package, workspace: Workspace) -> Project:
    if package.setups:
        from momlint.readers.inputs.setups import with_setups

        read = partial(_project, workspace=workspace)
        return with_setups(read(package._replace(setups=())), package.setups, read, workspace.access(package.file))
    if parsed := PROJECTS.get(package._replace(services=()), workspace):
        return parsed
    if package.joined:
        from momlint.readers.inputs.reading.stacks import joined_project

        return joined_project(package, [_project(member, workspace) for member in package.members])
    for project in read_projects(package.format, package.files, workspace):
        if (project.file, project.variant) == (package.file, package.variant):
            return project
    raise OSError(phrase("changed-while-read"))


def _parts(
    deployment: Deployment, read: _Read, assumption: Assumption | None, description: Description | None = None
) -> list[DeploymentPart]:
    """Return each router network, and each set of bridged families that addresses connect.

    Routers that exchange messages with brokers are in both a routed and a bridged topology.
    """
    brokers, peers, group_of = read.brokers, dict(deployment.peers), dict(deployment.router_groups)
    pipelines = {broker.id for broker in brokers if broker.family.is_client}
    cluster_peers = {key: resolution for key, resolution in deployment.cluster_peers if key[0] not in pipelines}
    external = {key for key, resolution in deployment.peers if key[0] in pipelines and resolution.kind == "external"}
    peers.update(cluster_peers)
    if isinstance(assumption, AssumedPeers):  # Such a peer may join two families.
        peers.update(assumption.resolutions)
    written, designed = (description.written, description.names) if description else ("", {})
    services = ((project, service) for project in read.projects for service in project.services)
    releases = {f"{project.file}#{service.name}": service.release_name for project, service in services}
    part_of = partial(
        DeploymentPart,
        peers=peers,
        preferred_names={**read.names, **designed},
        assumption=assumption,
        written=written,
        release_names={id_: name for id_, name in releases.items() if name and id_ not in designed},
        visitors=read.visitors,
        cluster_names=description.cluster_names if description else ClusterNames(),
        named_parts=description.named_parts if description else None,
        pipeline_peers=[(key, resolution) for key, resolution in deployment.cluster_peers if key in external],
    )
    # Split the routers into networks.
    groups: dict[RouterHooks, dict[str, list[Broker]]] = {}
    for broker in brokers:
        if routing := broker.family.routing:
            groups.setdefault(routing, {}).setdefault(group_of.get(broker.id, ""), []).append(broker)
    parts, bridged = [], [broker for broker in brokers if not broker.family.routed]
    for routing, routers in groups.items():
        networks = [part_of(members) for group in routers.values() for members in load(routing.networks)(group, peers)]
        bridged += load(routing.bridged)([part.joined.network for part in networks], peers)
        parts += networks
    # Join the other brokers by protocol, and join two protocols if an address connects them.
    family = {broker.id: broker.family.name for broker in bridged}
    edges = [
        (family[source], family[target])
        for (source, _, _), resolution in peers.items()
        for target in resolution.targets
        if source in family and target in family
    ]
    for names in connected(family.values(), edges):
        part = part_of([broker for broker in bridged if broker.family.name in names])
        is_auxiliary = all(broker.family.is_proxy for broker in part.brokers)
        if not is_auxiliary or part.joined.problems or any(part.joined.network.all_links()):
            parts.append(part)
    # Certificates store the position of a part.
    return sorted(parts, key=lambda part: (part.has_only_servers, min(broker.family.name for broker in part.brokers)))


def _part_name(deployment: Deployment, joined: Lowered, parts: Sequence[Lowered]) -> str:
    """Return the name that selects one topology of a deployment: after its link protocol, or after its first router.

    Output shows `Opened.network_name` instead.
    """
    parts = [part for part in parts if not _has_only_servers(part)] or parts
    main = [part for part in parts if not (part.is_auxiliary or part.content)] or parts
    if not joined.is_auxiliary and len(main) == 1 and main[0] is joined:
        return deployment.name
    is_one_of_many = joined.routed and sum(part.routed for part in parts) > 1
    suffix = min(joined.network.peers.names.values()) if is_one_of_many else min(joined.network.guards)
    return f"{deployment.name}/{suffix}"


def _has_only_servers(joined: Lowered) -> bool:
    return all(is_cluster_server(broker.kind) for broker in joined.network.brokers.values())


def _packaging(deployment: Deployment, read: _Read, workspace: Workspace, index: int) -> Iterator[LoadedTopology]:
    """Yield a deployment's packaging files, such as Compose files, and their problems.

    They form one entry without a topology. Nothing is yielded if there are none.
    """
    texts: dict[str, Text] = {}
    problems: list[Problem] = []
    for project in read.projects:
        texts.update(project.texts or {project.file: Text("")})
        problems += filterfalse(hides_no_link, _problems_of(project, deployment))
    for problem in deployment.unloaded:
        problems.append(problem)
        if problem.file and problem.file not in texts:
            texts[problem.file] = decode(workspace.access(problem.file).read(problem.file))[0]
    for file in deployment.unread:
        if os.path.islink(file) and not exists(workspace.access(file), file):
            help_ = "replace the link with the file, allow its target with `--root`, or exclude the link"
            texts[file] = Text("")
            problems.append(gap(TOP.span, phrase("link-not-followed"), help_, file=file))
            continue
        from momlint.readers.formats.documents import find_in_input

        data = as_utf8(workspace.access(file).read(file))
        texts[file] = decode(data)[0]
        is_built = any(file in project.texts for project in read.projects)
        problems += find_in_input(file, data, known_products(), built=is_built)
    if deployment.is_remainder and not texts:
        texts[deployment.files[0]] = Text("")
    for project in read.client_projects:
        texts.update(project.texts)
    for visitor in read.visitors:
        texts.update(visitor.application.owner.texts)
    sources = [_source(file, text) for file, text in texts.items()]
    if sources:
        yield LoadedTopology(sources[0], index, workspace.access(sources[0].file), problems=problems, sources=sources)


def _problems_of(project: Project, deployment: Deployment) -> Iterator[Problem]:
    """Yield the problems of a project. If it has only the servers of a cluster, they can hide no link."""
    for problem in project.problems:
        located = replace(problem, file=problem.file or project.file)
        yield without_links(located) if project.file in deployment.server_files else located


def _source(file: str, text: Text) -> Source:
    """Wrap a packaging file with its suppression comments."""
    signs = ("#", "//") if file.endswith((".tf", ".tofu", ".tfvars")) else ("#",)
    start = re.compile(rf"(?<!\S)(?:{'|'.join(signs)})")
    comments = LineComments(text, lambda line: match.start() if (match := start.search(line)) else None)
    found = find_suppressions(text, comments, signs) if "momlint" in text.text else []
    return Source(
        file,
        text,
        documents=[],
        problems=[],
        suppressions=[
            replace(suppression, continuation=continuation(text, suppression.target)) for suppression in found
        ],
        unreadable=0,
    )

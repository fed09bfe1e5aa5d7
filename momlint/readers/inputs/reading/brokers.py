"""Reads brokers from standalone ("loose") configuration files and from packaged projects.

With `widen`, a reader treats each topic filter that it cannot evaluate as one that matches everything.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.access import Access
from momlint.base.escaping import plain_path
from momlint.base.loading import load
from momlint.base.phrasing import reason_of
from momlint.base.read_cache import Parsed, caching, once_per_run
from momlint.base.variable_scopes import variables_for
from momlint.base.versions import CURRENT, Version
from momlint.findings import Problem
from momlint.model.network.broker import Broker, stops_broker
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.checks.certainty import doubted, graded
from momlint.readers.formats.containers import ApiRequest, Container
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Project, Service, StartFault
from momlint.readers.formats.registry import FORMATS
from momlint.readers.formats.scripts.containers import evaluate_containers
from momlint.readers.inputs.packagings import products_with
from momlint.readers.inputs.reading.scoped_reading import read_scoped, variables_of, with_scoped_help
from momlint.readers.products.container_files import doubt_about_container, doubt_about_image
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.identification import named_kinds
from momlint.readers.products.reading import read_config, read_container
from momlint.readers.products.registry import is_cluster_server
from momlint.readers.products.workloads import as_started, as_written
from momlint.source.files import File, RecordingFiles, RepositoryFiles
from momlint.source.gaps import Gap
from momlint.source.values import Scalar
from momlint.source.workspace import Workspace

#: Grouping stores what it has parsed here, so that the check of the same run need not parse it again. The key of a
#: project is its package. The key of a broker is its file and sibling fragments, or its package and service.
PROJECTS: Parsed[Project] = Parsed("projects")
BROKERS: Parsed[Broker] = Parsed("brokers")


def read_loose(
    file: str,
    kind: str,
    workspace: Workspace,
    siblings: Sequence[str] = (),
    *,
    widen: bool = False,
    version: Version = CURRENT,
    requests: Sequence[ApiRequest] = (),
) -> Broker:
    """Read a configuration file with the values of the nearest ``.env`` file. Raise `OSError` if either fails."""
    access = workspace.access(file)
    env = _env_file(os.path.dirname(file), workspace.root_of(file))
    # An invalid line sets nothing. The reader reports the variable if it needs it.
    variables = {**(_env_values(access.read(env)) if env else {}), **variables_for(workspace.variables, file)}
    files = RecordingFiles(RepositoryFiles(access))
    context = ReaderContext(file, files, variables, widen, siblings, version=version, requests=requests)
    broker = read_config(kind, File(file, access.read(file)), context)
    consulted = (*files.names, env) if env else tuple(files.names)
    return broker if consulted == broker.consulted else replace(broker, consulted=consulted)


@once_per_run
def _env_values(data: bytes) -> dict[str, str]:
    from momlint.source.env_variables import parse_env

    return parse_env(data)[0]


@once_per_run
def _env_file(folder: str, root: str) -> str | None:
    """Return the nearest ``.env`` file between `folder` and `root`, or None."""
    root = os.path.abspath(root)
    while True:
        candidate = plain_path(os.path.normpath(os.path.join(folder, ".env")).replace(os.sep, "/"))
        if os.path.isfile(candidate) and Access(root).has(candidate):
            return candidate
        if os.path.abspath(folder) == root:
            return None
        folder = os.path.join(folder, os.pardir)


def access_to(files: Sequence[str], workspace: Workspace) -> Access:
    """Return the read permissions for packaging files that are read together."""
    access = workspace.access(files[0]).with_input_roots([*dict.fromkeys(map(workspace.root_of, files))][1:])
    access.excludes = workspace.excludes
    access.kept = workspace.kept
    return access


def read_projects(format_: str, files: Sequence[str], workspace: Workspace) -> list[Project]:
    """Read packaging files together. They may refer to files below any of their roots."""
    entry = FORMATS[format_]
    options = {"render": workspace.render, "values": workspace.values} if entry.renders else {}
    access, products = access_to(files, workspace), products_with(workspace.images)

    def read(own_files: Sequence[str], variables: Mapping[str, str]) -> list[Project]:
        with caching():  # All services share one search for image builds.
            found: list[Project] = load(entry.read)(own_files, access, variables, products, **options)
        return found

    projects = read_scoped(read, files, workspace.variables)
    for project in projects:
        variables = variables_of(project, workspace.variables)
        project.services = [as_written(service, products.distributions) for service in project.services]
        evaluate_containers(project, variables, products, is_compose=format_ == "compose")
        project.services = [as_started(service, project.services) for service in project.services]
        project.problems = with_scoped_help(project.problems, project)
    return projects


def read_service(
    project: Project, service: Service, workspace: Workspace, *, widen: bool = False, version: Version = CURRENT
) -> Broker | None:
    """Read the broker that a service runs, or return None if it runs none."""
    environment = {name: variable.value for name, variable in service.container.environment.items()}
    variables = {**project.variables, **environment, **variables_of(project, workspace.variables)}
    files = RecordingFiles(service.files)
    context = ReaderContext(
        f"{project.file}#{service.name}",
        files,
        variables,
        widen,
        version=version,
        project=project.file,
        access=service.files.access if isinstance(service.files, ContainerFiles) else None,
        kept=workspace.kept.get((project.file, project.variant, service.name)),
    )
    container = _with_mounts(service)
    broker = read_container(container, context)
    if broker is not None and is_cluster_server(broker.kind):
        broker = _as_server(broker, project, service, context)
    if broker is None or _only_mounts(service, broker, project):
        return None
    # A packaging that states the product may give only a stand-in for an image.
    image_doubt = "" if container.is_product_stated else doubt_about_image(container)
    own = (doubted(problem, image_doubt) if stops_broker(problem) else problem for problem in broker.problems)
    certain = _without_errors_in_fragments(own, service)
    problems = (*_with_mount_variables(certain, service), *_added_problems(service, broker))
    broker = replace(
        broker,
        project=project.file,
        consulted=tuple(name for name in files.names if name not in project.origins),
        problems=tuple(with_scoped_help(problems, project)),
        has_config=all(broker.file not in names for names in (project.texts, project.origins, broker.origins)),
        published_ports=_published_ports(service, project),
        ports_known=broker.ports_known and not service.unmanaged,
        has_own_network=not (service.shares_network or service.unmanaged or service.container.config),
        doubt=doubt_about_container(container),
        placed=service.placed,
        started_by=service.started_by,
        networks=service.container_networks(service.name),
    )
    for fault in project.start_faults:
        broker = _with_start_fault(broker, fault)
    if service.unchecked_field:
        broker, at = _located(broker, service.unchecked_field)
        assumed = Prerequisite(at, "Kubernetes accepts the fields that momlint does not check, and runs the pod", None)
        broker = replace(broker, prerequisites=(*broker.prerequisites, assumed))
    return broker


def _with_mount_variables(problems: Iterable[Problem], service: Service) -> Iterator[Problem]:
    """Name the variable in the help of each gap at a mount such as ``./${SITE}.conf``, if it has no value."""
    mounts = service.files.mounts if isinstance(service.files, ContainerFiles) else ()
    variables = {}
    for mount in mounts:
        source = mount.at
        # A script's unknown output also looks like a variable, but the user cannot set it.
        if mount.unknown and source.unset and source.unset in source.source.text.text[source.start : source.end]:
            variables[source.source.file, source.span] = source.unset
    for problem in problems:
        if isinstance(problem, Gap) and (name := variables.get((problem.file or "", problem.span))):
            yield replace(problem, help=f"pass `--var {name}=VALUE`, because the mount's source depends on `{name}`")
        else:
            yield problem


def _without_errors_in_fragments(problems: Iterable[Problem], service: Service) -> Iterator[Problem]:
    """Yield the problems, but no error in a file that a script changes in an unknown way. That change may repair it."""
    fragments: set[str] = set()
    if isinstance(service.files, ContainerFiles):
        fragments = {found[1] for found in map(service.files.find, service.container.edited) if found}
    for problem in problems:
        if problem.file not in fragments or isinstance(problem, Gap) or not problem.may_be_error:
            yield problem


def _added_problems(service: Service, broker: Broker) -> list[Problem]:
    """Return the problems of a service, except for the faults that the broker's reader has found too."""
    found = {(problem.code, problem.file, problem.span) for problem in broker.problems if not isinstance(problem, Gap)}
    problems = [problem for problem in service.problems if (problem.code, problem.file, problem.span) not in found]
    problems += (graded(problem, doubt) for problem, doubt in service.refusals)
    if is_cluster_server(broker.kind):  # `_as_server` has turned its gaps into unknown facts.
        return [problem for problem in problems if not isinstance(problem, Gap)]
    return problems


def _located(broker: Broker, value: Scalar) -> tuple[Broker, At]:
    """Return a broker that has the file of a value among its texts, and the value's location."""
    source, (start, end) = value.source, value.span
    files = [file for file, _ in broker.texts]
    if source.file not in files:
        files.append(source.file)
        broker = replace(broker, texts=(*broker.texts, (source.file, source.text)))
    return broker, At(start.line - 1, start.column - 1, end.line - 1, end.column - 1, text=files.index(source.file))


def _with_start_fault(broker: Broker, fault: StartFault) -> Broker:
    broker, at = _located(broker, fault.at)
    prerequisite = Prerequisite(
        at=at,
        subject=fault.need,
        is_met=False,
        fault=fault.fault,
        advice=fault.advice,
        doubt=fault.doubt,
        precedes_container=True,
    )
    return replace(broker, prerequisites=(*broker.prerequisites, prerequisite))


def _published_ports(service: Service, project: Project) -> frozenset[int]:
    """Return the container's ports that Docker publishes, unless the container shares its network stack."""
    if service.container.platform != "docker" or not service.published or service.shares_network:
        return frozenset()
    if any(other.shares_network == service.name for other in project.services):
        return frozenset()
    return frozenset(service.published.values())


def _only_mounts(service: Service, broker: Broker, project: Project) -> bool:
    """Return whether a service mounts the configuration of a broker without running it."""
    container = service.container
    if container.product or container.requests or broker.kind in named_kinds(container):
        return False
    from momlint.readers.inputs.reading.bystanders import is_bystander

    return is_bystander(service, broker, project)


def _as_server(broker: Broker, project: Project, service: Service, context: ReaderContext) -> Broker | None:
    """Complete the server of a shared cluster. Unread input hides no link there, and only makes facts unknown."""
    server: Broker | None = broker
    if any(
        isinstance(problem, Gap) and reason_of(problem.message) != "replicas-as-one" for problem in service.problems
    ):
        server = read_container(_with_mounts(service)._replace(is_environment_known=False), context)
    if server is not None and project.link_problems and service.container.platform == "docker":
        server = replace(server, replicas=None)  # The unread part of the project may start further servers.
    if server is not None and service.pod is not None:
        # A name without `.svc` leads to another Service in each namespace.
        scope = f"?{service.pod.namespace.name}"
        server = replace(server, seeds=frozenset(seed if ".svc" in seed else seed + scope for seed in server.seeds))
    return server


def _with_mounts(service: Service) -> Container:
    """Return the container of a service, with what its packaging shows about its files."""
    container = service.container
    has_unread_init = not container.is_prepared and any(map(service.shares_volume, service.init))
    # A packaging that states the product, such as a playbook or an operator, gives only some of the files.
    is_partial = service.unmanaged or container.is_product_stated or container.is_process
    mounts = service.files.mounts if isinstance(service.files, ContainerFiles) and not is_partial else None
    has_helpers = has_unread_init or bool(service.post_start)
    return container._replace(
        mounts=mounts,
        has_helpers=has_helpers,
        post_start=service.post_start,
        is_environment_known=service.environment_known,
    )

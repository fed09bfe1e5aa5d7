"""Reads brokers from standalone ("loose") configuration files and from packaged projects.

With `widen`, a reader treats each topic filter that it cannot evaluate as one that matches everything.

Not all configuration in a container applies:

- A *bystander*, such as an editor or a backup job, only mounts a broker's configuration.
- A broker's container may hold files that no broker loads. `unloaded_links` examines those.
- An *optional fragment* lies under a condition that momlint cannot evaluate, or is a command in a document.
  `without_optional_fragments` removes these, so that the deployment can also be checked without them.
"""

from __future__ import annotations

import contextlib
import os
import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.base.access import Access
from momlint.base.escaping import plain_path
from momlint.base.loading import load
from momlint.base.phrasing import phrase, reason_of
from momlint.base.read_cache import Parsed, caching, once_per_run
from momlint.base.variable_scopes import variables_for
from momlint.base.versions import CURRENT, Version
from momlint.findings import Problem
from momlint.model.network.addresses import read_port
from momlint.model.network.broker import Broker, stops_broker
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.checks.certainty import doubted, graded
from momlint.readers.formats.containers import ApiRequest, Container, commands_of
from momlint.readers.formats.filesystem import OPTIONAL, ContainerFiles, Mount, below
from momlint.readers.formats.model import Project, Service, StartFault
from momlint.readers.formats.registry import FORMATS
from momlint.readers.formats.scripts.containers import evaluate_containers
from momlint.readers.inputs.packagings import products_with
from momlint.readers.inputs.reading.scoped_variables import read_scoped, variables_of, with_scoped_help
from momlint.readers.products.container_files import doubt_about_container, doubt_about_image
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.identification import named_kinds
from momlint.readers.products.reading import read_config, read_container
from momlint.readers.products.registry import PRODUCTS, is_cluster_server, kind_of, may_be_native
from momlint.readers.products.workloads import as_started, as_written
from momlint.source.files import File, RecordingFiles, RepositoryFiles
from momlint.source.gaps import Gap
from momlint.source.values import Scalar, walk
from momlint.source.workspace import Workspace

#: Grouping stores what it has parsed here, so that the check of the same run need not parse it again. The key of a
#: project is its package. The key of a broker is its file and sibling fragments, or its package and service.
PROJECTS: Parsed[Project] = Parsed("projects")
BROKERS: Parsed[Broker] = Parsed("brokers")

#: ``$NAME``, ``${NAME}`` or ``$(NAME)``.
_VARIABLE: Final = re.compile(r"\$[{(]?(\w+)")
#: A start script may pass a variable with one of these words to a broker.
_SERVER_SETTING: Final = re.compile(r"(?i)advertise|bridge|cluster|leaf|listen|routes|seed|upstream")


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


@once_per_run
def _env_values(data: bytes) -> dict[str, str]:
    from momlint.source.env_files import parse_env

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


class Mounted(NamedTuple):
    """A configuration file at `path` in the container of `broker`, which `service` of `project` runs."""

    file: File
    path: str
    broker: Broker
    service: Service
    project: Project

    @property
    def is_understood(self) -> bool:
        """Return whether momlint knows every file that the container loads, and the file is of the same product."""
        # The note about links that no reader covers may be about this very file.
        has_gaps = any(reason_of(problem.message) != "links-not-read" for problem in self.project.link_problems)
        is_known = self.broker.is_fully_read and not has_gaps and not self.service.unmanaged
        return is_known and kind_of(self.file.name, self.file.data) == self.broker.kind


def mounted_configs(broker: Broker, service: Service, project: Project) -> Iterator[Mounted]:
    """Yield the files in a broker's container that may be configuration files, whether or not it loads them."""
    for path in filter(may_be_native, service.container.paths):
        # An unreadable file cannot be a broker, and the reader reports it if the broker needs it.
        with contextlib.suppress(OSError, ValueError):
            yield Mounted(service.files.read("", path), path, broker, service, project)


def unloaded_links(mounted: Mounted) -> Problem | None:
    """Return a warning if a file that no broker loads is a fragment with links. A complete file may be a spare."""
    broker, project, name = mounted.broker, mounted.project, mounted.file.name
    if not (advice := PRODUCTS[broker.kind].include_advice):
        return None
    fragment = read_config(broker.kind, mounted.file, ReaderContext(name, mounted.service.files, project.variables))
    # The first link in the file itself, not in one of its includes.
    route = next((route for route in fragment.routes if route.at.text == 0), None)
    if route is None or fragment.ports_known:
        return None
    at = route.extent or route.at
    _, text = fragment.texts[0]
    first_line = at._replace(end_line=at.line, end_column=len(text.lines[at.line].rstrip()))
    file, span = name, first_line.span
    while file in project.origins:
        file, span = project.origins[file].locate(span)
    message = phrase("fragment-not-loaded", path=mounted.path, service=mounted.service.name)
    help_ = f"{advice}; otherwise remove it"
    return Problem("MOM805", span, message, help_, file=file, label="never loaded")


def is_bystander(service: Service, broker: Broker, project: Project) -> bool:
    """Return whether a service, whose image and commands name no product, mounts a file for another purpose.

    That is so if the service mounts the whole project, or if a real broker mounts the same file at another path.
    It is also so if the service shares the folder of a real broker, often for its certificates, and is a client,
    or if it is a pod that shares the ConfigMap or Secret of a real broker and serves none of its ports.
    """
    container = service.container
    words = (*container.environment.values(), *(word for command in commands_of(container) for word in command))
    places = dict(_places(service, broker.file))
    if not places or any(posixpath.basename(path) in word.value for path in places for word in words):
        return False
    if all(_is_in_whole_project(path, mount, project) for path, mount in places.items()):
        return True
    brokers = (other for other in project.services if DISTRIBUTIONS.of_image(other.container.image))
    loaded = {path for other in brokers for path, _ in _places(other, broker.file)}
    if not loaded:
        return False
    if service.pod is not None and broker.listeners and not _serves_port_of(service, broker):
        return True
    mounts_only_folders = all(path != mount.target for path, mount in places.items())
    if mounts_only_folders and _has_client_address(service, broker):
        return True
    return loaded.isdisjoint(places) and not any(map(_is_in_product_folder, places))


def _serves_port_of(service: Service, broker: Broker) -> bool:
    """Return whether a pod declares a port of a broker, or a Service may send connections to one."""
    if service.definition is None:
        return True
    declared = (value.value for path, value in walk(service.definition.body) if path[-1:] == ("containerPort",))
    ports = {read_port(port) for port in declared}
    for forwarded in service.ports.values():
        ports.update(forwarded.values())
    return None in ports or any(listener.port in ports for listener in broker.listeners)


def _has_client_address(service: Service, broker: Broker) -> bool:
    """Return whether a variable of a service holds the URL of a broker.

    A URL that the mounted configuration uses may join two brokers, so it shows no client.
    """
    variables = [
        name
        for name, value in service.container.environment.items()
        if "://" in value.value and DISTRIBUTIONS.address.search(value.value)
    ]
    lines = (line for file, text in broker.texts if any(_places(service, file)) for line in text.lines)
    used = {name for line in lines for name in _VARIABLE.findall(line)}
    return bool(variables) and not any(name in used or _SERVER_SETTING.search(name) for name in variables)


def _places(service: Service, file: str) -> Iterator[tuple[str, Mount]]:
    """Yield each path at which a container sees a file of the repository, with its mount."""
    if not isinstance(service.files, ContainerFiles):
        return
    for mount in service.files.mounts:
        if (rest := _inside(file, mount)) is not None:
            yield posixpath.normpath(posixpath.join(mount.target, rest)), mount


def _inside(file: str, mount: Mount) -> str | None:
    if not mount.name:
        return None
    return below(os.path.abspath(file).replace(os.sep, "/"), os.path.abspath(mount.name).replace(os.sep, "/"))


def _is_in_whole_project(path: str, mount: Mount, project: Project) -> bool:
    """Return whether a path is in a subfolder of a mount that also holds the project's main file."""
    is_nested = posixpath.dirname(path) != mount.target
    return is_nested and bool(_inside(project.file, mount)) and not _is_in_product_folder(path)


def _is_in_product_folder(path: str) -> bool:
    """Return whether a path is like ``/etc/nanomq.conf`` or ``/mosquitto/config/a.conf``, and unlike ``/backup/…``."""
    top = path.split("/")[1]
    is_installed = top in ("etc", "opt", "usr", "var", "bitnami") and DISTRIBUTIONS.is_mentioned(path)
    return is_installed or DISTRIBUTIONS.is_mentioned(top)


def has_optional_fragments(project: Project) -> bool:
    """Return whether any service has such a fragment or command."""
    if any(service.possible for service in project.services):
        return True
    files = (service.files for service in project.services if isinstance(service.files, ContainerFiles))
    return any(
        mount.content and OPTIONAL in mount.content.value
        for container_files in files
        for mount in container_files.mounts
    )


def without_optional_fragments(service: Service) -> Service:
    """Return a service whose optional fragments are empty, with an MOM816 at each condition or command."""
    service = _without_possible_requests(service)
    files, problems = service.files, [*service.problems]
    if not isinstance(files, ContainerFiles):
        return service
    mounts: list[Mount] = []
    for mount in files.mounts:
        content = mount.content
        if content and (start := content.value.find(OPTIONAL)) >= 0:
            end = start + len(OPTIONAL)
            message = phrase("conditional-fragment", target=mount.target.rpartition("/")[2])
            help_ = "pass the condition's variables with `--var`, or check the configuration that the script produces"
            problems.append(content._replace(start=start, end=end - 1).problem(message, help_))
            content = content.with_value(content.value[:end])
        mounts.append(mount._replace(content=content))
    return replace(service, files=ContainerFiles(mounts, files.working_dir, files.access), problems=problems)


def _without_possible_requests(service: Service) -> Service:
    if not service.possible:
        return service
    requests = [request for request in service.container.requests if request not in service.possible]
    help_ = "move the command to a shell script if it is part of the deployment; otherwise exclude this file"
    problem = service.possible[0].at.problem(phrase("command-in-document"), help_)
    container = service.container._replace(requests=requests)
    return replace(service, container=container, problems=[*service.problems, problem])

"""Reads the Docker Compose projects of a repository.

A *selection* is one combination of Compose files. A *start* is one command or env file that runs a selection. A project
is loaded again for each start that may give it other values.

`select_profiles` decides which profiles run together, and `expand_replicas` creates one service for each container.
Compose refuses the whole project if a service depends on an undefined one, which `undefined_dependencies` reports.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby

from momlint.base.access import MAX_LOOKED_AT, Access
from momlint.base.drives import nearness
from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.base.screening import NameTest
from momlint.findings import Problem
from momlint.model.facts.choices import SharedAddress
from momlint.readers.formats.compose import selection
from momlint.readers.formats.compose.builds import has_product_word
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.merging import merge
from momlint.readers.formats.compose.networks import claims_of, replicas
from momlint.readers.formats.compose.selection import FileSelection
from momlint.readers.formats.compose.services import is_scaled_to_zero, read_services
from momlint.readers.formats.compose.sources import EXACT_INPUT
from momlint.readers.formats.compose.start_commands import ComposeCommand, commands_for, env_files_in
from momlint.readers.formats.filesystem import ContainerFiles, exists, files_below
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service, StartFault
from momlint.readers.formats.searched_folders import is_vendor
from momlint.source.gaps import Aspect, limited_to
from momlint.source.origin import Origin, Sourced
from momlint.source.values import Invalid, Scalar, Table, join, table_of, walk

#: A word in a profile's name that names an environment, such as ``prod`` in ``eu-prod`` but not in ``producer``.
_ENVIRONMENT = re.compile(
    r"(?<![a-z])(?:dev(?:elop(?:ment)?)?|local|test(?:ing)?|ci|qa|uat|stag(?:e|ing)|(?:pre)?prod(?:uction)?)(?![a-z])"
)

MAX_EXPANDED = 32

#: A Swarm placeholder, such as ``{{.Task.Slot}}``. Group 1 is the field.
_TEMPLATE = re.compile(r"(?i)\{\{ *\.(Task\.Slot|Service\.Name|Task\.Name|Task\.ID) *\}\}")

#: The keys under ``deploy`` that only Swarm uses.
_OF_SWARM = frozenset(("placement", "update_config", "rollback_config", "endpoint_mode", "labels"))
_YAML = re.compile(r"\.ya?ml\b")

#: The number of further variants that one project may have.
MAX_VARIANTS = 32


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return the projects that the Compose `files` define. `variables` take precedence over the repository's values.

    A malformed file gives a project with a problem and no services. Reading only the Compose files in the `texts` of
    a project gives that project again, possibly among others.
    """
    projects: list[Project] = []
    for _, group in groupby(selection.select(files, access, variables, products), lambda selected: selected.file):
        alternatives = [*group]
        others = [other for selected in alternatives for other in other_starts(selected, alternatives)]
        variants = [project for selected in alternatives for project in _projects(selected)]
        # Another start command adds a variant only if it changes something that concerns the brokers.
        outlines = [outline(project.services, products) for project in variants] if others else []
        taken = {project.variant for project in variants}
        for project in (project for selected in others for project in _projects(selected)):
            if (summary := outline(project.services, products)) not in outlines:
                outlines.append(summary)
                project.variant = reserve(project.variant, taken)
                variants.append(project)
        projects += variants
    _attach_external_networks(projects)
    return projects


def _projects(selected: selection.FileSelection) -> Iterator[Project]:
    """Yield a project for each set of profiles that run together."""
    file, variant, model = selected
    origins: dict[str, Origin] = {}
    problems: list[Problem] = []
    try:
        defined = read_services(model, origins)
        groups = select_profiles(model, [service for service in defined if not is_scaled_to_zero(model, service)])
        start_faults = _start_faults(model)
    except Invalid as error:
        defined, groups, start_faults = [], {"": []}, []
        problems.append(error.problem)
    # Reading the services may add problems to the model.
    problems = [*dict.fromkeys(model.problems), *problems]
    running = {service.name for services in groups.values() for service in services}
    for profile, services in groups.items():
        name = "+".join(part for part in (variant, profile) if part)
        expanded = [*expand_replicas(model, services)]
        project = Project(
            file,
            variant=name,
            services=expanded,
            texts=model.sources.texts,
            origins=origins,
            variables=model.variables,
            problems=problems,
            start_faults=start_faults,
            guesses=[*dict.fromkeys(model.guesses)],
        )
        project.compose_name, project.compose_files = model.name, model.files
        project.claims = [*claims_of(file, model, services)]
        project.stopped = [service for service in defined if service.name not in running]
        yield project


def _start_faults(model: ComposeModel) -> list[StartFault]:
    missing = [
        (service, name)
        for service in model.services
        for name in _required_services(model.services.table(service))
        if name.value not in model.services and "$" not in name.value
    ]
    if not missing or model.problems:
        return []

    return [*undefined_dependencies(model, missing)]


def _required_services(definition: Table) -> Iterator[Scalar]:
    """Yield the names under ``depends_on`` and ``links``. Compose checks those of a profile only if it is active."""
    if definition.get("profiles"):
        return
    dependencies = definition.table("depends_on")
    for name, entry in dependencies.items():
        if not isinstance(entry, Table) or entry.string("required").lower() in ("", "true"):
            yield dependencies.at[name]
    yield from (link.with_value(link.value.partition(":")[0]) for link in definition.scalars("links"))


def _attach_external_networks(projects: list[Project]) -> None:
    """Add services on an external network such as ``hub_default`` to the private network that has this real name.

    If several projects create such a network, the projects in the nearest folder are used.
    """
    owners: defaultdict[str, dict[str, Project]] = defaultdict(dict)
    for project in projects:
        for network in {network for service in project.services for network in service.networks if "/" in network}:
            owners[network.rpartition("/")[2]].setdefault(network, project)
    for project in projects:
        for service in project.services:
            networks = dict(service.networks)
            for name in sorted(networks.keys() & owners.keys()):
                hosts = networks.pop(name)
                shared = {network: nearness(project.file, owner.file) for network, owner in owners[name].items()}
                nearest = max(shared.values())
                for network, owner in owners[name].items():
                    if shared[network] == nearest:
                        networks[network] = hosts
                        project.texts.update(owner.texts | project.texts)
            service.networks = networks


def select_profiles(model: ComposeModel, services: list[Service]) -> dict[str, list[Service]]:
    """Return the services of each variant. The name is empty if there is only one variant.

    Without ``COMPOSE_PROFILES``, all profiles run together unless they are alternatives. Each alternative gets a
    variant, which also contains the profiles that do not conflict with it.
    """
    profiles = {
        service.name: {at.value for at in model.services.table(service.name).scalars("profiles")}
        for service in services
    }

    def enabled(active: set[str]) -> list[Service]:
        return [
            service
            for service in services
            if not profiles[service.name] or "*" in active or profiles[service.name] & active
        ]

    if "COMPOSE_PROFILES" in model.variables:
        return {"": enabled({name.strip() for name in model.variables["COMPOSE_PROFILES"].split(",")})}
    conflicts = _conflicts(model, services, profiles)
    variants = {}
    seen = []
    for profile in (name for name, others in conflicts.items() if others):
        active = {profile}
        for other, excluded in conflicts.items():
            if excluded.isdisjoint(active):
                active.add(other)
        if active not in seen:
            seen.append(active)
            variants[profile] = enabled(active)
    return variants or {"": services}


def _conflicts(model: ComposeModel, services: list[Service], profiles: dict[str, set[str]]) -> dict[str, set[str]]:
    """Map each profile, in sorted order, to the profiles that cannot run with it."""
    names = sorted({name for group in profiles.values() for name in group})
    environments = {name: match[0] for name in names if (match := _ENVIRONMENT.search(name.lower()))}
    conflicts: dict[str, set[str]] = {name: set() for name in names}
    for name, environment in environments.items():
        conflicts[name].update(other for other in environments if environments[other] != environment)
    # Profiles also conflict if their services need the same host name, published port or container name.
    claims: defaultdict[object, set[frozenset[str]]] = defaultdict(set)
    for service in services:
        if service_profiles := frozenset(profiles[service.name]):
            hosts = [(network, host) for network, hosts in service.networks.items() for host in hosts]
            container = [at.value for at in model.services.table(service.name).scalars("container_name")]
            for claim in (*hosts, *service.published, *container):
                claims[claim].add(service_profiles)
    for groups in claims.values():
        for group in groups:
            for name in group:
                conflicts[name].update(*(other for other in groups if other.isdisjoint(group)))
    return conflicts


def expand_replicas(model: ComposeModel, services: list[Service]) -> Iterator[Service]:
    """Yield the replicas of each service. A service that cannot be expanded gets a problem."""
    shared = {service.shares_network for service in services}
    for service in services:
        count = replicas(model.services.table(service.name))
        if count is None or count.value == "1":
            yield service
            continue
        container = service.container
        words = " ".join([container.image_name, *(word.value for word in (*container.entrypoint, *container.command))])
        slots = range(1, int(count.value) + 1 if re.fullmatch(r"[0-9]{1,3}", count.value) else 0)
        if len(slots) > 1:
            location = count.source.file, count.span
            address = SharedAddress(service.name, len(slots), location, _shared_hosts(model.name, service))
            service.container = container = container._replace(shared_address=address)
        is_free = service.name not in shared and all(f"{service.name}-{slot}" not in model.services for slot in slots)
        if 0 < len(slots) <= MAX_EXPANDED and is_free and re.search(model.sources.products.images.separate, words):
            yield from (_replica(model.name, service, slot) for slot in slots)
        else:
            message = phrase("replicas-as-one", service=service.name, count=count.value)
            problem = limited_to(
                count.problem(message, "list each replica as a broker in a topology file"), Aspect.NETWORK
            )
            if problem not in service.problems:
                service.problems.append(problem)
            service.container = container._replace(replicas=len(slots) or None, has_shared_address=True)
            yield service


def _replica(project: str, service: Service, slot: int) -> Service:
    """Return one replica. Only the first gets the shared names and ports. `balanced` holds the names that all share."""
    qualified = f"{project}_{service.name}"
    fields = {"task.slot": str(slot), "service.name": qualified}
    numbered = _numbered_host(project, service)

    def fill(text: str) -> str:
        return _TEMPLATE.sub(lambda match: fields.get(match[1].lower(), f"{qualified}.{slot}"), text)

    def filled(value: Sourced) -> Sourced:
        return value._replace(value=fill(value.value))

    def answers_to(host: str) -> bool:
        match = numbered.fullmatch(host)
        if match:
            return match[1] == str(slot)
        return slot == 1 or ".task." in host

    environment = {name: filled(value) for name, value in service.container.environment.items()}
    return replace(
        service,
        name=f"{service.name}-{slot}",
        replica_of=service.name,
        container=service.container._replace(
            environment=environment, replica_names=(f"{service.name}-{slot}",), has_shared_address=True
        ),
        networks={key: frozenset(map(fill, filter(answers_to, hosts))) for key, hosts in service.networks.items()},
        published=service.published if slot == 1 else {},
        bound=service.bound if slot == 1 else {},
        balanced=_shared_hosts(project, service),
    )


def _numbered_host(project: str, service: Service) -> re.Pattern[str]:
    """Return the pattern for the name of one container. Group 1 is its number."""
    return re.compile(rf"{re.escape(project)}[-_]{re.escape(service.name.lower())}[-_](\d+)(?:\..+)?")


def _shared_hosts(project: str, service: Service) -> frozenset[str]:
    numbered = _numbered_host(project, service)
    return frozenset(host for hosts in service.networks.values() for host in hosts if not numbered.fullmatch(host))


def undefined_dependencies(model: ComposeModel, missing: Sequence[tuple[str, Scalar]]) -> Iterator[StartFault]:
    """Yield a fault for each name that no other file can supply. `missing` pairs services with the names they need."""
    if not all(_is_complete(model, service) for service in model.services):
        return  # The files override a project that the repository lacks.
    first_uses = {name.value: (service, name) for service, name in reversed(missing)}
    for service, name in first_uses.values():
        if not any(_may_supply(file, model, service, name.value) for file in _other_files(model)):
            yield StartFault(
                at=name,
                need=f"the project has the service `{name.value}`",
                fault=phrase("undefined-dependency", service=service, name=name.value),
                advice="use the service's key under `services`, or remove the dependency",
                doubt="Swarm deploys the file, and ignores dependencies" if _is_for_swarm(model) else "",
            )


def _is_complete(model: ComposeModel, service: str) -> bool:
    return any(key in model.services.table(service) for key in ("image", "build", "provider"))


def _other_files(model: ComposeModel) -> Iterator[str]:
    access, top = model.sources.access, model.folder
    while access.has(parent := join(top, "..")) and os.path.abspath(parent) != os.path.abspath(top):
        top = parent
    own = {*map(os.path.abspath, model.files)}
    files = files_below(top, _is_yaml, is_vendor, MAX_LOOKED_AT)
    return (file for file in files if os.path.abspath(file) not in own)


def _may_supply(file: str, model: ComposeModel, service: str, name: str) -> bool:
    """Return whether a file may add the service `name`.

    A file replaces the project if it defines `service` again, or if most of its services repeat the project's.
    """
    try:
        text = model.sources.fresh().open(file).text.text
    except OSError:
        return False  # Compose cannot read it either.
    if not re.search(r"(?m)^services *:", text) or not re.search(rf"""[\s{{"']{re.escape(name)}["']? *:\s""", text):
        return False
    other = ComposeModel((file,), model.sources, model.overrides)
    repeated = [own for own in model.services if _is_complete(other, own)]
    is_alternative = service in repeated or 2 * len(repeated) > len(other.services)
    return bool(other.problems) or (name in other.services and not is_alternative)


def _is_for_swarm(model: ComposeModel) -> bool:
    networks = (network for network in model.root.table("networks").values() if isinstance(network, Table))
    return (
        any(re.search("stack|swarm", os.path.basename(file)) for file in model.files)
        or any(network.string("driver") == "overlay" for network in networks)
        or any(_OF_SWARM.intersection(model.services.table(name).table("deploy")) for name in model.services)
    )


@NameTest
def _is_yaml(name: str) -> bool:
    return _YAML.search(name) is not None


def other_starts(selection: FileSelection, alternatives: Sequence[FileSelection]) -> Iterator[FileSelection]:
    """Yield the selection under each other start. `alternatives` are all selections with the same main file."""
    model = selection.model
    access, texts = model.sources.access, " ".join(text.text for text in model.sources.texts.values())
    if not model.services or not has_product_word(texts, model.sources.products):
        return
    used = {*re.findall(r"\w+", texts), "COMPOSE_PROFILES"}
    commands = [start for start in commands_for(selection.file, access) if _starts(start, selection, alternatives)]
    applied = {*model.sources.texts, *(file for start in commands for file in (*start.env_files, *start.loaded))}
    unapplied = (start for start in env_files_in(model.folder, access) if start.loaded[0] not in applied)
    seen = [ComposeCommand("", "", model.files)]
    for start in (*commands, *unapplied):
        # Without `COMPOSE_PROFILES`, all profiles are checked already.
        selects = "COMPOSE_PROFILES" in model.variables
        reduced = start._replace(
            name="",
            folder="",
            files=start.files or model.files,
            env_files=tuple(file for file in start.env_files if exists(access, file)),
            loaded=tuple(file for file in start.loaded if file != join(model.folder, ".env")),
            values={name: value for name, value in start.values.items() if name in used},
            profiles=start.profiles if selects else (),
            services=start.services if selects or start.build_arguments else (),
        )
        if reduced in seen:
            continue
        if len(seen) > MAX_VARIANTS:
            at = model.root.at["services"]
            model.problems.append(at.problem(phrase("too-many-starts", limit=MAX_VARIANTS), EXACT_INPUT))
            return
        seen.append(reduced)
        name = os.path.basename(reduced.env_files[0] if reduced.env_files else start.name)
        yield FileSelection(selection.file, "+".join(filter(None, (selection.variant, name))), _loaded(model, reduced))


def _starts(start: ComposeCommand, selection: FileSelection, alternatives: Sequence[FileSelection]) -> bool:
    """Return whether a command starts a selection.

    If no selection has exactly the command's files, the command starts the first selection with the same first file.
    """
    model = selection.model
    if not start.files:
        return start.folder == model.start and (start.files is None or not selection.variant)
    if any(other.model.files == start.files for other in alternatives):
        return model.files == start.files
    return selection is next((other for other in alternatives if other.model.files[0] == start.files[0]), None)


def _loaded(base: ComposeModel, start: ComposeCommand) -> ComposeModel:
    sources = base.sources
    model = ComposeModel(start.files or base.files, sources, base.overrides, base.start, start)
    if model.services:
        for file, text in sources.texts.items():
            model.sources.texts.setdefault(file, text)  # They select the same project when it is read again.
        try:
            _apply(model, start)
        except Invalid as error:
            model.problems.append(error.problem)
    return model


def _apply(model: ComposeModel, start: ComposeCommand) -> None:
    """Apply the options that select, scale and build services, and report those that are not evaluated."""
    services = model.services
    named = [services.table(name).get("profiles") for name in start.services if name in services]
    if not start.build_arguments and (profiles := [*start.profiles, *(profile.value for _, profile in walk(named))]):
        active = profiles if start.profiles else [model.variables.get("COMPOSE_PROFILES", ""), *profiles]
        model.variables["COMPOSE_PROFILES"] = "*" if any("$" in name for name in active) else ",".join(active)
    for name, count in start.scales.items():
        if name in services:
            services.table(name).put(services.at[name].with_value("scale"), services.at[name].with_value(count))
    for name in [name for name in start.services if name in services] or services:
        if start.build_arguments and (build := services.table(name).table("build")):
            arguments = {key: services.at[name].with_value(value) for key, value in start.build_arguments.items()}
            build["args"] = merge(build.table("args"), table_of(**arguments))
    for option in start.unlisted:
        model.sources.texts.setdefault(option.source.file, option.source.text)
        model.shared_problems.append(option.problem(phrase("key-not-evaluated", key=option.value[:80]), EXACT_INPUT))


def outline(services: Sequence[Service], products: Products) -> list[object]:
    """Return a summary of the brokers and of the services that can reach them. Equivalent variants have equal ones."""
    summary: list[object] = []
    for service in services:
        container = service.container
        words = [word.value for word in (*container.entrypoint, *container.command, *service.post_start)]
        if not has_product_word(" ".join((container.image, *words)), products) and "/api/" not in " ".join(words):
            is_tool = "curl" in " ".join((container.image, *words)) or any(word.endswith(".sh") for word in words)
            if not is_tool and products.broker_in(container, service.files) is None:
                continue
        mounts = service.files.mounts if isinstance(service.files, ContainerFiles) else ()
        summary += (
            (service.name, container.repository, words, service.published, service.bound, service.extra_hosts),
            {name: value.value for name, value in container.environment.items()},
            [(mount.target, mount.name, mount.content and mount.content.value) for mount in mounts],
            [{name: value.value for name, value in step.environment.items()} for step in service.build],
            sorted(host for hosts in service.networks.values() for host in hosts),
            sorted(problem.message for problem in service.problems),
        )
    return summary

"""Groups the installations of one chart or kustomization into the sets that run together.

An *installation* is the result of one Helm release, or of one Flux or Argo CD deployment of a kustomization. Two
installations *clash* if they define the same object. Each set without a clash becomes one variant of a project. Its
`words` are those in the names of its files, such as ``east`` and ``prod``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from momlint.base.labels import reserve
from momlint.findings import Problem
from momlint.readers.formats.guesses import Guess
from momlint.readers.formats.kubernetes import BUDGET, CONFIG_KINDS, EXTERNAL_SECRET
from momlint.readers.formats.kubernetes.building.applications import add_applications
from momlint.readers.formats.kubernetes.building.assembly import assemble
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.policies.reading import applied_policies
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.source.decoding import Text
from momlint.source.gaps import Effect, with_effect
from momlint.source.origin import Origin
from momlint.source.values import walk

_OUTER_NAME = re.compile(r"(?:host|hostname|loadBalancerIPs?|externalIPs)$")


@dataclass(eq=False)
class InstalledObjects:
    """The objects of one release or sync, which `file` defines. `words` distinguish it from its alternatives."""

    file: str
    words: frozenset[str] = frozenset()
    environment: frozenset[str] = frozenset()
    manifests: list[Manifest] = field(default_factory=list)
    resources: list[KubernetesObject] = field(default_factory=list)
    texts: dict[str, Text] = field(default_factory=dict)
    origins: dict[str, Origin] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)
    covers: set[str] = field(default_factory=set)
    #: As in `Project`.
    unread: list[UnreadWorkload] = field(default_factory=list)
    rendered: set[str] = field(default_factory=set)
    guesses: list[Guess] = field(default_factory=list)
    values: Sequence[str] = ()
    #: The objects of other installations from which its clients take values.
    supporting: Sequence[KubernetesObject] = ()

    @property
    def has_guessed_values(self) -> bool:
        """Return whether it only stands for a release that could not be read."""
        return any(guess.decides_all for guess in self.guesses)

    @cached_property
    def definitions(self) -> dict[tuple[str, str, str], object]:
        """Return the content of each object but NetworkPolicies and budgets, which several releases may repeat."""
        return {
            resource.key: resource.digest
            for resource in self.resources
            if resource.kind not in ("NetworkPolicy", BUDGET)
        }

    @cached_property
    def outer_names(self) -> set[str]:
        """Return the host names under which other clusters reach the installation."""
        exposed = (resource for resource in self.resources if resource.kind in ("Service", "Ingress", "Route"))
        values = (value for resource in exposed for path, value in walk(resource.body) if _OUTER_NAME.search(path[-1]))
        return {name.strip(" .") for value in values for name in value.value.split(",")}

    @cached_property
    def hosts(self) -> set[str]:
        """Return the words with a dot in the objects, which include the addresses of their links."""
        values = (value for resource in self.resources for _, value in resource.digest)
        return {word for value in values if "." in value for word in re.findall(r"[\w-]++(?:\.[\w-]++)++", value)}

    def clashes(self, other: InstalledObjects) -> bool:
        """Return whether one cluster cannot hold both installations."""
        shared = self.definitions.keys() & other.definitions.keys()
        repeatable = (*CONFIG_KINDS, EXTERNAL_SECRET)
        return any(key[0] not in repeatable or self.definitions[key] != other.definitions[key] for key in shared)

    def addresses(self, other: InstalledObjects) -> bool:
        """Return whether a link may name the other installation by an outer name or with its namespace."""
        services = {
            f"{name}.{space}"
            for kind, space, name in other.definitions.keys() - self.definitions.keys()
            if kind == "Service"
        }
        inner = (".".join(host.split(".")[:2]) for host in self.hosts)
        return not self.hosts.isdisjoint(other.outer_names - self.outer_names) or not services.isdisjoint(inner)


def projects_of(file: str, installations: Sequence[InstalledObjects], repository: ManifestRepository) -> list[Project]:
    """Return one variant of the project `file` for each set. Together, the sets contain every installation."""
    # Two installations that clash and that address each other run in different clusters. They are not alternatives.
    apart = {
        installation: None
        for first in installations
        for second in installations
        if first.file != second.file and first.clashes(second) and first.addresses(second)
        for installation in (first, second)
    }
    groups: dict[str, list[InstalledObjects]] = {}
    for installation in installations:
        groups.setdefault(installation.file if installation in apart else file, []).append(installation)
    projects = []
    for main, group in groups.items():
        for variant, members in _named(_sets(group)).items():
            project = Project(main, variant)
            for member in members:
                project.texts |= member.texts
                project.origins |= member.origins
                project.covers |= member.covers
                project.unread += member.unread
                project.rendered |= member.rendered
                project.guesses, project.values = (*project.guesses, *member.guesses), (*project.values, *member.values)
                project.problems += [problem for problem in member.problems if problem not in project.problems]
            manifests = {manifest.file: manifest for member in members for manifest in member.manifests}
            resources = [resource for member in members for resource in member.resources]
            started = assemble(project, manifests=[*manifests.values()], resources=resources, repository=repository)
            add_applications(project, resources, repository, started=started)
            projects.append(project)
    return projects


def application_projects(
    file: str, installations: Sequence[InstalledObjects], repository: ManifestRepository
) -> Iterator[Project]:
    """Yield a variant of the project `file` for each installation without a broker.

    Its name has the words that distinguish the installation, because they select the brokers of its environment.
    """
    common = frozenset.intersection(*(installation.words for installation in installations))
    taken: set[str] = set()
    for installation in installations:
        project = Project(
            file,
            reserve("-".join(sorted((installation.words - common) | installation.environment)), taken),
            texts={**installation.texts},
            origins={**installation.origins},
            problems=[with_effect(problem, Effect.CLIENTS) for problem in installation.problems],
            has_links=False,
            policies=applied_policies([*installation.resources, *installation.supporting]),
            rendered=installation.rendered,
            guesses=installation.guesses,
            values=installation.values,
            unread=[*installation.unread, *(entry for manifest in installation.manifests for entry in manifest.unread)],
        )
        add_applications(project, installation.resources, repository, supporting=installation.supporting)
        if project.services or project.scalers or project.unread or project.stopped:
            yield project


def _sets(installations: Sequence[InstalledObjects]) -> list[list[InstalledObjects]]:
    """Build a set around each installation that is in no set yet. Installations with similar names are preferred.

    For example, ``east/a`` is combined with ``east/b``.
    """
    sets: list[list[InstalledObjects]] = []
    for first in sorted(installations, key=lambda installation: not installation.environment):
        if any(first in members for members in sets):
            continue
        members = [first]
        for other in sorted(installations, key=lambda other: (-len(first.words & other.words), len(other.words))):
            if other.has_guessed_values != first.has_guessed_values:
                continue
            is_foreign = first.environment and other.environment and first.environment.isdisjoint(other.environment)
            if is_foreign and not any(member.addresses(other) or other.addresses(member) for member in members):
                continue
            if other is not first and not any(map(other.clashes, members)):
                members.append(other)
        sets.append(members)
    contents = [[(member.definitions, member.problems, _policies(member)) for member in members] for members in sets]
    return sets[:1] if all(content == contents[0] for content in contents) else sets


def _policies(installation: InstalledObjects) -> set[object]:
    return {(policy.key, policy.digest) for policy in installation.resources if policy.kind == "NetworkPolicy"}


def _named(sets: Sequence[list[InstalledObjects]]) -> dict[str, list[InstalledObjects]]:
    """Name each set after its environment, or after the words that only some sets have."""
    if len(sets) == 1:
        return {"": sets[0]}
    firsts = [members[0] for members in sets]
    common = frozenset.intersection(*([first.words for first in firsts if first.words] or [frozenset()]))
    environments = [first.environment for first in firsts]
    taken: set[str] = set()
    named = {}
    for first, members in zip(firsts, sets, strict=True):
        is_unique = first.environment and environments.count(first.environment) == 1
        words = first.environment if is_unique else first.words - common or first.words
        named[reserve("-".join(sorted(words)[:3]), taken)] = members
    return named

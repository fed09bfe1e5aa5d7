"""What a packaging format, such as Docker Compose, reports about the services that it starts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Span
from momlint.model.facts.stores import PlacedPods
from momlint.readers.formats.containers import ApiRequest, Container
from momlint.readers.formats.distributions import Distribution
from momlint.readers.formats.filesystem import FixedValues
from momlint.readers.formats.guesses import Guess
from momlint.readers.formats.reachability import AddressClaim, DirectedPolicy, Placement
from momlint.source.decoding import Text
from momlint.source.files import Files
from momlint.source.gaps import Effect, gap, hides_no_link, without_links
from momlint.source.origin import Origin, Sourced
from momlint.source.values import Scalar, Table

if TYPE_CHECKING:
    from momlint.readers.formats.setups import Setup
    from momlint.readers.formats.stack_outputs import Joinable

#: The reason and the advice for a broker that momlint cannot read in any packaging.
NO_READER = "momlint has no reader for its image"
EXCLUDE = "review its settings yourself, and then skip its file"


class BuildStep(NamedTuple):
    """A ``RUN`` instruction that sees the image's first `copies` mounts. `problems` apply if it is not evaluated."""

    command: Sequence[Sourced]
    environment: Mapping[str, Sourced]
    working_dir: str
    copies: int
    problems: Sequence[Problem]


class BuildContext(NamedTuple):
    """Where an image is built. `instructions` is its Dockerfile's text, and `arguments` has its target and values."""

    folder: str
    dockerfile: str
    instructions: str
    arguments: tuple[str, ...]


class Trigger(NamedTuple):
    """A trigger of a KEDA scaler. `settings` holds its metadata and authentication parameters.

    A key such as ``hostFromEnv`` has become ``host``. An unknown value is ``${NAME}``. `secrets` names the Secrets that
    supply the values, whether or not the repository defines them.
    """

    type: Scalar
    settings: Mapping[str, Scalar]
    secrets: Sequence[str] = ()


class Scaler(NamedTuple):
    """A KEDA ``ScaledObject`` or ``ScaledJob``. `at` is its name."""

    name: str
    at: Scalar
    namespace: str
    triggers: Sequence[Trigger]


class ServiceDefinition(NamedTuple):
    """The Kubernetes object that starts a service, or its entry in a Compose file, whose `kind` is ``service``."""

    kind: str
    name: Scalar
    body: Table
    #: These are as in `CustomResource`.
    namespace: str = ""
    is_exact: bool = True
    #: The labels that Kustomize adds to its selector.
    common_labels: Mapping[str, str] = {}
    #: The whole Compose model.
    root: Table | None = None

    def fingerprinted(self) -> tuple[object, ...]:
        """Return what counts for the cache."""
        return ()


@dataclass(slots=True)
class Service(Placement):
    """One service, whether or not it is a broker.

    `problems` matter only if the service is a broker. An `unmanaged` service is started outside the repository.
    """

    name: str
    container: Container
    files: Files
    problems: list[Problem] = field(default_factory=list)
    unmanaged: bool = False
    #: The init containers, in order. They are not among the project's services.
    init: Sequence[Service] = ()
    #: Maps the mount path of each writable volume to ``VOLUME`` or ``VOLUME/SUBPATH``.
    volumes: Mapping[str, str] = field(default_factory=dict)
    #: The names of the volumes that are empty when its first init container starts, and that no sidecar fills.
    empty_volumes: frozenset[str] = frozenset()
    #: The command that runs in the container after it has started.
    post_start: Sequence[Sourced] = ()
    #: False if an unread environment file may set further variables.
    environment_known: bool = True
    #: The commands that write config files while the image is built.
    build: Sequence[BuildStep] = ()
    built_from: BuildContext | None = None
    #: The requests of `container` that come from a document, and so may never be made.
    possible: Sequence[ApiRequest] = ()
    #: The name that it shares with its other replicas, if each of them is a service.
    replica_of: str = ""
    #: The name of a release whose only server it is. Reports prefer it to the name of the pod.
    release_name: str = ""
    #: The location of the value that gives an operator or a chart the number of its replicas.
    size_setting: tuple[str, Span] | None = None
    #: The location of a value with which an operator or a chart switches off links that are otherwise configured.
    link_switch: tuple[str, Span] | None = None
    #: The zones to which an operator pins the workers of a mirror, and the location of that choice.
    worker_zones: tuple[tuple[str, ...], tuple[str, Span]] | None = None
    #: The number of those workers and its location, if nothing replaces a worker whose node is unreachable.
    worker_count: tuple[int, tuple[str, Span]] | None = None
    #: The names of the Secrets that a mirror trusts, and the location of that choice, by each address that it dials.
    trusted_secrets: Mapping[str, tuple[tuple[str, ...], tuple[str, Span]]] = field(default_factory=dict)
    #: The location of the value that keeps its operator from applying its resource.
    paused_at: tuple[str, Span] | None = None
    #: The location of ``ports`` in each Kubernetes Service that selects it.
    port_lists: tuple[tuple[str, Span], ...] = ()
    #: The kind and name of the Kubernetes object that starts it, also if that is a custom resource.
    started_by: tuple[str, str] | None = None
    #: The names of the Kubernetes Secrets that it or its init containers read, also if the repository lacks them.
    secrets: Sequence[str] = ()
    #: The variables that Kubernetes sets for the Services of a namespace. They do not show that it uses a broker.
    injected: Sequence[str] = ()
    has_service_links: bool = False
    #: Whether its reader has found that it neither runs nor configures a broker that momlint reads.
    is_application: bool = False
    #: Set for a broker in Kubernetes.
    placed: PlacedPods | None = None
    #: Only the comparison of two revisions reads this.
    definition: ServiceDefinition | None = field(default=None, compare=False, repr=False)
    #: Likewise. It is set for a broker that momlint derives from the values of a chart.
    fixed_values: FixedValues | None = field(default=None, compare=False, repr=False)
    #: The objects that the broker needs, and that Kubernetes refuses or lacks. Each problem comes with any doubt.
    refusals: Sequence[tuple[Problem, str]] = ()
    #: The key of a field that may keep Kubernetes from running the broker, and that momlint does not check.
    unchecked_field: Scalar | None = None

    def shares_volume(self, other: Service) -> bool:
        """Return whether both services can write to some file, also if one mounts only a part of the volume."""
        pairs = ((f"{own}/", f"{theirs}/") for own in self.volumes.values() for theirs in other.volumes.values())
        return any(own.startswith(theirs) or theirs.startswith(own) for own, theirs in pairs)


class UnreadWorkload(NamedTuple):
    """An image, a chart or a resource that no reader has expanded. Without a `distribution`, it is a client.

    `reason` is a clause such as "its chart was not rendered". The record holds no text of its file.
    """

    name: str
    file: str
    span: Span
    distribution: Distribution | None
    reason: str
    advice: str = ""
    #: Whether a problem of its project already reports it.
    has_gap: bool = False
    #: Whether its file counts as the settings of any container that mounts it.
    is_read_if_mounted: bool = False

    @property
    def identity(self) -> tuple[str, str, Span]:
        """Return what it has in common with itself in another variant of its project."""
        return self.name, self.file, self.span

    def gap(self) -> Problem:
        """Return the gap that reports an unread broker."""
        assert self.distribution is not None
        message = phrase("broker-not-read", title=self.distribution.title, name=self.name, why=self.reason)
        advice = self.advice
        if advice == EXCLUDE:
            from momlint.base.shell_words import shell_word

            advice += f" with `--exclude {shell_word(self.file)}`"
        return gap(self.span, message, advice, file=self.file, effect=Effect.OUTSIDE)


class StartFault(NamedTuple):
    """A mistake for which a packaging tool starts no service. `need` states the unmet condition as a clause."""

    at: Scalar
    need: str
    fault: str
    advice: str
    #: Why the project may still start, as a clause that follows "unless".
    doubt: str = ""


class CustomResource(NamedTuple):
    """A Kubernetes object that an operator reads. `namespace` is empty if it is chosen when the object is applied."""

    kind: str
    name: Scalar
    namespace: str
    body: Table
    #: The labels that Kustomize adds.
    added_labels: Mapping[str, str]
    #: False if something that momlint has not evaluated may change it.
    is_exact: bool

    def key_in(self, project: Project) -> tuple[str, ...]:
        """Return its key in `momlint.base.access.Access.kept`."""
        return project.file, project.variant, self.kind, self.namespace, self.name.value

    def fingerprinted(self) -> tuple[object, ...]:
        """Return what counts for the cache."""
        return ()


@dataclass(slots=True)
class Project:
    """A set of services that start together.

    `file` is the main file. Projects with the same `file` are alternatives, which differ in `variant`: the name of an
    override file or a profile, or empty for the default. `texts` holds the packaging files that were read, including
    ``.env`` files and Dockerfiles. `origins` maps the `File.name` of each embedded text to its real location.
    `variables` are the project's own values, such as those in ``.env``.

    `covers` lists the files that the project fully accounts for: it has read them or reported their gaps. They are not
    read again as loose files or as projects of another format, and are not reported as unread.
    """

    file: str
    variant: str = ""
    services: list[Service] = field(default_factory=list)
    texts: dict[str, Text] = field(default_factory=dict)
    origins: dict[str, Origin] = field(default_factory=dict)
    variables: Mapping[str, str] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)
    setups: list[Setup] = field(default_factory=list)
    covers: set[str] = field(default_factory=set)
    #: The inventory or values file that the reader found for this environment. Excluding it excludes the project.
    environment_file: str = ""
    #: The path that limits ``--var`` to this project, if other projects may use the same variables.
    scope: str = ""
    #: False if its input only describes stores or clients.
    has_links: bool = True
    #: The main files of the projects that this one never joins, because their kustomization does not list it.
    omitted_from: frozenset[str] = frozenset()
    #: The name of a Compose project, and the files that ``docker compose -f`` starts it with.
    compose_name: str = ""
    compose_files: Sequence[str] = ()
    #: The addresses that lead to the project in a way that the reader does not follow.
    claims: list[AddressClaim] = field(default_factory=list)
    #: The brokers and clients that it starts in a way that the reader does not follow.
    unread: list[UnreadWorkload] = field(default_factory=list)
    #: The services that are defined but not started.
    stopped: Sequence[Service] = ()
    #: The NetworkPolicies that are applied with the services.
    policies: Sequence[DirectedPolicy] = ()
    #: The templates and patches whose result Helm or Kustomize has supplied.
    rendered: set[str] = field(default_factory=set)
    #: The files with the values that Helm has rendered it with.
    values: Sequence[str] = ()
    guesses: Sequence[Guess] = ()
    scalers: Sequence[Scaler] = ()
    start_faults: Sequence[StartFault] = ()
    #: Set if other projects may hold the other ends of its links.
    joinable: Joinable | None = None
    #: Only the comparison of two revisions reads these. The services and set-ups already have their effect.
    custom_resources: Sequence[CustomResource] = field(default=(), compare=False, repr=False)
    #: Likewise, the `KubernetesObject` of each Service and workload.
    objects: Sequence[object] = field(default=(), compare=False, repr=False)

    @property
    def configures_links(self) -> bool:
        """Return whether a set-up goes to a product that has links. That broker then gets the project's problems."""
        return any(setup.api.has_links for setup in self.setups)

    @property
    def broker_services(self) -> list[Service]:
        """Return the services that may run or configure a broker."""
        return [service for service in self.services if not service.is_application]

    @property
    def link_problems(self) -> list[Problem]:
        """Return the problems that may hide a link."""
        return [problem for problem in self.problems if not hides_no_link(problem)]

    def rule_out_links(self) -> None:
        """Record that the reader has found no sign of a link.

        `momlint.readers.formats.unread` still scans the files.
        """
        self.has_links, self.covers = False, set()
        self.problems = [*map(without_links, self.problems)]


def real_place(project: Project, file: str, span: Span) -> tuple[str, Span]:
    """Map a location in a rendered or embedded text of a project to the file of the repository."""
    while file in project.origins:
        file, span = project.origins[file].locate(span)
    return file, span

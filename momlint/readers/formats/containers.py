"""Describes how a service starts: its container, its commands, and the API calls that configure it afterwards.

`momlint.readers.formats.scripts` evaluates the shell code of a container first, so `commands_of` sees plain commands.
"""

from __future__ import annotations

import enum
import posixpath
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.facts.choices import SharedAddress
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.distributions import repository_of
from momlint.readers.formats.filesystem import Volume, host_volumes
from momlint.source.gaps import Aspect, limited_to
from momlint.source.origin import Sourced
from momlint.source.values import Scalar, Value

if TYPE_CHECKING:
    from momlint.readers.formats.filesystem import Mount


#: The number of replicas of one workload that are checked separately.
MAX_REPLICAS = 32
#: The number of replicas of one workload that get a name as members of a cluster.
MAX_NAMED_REPLICAS = 1_000


def commands_of(container: Container) -> list[list[Sourced]]:
    """Return the commands that a container runs. Its main command comes last."""
    return [[*words] for words in (*container.steps, [*container.entrypoint, *container.command]) if words]


def program_of(command: Sequence[Sourced]) -> str:
    """Return the name of a command's program, without its folder."""
    return posixpath.basename(command[0].value)


def is_harmless(program: str) -> bool:
    """Return whether a program neither starts a broker nor changes a config, apart from output that is redirected."""
    return allow_lists("shell")["programs"].status(program) == "harmless"


class ClientCall(NamedTuple):
    """How a tool connects as an ordinary client. `port` is that of its first address."""

    port: int
    has_login: bool
    #: The path of its certificate. It is empty if it has none.
    certificate: str = ""
    #: The hosts and ports of its further addresses.
    others: tuple[tuple[str, int], ...] = ()


class ApiRequest(NamedTuple):
    """A call to the management API of a product.

    Command-line tools, Terraform resources and operator resources are translated to the calls that they make. `method`
    is upper-case. `path` holds the decoded segments without a prefix such as ``api``: ``policies``, ``/``, ``all``.
    `body` is the JSON body, and `at` locates the call.
    """

    method: str
    path: tuple[Scalar, ...]
    body: Value
    at: Scalar
    #: Pairs each placeholder that stands for a missing value with the reason why it is missing.
    causes: tuple[tuple[str, str], ...] = ()
    #: The user who makes the call. It is empty for a local tool or an operator, and None if it is unknown.
    user: str | None = None
    #: False if the call is under a condition that momlint cannot decide.
    is_certain: bool = True
    #: Set if the call comes from a container whose settings are all known.
    client: ClientCall | None = None
    #: Set if the call also updates an existing object: the values that it then gives to keys which `body` lacks.
    resets: Mapping[str, str] | None = None
    #: The values in `body` that a Secret of the repository holds. They are located at the reference to that Secret.
    secrets: tuple[str, ...] = ()


class WorkloadKind(enum.Enum):
    """What `momlint.readers.products.workloads` has found a container to run."""

    #: The readers of the products decide whether it is a broker.
    UNDECIDED = enum.auto()
    #: An application or a tool. It may be a client, and its settings for a broker are unused.
    APPLICATION = enum.auto()
    #: It exits at once, so all its settings are unused.
    NOTHING = enum.auto()


class Container(NamedTuple):
    """How a broker is started. A variable without a value remains in these strings as ``${NAME}``.

    `service` is the service's name. `image` is the image, or the base image of a local build; it may be empty.
    `entrypoint` and `command` are empty where the image's defaults apply. `paths` lists the absolute container paths
    of the files that the repository provides. `opaque` lists the container paths of mounts whose content is unknown,
    such as named volumes and missing host folders.

    `product` is the product's kind, if the packaging states it. `requests` configure the broker after it has started.
    `steps` are the other programs that its start script calls. `edited` maps the path of each file that the script
    changes in an unknown way to the command that does so.
    `config` is the path of the main configuration file, if the packaging gives no start command.
    """

    service: Sourced
    image: str
    entrypoint: Sequence[Sourced]
    command: Sequence[Sourced]
    environment: Mapping[str, Sourced]
    paths: Sequence[str]
    opaque: Sequence[Sourced]
    product: str = ""
    requests: Sequence[ApiRequest] = ()
    config: str = ""
    steps: Sequence[Sequence[Sourced]] = ()
    edited: Mapping[str, Sourced] = {}
    #: Whether the repository builds the image, so that build steps may have changed the copied files.
    is_built: bool = False
    #: Whether a script prepares its files. Conditional settings for logins and TLS are then only guessed.
    is_scripted: bool = False
    #: The number of replicas that the container stands for, or None if it is unknown.
    replicas: int | None = 1
    #: What the adapter of a managed service, or an operator, has read from the resources.
    declared: object = None
    #: Whether the broker is a process on a host, whose other files are unknown.
    is_process: bool = False
    #: All that the container has besides its image, highest precedence first, or None if that is unknown.
    mounts: Sequence[Mount] | None = None
    #: Whether a hook, or an init container that shares a volume, may write its files.
    has_helpers: bool = False
    #: The command that runs in the container after it has started.
    post_start: Sequence[Sourced] = ()
    #: The command of its readiness probe, if each replica starts only after the previous one has passed it.
    ordering_probe: Sequence[Sourced] = ()
    #: Whether only init containers write its files, and the written files show every setting that they change.
    is_prepared: bool = False
    #: False if an unread environment file may set further variables.
    is_environment_known: bool = True
    #: Whether it has an optional environment file. Such a file often holds secrets, and is not in the repository.
    has_optional_variables: bool = False
    #: Whether the main configuration file comes with an installed package, and only additions to it are known.
    has_packaged_config: bool = False
    #: What runs the broker, or an empty string if that is unknown.
    platform: Literal["docker", "kubernetes", "ecs", "host", ""] = ""
    #: The working directory, if the packaging sets one.
    working_dir: str = ""
    #: All its volumes, or None if they are unknown. A path outside them is in the container's own layer.
    volumes: Sequence[Volume] | None = None
    #: The claims of its pod that it does not mount. The target is that of another container, or empty.
    unmounted_volumes: Sequence[Volume] = ()
    #: The names of the replicas that it stands for, as far as they are known. See `member_names`.
    replica_names: Sequence[str] = ()
    #: Whether a recreated container has the same host name, or None if that is unknown.
    has_stable_host_name: bool | None = None
    #: The setting that makes each stop kill it at once. Only Compose's are read.
    killed_by: Sourced | None = None
    #: Whether one name, such as that of a Kubernetes Service, leads to every replica of its workload.
    has_shared_address: bool = False
    #: Set if that name leads to several replicas, and no operator manages them.
    shared_address: SharedAddress | None = None
    #: Whether its Dockerfile was read in full, and runs nothing that may change a broker.
    is_build_plain: bool = False
    #: Whether the ``images`` setting says what its image is.
    is_image_stated: bool = False
    kind: WorkloadKind = WorkloadKind.UNDECIDED
    #: Whether only the calls of a set-up state its `product`.
    is_product_implied: bool = False

    @property
    def is_product_stated(self) -> bool:
        """Return whether its packaging states the product, as an operator or a playbook does."""
        return bool(self.product) and not self.is_product_implied

    @property
    def member_names(self) -> Sequence[str]:
        """Return the name of each known replica that the container stands for. There is at least one."""
        return self.replica_names or replica_names(self.service.value, self.replicas, first=1)

    @property
    def repository(self) -> str:
        """Return the image in lower case, without its tag, digest and placeholders."""
        return repository_of(self.image)

    @property
    def image_name(self) -> str:
        """Return the last part of `repository`."""
        return self.repository.rpartition("/")[2]


def on_host(container: Container) -> Container:
    """Return a container as a process that runs directly on a host, which keeps its name and its folders."""
    return container._replace(
        platform="host", volumes=host_volumes(Scalar.of(container.service)), has_stable_host_name=True
    )


def replica_names(name: str, count: int | None, *, first: int) -> tuple[str, ...]:
    """Return ``NAME-FIRST`` and so on for several replicas, and otherwise only `name`."""
    if count is None or count < 2:
        return (name,)
    return tuple(f"{name}-{number}" for number in range(first, first + min(count, MAX_NAMED_REPLICAS)))


def replica_gaps(written: Scalar | None) -> list[Problem]:
    """Return the gap of a number of replicas that is unknown or too large."""
    if written and not re.fullmatch("[0-9]{1,9}", written.value):
        return [limited_to(written.problem(phrase("replicas-unknown"), "set it with `--var`"), Aspect.NETWORK)]
    if written and int(written.value) > MAX_REPLICAS:
        message = phrase("replica-limit", limit=MAX_REPLICAS)
        problem = written.problem(message, "describe the replicas in a momlint topology file")
        return [limited_to(problem, Aspect.NETWORK)]
    return []

"""Defines a Compose project, which the module of each product fills from its plan.

The products also share two choices:

- `start_order` starts a broker after the first address of its link, so that the link does not begin at a standby.
- `published_filters` chooses the topic of the printed command that publishes a message.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.search import reachable
from momlint.model.topology.resolved import Topology
from momlint.model.written_files import COMPOSE_FILE
from momlint.plan.design import Login
from momlint.tools.folders.target import Printout

#: What a service waits for in another one.
Condition: TypeAlias = Literal["service_started", "service_healthy", "service_completed_successfully"]
#: The password with which a link dials an ``external`` broker, until the owner replaces it.
PLACEHOLDER_PASSWORD: Final = "change-me"
#: The folder that Git ignores, and the folder of the files that the owner edits.
SECRETS_FOLDER: Final = "secrets"
OWNER_FOLDER: Final = "overrides"
#: Compose needs this file to start. Otherwise Docker would create the missing folders of a fresh clone, as root.
SECRETS_MARK: Final = f"{SECRETS_FOLDER}/made-by-momlint-render.env"
#: Compose applies this file of the owner to ``compose.yaml``.
OVERRIDE_FILE: Final = "compose.override.yaml"
#: A container finds its own secrets in this folder, and the certificate of the authority at that path.
MOUNTED_SECRETS: Final = "/run/secrets"
AUTHORITY_FILE: Final = "ca.crt"
AUTHORITY_PATH: Final = f"{MOUNTED_SECRETS}/{AUTHORITY_FILE}"


def published_filters(topology: Topology) -> Iterator[tuple[int, str]]:
    """Yield each publishing broker of each entry, with its filter. The entries with subscribers come first."""
    for entry in sorted(topology.topics, key=lambda entry: not entry.subscribers):
        yield from ((broker, entry.filter) for broker in entry.publishers)


def start_order(first_addresses: Iterable[tuple[str, str]]) -> Mapping[str, dict[str, Condition]]:
    """Return what each service waits for, given each with its first address. Omit a pair that closes a cycle."""
    waits_for: dict[str, dict[str, Condition]] = defaultdict(dict)
    for host, first in first_addresses:
        if host not in reachable([first], lambda other: [*waits_for[other]]):
            waits_for[host][first] = "service_started"
    return waits_for


class Mount(NamedTuple):
    """A file or folder of the project, such as ``hub/mosquitto.conf``, that a container reads at `target`."""

    path: str
    target: str


class Port(NamedTuple):
    """A port of a container that is published on 127.0.0.1."""

    published: int
    target: int


class Certificate(NamedTuple):
    """One file with the key and the certificate of a login.

    With `hosts`, it is a server's, and also serves clients on 127.0.0.1. A self-signed one is valid only where a
    `Trusted` file lists it.
    """

    login: Login
    hosts: Sequence[str] = ()
    is_self_signed: bool = False

    @property
    def file(self) -> str:
        """Return the name of the file."""
        return f"{self.login.name}.pem"

    @property
    def path(self) -> str:
        """Return the path in a container."""
        return f"{MOUNTED_SECRETS}/{self.file}"


class Trusted(NamedTuple):
    """A file with some certificates, and without their keys. Each must also belong to a service or a client."""

    file: str
    certificates: Sequence[Certificate]

    @property
    def path(self) -> str:
        """Return the path in a container."""
        return f"{MOUNTED_SECRETS}/{self.file}"


class KeyStore(NamedTuple):
    """One of a service's certificates as a PKCS #12 file. One of its `Service.random_variables` has the password."""

    certificate: Certificate
    password_variable: str

    @property
    def file(self) -> str:
        """Return the name of the file."""
        return f"{self.certificate.login.name}.p12"

    @property
    def path(self) -> str:
        """Return the path in a container."""
        return f"{MOUNTED_SECRETS}/{self.file}"


@dataclass(frozen=True, slots=True)
class Client:
    """A peer outside the project. `settings` has the text of the files that the product's usual client reads."""

    certificate: Certificate
    settings: Mapping[str, str] = field(default_factory=dict)

    @property
    def folder(self) -> str:
        """Return the folder with its files. Like the following paths, it is relative to the project."""
        return f"{SECRETS_FOLDER}/clients/{self.certificate.login.name}"

    @property
    def certificate_file(self) -> str:
        """Return the path of its key and certificate."""
        return f"{self.folder}/{self.certificate.file}"

    @property
    def authority_file(self) -> str:
        """Return the path of the certificate with which it verifies the servers."""
        return f"{self.folder}/{AUTHORITY_FILE}"


@dataclass(frozen=True, slots=True)
class Service:
    """A service of ``compose.yaml``. Its `name` is its host name for the others, and so is each of its `aliases`.

    The values of `environment` may refer to variables, so pass the user's text through `text.literal`. All other
    fields are plain text.
    """

    name: str
    image: str
    comment: str = ""
    hostname: str | None = None
    aliases: Sequence[str] = ()
    working_dir: str | None = None
    user: str | None = None
    entrypoint: Sequence[str] = ()
    command: Sequence[str] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    #: Files of the project with further variables. A later file wins, and `environment` wins over all.
    env_files: Sequence[str] = ()
    #: The files that it gets in `MOUNTED_SECRETS`, beside the certificate of the authority.
    secrets: Sequence[Certificate | Trusted | KeyStore] = ()
    #: The group of each variable with a random value, such as a cluster. The services of a group share the value.
    random_variables: Mapping[str, str] = field(default_factory=dict)
    ports: Sequence[Port] = ()
    mounts: Sequence[Mount] = ()
    #: The folder of the container that a named volume keeps.
    data_folder: str | None = None
    #: The volumes that its image declares. Each but `data_folder` gets a tmpfs, because Docker would leave it behind.
    image_volumes: Sequence[str] = ()
    #: A command that succeeds once a broker is ready. It runs without a shell. Such a service also gets time to stop.
    health_check: Sequence[str] = ()
    depends_on: Mapping[str, Condition] = field(default_factory=dict)
    #: Whether it is a job, which ends after its work. It needs its own deadline, because Compose has none.
    runs_once: bool = False
    #: Whether it only shows that the others are ready.
    only_waits: bool = False
    #: See `momlint.tools.compose.printing`.
    files_digest: str = ""

    @property
    def temporary_folders(self) -> list[str]:
        """Return the folders that get a tmpfs."""
        return [folder for folder in self.image_volumes if folder != self.data_folder]

    @property
    def secrets_folder(self) -> str | None:
        """Return the folder of the project that it mounts at `MOUNTED_SECRETS`."""
        return f"{SECRETS_FOLDER}/services/{self.name}" if self.secrets else None

    @property
    def secret_variables_file(self) -> str | None:
        """Return the file with its random variables, and with a digest that restarts it after a change of secrets."""
        return f"{SECRETS_FOLDER}/variables/{self.name}.env" if self.secrets or self.random_variables else None


@dataclass(slots=True)
class Project(Printout):
    """The services of a design. Its `files` lack ``compose.yaml`` until the project is completed."""

    services: list[Service] = field(default_factory=list)
    #: The applications, the operator, and the external brokers that dial in.
    clients: list[Client] = field(default_factory=list)
    #: A line for a shell in the project's folder. It publishes a message with the product's usual client.
    publish_command: str = ""
    #: The owner's file for the settings of the brokers.
    settings_file: str = OVERRIDE_FILE

    def settings_file_for(self, path: str) -> str:
        """Return the owner's file for the settings of a written one."""
        return OVERRIDE_FILE if path == COMPOSE_FILE else self.settings_file

"""Defines the units of checking, which are topology files and deployments, and the workspace in which they are read."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple, TypeAlias, TypeVar

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access, work_tree_of
from momlint.base.clock import limited
from momlint.base.errors import MomlintError
from momlint.base.globs import matches
from momlint.base.phrasing import phrase
from momlint.base.read_cache import Parsed, once_per_run
from momlint.findings.census import CensusEntry, WorkloadRole
from momlint.readers.formats.render_settings import RenderSettings

if TYPE_CHECKING:
    from momlint.findings import Problem, Span
    from momlint.model.facts.clients import Surroundings
    from momlint.model.network.peers import PeerKey, Resolution
    from momlint.readers.formats.model import Project
    from momlint.source.values import Table

T = TypeVar("T")

#: The addresses that a topology file lists under ``hosts``, each with whether its broker is external. A port of None
#: matches any port.
DeclaredHosts: TypeAlias = frozenset[tuple[str, int | None, bool]]

#: Reading gets at least this many seconds, because the first file also pays for loading the readers.
_MIN_READ_SECONDS = 2.0
#: Without ``--timeout``, reading gets a minute and an allowance for each file, so that large fleets need no option.
_DEFAULT_SECONDS, _SECONDS_PER_FILE = 60.0, 0.02
#: The folders of input that tests read, and that nothing deploys. A stack in ``test/`` itself runs.
_TEST_DATA = re.compile(r"(?i)(?:^|[/\\])(?:(?:test[-_]?)?fixtures|__fixtures__|test[-_]?data)[/\\]")


class ReadTimeout(MomlintError):
    """Reading an input took longer than ``--timeout`` allows."""


class Workspace(NamedTuple):
    """The files that a run may read, and how to read them.

    `root` is the configured root folder, and `folders` are the folders that were searched. `variables` override the
    repository's values. `contents` replaces files on disk, by real path, for unsaved text and trial fixes.
    `render` is set if Helm and Kustomize may run, and `values` lists the Helm values files.
    """

    root: str | None = None
    folders: tuple[str, ...] = ()
    max_bytes: int = MAX_MEGABYTES * MEGABYTE
    variables: Mapping[str, str] = {}
    timeout: float | None = None
    contents: Mapping[str, bytes] = {}
    render: RenderSettings | None = None
    values: tuple[str, ...] = ()
    #: The configuration files that the search skipped because Git ignores them, or they are closed links.
    ignored: tuple[str, ...] = ()
    #: The exclusion patterns, each with the folder that it is relative to.
    exclude: tuple[tuple[str, str], ...] = ()
    #: Whether a search skips the files that Git ignores.
    gitignore: bool = True
    #: What the running system keeps from an earlier revision. See `momlint.comparison.effects.resulting`.
    kept: Mapping[tuple[str, ...], Table] = {}
    #: Each pattern of the ``images`` setting, with what its images are.
    images: tuple[tuple[str, str], ...] = ()
    #: The files that the user has named. They are deployed, even if they lie in test data.
    named: tuple[str, ...] = ()

    def is_test_data(self, file: str) -> bool:
        """Return whether a file lies in a folder such as ``fixtures``, below every searched folder that contains it."""
        if not _TEST_DATA.search(file) or os.path.normpath(file) in self.named:
            return False
        paths = [os.path.relpath(file, folder) for folder in self.folders if _is_below(file, folder)]
        return bool(paths) and all(map(_TEST_DATA.search, paths))

    def excludes(self, file: str) -> bool:
        """Return whether an exclusion pattern matches a file."""
        return any(matches(pattern, file, base) for pattern, base in self.exclude)

    def topology_access(self, file: str) -> Access:
        """Return the read permissions for a topology file: the configured root, or else the file's folder."""
        return Access.of(file, self.root, self.max_bytes).instead(self.contents)

    def root_of(self, file: str) -> str:
        """Return the folder in which the readers search for files that belong to a configuration or packaging file."""
        return _root_of(os.path.dirname(file), self.root, self.folders)

    def access(self, file: str) -> Access:
        """Return the read permissions for a broker's configuration or packaging file.

        Without a configured root, the file may name any other in its Git work tree, such as the base of an overlay.
        """
        root = self.root_of(file)
        access = Access(root, self.max_bytes).instead(self.contents)
        work_tree = work_tree_of(root) if self.root is None else None
        return access.with_roots([work_tree]) if work_tree and work_tree != _with_parents(root)[0] else access

    def searched_folder(self, file: str) -> str | None:
        """Return the searched folder that contains `file`, or None if the file was named directly."""
        return next((folder for folder in self.folders if _is_below(file, folder)), None)

    def searching(self, folder: str) -> Workspace:
        """Return a workspace in which `folder` counts as searched."""
        is_searched = self.searched_folder(os.path.join(folder, os.curdir)) is not None
        return self if is_searched else self._replace(folders=(*self.folders, folder))

    def in_time(self, read: Callable[[], T], files: int = 0) -> T:
        """Call `read` under a time limit that grows with the number of `files`. Raise `ReadTimeout` at the limit."""
        seconds = max(self.timeout or _DEFAULT_SECONDS + int(files * _SECONDS_PER_FILE), _MIN_READ_SECONDS)
        # The list distinguishes a result of None from a timeout.
        result = limited(seconds, lambda: [read()])
        if result is None:
            raise ReadTimeout(phrase("read-timeout", seconds=seconds))
        return result[0]


def attempt(read: Callable[[], T]) -> T | None:
    """Return the result of `read`, or None if it fails.

    The caller makes the input a unit of its own. Checking that unit repeats the failure and reports it.
    """
    try:
        return read()
    except Exception:  # noqa: BLE001  reported when the unit is checked
        return None


#: The message of each timeout that has stopped the reading of some files, by their names.
TIMED_OUT: Parsed[str] = Parsed()


def attempt_files(read: Callable[[], T], files: Sequence[str]) -> T | None:
    """Call `read` like `attempt`. A second try could end differently after a timeout, so `TIMED_OUT` records one."""

    def read_or_record() -> T | None:
        try:
            return read()
        except ReadTimeout as error:
            TIMED_OUT.put(tuple(files), None, str(error))
            return None

    return attempt(read_or_record)


def enclosing_folders(file: str) -> tuple[str, ...]:
    """Return the absolute paths of the folders that contain `file`, nearest first."""
    return _with_parents(os.path.dirname(file))


@once_per_run
def _with_parents(folder: str) -> tuple[str, ...]:
    folders = [os.path.abspath(folder)]
    while (parent := os.path.dirname(folders[-1])) != folders[-1]:
        folders.append(parent)
    return tuple(folders)


@once_per_run
def _root_of(folder: str, root: str | None, searched: tuple[str, ...]) -> str:
    """Return the configured root or searched folder that contains `folder`, or else `folder` itself."""
    roots = searched if root is None else (root, *searched)
    containing = next((top for top in roots if _with_parents(top)[0] in _with_parents(folder)), None)
    return containing or folder or os.curdir


def _is_below(file: str, folder: str) -> bool:
    return _with_parents(folder)[0] in enclosing_folders(file)


class LooseFile(NamedTuple):
    """A configuration file that no packaging file mentions. `name` overrides the name derived from its path."""

    file: str
    kind: str
    name: str | None = None
    #: The names of the other fragments in a ``conf.d`` folder whose main file is missing.
    siblings: tuple[str, ...] = ()


class Package(NamedTuple):
    """One variant of a packaged project, such as a Compose project, with its files and broker services."""

    format: str
    file: str
    variant: str
    files: tuple[str, ...]
    services: tuple[str, ...] = ()
    setups: tuple[SetupAttachment, ...] = ()
    #: Set if it stands for several root modules or templates.
    joined: Joined | None = None
    #: Set if its `services` are read as clients.
    surroundings: Surroundings | None = None
    #: The name of a Compose project.
    project_name: str = ""
    #: Whether the ``images`` setting applies to one of its containers.
    has_stated_image: bool = False

    @property
    def members(self) -> tuple[Package, ...]:
        """Return the packages that it stands for."""
        return self.joined.members if self.joined else (self,)


class Joined(NamedTuple):
    """Packages that need each other's resources. If their resources share a name, the one at `first` keeps it."""

    members: tuple[Package, ...]
    first: int
    #: See `momlint.readers.formats.exchange.ProjectGroup`.
    plan: Hashable


class SetupAttachment(NamedTuple):
    """States that ``setups[number]`` of the project `source` configures `service`.

    A service that the project does not define runs elsewhere. `candidates` are the services that it may really be.
    """

    source: Package
    number: int
    service: str
    candidates: tuple[str, ...] = ()
    #: Whether the set-up may configure another broker. Only its auxiliary requests then apply, as uncertain ones.
    is_guess: bool = False


class DeployedClient(NamedTuple):
    """An application that uses a deployment's brokers."""

    #: The id of the application's owner.
    id: str
    #: For each connection: the number of its session, its address (None if that is unknown), and the resolution.
    reaches: tuple[tuple[int, PeerKey | None, Resolution], ...]


class OutgoingConnection(NamedTuple):
    """A connection of the broker or application `source`. `host` is empty if it may be any."""

    source: str
    host: str = ""
    #: The ids of the brokers that it certainly reaches.
    targets: tuple[str, ...] = ()
    #: Whether it stays on a network that both containers share.
    is_direct: bool = False


class DocumentRef(NamedTuple):
    """The document with this `number` among the non-empty ones of a topology file."""

    file: str
    number: int


class Deployment(NamedTuple):
    """Brokers that run together. It holds file names and no content, so it is cheap to send to a worker.

    `files` lists every file that it depends on. `unread` are those that could define links and have no reader. `peers`
    holds the resolved addresses. `former_names` pairs broker ids with the names that baselines may still use.
    """

    name: str
    files: tuple[str, ...]
    loose: tuple[LooseFile, ...] = ()
    packages: tuple[Package, ...] = ()
    unread: tuple[str, ...] = ()
    peers: tuple[tuple[PeerKey, Resolution], ...] = ()
    former_names: tuple[tuple[str, str], ...] = ()
    #: A group name for each router id. Routers of different groups never form one network.
    router_groups: tuple[tuple[str, str], ...] = ()
    #: The document that names the deployment, or the manifest that lists its configuration files.
    described_by: DocumentRef | None = None
    #: Whether another unit checks the same brokers. A supplement adds only the findings that the other one lacks, and
    #: takes only ``hosts``, ``version`` and ``ignore`` from its document.
    is_supplement: bool = False
    #: The message of the timeout that stopped the search, reading or grouping of `files`. Opening raises it again.
    timed_out: str | None = None
    #: The warnings about mounted fragments that no broker loads, and the gaps of unread brokers.
    unloaded: tuple[Problem, ...] = ()
    #: The variant name of each file, if some of the files have alternatives because they share a port.
    port_variants: tuple[tuple[str, str], ...] = ()
    #: Pairs the outer addresses of shared clusters with their identifiers.
    aliases: tuple[tuple[str, str], ...] = ()
    #: The addresses that lead to the servers of shared clusters. See
    #: `momlint.readers.inputs.addresses.cluster_servers`.
    cluster_peers: tuple[tuple[PeerKey, Resolution], ...] = ()
    #: The main files of the projects, and the standalone files, that have nothing but such servers.
    server_files: frozenset[str] = frozenset()
    #: The applications that use the brokers, by project. Such a package lists the `services` that are not brokers.
    clients: tuple[tuple[Package, tuple[DeployedClient, ...]], ...] = ()
    #: The connections that an unknown name or port could redirect. None if they are not needed or not known.
    dials: tuple[OutgoingConnection, ...] | None = None
    #: Its clients and its unread brokers. `momlint.readers.inputs.overview.census_of` adds the brokers that were read.
    census: tuple[CensusEntry, ...] = ()
    #: Whether it only holds the workloads that belong to no deployment. See `momlint.readers.inputs.census`.
    is_remainder: bool = False
    #: The names of all workloads besides brokers at the path that its topology file names.
    workload_names: frozenset[str] = frozenset()
    #: Whether it lies in test data. Its faults are then notes, and it does not decide the verdict.
    is_test_data: bool = False
    #: Whether its files lie beside a project that does not run them. See `momlint.readers.inputs.groups.leftovers`.
    is_leftover: bool = False

    @property
    def main_files(self) -> tuple[str, ...]:
        """Return the files of its projects and standalone brokers, or else all its files."""
        members = (member for package in self.packages for member in package.members)
        return (*(member.file for member in members), *(loose.file for loose in self.loose)) or self.files

    @property
    def has_only_servers(self) -> bool:
        """Return whether it consists of shared clusters that no mirror uses."""
        files = (*(package.file for package in self.packages), *(loose.file for loose in self.loose))
        return bool(self.server_files) and self.server_files.issuperset(files)

    @property
    def is_lone_script(self) -> bool:
        """Return whether a script only starts its brokers, as for local tests. Other deployments take precedence."""
        is_started = [
            package.format == "script" and package.services and not package.setups for package in self.packages
        ]
        return bool(is_started) and all(is_started) and not (self.loose or self.peers or self.unread)

    @property
    def grouped_by(self) -> str:
        """Return what defines the deployment: a packaging format, or ``files``."""
        packages = [
            package for package in self.packages if self.has_only_servers or package.file not in self.server_files
        ]
        return packages[0].format if packages else "files"


#: What is checked on its own: a deployment, or the path of a topology file or manifest.
Unit: TypeAlias = str | Deployment


def has_brokers(unit: Unit) -> bool:
    """Return whether a unit may have brokers. Only a remainder can consist of clients."""
    if isinstance(unit, str) or not unit.is_remainder:
        return True
    return any(entry.role is WorkloadRole.BROKER for entry in unit.census)


def file_count(unit: Unit) -> int:
    """Return the number of files that a deployment or topology is known to have before it is opened."""
    return 1 if isinstance(unit, str) else len(unit.files)


def first_file(unit: Unit) -> str:
    """Return the file at which a failure of the whole deployment or topology is reported."""
    return unit if isinstance(unit, str) else unit.files[0]


def real_place(project: Project, file: str, span: Span) -> tuple[str, Span]:
    """Map a location in a rendered or embedded text of a project to the file of the repository."""
    while file in project.origins:
        file, span = project.origins[file].locate(span)
    return file, span


def remainder_of(entries: Iterable[CensusEntry]) -> list[Deployment]:
    """Return a remainder for the entries that belong to no deployment, if there are any."""
    census = tuple(sorted(set(entries)))
    files = tuple(sorted({entry.file for entry in census}))
    return [Deployment(files[0], files, census=census, is_remainder=True)] if census else []

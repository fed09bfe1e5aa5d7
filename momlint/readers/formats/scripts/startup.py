"""Evaluates what a container does until it runs: its build steps, its init containers, its command and its hook.

The files that these steps write become the service's files, and their API calls become the project's set-ups.
`momlint.readers.formats.scripts.containers` calls this module.

`SharedVolumes` tracks what the init containers leave in the service's volumes, and what momlint cannot see of that.
`reduce_command` reduces a start script to the command that starts its broker. The product's reader then sees a plain
command such as ``mosquitto -c FILE``. The other calls become its `steps`.
"""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest

from momlint.base.loading import load
from momlint.findings import Problem
from momlint.readers.formats import unread
from momlint.readers.formats.compose.dockerfile import is_dockerfile
from momlint.readers.formats.containers import is_harmless
from momlint.readers.formats.filesystem import ContainerFiles, below
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.scripts import api_calls, concerns_brokers
from momlint.readers.formats.scripts.certainty import open_guards, undecided
from momlint.readers.formats.scripts.leftovers import is_copied_config, unread_calls, unread_files
from momlint.readers.formats.scripts.runs import ScriptRun, moved, overlay, record_inputs, run_command, unfinished
from momlint.readers.formats.scripts.shell.instances import created_config
from momlint.readers.formats.scripts.shell.programs import changed_paths
from momlint.readers.formats.scripts.shell.state import ABRIDGED, Disk, ProgramCall, ShellState, Variable
from momlint.readers.formats.scripts.shell.strings import MARKER, UNSET, Str, with_unknowns
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

_Files = dict[str, Str | None]
_ADDRESS = re.compile(r"(?:^|_)(?:UR[IL]|HOST|ADDR|ADDRESS|CONNECTION|SERVER)$")


class Startups:
    """Evaluates the services of one project."""

    def __init__(self, project: Project, variables: Mapping[str, str], products: Products, *, is_compose: bool) -> None:
        self._project = project
        self._variables = variables
        self._products = products
        self._is_compose = is_compose
        #: The lines of each file that were evaluated.
        self._lines: dict[str, set[int]] = defaultdict(set)

    def evaluate(self, service: Service, command: Sequence[Sourced]) -> None:
        """Update a service and the project with the effects of the service's commands."""
        volumes = SharedVolumes(service)
        for init in service.init:
            words = [*init.container.entrypoint, *init.container.command]
            run = self._run(init, words, volumes.files_of(init), listed=volumes.listed_folders(init))
            if not self._is_compose:  # There, it is also a service of its own.
                self._account(service, run, keeps_files=True)
            volumes.add(init, run, _written(init, run, run.shell.state))
            if service.shares_volume(init):
                steps = [words_of(call) for call in run.shell.calls if _may_write(call, init)]
                service.container = service.container._replace(steps=[*service.container.steps, *steps])
        built, builds = self._build(service)
        run = self._run(service, command, built | volumes.files_of(service), builds)
        hook = self._run(service, service.post_start, run.shell.state.files)
        is_broker = bool(broker_starts(run) or re.search(self._products.kind_pattern, service.container.image_name))
        done = self._account(service, run, keeps_files=is_broker or self._feeds(service))
        for build in builds:
            self._account(service, build, keeps_files=is_broker)
        self._account(service, hook, keeps_files=True)
        state = reduce_command(service, run, done) if command else run.shell.state
        overlay(
            self._project,
            service,
            base=_files(service),
            written=_written(service, run, state),
            folder=state.folder,
            products=self._products,
        )
        _ignore_system_files(service, built, state, self._products)
        _keep_blanks_unknown(service, state)
        service.container = service.container._replace(is_scripted=bool(state.files or run.shell.scripts or builds))
        has_only_init = not (self._is_compose or command or builds or service.post_start)
        if has_only_init and volumes.show_all_settings(self._products):
            service.container = service.container._replace(is_prepared=True, is_scripted=False, steps=())

    def cover_packaging(self) -> None:
        """Mark the Compose files and Dockerfiles whose only link definitions were evaluated."""
        for file, evaluated in self._lines.items():
            is_packaging = self._is_compose or is_dockerfile(file)
            if is_packaging and (text := self._project.texts.get(file)) and file not in self._project.covers:
                rest = "\n".join("" if number in evaluated else line for number, line in enumerate(text.lines, 1))
                if not unread.find(file, rest.encode("utf-8", "replace"), self._products, built=True):
                    self._project.covers.add(file)

    def _build(self, service: Service) -> tuple[_Files, list[ScriptRun]]:
        """Evaluate the image's ``RUN`` instructions. Return the written files that the container sees, and the runs."""
        files = _files(service)
        written: _Files = {}
        runs: list[ScriptRun] = []
        for step, later in zip_longest(service.build, service.build[1:]):
            # The mounts are ordered newest first. A step sees those from `start` on, and the next one those from `end`.
            start, end = (len(files.mounts) - build_step.copies if build_step else 0 for build_step in (step, later))
            layers = ContainerFiles(files.mounts[start:], step.working_dir, files.access)
            container = service.container._replace(environment=step.environment)
            stage = Service(service.name, container, layers)
            runs.append(run := self._run(stage, step.command, written, runs))
            above = ContainerFiles(files.mounts[end:start], "/", files.access)
            written = _written(stage, run, run.shell.state) | _generated(run)
            written = {path: content for path, content in written.items() if not above.hides(path)}
        return written, runs

    def _feeds(self, service: Service) -> bool:
        """Return whether a service prepares the files of another one."""
        return any(init.name == service.name for other in self._project.services for init in other.init)

    def _run(
        self,
        service: Service,
        command: Sequence[Sourced],
        written: Mapping[str, Str | None],
        earlier: Sequence[ScriptRun] = (),
        listed: Sequence[str] = (),
    ) -> ScriptRun:
        """Evaluate a command in a service's container. `written` are the files that the `earlier` steps have left.

        The `listed` folders have no other files.
        """
        container, files = service.container, _files(service)
        at = Str.of(Scalar.of(container.service))
        words = [Str.of(Scalar.of(word)) for word in command]
        values = {name: at.unknown(name) for name in ("HOSTNAME", "HOME", "PATH", *self._uninterpolated(command))}
        values |= {name: with_unknowns(Scalar.of(value)) for name, value in container.environment.items()}
        # A blank address is left for the user to fill in. Conditions still see it as empty.
        values |= {
            name: value.unknown(name, UNSET)
            for name, value in values.items()
            if not value.value and _ADDRESS.search(name)
        }
        values |= {name: at.with_value(value) for name, value in self._variables.items()}
        if not any(re.fullmatch(r"-\w*c\w*", word.value) for word in command):
            words = [with_unknowns(Scalar.of(word)) for word in command]
        variables = {name: Variable({"0": value}, exported=True) for name, value in values.items()}
        # The name "*" stands for variables from a source that momlint cannot read.
        is_closed = "*" not in values and service.environment_known
        if not is_closed:
            variables["*"] = Variable({"0": at}, exported=True)
        state = ShellState(variables, files.working_dir, written, (), closed=is_closed, user="0")
        disk = Disk(files, self._products)
        disk.image, disk.listed = container.image, listed
        stock = (
            item
            for stock_files in self._products.images.stock_files
            for item in load(stock_files)(container.image).items()
        )
        disk.stock = {path: at.with_value(ABRIDGED + text) for path, text in stock if not files.hides(path)}
        disk.extended = {path for earlier_run in earlier for path in earlier_run.shell.extended if path in written}
        run = run_command(words, state, disk, at, self._variables)
        if run.shell.abort and is_closed and not broker_starts(run):
            # The script demands a variable that the repository does not set, so it must come from elsewhere.
            run = run_command(words, state._replace(closed=False), disk, at, self._variables)
        if run.problem is None:
            for word in (*command, *(script.scalar().sourced() for script in run.shell.scripts)):
                self._lines[word.file].update(
                    range(word.span.start.line, word.span.end.line + (word.span.end.column > 1))
                )
        return run

    def _uninterpolated(self, command: Sequence[Sourced]) -> set[str]:
        """Return the variables in a command that Compose, and not the container's shell, would have filled in."""
        words = [Scalar.of(word) for word in command if self._is_compose and word.file.endswith((".yml", ".yaml"))]
        written = " ".join(word.source.text.text[word.start : word.end] for word in words)
        return set(re.findall(r"(?<!\$)\$\{?([A-Za-z_]\w*)", written))

    def _account(self, service: Service, run: ScriptRun, *, keeps_files: bool) -> set[int]:
        """Add a run's set-ups, inputs and gaps to the project. Return the ids of the translated calls."""
        project, shell, products = self._project, run.shell, self._products
        translation = api_calls.translate(shell, service.name)
        project.setups += translation.setups
        handled = translation.done | {id(call) for call in (*broker_starts(run), *_creations(service, run))}
        problems = [*unread_calls((call for call in shell.calls if id(call) not in handled), products)]
        if not keeps_files:
            problems += unread_files(shell, {text.value for text in translation.inputs})
        stops: list[Problem] = []
        if run.problem:
            stops = [run.problem]
        elif not broker_starts(run):
            stops = [*unfinished(run)]
        if stops and any(
            concerns_brokers(script.text.encode("utf-8", "replace"), products) for script in shell.scripts
        ):
            problems += stops
        elif stops:
            service.problems = [*service.problems, *stops]
        project.problems += [problem for problem in problems if problem not in project.problems]
        written = [
            content
            for content in shell.state.files.values()
            if content and keeps_files and not is_copied_config(content, products)
        ]
        arguments = [word for call in shell.calls if id(call) in handled for word in call.words]
        record_inputs(project, run, [*translation.inputs, *written, *arguments])
        for piece in (piece for content in (*written, *arguments) for piece in content.pieces):
            span = piece.source.text.span(piece.start, piece.end)
            self._lines[piece.source.file].update(range(span.start.line, span.end.line + 1))
        return translation.done


def _files(service: Service) -> ContainerFiles:
    if not isinstance(service.files, ContainerFiles):
        raise TypeError(f"{service.name} is not a container")
    return service.files


def _creations(service: Service, run: ScriptRun) -> list[ProgramCall]:
    """Return the calls that create instances, except those of a build step whose result a volume hides."""
    mounted, disk = Disk(_files(service), run.shell.products), run.shell.disk
    paths = ((call, path) for call in run.shell.calls if (path := created_config(call, disk.products)))
    return [call for call, path in paths if disk.is_opaque(path) or mounted.has(path) or not mounted.is_opaque(path)]


def _may_write(call: ProgramCall, service: Service) -> bool:
    """Return whether a call in an init container may change a shared volume in an unknown way."""
    return not is_harmless(call.program) and (
        call.program.endswith((".sh", ".py")) or any(path in call.line for path in service.volumes)
    )


def _ignore_system_files(service: Service, built: _Files, state: ShellState, products: Products) -> None:
    """Ignore the build's unknown files that no product is named in. A reader that needs such a file reports it."""
    unrelated = {
        path
        for path, content in built.items()
        if content and not content.value and not re.search(products.kind_pattern, path)
    }
    configs = [generator.config for generator in products.scripts.generators]
    instances = tuple(path.removesuffix(config) for config in configs for path in built if path.endswith(config))
    unrelated = {path for path in unrelated if not path.startswith(instances)}
    edited = service.container.edited.items()
    kept = {path: at for path, at in edited if path not in unrelated or state.files.get(path) is not built[path]}
    service.container = service.container._replace(edited=kept)


def _keep_blanks_unknown(service: Service, state: ShellState) -> None:
    """Stop the product's reader from filling a written placeholder with the blank value that it stands for."""
    names = {name for content in state.files.values() if content for name in MARKER.findall(content.value)}
    environment = {
        name: value._replace(value=f"${{{name}}}") if name in names and not value.value else value
        for name, value in service.container.environment.items()
    }
    service.container = service.container._replace(environment=environment)


def _generated(run: ScriptRun) -> _Files:
    """Return the config files that a build step passes to an unknown script. Their content is unknown."""
    calls = (call for call in run.shell.calls if re.fullmatch(r"python[\d.]*|ruby|node|.*\.(?:py|rb|sh)", call.program))
    return {
        call.state.path(word.value.rpartition("=")[2]): word.with_value("").doubted(call.words[0])
        for call in calls
        for word in call.words[1:]
        if run.shell.products.may_be_config(word.value)
    }


def _written(service: Service, run: ScriptRun, state: ShellState) -> _Files:
    """Return the written files.

    A broker's main config is uncertain if the script appends to unseen content from a custom image or a volume.
    """
    files, products = dict(state.files), run.shell.products
    stock_image = rf"(?:^|/)(?:{products.images.without_links})$|^(?:.*library/)?[^/]+$"
    is_custom = re.search(stock_image, service.container.repository) is None
    for path in run.shell.extended & run.shell.writers.keys():
        is_main = re.match(products.kind_pattern, posixpath.basename(path)) is not None
        if (content := files.get(path)) and is_main and (is_custom or run.shell.disk.is_opaque(path)):
            files[path] = content.doubted(run.shell.writers[path])
    return files


class SharedVolumes:
    """The volumes of a service and its init containers. A *volume path* has the form ``/VOLUME/PATH``."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._files: dict[str, Str | None] = {}
        #: The volume paths of the files and folders that may have changed in an unknown way.
        self._unread: set[str] = set()

    def add(self, init: Service, run: ScriptRun, written: Mapping[str, Str | None]) -> None:
        """Record the effects of one init container."""
        unread = [*_unread_paths(init, run, written)]
        for path, volume in init.volumes.items():
            self._files |= moved(written, path, f"/{volume}")
            self._unread.update(_seen_at(unread, path, f"/{volume}"))

    def files_of(self, member: Service) -> dict[str, Str | None]:
        """Return the written files by their path in one container."""
        parts = (moved(self._files, f"/{volume}", path) for path, volume in member.volumes.items())
        return {path: content for part in parts for path, content in part.items()}

    def listed_folders(self, init: Service) -> list[str]:
        """Return the mount paths at which an init container finds only the written files."""
        return [
            path
            for path, volume in init.volumes.items()
            if volume.partition("/")[0] in self._service.empty_volumes
            and not any(_seen_at(self._unread, f"/{volume}", path))
        ]

    def show_all_settings(self, products: Products) -> bool:
        """Return whether the unknown changes lie only in folders from which the service's image reads no setting."""
        service = self._service
        unread = [seen for path, name in service.volumes.items() for seen in _seen_at(self._unread, f"/{name}", path)]
        for image, folders in products.images.inert_folders.items():
            if re.search(image, service.container.repository):
                return all(re.match(f"(?:{folders})(?:/|$)", path) for path in unread)
        return False


def _seen_at(paths: Iterable[str], source: str, target: str) -> Iterator[str]:
    """Yield the part of each file or folder that appears where `source` is mounted at `target`."""
    for path in paths:
        if below(source, path) is not None:
            yield target
        elif rest := below(path, source):
            yield f"{target}/{rest}"


def _unread_paths(init: Service, run: ScriptRun, written: Mapping[str, Str | None]) -> Iterator[str]:
    """Yield the paths that an init container may change in an unknown way."""
    has_unknown_target = any(MARKER.search(path) or "*" in path for path in written)
    # Without a `command`, the image's own entrypoint runs.
    if run.problem or run.status is False or has_unknown_target or not init.container.entrypoint:
        yield "/"
    yield from run.shell.conditional_files
    yield from (path for path, content in written.items() if content and content.doubt)
    for call in run.shell.calls:
        yield from changed_paths(call)


def reduce_command(service: Service, run: ScriptRun, done: set[int]) -> ShellState:
    """Replace a service's command with its main call, and return the state in which that call runs.

    The calls whose ids are `done` have become set-ups, so they keep only their program.
    """
    container, starts = service.container, broker_starts(run)
    calls = [call for call in run.shell.calls if not any(call.state.target)]
    is_unreached = not starts and (run.problem or run.shell.abort or _runs_default(run))
    if is_unreached or not calls:
        # If the entrypoint is unknown, the image and the mounted files identify the broker.
        program = container.service._replace(value="entrypoint" if is_unreached else ":")
        service.container = container._replace(entrypoint=(), command=[program])
        return run.shell.state
    # The main call is the last broker start. Without one, it is the last call that may matter.
    main = (starts or [call for call in calls if not is_harmless(call.program)] or calls)[-1]
    if len({_effect(start, run.shell.products) for start in starts}) > 1 and (guards := open_guards(main)):
        service.problems = [*service.problems, undecided(main, guards[0])]
        # The shortest start has the fewest links.
        main = min(starts, key=lambda start: len(repr(_effect(start, run.shell.products))))
        calls = [call for call in calls if call is main or not any(call is start for start in starts)]
    main_last = sorted(calls, key=lambda call: call is main)
    *steps, command = (words_of(call)[:1] if id(call) in done else words_of(call) for call in main_last)
    environment = {**container.environment, **_exported(run, main)}
    service.container = container._replace(
        entrypoint=(), command=command, steps=[*container.steps, *steps], environment=environment
    )
    return main.state if starts else main.state._replace(files=run.shell.state.files)


def _exported(run: ScriptRun, call: ProgramCall) -> dict[str, Sourced]:
    """Return the environment variables that the script has set for a call."""
    before = {name: value.value for name, value in run.start.environment().items()}
    after = call.state.environment()
    return {name: value.scalar().sourced() for name, value in after.items() if before.get(name) != value.value}


def words_of(call: ProgramCall) -> list[Sourced]:
    """Convert the words of a call for the product readers."""
    return [word.scalar().sourced() for word in call.words]


def broker_starts(run: ScriptRun) -> list[ProgramCall]:
    """Return the calls that start a broker in the container itself."""
    local = (call for call in run.shell.calls if not any(call.state.target))
    return [call for call in local if run.shell.products.starts_broker([word.value for word in call.words])]


def _effect(call: ProgramCall, products: Products) -> object:
    """Return what distinguishes one way to start a broker from another."""
    words = tuple(word.value for word in call.words[1:] if word.value not in ("-detached", "-d", "-v", "-D", "-DV"))
    return words, tuple(
        content and content.value for path, content in call.state.files.items() if products.may_be_config(path)
    )


def _runs_default(run: ScriptRun) -> bool:
    """Return whether an entrypoint runs its arguments, but momlint knows none."""
    return run.word_count <= 2 and any(re.search(r'exec .*"\$\{?@', script.value) for script in run.shell.scripts[:1])

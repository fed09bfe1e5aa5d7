"""Loads a list of Compose files into one model, following ``extends`` and ``include``."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import unlisted_keys
from momlint.readers.formats.compose.merging import merge, normalise
from momlint.readers.formats.compose.sources import Sources
from momlint.readers.formats.compose.start_commands import ComposeCommand
from momlint.readers.formats.compose.variables import (
    assigned,
    interpolate,
    is_blank,
    read_env,
    sample_for,
    sample_guess,
)
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.guesses import Guess
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join, rewritten, table_of
from momlint.source.yaml_values import parse

#: The longest chain of ``extends`` or ``include``, and the most includes in one project.
MAX_CHAIN = 32
MAX_INCLUDES = 2_000
#: ``$NAME``, ``${NAME}`` or ``${NAME:?message}`` (group 1), or a variable that a service only passes on (group 2).
_NEEDED_VARIABLE = re.compile(r"(?m)\$\{?(\w++)(?!:?[-+])|^[ \t]+(?:- +)?([A-Z][A-Z0-9_]+):?[ \t\r]*$")


class ComposeModel:
    """The merged content of Compose files. A malformed file leaves `root` empty and adds to `problems`.

    `overrides` are the variables from the command line. `start` is the folder in which Compose runs. `scopes` holds the
    variables of each included service. `included` and `extended` record the other files and services that were used.
    `command` supplies further variables and the `replaced` files.
    `shared_problems` apply to every service that is a broker.
    """

    def __init__(
        self,
        files: Sequence[str],
        shared: Sources,
        overrides: Mapping[str, str],
        start: str = "",
        command: ComposeCommand | None = None,
    ) -> None:
        self.files = tuple(files)
        self.folder = folder_of(files[0])
        self.start = start or self.folder
        self.overrides = overrides
        self.sources = shared.fresh()
        self.problems: list[Problem] = []
        self.shared_problems: list[Problem] = []
        self.variables = {**(command.values if command else {}), **overrides}
        self.replaced = command.replaced if command else {}
        self.scopes: dict[str, Mapping[str, str]] = {}
        self.included: set[str] = set()
        self.extended: set[tuple[str, str]] = set()
        self.guesses: list[Guess] = []
        self.name = ""
        self.root = Table()
        self._includes = 0
        try:
            sources = [self._open(file, self.folder) for file in files]
            if command:
                for names in (command.loaded, command.env_files):
                    self.variables = self._with_env([self._open(name, self.folder) for name in names], self.variables)
            self.problems.clear()  # A loaded file may be a script, whose other lines set nothing.
            if not (command and command.env_files):  # `--env-file` replaces `.env`.
                for folder in dict.fromkeys((self.start, self.folder)):
                    self.variables = self._with_env(self._dot_env(folder), self.variables)
                if not self._dot_env(self.start) and not self._dot_env(self.folder):
                    self._add_sample(sources)
            self.name = self._project_name(sources)
            self.root = self._load(sources, {**self.variables, "COMPOSE_PROJECT_NAME": self.name}, ())
            self.shared_problems += unlisted_keys("compose", "top", self.root)
        except Invalid as error:
            self.problems.append(error.problem)

    @property
    def services(self) -> Table:
        """Return the service definitions by name."""
        return self.root.table("services")

    def sample_values(self, file: str, variables: Mapping[str, str], *, raw: bool = False) -> dict[str, Scalar] | None:
        """Return the assignments of the sample for an absent file, or None if it has none. Record the guess."""
        sample = sample_for(file, self.sources.access, self.overrides)
        if sample is None:
            return None
        # A sample may have lines of prose, which are no fault of the project.
        values = read_env(self._open(sample, folder_of(sample)), variables, [], raw=raw, is_sample=True)
        self.guesses.append(sample_guess(sample, file))
        return values

    def _add_sample(self, sources: Sequence[PackagingFile]) -> None:
        """Read the sample of an absent ``.env``, if the files use one of its variables without a default."""
        text = "\n".join(re.sub(r"(?m)^\s*#.*|\$\$", "", source.text.text) for source in sources)
        needed = {name for names in _NEEDED_VARIABLE.findall(text) for name in names if name} - self.variables.keys()
        values = self.sample_values(join(self.folder, ".env"), self.variables) if needed else None
        if values is not None and needed.isdisjoint(values):
            self.guesses.pop()
        elif values is not None:
            # A blank value leaves the default of its variable in force.
            self.variables = {name: assigned(at) for name, at in values.items() if not is_blank(at)} | self.variables

    def _open(self, file: str, folder: str) -> PackagingFile:
        try:
            return self.sources.open(file, folder)
        except OSError as error:
            text = self.sources.texts[file] = Text("")
            raise Invalid(Scalar("", PackagingFile(file, text, folder)), error.strerror or str(error)) from error

    def _dot_env(self, folder: str) -> list[PackagingFile]:
        file = join(folder, ".env")
        return [self._open(file, folder)] if exists(self.sources.access, file) else []

    def _scope(self, source: PackagingFile, variables: Mapping[str, str]) -> dict[str, str]:
        return {
            "PWD": "." if source.folder == self.start else f"./{os.path.relpath(self.start, source.folder)}",
            **variables,
        }

    def _with_env(self, files: Sequence[PackagingFile], variables: Mapping[str, str]) -> dict[str, str]:
        values: dict[str, str] = {}
        for source in files:
            self.problems += self.sources.encoding_problems(source)
            assignments = read_env(source, self._scope(source, {**values, **variables}), self.problems)
            values.update((name, assigned(value)) for name, value in assignments.items())
        return {**values, **variables}

    def _parse(self, source: PackagingFile) -> list[Table]:
        if source not in self.sources.parsed:
            self.sources.parsed[source] = [_upgrade(document) for document in parse(source)]
        return self.sources.parsed[source]

    def _project_name(self, sources: Sequence[PackagingFile]) -> str:
        name = os.path.basename(os.path.abspath(self.folder))
        for source in sources:
            for document in self._parse(source):
                if written := document.scalar("name"):
                    interpolated = interpolate(written, self.variables)
                    if interpolated.value and not interpolated.unset:
                        name = interpolated.value
        return re.sub(r"[^a-z0-9_-]", "", (self.variables.get("COMPOSE_PROJECT_NAME") or name).lower()).lstrip("_-")

    def _documents(self, source: PackagingFile, variables: Mapping[str, str]) -> list[Table]:
        scope = self._scope(source, variables)
        documents = [rewritten(document, lambda _, text: interpolate(text, scope)) for document in self._parse(source)]
        for document in documents:
            services = document.table("services")
            for name in services:
                normalise(services.table(name))
        return documents

    def _load(self, sources: Sequence[PackagingFile], variables: Mapping[str, str], chain: tuple[str, ...]) -> Table:
        root = Table()
        for source in sources:
            for content in self._documents(source, variables):
                included = Table()
                for entry in content.entries("include"):
                    included = merge(included, self._include(entry, variables, (*chain, source.file)))
                content.pop("include", None)
                document = merge(included, content)
                services = document.table("services")
                files = {source.file: services}
                for name in services:
                    self._extend(source.file, name, files, variables, 0)
                root = merge(root, document)
        return root

    def _follow(self, paths: Sequence[Scalar], what: str) -> list[PackagingFile]:
        return [source for path in paths if (source := self.sources.follow(path, what, self.problems))]

    def _include(self, entry: Scalar | Table, variables: Mapping[str, str], chain: tuple[str, ...]) -> Table:
        """Load one entry of ``include`` with its own project folder and env files.

        `chain` holds the files that lead to the entry. Raise `Invalid` for a cycle or for too many includes.
        """
        entry = table_of(path=entry) if isinstance(entry, Scalar) else entry
        sources = self._follow(entry.scalars("path"), "included Compose file")
        if not sources:
            return Table()
        self._includes += 1
        if any(source.file in chain for source in sources):
            raise Invalid(entry.at["path"], phrase("include-cycle"))
        if len(chain) > MAX_CHAIN or self._includes > MAX_INCLUDES:
            raise Invalid(entry.at["path"], phrase("include-limit", levels=MAX_CHAIN, files=MAX_INCLUDES))
        self.included.update(source.file for source in sources)
        written = entry.scalar("project_directory")
        folder = written.path() if written else sources[0].folder
        if folder is None:
            raise Invalid(entry.at["project_directory"], phrase("unknown-project-directory"))
        paths = entry.scalars("env_file")
        scope = self._with_env(self._follow(paths, "environment file") if paths else self._dot_env(folder), variables)
        root = self._load([source._replace(folder=folder) for source in sources], scope, chain)
        for name in root.table("services"):
            self.scopes.setdefault(name, scope)
        return root

    def _extend(self, file: str, name: str, files: dict[str, Table], variables: Mapping[str, str], depth: int) -> Table:
        """Resolve ``extends`` for one service. `files` caches the services of each file."""
        service = files[file].table(name)
        extends = service.table("extends")
        if not extends:
            return service
        if depth > MAX_CHAIN:
            raise Invalid(service.at["extends"], phrase("extends-limit", limit=MAX_CHAIN))
        other, parent = file, extends.string("service")
        if path := extends.scalar("file"):
            source = self.sources.follow(path, "extended Compose file", self.problems)
            if source is None:
                return service
            other = source.file
            self.extended.add((other, parent))
            if other not in files:
                files[other] = Table()
                for document in self._documents(source, variables):
                    files[other] = merge(files[other], document.table("services"), ("services",))
        if parent not in files[other]:
            raise Invalid(service.at["extends"], phrase("unknown-extended-service", parent=parent))
        merged = merge(self._extend(other, parent, files, variables, depth + 1), service, ("services", name))
        del merged["extends"]
        files[file][name] = merged
        return merged


def _upgrade(document: Table) -> Table:
    """Convert a version 1 file, whose services are at the top level."""
    services = [value for key, value in document.items() if isinstance(value, Table) and not key.startswith("x-")]
    if "services" in document or len(services) < len(document):
        return document
    if not any(isinstance(service.get("image") or service.get("build"), Scalar) for service in services):
        return document
    return Table([(next(iter(document.at.values())).with_value("services"), document)])

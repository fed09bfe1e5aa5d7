"""Finds and loads the files of an Ansible project."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager

from momlint.base.access import Access, reason
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.filesystem import exists
from momlint.formats.known_products import Products
from momlint.source.decoding import Text, decode
from momlint.source.value_parsing import parse_values
from momlint.source.values import Invalid, Scalar, Source, Table, Value, folder_of, join

VAULT = "$ANSIBLE_VAULT"
_SUFFIXES = ("", ".yml", ".yaml", ".json")


class Repository:
    """The files that one project has read, and their problems."""

    def __init__(self, access: Access, products: Products) -> None:
        self.access = access
        self.products = products
        #: Matches a word that names a broker.
        self.broker_word = re.compile(products.ansible.words, re.IGNORECASE)
        self.texts: dict[str, Text] = {}
        self.problems: list[Problem] = []
        #: The files and templates that tasks put on a broker's host.
        self.installed: set[str] = set()
        #: The sources of all `copy` and `template` tasks that ran.
        self.copied: set[str] = set()
        self._documents: dict[str, Value] = {}
        self._variables: dict[str, list[Table]] = {}

    def report(self, problem: Problem) -> None:
        """Record a problem once, however many hosts have it."""
        if problem not in self.problems:
            self.problems.append(problem)

    @contextmanager
    def reporting(self) -> Iterator[None]:
        """Record malformed input and continue after the block."""
        try:
            yield
        except Invalid as error:
            self.report(error.problem)

    def source(self, file: str) -> Source:
        """Read a file. Raise `Invalid` if that fails."""
        if file not in self.texts:
            try:
                self.texts[file] = decode(self.access.read(file))[0]
            except OSError as error:
                self.texts[file] = Text("")
                raise Invalid(Scalar("", self.source(file)), reason(error)) from error
        return Source(file, self.texts[file], folder_of(file))

    def preview(self, file: str) -> str:
        """Return the text of a file without making it an input. An unreadable file becomes a problem."""
        is_input = file in self.texts
        with self.reporting():
            self.source(file)
            return (self.texts[file] if is_input else self.texts.pop(file)).text
        return ""

    def document(self, file: str) -> Value:
        """Return the content of a YAML file, or None if it is malformed or encrypted."""
        if file not in self._documents:
            self._documents[file] = None
            with self.reporting():
                source = self.source(file)
                if not source.text.text.startswith(VAULT):
                    self._documents[file] = next(iter(parse_values(source)), None)
                elif not holds_secrets(file):
                    help_ = "move the secrets to a file named `vault.yml`, and keep the other variables unencrypted"
                    self.report(Scalar("", source).problem(phrase("encrypted-file"), help_))
        return self._documents[file]

    def variables(self, stem: str) -> list[Table]:
        """Return the variables in the file or folder `stem`. The file's suffix is optional."""
        if stem not in self._variables:
            files = self.walk(stem) or filter(None, [self.yaml_file(stem)])
            documents = (self.document(file) for file in files if os.path.splitext(file)[1] in _SUFFIXES)
            self._variables[stem] = tables(list(documents))
        return self._variables[stem]

    def yaml_file(self, stem: str) -> str | None:
        """Return the file that is named `stem`, with or without a suffix."""
        return self.first(stem + suffix for suffix in _SUFFIXES)

    def first(self, files: Iterable[str]) -> str | None:
        """Return the first file that exists below the root."""
        return next((file for file in files if file.isprintable() and exists(self.access, file)), None)

    def children(self, folder: str) -> list[str]:
        """Return the visible entries of a folder below the root. Any other path has none."""
        if not (os.path.isdir(folder) and self.access.has(folder) and os.access(folder, os.R_OK)):
            return []
        return [join(folder, name) for name in sorted(os.listdir(folder)) if name[0] != "." and name[-1] != "~"]

    def walk(self, folder: str) -> list[str]:
        """Return the files below a folder, without following nested links to folders."""
        paths = (path for path in self.children(folder) if not (os.path.islink(path) and os.path.isdir(path)))
        return [file for path in paths for file in (self.walk(path) if os.path.isdir(path) else [path])]

    def ancestors(self, folder: str) -> list[str]:
        """Return a folder and up to three of its parents below the root."""
        return [parent for depth in range(4) if self.access.has(parent := join(folder, "../" * depth))]

    def role(self, name: Scalar, folders: Sequence[str]) -> str | None:
        """Return the folder of a role. `folders` has the including roles and then the playbook's folder."""
        parents = self.ancestors(folders[-1])
        bases = [join(folders[-1], "roles"), *self.setting(folders[-1], "roles_path"), join(folders[0], "..")]
        bases += [*(join(parent, "roles") for parent in parents), folders[-1]]
        paths = [join(base, one) for one in (name.value, name.value.rpartition(".")[2]) for base in bases]
        # A role's own test playbook uses the name under which the role is published.
        paths += [one for one in parents if self.broker_word.search(name.value) and os.path.isdir(join(one, "meta"))]
        for path in paths:
            is_other = path not in folders[:-1] or os.path.basename(path) == name.value
            if is_other and any(self.children(join(path, part)) for part in ("tasks", "meta", "defaults", "vars")):
                return join(folders[-1], os.path.relpath(path, folders[-1])) if os.path.isabs(path) else path
        if self.broker_word.search(name.value) and not re.search("exporter|client|2mqtt", name.value):
            help_ = "install it in the `roles` folder next to the playbook"
            self.report(name.problem(phrase("role-missing", name=name.value), help_))
        return None

    def setting(self, folder: str, key: str) -> list[str]:
        """Return the paths in a setting of the nearest ``ansible.cfg``."""
        file = self.first(join(one, "ansible.cfg") for one in self.ancestors(folder))
        with self.reporting():
            if file and (match := re.search(rf"(?m)^{key} *[=:]([^;\n]+)", self.source(file).text.text)):
                paths = (path.strip() for path in re.split("[,:]", match[1]))
                return [join(folder_of(file), path) for path in paths if path and not os.path.isabs(path)]
        return []


def holds_secrets(file: str) -> bool:
    """Return whether the name of a variable file suggests that it holds only secrets."""
    return re.search("(?i)vault|secret|passw|cred|crypt", os.path.basename(file)) is not None


def as_list(value: Value) -> list[Value]:
    """Return a list as it is, and any other value as a list of one."""
    return value if isinstance(value, list) else [] if value is None else [value]


def tables(value: Value) -> list[Table]:
    """Return the non-empty mappings in a list, or the mapping itself."""
    return [one for one in as_list(value) if isinstance(one, Table) and one]

"""Finds and loads the files of an Ansible project."""

from __future__ import annotations

import copy
import os
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase
from functools import lru_cache

from momlint.base.access import Access, reason
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.known_products import Products
from momlint.source.decoding import Text, decode
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, as_list, folder_of, join
from momlint.source.yaml_values import parse_values

VAULT = "$ANSIBLE_VAULT"
_SUFFIXES = ("", ".yml", ".yaml", ".json")
_CREDENTIALS = ("_pass", "password", "passwd", "secret", "token", "cookie")


class UnreadVariables:
    """Variables that momlint cannot read. Without `names`, they may have any name.

    The `problem` is reported only if a task that configures a broker depends on one of them.
    """

    def __init__(self, problem: Problem, names: Collection[str] | None = None) -> None:
        self.problem = problem
        self.names = names
        self._patterns = [name for name in names or () if "*" in name]

    def may_set(self, name: str) -> bool:
        """Return whether the unread variables may set `name`. Ignore credentials, which cannot affect routing."""
        if self.names is None or name in self.names or (self._patterns and _fits(name, *self._patterns)):
            return not name.endswith(_CREDENTIALS)
        return False


@lru_cache(maxsize=4096)
def _fits(name: str, *patterns: str) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)


class AnsibleRepository:
    """The files that one project has read, and their problems."""

    def __init__(self, access: Access, products: Products) -> None:
        self.access = access
        self.products = products
        #: Matches a word that names a broker.
        self.broker_word = re.compile(products.ansible.words, re.IGNORECASE)
        self._texts: dict[str, Text] = {}
        self._documents: dict[str, Value | UnreadVariables | Invalid] = {}
        self._children: dict[str, list[str]] = {}
        self._walks: dict[str, list[str]] = {}
        self._globs: dict[str, list[str]] = {}
        self._is_file: dict[str, bool] = {}
        self._variable_files: dict[str, list[str]] = {}
        self._roles: dict[tuple[str, ...], str | None] = {}
        self._missing: dict[str, UnreadVariables] = {}
        self._reset()

    def _reset(self) -> None:
        self.texts: dict[str, Text] = {}
        self.problems: list[Problem] = []
        #: The files and templates that tasks put on a broker's host.
        self.installed: set[str] = set()
        #: The sources of all `copy` and `template` tasks that ran.
        self.copied: set[str] = set()

    def fresh(self) -> AnsibleRepository:
        """Return a repository that has read nothing. It shares the parsed files, whose values keep their identity."""
        other = copy.copy(self)
        other._reset()
        return other

    def add(self, other: AnsibleRepository) -> None:
        """Record what another repository has read and reported."""
        self.texts |= other.texts
        self.installed |= other.installed
        self.copied |= other.copied
        for problem in other.problems:
            self.report(problem)

    def report(self, problem: Problem) -> None:
        """Record a problem once, however many hosts have it."""
        if not any(known.file == problem.file and known == problem for known in self.problems):
            self.problems.append(problem)

    @contextmanager
    def reporting(self) -> Iterator[None]:
        """Record malformed input and continue after the block."""
        try:
            yield
        except Invalid as error:
            self.report(error.problem)

    def source(self, file: str) -> PackagingFile:
        """Read a file. Raise `Invalid` if that fails."""
        if file not in self._texts:
            try:
                self._texts[file] = decode(self.access.read(file))[0]
            except OSError as error:
                self.texts[file] = Text("")
                raise Invalid(
                    Scalar("", PackagingFile(file, self.texts[file], folder_of(file))), reason(error)
                ) from error
        self.texts[file] = self._texts[file]
        return PackagingFile(file, self.texts[file], folder_of(file))

    def preview(self, file: str) -> str:
        """Return the text of a file without making it an input. An unreadable file becomes a problem."""
        is_input = file in self.texts
        with self.reporting():
            self.source(file)
            return (self.texts[file] if is_input else self.texts.pop(file)).text
        return ""

    def document(self, file: str) -> Value:
        """Return the content of a YAML file. Report it, and return None, if it is malformed or encrypted."""
        content = self._load(file)
        if isinstance(content, UnreadVariables | Invalid):
            self.report(content.problem)
            return None
        return content

    def variable_file(self, file: str) -> list[Table | UnreadVariables]:
        """Return the variables in a file."""
        content = self._load(file)
        if isinstance(content, Invalid):
            self.report(content.problem)
            return []
        if isinstance(content, UnreadVariables):
            return [] if holds_secrets(file) else [content]
        return [*tables(content)]

    def variables(self, stem: str) -> list[Table | UnreadVariables]:
        """Return the variables in the file or folder `stem`. The file's suffix is optional."""
        if stem not in self._variable_files:
            files = self.walk(stem) or filter(None, [self.yaml_file(stem)])
            self._variable_files[stem] = [file for file in files if os.path.splitext(file)[1] in _SUFFIXES]
        return [layer for file in self._variable_files[stem] for layer in self.variable_file(file)]

    def _load(self, file: str) -> Value | UnreadVariables | Invalid:
        try:
            source = self.source(file)
            if file in self._documents:
                return self._documents[file]
            if source.text.text.startswith(VAULT):
                help_ = "move the secrets to a file named `vault.yml`, and keep the other variables unencrypted"
                self._documents[file] = UnreadVariables(Scalar("", source).problem(phrase("encrypted-file"), help_))
            else:
                self._documents[file] = next(iter(parse_values(source, _untagged)), None)
        except Invalid as error:
            self._documents[file] = error
        return self._documents[file]

    def yaml_file(self, stem: str) -> str | None:
        """Return the file that is named `stem`, with or without a suffix."""
        return self.first(stem + suffix for suffix in _SUFFIXES)

    def first(self, files: Iterable[str]) -> str | None:
        """Return the first file that exists below the root."""
        for file in files:
            if file not in self._is_file:
                self._is_file[file] = file.isprintable() and exists(self.access, file)
            if self._is_file[file]:
                return file
        return None

    def children(self, folder: str) -> list[str]:
        """Return the visible entries of a folder below the root. Any other path has none."""
        if folder not in self._children:
            is_readable = os.path.isdir(folder) and self.access.has(folder) and os.access(folder, os.R_OK)
            names = sorted(os.listdir(folder)) if is_readable else []
            self._children[folder] = [join(folder, name) for name in names if name[0] != "." and name[-1] != "~"]
        return self._children[folder]

    def glob(self, pattern: str) -> Sequence[str]:
        """Return the files that match a pattern, whose last part may have wildcards."""
        if pattern not in self._globs:
            name, paths = os.path.basename(pattern), self.children(folder_of(pattern))
            matching = (path for path in paths if fnmatchcase(os.path.basename(path), name))
            self._globs[pattern] = [path for path in matching if self.first([path])]
        return self._globs[pattern]

    def walk(self, folder: str) -> list[str]:
        """Return the files below a folder, without following nested links to folders."""
        if folder not in self._walks:
            paths = (path for path in self.children(folder) if not (os.path.islink(path) and os.path.isdir(path)))
            files: list[str] = []
            for path in paths:
                if os.path.isdir(path):
                    files += self.walk(path)
                else:
                    files.append(path)
            self._walks[folder] = files
        return self._walks[folder]

    def ancestors(self, folder: str) -> list[str]:
        """Return a folder and up to three of its parents below the root."""
        return [parent for depth in range(4) if self.access.has(parent := join(folder, "../" * depth))]

    def top_folder(self, folder: str) -> str:
        """Return the outermost of a folder's `ancestors`, or the folder itself if it has none."""
        ancestors = self.ancestors(folder)
        return ancestors[-1] if ancestors else folder

    def role(self, name: Scalar, folders: Sequence[str]) -> str | None:
        """Return the folder of a role. `folders` has the including roles and then the playbook's folder."""
        key = name.value, *folders
        if key not in self._roles:
            self._roles[key] = self._find_role(name, folders)
        return self._roles[key]

    def missing_variables(self, file: str, problem: Problem) -> UnreadVariables:
        """Return the one gap of a variable file that is missing, however many plays name it."""
        return self._missing.setdefault(file, UnreadVariables(problem))

    def missing_role(self, name: Scalar) -> Problem | None:
        """Return the problem of a role that is not in the repository, if its name is that of a broker."""
        if not self.broker_word.search(name.value) or re.search("exporter|client|2mqtt", name.value):
            return None
        help_ = "install it in the `roles` folder next to the playbook"
        return name.problem(phrase("role-missing", name=name.value), help_)

    def _find_role(self, name: Scalar, folders: Sequence[str]) -> str | None:
        """Search the role paths for a folder that has the parts of a role. Return None if there is no such folder.

        For a name such as ``acme.mq.broker``, try the whole name first and then its last part.
        """
        parents = self.ancestors(folders[-1])
        bases = [join(folders[-1], "roles"), *self.setting(folders[-1], "roles_path"), join(folders[0], "..")]
        bases += [*(join(parent, "roles") for parent in parents), folders[-1]]
        paths = [join(base, role_name) for role_name in (name.value, name.value.rpartition(".")[2]) for base in bases]
        # A role's own test playbook uses the name under which the role is published.
        paths += [
            parent for parent in parents if self.broker_word.search(name.value) and os.path.isdir(join(parent, "meta"))
        ]
        for path in paths:
            is_other = path not in folders[:-1] or os.path.basename(path) == name.value
            if is_other and any(self.children(join(path, part)) for part in ("tasks", "meta", "defaults", "vars")):
                return join(folders[-1], os.path.relpath(path, folders[-1])) if os.path.isabs(path) else path
        return None

    def configuration(self, folder: str) -> str | None:
        """Return the nearest ``ansible.cfg``."""
        return self.first(join(parent, "ansible.cfg") for parent in self.ancestors(folder))

    def setting(self, folder: str, key: str) -> list[str]:
        """Return the paths in a setting of the nearest ``ansible.cfg``."""
        file = self.configuration(folder)
        with self.reporting():
            if file and (match := re.search(rf"(?m)^{key} *[=:]([^;\n]+)", self.source(file).text.text)):
                paths = (path.strip() for path in re.split("[,:]", match[1]))
                return [join(folder_of(file), path) for path in paths if path and not os.path.isabs(path)]
        return []


def _untagged(tag: Scalar, value: Value) -> Value:
    """Protect the text under an ``!unsafe`` tag from rendering."""
    if tag.value != "!unsafe" or value is None:
        return value
    if isinstance(value, Scalar):
        return value.with_value(re.sub(r"\{[{%#]", r"{{ '\g<0>' }}", value.value)) if "{" in value.value else value
    if isinstance(value, list):
        return [_untagged(tag, item) for item in value]
    value.update({key: _untagged(tag, item) for key, item in value.items()})
    return value


def holds_secrets(file: str) -> bool:
    """Return whether the name of a variable file suggests that it holds only secrets."""
    return re.search("(?i)vault|secret|passw|cred|crypt", os.path.basename(file)) is not None


def tables(value: Value) -> list[Table]:
    """Return the non-empty mappings in a list, or the mapping itself."""
    return [entry for entry in as_list(value) if isinstance(entry, Table) and entry]

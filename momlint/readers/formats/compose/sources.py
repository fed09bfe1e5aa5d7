"""Opens the packaging files of one project and records their texts.

An absolute host path, such as ``/srv/app/broker/broker.conf``, may lead into the author's checkout. `in_checkout`
recognises that.
"""

from __future__ import annotations

import copy
import errno
import os
import re
from collections import Counter
from dataclasses import replace
from functools import lru_cache

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.known_products import Products
from momlint.source.decoding import Text, decode, is_utf16_or_utf32
from momlint.source.values import PackagingFile, Scalar, Table, folder_of, join

#: The advice for a construct that Compose itself can evaluate.
EXACT_INPUT = "check the output of `docker compose config`"

#: An absolute path at the start of a value, outside the folders that packages install to.
_HOST_PATH = re.compile(
    r"""(?:-|(?:source|file|context)"?:) +["']?((?:~|\$\{HOME\})?/(?!etc/|usr/|run/)[\w./@+-]{1,300})"""
)
_MAX_PATHS = 200


def unset(value: Scalar, what: str) -> Problem:
    """Return the problem that `what` depends on the unset variable in a value."""
    problem = value.unknown(what)
    return replace(problem, help=f"{problem.help}; or {EXACT_INPUT}")


class Sources:
    """The files that one project has opened."""

    def __init__(self, access: Access, products: Products) -> None:
        self.access = access
        self.products = products
        self.texts: dict[str, Text] = {}
        #: The documents of each file. They are never changed.
        self.parsed: dict[PackagingFile, list[Table]] = {}
        self._decoded: dict[str, Text] = {}
        #: The opened files that are encoded in UTF-16 or UTF-32.
        self._wide: set[str] = set()

    def fresh(self) -> Sources:
        """Return the sources of another project. It has opened nothing, and shares the parsed files."""
        other = copy.copy(self)
        other.texts = {}
        return other

    def open(self, file: str, folder: str | None = None) -> PackagingFile:
        """Read a file whose relative paths start at `folder` (by default, its own). Raise `OSError` on failure."""
        if file not in self._decoded:
            data = self.access.read(file)
            text, _, is_text = decode(data)
            if not is_text:
                raise OSError(errno.EINVAL, phrase("not-text"))
            self._decoded[file] = text
            if is_utf16_or_utf32(data):
                self._wide.add(file)
        return PackagingFile(file, self.texts.setdefault(file, self._decoded[file]), folder or folder_of(file))

    def encoding_problems(self, env_file: PackagingFile) -> list[Problem]:
        """Return the problem of an opened environment file whose encoding Compose refuses."""
        if env_file.file not in self._wide:
            return []
        return [Scalar("", env_file, 0, 1).problem(phrase("env-file-not-utf8"), "save the file as UTF-8")]

    def follow(
        self, path: Scalar, what: str, problems: list[Problem], start: str | None = None
    ) -> PackagingFile | None:
        """Read the file that `path` names, relative to `start` if given. On failure, add a problem about `what`."""
        if path.unset:
            problems.append(unset(path, f"the path of the {what}"))
            return None
        why = phrase("not-in-repository")
        if file := in_checkout(path, self.access).path(start):
            try:
                return self.open(file)
            except FileNotFoundError:
                why = phrase("does-not-exist")
            except OSError as error:
                why = error.strerror or str(error)
        problems.append(
            path.problem(
                phrase("source-not-read", what=what, path=path.value, why=why),
                "provide the file at a relative path before you run momlint; `--root` widens the readable folder"
                + ("" if what in ("Dockerfile", "build context") else f"; or {EXACT_INPUT}"),
            )
        )
        return None


def in_checkout(path: Scalar, access: Access) -> Scalar:
    """Return a path relative to its project if it starts with the project's folder on the host, or else unchanged."""
    if os.path.isabs(path.value) and "\0" not in path.value and access.has(path.value):
        # `docker compose config` writes every path like this.
        return path.with_value(f"./{os.path.relpath(path.value, path.source.folder)}")
    if path.value.startswith(("/", "~/", "${HOME}/")):
        file_text = path.source.text.text
        prefix = _host_folder(file_text, path.source.folder, access)
        if prefix and path.value.startswith(prefix):
            return path.with_value(f"./{path.value.removeprefix(prefix)}")
    return _below_own_name(path, access)


def _below_own_name(path: Scalar, access: Access) -> Scalar:
    """Make a path relative if it contains the name of the project's folder, followed by one of the project's files.

    This applies only to a path in a home folder or on a Windows drive, and only if the project's folder is not the
    root of the files that momlint may read.
    """
    folder, text = path.source.folder, re.sub(r"\\+", "/", path.value)
    is_in_home_or_drive = re.match(r"[A-Za-z]:/|/(?:home|Users)/|~/", text)
    if not is_in_home_or_drive or not access.has(join(folder, "..")):
        return path
    _, found, rest = text.rpartition(f"/{os.path.basename(os.path.abspath(folder))}/")
    short = path.with_value(f"./{rest}")
    if found and (file := short.path()) and exists(access, file):
        return short
    return path


@lru_cache(maxsize=1)
def _host_folder(text: str, folder: str, access: Access) -> str:
    """Return the project's folder on the host, judging by the paths in a Compose file, or ``""`` if it is unclear.

    A prefix of a path scores if the rest of the path exists in `folder`, with one point for each segment of the rest.
    For example, ``/srv/app/`` scores 2 for ``/srv/app/broker/broker.conf`` if ``broker/broker.conf`` exists.
    """
    scores: Counter[str] = Counter()
    for path in sorted(set(_HOST_PATH.findall(text.replace("$HOME/", "${HOME}/"))))[:_MAX_PATHS]:
        parts = path.split("/")
        for index in range(2, len(parts)):
            if exists(access, join(folder, "/".join([".", *parts[index:]]))):
                scores["/".join([*parts[:index], ""])] += len(parts) - index
    ranked = scores.most_common(2)
    if not ranked:
        return ""
    prefix, best_score = ranked[0]
    is_tied = len(ranked) > 1 and ranked[1][1] == best_score
    # A single file name is too weak, because the host may have another file of that name.
    is_too_weak = best_score <= 1
    return "" if is_tied or is_too_weak else prefix

"""Opens the packaging files of one project and records their texts."""

from __future__ import annotations

import copy
import errno
from dataclasses import replace

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.compose.checkout import in_checkout
from momlint.readers.formats.known_products import Products
from momlint.source.decoding import Text, decode, is_utf16_or_utf32
from momlint.source.values import PackagingFile, Scalar, Table, folder_of

#: The advice for a construct that Compose itself can evaluate.
EXACT_INPUT = "check the output of `docker compose config`"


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

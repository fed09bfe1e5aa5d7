"""Reads a file only if it passes a test, for searches that rule out most files of a repository.

A run depends only on the fact that the other files fail the test, so an edit that leaves them failing invalidates
nothing. A later run does not open them while they are unchanged.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TypeAlias

from momlint.base.access import Access, read_regular
from momlint.base.literals import has_match
from momlint.base.progress import announce
from momlint.base.read_cache import keep_content, kept_content, once_per_run
from momlint.base.recording import Recording, note_ruled_out, note_search, note_use, was_ruled_out

#: A pure function of an argument and a file's content. `momlint.run.cache.steps` must know it.
ContentTest: TypeAlias = Callable[[str, bytes], bool]


class NameTest:
    """Wraps a top-level, pure function of a file's base name. The cache repeats it on each added or removed file."""

    def __init__(self, function: Callable[[str], bool]) -> None:
        self.accepts = function
        self._name = f"{function.__module__}:{function.__name__}"

    def note(self, pattern: str | bytes = b"") -> None:
        """State that the run depends on which files pass the test, and match a pattern in their path or content.

        The cache stores the pattern, so it must hold no secret.
        """
        if Recording.running:
            encoded = pattern.encode() if isinstance(pattern, str) else pattern
            Recording.running.searches.add((self._name, encoded.decode("latin-1")))


class SearchedFiles(Mapping[str, bytes]):
    """The contents of the readable `files`, which all pass the test `names`. Many searches share them.

    A run depends on a content only if it is looked up, or if a search returns it.
    """

    def __init__(self, files: Iterable[str], names: NameTest, access: Access) -> None:
        self._names = names
        self._contents: dict[str, bytes] = {}
        for file in files:
            with contextlib.suppress(OSError):  # Discovery reports an unreadable input.
                access.check(file)
                replacement = access.content_instead(file)
                self._contents[file] = _searched_content(file, access.most) if replacement is None else replacement

    def __getitem__(self, file: str) -> bytes:
        data = self._contents[file]
        note_use(file)
        return data

    def __contains__(self, file: object) -> bool:
        return file in self._contents

    def __iter__(self) -> Iterator[str]:
        return iter(self._contents)

    def __len__(self) -> int:
        return len(self._contents)

    def search(self, pattern: bytes, matches: Callable[[bytes], object]) -> dict[str, bytes]:
        """Return the contents that `matches` accepts. The pattern must match all UTF-8 text that it accepts."""
        self._names.note(pattern)
        return {file: self[file] for file, data in self._contents.items() if matches(data)}


@once_per_run
def _searched_content(file: str, max_bytes: int) -> bytes:
    data = kept_content(file)
    if data is None or len(data) > max_bytes:
        data = read_regular(file, max_bytes)
        note_search(file)
    return data


def read_if(test: ContentTest, argument: str, file: str, access: Access) -> bytes | None:
    """Return a file's content, or None if it fails the test. Raise `OSError` like `Access.read`.

    The cache stores the argument, so it must hold no secret.
    """
    access.check(file)
    replacement = access.content_instead(file)
    passes = _passes(test, argument, file, access.most) if replacement is None else test(argument, replacement)
    return access.read(file) if passes else None


@once_per_run
def _passes(test: ContentTest, argument: str, file: str, max_bytes: int) -> bool:
    if (data := kept_content(file)) is not None:
        return test(argument, data)
    question = f"{test.__name__} {argument}"
    if was_ruled_out(file, question):
        return False
    announce("searching", file)
    data = read_regular(file, max_bytes)
    if test(argument, data):
        keep_content(file, data)
        return True
    # The content is not kept, so the recording sees any later reader.
    note_search(file)
    note_ruled_out(file, question)
    return False


def read_if_matching(pattern: str, file: str, access: Access) -> bytes | None:
    """Return a file's content, or None unless a regular expression matches a part of it."""
    return read_if(has_match, pattern, file, access)

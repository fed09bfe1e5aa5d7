"""Reads a file only if it passes a test, for searches that rule out most files of a repository.

A run depends only on the fact that the other files fail the test, so an edit that leaves them failing invalidates
nothing. A later run does not open them while they are unchanged.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from momlint.base.access import Access, read_regular
from momlint.base.literals import has_match
from momlint.base.progress import announce
from momlint.base.read_cache import keep_content, kept_content, once_per_run
from momlint.base.recording import note_ruled_out, note_search, was_ruled_out

#: A pure function of an argument and a file's content. `momlint.cache.evidence` must know it.
ContentTest: TypeAlias = Callable[[str, bytes], bool]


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

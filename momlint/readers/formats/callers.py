"""Finds the files that may pass values to a Terraform module or a CloudFormation template."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Generic, TypeVar

from momlint.base.access import Access
from momlint.base.read_cache import Parsed
from momlint.base.screening import NameTest, read_if_matching
from momlint.base.tracing import note_queries, untraced
from momlint.readers.formats import unread
from momlint.readers.formats.filesystem import files_below, root_of
from momlint.readers.formats.registry import DOCUMENT_SUFFIXES
from momlint.source.decoding import decode

#: Scripts, CI jobs, build files and settings that `unread` does not know as packaging.
_OTHER_NAMES = re.compile(r"\.env|.*\.(?:env|envrc|toml|ini|params|parameters|[jt]s|go)$|.*file(?:\.\w+)?$")
_COMMENT = re.compile(r"(?m)^[ \t]*(?:#|//).*")

T = TypeVar("T")


class CachedSearch(Generic[T]):
    """Memoises a function that searches a root folder. It takes the folder, an `Access` and further strings.

    A cached step depends on the result of a search, and not on the files that the search has read. The cache stores the
    arguments to repeat the search, so they must hold no secret.
    """

    def __init__(self, function: Callable[..., T]) -> None:
        self._function = function
        self._name = f"{function.__module__}:{function.__name__}"
        self._found: Parsed[T] = Parsed()

    def __call__(self, top: str, access: Access, *arguments: str) -> T:
        """Return the result of the function, which the caller must not modify."""
        note_queries([("search", self._name, top, *arguments)])
        with untraced():
            found = self._found.get((top, arguments), access.most)
            if found is None:
                found = self._function(top, access, *arguments)
                self._found.put((top, arguments), access.most, found)
        return found


def files_matching(pattern: str, near: str, access: Access) -> Mapping[str, str]:
    """Call `files_matching_below` for the root folder of the file `near`."""
    return files_matching_below(root_of(near, access), access, pattern)


@CachedSearch
def files_matching_below(top: str, access: Access, pattern: str) -> Mapping[str, str]:
    """Return the texts, without comment lines, of the files whose path or content matches `pattern`.

    The search skips documents and excluded files.
    """
    found, search = {}, re.compile(pattern.encode()).search
    for file in files_below(top, _may_call, access.excludes, matching=pattern):
        # Discovery reports an unreadable input, and a link that leaves the root is never opened.
        with contextlib.suppress(OSError):
            data = access.read(file) if search(os.fsencode(file)) else read_if_matching(pattern, file, access)
            if data is not None:
                found[file] = _COMMENT.sub("", decode(data)[0].text)
    return found


def assignments(name: str, text: str) -> list[str]:
    """Return the rest of the line after each ``NAME=``, ``NAME:`` or ``"NAME":`` in a text."""
    return re.findall(
        rf"""{re.escape(name)}(?<![\w.$-]{re.escape(name)})\\?["']?[ \t]*[=:](?![=:])[ \t]*(?=(.{{0,500}}))""", text
    )


@NameTest
@lru_cache(maxsize=1 << 14)
def _may_call(name: str) -> bool:
    name = name.lower()
    if name.endswith(DOCUMENT_SUFFIXES) or unread.is_ignored(name):
        return False
    return unread.may_matter(name) or _OTHER_NAMES.match(name) is not None

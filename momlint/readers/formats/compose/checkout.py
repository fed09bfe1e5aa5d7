"""Recognises absolute host paths that lead into the author's checkout, such as ``/srv/app/broker/broker.conf``."""

from __future__ import annotations

import os
import re
from collections import Counter
from functools import lru_cache

from momlint.base.access import Access
from momlint.readers.formats.filesystem import exists
from momlint.source.values import Scalar, join

#: An absolute path at the start of a value, outside the folders that packages install to.
_HOST_PATH = re.compile(
    r"""(?:-|(?:source|file|context)"?:) +["']?((?:~|\$\{HOME\})?/(?!etc/|usr/|run/)[\w./@+-]{1,300})"""
)
_MAX_PATHS = 200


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

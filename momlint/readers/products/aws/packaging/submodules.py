"""Finds the Git submodules that are not checked out, and that may hold templates or modules."""

from __future__ import annotations

import glob
import re
from collections.abc import Iterator

from momlint.base.access import Access
from momlint.readers.formats.filesystem import exists, open_source, root_of
from momlint.readers.products.aws.symbols import words_in
from momlint.source.values import Scalar, join

#: A line of ``.gitmodules`` such as ``path = infra/shared``. The group is the path.
_PATH = re.compile(r"(?m)^[ \t]*path[ \t]*=[ \t]*(.*\S)")
#: Words in the path of a submodule that holds infrastructure, and not a library.
_INFRASTRUCTURE = frozenset(
    {"cfn", "cloudformation", "deploy", "deployment", "iac", "infra", "infrastructure", "serverless"}
    | {"stack", "stacks", "template", "templates", "terraform"}
)


def absent_submodules(file: str, access: Access) -> Iterator[Scalar]:
    """Yield the path of each empty or missing submodule in the repository of a file, located in ``.gitmodules``."""
    root = root_of(file, access)
    index = join(root, ".gitmodules")
    if not exists(access, index):
        return
    source = open_source(index, access)
    for path in _PATH.finditer(source.text.text):
        if not access.find(f"{glob.escape(join(root, path[1]))}/*"):
            yield Scalar(path[1], source, *path.span(1))


def holds_infrastructure(path: str) -> bool:
    """Return whether the path of a submodule suggests that it holds templates or modules."""
    return not _INFRASTRUCTURE.isdisjoint(words_in(path))

"""Finds the root modules that may configure brokers, without parsing the others."""

from __future__ import annotations

import glob
import os
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.search import reachable
from momlint.readers.formats.distributions import fewest_keywords
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.terraform import VARIABLE_SUFFIXES
from momlint.source.decoding import decode
from momlint.source.values import folder_of, join

#: A module needs one of these, or a keyword of a product, to configure a broker.
_KEYWORDS = ("mq", "templatefile", "template_file", "aws_ecs_task")
#: The source of a local module outside a line comment, such as ``source = "../broker"``. Group 1 is the path.
_LOCAL_SOURCE = re.compile(rb'(?m)^[^#/\n]{0,200}?\bsource[ \t]*=[ \t]*"(\.\.?(?:/[^"\n\0]*)?)"')


class Root(NamedTuple):
    """A module, and the variable files outside any module that are nearest to it."""

    folder: str
    #: The module's own files among the inputs, with the main file first.
    files: tuple[str, ...]
    variable_files: list[str]
    #: Whether another module calls it.
    is_called: bool = False


def find_roots(files: Sequence[str], access: Access, products: Products) -> Iterator[Root]:
    """Yield the relevant modules among the folders of `files`."""
    if all(file.endswith(VARIABLE_SUFFIXES) for file in files):
        # A variable file that is named on its own stands for the module next to it.
        files = [
            name for folder in sorted({*map(folder_of, files)}) for name in access.find(f"{glob.escape(folder)}/*.tf")
        ]
    calls: dict[str, set[str]] = defaultdict(set)
    files_by_folder: dict[str, list[str]] = defaultdict(list)
    relevant: set[str] = set()
    keywords = keywords_of(products)
    for file in files:
        if not file.endswith(VARIABLE_SUFFIXES):
            folder, data = join("", folder_of(file)), access.read(file)
            files_by_folder[folder].append(file)
            if b"\0" in data:
                data = decode(data)[0].text.encode()
            calls[folder].update(local_calls(folder, data))
            is_shared = (adapter.is_shared(data) for adapter in products.terraform.adapters)
            if any(word in data for word in keywords) or any(is_shared):
                relevant.add(folder)
    reached = {folder: {*reachable([folder], lambda caller: calls.get(caller, ()))} for folder in calls}
    # A module that calls itself has no root, so it counts as one.
    called = {callee for folder, below in reached.items() for callee in below if folder not in reached.get(callee, ())}
    modules = {
        folder: Root(folder, _main_first(files_by_folder[folder]), [], is_called=folder in called) for folder in calls
    }
    roots = [module for module in modules.values() if not module.is_called]
    assign_variable_files([file for file in files if join("", folder_of(file)) not in calls], roots)
    for folder, below in reached.items():
        if any(module in relevant or module not in calls for module in below):
            yield modules[folder]


def local_calls(folder: str, data: bytes) -> list[str]:
    """Return the folders of the local modules that a file in `folder` calls."""
    sources = _LOCAL_SOURCE.findall(data) if b"module" in data else ()
    return [join(folder, os.fsdecode(source)) for source in sources]


def _main_first(files: Sequence[str]) -> tuple[str, ...]:
    return tuple(sorted(files, key=lambda file: (os.path.basename(file) != "main.tf", file)))


def keywords_of(products: Products) -> list[bytes]:
    """Return the words of which a module needs one to configure a broker."""
    types = (type_.removeprefix("data.") for adapter in products.terraform.adapters for type_ in adapter.types)
    names = [provider.name for provider in products.terraform.providers]
    names += (source for adapter in products.terraform.adapters for source in adapter.modules)
    keywords = [word.encode() for word in fewest_keywords((*_KEYWORDS, *products.distributions.keywords))]
    return keywords + [word for word in map(str.encode, (*types, *names)) if not any(part in word for part in keywords)]


def assign_variable_files(variable_files: Sequence[str], roots: Sequence[Root]) -> None:
    """Give each file to the nearest root above it, or to the roots at most two levels below a folder above it."""
    exact = {os.path.abspath(root.folder): [root] for root in roots} if variable_files else {}
    below: dict[str, list[Root]] = defaultdict(list)
    for folder, folder_roots in exact.items():
        for parent in _parents(folder, 2):
            below[parent] += folder_roots
    for file in variable_files:
        owners = (exact.get(folder) or below.get(folder) for folder in _parents(os.path.abspath(file), 4))
        for root in next(filter(None, owners), ()):
            root.variable_files.append(file)


def _parents(path: str, count: int) -> Iterator[str]:
    for _ in range(count):
        path = os.path.dirname(path)
        yield path

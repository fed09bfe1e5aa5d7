"""Opens and parses the files of a Terraform module, and collects their declarations."""

from __future__ import annotations

import glob
import json
import os
import re
from collections import OrderedDict
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple, TypeVar

from momlint.base.access import Access, reason
from momlint.base.phrasing import phrase
from momlint.base.read_cache import once_per_run
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.formats.terraform.parsing import Argument, HclBlock, parse
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar, folder_of, join

#: The number of labels of each block that momlint reads.
_LABELS = {"resource": 2, "data": 2, "variable": 1, "output": 1, "module": 1, "provider": 1}
_OVERRIDE = re.compile(r"(?:^|[/_])override\.\w+$")

T = TypeVar("T")
#: The total length of the shared files that a run keeps parsed. A syntax tree needs about 100 bytes for each character.
MAX_SHARED_CHARACTERS = 500_000


@dataclass
class Declarations:
    """A module's blocks, by type and labels. A provider's label includes its alias. `problems` are unread files.

    `others` are the top-level blocks that are neither modelled nor harmless.
    """

    folder: str
    files: list[str]
    blocks: dict[tuple[str, ...], HclBlock] = field(default_factory=dict)
    locals: dict[str, Argument] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)
    others: list[HclBlock] = field(default_factory=list)
    #: The ``moved``, ``removed`` and ``import`` blocks.
    refactorings: list[HclBlock] = field(default_factory=list)

    def all(self, kind: str) -> Iterator[HclBlock]:
        """Yield the blocks of one type."""
        return (block for key, block in self.blocks.items() if key[0] == kind)

    def local_source(self, call: HclBlock) -> str | None:
        """Return the folder of a called module, or None if Terraform downloads the module."""
        source = call.literal("source")
        return call.at.with_value(source).path(self.folder) if re.match(r"\.\.?(?:[/\\]|$)", source) else None

    def add(self, block: HclBlock) -> None:
        """Add a top-level block."""
        if block.type in ("moved", "removed", "import"):
            self.refactorings.append(block)
        if block.type == "locals":
            self.locals.update(block.arguments)
            self.others += block.blocks
        elif _LABELS.get(block.type) == len(block.labels):
            key = (block.type, *block.labels)
            if block.type == "provider" and block.literal("alias"):
                key = (block.type, f"{block.labels[0]}.{block.literal('alias')}")
            if key not in self.blocks:
                self.blocks[key] = block
            elif _OVERRIDE.search(block.at.source.file):
                self.blocks[key] = self.blocks[key].overridden(block)
            else:
                message = phrase("repeated-block", type=block.type)
                self.problems.append(block.at.problem(message, "rename or remove one of them"))
        elif block.type in _LABELS:
            message = phrase("block-labels", type=block.type)
            self.problems.append(block.at.problem(message, "run `terraform validate`"))
        elif allow_lists("terraform")["block"].status(block.type) == "gap":
            self.others.append(block)


def load(folder: str, files: ModuleFiles) -> Declarations:
    """Parse a module. A malformed file becomes a problem, and the other files are still read."""
    names = [name for name in files.find(folder, "*.t*") if name.endswith((*MODULE_SUFFIXES, ".tf.json", ".tofu.json"))]
    names = [name for name in names if f"{name.removesuffix('.tf')}.tofu" not in names]
    module = Declarations(folder, sorted(names, key=lambda name: bool(_OVERRIDE.search(name))))
    for name in module.files:
        try:
            if name.endswith(".json"):
                source = files.open(name)
                if _OVERRIDE.search(name.removesuffix(".json")) or not _declares_nothing(source.text.text):
                    message = phrase("terraform-json")
                    module.problems.append(Scalar("", source).problem(message, "write this file in HCL"))
            else:
                parsed = files.parsed(name, parse)
                module.others += (HclBlock(key, (), stray.name, stray.at) for key, stray in parsed.arguments.items())
                for block in parsed.blocks:
                    module.add(block)
        except Invalid as error:
            module.problems.append(error.problem)
    return module


def _declares_nothing(text: str) -> bool:
    """Return whether a file in JSON syntax declares no object. Its values are unknown where they are used."""
    try:
        blocks = json.loads(text)
    except (ValueError, RecursionError):
        return False  # The caller reports the file as unread.
    if not isinstance(blocks, dict) or not blocks.keys() <= {"locals", "terraform", "//"}:
        return False
    # `required_providers` may give a resource type another meaning.
    settings = blocks.get("terraform", {})
    return isinstance(settings, dict) and settings.keys() <= {"backend", "cloud", "required_version", "//"}


class _Opened(NamedTuple):
    """A file, and its parsed forms by parser."""

    source: PackagingFile
    parsed: dict[object, Any]


class _SharedFiles:
    """The recently used files that several root modules may need, such as those of a module that they call."""

    def __init__(self) -> None:
        self._files: OrderedDict[tuple[str, str], _Opened] = OrderedDict()
        self._characters = 0

    def equal_to(self, source: PackagingFile) -> _Opened:
        """Return the kept file with the same name and text as `source`, which is added if there is none."""
        key = source.file, source.text.text
        if key not in self._files:
            self._files[key] = _Opened(source, {})
            self._characters += len(source.text.text)
        self._files.move_to_end(key)
        opened = self._files[key]
        while self._characters > MAX_SHARED_CHARACTERS:
            (_, text), _ = self._files.popitem(last=False)
            self._characters -= len(text)
        return opened


@once_per_run
def _shared_files() -> _SharedFiles:
    return _SharedFiles()


class ModuleFiles:
    """Reads and parses each file once. The run shares the parsed forms of the files outside the `own_folders`."""

    def __init__(self, access: Access, own_folders: Collection[str] = ()) -> None:
        self.access = access
        self._own_folders = own_folders
        self._opened: dict[str, _Opened] = {}

    def find(self, folder: str, pattern: str) -> list[str]:
        """Return the files that match a glob pattern in a folder below the root."""
        names = self.access.names(f"{glob.escape(folder)}/{pattern}") if self.access.has(folder) else []
        return [join("", name) for name in names if not os.path.isdir(name)]

    def open(self, file: str) -> PackagingFile:
        """Read a file. Raise `Invalid` if that fails."""
        if file not in self._opened:
            try:
                source = open_source(file, self.access)
            except OSError as error:
                raise Invalid(Scalar("", PackagingFile(file, Text(""), "")), reason(error)) from error
            is_own = join("", folder_of(file)) in self._own_folders
            self._opened[file] = _Opened(source, {}) if is_own else _shared_files().equal_to(source)
        return self._opened[file].source

    def text(self, file: str) -> Text:
        """Return the text of an opened file. It is empty if the file could not be read."""
        return self._opened[file].source.text if file in self._opened else Text("")

    def parsed(self, file: str, parse: Callable[[PackagingFile], T]) -> T:
        """Read and parse a file. Raise `Invalid` if either fails."""
        source = self.open(file)
        forms = self._opened[file].parsed
        if parse not in forms:
            forms[parse] = parse(source)
        result: T = forms[parse]
        return result

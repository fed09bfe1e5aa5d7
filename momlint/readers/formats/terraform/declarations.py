"""Collects the declarations in the files of one module."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.formats.terraform.blocks import Argument, HclBlock, parse
from momlint.readers.formats.terraform.files import ModuleFiles
from momlint.source.values import Invalid, Scalar

#: The number of labels of each block that momlint reads.
_LABELS = {"resource": 2, "data": 2, "variable": 1, "output": 1, "module": 1, "provider": 1}
_OVERRIDE = re.compile(r"(?:^|[/_])override\.\w+$")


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

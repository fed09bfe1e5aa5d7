"""Parses the blocks and arguments of an HCL file."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cached_property, reduce

from tree_sitter import Node

from momlint.base.phrasing import phrase
from momlint.readers.formats.terraform.expressions import convert
from momlint.readers.formats.terraform.tree import Expression, HclTree, children
from momlint.source.values import Invalid, PackagingFile, Scalar


class Argument:
    """``name = expression``. `at` holds the text of the expression, which is converted on first use."""

    def __init__(self, tree: HclTree, node: Node) -> None:
        self._tree, self._node = tree, children(node, "expression")[0]
        self.name, self.at = tree.at(children(node)[0]), tree.at(self._node)

    @cached_property
    def expression(self) -> Expression:
        """Return the expression. Raise `Invalid` if it is nested too deeply."""
        return convert(self._tree, self._node)


@dataclass(eq=False)
class HclBlock:
    """A block or a whole file. `at` holds its type and labels, and `extent` holds all of its text."""

    type: str
    labels: tuple[str, ...]
    at: Scalar
    extent: Scalar
    arguments: dict[str, Argument] = field(default_factory=dict)
    blocks: list[HclBlock] = field(default_factory=list)

    def literal(self, name: str) -> str:
        """Return an argument that Terraform does not evaluate, such as `source`, or an empty string."""
        return self.arguments[name].at.value.strip().strip('"') if name in self.arguments else ""

    def names(self) -> list[str]:
        """Return the names of the arguments and the types of the nested blocks."""
        return list(dict.fromkeys((*self.arguments, *(block.given_type for block in self.blocks))))

    def name_at(self, name: str) -> Scalar:
        """Locate an argument's name or a nested block, or else this block."""
        if name in self.arguments:
            return self.arguments[name].name
        return next((block.at for block in self.blocks if block.given_type == name), self.at)

    @property
    def given_type(self) -> str:
        """Return the type of the block, or of the blocks that a ``dynamic`` block produces."""
        return self.labels[0] if self.type == "dynamic" and self.labels else self.type

    def overridden(self, override: HclBlock) -> HclBlock:
        """Merge the block of an override file. Its nested blocks replace all those of the same type."""
        replaced = {block.given_type for block in override.blocks} - {"lifecycle"}
        # The arguments of `lifecycle` merge.
        cycles = [block for block in (*self.blocks, *override.blocks) if block.type == "lifecycle"]
        merged = [reduce(HclBlock.overridden, cycles)] if cycles else []
        kept = [*(block for block in self.blocks if block.given_type not in replaced), *override.blocks]
        blocks = [*(block for block in kept if block.type != "lifecycle"), *merged]
        return HclBlock(
            self.type,
            self.labels,
            self.at,
            self.extent,
            arguments={**self.arguments, **override.arguments},
            blocks=blocks,
        )


def parse(source: PackagingFile) -> HclBlock:
    """Parse a file. Raise `Invalid` for a syntax error."""
    tree = HclTree(source)
    if children(tree.root, "object"):
        raise Invalid(Scalar("", source), phrase("invalid-hcl"))
    return _filled(HclBlock("", (), Scalar("", source), tree.at(tree.root)), tree, tree.root, 0)


def _filled(block: HclBlock, tree: HclTree, node: Node, depth: int) -> HclBlock:
    tree.check_depth(node, depth)
    for child in (member for body in children(node, "body") for member in children(body, "attribute", "block")):
        if child.type == "attribute":
            argument = Argument(tree, child)
            if block.arguments.setdefault(argument.name.value, argument) is not argument:
                raise Invalid(argument.name, phrase("repeated-argument", argument=argument.name.value))
        else:
            words = [tree.at(word) for word in children(child, "identifier", "string_lit")]
            kind, *labels = (word.value.strip().strip('"') for word in words)
            inner = HclBlock(kind, tuple(labels), tree.between(words[0].start, words[-1].end), tree.at(child))
            block.blocks.append(_filled(inner, tree, child, depth + 1))
    return block

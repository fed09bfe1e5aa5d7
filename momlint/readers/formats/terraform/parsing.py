"""Parses an HCL file into blocks, arguments and expressions.

`HclTree` runs the parser, and converts its byte offsets to source locations. `convert_expression` converts the nodes of
an expression. `TemplateConverter` does that for quoted strings, heredocs and template files. The grammar drops white
space, so it takes their literal text from the gaps between the tags.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial, reduce
from itertools import accumulate
from typing import Any, NamedTuple

import tree_sitter_hcl
from tree_sitter import Language, Node, Parser

from momlint.base.phrasing import phrase
from momlint.readers.formats.strings import LocatedString
from momlint.source.values import Invalid, PackagingFile, Scalar

_WRAPPERS = ("literal_value", "collection_value", "template_expr", "operation", "for_expr")
_TEMPLATES = ("string_lit", "quoted_template", "heredoc_template")
_CONSTANTS = {"true": True, "false": False, "null": None}
_MARKER = "END_OF_MOMLINT_TEMPLATE"

_GROUPS = ("template_directive", "template_for", "template_if")
_CLOSERS = ("template_for_end", "template_else_intro", "template_if_end")
_TAGS = ("template_interpolation", "template_for_start", "template_if_intro", *_CLOSERS)
_TAG_ESCAPE = r"\$\$\{|%%\{"
_ESCAPE = _TAG_ESCAPE + r"|\\(?:u[0-9a-fA-F]{4}|U000[0-9a-fA-F]{5}|.)"
#: A quoted string without tags or escapes, as most are.
_PLAIN = re.compile(r'"[^"$%\\\n]+"')
_LINE = re.compile(r"[^\n]+\n?|\n")
_CONTROLS = {"n": "\n", "r": "\r", "t": "\t"}

#: Limits of one file.
MAX_CHARACTERS = 2_000_000
MAX_LINES = 50_000
MAX_NODES = 500_000
MAX_NESTING = 64

_LANGUAGE = Language(tree_sitter_hcl.language())
#: The grammar ignores line breaks, so it mistakes a name before the key ``(key) = value`` for a function.
_BEFORE_COMPUTED_KEY = re.compile(rb"(?<=\w)(\r?\n\s{0,200})[ \t](?=\([^\n]{1,200}\) *=[^=])")


class Argument:
    """``name = expression``. `at` holds the text of the expression, which is converted on first use."""

    def __init__(self, tree: HclTree, node: Node) -> None:
        self._tree, self._node = tree, children(node, "expression")[0]
        self.name, self.at = tree.at(children(node)[0]), tree.at(self._node)

    @cached_property
    def expression(self) -> Expression:
        """Return the expression. Raise `Invalid` if it is nested too deeply."""
        return convert_expression(self._tree, self._node)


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


def convert_expression(tree: HclTree, node: Node, depth: int = 0) -> Expression:
    """Convert a node. Raise `Invalid` if it is nested too deeply."""
    tree.check_depth(node, depth)
    parts = children(node)
    while node.type in _WRAPPERS or (node.type == "expression" and len(parts) == 1):
        node = parts[0]
        parts = children(node)
    if node.type == "expression":
        return _term(tree, parts, depth)
    inner = partial(convert_expression, tree, depth=depth + 1)
    if node.type in _TEMPLATES:
        return TemplateConverter(tree, node, inner).expression()
    at = tree.at(node)
    match node.type:
        case "numeric_lit" | "bool_lit" | "null_lit":
            return Expression("constant", at, (_constant(at),))
        case "variable_expr":
            return Expression("name", at, (at.value.strip(),))
        case "tuple":
            return Expression("tuple", at, tuple(map(inner, children(node, "expression"))))
        case "object":
            pairs = (children(entry, "expression") for entry in children(node, "object_elem"))
            return Expression("object", at, tuple((_key(inner(key)), inner(value)) for key, value in pairs))
        case "function_call":
            members = [child for group in children(node, "function_arguments") for child in group.children]
            arguments = [inner(child) for child in members if child.type == "expression"]
            expands = any(child.type == "ellipsis" for child in members)
            return Expression("call", at, (tree.at(parts[0]).value, arguments, expands))
        case "unary_operation":
            return Expression("operation", at, (f"unary {parts[0].type}", _term(tree, parts[1:], depth)))
        case "binary_operation":
            sign = next(index for index, part in enumerate(parts) if not part.is_named and part.type not in "()")
            left, right = _term(tree, parts[:sign], depth), _term(tree, parts[sign + 1 :], depth)
            return Expression("operation", at, (parts[sign].type, left, right))
        case "conditional":
            return _conditional(at, *map(inner, children(node, "expression")))
        case "for_tuple_expr" | "for_object_expr":
            return _comprehension(tree, node, depth + 1)
    raise Invalid(at, phrase("invalid-hcl"))


def parse_template(source: PackagingFile) -> Expression:
    """Parse a template file. Raise `Invalid` for a syntax error."""
    tree = HclTree(source, f"template = <<{_MARKER}\n", f"\n{_MARKER}")
    node = tree.root
    for kind in ("body", "attribute", "expression", "template_expr", "heredoc_template"):
        if len(found := children(node, kind)) != 1:
            raise Invalid(Scalar("", source), phrase("invalid-template"))
        node = found[0]
    return TemplateConverter(tree, node, partial(convert_expression, tree)).expression(whole_file=True)


def _constant(at: Scalar) -> float | None:
    text = at.value.strip()
    if text in _CONSTANTS:
        return _CONSTANTS[text]
    try:
        return int(text) if text.isdigit() else float(text)
    except ValueError as error:
        raise Invalid(at, phrase("invalid-number")) from error


def _key(key: Expression) -> Expression:
    return key._replace(kind="constant") if key.kind == "name" else key


def _conditional(at: Scalar, condition: Expression, chosen: Expression, otherwise: Expression) -> Expression:
    """Build a conditional. The grammar groups ``a ? b : c ? d : e`` to the left, and HCL groups it to the right."""
    if condition.kind != "conditional":
        return Expression("conditional", at, (condition, chosen, otherwise))
    *first, last = condition.operands
    return Expression("conditional", at, (*first, _conditional(at, last, chosen, otherwise)))


def _comprehension(tree: HclTree, node: Node, depth: int) -> Expression:
    def operands(*parents: Node) -> list[Expression]:
        return [
            convert_expression(tree, expression, depth)
            for parent in parents
            for expression in children(parent, "expression")
        ]

    intro = children(node, "for_intro")[0]
    names = [tree.at(identifier).value for identifier in children(intro, "identifier")]
    conditions, groups = operands(*children(node, "for_cond")), bool(children(node, "ellipsis"))
    return Expression("comprehension", tree.at(node), (names, *operands(intro), operands(node), conditions, groups))


def _term(tree: HclTree, nodes: Sequence[Node], depth: int) -> Expression:
    """Convert an operand with its parentheses, attributes, indices and splats."""
    first, *rest = (part for part in nodes if part.is_named)
    base = convert_expression(tree, first, depth + 1)
    if len(nodes) == 1:
        return base
    at = tree.between(tree.offset(nodes[0].start_byte), tree.offset(nodes[-1].end_byte))
    steps = list(_steps(tree, rest, depth + 1))
    tree.check_depth(first, len(steps))
    while "end" in steps:
        index = steps.index("end")
        base, steps = Expression("traversal", at, (base, steps[:index])), steps[index + 1 :]
    return Expression("traversal", at, (base, steps))


def _steps(tree: HclTree, nodes: Sequence[Node], depth: int, *, legacy: bool = False) -> Iterator[Expression | str]:
    """Yield keys, ``*`` for a splat, and ``end`` where brackets end the legacy splat ``.*``."""
    for node in nodes:
        inner = children(node)[-1]
        if node.type == "splat":
            yield "*"
            yield from _steps(tree, children(inner)[1:], depth, legacy=inner.type == "attr_splat")
        elif inner.type == "new_index":
            if legacy:
                yield "end"
            yield convert_expression(tree, children(inner, "expression")[0], depth)
        else:
            at = tree.at(inner)
            yield Expression("constant", at, (at.value.strip(". \t\r\n"),))


class TemplateConverter:
    """Converts one template. `convert` converts the expressions in its tags."""

    def __init__(self, tree: HclTree, node: Node, convert: Callable[[Node], Expression]) -> None:
        self._tree, self._node, self._convert = tree, node, convert
        self._is_quoted = node.type != "heredoc_template"

    def expression(self, *, whole_file: bool = False) -> Expression:
        """Return the template. A quoted string with only one interpolation has the type of that expression."""
        at = self._tree.at(self._node)
        if whole_file:
            start, end = 0, at.end
        elif self._is_quoted:
            start, end = at.start + at.value.index('"') + 1, at.end - 1
        else:
            start, end = at.start + at.value.find("\n") + 1, at.start + at.value.rstrip().rfind("\n") + 1
        if self._is_quoted and _PLAIN.fullmatch(at.value):
            return Expression("template", at, (LocatedString([self._tree.between(start, end)]),))
        tokens = list(self._tokens(start, end))
        if len(tokens) == 1 and isinstance(tokens[0], Node):
            return Expression("traversal", at, (self._convert(children(tokens[0], "expression")[0]), ()))
        self._strip(tokens)
        if not whole_file and at.value.startswith("<<-"):
            self._unindent(tokens)
        return self._sequence(iter(tokens), at)[0]

    def _tags(self, node: Node, depth: int = 0) -> Iterator[Node]:
        self._tree.check_depth(node, depth)
        for child in node.children:
            if child.type in _GROUPS:
                yield from self._tags(child, depth + (child.type == "template_directive"))
            elif child.type in _TAGS and (child.type in _CLOSERS or children(child, "expression")):
                yield child

    def _tokens(self, start: int, end: int) -> Iterator[Scalar | Node]:
        """Yield the tags, and the lines of literal text between them."""
        for tag in self._tags(self._node):
            at = self._tree.at(tag)
            yield from self._lines(start, at.end - len(at.value.lstrip()))
            yield tag
            start = at.end
        yield from self._lines(start, end)

    def _lines(self, start: int, end: int) -> Iterator[Scalar]:
        for line in _LINE.finditer(self._tree.source.text.text, start, end):
            yield self._tree.between(*line.span())

    def _strip(self, tokens: list[Scalar | Node]) -> None:
        """Apply the ``~`` markers. Each affects only the adjacent line."""
        for index, tag in enumerate(tokens):
            if isinstance(tag, Node):
                before, after = tokens[max(index - 1, 0)], tokens[min(index + 1, len(tokens) - 1)]
                if tag.children[1].type == "strip_marker" and isinstance(before, Scalar):
                    tokens[index - 1] = self._tree.between(before.start, before.start + len(before.value.rstrip()))
                if tag.children[-2].type == "strip_marker" and isinstance(after, Scalar):
                    tokens[index + 1] = self._tree.between(after.end - len(after.value.lstrip()), after.end)

    def _unindent(self, tokens: list[Scalar | Node]) -> None:
        """Remove the common indentation from the lines of a ``<<-`` heredoc, in place.

        Blank lines do not count. A line that starts with a tag has no indentation, so nothing is removed.
        """
        lines: dict[int, Scalar] = {}
        starts_line = True
        for index, token in enumerate(tokens):
            if isinstance(token, Node):
                if starts_line:
                    return
                continue
            ends_line = token.value.endswith("\n")
            if starts_line and not (ends_line and token.value.isspace()):
                lines[index] = token
            starts_line = ends_line
        indent = min((len(line.value) - len(line.value.lstrip()) for line in lines.values()), default=0)
        for index, line in lines.items():
            tokens[index] = self._tree.between(line.start + indent, line.end)

    def _sequence(self, tokens: Iterator[Scalar | Node], at: Scalar) -> tuple[Expression, str]:
        """Convert the tokens up to a closing tag. Also return the type of that tag."""
        parts: list[LocatedString | Expression] = []
        for token in tokens:
            if isinstance(token, Scalar):
                parts.append(LocatedString(self._unescaped(token)))
            elif token.type in _CLOSERS:
                return Expression("template", at, tuple(parts)), token.type
            else:
                parts.append(self._tag(token, tokens))
        return Expression("template", at, tuple(parts)), ""

    def _tag(self, tag: Node, tokens: Iterator[Scalar | Node]) -> Expression:
        at, operand = self._tree.at(tag), self._convert(children(tag, "expression")[0])
        if tag.type == "template_interpolation":
            return Expression("interpolation", at, (operand,))
        body, closer = self._sequence(tokens, at)
        if tag.type == "template_for_start":
            names = [self._tree.at(name).value for name in children(tag, "identifier")]
            return Expression("repetition", at, (names, operand, body))
        otherwise = self._sequence(tokens if closer == "template_else_intro" else iter(()), at)[0]
        return Expression("conditional", at, (operand, body, otherwise))

    def _unescaped(self, line: Scalar) -> Iterator[Scalar]:
        start = line.start
        for match in re.finditer(_ESCAPE if self._is_quoted else _TAG_ESCAPE, line.value):
            escape = self._tree.between(line.start + match.start(), line.start + match.end())
            rest = match[0][1:]
            yield self._tree.between(start, escape.start)
            yield escape.with_value(chr(int(rest[1:], 16)) if len(rest) > 2 else _CONTROLS.get(rest, rest))
            start = escape.end
        yield self._tree.between(start, line.end)


class Expression(NamedTuple):
    """A node of an expression. `momlint.readers.formats.terraform.evaluation` has a method for each `kind`."""

    kind: str
    at: Scalar
    operands: tuple[Any, ...]


class HclTree:
    """The syntax tree of a file between an ASCII `prefix` and `suffix`. Raises `Invalid` for a syntax error."""

    def __init__(self, source: PackagingFile, prefix: str = "", suffix: str = "") -> None:
        self.source = source
        text = source.text.text
        if len(text) > MAX_CHARACTERS or text.count("\n") > MAX_LINES:
            raise Invalid(Scalar("", source), phrase("hcl-too-large", characters=MAX_CHARACTERS, lines=MAX_LINES))
        self._text, self._skipped = text, len(prefix)
        self._bytes = (
            None if text.isascii() else [0, *accumulate(len(character.encode(errors="replace")) for character in text)]
        )
        data = f"{prefix}{text}{suffix}\n".encode(errors="replace")
        self.root = Parser(_LANGUAGE).parse(data).root_node
        if self.root.has_error and _BEFORE_COMPUTED_KEY.search(data):
            self.root = Parser(_LANGUAGE).parse(_BEFORE_COMPUTED_KEY.sub(rb"\1,", data)).root_node
        if self.root.descendant_count > MAX_NODES:
            raise Invalid(Scalar("", source), phrase("too-many-nodes", limit=MAX_NODES))
        if self.root.has_error:
            start = self.offset(_first_error(self.root).start_byte)
            raise Invalid(self.between(start, min(start + 1, len(text))), phrase("invalid-hcl"))

    def offset(self, byte: int) -> int:
        """Convert a byte offset of the parser to a character offset of the file."""
        byte = max(byte - self._skipped, 0)
        return min(byte if self._bytes is None else bisect_left(self._bytes, byte), len(self._text))

    def at(self, node: Node) -> Scalar:
        """Return the text and location of a node."""
        start, end = node.start_byte, node.end_byte
        if self._bytes is not None or self._skipped or end > len(self._text):
            start, end = self.offset(start), self.offset(end)
        return self.between(start, end)

    def between(self, start: int, end: int) -> Scalar:
        """Return the text between two character offsets."""
        text = self._text[start:end]
        return Scalar(text, self.source, start, end, text)

    def check_depth(self, node: Node, depth: int) -> None:
        """Raise `Invalid` if a node is nested too deeply."""
        if depth > MAX_NESTING:
            start = self.offset(node.start_byte)
            raise Invalid(self.between(start, start + 1), phrase("too-deep", limit=MAX_NESTING))


def children(node: Node, *types: str) -> list[Node]:
    """Return the children that have one of `types`, or all children except comments."""
    if types:
        return [child for child in node.children if child.type in types]
    return [child for child in node.children if child.type != "comment"]


def _first_error(node: Node) -> Node:
    while inner := next((child for child in node.children if child.has_error), None):
        node = inner
    complete = ("block", "attribute", "body", "comment")
    return next((child for child in node.children if child.type not in complete), node) if node.is_error else node

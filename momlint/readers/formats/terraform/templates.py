"""Converts quoted strings, heredocs and template files to expressions.

The grammar drops white space, so literal text is taken from the gaps between the tags.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from tree_sitter import Node

from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.tree import Expression, HclTree, children
from momlint.source.values import Scalar

_GROUPS = ("template_directive", "template_for", "template_if")
_CLOSERS = ("template_for_end", "template_else_intro", "template_if_end")
_TAGS = ("template_interpolation", "template_for_start", "template_if_intro", *_CLOSERS)
_TAG_ESCAPE = r"\$\$\{|%%\{"
_ESCAPE = _TAG_ESCAPE + r"|\\(?:u[0-9a-fA-F]{4}|U000[0-9a-fA-F]{5}|.)"
#: A quoted string without tags or escapes, as most are.
_PLAIN = re.compile(r'"[^"$%\\\n]+"')
_LINE = re.compile(r"[^\n]+\n?|\n")
_CONTROLS = {"n": "\n", "r": "\r", "t": "\t"}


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

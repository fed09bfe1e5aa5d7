"""Parses a shell script with tree-sitter-bash."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.scripts.shell.outline import ScriptOutline
from momlint.readers.formats.scripts.shell.syntax import MAX_DEPTH, ShellStatement, ShellSyntaxError
from momlint.readers.formats.scripts.shell.words import Scanner

if TYPE_CHECKING:
    from tree_sitter import Node


@lru_cache(maxsize=32)
def parse(text: str) -> ShellStatement:
    """Return the statements of a script, or raise `ShellSyntaxError`."""
    scanner = Scanner(text, _statements)
    block = _statements(scanner)
    if scanner.at < len(text):
        raise ShellSyntaxError(scanner.at)
    return block


def _statements(scanner: Scanner) -> ShellStatement:
    import tree_sitter_bash
    from tree_sitter import Language, Parser

    start = scanner.at
    outline = ScriptOutline(scanner)
    node = Parser(Language(tree_sitter_bash.language())).parse(bytes(outline.text)).root_node
    if node.has_error:
        while not node.is_error and (child := next((inner for inner in node.children if inner.has_error), None)):
            node = child
        raise ShellSyntaxError(max(token.start for at, token in outline.tokens.items() if at <= node.start_byte))
    return _Converter(outline.tokens).block(node.children, start)


class _Converter:
    def __init__(self, tokens: dict[int, ShellStatement]) -> None:
        self._tokens = tokens
        self._depth = 0

    def block(self, nodes: Sequence[Node], start: int) -> ShellStatement:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise ShellSyntaxError(start, phrase("too-deep", limit=MAX_DEPTH))
        children: list[ShellStatement] = []
        for node in nodes:
            if node.is_named:
                children.append(self._statement(node, start))
            elif node.type == "&" and children:
                children[-1] = ShellStatement("subshell", children[-1].start, children=[children[-1]])
        self._depth -= 1
        return ShellStatement("block", children[0].start if children else start, children=children)

    def _token(self, node: Node, near: int) -> ShellStatement:
        if node.start_byte not in self._tokens:
            raise ShellSyntaxError(near)
        return self._tokens[node.start_byte]

    def _statement(self, node: Node, near: int) -> ShellStatement:
        token, nodes = self._token(node, near), node.children
        start = token.start
        match node.type if allow_lists("shell")["syntax"].status(node.type) == "modelled" else "":
            case "command" if node.text == b"c":
                return token
            case "list" | "pipeline":
                return self._list(node, start)
            case "function_definition":
                return ShellStatement("function", start, token.words, [self.block(nodes[-1:], start)])
            case "case_item":
                return ShellStatement("block", start, token.words, [self.block(nodes[2:], start)])
            case "compound_statement" | "do_group" | "subshell":
                kind = "subshell" if node.type == "subshell" else "block"
                statement = ShellStatement(kind, start, [], [self.block(nodes, start)])
            case "if_statement":
                statement = self._if(nodes, start)
            case "case_statement":
                statement = ShellStatement("case", start, token.words, self.block(nodes[3:], start).children)
            case "for_statement":
                nodes = nodes[-1].children
                statement = ShellStatement(token.kind, start, token.words, [self.block(nodes, start)])
            case "while_statement":
                kind, condition, nodes = nodes[0].type, self.block(nodes[:-1], start), nodes[-1].children
                statement = ShellStatement(kind, start, [], [condition, self.block(nodes, start)])
            case _:
                raise ShellSyntaxError(start)
        statement.redirects = self._token(nodes[-1], start).redirects
        return statement

    def _list(self, node: Node, start: int) -> ShellStatement:
        """Convert a chain of pipelines. The grammar groups ``a | b | c && d`` wrongly, so the operators decide."""
        groups: list[tuple[str, list[Node]]] = [("", [])]
        for child in _flattened(node):
            if child.type in ("&&", "||"):
                groups.append((child.type, []))
            else:
                groups[-1][1].append(child)
        first, *rest = (self._pipeline(nodes, start) for _, nodes in groups)
        links = [ShellStatement(sign, start, children=[link]) for (sign, _), link in zip(groups[1:], rest, strict=True)]
        return ShellStatement("list", start, children=[first, *links]) if links else first

    def _pipeline(self, nodes: Sequence[Node], start: int) -> ShellStatement:
        stages = self.block(nodes, start).children
        commands = [stage for stage in stages if stage.kind != "!" or stage.children]
        pipeline = commands[0] if len(commands) == 1 else ShellStatement("pipeline", start, children=commands)
        return ShellStatement("!", start, children=[pipeline]) if (len(stages) - len(commands)) % 2 else pipeline

    def _if(self, nodes: Sequence[Node], start: int) -> ShellStatement:
        clauses = [[node for node in nodes if not node.type.endswith("_clause")]]
        clauses += [node.children for node in nodes if node.type.endswith("_clause")]
        statement = self.block(clauses.pop() if clauses[-1][0].type == "else" else [], start)
        for clause in reversed(clauses):
            then = [node.type for node in clause].index("then")
            children = [self.block(clause[:then], start), self.block(clause[then:], start), statement]
            statement = ShellStatement("if", start, children=children)
        return statement


def _flattened(node: Node) -> list[Node]:
    """Return the commands and operators of nested lists and pipelines. Long chains rule out recursion."""
    leaves, waiting = [], [node]
    while waiting:
        current = waiting.pop()
        if current.type in ("list", "pipeline"):
            waiting += reversed(current.children)
        else:
            leaves.append(current)
    return leaves

"""Parses a shell script with tree-sitter-bash.

tree-sitter-bash parses the script's *outline*: its keywords and operators, with one placeholder for each simple
command. It does not get the script itself, because its lexer misreads common input without reporting an error. It
splits ``http://$host:$port/api`` into two words, and it can join a pipeline with the next line.

`Scanner` therefore scans the words, with their quotes, escapes and expansions.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.scripts.shell.strings import UNKNOWN
from momlint.readers.formats.scripts.shell.syntax import (
    MAX_DEPTH,
    Parameter,
    Redirect,
    ShellStatement,
    ShellSyntaxError,
    ShellWord,
    WordPart,
)

if TYPE_CHECKING:
    from tree_sitter import Node


MAX_TOKENS = 100_000

_END = r"(?![^\s;&|<>()])"
_BLANK = r"(?:[ \t]|\\\n)*+(?:#.*)?"
_SPACE = r"(?:[ \t\n]|\\\n|#.*)*+"
_REDIRECT = r"(\d?|&(?=>))(<<<|<<-?|>>|[<>]&|>\||<>|[<>](?!\())"
_FUNCTION = r"function[ \t]+([\w:.-]+)(?:[ \t]*\([ \t]*\))?|([\w:.-]++)[ \t]*\([ \t]*\)"

DELIMITERS = " \t\n;&|<>()"
ESCAPE = r"\\(?:0[0-7]{2}(?![0-7])|x[0-7][0-9a-fA-F]|[ntr\\abcefuvxEU0-7])"
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}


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


class ScriptOutline:
    """Scans statements up to the scanner's end, or up to a closing bracket without a partner.

    `tokens` maps each offset in `text` to a statement with the words and redirections that the token replaces.
    """

    def __init__(self, scanner: Scanner) -> None:
        self.text = bytearray()
        self.tokens: dict[int, ShellStatement] = {}
        self._scanner = scanner
        #: The here-documents whose bodies start after the current line.
        self._documents: list[Redirect] = []
        self._brackets = 0
        #: Whether the last statement still needs its terminating ``;``.
        self._is_open = False
        self._wants_pattern = False
        # A `)` without an open bracket ends the enclosing substitution, so leave it for the caller.
        while scanner.take(_BLANK) and scanner.at < scanner.end and (self._brackets or not scanner.peek(r"\)")):
            self._next()
        self._terminate()

    def _emit(self, text: str, start: int, *, ends_statement: bool = False) -> ShellStatement:
        """Append a token to the outline, and return its statement. The placeholder ``c`` stands for any command or
        word.
        """
        if len(self.tokens) > MAX_TOKENS:
            raise ShellSyntaxError(start, phrase("too-many-commands", limit=MAX_TOKENS))
        token = self.tokens[len(self.text)] = ShellStatement("command", start)
        self.text += f"{text} ".encode()
        self._is_open = ends_statement
        return token

    def _terminate(self) -> None:
        if self._is_open:
            self._emit(";", self._scanner.at)

    def _next(self) -> None:
        """Scan the next line break, keyword, operator, case pattern or command, and add it to the outline."""
        scanner, start = self._scanner, self._scanner.at
        if scanner.take(r"\n"):
            self._terminate()
            while self._documents:
                self._read_document(self._documents.pop(0))
        elif self._wants_pattern and not scanner.peek(f"esac{_END}"):
            self._patterns()
        elif match := scanner.take(rf"(?:fi|done|esac|\}}){_END}|\)"):
            self._terminate()
            self._brackets -= match[0] == ")"
            self._wants_pattern = False
            self._redirects(self._emit(match[0], start, ends_statement=True))
        elif scanner.peek(";;?&"):
            raise ShellSyntaxError(start, phrase("case-falls-through"))
        elif match := scanner.take(r";;|&&|\|\||\|&?|;|&(?!>)"):
            self._emit(match[0], start)
            self._wants_pattern = match[0] == ";;"
        elif match := scanner.take(rf"(?:if|then|elif|else|while|until|do|\{{){_END}"):
            self._terminate()
            self._emit(match[0], start)
        elif scanner.take(f"!{_END}"):
            self._emit("c |", start).kind = "!"  # The grammar negates only simple commands.
        elif match := scanner.take(f"(?:for|case){_END}"):
            self._header(match[0], start)
        elif match := scanner.take(_FUNCTION):
            self._emit("f()", start).words = [ShellWord([], *match.span(match.lastindex or 0))]
        else:
            self._command(start)

    def _header(self, keyword: str, start: int) -> None:
        scanner = self._scanner
        scanner.take(_BLANK)
        token = self._emit("case c in" if keyword == "case" else "for c in c", start, ends_statement=keyword == "for")
        expression = scanner.arithmetic()
        token.kind, token.words = "for((" if expression else keyword, [expression or self._word()]
        if keyword == "case":
            if not scanner.take(f"{_SPACE}in{_END}"):
                raise ShellSyntaxError(start)
            self._wants_pattern = True
        elif scanner.take(f"{_SPACE}(?=in{_END})"):
            self._arguments(token)

    def _patterns(self) -> None:
        scanner = self._scanner
        token = self._emit("'p')", scanner.at)
        scanner.take(r"\(")
        while not token.words or scanner.take(r"[ \t]*\|"):
            scanner.take(_BLANK)
            token.words.append(self._word())
        scanner.expect(r"[ \t]*\)", token.start)
        self._wants_pattern = False

    def _command(self, start: int) -> None:
        scanner = self._scanner
        if self._is_open:
            raise ShellSyntaxError(start)
        expression = scanner.arithmetic()
        if expression is None and scanner.take(r"\("):
            self._brackets += 1
            self._emit("(", start)
            return
        token = self._emit("c", start, ends_statement=True)
        if expression:
            token.kind, token.words = "((", [expression]
        elif scanner.take(rf"\[\[{_END}"):
            token.kind, token.words = "[[", self._condition()
        else:
            self._arguments(token)
        self._redirects(token)

    def _condition(self) -> list[ShellWord]:
        scanner = self._scanner
        words: list[ShellWord] = []
        while scanner.take(_SPACE) and not scanner.take(rf"\]\]{_END}"):
            if words and scanner.text[words[-1].start : words[-1].end] == "=~":
                words.append(scanner.word(" \t\n"))
            elif match := scanner.take(r"&&|\|\|?|[()<>]"):
                words.append(ShellWord([WordPart(match[0], *match.span())], *match.span()))
            else:
                words.append(self._word())
        return words

    def _arguments(self, token: ShellStatement) -> None:
        scanner = self._scanner
        self._redirects(token)
        while scanner.peek(r"[^\n;&|()]"):
            token.words.append(word := self._word())
            if scanner.take(r"(?<==)\("):
                word.items = []
                while scanner.take(_SPACE) and not scanner.take(r"\)"):
                    word.items.append(self._word())
            self._redirects(token)

    def _word(self) -> ShellWord:
        scanner, start = self._scanner, self._scanner.at
        if scanner.take(r"[<>]\("):
            return ShellWord([WordPart(scanner.substitution(start), start, scanner.at, quoted=True)], start, scanner.at)
        word = scanner.word()
        if word.end == start:
            raise ShellSyntaxError(start)
        return word

    def _redirects(self, token: ShellStatement) -> None:
        scanner = self._scanner
        while scanner.take(_BLANK) and (match := scanner.take(_REDIRECT)):
            scanner.take(_BLANK)
            token.redirects.append(Redirect(match[1], match[2], self._word()))
            if match[2] in ("<<", "<<-"):
                self._documents.append(token.redirects[-1])

    def _read_document(self, redirect: Redirect) -> None:
        scanner, start = self._scanner, self._scanner.at
        written = scanner.text[redirect.target.start : redirect.target.end]
        name = re.sub(r"""['"\\]""", "", written)
        indent = r"\t*" if redirect.operator == "<<-" else ""
        closing = re.compile(rf"(?m)^{indent}{re.escape(name)}(?:$\n?|(?=\)))").search(scanner.text, start, scanner.end)
        end, after = closing.span() if closing else (scanner.end, scanner.end)
        literal = ShellWord([WordPart(scanner.text[start:end], start, end, quoted=True)], start, end)
        redirect.target = scanner.document(end) if name == written else literal
        scanner.at = after


def unescape(match: re.Match[str]) -> str:
    """Return the character that a backslash escape stands for. It is unknown for a rare escape."""
    code = match[0][1:]
    if code[1:]:
        return chr(int(code[1:], 16) if code[0] == "x" else int(code, 8))
    return _ESCAPES.get(code, f"{UNKNOWN}{{ESCAPE}}" if code.isalnum() else code)


class Scanner:
    """A position in a script. `statements` parses the commands of a substitution, up to `end` or a closing bracket."""

    def __init__(self, text: str, statements: Callable[[Scanner], ShellStatement]) -> None:
        self.text = text
        self.at = 0
        self.end = len(text)
        self._statements = statements
        self._depth = 0

    def peek(self, pattern: str) -> re.Match[str] | None:
        """Match a regular expression at the position."""
        return re.compile(pattern).match(self.text, self.at, self.end)

    def take(self, pattern: str) -> re.Match[str] | None:
        """Match a regular expression and move past it."""
        if match := self.peek(pattern):
            self.at = match.end()
        return match

    def expect(self, pattern: str, opened: int) -> re.Match[str]:
        """Take the end of the construct that starts at `opened`."""
        if match := self.take(pattern):
            return match
        raise ShellSyntaxError(opened, phrase("unclosed-shell-word"))

    def word(self, stop: str = DELIMITERS, *, quoted: bool = False, quotes: str = "'\"") -> ShellWord:
        """Scan up to one of the characters in `stop`. Only the characters in `quotes` start a quotation."""
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise ShellSyntaxError(self.at, phrase("too-deep", limit=MAX_DEPTH))
        word = ShellWord([], self.at, self.at)
        plain = f"[^{re.escape(stop + quotes)}$`\\\\]+"
        escaped = rf"\\([$`\\\n{re.escape(stop + quotes)}])" if quoted else r"(?s)\\(.)"
        while self.at < self.end and (first := self.text[self.at]) not in stop:
            start = self.at
            if match := self.take(plain):
                word.parts.append(WordPart(match[0], start, self.at, quoted))
            elif match := self.take(escaped):
                if match[1] != "\n":
                    word.parts.append(WordPart(match[1], start, self.at, quoted=True))
            elif first in quotes or (not quoted and self.peek(r"\$['\"]")):
                word.parts += self._quotation()
            else:
                word.parts.append(WordPart(self._expansion(quoted), start, self.at, quoted))
        word.end = self.at
        self._depth -= 1
        return word

    def document(self, end: int) -> ShellWord:
        """Scan up to the offset `end` like a here-document, in which quotes are ordinary characters."""
        outer, self.end = self.end, end
        word = self.word("", quoted=True, quotes="")
        self.end = outer
        return word

    def arithmetic(self) -> ShellWord | None:
        """Scan ``((...))``. Return None if the position holds something else, such as nested subshells."""
        if not self.peek(r"\(\("):
            return None
        depth = 0
        for match in re.compile("[()]").finditer(self.text, self.at + 1, min(self.end, self.at + 1_000)):
            depth += 1 if match[0] == "(" else -1
            if depth == 0:
                if not self.text.startswith("))", match.start(), self.end):
                    break
                self.at += 2
                word = self.document(match.start())
                self.at += 2
                return word
        return None

    def substitution(self, opened: int) -> ShellStatement:
        """Parse the commands after an opening bracket."""
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise ShellSyntaxError(self.at, phrase("too-deep", limit=MAX_DEPTH))
        body = self._statements(self)
        self.expect(r"\)", opened)
        self._depth -= 1
        return body

    def _quotation(self) -> list[WordPart]:
        start = self.at
        if self.take(r'\$?"'):
            parts = self.word('"', quoted=True, quotes="").parts
            self.expect('"', start)
            return parts or [WordPart("", start, self.at, quoted=True)]
        if match := self.take(r"(?s)\$'((?:[^'\\]|\\.)*+)'"):
            return [WordPart(re.sub(ESCAPE + r"""|\\['"]""", unescape, match[1]), *match.span(1), quoted=True)]
        match = self.expect("'([^']*)'", start)
        return [WordPart(match[1], *match.span(1), quoted=True)]

    def _expansion(self, quoted: bool) -> str | Parameter | ShellStatement | ShellWord:
        """Scan the expansion that starts with ``$`` or a backtick.

        Return a `Parameter` for a variable, a `ShellStatement` for a command substitution, and a `ShellWord` for
        arithmetic. Return the character itself if it starts no expansion.
        """
        start, first = self.at, self.text[self.at]
        self.at += 1
        if first == "`":
            closing = self.expect(r"(?s)(?:[^`\\]|\\.)*+`", start).end()
            outer, self.at, self.end = self.end, start + 1, closing - 1
            body = self._statements(self)
            self.at, self.end = closing, outer
            return body
        if first != "$":
            return first
        if self.take(r"\[[^\]]*\]"):
            return Parameter("")  # The old form of arithmetic is not evaluated.
        if match := self.take(r"(?a)[A-Za-z_]\w*|[\d@*#?$!-]"):
            return Parameter(match[0])
        if self.take(r"\{"):
            return self._parameter(start, quoted)
        return self.arithmetic() or (self.substitution(start) if self.take(r"\(") else "$")

    def _parameter(self, start: int, quoted: bool) -> Parameter:
        head = self.expect(r"(?a)([#!](?=[\w@*])|)(\w+|[@*#?$!-]|)", start)
        parameter = Parameter(head[2], head[1])
        if self.take(r"\["):
            parameter.index = self.word("]")
            self.expect(r"\]", start)
        operator = parameter.operator = self.expect(r":?[-=+?]|##?|%%?|/[/#%]?|\^\^?|,,?|[^}]?", start)[0]
        if operator.startswith("/"):
            parameter.argument = self.word("/}")
            parameter.replacement = self.word("}") if self.take("/") else None
        elif quoted and operator.endswith(("-", "=", "+", "?")):
            parameter.argument = self.word("}", quoted=True, quotes='"')
        elif operator:
            parameter.argument = self.word("}")
        self.expect(r"\}", start)
        return parameter

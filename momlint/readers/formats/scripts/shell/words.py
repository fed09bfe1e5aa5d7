"""Scans shell words: quotes, escapes and expansions."""

from __future__ import annotations

import re
from collections.abc import Callable

from momlint.base.phrasing import phrase
from momlint.readers.formats.scripts.shell.strings import UNKNOWN
from momlint.readers.formats.scripts.shell.syntax import (
    MAX_DEPTH,
    Parameter,
    ShellStatement,
    ShellSyntaxError,
    ShellWord,
    WordPart,
)

DELIMITERS = " \t\n;&|<>()"
ESCAPE = r"\\(?:0[0-7]{2}(?![0-7])|x[0-7][0-9a-fA-F]|[ntr\\abcefuvxEU0-7])"
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}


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

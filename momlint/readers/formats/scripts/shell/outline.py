"""Reduces a script to its outline: keywords and operators, with one placeholder for each simple command.

tree-sitter-bash parses the outline instead of the script, because its lexer misreads common input without reporting an
error. It splits ``http://$host:$port/api`` into two words, and it can join a pipeline with the next line.
"""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.readers.formats.scripts.shell.syntax import Redirect, ShellStatement, ShellSyntaxError, ShellWord, WordPart
from momlint.readers.formats.scripts.shell.words import Scanner

MAX_TOKENS = 100_000

_END = r"(?![^\s;&|<>()])"
_BLANK = r"(?:[ \t]|\\\n)*+(?:#.*)?"
_SPACE = r"(?:[ \t\n]|\\\n|#.*)*+"
_REDIRECT = r"(\d?|&(?=>))(<<<|<<-?|>>|[<>]&|>\||<>|[<>](?!\())"
_FUNCTION = r"function[ \t]+([\w:.-]+)(?:[ \t]*\([ \t]*\))?|([\w:.-]++)[ \t]*\([ \t]*\)"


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

"""Translates libyaml syntax errors into clear messages with exact locations."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Position, Problem, Related, Span
from momlint.source.decoding import Text, excerpt
from momlint.source.special_spaces import SPECIAL_SPACES, special_space_advice
from momlint.source.yaml_nodes import Positioned

if TYPE_CHECKING:
    import yaml

#: A variable that touches other text, as in `shop-{n}` or `{r}-hub`.
_BRACES_IN_TEXT = re.compile(r"(?<=[^\s,\[{])\{\w+\}|\{\w+\}(?=[^\s,\]}])")
_WORD = re.compile(r"[^\s,\[\]{}:]+|[^\s]")
_NO_SPACE = re.compile(r"\S+")
_INDENTATION = re.compile(r"[ \t\xa0\u2000-\u200b\u202f\u205f\u3000\ufeff]*")
#: A key or a dash before a special space. YAML reads both as one text.
_FALSE_SEPARATOR = re.compile(rf" *(?:-|(?:- +)?[\w-]+:){SPECIAL_SPACES.pattern}")
_ESCAPE = re.compile(r"\\(?:x[0-9A-Fa-f]{0,2}|u[0-9A-Fa-f]{0,4}|U[0-9A-Fa-f]{0,8}|.|$)")
_TAIL = re.compile(r"\s+#.*$|\s+$")


class _Place(NamedTuple):
    """0-based line and column."""

    line: int
    column: int

    def span(self, width: int = 1) -> Span:
        return Span(Position(self.line + 1, self.column + 1), Position(self.line + 1, self.column + width + 1))


class _Case(NamedTuple):
    """A libyaml error, with the position where parsing stopped (`at`) and where the construct started (`since`)."""

    problem: str
    context: str
    at: _Place
    since: _Place
    text: Text
    file: str
    opener: Positioned | None

    @property
    def line(self) -> str:
        return self.text.line(self.at.line)

    @property
    def at_end(self) -> bool:
        """Return whether parsing stopped at the end of the content or at the start of the next document."""
        if self.line[self.at.column :].startswith("---") and self.at.column == 0:
            return True
        lines = self.text.lines
        rest = self.at.line
        if self.line[self.at.column :].strip():
            return False
        return all(not line.strip() or line.lstrip().startswith("#") for line in lines[rest + 1 : rest + 200])

    def word(self, place: _Place) -> tuple[str, Span]:
        """Return the word at a position and its span. Both are empty at the end of a line."""
        match = _WORD.match(self.text.line(place.line), place.column)
        return ("", place.span(0)) if match is None else (match[0], place.span(len(match[0])))

    def rest(self, place: _Place) -> tuple[str, Span]:
        """Return the rest of the line from a position, without any comment, and its span."""
        rest = _TAIL.sub("", self.text.line(place.line)[place.column :])
        return rest, place.span(len(rest))


_Handler = Callable[[_Case], Problem]


def explain(error: yaml.YAMLError, text: Text, base_line: int, file: str, opener: Positioned | None) -> Problem:
    """Convert a libyaml exception into a problem.

    The exception counts lines from `base_line`. `opener` is the innermost flow collection that was still open.
    """
    case = _case(error, text, base_line, file, opener)
    if case is None:
        return Problem("MOM101", _Place(base_line, 0).span(0), phrase("invalid-yaml", why=error))
    problem = _strange_indentation(case) or _HANDLERS.get(case.problem, _unknown)(case)
    if case.line.startswith("```"):
        return replace(problem, help="remove this line, which is the fence of a Markdown code block")
    # The parser may stop only on the line after such a space.
    for line in (problem.span.start.line - 1, max(case.at.line - 1, 0)):
        if _FALSE_SEPARATOR.match(text.line(line)):
            return replace(problem, help=special_space_advice(text, line))
    return problem


def line_of(error: Any) -> int:
    """Return the 0-based line at which libyaml stopped, relative to its input, or 0 if it is unknown."""
    mark = getattr(error, "problem_mark", None) or getattr(error, "context_mark", None)
    return 0 if mark is None else int(mark.line)


def _case(error: Any, text: Text, base_line: int, file: str, opener: Positioned | None) -> _Case | None:
    at = getattr(error, "problem_mark", None) or getattr(error, "context_mark", None)
    if at is None:
        return None
    since = getattr(error, "context_mark", None) or at
    return _Case(
        problem=getattr(error, "problem", None) or "",
        context=getattr(error, "context", None) or "",
        at=_clamp(text, at.line + base_line, at.column),
        since=_clamp(text, since.line + base_line, since.column),
        text=text,
        file=file,
        opener=opener,
    )


def _clamp(text: Text, line: int, column: int) -> _Place:
    """Clamp a position to the text, because libyaml may report a line past the end."""
    if line < len(text.lines) or not text.lines:
        return _Place(line, column)
    return _Place(len(text.lines) - 1, len(text.lines[-1]))


def _problem(span: Span, message: str, advice: str = "", *related: Related) -> Problem:
    return Problem("MOM101", span, message, advice, related)


def _strange_indentation(case: _Case) -> Problem | None:
    """Return a problem if the indentation of the failing line has a tab, a Unicode space or a byte order mark."""
    if "quoted" in case.context or "flow" in case.context:
        return None
    match = _INDENTATION.match(case.line)
    indentation = "" if match is None else match[0]
    tab = indentation.find("\t")
    if tab >= 0:
        width = len(indentation[tab:]) - len(indentation[tab:].lstrip("\t"))
        return _problem(
            _Place(case.at.line, tab).span(width), phrase("tab-in-indentation"), "replace the tab with spaces"
        )
    mark = indentation.find("\ufeff")
    if mark >= 0:
        return _problem(
            _Place(case.at.line, mark).span(),
            phrase("inner-byte-order-mark"),
            "remove it; a byte order mark is allowed only at the start of a file",
        )
    space = SPECIAL_SPACES.search(indentation)
    if space is not None:
        code = ord(space[0][0])
        return _problem(
            _Place(case.at.line, space.start()).span(len(space[0])),
            phrase("special-space", code=code),
            "replace it with an ordinary space",
        )
    return None


def _cannot_start(case: _Case) -> Problem:
    character = case.line[case.at.column : case.at.column + 1]
    if character == "\t":
        return _problem(case.at.span(), phrase("tab-not-allowed"))
    return _problem(
        case.at.span(len(character)), phrase("reserved-first-character", character=character), "put the value in quotes"
    )


def _second_colon(case: _Case) -> Problem:
    before = case.line[: case.at.column]
    if re.search(r":\s", before):
        return _problem(
            case.at.span(),
            phrase("second-colon"),
            "put the value in quotes if the colon belongs to it, or start a new line for the inner mapping",
        )
    indent = len(before) - len(before.lstrip())
    key = before.strip()
    if not key:
        return _problem(case.at.span(), phrase("colon-without-key"))
    return _problem(
        _Place(case.at.line, indent).span(len(before) - indent),
        phrase("key-continues-value", key=excerpt(key)),
        "check that the previous line has its `:`, and that both lines have the same indentation",
    )


def _no_colon(case: _Case) -> Problem:
    rest, span = case.rest(case.since)
    return _problem(
        span, phrase("key-without-colon", rest=excerpt(rest)), "write `key: value`; a list item starts with `- `"
    )


def _at_stop(message: str, advice: str) -> _Handler:
    """Return a handler that reports the character at which libyaml stops."""
    return lambda case: _problem(case.at.span(), message, advice)


def _misaligned(what: str, start: str) -> _Handler:
    def handle(case: _Case) -> Problem:
        word, span = case.word(case.at)
        column = case.since.column + 1
        related = Related(case.file, case.since.span(0), f"the {what} starts here, in column {column}")
        same_line = case.since.line == case.at.line or case.line[: case.at.column].strip()
        if same_line:
            return _problem(
                span,
                phrase("text-after-yaml-value", word=excerpt(word)),
                "put the whole value in quotes, or start a new line",
            )
        return _problem(
            span,
            phrase("misaligned", word=excerpt(word), what=what, line=case.since.line + 1, start=start, column=column),
            "check the indentation",
            related,
        )

    return handle


def _no_node(case: _Case) -> Problem:
    word, span = case.word(case.at)
    if (case.at_end or not word) and case.opener is not None:
        place = _Place(case.opener.start_line, case.opener.start_column)
        return _never_closed(place, case.text.line(place.line)[place.column : place.column + 1])
    if case.at_end or not word:
        return _problem(span, phrase("value-missing-at-end"))
    return _problem(span, phrase("value-missing-before", word=excerpt(word)), "remove it, or put the value in quotes")


def _never_closed(place: _Place, opener: str) -> Problem:
    closer, what = ("}", "mapping") if opener == "{" else ("]", "list")
    return _problem(
        place.span(), phrase("never-closed", opener=opener, closer=closer), f"close the {what} with `{closer}`"
    )


def _unclosed_bracket(opener: str, closer: str, what: str) -> _Handler:
    def handle(case: _Case) -> Problem:
        if case.at_end:
            return _never_closed(case.since, opener)
        word, span = case.word(case.at)
        if word == ":" and case.at.line > case.since.line:
            # What should be the next key was read as part of the list.
            rest, line_span = case.rest(_Place(case.at.line, len(case.line) - len(case.line.lstrip())))
            return _problem(
                case.since.span(),
                phrase("not-closed-before", opener=opener, rest=excerpt(rest), line=case.at.line + 1),
                f"close the {what} with `{closer}`",
                Related(case.file, line_span, f"this was read as part of the {what}"),
            )
        advice = f"check that the {what} is closed, and that its items are separated by commas"
        if any(brace.start() <= case.at.column <= brace.end() for brace in _BRACES_IN_TEXT.finditer(case.line)):
            advice = "put the value in quotes, because it contains braces"
        return _problem(
            span,
            phrase("comma-missing", closer=closer, word=excerpt(word)),
            advice,
            Related(case.file, case.since.span(), f"the {what} starts here"),
        )

    return handle


def _unclosed_quote(case: _Case) -> Problem:
    quote = case.text.line(case.since.line)[case.since.column : case.since.column + 1] or '"'
    return _problem(
        case.since.span(),
        phrase("quote-never-closed", quote=quote),
        f"close it with {quote}; inside single quotes a single quote is written twice",
    )


def _bad_escape(case: _Case) -> Problem:
    # libyaml stops at the backslash, or after it if the digits are invalid.
    start = case.line.rfind("\\", 0, case.at.column + 1)
    match = _ESCAPE.match(case.line, max(start, 0))
    written = "\\" if match is None else match[0]
    place = case.at if start < 0 else _Place(case.at.line, start)
    return _problem(
        place.span(len(written)),
        phrase("unknown-escape", written=excerpt(written)),
        "use single quotes, or write the backslash twice",
    )


def _bad_name(case: _Case) -> Problem:
    rest, span = case.word(case.since)
    sign = rest[:1]
    kind = "an alias" if sign == "*" else "an anchor"
    return _problem(span, phrase("invalid-anchor", sign=sign, kind=kind, rest=excerpt(rest)), "put the value in quotes")


def _bad_tag(case: _Case) -> Problem:
    if "directive" in case.context:
        return _directive(case)
    match = _NO_SPACE.match(case.text.line(case.since.line), case.since.column)
    written = "!" if match is None else match[0]
    span = case.since.span(len(written))
    return _problem(span, phrase("invalid-tag", written=excerpt(written)), "put the value in quotes")


def _directive(case: _Case) -> Problem:
    place = _Place(case.since.line, 0)
    rest, span = case.rest(place)
    return _problem(
        span, phrase("invalid-directive", rest=excerpt(rest)), "remove the line, or put it in quotes if it is a value"
    )


def _block_header(case: _Case) -> Problem:
    if "block scalar" not in case.context:
        return _directive(case)
    rest, span = case.rest(case.since)
    return _problem(
        span,
        phrase("invalid-block-header", rest=excerpt(rest)),
        "end the line after `|` or `>`; the text follows, indented, on the next lines",
    )


def directive_before(text: Text, line: int) -> int | None:
    """Return the 0-based line of a directive (``%YAML``) directly before `line`, or None."""
    for number in range(min(line, len(text.lines)) - 1, -1, -1):
        written = text.lines[number]
        if written.startswith("%"):
            return number
        if written.strip() and not written.lstrip().startswith("#"):
            return None
    return None


def _no_document(case: _Case) -> Problem:
    directive = directive_before(case.text, case.at.line + 1 if case.at_end else case.at.line)
    if directive is not None:
        rest, span = case.rest(_Place(directive, 0))
        return _problem(
            span,
            phrase("directive-without-document", rest=excerpt(rest)),
            "write `---` on the line after it, or remove it",
        )
    word, span = case.word(case.at)
    if case.line[: case.at.column].strip():
        message = phrase("text-after-document", word=excerpt(word))
        return _problem(span, message, "remove it, or check the brackets and quotes before it")
    message = phrase("outside-document", word=excerpt(word))
    return _problem(span, message, "align it with the first key, or start a new document with `---`")


def _unknown(case: _Case) -> Problem:
    _, span = case.word(case.at)
    return _problem(span, phrase("invalid-yaml", why=case.problem))


_HANDLERS: dict[str, _Handler] = {
    "found character that cannot start any token": _cannot_start,
    "mapping values are not allowed in this context": _second_colon,
    "could not find expected ':'": _no_colon,
    "found unexpected ':'": _at_stop(
        phrase("colon-without-space"), "write `key: value`; if the colon belongs to the value, put it in quotes"
    ),
    "block sequence entries are not allowed in this context": _at_stop(
        phrase("item-on-key-line"), "start the list on the next line, or write it as `[a, b]`"
    ),
    "mapping keys are not allowed in this context": _at_stop(phrase("explicit-key"), "put the value in quotes"),
    "did not find expected key": _misaligned("mapping", "another key"),
    "did not find expected '-' indicator": _misaligned("list", "another `- `"),
    "did not find expected node content": _no_node,
    "did not find expected ',' or ']'": _unclosed_bracket("[", "]", "list"),
    "did not find expected ',' or '}'": _unclosed_bracket("{", "}", "mapping"),
    "found unexpected end of stream": _unclosed_quote,
    "found unexpected document indicator": _unclosed_quote,
    "found unknown escape character": _bad_escape,
    "did not find expected hexdecimal number": _bad_escape,
    "found invalid Unicode character escape code": _bad_escape,
    "did not find expected alphabetic or numeric character": _bad_name,
    "did not find the expected '>'": _bad_tag,
    "did not find expected '!'": _bad_tag,
    "did not find expected tag URI": _bad_tag,
    "did not find expected whitespace or line break": _bad_tag,
    "did not find URI escaped octet": _bad_tag,
    "found an incorrect leading UTF-8 octet": _bad_tag,
    "found an incorrect trailing UTF-8 octet": _bad_tag,
    "found undefined tag handle": _bad_tag,
    "could not find expected directive name": _directive,
    "found unexpected non-alphabetical character": _directive,
    "found unknown directive name": _directive,
    "found extremely long version number": _directive,
    "did not find expected digit or '.' character": _directive,
    "did not find expected version number": _directive,
    "found incompatible YAML document": _directive,
    "found duplicate %YAML directive": _directive,
    "found duplicate %TAG directive": _directive,
    "did not find expected whitespace": _directive,
    "found an indentation indicator equal to 0": _block_header,
    "did not find expected comment or line break": _block_header,
    "did not find expected <document start>": _no_document,
    "exceeded maximum nesting depth": _at_stop(
        phrase("yaml-too-deep"), "look for an unclosed bracket; a topology needs fewer than ten levels"
    ),
}

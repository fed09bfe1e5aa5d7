"""Prepares a configuration template for a parser that does not know the template's syntax.

The MQTT and NATS readers use `FilledTemplate` before they parse, because a value may hold several words. Placeholders
with a value are filled. The others are hidden: their characters move to a private-use plane, so that a parser reads
each as part of one word. A conditional or repeated block (Jinja, Go, ERB, Terraform) becomes one hidden placeholder,
because its content may never reach the broker. A ``.j2`` file is rendered first, so only its unknown conditions and
loops remain.

The readers of XML, JSON and properties fill placeholders after they parse. For them, `mask_template` hides Jinja, Go
and ERB syntax without moving any text.
"""

from __future__ import annotations

import bisect
import re
from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.decoding import Text
from momlint.source.placeholders import MAY_BE_TEMPLATE, PLACEHOLDER, TAG, code_of, depth_change, expand
from momlint.source.values import Invalid, PackagingFile

if TYPE_CHECKING:
    from momlint.source.jinja.rendering import RenderedFile


#: The largest number of characters that variables may add to one file.
MAX_GROWTH: Final = 4_000_000

_BLOCK: Final = "{{ a template block }}"
_HIDE: Final = {code: 0xF0000 + code for code in range(128)}
_REVEAL: Final = {hidden: code for code, hidden in _HIDE.items()}
_HIDDEN: Final = re.compile("[\U000f0000-\U000f007f]")
#: What the Jinja renderer leaves in place of a condition or loop that it cannot decide.
_UNKNOWN_CONDITION: Final = re.compile(r"\{% if unknown: ([\w. -]+) %\}")
_INCLUDES: Final = re.compile(r"(?:include|extends)\b")

RENDER = "render the template, and check the rendered file"

#: Matches a `TAG`, or an expression such as ``<%= @port %>`` or ``{{ port }}``, which the group ``expression`` holds.
_TAG_OR_EXPRESSION = re.compile(TAG.pattern + r"|(?P<expression><%=[^\n]{1,500}?%>|\{\{[^{}\n]{1,200}\}\})", TAG.flags)


class FilledTemplate:
    """A configuration file with its template filled in, and a map back to the original positions.

    `source` is the text with index `number` in `broker`, as a parser sees it. `harmless` returns whether a stripped
    line cannot affect routing; a block of such lines is removed. `keep` names the group of `PLACEHOLDER` that is the
    broker's own variable syntax, which the parser resolves.
    """

    def __init__(
        self,
        broker: BrokerBuilder,
        number: int,
        variables: Mapping[str, str],
        harmless: Callable[[str], object],
        keep: str | None = None,
    ) -> None:
        self._text: Text = broker.texts[number][1]
        self._number = number
        self._pieces: list[str] = []
        #: For each replacement: its start and end in `source`, then its start and end in the original.
        self._edits = [(0, 0, 0, 0)]
        original = self._text.text
        self._jinja = _render_jinja(broker, number, variables)
        if self._jinja is not None:
            original = self._jinja.text
        self._input = original
        blocks = list(_blocks(original, harmless))
        self.has_blocks = bool(blocks)
        # Fill the placeholders before each block, then replace the block. An empty block marks the end of the text.
        for start, end, replacement in [*blocks, (len(original), len(original), "")]:
            *_, done = self._edits[-1]
            for match in PLACEHOLDER.finditer(original, done, start):
                if keep is None or not match[keep]:
                    fits = self._edits[-1][1] < len(original) + MAX_GROWTH
                    self._replace(*match.span(), expand(match[0], variables) if fits else match[0])
            self._replace(start, end, replacement)
        self.source = re.sub(r"\r(?!\n)", "\n", "".join(self._pieces))

    def _replace(self, start: int, end: int, replacement: str) -> None:
        """Copy the input up to `start`, and then write a hidden `replacement` for the input up to `end`."""
        _, length, _, done = self._edits[-1]
        self._pieces += [self._input[done:start], hide(replacement)]
        length += start - done
        self._edits.append((length, length + len(replacement), start, end))

    def _range(self, start: int, end: int) -> tuple[int, int]:
        """Convert a range of `source` to the input. A range that ends in a replacement covers all that it replaced."""
        _, stop, old_start, old_end = self._edits[bisect.bisect_left(self._edits, (start + 1,)) - 1]
        first = old_start if start < stop else old_end + start - stop
        _, stop, _, old_end = self._edits[max(bisect.bisect_left(self._edits, (end,)) - 1, 0)]
        return first, max(first, old_end + max(end - stop, 0))

    def place(self, start: int, end: int) -> At:
        """Return the location in the file of a range of `source`."""
        start, end = self._range(start, end)
        if self._jinja is not None:
            start, end = self._jinja.source_range(start, end)
        return At(*self._text.place(start), *self._text.place(end), self._number)

    def original(self, start: int, end: int) -> str:
        """Return the unfilled text for a range of `source`."""
        return self._input[slice(*self._range(start, end))]


def mask_template(broker: BrokerBuilder, number: int) -> tuple[str, bool]:
    """Return a configuration file's text without template statements, and whether it had any.

    Each statement is reported as MOM816. The content of a condition or loop is blanked too, because it may not be
    rendered. An expression becomes a ``{{ }}`` placeholder without quotes or angle brackets.
    """
    text = broker.texts[number][1]
    pieces: list[str] = []
    done, depth, has_statements = 0, 0, False
    for tag in _TAG_OR_EXPRESSION.finditer(text.text):
        before, done = text.text[done : tag.start()], tag.end()
        pieces.append(_blank(before) if depth else before)
        code = code_of(tag)
        if not code or (depth and tag["expression"]):
            pieces.append(_blank(tag[0]))
            continue
        if tag["expression"]:
            pieces.append("{{" + re.sub(r"""["'<>&=,@{}\\]""", " ", tag[0][2:-2]) + "}}")
            continue
        if not depth:
            has_statements = True
            at = At(*text.place(tag.start()), *text.place(tag.end()), number)
            broker.incomplete(at, phrase("template-statement"), RENDER)
        depth = max(depth + depth_change(code), 0)
        pieces.append(_blank(tag[0]))
    return "".join(pieces) + text.text[done:], has_statements


def _render_jinja(broker: BrokerBuilder, number: int, variables: Mapping[str, str]) -> RenderedFile | None:
    file, text = broker.texts[number]
    if not file.endswith((".j2", ".jinja", ".jinja2")):
        return None
    from momlint.source.jinja.rendering import RenderedFile

    try:
        return RenderedFile(PackagingFile(file, text, ""), variables)
    except Invalid as error:
        broker.problems.append(error.problem)
        return None


def hide(text: str) -> str:
    """Hide the placeholders in `text` from a parser, without changing the length."""
    return PLACEHOLDER.sub(lambda match: match[0].translate(_HIDE), text) if MAY_BE_TEMPLATE(text) else text


def reveal(text: str) -> str:
    """Restore the hidden placeholders in `text`."""
    return text if text.isascii() else text.translate(_REVEAL)


def has_hidden(text: str) -> bool:
    """Return whether `text` contains a hidden placeholder."""
    return _HIDDEN.search(text) is not None


def has_block(text: str) -> bool:
    """Return whether `text` contains a template block, which may expand to any number of words."""
    return _BLOCK in text


def report_gap(broker: BrokerBuilder, text: str, at: At) -> None:
    """Report a placeholder or template block that takes the place of whole settings."""
    if condition := _UNKNOWN_CONDITION.search(text + broker.texts[at.text][1].line(at.line)):
        broker.is_unknown(f"${{{condition[1]}}}", at, "template block")
    elif _BLOCK in text or not broker.is_unknown(text, at, "setting"):
        broker.incomplete(at, phrase("template-block"), "check the rendered file instead")


def _blocks(text: str, harmless: Callable[[str], object]) -> Iterator[tuple[int, int, str]]:
    """Yield the range and replacement of each outermost template block, statement and comment."""
    depth = start = 0
    for tag in TAG.finditer(text):
        code = code_of(tag)
        if depth_change(code) > 0:
            if not depth:
                start = tag.start()
            depth += 1
        elif not depth:
            yield *tag.span(), _BLOCK if _INCLUDES.match(code) else ""
        elif depth_change(code) < 0:
            depth -= 1
            if not depth:
                yield start, tag.end(), _replacement(text, start, tag.end(), harmless)
    if depth:
        yield start, len(text), "\n" + _BLOCK


def _replacement(text: str, start: int, end: int, harmless: Callable[[str], object]) -> str:
    """Return the text that stands for a template block. It is empty if the block cannot affect routing."""
    body = TAG.sub(lambda tag: f"\n{_BLOCK}\n" if _INCLUDES.match(code_of(tag)) else "\n", text[start:end])
    before = text[max(start - 200, 0) : start].rpartition("\n")[2].strip()
    is_one_line = "\n" not in text[start:end]
    if before and (is_one_line or not before.startswith(("#", "//"))):
        return _BLOCK if is_one_line else f"{_BLOCK}\n{_BLOCK}"
    if is_one_line and text[end : end + 200].partition("\n")[0].strip():
        return _BLOCK  # The block may comment out the rest of its line.
    lines = (line.strip(" \t{},") and line.strip() for line in body.splitlines())
    if all(not line or line.startswith(("#", "//")) or harmless(line) for line in lines):
        return ""
    return f"\n{_BLOCK}\n"


def _blank(text: str) -> str:
    return re.sub(r"[^\r\n]", " ", text)

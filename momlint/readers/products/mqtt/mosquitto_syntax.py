"""Splits a ``mosquitto.conf`` into settings, and looks up their names.

Mosquitto splits its files only at line feeds. With the line ends of classic Mac OS, a file is therefore one line, and
one that starts with a comment has no settings at all. `first_joined_line` finds the carriage returns that an editor
shows as line ends, and Mosquitto does not.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.support import support_of
from momlint.readers.products.templates import FilledTemplate, has_hidden, reveal
from momlint.source.decoding import Text
from momlint.source.placeholders import MAY_BE_TEMPLATE

#: The settings that affect routing, such as ``topic`` and ``remote_clientid``. They make a template block matter.
_ROUTING: Final = re.compile(
    r"connection|address(?:es)?|topic|(?:remote_|local_)?clientid|try_private|bridge_protocol_version|listener|port|"
    r"mount_point|include_dir|acl_file|(?:auth_|global_)?plugin(?:_load)?"
)
_FLAG_VALUES: Final = {"true": True, "1": True, "false": False, "0": False}
_WORD: Final = re.compile(r"[^ \t]+")
_IGNORE_COMMENT: Final = re.compile(r"[ \t]#[ \t#]{0,4}momlint")

CONVERT: Final = "convert the line ends to LF"
#: A line that no line feed ends, and the next one that is not blank.
_JOINED_LINES: Final = re.compile(r"(?<![^\r\n])([^\r\n]*)\r(?=[ \t\r]*([^\s]))")


def lines_of(broker: BrokerBuilder, number: int, variables: Mapping[str, str]) -> Iterator[MosquittoLine]:
    """Yield the settings of one text in order. Tabs also separate words, although Mosquitto refuses them."""
    file, text = broker.texts[number]
    has_suppressions = "momlint" in text.text
    # Most files need no rendering. The faster `_plain_line` handles neither templates nor suppression comments.
    if has_suppressions or not file.endswith(".conf") or "\r" in text.text or MAY_BE_TEMPLATE(text.text):
        rendered = FilledTemplate(broker, number, variables, _is_harmless)
        if has_suppressions or rendered.source != text.text:
            return _rendered_lines(rendered)
    return filter(None, [_plain_line(line, row, number) for row, line in enumerate(text.lines)])


@dataclass(slots=True, eq=False)
class MosquittoLine:
    """A setting and its arguments. `gap` is the template text that takes the place of the setting, if there is any.

    `raw` is the line with its white space. `key` is empty for an indented comment and for a blank line with a tab.
    """

    key: str
    arguments: list[str]
    at: At
    gap: str
    raw: str
    #: None until `words` has located the arguments in `raw`.
    _words: tuple[Token, ...] | None = None

    @property
    def words(self) -> tuple[Token, ...]:
        """Return the arguments with their locations. Most lines need these only for a finding."""
        if self._words is None:
            row, number = self.at.line, self.at.text
            _, *matches = _WORD.finditer(self.raw.rstrip())
            self._words = tuple([Token(word[0], At(row, word.start(), row, word.end(), number)) for word in matches])
        return self._words

    @property
    def value(self) -> str:
        """Return all arguments as one string."""
        return " ".join(self.arguments)

    def with_words(self, words: Sequence[Token], raw: str) -> MosquittoLine:
        """Return the setting at the same location, with other arguments or white space."""
        return MosquittoLine(
            self.key, arguments=[word.text for word in words], at=self.at, gap=self.gap, raw=raw, _words=tuple(words)
        )


@lru_cache(maxsize=512)
def section_of(key: str) -> str | None:
    """Return "general", "listener" or "bridge", or None if no release has the setting."""
    support = support_of("mosquitto")
    return next((section for section in support.sections if support.find(section, key)), None)


@lru_cache(maxsize=512)
def is_bridge_setting(key: str) -> bool:
    """Return whether a setting belongs to the preceding ``connection``."""
    return section_of(key) == "bridge" or key.startswith("bridge_")


def is_known(key: str) -> bool:
    """Return whether `key` is the name of a Mosquitto setting."""
    return section_of(key) is not None


def flag_of(lines: Mapping[str, MosquittoLine], key: str, *, default: bool) -> bool | None:
    """Return the value of a Boolean setting, or None if it is a placeholder."""
    return _FLAG_VALUES.get(lines[key].arguments[0]) if key in lines else default


@lru_cache(maxsize=1024)  # The files of a fleet have most lines in common.
def _plain_line(line: str, row: int, number: int) -> MosquittoLine | None:
    """Split a line without placeholders and suppression comments, whose positions need no mapping."""
    if line.lstrip()[:1] not in ("", "#"):
        key, *arguments = _WORD.findall(setting := line.rstrip())
        return MosquittoLine(key, arguments, At(row, line.index(key), row, len(setting), number), "", line)
    if line.strip(" ") and not line.startswith("#"):
        return MosquittoLine(key="", arguments=[], at=At(row, 0, row, len(line), number), gap="", raw=line, _words=())
    return None


def _rendered_lines(rendered: FilledTemplate) -> Iterator[MosquittoLine]:
    """Yield the settings of a filled template, without suppression comments and with their original locations.

    An indented comment or a blank line with a tab is yielded with an empty key, unless the template has blocks.
    """
    for line in re.finditer(r"[^\r\n]+", rendered.source):
        if not line[0].strip() or line[0].lstrip().startswith("#"):
            if line[0].strip(" ") and not line[0].startswith("#") and not rendered.has_blocks:
                yield MosquittoLine(
                    key="", arguments=[], at=rendered.place(*line.span()), gap="", raw=line[0], _words=()
                )
            continue
        comment = _IGNORE_COMMENT.search(line[0])
        end = line.start() + (comment.start() if comment else len(line[0].rstrip()))
        matches = list(_WORD.finditer(rendered.source, line.start(), end))
        words = tuple(Token(reveal(match[0]), rendered.place(*match.span())) for match in matches)
        gap = rendered.original(*line.span()) if has_hidden(matches[0][0]) else ""
        key, *arguments = (word.text for word in words)
        at, raw = words[0].at.to(words[-1].at), reveal(rendered.source[line.start() : end])
        yield MosquittoLine(key, arguments, at, gap, raw, _words=words[1:])


def _is_harmless(line: str) -> bool:
    key = line.split(maxsplit=1)[0]
    return is_known(key) and not _ROUTING.fullmatch(key)


def first_joined_line(text: Text, number: int = 0) -> At | None:
    """Return the first line that Mosquitto joins with the next, unless both are comments. `number` is the text's."""
    if "\r" not in text.text:
        return None
    for match in _JOINED_LINES.finditer(text.text):
        line = match[1].strip()
        if line and not (line.startswith("#") and match[2] == "#"):
            row = len(re.findall(r"\r\n?|\n", text.text[: match.start()]))
            return At(row, 0, row, len(match[1]), number)
    return None

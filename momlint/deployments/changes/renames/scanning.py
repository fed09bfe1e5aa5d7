"""Finds the string literals of code and the values of settings, each with the text that leads to it.

No scanner parses its language, so all accept templates and files with syntax errors.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, NamedTuple

from momlint.deployments.changes.renames.files import word_lists

#: A longer line is generated, and a longer key is no name of a variable or call.
_MAX_LINE: Final = 2000
_MAX_KEY: Final = 200
_MAX_DEPTH: Final = 12
_COMMENTS: Final = {"hash_comments": r"\#[^\n]*", "slash_comments": r"//[^\n]*|/\*.*?(?:\*/|\Z)"}
_CODE: Final = (
    r"""(?P<string>"{3}.*?"{3}|'{3}.*?'{3}|`[^`]*`|"(?:[^"\\\n]|\\.){0,2000}+"|(?<![&<])'(?:[^'\\\n]|\\.){0,2000}+')"""
    r"|(?P<open>[(\[{])|(?P<close>[)\]}])|(?P<comma>,)"
    r"|(?P<continued>(?:=|\|\||\?\?)[ \t]*\n|\n(?=[ \t]*[{?|]))|(?P<end>[;\n])"
)
#: The text before a brace that opens statements, and not a table of values.
_BLOCK: Final = re.compile(r"(?:\)[^=]*|[=-]>\s*)$|^\W*(?:if|for|switch)\b")
#: The text before a literal that is only compared, or is part of a name.
_OPERAND: Final = re.compile(r"(?:\+=?|\s\.|[=!]=|\bfrom)\s*$")
#: The text after a literal that is a key, or part of a name.
_OPERATOR: Final = re.compile(r"[ \t]*(?:[+%:]|=>|\.\s|\.format|\.concat)")
_SETTING: Final = re.compile(
    r"""(?P<comment>(?<!\S)(?:\#|;|//).*)"""
    r"""|(?:export\s+)?["']?(?P<key>[\w.%/-][\w.%/\[\]-]*+)(?:["']\s*:|["']?\s*(?::(?!\S)|=))"""
    r"""|(?P<value>(?!\s)(?:\$\{[^}]*\}|\{\{.*?\}\}|(?<![\s\[,:={])\{\w*\}|[^,\[\]{}\s]|[ ]++(?![\#,\]}]|$))++)"""
    r"|(?P<open>[\[{])|(?P<close>[\]}])"
)
_SECTION: Final = re.compile(r"\s*\[+([\w.-]+)\]+\s*")
_ELEMENT: Final = re.compile(
    r"<!--.*?(?:-->|\Z)|<(?P<close>/)?(?P<tag>[\w.:-]++)(?P<attributes>[^<>]*+)>(?P<text>[^<]*+)", re.DOTALL
)
_ATTRIBUTE: Final = re.compile(r"""(?<![\w.:-])([\w.:-]++)\s*=\s*(?:"([^"]*)"|'([^']*)')""")


class Literal(NamedTuple):
    """A value without its quotes, at an offset. `keys` has the text before each enclosing level, and then its own.

    In code, the key of an enclosing level ends with its bracket.
    """

    value: str
    start: int
    keys: tuple[str, ...]
    #: The number of its YAML document.
    document: int = 0
    #: In code, its position in a call and the argument before it.
    position: int = 0
    previous: str = ""
    is_whole: bool = True


@dataclass
class _Bracket:
    """An open bracket. `start` is the offset of its current item."""

    keys: tuple[str, ...]
    start: int
    is_call: bool = False
    position: int = 0
    previous: str = ""


def literals_in(text: str, suffix: str) -> Iterator[Literal]:
    """Yield the literals of a text whose lines end with line feeds."""
    if suffix in word_lists()["markup"]:
        return _markup(text)
    return _settings(text) if suffix in word_lists()["settings"] else _code(text, suffix)


def _code(text: str, suffix: str) -> Iterator[Literal]:
    patterns = [pattern for syntax, pattern in _COMMENTS.items() if suffix in word_lists()[syntax]]
    comments = "|".join(patterns or [_COMMENTS["hash_comments"]])
    brackets = [_Bracket((), 0)]
    for token in re.finditer(f"(?P<comment>{comments})|{_CODE}", text, re.DOTALL):
        bracket, kind = brackets[-1], token.lastgroup
        key = text[max(bracket.start, token.start() - _MAX_KEY) : token.start()].strip()
        if kind == "string":
            yield Literal(
                value=token[0][1:-1],
                start=token.start() + 1,
                keys=(*bracket.keys, key),
                position=bracket.position,
                previous=bracket.previous,
                is_whole=not (_OPERAND.search(key) or _OPERATOR.match(text, token.end())),
            )
        elif kind == "open":
            is_block = token[0] == "{" and _BLOCK.search(key)
            keys = () if is_block else (*bracket.keys[-_MAX_DEPTH:], key + token[0])
            brackets.append(_Bracket(keys, token.end(), is_call=token[0] == "("))
        elif kind == "close" and len(brackets) > 1:
            brackets.pop()
        elif kind != "continued":
            bracket.start = token.end()
            if kind == "comma" and bracket.is_call:
                bracket.position += 1
                bracket.previous = key


def _markup(text: str) -> Iterator[Literal]:
    """Yield the attributes and texts of XML. In ``<add key="Host" value="bus"/>``, the key is ``Host``."""
    tags: list[str] = []
    for element in _ELEMENT.finditer(text):
        if element["close"]:
            del tags[-1:]
        elif element["tag"]:
            attributes = {match[1]: match for match in _ATTRIBUTE.finditer(text, *element.span("attributes"))}
            label = attributes.get("key") or attributes.get("name")
            keys = (*tags[-_MAX_DEPTH:], (label and (label[2] or label[3])) or element["tag"].rpartition(":")[2])
            for name, match in attributes.items():
                group = 3 if match[2] is None else 2
                yield Literal(match[group], match.start(group), keys if name == "value" else (*keys, name))
            if not element["attributes"].endswith("/"):
                tags.append(keys[-1])
                if value := element["text"].strip():
                    start = element.start("text") + element["text"].index(value)
                    yield Literal(value, start, keys[:-1] if keys[-1] == "value" and tags[1:] else keys)


def _settings(text: str) -> Iterator[Literal]:
    #: The open keys, each with its indentation and its depth in the brackets of its line.
    levels: list[tuple[tuple[int, int], str]] = []
    document, variable = 0, ""
    for match in re.finditer(r".+", text):
        line = match[0]
        if line.startswith("---"):
            levels, document = [], document + 1
        elif section := _SECTION.fullmatch(line):
            levels = [((-1, 0), section[1])]
        elif len(line) <= _MAX_LINE and not line.lstrip().startswith("{{"):
            indent, depth, has_key = len(line) - len(line.lstrip(" \t-")), 0, False
            for token in _SETTING.finditer(line, indent):
                depth += bool(token["open"]) - bool(token["close"])
                if token["key"] or (token["value"] and not has_key):
                    levels = [level for level in levels if level[0] < (indent, depth)]
                if token["key"]:
                    # Kubernetes gives a variable as a `name` and a `value`.
                    key = variable if token["key"] == "value" and variable else token["key"]
                    levels.append(((indent, depth), key))
                    variable, has_key = "", True
                elif token["value"] and levels:
                    value, keys = token["value"].strip("\"'"), tuple(key for _, key in levels)
                    variable = value if keys[-1] == "name" else ""
                    yield Literal(value, match.start() + line.index(value, token.start()), keys, document)

"""Parses a router's configuration: sections with one attribute per line, or a JSON list of sections."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import MAX_DEPTH, BadSyntax
from momlint.readers.products.settings import refuse
from momlint.readers.products.templates import FilledTemplate, has_hidden, report_gap, reveal

#: Matches the start of a line that does not affect routing, such as ``log {`` or ``saslMechanisms: PLAIN``.
_HARMLESS: Final = re.compile(r"(?:log|sslProfile) *\{|(?:sasl\w+|\w+File|password|module|enable|workerThreads) *:")
_OPENING: Final = re.compile(r"([\w-]+)[ \t]*\{")
#: Matches ``role: inter-router``. The groups hold the name and the value.
_ATTRIBUTE: Final = re.compile(r"([\w-]+)[ \t]*:[ \t]*(\S.*)")
#: A ``#`` in the value of these attributes is a wildcard, and does not start a comment.
_WITH_WILDCARDS: Final = re.compile(r"(?:pattern|bindingKey|hostname)[ \t]*:[ \t]*\S+")
_STRING: Final = r'"(?:[^"\\\n]|\\.)*+"?'
_JSON_TOKEN: Final = re.compile(rf'{_STRING}|[\[\]{{}}]|[^\s\[\]{{}}:,"]+')


class RouterSection(NamedTuple):
    """A section with its attributes. A nested map has the text ``{``. A `partial` section may have more attributes."""

    kind: str
    at: At
    attributes: dict[str, Token]
    partial: bool = False

    def get(self, *names: str) -> Token | None:
        """Return the first of these attributes that is set."""
        return next((self.attributes[name] for name in names if name in self.attributes), None)

    def text(self, *names: str) -> str:
        """Return the value of the first of these attributes that is set, or an empty string."""
        token = self.get(*names)
        return token.text if token else ""


def parse(broker: BrokerBuilder, number: int, variables: Mapping[str, str]) -> list[RouterSection]:
    """Return the sections of the text with index `number`. Report a syntax error and return none."""
    rendered = FilledTemplate(broker, number, variables, _HARMLESS.match)
    source = re.sub(r"(?m)^[ \t]*#.*", lambda match: " " * len(match[0]), rendered.source)
    is_json = source.lstrip().startswith("[") or broker.texts[number][0].endswith(".json")
    try:
        return _json_sections(source, rendered) if is_json else list(_sections(source, rendered, broker))
    except BadSyntax as error:
        if rendered.has_blocks or (is_json and _without_placeholders(source) != source):
            broker.incomplete(error.at, phrase("template-not-parsed"), "check the rendered file instead")
        elif is_json:
            refuse(broker, error.at, error.why, 'write a JSON list of sections, such as `[["router", {"id": "a"}]]`')
        else:
            refuse(broker, error.at, error.why, "put `section {`, each `name: value` and `}` on separate lines")
        return []


def _name(written: str) -> str:
    """Convert a name to camel case, as the router does."""
    return re.sub(r"[-_](\w)", lambda match: match[1].upper(), written.removeprefix("router.config."))


def _lines(source: str, rendered: FilledTemplate) -> Iterator[Token]:
    for match in re.finditer(r"\S.*", source):
        wildcard_attribute = _WITH_WILDCARDS.match(match[0])
        if wildcard_attribute:
            line = wildcard_attribute[0]
        elif match[0].startswith('"'):
            line = match[0]
        else:
            line = match[0].partition("#")[0]
        line = line.rstrip()
        yield Token(line, rendered.place(match.start(), match.start() + len(line)))


def _sections(source: str, rendered: FilledTemplate, broker: BrokerBuilder) -> Iterator[RouterSection]:
    """Yield the sections of a file with one attribute per line. Raise `BadSyntax` if the file is malformed.

    The content of a nested ``{ ... }`` value is skipped. A line of unrendered template text makes its section partial.
    """
    section, depth = None, 0
    for line, at in _lines(source, rendered):
        if depth:
            bare = re.sub(_STRING, "", line)
            depth = max(0, depth + bare.count("{") - bare.count("}"))
        elif section is None and (opening := _OPENING.fullmatch(line)):
            section = RouterSection(_name(opening[1]), at, {})
        elif section is not None and line == "}":
            yield section
            section = None
        elif section is not None and (attribute := _ATTRIBUTE.fullmatch(line)):
            if attribute[2].startswith('"'):
                raise BadSyntax(phrase("quoted-value"), at)
            section.attributes[_name(attribute[1])] = Token(reveal(attribute[2]), at)
            depth = int(attribute[2] == "{")
        elif has_hidden(line):
            report_gap(broker, reveal(line), at)
            section = section and section._replace(partial=True)
        else:
            raise BadSyntax(phrase("attribute-expected") if section else phrase("section-expected"), at)
    if section is not None:
        raise BadSyntax(phrase("unclosed-section", kind=section.kind), section.at)


def _without_placeholders(source: str) -> str:
    """Replace each placeholder outside a JSON string with a padded zero."""
    return _JSON_TOKEN.sub(
        lambda match: "0".ljust(len(match[0])) if match[0][0] != '"' and has_hidden(match[0]) else match[0], source
    )


def _json_tokens(source: str, rendered: FilledTemplate) -> Iterator[tuple[int, re.Match[str]]]:
    """Yield each key, scalar and opening bracket with its nesting depth."""
    depth = 0
    for match in _JSON_TOKEN.finditer(source):
        if match[0] in ("]", "}"):
            depth -= 1
            continue
        yield depth, match
        depth += match[0] in ("[", "{")
        if depth > MAX_DEPTH:
            raise BadSyntax(phrase("file-too-deep", limit=MAX_DEPTH), rendered.place(*match.span()))


def _json_sections(source: str, rendered: FilledTemplate) -> list[RouterSection]:
    """Return the sections of a JSON file such as ``[["router", {"mode": "edge"}]]``, without null attributes."""
    tokens = iter(list(_json_tokens(source, rendered)))
    try:
        data = json.loads(_without_placeholders(source), parse_int=float)
    except json.JSONDecodeError as error:
        raise BadSyntax(phrase("file-not-json"), rendered.place(error.pos, error.pos)) from error
    if not isinstance(data, list) or any(
        not isinstance(section, list) or [*map(type, section)] != [str, dict] for section in data
    ):
        raise BadSyntax(phrase("not-sections"), rendered.place(0, 1))
    # `json` gives no locations, so read the tokens. A section's name is at depth 2, and its attributes are at depth 3.
    sections: list[RouterSection] = []
    for depth, match in tokens:
        if depth == 2 and match[0] != "{":
            sections.append(RouterSection(_name(_json_text(match[0])), rendered.place(*match.span()), {}))
        elif depth == 3 and (value := next(tokens)[1])[0] != "null":
            at = rendered.place(match.start(), value.end())
            sections[-1].attributes[_name(_json_text(match[0]))] = Token(_json_text(value[0]), at)
    return sections


def _json_text(token: str) -> str:
    return reveal(json.loads(token).encode("utf-8", "replace").decode() if token.startswith('"') else token)

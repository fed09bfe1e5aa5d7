"""Reads the JSON objects of definitions and API calls, fills their placeholders and reports the unknown ones.

`parse_file` parses a definitions file, which may be a template, into located values.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.templates import RENDER, mask_template
from momlint.readers.products.text import read_text
from momlint.source import read_source
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.gaps import Effect
from momlint.source.json_values import JsonTable, parse_json
from momlint.source.placeholders import PLACEHOLDER, expand, unknown_names
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of

#: An export has about ten values for each queue or binding.
_MAX_VALUES: Final = 2_000_000
#: A template's expression inside a string may have quotes of its own, as in ``"${users["app"]}"``.
_QUOTED_KEY = r'\$\{[\w.]{1,100}\["[\w.-]{1,100}"\][\w.]{0,100}\}'
#: Matches a whole JSON string, such as ``"amqp://${HOST}"``, or a placeholder outside strings, such as ``${TTL}``.
_STRING_OR_PLACEHOLDER: Final = re.compile(rf'"(?:{_QUOTED_KEY}|[^"\\\n$]++|\$|\\.)*"?|' + PLACEHOLDER.pattern)


def parse_file(file: File, document: JsonInput) -> JsonObject | None:
    """Add a file to the broker and return its root object. Report the reason and return None if there is none."""
    broker = document.broker
    text, problems, is_text = read_text(file.data, file.name)
    number = document.at(Scalar("", PackagingFile(file.name, text, ""))).text
    broker.problems += problems
    if not is_text:
        return None
    masked, has_statements = mask_template(broker, number)
    document.partial |= has_statements
    content = _hide_placeholders(masked, file.name, document)
    if not _is_json(content, broker, number, is_template=has_statements or content != masked):
        return None
    source = PackagingFile(file.name, text if content == text.text else Text(content), folder_of(file.name))
    try:
        root = parse_json(Scalar(content, source, 0, len(content), content), _MAX_VALUES)
    except Invalid as error:
        broker.problems.append(error.problem)
        return None
    if isinstance(root, Table):
        return JsonObject(root, document, Scalar("", source))
    help_ = "export the definitions with `rabbitmqctl export_definitions`"
    broker.incomplete(At(0, 0, 0, 1, number), phrase("no-definitions-object"), help_)
    return None


def _hide_placeholders(content: str, file: str, document: JsonInput) -> str:
    """Replace each placeholder outside a string with a padded zero, and record it in `document`."""

    def hide(match: re.Match[str]) -> str:
        if match[0].startswith('"'):
            return re.sub(_QUOTED_KEY, lambda key: key[0].replace('"', "'"), match[0])
        document.unquoted[file, match.start()] = match[0]
        return "0".ljust(len(match[0]))

    return _STRING_OR_PLACEHOLDER.sub(hide, content) if PLACEHOLDER.search(content) else content


def _is_json(content: str, broker: BrokerBuilder, number: int, *, is_template: bool) -> bool:
    """Check the syntax with Python's strict parser, and report errors and repeated keys."""
    file, text = broker.texts[number]
    # The hook records whether each object repeats a key. The values are discarded, so `len` stands in for `int`.
    repeats: set[bool] = set()
    try:
        json.loads(content, parse_int=len, object_pairs_hook=lambda pairs: repeats.add(len(dict(pairs)) < len(pairs)))
    except json.JSONDecodeError as error:
        line, column = text.place(error.pos)
        at = At(line, column, line, column + 1, number)
        if is_template:
            broker.incomplete(at, phrase("unrendered-json"), RENDER)
        else:
            message = phrase("invalid-json", initial=error.msg[:1].lower(), rest=error.msg[1:])
            broker.report("MOM101", at, message, "fix this error; the file is not checked until then")
        return False
    except RecursionError:
        help_ = "check that this is a RabbitMQ definitions file"
        broker.report("MOM101", At(0, 0, 0, 1, number), phrase("json-too-deep"), help_)
        return False
    if True in repeats:
        # JSON is a subset of YAML, whose reader locates both occurrences.
        problems = read_source(content.replace("\t", " ").encode(), file).problems
        broker.problems += [replace(problem, file=file) for problem in problems if problem.code == "MOM103"]
    return True


class JsonInput:
    """All JSON input of a broker. `partial` is true once a value that was read turns out to be unknown."""

    def __init__(self, broker: BrokerBuilder, variables: Mapping[str, str]) -> None:
        self.broker = broker
        self.variables = variables
        self.partial = False
        #: The placeholders outside strings, by file and offset. The parser sees zeros in their place.
        self.unquoted: dict[tuple[str, int], str] = {}
        self._reported: set[tuple[int, str, str]] = set()
        self._numbers: dict[str, int] = {}
        self._expanded: dict[str, str] = {}
        self._known: set[str] = set()

    def copy(self, broker: BrokerBuilder) -> JsonInput:
        """Return a copy that reports to `broker`. It does not report a placeholder that this document has reported."""
        copy = JsonInput(broker, self.variables)
        copy.partial, copy.unquoted, copy._reported = self.partial, self.unquoted, {*self._reported}
        return copy

    def at(self, scalar: Scalar) -> At:
        """Return the location of a value, and add its file to the broker's texts."""
        file, text, _ = scalar.source
        if file not in self._numbers:
            self._numbers[file] = self.broker.at(scalar.sourced()).text
        (line, column), (end_line, end_column) = text.place(scalar.start), text.place(scalar.end)
        return At(line, column, end_line, end_column, self._numbers[file])

    def expand(self, text: str) -> str:
        """Fill in the placeholders that have a value."""
        if text not in self._expanded:
            self._expanded[text] = expand(text, self.variables)
        return self._expanded[text]

    def token(self, value: Value) -> Token | None:
        """Return a scalar with its known placeholders filled in. Return None for other values."""
        if not isinstance(value, Scalar):
            return None
        if not value.plain:
            return Token(self.expand(value.value), self.at(value))
        if written := self.unquoted.get((value.source.file, value.start)):
            value = value._replace(value=written, end=value.start + len(written))
        text = self.expand(value.value)
        # A value that is a list or an object is not parsed, so it counts as unknown.
        return Token(value.value if text.startswith(("[", "{")) else text.strip('"'), self.at(value))

    def is_unknown(self, token: Token | None, key: str, *, effect: Effect = Effect.ROUTE) -> bool:
        """Return whether a value has a placeholder. Report MOM816 once for each file, key and placeholder."""
        if token is None or token.text in self._known:
            return False
        names = unknown_names(token.text)
        if not names:
            self._known.add(token.text)
        elif (token.at.text, key, names[0]) not in self._reported:
            self._reported.add((token.at.text, key, names[0]))
            self.partial = True
            self.broker.is_unknown(token.text, token.at, f"value of `{key}`", effect=effect)
        return bool(names)


class JsonObject:
    """A JSON object. Reading a placeholder reports MOM816, except with `string`, `unchecked` and `uris`.

    `owner` locates an object that was not written as JSON.
    """

    def __init__(self, table: Table, document: JsonInput, owner: Scalar) -> None:
        self.table = table
        self.document = document
        self._whole = table.whole if isinstance(table, JsonTable) else owner

    def within(self, document: JsonInput) -> JsonObject:
        """Return the same object as a part of `document`."""
        return JsonObject(self.table, document, self._whole)

    def __contains__(self, key: str) -> bool:
        return self.table.get(key) is not None

    @property
    def at(self) -> At:
        """Return the location of the object."""
        return self.document.at(self._whole)

    def key(self, key: str) -> Token:
        """Return a key with its location."""
        return Token(key, self.document.at(self.table.at[key]))

    def string(self, key: str) -> str:
        """Return the text of a scalar value, or an empty string."""
        value = self.table.get(key)
        if isinstance(value, Scalar) and not value.plain:
            return self.document.expand(value.value)
        token = self.document.token(value)
        return token.text if token else ""

    def unchecked(self, key: str) -> Token | None:
        """Return a scalar value without reporting its placeholders."""
        return self.document.token(self.table.get(key))

    def is_unknown(self, key: str) -> bool:
        """Return whether the value of a key has a placeholder."""
        return self.document.is_unknown(self.unchecked(key), key)

    def any_text(self, key: str) -> Token | None:
        """Return a scalar value, even an empty one."""
        token = self.unchecked(key)
        self.document.is_unknown(token, key)
        return token

    def text(self, key: str) -> Token | None:
        """Return a scalar value unless it is empty."""
        token = self.any_text(key)
        return token if token is not None and token.text else None

    def number(self, key: str) -> int | None:
        """Return an unquoted integer value."""
        value, token = self.table.get(key), self.any_text(key)
        is_plain = isinstance(value, Scalar) and value.plain
        return int(token.text) if token and is_plain and re.fullmatch(r"-?[0-9]{1,100}", token.text) else None

    def true(self, key: str) -> bool:
        """Return whether the value of a key is ``true``."""
        token = self.any_text(key)
        return token is not None and token.text == "true"

    def child(self, key: str) -> JsonObject | None:
        """Return an object value."""
        return self._object(self.table.get(key), key)

    def children(self, key: str) -> Iterator[JsonObject]:
        """Yield the objects in a list value."""
        value = self.table.get(key)
        if not self.is_unknown(key) and isinstance(value, list):
            yield from filter(None, (self._object(item, key) for item in value))

    def unchecked_child(self, key: str) -> JsonObject | None:
        """Return an object value. Unlike `child`, report no placeholder."""
        value = self.table.get(key)
        return JsonObject(value, self.document, self.table.at[key]) if isinstance(value, Table) else None

    def unchecked_children(self, key: str) -> list[JsonObject]:
        """Return the objects in a list value. Unlike `children`, report no placeholder."""
        value = self.table.get(key)
        tables = [item for item in value if isinstance(item, Table)] if isinstance(value, list) else []
        return [JsonObject(table, self.document, self.table.at[key]) for table in tables]

    def names_in(self, key: str) -> list[str]:
        """Return the names of the objects in a list value. Placeholders are not reported."""
        names = (child.table.get("name") for child in self.unchecked_children(key))
        return [self.document.expand(name.value) for name in names if isinstance(name, Scalar)]

    def _object(self, value: Value, key: str) -> JsonObject | None:
        if isinstance(value, Table):
            return JsonObject(value, self.document, self.table.at[key])
        self.document.is_unknown(self.document.token(value), key)
        return None

    def texts(self, key: str) -> list[Token]:
        """Return the scalars in a list value. Placeholders are not reported."""
        value = self.table.get(key)
        return [*filter(None, map(self.document.token, value))] if isinstance(value, list) else []

    def uris(self, key: str) -> list[Token]:
        """Return one URI or a list of URIs. Placeholders are not reported, because they may be passwords."""
        value = self.table.get(key)
        values = value if isinstance(value, list) else [value]
        tokens = filter(None, map(self.document.token, values))
        return [self._fill_marker(token) for token in tokens if not token.text.isdigit()]

    def _fill_marker(self, uri: Token) -> Token:
        """Treat a URI that is one upper-case word as a placeholder, because scripts replace such words with `sed`."""
        if re.fullmatch(r"[A-Z][A-Z0-9_]*", uri.text):
            return Token(self.document.expand("${" + uri.text + "}"), uri.at)
        return uri

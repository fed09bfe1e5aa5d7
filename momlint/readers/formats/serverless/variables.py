"""Resolves the variables of a service. An unknown value becomes a symbol, such as ``${env.TOPIC}``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.readers.formats.cloudformation.intrinsics import MAX_DEPTH, MAX_STEPS, long_form
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.serverless.trees import is_symbol, symbol_in
from momlint.source import yaml_values
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, text_at

REGION, ACCOUNT = "AWS.Region", "AWS.AccountId"
_DEFAULT_STAGE = "dev"
#: The start of a variable, which a backslash escapes. ``${AWS::Region}`` and ``${Queue}`` belong to CloudFormation.
_START = re.compile(r"(\\?)\$\{ *(?=[a-z][a-zA-Z0-9]*[:(])")
#: The source of a variable, such as ``env:TOPIC`` or ``file(a.yml):topic``. The groups are the kind, the argument in
#: parentheses and the address after the colon.
_SOURCE = re.compile(r"([a-z][a-zA-Z0-9.-]*)(?:\((.*)\))?(?::(.*))?", re.DOTALL)
_PUNCTUATION = re.compile(r"""'[^']*'|"[^"]*"|[{}(),]""")


def parse_document(source: PackagingFile) -> Value:
    """Parse a JSON or YAML file. Raise `Invalid` if it is malformed."""
    if source.file.lower().endswith(".json"):
        return parse_json(source.whole())
    return next(iter(yaml_values.parse_values(source, long_form)), None)


def symbol_name(kind: str, address: str) -> str:
    """Return the name of the symbol for an address in a source of variables."""
    return re.sub(r"[^\w-]+", ".", f"{kind}.{address}").strip(".")[:150]


class ServiceVariables:
    """The settings of a service, with the options of ``--var``. Methods raise `Invalid` for a malformed file.

    A value is None if it is absent. A variable without any value is a symbol.
    """

    def __init__(self, source: PackagingFile, access: Access, options: Mapping[str, str]) -> None:
        self._source, self.access, self.options = source, access, options
        self._files: dict[str, Value] = {}
        #: The strings that are being resolved, as their file and offset.
        self._active: set[tuple[str, int]] = set()
        self._steps = self._depth = 0
        #: The files that were read.
        self.texts: dict[str, Text] = {source.file: source.text}
        #: The source and the address of each symbol, such as ``ssm`` and ``/orders/topic``.
        self.symbols: dict[str, tuple[str, str]] = {}

    @cached_property
    def _settings(self) -> Value:
        return parse_document(self._source)

    def get(self, *path: str) -> Value:
        """Return a setting with all its variables resolved."""
        return self.resolved(self.find(*path))

    def find(self, *path: str) -> Value:
        """Return a setting without resolving the entries of a mapping or list."""
        return self._follow(self._settings, path)

    def resolved(self, value: Value) -> Value:
        """Resolve all the variables in a value."""
        if isinstance(value, Scalar):
            with self._nested(value):
                found = self.expanded(value)
                return found if isinstance(found, Scalar) else self.resolved(found)
        if isinstance(value, list):
            return [self.resolved(item) for item in value]
        if value is None:
            return None
        result = Table()
        for key, item in value.items():
            with self._nested(value.at[key]):
                result.put(value.at[key], self.resolved(item))
        return result

    def expanded(self, value: Value) -> Value:
        """Resolve the variables of a string. A string that depends on itself is absent."""
        if not isinstance(value, Scalar) or "${" not in value.value:
            return value
        place = value.source.file, value.start
        if place in self._active:
            return None
        self._active.add(place)
        result = self._interpolated(value.value, value)
        self._active.remove(place)
        return result

    def stage(self) -> str:
        """Return the stage that is checked."""
        return self.options.get("stage") or text_at(self.find("provider", "stage")) or _DEFAULT_STAGE

    def region(self) -> str:
        """Return the region, or its symbol."""
        stated = self.options.get("region") or text_at(self.find("provider", "region"))
        return stated or self.options.get(REGION, f"${{{REGION}}}")

    def service(self) -> str:
        """Return the name of the service."""
        return text_at(self.find("service")) or text_at(self.find("service", "name"))

    @contextmanager
    def _nested(self, at: Scalar) -> Iterator[None]:
        self._spend(1, at)
        if self._depth >= MAX_DEPTH:
            raise Invalid(at, phrase("variables-too-deep", limit=MAX_DEPTH))
        self._depth += 1
        yield
        self._depth -= 1

    def _spend(self, steps: int, at: Scalar) -> None:
        self._steps += steps
        if self._steps > MAX_STEPS:
            raise Invalid(at, phrase("evaluation-step-limit", limit=MAX_STEPS))

    def _follow(self, value: Value, path: Sequence[str]) -> Value:
        """Return the entry at a path of keys and list indices. An entry of a symbol is another symbol."""
        value = self.expanded(value)
        for number, key in enumerate(path):
            if isinstance(value, Scalar) and is_symbol(value):
                return self._symbol(symbol_in(value), ".".join(path[number:]), value)
            if isinstance(value, list) and re.fullmatch("[0-9]{1,9}", key) and int(key) < len(value):
                value = self.expanded(value[int(key)])
            elif isinstance(value, Table):
                value = self.expanded(value.get(key))
            else:
                return None
        return value

    def _interpolated(self, text: str, at: Scalar) -> Value:
        """Replace the variables in a text. A text that is a single variable may give a mapping or a list."""
        parts, position = [], 0
        while match := _START.search(text, position):
            sources, end = _sources(text, match.end())
            self._spend((end - position) // 10, at)
            # An escaped or unterminated variable stays as text.
            if match[1] or not sources:
                parts += [text[position : match.start()], text[match.end(1) : end]]
            else:
                with self._nested(at):
                    value = self._first(sources, at)
                if match.start() == 0 and end == len(text):
                    return _moved(value, at)
                parts += [text[position : match.start()], text_at(value)]
                self._spend(len(parts[-1]) // 10, at)
            position = end
        return at.with_value("".join([*parts, text[position:]])) if parts or text != at.value else at

    def _first(self, sources: Sequence[str], at: Scalar) -> Value:
        """Return the value of the first source that has one."""
        for source in sources:
            if source == "null":
                return None
            if (value := self._value(source, at)) is not None:
                return value
        if {"opt:stage", "self:provider.stage"}.intersection(sources):
            return at.with_value(self.stage())
        if {"opt:region", "self:provider.region"}.intersection(sources):
            return at.with_value(self.region())
        kind, _, address = sources[0].partition(":")
        return self._symbol(kind, self._text(address, at), at)

    def _value(self, source: str, at: Scalar) -> Value:
        """Evaluate one source of a variable, such as ``self:custom.topic``, ``file(a.yml):key`` or a literal."""
        if source.startswith(("'", '"')):
            return self._interpolated(source[1:-1], at)
        if source.startswith("${"):
            return self._interpolated(source, at)
        match = _SOURCE.fullmatch(source)
        if match is None or match[2] is match[3] is None:
            return at.with_value(source)._replace(plain=True)
        kind, argument, address = match[1], self._text(match[2] or "", at), self._text(match[3] or "", at)
        if "${" in address and kind in ("self", "file", "opt", "param"):
            return self._symbol(kind, f"{argument}.{address}", at)
        path = address.split(".") if address else []
        match kind, address:
            case "self", "service" | "service.name":
                return at.with_value(self.service())
            case "self", _:
                return self.find(*path)
            case "file", _:
                return self._follow(self._file(at.with_value(argument)), path)
            case "opt", _:
                return at.with_value(self.options[address]) if address in self.options else None
            case "param", _:
                return self._parameter(address, at)
            case "sls", "stage":
                return at.with_value(self.stage())
            case "aws", "region":
                return at.with_value(self.region())
            case "aws", "accountId":
                return at.with_value(self.options.get(ACCOUNT, f"${{{ACCOUNT}}}"))
            case "strToBool", _ if argument.lower() in ("true", "1", "false", "0"):
                return at.with_value(str(argument.lower() in ("true", "1")).lower())._replace(plain=True)
        return self._symbol(f"{kind}.{argument}" if argument else kind, address, at)

    def _text(self, text: str, at: Scalar) -> str:
        return text_at(self._interpolated(text.strip().strip("\"'"), at))

    def _parameter(self, name: str, at: Scalar) -> Value:
        """Evaluate ``${param:NAME}`` from ``--var``, the parameters of the stage, or the default parameters."""
        if name in self.options:
            return at.with_value(self.options[name])
        stage = self.stage()
        if "${" in stage:
            return self._symbol("param", name, at)
        for section in (stage, "default"):
            for path in (("params", section, name), ("stages", section, "params", name)):
                if (value := self.find(*path)) is not None:
                    return value
        # The dashboard of an organisation may hold the parameter.
        return self._symbol("param", name, at) if self.find("org") else None

    def _file(self, name: Scalar) -> Value:
        """Return the content of a file. It is a symbol for a program, and for a file that cannot be read."""
        path = name.path(self._source.folder)
        if path is None or not path.lower().endswith((".yml", ".yaml", ".json")):
            return self._symbol("file", name.value, name)
        if path not in self._files:
            try:
                source = open_source(path, self.access)
            except OSError:
                # A build step may write the file, so its absence does not select a fallback value.
                return self._symbol("file", name.value, name)
            self.texts[path] = source.text
            self._files[path] = parse_document(source)
        return self._files[path]

    def _symbol(self, kind: str, address: str, at: Scalar) -> Scalar:
        """Return the value that ``--var`` gives for an address, or else record and return its symbol."""
        name = symbol_name(kind, address)
        if name in self.options:
            return at.with_value(self.options[name])
        self.symbols[name] = kind, address
        return at.with_value(f"${{{name}}}")


def _sources(text: str, start: int) -> tuple[list[str], int]:
    """Return the alternatives of the variable whose body is at `start`, and its end. One without an end has none."""
    sources, depth = [], 0
    for match in _PUNCTUATION.finditer(text, start):
        if depth == 0 and match[0] in ",}":
            sources.append(text[start : match.start()].strip())
            start = match.end()
            if match[0] == "}":
                return sources, start
        elif match[0] in "{(":
            depth += 1
        elif match[0] in "})":
            depth -= 1
    return [], len(text)


def _moved(value: Value, at: Scalar) -> Value:
    """Locate a string at the variable that inserts it. Mappings and lists keep their own locations."""
    return at.with_value(value.value)._replace(plain=value.plain) if isinstance(value, Scalar) else value

"""Converts what a reader returns to plain data and back, without any of the user's text.

A *snapshot* is a list of nodes, and its last node is the whole value. A node is a label, followed by the numbers of
the nodes that it contains. An object that occurs twice has one node, and the objects that the reader has received stay
the same objects. `QuotedSources` writes each string as positions in the texts that it was made from.
"""

from __future__ import annotations

import dataclasses
import enum
import math
import re
import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, TypeAlias

from momlint.base.loading import load
from momlint.findings.masking.text import find_secrets
from momlint.readers import caching
from momlint.run.cache.store import NUMBERS, Unstorable, plain_parts, plain_value
from momlint.source.decoding import Text

Node: TypeAlias = tuple[Any, ...]

#: A snapshot can name only the classes of these modules. Restoring an object sets its attributes, and calls nothing.
_MODULES = frozenset(
    (
        *caching.EVALUATION_MODULES,
        "momlint.base.causes",
        "momlint.findings",
        "momlint.findings.locations",
        "momlint.source.gaps",
        "momlint.source.generated_text",
        "momlint.source.json_values",
        "momlint.source.origin",
        "momlint.source.values",
    )
)
#: The only functions that a snapshot can name. An `Origin` has them with bound arguments.
_FUNCTIONS = ("momlint.source.generated_text:_locate", "momlint.source.generated_text:_parts")


#: The start and the end of a part of the sources, or a word that they lack.
Quotation: TypeAlias = tuple[int, int] | str

#: Searching longer sources could take longer than the step that is stored.
MAX_CHARACTERS = 2_000_000

_WORD = re.compile(r"[^\W\d_]+|\d+|.", re.DOTALL)
#: An unknown value, such as ``${OUTPUT}``.
_PLACEHOLDER = re.compile(r"\W\{\w+\}")


def snapshot_of(value: object, given: Sequence[object], sources: QuotedSources, secrets: Collection[str]) -> list[Node]:
    """Return the nodes of a value that may contain the `given` objects. Raise `Unstorable` if it has none."""
    writer = _Writer(given, sources, secrets)
    try:
        writer.add(value)
    except RecursionError as error:
        raise Unstorable("a cycle") from error
    return writer.nodes


def restored(nodes: Iterable[Node], given: Sequence[object], sources: QuotedSources) -> Any:
    """Return the value of a snapshot. Raise one of `momlint.run.cache.steps.MALFORMED` for other data."""
    values: list[object] = []
    for label, *parts in nodes:
        if label == "number":
            values.append(parts[0])
        elif label == "string":
            values.append(sources.restore(parts))
        elif label == "given":
            values.append(given[parts[0]])
        else:
            values.append(_built(label, [values[number] for number in parts]))
    return values[-1]


class _Writer:
    def __init__(self, given: Sequence[object], sources: QuotedSources, secrets: Collection[str]) -> None:
        self.nodes: list[Node] = []
        self._given = {id(value): number for number, value in enumerate(given)}
        self._sources, self._secrets = sources, secrets
        #: The number of each node, and its value, so that the id is not reused.
        self._added: dict[int | str, tuple[int, object]] = {}

    def add(self, value: object) -> int:
        key = value if type(value) is str else id(value)
        if key not in self._added:
            self.nodes.append(self._node(value))
            self._added[key] = len(self.nodes) - 1, value
        return self._added[key][0]

    def _node(self, value: object) -> Node:
        if type(value) in NUMBERS:
            return "number", value
        if type(value) is str:
            return "string", *self._sources.quote(value, is_secret=value in self._secrets)
        if id(value) in self._given:
            return "given", self._given[id(value)]
        label, parts = plain_parts(value) or _parts(value)
        return label, *map(self.add, parts)


def _parts(value: Any) -> tuple[str, Iterable[object]]:
    """Return the label and the contents of an object. `_built` reverses this."""
    kind = type(value)
    if kind is Text:
        return "text", [value.text]
    if kind is partial and (function := f"{value.func.__module__}:{value.func.__qualname__}") in _FUNCTIONS:
        return function, value.args
    if module := caching.module_of_api(value):
        return "api", [module]
    label = f"{kind.__module__}:{kind.__qualname__}"
    if kind.__module__ not in _MODULES:
        raise Unstorable(label)
    if isinstance(value, enum.Enum):
        return label, [value.value]
    if isinstance(value, tuple):
        return label, value
    if isinstance(value, dict):
        return label, [vars(value), dict(value)]
    if dataclasses.is_dataclass(value):
        return label, [{field.name: getattr(value, field.name) for field in dataclasses.fields(value)}]
    if isinstance(value, list | set | str | BaseException) or not hasattr(value, "__dict__"):
        raise Unstorable(label)
    return label, [vars(value)]


def _built(label: str, parts: list[Any]) -> object:
    if (plain := plain_value(label, parts)) is not None:
        return plain
    if label == "text":
        return Text(*parts)
    if label in _FUNCTIONS:
        return partial(load(label), *parts)
    if label == "api":
        return caching.api_in(parts[0])
    kind: Any = load(label) if label.partition(":")[0] in _MODULES else None
    if not isinstance(kind, type) or kind.__module__ not in _MODULES:
        raise ValueError(label)
    if issubclass(kind, enum.Enum):
        return kind(parts[0])
    if issubclass(kind, tuple):
        return tuple.__new__(kind, parts)
    value: Any = dict.__new__(kind) if issubclass(kind, dict) else object.__new__(kind)
    for name, attribute in parts[0].items():
        object.__setattr__(value, name, attribute)
    if isinstance(value, dict):
        value.update(parts[1])
    return value


class QuotedSources:
    """The texts that a step has received or read. A later run must pass the same ones in the same order.

    `quote` raises `Unstorable` once the CPU time of the process has passed the `deadline`.
    """

    def __init__(self, texts: Iterable[str], deadline: float = math.inf) -> None:
        joined = "\n".join(dict.fromkeys([*caching.fixed_texts(), *texts]))
        if len(joined) > MAX_CHARACTERS:
            raise Unstorable("long sources")
        # A script can change the case of a value.
        self._text = joined + joined.lower() + joined.upper()
        self._deadline = deadline

    def quote(self, value: str, *, is_secret: bool = False) -> list[Quotation]:
        """Return the parts of a string. Raise `Unstorable` if the sources lack a word of a secret in it."""
        if (start := self._find(value)) >= 0:
            return [(start, start + len(value))]
        parts = [*self._parts(value)]
        secrets = [value] if is_secret else [value[start:end] for start, end in find_secrets(value)]
        words = {word for secret in secrets for word in _WORD.findall(_PLACEHOLDER.sub(" ", secret)) if word.isalnum()}
        if not words.isdisjoint(parts):
            raise Unstorable("a computed secret")
        return parts

    def restore(self, parts: Sequence[Quotation]) -> str:
        """Return the string of a result of `quote`."""
        return "".join(part if isinstance(part, str) else self._text[part[0] : part[1]] for part in parts)

    def _find(self, part: str, start: int = 0) -> int:
        if time.process_time() > self._deadline:
            raise Unstorable("too slow")
        return self._text.find(part, start)

    def _parts(self, value: str) -> Iterator[Quotation]:
        """Yield the longest runs of words that the sources have, and the words between them."""
        run, start = "", 0
        for word in _WORD.findall(value):
            found = self._find(run + word, start)
            if found < 0 and run:
                yield start, start + len(run)
                run, found = "", self._find(word)
            if found < 0:
                yield word
                start = 0
            else:
                run, start = run + word, found
        if run:
            yield start, start + len(run)

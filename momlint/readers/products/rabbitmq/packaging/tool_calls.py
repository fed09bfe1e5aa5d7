"""Splits the command line of a RabbitMQ tool, and collects the management API calls that it stands for."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import TypeAlias

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.packaging.api import API
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Slicer, Table, Value

#: Returns the content of a file, or None if it is unknown. The path ``-`` is the standard input.
Read: TypeAlias = Callable[[Scalar], Scalar | None]

_EXPORT = "export the result with `rabbitmqctl export_definitions`, and check that file instead"


class RabbitToolCall:
    """One command. `options` has long names without leading dashes, and `arguments` holds the other words.

    `short` maps option letters to long names. Every option takes a value unless it is one of the `switches`.
    """

    def __init__(self, words: Sequence[Scalar], short: Mapping[str, str], switches: Collection[str]) -> None:
        self.at = words[0]
        self.setup = Setup(API, self.at)
        self.options: dict[str, Scalar] = {}
        self.arguments: list[Scalar] = []
        #: See `ApiRequest.user`.
        self.user: str | None = ""
        rest = iter(words[1:])
        for word in rest:
            if word.value == "--":
                self.arguments += rest
            elif word.value.startswith("-") and word.value != "-":
                name, value = _option(word, short)
                self.options[name] = value or (word if name in switches else next(rest, word.with_value("")))
            else:
                self.arguments.append(word)

    @property
    def vhost(self) -> Scalar:
        """Return the virtual host that the command selects."""
        return self.options.get("vhost") or self.at.with_value("/")

    def address_node(self) -> None:
        """Send the calls to the node that the option ``--node`` names."""
        if node := self.options.get("node"):
            name, _, host = node.value.partition("@")
            self.setup.host = "" if is_loopback(host) or "${hostname}" in host.lower() else host
            self.setup.name = "" if name == "rabbit" or self.setup.host else name

    def request(self, method: str, path: Sequence[str | Scalar], body: Value = None) -> None:
        """Add an API call."""
        parts = tuple(self.at.with_value(segment) if isinstance(segment, str) else segment for segment in path)
        self.setup.requests.append(ApiRequest(method, parts, body, self.at, user=self.user))

    def body(self, entries: Mapping[str, Value]) -> Table:
        """Build a request body from the entries that have a value."""
        return build(self.at, **entries)

    def import_file(self, path: Scalar | None, read: Read, vhost: Scalar | None = None) -> None:
        """Import definitions from a file, or from the standard input if there is no path."""
        path = path or self.at.with_value("-")
        content = read(path)
        if content is None:
            raise Invalid(path, phrase("definitions-not-found"))
        self.request("POST", ["definitions", *filter(None, [vhost])], parse_json(content))

    def result(self, translate: Callable[[], None]) -> Setup | None:
        """Run `translate`, and return its calls or its problem. Return None if the command has no effect."""
        if "help" in self.options or not self.arguments:
            return None
        try:
            translate()
        except Invalid as error:
            problem = error.problem
            message = phrase("command-not-evaluated", why=error)
            self.setup.problems.append(replace(problem, message=message, help=_EXPORT))
        return self.setup if self.setup.requests or self.setup.problems else None


def split_assignment(word: Scalar) -> tuple[str, Scalar | None]:
    """Split ``name=value``. The value is None if there is no equals sign."""
    name, sign, _ = word.value.partition("=")
    return name, Slicer(word).cut(len(name) + 1, len(word.value)) if sign else None


def literal(word: Scalar | None) -> Scalar | None:
    """Return a word as a JSON number or boolean."""
    return word._replace(plain=True) if word else None


def _option(word: Scalar, short: Mapping[str, str]) -> tuple[str, Scalar | None]:
    if word.value.startswith("--"):
        name, value = split_assignment(word)
        return name[2:].replace("_", "-"), value
    letter, attached = word.value[1], word.value[2:].removeprefix("=")
    return short.get(letter, letter), word.with_value(attached) if attached else None

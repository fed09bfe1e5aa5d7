"""Translates the commands of the ``nats`` tool that create, change or remove a stream."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import not_read
from momlint.readers.formats.containers import ApiRequest, ClientCall
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.setups import Setup
from momlint.readers.products.nats.packaging.api import API, address_of, allowed, body_of, setup_for, split_urls
from momlint.source.json_values import parse_json
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Slicer, Table, Value, text_at

_SHORT: Final = {"s": "server", "f": "force", "j": "json", "a": "all", "h": "help"}
_VARIABLES: Final = {
    "NATS_URL": "server",
    "NATS_USER": "user",
    "NATS_CREDS": "creds",
    "NATS_NKEY": "nkey",
    "NATS_JWT": "jwt",
    "NATS_TOKEN": "token",
    "NATS_CERT": "tlscert",
}
_LOGINS: Final = ("user", "creds", "nkey", "jwt", "token", "tlscert")
_CONNECTION: Final = ("server", *_LOGINS, "js-domain")
_STREAM: Final = ("stream", "str", "st", "s")
_METHODS: Final = {
    **dict.fromkeys(("add", "create", "new"), "PUT"),
    **dict.fromkeys(("edit", "update"), "PATCH"),
    **dict.fromkeys(("rm", "delete", "del"), "DELETE"),
}
_NO_LIMITS: Final = {"max_msgs": "-1", "max_age": "0"}
_HELP: Final = "save the output of `nats stream info --json`, and create the stream from it with `--config`"


class _Command:
    """A command line. `options` holds the values of each long option, and `arguments` the other words."""

    def __init__(self, words: Sequence[Scalar]) -> None:
        self.at = words[0]
        self.options: dict[str, list[Scalar]] = {}
        self.arguments: list[Scalar] = []
        self.unlisted: list[Scalar] = []
        rest = iter(words[1:])
        for word in rest:
            match = re.match(r"--([^=]+)(=?)|-(\w)(=?)", word.value)
            if match is None:
                self.arguments.append(word)
                continue
            name = match[1] or _SHORT.get(match[3], match[3])
            value = Slicer(word).cut(match.end(), len(word.value))
            if allowed("nats.values").find(name):
                value = value if match[2] or value.value else next(rest, value)
            elif not allowed("nats.switches").find(name.removeprefix("no-")) and name != "no-context":
                self.unlisted.append(word.with_value(match[0].rstrip("=")))
            self.options.setdefault(name, []).append(value)
        self.group, self.action = (*(word.value for word in self.arguments), "", "")[:2]
        self.name = self.arguments[2] if self.arguments[2:] else None

    def get(self, *names: str) -> Scalar | None:
        """Return the last value of the first of these options that is given and not empty."""
        values = (self.options[name][-1] for name in names if name in self.options)
        return next((value for value in values if value.value), None)

    def text(self, *names: str) -> str:
        """Return the text of `get`."""
        value = self.get(*names)
        return value.value if value else ""


@dataclass(frozen=True)
class Contexts:
    """The connection options of each context that a script has saved, and the context that it has selected."""

    saved: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    selected: str = ""

    def after(self, words: Sequence[Scalar]) -> Contexts:
        """Return the contexts after a command."""
        command = _Command(words)
        if command.group not in ("context", "ctx") or not command.name:
            return self
        name, saved, selected = command.name.value, self.saved, self.selected
        if command.action in ("add", "create", "save"):
            options = {option: command.text(option) for option in _CONNECTION if command.get(option)}
            saved = {**saved, name: {"server": "localhost:4222", **saved.get(name, {}), **options}}
        if command.action in ("select", "switch", "set") or "select" in command.options:
            selected = name
        return Contexts(saved, selected)

    def apply(self, words: Sequence[Scalar], environment: Mapping[str, str]) -> list[Scalar]:
        """Return a command line that states the connection, which may come from variables or a context.

        ``--context`` remains only if the script has not saved that context.
        """
        command = _Command(words)
        if command.group not in _STREAM:
            return [*words]
        context = command.text("context") or environment.get("NATS_CONTEXT", self.selected)
        if "no-context" in command.options:
            context = ""
        variables = {option: environment[name] for name, option in _VARIABLES.items() if environment.get(name)}
        presets = {**self.saved.get(context, {}), **variables}
        before = (words[0].with_value(f"--{name}={value}") for name, value in presets.items())
        unsaved = "" if context in self.saved else context
        return [words[0], *before, *words[1:], words[0].with_value(f"--context={unsaved}")]


def translate(words: Sequence[Scalar], read: Callable[[Scalar], Scalar | None]) -> Setup | None:
    """Return the request of a command, or None if it changes no stream."""
    command = _Command(words)
    method, context = _METHODS.get(command.action), command.text("context")
    if not {"help", "validate", "output", "dry-run"}.isdisjoint(command.options):
        return None
    setup, login = setup_for(
        command.at, command.text("server"), command.text("user", "creds", "nkey", "jwt", "context")
    )
    if not context:
        setup.client = _client(command, setup)
    if context and not setup.host:
        # The context may name any server, so its streams are checked by themselves.
        setup.host, setup.name = "${NATS_CONTEXT}", context
    if command.group == "kv" and any(re.match("mirror|source|republish", name) for name in command.options):
        setup.problems.append(command.at.problem(phrase("bucket-not-read"), _HELP))
    elif command.group in _STREAM and (method or command.action in ("copy", "cp", "restore")):
        setup.problems += [not_read(word, word.value) for word in command.unlisted]
        try:
            if method is None:
                raise Invalid(command.at, phrase("stream-copied"))
            body = None if method == "DELETE" else _configuration(command, read)
            name = command.name or (body.scalar("name") if body else None)
            if name is None:
                raise Invalid(command.at, phrase("stream-without-name"))
            domain = command.at.with_value(command.text("js-domain", "domain"))
            resets = _NO_LIMITS if method == "PATCH" and command.get("config") else None
            method = "PUT" if command.get("config") else method
            setup.requests.append(ApiRequest(method, (login, domain, name), body, command.at, resets=resets))
        except Invalid as error:
            setup.problems.append(replace(error.problem, message=phrase("stream-not-read", why=error), help=_HELP))
        sources = [*command.options.get("mirror", ()), *command.options.get("source", ())]
        named = [word for word in sources if not word.value.lstrip().startswith("{")]
        if named and "defaults" not in command.options:
            setup.problems.append(named[0].problem(phrase("source-prompts"), "add `--defaults`, or give it as JSON"))
    return setup if setup.requests or setup.problems else None


def _client(command: _Command, setup: Setup) -> ClientCall | None:
    """Return how a command connects, unless a value is unknown."""
    urls = command.text("server")
    values = (word.value for words in (command.arguments, *command.options.values()) for word in words)
    if not urls or command.unlisted or any(map(unknown_names, values)):
        return None
    has_login = "@" in urls or not command.options.keys().isdisjoint(_LOGINS)
    others = tuple((address.host, address.port or API.port) for address in map(address_of, split_urls(urls)[1:]))
    return ClientCall(setup.port or API.port, has_login, command.text("tlscert"), others)


def _configuration(command: _Command, read: Callable[[Scalar], Scalar | None]) -> Table:
    """Return the stream configuration that a command sends, from its options or from its ``--config`` file.

    `read` returns the content of a file, or None if it is missing. Raise `Invalid` for a missing file or an extra
    argument.
    """
    if command.arguments[3:]:  # An unknown variable may hold more options.
        raise Invalid(command.arguments[3], phrase("stream-extra-argument"))
    at = command.at
    subjects: list[Value] = [
        Slicer(word).cut(*match.span())
        for word in command.options.get("subjects", ())
        for match in re.finditer(r"(?:\$\{[^{}]*\}|[^,\s])+", word.value)
    ]
    if path := command.get("config"):
        content = read(path)
        if content is None:
            raise Invalid(path, phrase("stream-file-missing"))
        body = _object(content)
        body = body.table("config") or body  # The output of `nats stream info` is accepted too.
        if subjects:
            body.put(at.with_value("subjects"), subjects)
        _add_overrides(body, command)
        return body

    def source(word: Scalar) -> Table:
        return _object(word) if word.value.lstrip().startswith("{") else body_of(at, name=word)

    def transform(option: str) -> Table | None:
        pattern, target = command.get(f"{option}-source"), command.get(f"{option}-destination")
        return body_of(at, src=pattern, dest=target) if pattern and target else None

    mirror = command.get("mirror")
    body = body_of(
        at,
        subjects=subjects,
        retention=command.get("retention"),
        num_replicas=command.get("replicas"),
        storage=command.get("storage"),
        max_bytes=command.get("max-bytes"),
        max_msgs=command.get("max-msgs"),
        max_msgs_per_subject=command.get("max-msgs-per-subject"),
        discard=command.get("discard"),
        max_age=command.get("max-age"),
        duplicate_window=command.get("dupe-window"),
        no_ack=at.with_value("true") if "no-ack" in command.options else None,
        mirror=source(mirror) if mirror else None,
        sources=[source(word) for word in command.options.get("source", ())],
        subject_transform=transform("transform"),
        republish=transform("republish"),
        placement=_placement(command),
        persist_mode=command.get("persist-mode"),
    )
    if _METHODS[command.action] == "PUT" and "defaults" not in command.options:
        for key in ("num_replicas", "storage"):
            if key not in body:
                body.put(at.with_value(key), at.with_value(""))  # The tool asks for it.
    return body


def _placement(command: _Command) -> Table:
    """Return the placement that the options state. An empty option removes a part of it."""
    clusters = command.options.get("cluster", ())
    tags: list[Value] = [*command.options.get("tag", ()), *command.options.get("tags", ())]
    return build(command.at, cluster=clusters[-1] if clusters else None, tags=tags or None)


def _add_overrides(body: Table, command: _Command) -> None:
    """Mark each setting of a file as unknown if an option changes it. The tool ignores such options before 0.1."""
    replicas = command.get("replicas")
    if replicas and replicas.value != (text_at(body, "num_replicas") or "1"):
        body.put(replicas.with_value("num_replicas"), replicas.with_value(""))
    if option := command.get("cluster", "tag", "tags"):
        unknown = option.with_value("${placement}")
        cluster = unknown if command.get("cluster") else body.table("placement").get("cluster")
        body.put(option.with_value("placement"), build(option, cluster=cluster, tags=[unknown]))


def _object(text: Scalar) -> Table:
    value = parse_json(text)
    if not isinstance(value, Table):
        raise Invalid(text, phrase("stream-not-an-object"))
    return value

"""Replays definitions imports and management API calls, to find the objects that a RabbitMQ broker ends up with.

`check_required_keys` reports the objects that make RabbitMQ refuse a whole definitions file (MOM813). Confirmed on
RabbitMQ 4.2.5.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonInput, JsonObject
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, overlaid

#: The sections of a definitions file, with the keys that identify an object inside its virtual host.
_IDENTITY: Final = {
    "global_parameters": ("name",),
    "vhosts": ("name",),
    "exchanges": ("name",),
    "queues": ("name",),
    "bindings": ("source", "destination_type", "destination", "routing_key"),
    "policies": ("name",),
    "operator_policies": ("name",),
    "parameters": ("component", "name"),
    "permissions": ("user",),
    "topic_permissions": ("user", "exchange"),
}
#: The keys that the segments of an API path stand for.
_PATHS: Final = {
    **{section: ("vhost", keys[0]) for section, keys in _IDENTITY.items()},
    "global_parameters": ("name",),
    "vhosts": ("name",),
    "bindings": ("vhost", "source_kind", "source", "destination_type", "destination"),
    "parameters": ("component", "vhost", "name"),
}
_GLOBAL: Final = ("global_parameters", "vhosts")
_ROUTING: Final = ("exchanges", "queues", "bindings", "policies", "parameters")

#: The required keys of each section. The readers of policies and parameters check their values.
REQUIRED: Final = {
    "vhosts": ("name",),
    "users": ("name", "tags"),
    "permissions": ("vhost", "user", "configure", "write", "read"),
    "topic_permissions": ("vhost", "user", "write", "read"),
    "exchanges": ("vhost", "name", "type"),
    "queues": ("vhost", "name"),
    "bindings": ("vhost", "source", "destination", "destination_type"),
    "policies": ("vhost", "name"),
    "parameters": ("vhost", "component"),
}
#: The sections that an import into one virtual host reads.
_OF_VHOST: Final = ("exchanges", "queues", "bindings", "policies", "parameters")


class DefinitionStore:
    """The objects of one broker, in the form of a definitions file.

    `imports` holds each imported document with its default virtual host. `has_calls` is true if single API calls
    declared routing objects.
    """

    def __init__(self, document: JsonInput) -> None:
        self.document = document
        self.imports: list[tuple[JsonObject, str]] = []
        #: Those of the imported documents that the node loads itself, before any call.
        self.boot_imports: list[JsonObject] = []
        self.has_calls = False
        #: The `ApiRequest.user` who creates each virtual host. It is empty for an import.
        self.creators: dict[str, str | None] = {}
        #: The users that calls create or change, each with whether the call is certain, and the names that they delete.
        self.called_users: list[tuple[JsonObject, bool]] = []
        self.deleted_users: list[tuple[str, bool]] = []
        #: The `ApiRequest.secrets` of all calls.
        self.secrets: set[str] = set()
        #: The section and key of each object that a call deletes, whether or not it exists.
        self.deleted: set[tuple[str, ...]] = set()
        self._objects: dict[str, dict[tuple[str, ...], JsonObject]] = {section: {} for section in _IDENTITY}

    def objects(self, section: str) -> Iterator[tuple[str, JsonObject]]:
        """Yield the objects of a section with their virtual hosts."""
        return ((key[0], entry) for key, entry in self._objects[section].items())

    def lists(self, section: str) -> bool:
        """Return whether the input manages a section: it declares such objects or has an empty list of them."""
        return bool(self._objects[section]) or any(section in root for root, _ in self.imports)

    def load(self, root: JsonObject, vhost: str = "") -> None:
        """Import definitions. A `vhost` overrides the virtual host of every object."""
        metadata = root.child("metadata")
        exported_name = root.text("original_vhost_name") or (
            None if metadata is None else metadata.text("virtual_host")
        )
        default = vhost or (exported_name.text if exported_name else "/")
        self.imports.append((root, default))
        self.creators = dict.fromkeys(root.names_in("vhosts"), "") | self.creators
        sections = _ROUTING if vhost else tuple(_IDENTITY)
        for section in sections:
            for entry in root.children(section):
                self._put(section, vhost or entry.string("vhost") or default, entry)

    def keep(self, definitions: Table) -> None:
        """Add the objects that the broker had before its imports, and that they do not change."""
        root = JsonObject(definitions, self.document, next(iter(definitions.at.values())))
        for section in _IDENTITY:
            for entry in root.children(section):
                self._objects[section].pop(key_of(section, entry.string("vhost"), entry), None)
        self.load(root)

    def apply(self, request: ApiRequest) -> None:
        """Apply an API call. Calls that read state or publish messages have no effect."""
        self.secrets.update(request.secrets)
        path = list(request.path)
        if path and not path[-1].value:
            path.pop()
        if not path or request.method in ("GET", "HEAD") or self._is_unknown(path[0], "path"):
            return
        section = path[0].value.replace("-", "_")
        if section in ("definitions", "all_configuration"):
            if (body := self._body(request)) is not None:
                vhost = self.document.expand(path[1].value) if path[1:] else ""
                root = JsonObject(body, self.document, request.at)
                check_required_keys(root, is_broker_wide=not vhost)
                self.load(root, vhost)
        elif section == "cluster_name":
            if (body := self._body(request)) is not None:
                body.put(request.at.with_value("value"), body.get("name"))
                self._put("global_parameters", "", self._object(request, body, name=path[0].with_value(section)))
        elif section == "users" and len(path) == 2 and request.method == "DELETE":
            self.deleted_users.append((self.document.expand(path[1].value), request.is_certain))
        elif section == "users" and len(path) == 2:
            user = overlaid(request.body) if isinstance(request.body, Table) else Table()
            self.called_users.append((self._object(request, user, name=path[1]), request.is_certain))
        elif section in _PATHS:
            self._change(section, path[1:], request)

    def _change(self, section: str, path: Sequence[Scalar], request: ApiRequest) -> None:
        """Apply a call that creates or deletes one object. `path` is the part of the API path after the section."""
        deletes = request.method == "DELETE"
        fields = _fields(section, path, deletes=deletes)
        creating_method = "POST" if section == "bindings" else "PUT"
        if fields is None or not (deletes or request.method == creating_method):
            is_action = bool(path) and path[-1].value in ("publish", "get", "actions")
            if section in _ROUTING and not deletes and not is_action:
                message = phrase("unknown-api-call")
                self._gap(request.at, message, "use POST for bindings and PUT for other objects; write `/` as `%2F`")
            return
        has_body = not deletes and (section in _ROUTING or isinstance(request.body, Table))
        body = self._body(request) if has_body else Table()
        # Objects create their virtual host on first use, so an unused one with an unknown name does not matter.
        if body is None or (section == "vhosts" and fields["name"].unset):
            return
        if section == "exchanges" and "type" not in body:
            fields["type"] = request.at.with_value("direct")
        entry = self._object(request, body, **fields)
        if deletes:
            self._delete(section, entry)
        else:
            self.has_calls |= section in _ROUTING
            if section == "vhosts":
                self.creators.setdefault(entry.string("name"), request.user)
            self._put(section, entry.string("vhost") or "/", entry)

    def _body(self, request: ApiRequest) -> Table | None:
        """Return a copy of a request's body, or None if it is unknown."""
        if request.body is None or isinstance(request.body, Table):
            return overlaid(request.body or Table())
        if not (isinstance(request.body, Scalar) and self._is_unknown(request.body, "body")):
            self._gap(request.at, phrase("body-not-object"), "correct the body")
        return None

    def _object(self, request: ApiRequest, body: Table, **fields: Scalar) -> JsonObject:
        for key, value in fields.items():
            body.put(value.with_value(key), value)
        return JsonObject(body, self.document, request.at)

    def _put(self, section: str, vhost: str, entry: JsonObject) -> None:
        key = key_of(section, vhost, entry)
        # Declaring an exchange, queue or binding again does not change it.
        if key not in self._objects[section] or section not in ("exchanges", "queues", "bindings"):
            self._objects[section][key] = entry

    def _delete(self, section: str, entry: JsonObject) -> None:
        """Delete an object, and the objects that the broker deletes with it."""
        vhost, name = entry.string("vhost"), entry.string("name")
        self.deleted.add((section, *key_of(section, vhost, entry)))
        existed = self._objects[section].pop(key_of(section, vhost, entry), None)
        if section == "vhosts" and name:
            for other in _IDENTITY:
                self._remove(other, lambda key: key[0] == name)
        elif section in ("exchanges", "queues") and existed:
            # A binding's key is (virtual host, source, destination type, destination, routing key).
            end = (section[:-1], name)
            self._remove("bindings", lambda key: key[0] == vhost and end in (("exchange", key[1]), key[2:4]))
        elif section == "topic_permissions":
            self._remove(section, lambda key: key[:2] == (vhost, entry.string("user")))

    def _remove(self, section: str, matches: Callable[[tuple[str, ...]], bool]) -> None:
        self._objects[section] = {key: entry for key, entry in self._objects[section].items() if not matches(key)}

    def _is_unknown(self, value: Scalar, key: str) -> bool:
        return bool(value.unset) and self.document.is_unknown(Token(value.value, self.document.at(value)), key)

    def _gap(self, at: Scalar, message: str, help_: str) -> None:
        self.document.partial = True
        self.document.broker.incomplete(self.document.at(at), message, help_)


def key_of(section: str, vhost: str, entry: JsonObject) -> tuple[str, ...]:
    """Return the virtual host of an object, and the values that identify it there."""
    return ("" if section in _GLOBAL else vhost, *map(entry.string, _IDENTITY[section]))


def _fields(section: str, path: Sequence[Scalar], *, deletes: bool) -> dict[str, Scalar] | None:
    """Return the keys that an API path sets, or None if it does not name an object."""
    names = _PATHS[section]
    has_binding_key = deletes and section == "bindings"
    if len(path) != len(names) + (1 if has_binding_key else 0):
        return None
    fields = dict(zip(names, path, strict=False))
    if kind := fields.get("destination_type"):
        fields["destination_type"] = kind.with_value({"e": "exchange", "q": "queue"}.get(kind.value, kind.value))
        if deletes:
            # The last segment is the escaped routing key, followed by `~` and a hash if the binding has arguments.
            fields["routing_key"] = path[-1].with_value(unquote(path[-1].value.partition("~")[0]))
    return fields


def check_required_keys(root: JsonObject, *, is_broker_wide: bool) -> None:
    """Report the first object of each section that lacks a key. Only a broker-wide import needs ``vhost``."""
    broker = root.document.broker
    sections = tuple(REQUIRED) if is_broker_wide else _OF_VHOST
    for section in sections:
        objects = [entry for entry in root.unchecked_children(section) if not unknown_names(" ".join(entry.table))]
        for key in REQUIRED[section]:
            lacking = [entry for entry in objects if not _has(entry, key)]
            if lacking and (is_broker_wide or key != "vhost"):
                others = tuple(broker.related(entry.at, "this one lacks it too") for entry in lacking[1:4])
                message = phrase("required-key-missing", section=section, key=key)
                help_ = f"add `{key}` to every entry of `{section}`"
                broker.report("MOM813", lacking[0].at, message, help_, label=f"no `{key}`", related=others)
    # An import accepts an upstream without a name, but not a shovel.
    for parameter in root.unchecked_children("parameters"):
        is_complete = not unknown_names(" ".join(parameter.table))
        if is_complete and parameter.string("component") == "shovel" and "name" not in parameter:
            message = phrase("required-key-missing", section="parameters", key="name")
            broker.report("MOM813", parameter.at, message, "give the shovel a `name`", label="no `name`")
    for binding in root.unchecked_children("bindings"):
        kind = binding.unchecked("destination_type")
        if kind and kind.text not in ("queue", "exchange") and not unknown_names(kind.text):
            message = phrase("destination-type-refused", value=kind.text[:80])
            broker.report("MOM813", kind.at, message, "write `queue` or `exchange`")


def names_vhosts(root: JsonObject) -> bool:
    """Return whether definitions are written for a whole broker. The export of one virtual host names none."""
    routing = (entry for section in ("exchanges", "queues", "bindings") for entry in root.unchecked_children(section))
    return bool(root.unchecked_children("vhosts")) or any("vhost" in entry for entry in routing)


def _has(entry: JsonObject, key: str) -> bool:
    return key in entry or (key == "tags" and "administrator" in entry)  # The flag is the older form of the tags.

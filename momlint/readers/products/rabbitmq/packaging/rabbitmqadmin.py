"""Translates ``rabbitmqadmin`` commands to management API calls.

Version 1 has ``declare queue name=q``. Version 2 has ``declare queue --name q`` and ``queues declare --name q``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final
from urllib.parse import quote

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address, read_port
from momlint.model.network.locations import TOP
from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.packaging.tool_calls import RabbitToolCall, Read, literal, split_assignment
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Table, Value

_SHORT: Final = {
    "H": "host",
    "P": "port",
    "U": "base-uri",
    "V": "vhost",
    "c": "config",
    "N": "node",
    "n": "name",
    "h": "help",
}
_SWITCHES: Final = (
    "q", "quiet", "v", "verbose", "s", "ssl", "k", "insecure", "ssl-insecure", "ssl-disable-hostname-verification",
    "use-tls", "R", "sort-reverse", "help", "non-interactive", "idempotently", "tracing", "stdin",
    "predeclared-source", "predeclared-destination",
)  # fmt: skip
_PUT: Final = re.compile(r"declare(?:_amqp091|_amqp10|_upstream\w*)?|set|update|bind")
_DELETE: Final = re.compile(r"delete(?:_upstream)?|clear|unbind")
#: Commands whose effect depends on the objects that the broker already has.
_UNSUPPORTED: Final = re.compile(r"patch|(?:declare|update|delete)_\w+")
#: The API path of each type of object, and the options that go into the request body.
_OBJECTS: Final = {
    "vhost": ("vhosts {name}", "default_queue_type"),
    "exchange": ("exchanges {vhost} {name}", "type internal arguments"),
    "queue": ("queues {vhost} {name}", "type arguments durable auto_delete"),
    "stream": ("queues {vhost} {name}", "type arguments"),
    "binding": ("bindings {vhost} e {source} {destination-type} {destination}", "routing_key arguments"),
    "policy": ("policies {vhost} {name}", "pattern definition priority apply-to"),
    "operator_policy": ("operator-policies {vhost} {name}", "pattern definition priority apply-to"),
    "parameter": ("parameters {component} {vhost} {name}", "value"),
    "global_parameter": ("global-parameters {name}", "value"),
    "permission": ("permissions {vhost} {user}", "configure read write"),
    "shovel": ("parameters shovel {vhost} {name}", ""),
    "federation": ("parameters federation-upstream {vhost} {name}", ""),
}
_DEFAULT_TYPES: Final = {"exchange": "direct", "stream": "stream"}
_ALIASES: Final = {"applies-to": "apply-to", "queue-type": "type", "username": "user", "hostname": "host"}
#: The option behind each key of a shovel or an upstream.
_LINK_OPTIONS: Final = {
    "uri": "uri",
    "max-hops": "max-hops",
    "ack-mode": "ack-mode",
    "expires": "ttl",
    "message-ttl": "message-ttl",
    "exchange": "exchange-name",
    "queue": "queue-name",
    "queue-type": "type",
    **{
        f"{short}-{key}": f"{long}-{key.replace('-key', '-routing-key')}"
        for short, long in (("src", "source"), ("dest", "destination"))
        for key in ("uri", "queue", "exchange", "exchange-key", "address")
    },
}


def translate(words: Sequence[Scalar], read: Read) -> Setup | None:
    """Return the calls that a command makes, or None if it does not affect routing."""
    call = RabbitToolCall(words, _SHORT, _SWITCHES)
    return call.result(lambda: _translate(call, read))


def _translate(call: RabbitToolCall, read: Read) -> None:
    """Add the API requests of one ``rabbitmqadmin`` command to `call.setup`."""
    has_config = _add_config(call, read)
    login = call.options.get("username") or call.options.get("user")
    call.user = login.value if login else None
    for name, value in map(split_assignment, call.arguments[2:]):
        if value is not None:
            call.options[name.replace("_", "-")] = value
    for alias, name in _ALIASES.items():
        if alias in call.options:
            call.options.setdefault(name, call.options[alias])
    _set_address(call)
    _dispatch(call, read)
    # The unread config file may name the host, so the broker that gets these requests is unknown.
    if call.setup.requests and not call.setup.is_auxiliary and not has_config and not call.setup.host:
        call.setup.requests.clear()
        raise Invalid(call.at, phrase("admin-config-not-found"))


def _dispatch(call: RabbitToolCall, read: Read) -> None:
    """Find the verb and the type of object, which the two versions write in different orders, and add the call."""
    first, second = [*(argument.value for argument in call.arguments), ""][:2]
    verb, noun = (first, second) if first in ("declare", "delete", "import") else (second, first)
    noun = "binding" if verb.endswith("bind") else re.sub("ies$", "y", noun).removesuffix("s")
    if verb.startswith("import") and noun == "definition":
        call.import_file(call.options.get("file"), read, call.vhost if verb == "import_into_vhost" else None)
    elif first == "import" and second:
        call.import_file(call.arguments[1], read, call.options.get("vhost"))
    elif noun == "user" and (_PUT.fullmatch(verb) or _DELETE.fullmatch(verb)):
        _change_user(call, verb)
    elif noun in _OBJECTS and (_PUT.fullmatch(verb) or _DELETE.fullmatch(verb)):
        _require_known(call.arguments[2:])
        _change(call, verb, noun)
    elif noun in _OBJECTS and _UNSUPPORTED.fullmatch(verb):
        raise Invalid(call.arguments[1], phrase("unsupported-verb", verb=verb))
    elif not any(
        argument.value in ("list", "show", "get", "publish", "export", "purge") for argument in call.arguments
    ):
        _require_known(call.arguments[:2])


def _require_known(words: Sequence[Scalar]) -> None:
    for word in words:
        if word.value.startswith("${"):
            raise Invalid(word, phrase("no-value", name=word.unset))


def _add_config(call: RabbitToolCall, read: Read) -> bool:
    """Take default options from the selected section of an INI or TOML file. Return False if it is unknown."""
    path, node = call.options.get("config"), call.options.get("node")
    content = read(path) if path else None
    if content is None:
        return not (path or node)
    section = ""
    for line in map(str.strip, content.value.splitlines()):
        key, sign, value = (part.strip(" \t\"'") for part in line.partition("="))
        if line.startswith("["):
            section = line.strip('[]"')
        elif sign and section == (node.value if node else "default"):
            name = "vhost" if key in ("declare_vhost", "virtual_host") else key.replace("_", "-")
            call.options.setdefault(name, call.at.with_value(value))
    return True


def _set_address(call: RabbitToolCall) -> None:
    setup, options = call.setup, call.options
    if "base-uri" in options:
        address = read_address(options["base-uri"].value, TOP)
        setup.host, setup.port = address.host, address.port
    elif "host" in options or "port" in options:
        setup.host = read_address(options["host"].value, TOP).host if "host" in options else "localhost"
        setup.port = read_port(options["port"].value) if "port" in options else 15672


def _change(call: RabbitToolCall, verb: str, noun: str) -> None:
    """Add the call that declares or deletes an object."""
    template, keys = _OBJECTS[noun]
    options = {**call.options, "vhost": call.vhost}
    if noun in _DEFAULT_TYPES:
        options.setdefault("type", call.at.with_value(_DEFAULT_TYPES[noun]))
    kind = options.get("destination-type", call.at.with_value("queue"))
    options["destination-type"] = kind if kind.unset else kind.with_value(kind.value[:1])
    path = [_segment(part, options, call.at) for part in template.split()]
    if _DELETE.fullmatch(verb):
        if noun == "binding":
            key = options["routing-key"].value if "routing-key" in options else ""
            path.append(options.get("properties-key") or quote(key).replace("~", "%7E") or "~")
        call.request("DELETE", path)
    elif keys:
        body = call.body({key: _typed(key, options.get(key.replace("_", "-"))) for key in keys.split()})
        call.request("POST" if noun == "binding" else "PUT", path, body)
    else:
        call.request("PUT", path, call.body({"value": _link(call, verb)}))


def _change_user(call: RabbitToolCall, verb: str) -> None:
    """Add the call for a user. Only an argument names its password, because the option may be the caller's own."""
    arguments = dict(map(split_assignment, call.arguments[2:]))
    name = arguments.get("name") or call.options.get("name") or "${user}"
    body = call.body({key: arguments.get(key) for key in ("password", "password_hash", "hashing_algorithm")})
    call.request("DELETE" if _DELETE.fullmatch(verb) else "PUT", ["users", name], body)


def _segment(part: str, options: Mapping[str, Scalar], at: Scalar) -> Scalar | str:
    """Return one segment of a path template. ``{name}`` stands for the value of the option ``name``."""
    if not part.startswith("{"):
        return part
    if part[1:-1] not in options:
        raise Invalid(at, phrase("missing-part", name=part[1:-1]))
    return options[part[1:-1]]


def _typed(key: str, word: Scalar | None) -> Value:
    if word is not None and key in ("arguments", "definition", "value"):
        return parse_json(word)
    return literal(word) if key in ("priority", "max-hops", "internal") else word


def _link(call: RabbitToolCall, verb: str) -> Table:
    entries = {key: _typed(key, call.options.get(option)) for key, option in _LINK_OPTIONS.items()}
    if verb == "declare_amqp10":
        entries["src-protocol"] = entries["dest-protocol"] = call.at.with_value("amqp10")
    return call.body(entries)

"""Translates ``rabbitmqctl`` commands to management API calls."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.packaging.api import unknown_permission
from momlint.readers.products.rabbitmq.packaging.tool_calls import RabbitToolCall, Read, literal
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Value


class _Command(NamedTuple):
    """A command's API call. A word of `path` in braces is an argument or the virtual host."""

    arguments: str
    method: str
    path: str


_COMMANDS: Final = {
    "add_vhost": _Command("name", "PUT", "vhosts {name}"),
    "update_vhost_metadata": _Command("name", "PUT", "vhosts {name}"),
    "delete_vhost": _Command("name", "DELETE", "vhosts {name}"),
    "delete_queue": _Command("name", "DELETE", "queues {vhost} {name}"),
    "set_parameter": _Command("component name value", "PUT", "parameters {component} {vhost} {name}"),
    "clear_parameter": _Command("component name", "DELETE", "parameters {component} {vhost} {name}"),
    "delete_shovel": _Command("name", "DELETE", "parameters shovel {vhost} {name}"),
    "set_policy": _Command("name pattern definition", "PUT", "policies {vhost} {name}"),
    "clear_policy": _Command("name", "DELETE", "policies {vhost} {name}"),
    "set_operator_policy": _Command("name pattern definition", "PUT", "operator-policies {vhost} {name}"),
    "clear_operator_policy": _Command("name", "DELETE", "operator-policies {vhost} {name}"),
    "set_cluster_name": _Command("name", "PUT", "cluster-name"),
    "set_global_parameter": _Command("name value", "PUT", "global-parameters {name}"),
    "set_permissions": _Command("user configure write read", "PUT", "permissions {vhost} {user}"),
    "set_permissions_globally": _Command("user configure write read", "PUT", "permissions ${vhost} {user}"),
    "clear_permissions": _Command("user", "DELETE", "permissions {vhost} {user}"),
    "set_topic_permissions": _Command("user exchange write read", "PUT", "topic-permissions {vhost} {user}"),
    "add_user": _Command("user password", "PUT", "users {user}"),
    "change_password": _Command("user password", "PUT", "users {user}"),
    "clear_password": _Command("user", "PUT", "users {user}"),
    "delete_user": _Command("user", "DELETE", "users {user}"),
    "join_cluster": _Command("node", "PUT", "nodes {node}"),
}
#: Commands that define no link, so that unreadable arguments do not make the result incomplete.
_AUXILIARY: Final = re.compile(r"vhost|permissions|join_cluster|global_parameter")
_SHORT: Final = {"n": "node", "p": "vhost", "t": "timeout", "?": "help"}
_SWITCHES: Final = (
    "q", "quiet", "s", "silent", "l", "longnames", "help", "ram", "disc", "e", "if-empty", "u", "if-unused", "force",
    "skip-if-unchanged", "no-table-headers", "pre-hashed-password",
)  # fmt: skip
#: Erlang functions that change routing.
_CHANGES: Final = re.compile(
    r"rabbit_(?:runtime_parameters|policy|binding|exchange|amqqueue|definitions)\s*:\s*(?:parse_|set|add|declare|import)"
)
#: The SHA-256 of the program of the job that ``render`` writes. It brings a broker to the definitions that its node
#: loads anyway.
_WRITTEN_PROGRAMS: Final = ("fde951049c5c44fe44b1fa8425200d8fb4fca74038c616dc5ba0e3e0fb307033",)


def translate(words: Sequence[Scalar], read: Read) -> Setup | None:
    """Return the calls that a command makes, or None if it does not affect routing."""
    call = RabbitToolCall(words, _SHORT, _SWITCHES)
    call.address_node()
    return call.result(lambda: _translate(call, read))


def _translate(call: RabbitToolCall, read: Read) -> None:
    """Add the API requests of one ``rabbitmqctl`` command to `call.setup`.

    Raise `Invalid` if the command may change the routing and cannot be translated.
    """
    verb, *arguments = call.arguments
    may_route = any(_may_route(argument.value) for argument in arguments)
    if verb.unset and (may_route or not arguments):
        raise Invalid(verb, phrase("no-value", name=verb.unset))
    if verb.value == "import_definitions":
        call.import_file(next(iter(arguments), None), read)
    elif verb.value in ("eval", "eval_file"):
        source = next(iter(arguments), verb.with_value("-"))
        code = source if arguments and verb.value == "eval" else read(source)
        if code is None or (_CHANGES.search(code.value) and not _is_written_program(code.value)):
            raise Invalid(verb, phrase("erlang-code"))
    elif command := _COMMANDS.get(verb.value):
        names = command.arguments.split()
        if command.path.startswith("users") and (len(arguments) != len(names) or "pre-hashed-password" in call.options):
            # The password is a hash, or comes from the standard input.
            call.request("PUT", ["users", next(iter(arguments), "${user}")])
        elif len(arguments) == len(names):
            _request(call, command, dict(zip(names, arguments, strict=True)))
        elif verb.value.startswith("set_permissions"):
            call.setup.requests.append(unknown_permission(call.at))
        elif not _AUXILIARY.search(verb.value):
            raise Invalid(verb, phrase("argument-count", verb=verb.value, expected=len(names), given=len(arguments)))


def _is_written_program(code: str) -> bool:
    return hashlib.sha256(code.replace("\r\n", "\n").encode(errors="replace")).hexdigest() in _WRITTEN_PROGRAMS


def _may_route(word: str) -> bool:
    if command := _COMMANDS.get(word):
        return not command.path.startswith("users")
    return re.search("shovel$|federation-upstream", word) is not None


def _request(call: RabbitToolCall, command: _Command, arguments: dict[str, Scalar]) -> None:
    body: dict[str, Value] = {
        key: parse_json(word) if key in ("value", "definition") else word for key, word in arguments.items()
    }
    body["priority"] = literal(call.options.get("priority"))
    body["apply-to"] = call.options.get("apply-to")
    body["default_queue_type"] = call.options.get("default-queue-type")
    named = {**arguments, "vhost": call.vhost}
    path = [named[part[1:-1]] if part.startswith("{") else part for part in command.path.split()]
    call.request(command.method, path, call.body(body))

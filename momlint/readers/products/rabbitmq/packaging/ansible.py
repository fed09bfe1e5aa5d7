"""Translates the modules of the ``community.rabbitmq`` collection to management API calls."""

from __future__ import annotations

import json
import re
from typing import Any

from momlint.base.phrasing import phrase
from momlint.readers.formats.ansible.tasks import Task, undecided
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.rabbitmq.packaging.api import unknown_permission
from momlint.source.jinja.filters import to_bool
from momlint.source.jinja.unknown import DependsOnUnknown, unknown_name
from momlint.source.values import Invalid, Scalar, Table, Value, table_of

_QUEUE_ARGUMENTS = ("auto_expires", "message_ttl", "max_length", "dead_letter_exchange", "dead_letter_routing_key")


def apply(task: Task, requests: list[ApiRequest]) -> None:
    """Add the call that a task makes to a host's requests."""
    if task.module == "rabbitmq_user":
        requests += [_permission(task), _user(task)]
        return
    state = task.argument("state")
    try:
        unknown_state = state.with_value(state.unset) if state.unset else None
        if doubt := task.doubt or unknown_state:
            task.repository.report(undecided(doubt))
        elif state.value != "absent":
            method = "POST" if task.module == "rabbitmq_binding" else "PUT"
            user = None if "login_host" in task.arguments else ""  # Only then does a module use the HTTP API.
            requests.append(ApiRequest(method, _path(task), _body(task), task.at, user=user))
        else:
            removed = _identity(_path(task), _body(task) if task.module == "rabbitmq_binding" else None)
            requests[:] = [request for request in requests if _identity(request.path, request.body) != removed]
    except DependsOnUnknown as error:
        task.repository.report(undecided(task.at.with_value(error.name)))


def _permission(task: Task) -> ApiRequest:
    """Return the permission that a user gets. A list of them, or one that may not be given, is unknown."""
    if task.doubt or "permissions" in task.arguments or task.argument("state", default="present").value != "present":
        return unknown_permission(task.at)
    path = task.at.with_value("permissions"), task.argument("vhost", default="/")
    patterns = {action: task.argument(f"{action}_priv", default="^$") for action in ("configure", "read", "write")}
    return ApiRequest("PUT", (*path, task.argument("user", "username", "name")), table_of(**patterns), task.at)


def _user(task: Task) -> ApiRequest:
    """Return the call that creates or deletes a user."""
    try:
        state = task.argument("state", default="present").value
        name, password = task.argument("user", "username", "name"), task.argument("password")
    except DependsOnUnknown:
        return ApiRequest("PUT", (task.at.with_value("users"), task.at.with_value("${user}")), None, task.at)
    path, is_certain = (task.at.with_value("users"), name), not task.doubt and state in ("present", "absent")
    method = "DELETE" if state == "absent" else "PUT"
    return ApiRequest(method, path, table_of(password=password), task.at, is_certain=is_certain)


def _identity(path: tuple[Scalar, ...], body: Value) -> list[str]:
    """Return what identifies the object of a call: its path and, for a binding, its routing key."""
    return [*(segment.value for segment in path), body.string("routing_key") if isinstance(body, Table) else ""]


def _path(task: Task) -> tuple[Scalar, ...]:
    """Return the segments of the API path of a task's object."""
    word, name, vhost = task.at.with_value, task.argument("name", "src", "source"), task.argument("vhost", default="/")
    match kind := task.module.removeprefix("rabbitmq_"):
        case "vhost":
            return word("vhosts"), task.argument("name", "vhost")
        case "parameter":
            return word("parameters"), task.argument("component"), vhost, name
        case "binding":
            target = word(task.argument("destination_type", "type", "dest_type").value[:1])
            return word("bindings"), vhost, word("e"), name, target, task.argument("destination", "dst", "dest")
    return word("policies" if kind == "policy" else f"{kind}s"), vhost, name


def _body(task: Task) -> Table:
    """Return the body of a task's API call, with the defaults of its module."""
    body, word = Table(), task.at.with_value
    match kind := task.module.removeprefix("rabbitmq_"):
        case "parameter":
            body.put(word("value"), _structure(task, "value"))
        case "policy":
            priority = task.argument("priority", default="0")._replace(plain=True)
            body = table_of(pattern=task.argument("pattern"), priority=priority)
            body.put(word("apply-to"), task.argument("apply_to", default="all"))
            body.put(word("definition"), _structure(task, "tags"))
        case "binding":
            body = table_of(routing_key=task.argument("routing_key", default="#"))
            body.put(word("arguments"), _structure(task, "arguments"))
        case "exchange" | "queue":
            flags = {"durable": "yes", "auto_delete": "no"}
            if kind == "exchange":
                flags["internal"] = "no"
                body = table_of(type=task.argument("exchange_type", "type", default="direct"))
            for name, default in flags.items():
                flag = task.argument(name, default=default)
                is_unknown = flag.unset and kind == "queue"
                value = flag if is_unknown else _located(to_bool(default if flag.unset else flag.value), None, flag)
                body.put(word(name), value)
            arguments = _structure(task, "arguments")
            for name in _QUEUE_ARGUMENTS:
                if isinstance(arguments, Table) and (argument := task.argument(name)).value:
                    key = "x-" + name.removeprefix("auto_").replace("_", "-")
                    arguments.put(word(key), argument._replace(plain="dead" not in name))
            body.put(word("arguments"), arguments)
    return body


def _structure(task: Task, name: str) -> Value:
    """Return an argument that is a mapping, JSON text or ``key=value`` text."""
    written, at = task.arguments.get(name), task.arguments.at.get(name, task.at)
    value = task.variables.evaluate(written)
    try:
        if isinstance(value, str) and re.match(r"[\w-]+=", value):
            value = dict(re.findall(r"([\w-]+)=([^\s,]*)", value))
        elif value is not None and not isinstance(value, dict | list):
            value = json.loads(str(value))
        return _located({} if value is None else value, written, at)
    except (ValueError, RecursionError) as error:
        if unknown := unknown_name(value):
            raise DependsOnUnknown(unknown) from error
        raise Invalid(at, phrase("value-not-json", name=name)) from error


def _located(value: Any, written: Value, at: Scalar) -> Value:
    """Give an evaluated value the locations of the YAML that it came from."""
    at = written if isinstance(written, Scalar) else at
    if isinstance(value, dict):
        table, source = Table(), written if isinstance(written, Table) else Table()
        for key, item in value.items():
            if item is not None:
                table.put(source.at.get(key, at.with_value(str(key))), _located(item, source.get(key), at))
        return table
    if isinstance(value, list):
        return [_located(item, None, at) for item in value]
    if isinstance(value, int | float):
        return at.with_value(json.dumps(value))._replace(plain=True)
    return at.with_value(str(value))

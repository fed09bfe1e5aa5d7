"""Prints the objects of a RabbitMQ broker for its ``definitions.json``."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.plan.design import OPERATOR, Design, Login, servers_of
from momlint.plan.rabbitmq.definitions import permissions_of
from momlint.plan.rabbitmq.objects import Definitions, Parameter, Uris
from momlint.tools.compose.project import AUTHORITY_PATH, PLACEHOLDER_PASSWORD, Certificate

TLS_PORT: Final = 5671
#: The user of the links that dial an external broker.
EXTERNAL_USER: Final = "link"
PLAIN_PORT: Final = 5672
_VHOST: Final = "/"


def definitions_text(design: Design, definitions: Definitions) -> dict[str, list[str]]:
    """Return the JSON text of each object, by the name of its section."""
    return {name: [*map(_json, objects)] for name, objects in _sections(design, definitions).items() if objects}


def link_uri(host: str, login: Login) -> str:
    """Return the URI with which a link logs in to a written node, and verifies that node's certificate."""
    path = Certificate(login).path
    return (
        f"amqps://{host}?auth_mechanism=external&certfile={path}&keyfile={path}"
        f"&cacertfile={AUTHORITY_PATH}&verify=verify_peer&server_name_indication={host}&heartbeat=10"
    )


def _json(item: Mapping[str, object]) -> str:
    """Return an object on one line. A shovel or an upstream has a line for each of its keys."""
    value = item.get("value")
    if not isinstance(value, dict):
        return json.dumps(item, ensure_ascii=False)
    start = _json({key: text for key, text in item.items() if key != "value"}).removesuffix("}")
    lines = ",\n".join(f"  {_json({key: text})[1:-1]}" for key, text in value.items())
    return f'{start}, "value": {{\n{lines}\n}}}}'


def _sections(design: Design, definitions: Definitions) -> dict[str, list[dict[str, object]]]:
    users = permissions_of(definitions)
    objects = {
        "exchanges": [*_exchanges(definitions)],
        "queues": [*_queues(definitions)],
        "bindings": [{**binding._asdict(), "arguments": {}} for binding in definitions.bindings],
        "policies": [*_policies(definitions)],
        "parameters": [*_parameters(design, definitions)],
    }
    return {
        "vhosts": [{"name": _VHOST}],
        # An empty hash matches no password.
        "users": [
            {"name": login.name, "password_hash": "", "tags": ["administrator"] if login == OPERATOR else []}
            for login in users
        ],
        "permissions": [
            {"vhost": _VHOST, "user": login.name, **patterns._asdict()} for login, patterns in users.items()
        ],
        **{name: [{"vhost": _VHOST, **item} for item in items] for name, items in objects.items()},
    }


def _exchanges(definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, exchange in definitions.exchanges.items():
        yield {
            "name": name,
            "type": "topic",
            "durable": True,
            "auto_delete": False,
            "internal": exchange.is_internal,
            "arguments": {} if exchange.alternate is None else {"alternate-exchange": exchange.alternate},
        }


def _queues(definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, queue in definitions.queues.items():
        arguments: dict[str, object] = {"x-queue-type": "classic"}
        if queue.is_quorum:
            arguments = {"x-queue-type": "quorum", "x-quorum-initial-group-size": queue.replicas}
        yield {"name": name, "durable": True, "auto_delete": False, "arguments": arguments}


def _policies(definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, policy in definitions.policies.items():
        yield {
            "name": name,
            "apply-to": policy.apply_to,
            "pattern": policy.pattern,
            "priority": 0,
            "definition": policy.definition,
        }


def _parameters(design: Design, definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, upstream in definitions.upstreams.items():
        yield {"component": "federation-upstream", "name": name, "value": _with_uris(design, upstream)}
    for name, members in definitions.upstream_sets.items():
        value = [{"upstream": member} for member in members]
        yield {"component": "federation-upstream-set", "name": name, "value": value}
    for name, shovel in definitions.shovels.items():
        yield {"component": "shovel", "name": name, "value": _with_uris(design, shovel)}


def _with_uris(design: Design, parameter: Parameter) -> dict[str, object]:
    """Return the keys of a link with its URIs. One without a host is the link's own node, and needs no login."""
    value = {**parameter.value}
    for key, item in parameter.value.items():
        if isinstance(item, Uris):
            uris = [*_uris(design, item.brokers, parameter.login)] or ["amqp://"]
            value[key] = uris[0] if len(uris) == 1 else uris
    return value


def _uris(design: Design, brokers: Sequence[int], login: Login) -> Iterator[str]:
    for server in (server for broker in brokers for server in servers_of(design, broker)):
        if not server.is_external:
            yield link_uri(server.host, login)
            continue
        for address in server.addresses(PLAIN_PORT):
            yield f"amqp://{EXTERNAL_USER}:{PLACEHOLDER_PASSWORD}@{address.removesuffix(f':{PLAIN_PORT}')}"

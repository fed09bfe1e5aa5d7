"""Collects Kafka Connect connectors from files and from calls to the REST API."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.network.locations import Token
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.properties_syntax import read_properties
from momlint.source.decoding import Text
from momlint.source.gaps import as_fault
from momlint.source.json_values import parse_json
from momlint.source.template_variables import unknown_names
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of, overlaid

_HALTED: Final = ("PAUSED", "STOPPED")


class ConnectConnector(NamedTuple):
    """A connector of any class. `name` is empty if only the URL of a request would state it."""

    name: str
    config: Table
    running: bool = True


def connectors_in(file: str, text: Text) -> tuple[list[ConnectConnector], list[Problem]]:
    """Return the connectors in a JSON or properties file, and its syntax error, if it has one."""
    source = PackagingFile(file, text, folder_of(file))
    if not text.text.lstrip().startswith(("{", "[")):
        return list(_search(properties_table(source))), []
    try:
        return list(_search(parse_json(source.whole()))), []
    except Invalid as error:
        is_template = unknown_names(text.text) or "{%" in text.text
        return [], [error.problem if is_template else as_fault(error.problem, "MOM101")]


def properties_table(source: PackagingFile) -> Table:
    """Return the settings of a properties file."""

    def scalar(token: Token) -> Scalar:
        start, end = (source.text.starts[line - 1] + column - 1 for line, column in token.at.span)
        return Scalar(token.text, source, start, end, token.text)

    table = Table()
    for key, value in read_properties(source.text):
        table.put(scalar(key), scalar(Token(value.text, value.at)))
    return table


def _search(value: Value, parent: Table | None = None) -> Iterator[ConnectConnector]:
    """Yield the connectors in a request body, a list of bodies or the response to ``GET /connectors?expand=info``."""
    if isinstance(value, list):
        for item in value:
            yield from _search(item)
    elif isinstance(value, Table) and "connector.class" in value:
        outer = parent or Table()
        name = _text(outer, "name") or _text(value, "name")
        yield ConnectConnector(name, value, _text(outer, "initial_state").upper() not in _HALTED)
    elif isinstance(value, Table):
        for item in value.values():
            yield from _search(item, value)


def _text(table: Table, key: str) -> str:
    value = table.get(key)
    return value.value if isinstance(value, Scalar) else ""


def apply_requests(broker: BrokerBuilder, requests: Sequence[ApiRequest]) -> list[ConnectConnector]:
    """Return the connectors that exist after the calls. Report a body that is unknown in `broker`."""
    connectors: dict[str, ConnectConnector] = {}
    for request in requests:
        body = request.body
        match request.method, [segment.value for segment in request.path if segment.value]:
            case ("POST", ["connectors"]) | ("PUT" | "PATCH", ["connectors", _, "config"]) if _is_unknown(body):
                message = phrase("connector-config-unknown")
                broker.incomplete(
                    broker.at(request.at.sourced()),
                    message,
                    "save the connector's configuration as a JSON file, and check that file",
                )
            case "POST", ["connectors"]:
                for connector in _search(body):
                    connectors.setdefault(connector.name, connector)  # Connect refuses a name that exists.
            case "PUT", ["connectors", name, "config"]:
                running = name not in connectors or connectors[name].running
                connectors.update(
                    (name, ConnectConnector(name, connector.config, running)) for connector in _search(body)
                )
            case "PATCH", ["connectors", name, "config"] if name in connectors and isinstance(body, Table):
                connectors[name] = connectors[name]._replace(config=overlaid(connectors[name].config, body))
            case "PUT", ["connectors", name, "pause" | "stop" | "resume" as action] if name in connectors:
                connectors[name] = connectors[name]._replace(running=action == "resume")
            case "DELETE", ["connectors", name]:
                connectors.pop(name, None)
    return list(connectors.values())


def _is_unknown(body: Value) -> bool:
    return not isinstance(body, Table) or isinstance(body.get("config"), Scalar)

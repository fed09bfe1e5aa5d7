"""Describes the objects in a broker's definitions files, for the comparison of two revisions.

An import deletes nothing. It skips a queue or exchange that exists, and overwrites any other object of the same name.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final
from urllib.parse import quote

from momlint.base.shell_words import shell_command
from momlint.model.network.broker import Broker
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import below
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.managed import (
    BrokerData,
    BrokerImports,
    ImportedObject,
    ManagedField,
    argument_fields,
    as_boolean,
    field_of,
)
from momlint.readers.products.rabbitmq.model import Rabbit, has_unread_packaging, rabbit
from momlint.readers.products.rabbitmq.objects.store import key_of
from momlint.readers.products.rabbitmq.reading.definitions import replay
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.gaps import Gap
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, overlaid, rewritten, text_at

#: The sections of a definitions file, each with the key that locates an entry.
_SECTIONS: Final = {
    **dict.fromkeys(("vhosts", "users", "exchanges", "queues", "policies", "parameters"), "name"),
    **dict.fromkeys(("permissions", "topic_permissions"), "user"),
    "bindings": "destination",
}
#: The kinds in the table of effects, by section or by the component of a parameter.
_KINDS: Final = {
    "exchanges": "definitions.exchange",
    "queues": "definitions.queue",
    "bindings": "definitions.binding",
    "policies": "definitions.policy",
    "shovel": "definitions.shovel",
    "federation-upstream": "definitions.upstream",
}
_GLOBAL: Final = ("vhosts", "users")
_LOST: Final = BrokerData(is_lasting=False)


def describe(broker: Broker) -> BrokerImports:
    """Return what a broker imports at boot and through API calls."""
    server = rabbit(broker)
    imports = _Imports(broker)
    is_refused = bool(server.definitions.refused) or any(
        problem.code in ("MOM101", "MOM813")
        and problem.severity is None
        and (problem.file, problem.span, problem.message) in server.input_problems
        for problem in broker.problems
    )
    is_unloaded = server.node is not None and server.node.unloaded is not None
    return BrokerImports(
        objects=imports.objects,
        may_declare=imports.may_declare,
        may_delete=imports.may_delete,
        is_accepted=not (is_refused or is_unloaded),
        data=_data(server),
        data_location=_data_location(server),
    )


class _Imports:
    """The imported objects of one broker."""

    def __init__(self, broker: Broker) -> None:
        self._server = rabbit(broker)
        self._store = replay(BrokerBuilder(broker.kind, [], id=broker.id), self._server.inputs)
        self._queues = {(vhost, queue.string("name")): queue for vhost, queue in self._store.objects("queues")}
        self._data = _data(self._server)
        #: The sections that have an object whose name is unknown.
        self._open_sections: set[str] = set()
        self.objects = [*self._read()]
        imported = {self._key(imported.section, imported.entry) for imported in self.objects}
        declared = {
            (section, *key_of(section, vhost, entry))
            for section in _SECTIONS.keys() - {"users"}
            for vhost, entry in self._store.objects(section)
        }
        self._called = declared - imported
        has_gap = any(isinstance(problem, Gap) for problem in self._store.document.broker.problems)
        self._is_partial = self._store.document.partial or has_gap or has_unread_packaging(broker)

    def may_declare(self, old: ImportedObject) -> bool:
        """Return whether a command or unread input may declare an object."""
        if self._is_partial or old.section in self._open_sections:
            return True
        return self._key(old.section, old.entry) in self._called

    def may_delete(self, old: ImportedObject) -> bool:
        """Return whether a call deletes an object."""
        return self._is_deleted(old.section, old.entry)

    def _is_deleted(self, section: str, entry: Table) -> bool:
        """Return whether a call deletes an object, its virtual host, or an end of a binding."""
        vhost = text_at(entry, "vhost")
        keys = (
            self._key(section, entry),
            ("vhosts", "", vhost),
            ("exchanges", vhost, text_at(entry, "source")),
            (f"{text_at(entry, 'destination_type')}s", vhost, text_at(entry, "destination")),
        )
        return not self._store.deleted.isdisjoint(keys)

    def _key(self, section: str, entry: Table) -> tuple[str, ...]:
        if section == "users":
            return section, "", text_at(entry, "name")
        located = JsonObject(entry, self._store.document, entry.at[_SECTIONS[section]])
        return section, *key_of(section, text_at(entry, "vhost"), located)

    def _read(self) -> Iterator[ImportedObject]:
        for root, default_vhost in self._store.imports:
            for section, name_key in _SECTIONS.items():
                for child in root.unchecked_children(section):
                    entry = rewritten(child.table, self._expanded)
                    at = entry.get(name_key)
                    if not isinstance(at, Scalar):
                        continue
                    if section not in _GLOBAL and not text_at(entry, "vhost"):
                        entry.put(at.with_value("vhost"), at.with_value(default_vhost))
                    if unknown_names(" ".join(self._key(section, entry))):
                        self._open_sections.add(section)
                    else:
                        yield self._object(section, entry, at)

    def _expanded(self, _key: str, value: Scalar) -> Scalar:
        token = self._store.document.token(value)
        return value._replace(value=token.text, raw=None, edits=()) if token else value

    def _object(self, section: str, entry: Table, at: Scalar) -> ImportedObject:
        address, name = self._key(section, entry), at.value
        fields: dict[str, ManagedField] = {}
        if section == "queues":
            self._set_queue_type(entry, at)
            fields = _common_fields(entry)
        elif section == "exchanges":
            fields = _common_fields(entry)
            fields["type"] = field_of(entry.get("type"))
            fields["internal"] = field_of(entry.get("internal"), "false", as_boolean)
        elif _kind(section, entry) == "definitions.policy":
            fields = {key: field_of(entry.get(key)) for key in ("pattern", "apply-to", "priority", "definition")}
        elif section == "bindings":
            address += (field_of(entry.get("arguments")).written,)
            name = f"{text_at(entry, 'source')} -> {name}"
            if isinstance(key := entry.get("routing_key"), Scalar) and key.value:
                name, at = f"{name} ({key.value})", key
        return ImportedObject(
            kind=_kind(section, entry),
            address="/".join(quote(part, safe="") for part in address),
            name=name,
            vhost=text_at(entry, "vhost"),
            at=at,
            section=section,
            entry=entry,
            fields=fields,
            data=self._data_of(section, entry),
            delete_command=shell_command(_delete_command(section, entry)),
        )

    def _set_queue_type(self, entry: Table, at: Scalar) -> None:
        """Write the type of a queue into its arguments. A later default does not change the type."""
        entry.pop("type", None)  # An import ignores this key.
        arguments = entry.get("arguments") or Table()
        if isinstance(arguments, Table) and "x-queue-type" not in arguments:
            vhost = self._server.definitions.vhosts.get(text_at(entry, "vhost"))
            vhost_type = vhost.queue_type if vhost and vhost.queue_type != "undefined" else ""
            default = at.with_value(vhost_type or self._server.inputs.queue_type or "classic")
            typed = overlaid(arguments, Table([(at.with_value("x-queue-type"), default)]))
            entry.put(at.with_value("arguments"), typed)

    def _data_of(self, section: str, entry: Table) -> BrokerData:
        """Return whether an object is still there at the next import."""
        if self._is_deleted(section, entry):
            return _LOST
        if section == "bindings":
            return self._binding_data(entry)
        is_transient = text_at(entry, "durable") == "false"
        if section == "queues" and is_transient and self._server.inputs.definitions:
            return _LOST
        deletes_after = text_at(entry, "value", "src-delete-after") or text_at(entry, "value", "delete-after")
        deletes_itself = text_at(entry, "auto_delete") == "true" or deletes_after not in ("", "never")
        # Khepri keeps a transient exchange over a restart, and Mnesia does not.
        may_vanish = is_transient or deletes_itself or bool(text_at(entry, "arguments", "x-expires"))
        return BrokerData(is_lasting=None) if may_vanish and self._data.is_lasting else self._data

    def _binding_data(self, entry: Table) -> BrokerData:
        """Return the data of a binding's queue. A binding with a missing end has never been created."""
        vhost = self._server.definitions.vhosts.get(text_at(entry, "vhost"))
        source, destination = text_at(entry, "source"), text_at(entry, "destination")
        if vhost is None or not (source in vhost.exchanges or source.startswith("amq.")):
            return _LOST
        if text_at(entry, "destination_type") == "exchange":
            return self._data if destination in vhost.exchanges or destination.startswith("amq.") else _LOST
        queue = self._queues.get((vhost.name, destination))
        return self._data_of("queues", queue.table) if queue and "name" in queue else _LOST


def _kind(section: str, entry: Table) -> str:
    if any(text_at(entry, "definition", f"federation-upstream{suffix}") for suffix in ("", "-set", "-pattern")):
        return "definitions.federation.policy"
    return _KINDS.get(text_at(entry, "component") if section == "parameters" else section, "")


def _common_fields(entry: Table) -> dict[str, ManagedField]:
    return {
        "durable": field_of(entry.get("durable"), None, as_boolean),
        "auto_delete": field_of(entry.get("auto_delete"), "false", as_boolean),
        **argument_fields(entry.get("arguments")),
    }


def _data(server: Rabbit) -> BrokerData:
    node = server.node
    if node is None or node.facts is None:
        return BrokerData(is_lasting=None)
    is_lasting = False if node.facts.changing_name else node.facts.data.is_lasting
    has_peers = len(node.facts.replicas) > 1 or bool(node.members)
    return BrokerData(is_lasting, has_peers)


def _data_location(server: Rabbit) -> tuple[str, str]:
    node, container = server.node, server.inputs.context.container
    if node is None or node.facts is None or container is None:
        return "", ""
    volumes = (volume for volume in container.volumes or () if below(node.facts.data.path, volume.target) is not None)
    name = node.identity.name if node.identity else ""
    if node.identity and container.platform == "kubernetes" and "bitnami" not in container.repository:
        name = _name_in_pod(container)
    return name or "", next((volume.name or volume.source for volume in volumes), "")


def _name_in_pod(container: Container) -> str:
    """Return the node name of the official image in a pod with a stable host name, or an empty string."""
    variables = {name: variable.value for name, variable in container.environment.items()}
    name = variables.get("RABBITMQ_NODENAME", "rabbit")
    if "@" not in name and "HOSTNAME" in variables and "RABBITMQ_USE_LONGNAME" not in variables:
        name += f"@{variables['HOSTNAME']}"
    return name if "@" in name and "$" not in name and container.has_stable_host_name else ""


def _delete_command(section: str, entry: Table) -> list[str]:
    vhost, name = text_at(entry, "vhost"), text_at(entry, "name")
    match section:
        case "queues":
            return ["rabbitmqctl", "delete_queue", "-p", vhost, name]
        case "policies":
            return ["rabbitmqctl", "clear_policy", "-p", vhost, name]
        case "parameters":
            return ["rabbitmqctl", "clear_parameter", "-p", vhost, text_at(entry, "component"), name]
        case "exchanges":
            return ["rabbitmqadmin", "--vhost", vhost, "delete", "exchange", "--name", name]
        case "bindings" if not entry.get("arguments"):
            command = ["rabbitmqadmin", "--vhost", vhost, "delete", "binding"]
            for key in ("source", "destination_type", "destination", "routing_key"):
                command += [f"--{key.replace('_', '-')}", text_at(entry, key)]
            return command
    return []

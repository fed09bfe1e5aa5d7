"""Reports the objects that make RabbitMQ refuse a definitions file (MOM813). Confirmed on RabbitMQ 4.2.5."""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.placeholders import unknown_names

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

"""Read and change the form fields that show a key as it is written, so that a pattern such as ``shop-*`` stays one.

The schema decides whether such a field is a text, a count, a flag or a list of names.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from momlint.model.topology.keys.reference import TopologyKey
from momlint.model.topology.rewriting import route_of
from momlint.source.quoting import yaml_list
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.tools.studio.attributes import Attributes, quoted

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.topology.load import LoadedTopology

BROKER_KEYS: Final = ("zone", "cluster", "rack", "roles")
LINK_KEYS: Final = ("durable",)
TOPIC_KEYS: Final = (
    "arrives_as",
    "never",
    "never_others",
    "replicas",
    "min_insync_replicas",
    "placement",
    "durable",
    "max_outage",
    "rate",
)

#: A text or a list of names. None is a value that no field can show, which a form leaves unchanged.
WrittenValue: TypeAlias = "str | list[str] | None"


def written_values(loaded: LoadedTopology, place: Place, keys: Iterable[str]) -> dict[str, WrittenValue]:
    """Return the values of some keys in the entry at `place`. A missing key has an empty text."""
    document, path = route_of(place)
    entry = loaded.documents[document][1].find(path)
    nodes = {name.text: value for name, value in entry.pairs()} if isinstance(entry, MappingNode) else {}
    return {key: value_of(nodes[key]) if key in nodes else "" for key in keys}


def value_of(node: Node) -> WrittenValue:
    """Return the text of a scalar, or the names in a list. A form separates names with commas."""
    if isinstance(node, ScalarNode):
        return "" if node.value is None else node.text
    if not isinstance(node, SequenceNode):
        return None
    names = [item.text for item in node.items if isinstance(item, ScalarNode) and "," not in item.text]
    return names if len(names) == len(node.items) else None


def changed_attributes(model: str, asked: Mapping[str, WrittenValue], before: Mapping[str, WrittenValue]) -> Attributes:
    """Return the YAML of each value in `asked` that differs from the one `before`. `model` names the schema."""
    attributes: Attributes = {}
    for key, value in asked.items():
        if value is None or (value or "") == (before.get(key) or ""):
            continue
        if isinstance(value, list):
            attributes[key] = yaml_list(value) if value else None
        elif value and takes(TopologyKey(model, key), "integer"):
            attributes[key] = str(int(value))
        elif value and takes(TopologyKey(model, key), "boolean"):
            attributes[key] = value
        else:
            attributes[key] = quoted(value)
    return attributes


def takes(key: TopologyKey, json_type: str) -> bool:
    """Return whether a key takes values of a JSON type, such as ``array``."""
    pending: list[dict[str, Any]] = [key.schema]
    while pending:
        schema = pending.pop()
        if schema.get("type") == json_type:
            return True
        pending += (*schema.get("anyOf", ()), *schema.get("oneOf", ()))
    return False

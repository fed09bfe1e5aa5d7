"""Looks up a key of the topology file in the JSON Schema, and shows it in an example."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Any, NamedTuple

from momlint.model.topology.keys.examples import COMPANIONS, ENTRIES, ITEM, SECTIONS
from momlint.model.topology.keys.wording import describe_values, meaning_of
from momlint.model.topology.model import json_schema

_PLAIN_NAMES = {"SelectorEntry": "selector", "selectors": "selectors", "rows": "rows"}
#: A mapping with more keys is described only as a map.
_MOST_LISTED = 4


class TopologyKey(NamedTuple):
    """A key of a model in the JSON Schema. The empty `model` is the top level."""

    model: str
    name: str

    @property
    def path(self) -> str:
        """Return the keys that usually lead to it, without the names of entries, as in ``links.topics.strip``."""
        if not self.model:
            return self.name
        section = SECTIONS[self.model]
        return f"{TopologyKey(section.parent, section.key).path}.{self.name}"

    @property
    def schema(self) -> dict[str, Any]:
        """Return the JSON Schema of its value."""
        schema: dict[str, Any] = _models()[self.model]["properties"][self.name]
        return schema

    @property
    def meaning(self) -> str:
        """Return its description, with its default."""
        return meaning_of(_models()[self.model], self.name)

    @property
    def values(self) -> str:
        """Describe the values that it takes."""
        return describe_values(self.schema, _in_words)

    @property
    def example_value(self) -> str:
        """Return a valid value, as YAML."""
        return SECTIONS[self.model].values[self.name]

    def example(self) -> str:
        """Return the part of a topology file that shows the key in its section."""
        return "\n".join(_nested(self, [f"{self.name}: {self.example_value}"]))

    def children(self) -> list[TopologyKey]:
        """Return the keys that its value, or the entries of its value, can have."""
        models = set(_referenced_models(self.schema))
        return [key for key in all_keys() if key.model in models]

    def unlisted_children(self) -> list[TopologyKey]:
        """Return the `children` that `values` does not name."""
        return [key for key in self.children() if _in_words(key.model) == "map"]


@cache
def _models() -> dict[str, dict[str, Any]]:
    schema = json_schema()
    return {"": schema, **schema["$defs"]}


@cache
def all_keys() -> tuple[TopologyKey, ...]:
    """Return every key, with those of the common sections first."""
    return tuple(TopologyKey(model, name) for model in SECTIONS for name in _models()[model]["properties"])


def find_keys(path: str) -> list[TopologyKey]:
    """Return the keys that a name or the end of a path can mean, such as ``zones`` or ``tolerate.zones``."""
    first, *others = path.split(".")
    found = [key for key in all_keys() if key.name == first]
    for name in others:
        parents, found = found, []
        for parent in parents:
            found += (child for child in parent.children() if child.name == name)
    return list(dict.fromkeys(found))


def _in_words(name: str) -> str:
    """Return the words for a model, or for one of the other names that `describe_values` uses."""
    if name in _PLAIN_NAMES:
        return _PLAIN_NAMES[name]
    keys = _models()[name]["properties"]
    return "map" if len(keys) > _MOST_LISTED else f"{{{', '.join(keys)}}}"


def _referenced_models(schema: Any) -> Iterator[str]:
    if isinstance(schema, list):
        for item in schema:
            yield from _referenced_models(item)
    elif isinstance(schema, dict):
        if "$ref" in schema:
            yield schema["$ref"].rpartition("/")[2]
        yield from _referenced_models(list(schema.values()))


def _nested(key: TopologyKey, lines: list[str]) -> list[str]:
    """Put the `lines` of a key into the sections above it, each with the keys that it needs."""
    if not key.model:
        return lines
    section = SECTIONS[key.model]
    siblings = _siblings(key)
    written = {name: [f"{name}: {value}"] for name, value in siblings.items()} | {key.name: lines}
    lines = [line for entry in written.values() for line in entry]
    for step in reversed((section.key, *ENTRIES.get((key.model, key.name), section.entry))):
        indented = [f"  {line}" for line in lines]
        lines = [f"- {lines[0]}", *indented[1:]] if step == ITEM else [f"{step}:", *indented]
    return _nested(TopologyKey(section.parent, section.key), lines)


def _siblings(key: TopologyKey) -> dict[str, str]:
    """Return the keys that the mapping of a key needs, with their values. They may include the key itself."""
    model = _models()[key.model]
    companions = COMPANIONS.get((key.model, key.name), {})
    required = list(model.get("required", ()))
    # A link needs `between`, or else `from` and `to`.
    if forms := [form["required"] for form in model.get("oneOf", ())]:
        required += next((form for form in forms if {key.name, *companions} & set(form)), forms[0])
    values = SECTIONS[key.model].values
    return {**{name: values[name] for name in required}, **companions}

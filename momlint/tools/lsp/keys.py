"""Find the key of the topology file under the cursor, and build its hover text."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.model.topology.keys.reference import TopologyKey, all_keys
from momlint.source.yaml_nodes import MappingNode, Node, SequenceNode
from momlint.tools.lsp.completing import models_at

if TYPE_CHECKING:
    from momlint.findings import Position, Span


def key_at(node: Node | None, place: Position, path: tuple[str | int, ...] = ()) -> tuple[TopologyKey, Span] | None:
    """Return the key of the schema at a position below `node`, with its span. `path` is the key path of `node`."""
    if node is None or not node.span.start <= place <= node.span.end:
        return None
    if isinstance(node, SequenceNode):
        for index, item in enumerate(node.items):
            if found := key_at(item, place, (*path, index)):
                return found
    elif isinstance(node, MappingNode):
        for name, value in node.pairs():
            if name.span.start <= place <= name.span.end:
                key = _key_of(node, path, name.text)
                return None if key is None else (key, name.span)
            if found := key_at(value, place, (*path, name.text)):
                return found
    return None


def _key_of(mapping: MappingNode, path: tuple[str | int, ...], name: str) -> TopologyKey | None:
    """Return the key `name` of the model that has the most keys of a mapping. A name that the user chose gives None."""
    keys = set(all_keys())
    written = [key.text for key, _ in mapping.pairs()]
    models = [model for model in models_at(path) if TopologyKey(model, name) in keys]
    if not models:
        return None
    return TopologyKey(max(models, key=lambda model: sum(TopologyKey(model, key) in keys for key in written)), name)


def on_key(key: TopologyKey) -> str:
    """Return Markdown that explains a key, with an example."""
    return f"**key `{key.name}`**: {key.values}\n\n{key.meaning}\n\n```yaml\n{key.example()}\n```"

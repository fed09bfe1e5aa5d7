"""Rename a topic of a bridged topology, together with the filters that name it.

Renaming ``orders`` to ``sales`` changes its key, the link filters and subscriptions ``orders`` and ``east.orders``, and
its ``arrives_as: "*orders"``. A wildcard such as ``ord*`` stays, and the check reports if it no longer matches.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

from momlint.model.topology.covering import covers, is_impossible
from momlint.model.topology.rewriting import require_own_entry
from momlint.source.patching import Unpatchable
from momlint.source.yaml_nodes import ScalarNode
from momlint.tools.fixing.renaming import RenameEdit, applied, name_edits, scalars, uses, written
from momlint.tools.studio.request_values import InvalidField

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology

#: The paths whose values select topics.
_FILTER_ROUTES: Final = (
    ("links", "*", "topics", "-"),
    ("links", "*", "topics", "-", "filter"),
    ("subscriptions", "*", "filter"),
    ("publications", "*", "filter"),
)


def rename_bridged_topic(loaded: LoadedTopology, old: str, new: str, read: Callable[[str], bytes]) -> dict[str, bytes]:
    """Return the changed files. Raise `Unpatchable` or `RenameRefused` if the topic cannot be renamed."""
    topology = loaded.topology
    assert topology is not None
    topics = {topic.name: topic for topic in topology.topics}
    if old not in topics:
        raise Unpatchable(f"there is no topic `{old}`")
    if not new or new in topics:
        raise InvalidField("name", f"topic `{new}` already exists" if new else "a topic needs a name")
    if is_impossible(new, topology.syntax_facts):
        raise InvalidField("name", f"`{new}` is not a valid topic or filter in the syntax `{topology.syntax}`")
    topic = topics[old]
    require_own_entry(loaded, topic.place)
    edits = name_edits([use for use in uses(loaded) if (use.kind, use.name) == ("topic", old)], new)
    # With the key `topic`, the name is only a label.
    if topic.filter == old:
        for file, node in _naming_nodes(loaded, topic):
            edits.append(RenameEdit(file, node.span, written(node.text.removesuffix(old) + new, node.style)))
    return applied(dict.fromkeys(edits), read)


def _naming_nodes(loaded: LoadedTopology, topic: Topic) -> Iterator[tuple[str, ScalarNode]]:
    """Yield the filters that end in the name of a topic and mean that topic, each with its file."""
    topology = loaded.topology
    assert topology is not None
    names = {topic.name, *(prefix + topic.name for prefix in _prefixes(topology))}
    for source, document in loaded.documents:
        for node in scalars(document.root, ("topics", topic.name, "arrives_as")):
            if node.text.endswith(topic.name):
                yield source.file, node
        for route in _FILTER_ROUTES:
            for node in scalars(document.root, route):
                if node.text in names:
                    _require_unshared(topology, topic, node.text, f"{source.file}:{node.span.start.line}")
                    yield source.file, node


def _prefixes(topology: Topology) -> set[str]:
    """Return the prefixes that a link can add to a topic."""
    prefixes = {entry.add for link in topology.links for entry in link.filters or ()}
    if topology.forwarding.prefixes_copies:
        prefixes.update(f"{broker.id}." for broker in topology.brokers)
    return prefixes


def _require_unshared(topology: Topology, topic: Topic, pattern: str, location: str) -> None:
    for other in topology.topics:
        if other.name != topic.name and covers(pattern, other.filter, topology.key_syntax):
            reason = f"`{other.name}` also needs the filter `{pattern}` at {location}"
            raise InvalidField("name", f"{reason}; add a topic with the new name instead")

"""Change one link of a selector or a ``for_each``, with an entry that names its two brokers.

`momlint.model.topology.short_forms.link_overrides` merges such an *override* into the link.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from momlint.source.patching import Unpatchable
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.tools.studio.attributes import flow

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link
    from momlint.tools.studio.text_edits import TextEdits

#: The keys that an override may state, each with the value of an empty field. Some keys cannot be unset.
OVERRIDABLE: Final = {"cost": "1", "latency_ms": "0", "availability": None, "max_hops": None}
#: An entry with one of these keys is no override.
_OWN_LINK: Final = ("id", "connection", "topics", "for_each")


def overridable_links(loaded: LoadedTopology) -> set[str]:
    """Return the ids of the links of shared entries that an override would change without their parallel links."""
    assert loaded.topology is not None
    shared = [link for link in loaded.topology.links if loaded.origins.match_of(link.place)]
    parallel = Counter(direction for link in shared for direction in _directions(link))
    return {link.id for link in shared if all(parallel[direction] == 1 for direction in _directions(link))}


def write_override(text: TextEdits, link: Link, ends: Mapping[str, str], attributes: Mapping[str, str | None]) -> None:
    """Set some attributes in the override of a link, and add that entry if it is new. `ends` are its ends as YAML."""
    values = {key: value or OVERRIDABLE[key] for key, value in attributes.items()}
    for key, value in values.items():
        if value is None:
            raise Unpatchable(f"an override cannot remove `{key}` from one link of a shared entry")
    if not values:
        return
    assert text.loaded.topology is not None
    names = [text.loaded.topology.brokers[end].id for end in (link.tail, link.head)]
    for document, (_, tree) in enumerate(text.loaded.documents):
        entries = tree.find(("links",))
        for index, entry in enumerate(entries.items if isinstance(entries, SequenceNode) else ()):
            if _overrides(entry, names, one_way=link.one_way):
                text.update_at(document, ("links", index), values)
                return
    text.append("links", None, flow({**ends, **values}))


def _directions(link: Link) -> list[tuple[int, int]]:
    return [(link.tail, link.head)] if link.one_way else [(link.tail, link.head), (link.head, link.tail)]


def _overrides(entry: Node, names: list[str], *, one_way: bool) -> bool:
    """Return whether an entry of ``links`` is the override of the link between two brokers."""
    if not isinstance(entry, MappingNode) or any(entry.get(key) is not None for key in _OWN_LINK):
        return False
    values = {key.text: value for key, value in entry.pairs()}
    if one_way:
        return [_name(values.get(key)) for key in ("from", "to")] == names
    between = values.get("between")
    return isinstance(between, SequenceNode) and sorted(map(_name, between.items)) == sorted(names)


def _name(node: Node | None) -> str:
    return node.text if isinstance(node, ScalarNode) else ""

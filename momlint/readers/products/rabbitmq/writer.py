"""Edits RabbitMQ definitions."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.readers.products.tree_writer import TreeNode, TreeWriter
from momlint.source import read_source
from momlint.source.patching import Unpatchable
from momlint.source.writer import EditSite
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode


class RabbitMQWriter(TreeWriter):
    """Edits RabbitMQ definitions, which list upstreams and shovels under `parameters`."""

    comments = ()

    def read(self) -> TreeNode:
        """Parse the JSON. Replace Unicode escapes with filler of the same width to keep the offsets."""
        text = re.sub(r"\\u[0-9a-fA-F]{4}", "______", self.patches.text.text)
        source = read_source(text.encode("utf-8", "surrogatepass"), "definitions")
        node = source.documents[0].root if source.documents else None
        if source.problems or not isinstance(node, MappingNode):
            raise Unpatchable("the file is not valid JSON")
        return self.part(node)

    def part(self, node: Node) -> TreeNode:
        """Convert a node and its children to a `TreeNode`."""
        start, end = self.patches.place_of(node)
        if isinstance(node, MappingNode):
            pairs = list(node.pairs())
            return TreeNode(
                kind="map",
                start=start,
                end=end,
                text="",
                parts=[self.part(value) for _, value in pairs],
                keys=[key.text for key, _ in pairs],
                begins=[self.patches.place_of(key)[0] for key, _ in pairs],
            )
        if isinstance(node, SequenceNode):
            return TreeNode("list", start, end, "", [self.part(item) for item in node.items])
        return TreeNode("scalar", start, end, node.text if isinstance(node, ScalarNode) else "")

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove the upstream or shovel, which has only one direction."""
        self.disconnect(site)

    def disconnect(self, site: EditSite) -> None:
        """Remove the upstream or shovel at the given source location."""
        parameters = self.root.get("parameters")
        for part, index in self.around(site):
            if part is parameters:
                self.cut(part, index)
                return
        raise self.unsupported(site)

    def limit(self, site: EditSite, hops: int) -> None:
        """Set ``max-hops`` on an upstream or on a member of an upstream set."""
        for part, index in reversed(self.around(site)):
            objects = [part, part.parts[index]] if part.parts[index].kind == "map" else [part]
            for candidate in objects:
                inner = (
                    candidate.get("value")
                    if candidate.kind == "map" and candidate.get("component") is not None
                    else candidate
                )
                if inner is None or inner.kind != "map":
                    continue
                max_hops = inner.get("max-hops")
                if max_hops is not None:
                    self.patches.put(max_hops.start, max_hops.end, str(hops))
                    return
                if inner.get("uri") is not None or inner.get("upstream") is not None:
                    self.add_entry(inner, "max-hops", str(hops))
                    return
        raise self.unsupported(site)

    def fan_out(self, site: EditSite, exchange: str) -> None:
        """Change an exchange to fanout if it has at most one destination, so that no queue gets unwanted copies."""
        chain = self.around(site)
        owner = next(
            (part for part, _ in reversed(chain) if part.kind == "map" and part.get("vhost") is not None), None
        )
        if owner is None:
            raise self.unsupported(site)
        vhost = _text(owner, "vhost")
        bound = {
            (_text(part, "destination_type"), _text(part, "destination"))
            for part in self.things("bindings")
            if (_text(part, "vhost"), _text(part, "source")) == (vhost, exchange)
        }
        exchanges = [
            part
            for part in self.things("exchanges")
            if (_text(part, "vhost"), _text(part, "name")) == (vhost, exchange)
        ]
        kind = exchanges[0].get("type") if len(exchanges) == 1 else None
        if kind is None or len(bound) > 1:
            raise Unpatchable("a fanout exchange would copy every message to several queues")
        self.patches.put(kind.start, kind.end, '"fanout"')

    def things(self, section: str) -> Sequence[TreeNode]:
        """Return the objects in a top-level section."""
        part = self.root.get(section)
        return [] if part is None else [entry for entry in part.parts if entry.kind == "map"]

    def key(self, key: str) -> str:
        """Return a key in double quotes."""
        return f'"{key}"'


def _text(part: TreeNode, key: str) -> str:
    value = part.get(key)
    return value.text if value is not None else ""

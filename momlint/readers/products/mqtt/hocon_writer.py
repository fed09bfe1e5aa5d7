"""Edits the bridges in the HOCON files of EMQX and NanoMQ."""

from __future__ import annotations

import re
from itertools import pairwise

from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.mqtt.hocon_syntax import read_hocon
from momlint.readers.products.tree_writer import ConfWriter, TreeNode
from momlint.source.patching import Unpatchable
from momlint.source.writer import EditSite


class HoconWriter(ConfWriter):
    """Edits the HOCON files of EMQX and NanoMQ."""

    between = " = "

    def read(self) -> TreeNode:
        """Parse the HOCON configuration."""
        if not re.search(r"[{\[]", self.patches.text.text):
            raise Unpatchable("momlint cannot edit the flat `key = value` format")
        return self.part(read_hocon(BrokerBuilder("emqx", [("", self.patches.text)]), None))

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove an entry of a topic list, or the ingress or egress of a bridge."""
        chain = self.around(site)
        for (holder, key), (part, index) in pairwise(chain):
            name = holder.keys[key].lower() if holder.kind == "map" else ""
            if name in ("forwards", "subscription") and part.kind == "list":
                self.cut(part, index)
                return
            if name in ("egress", "ingress"):
                self.cut(holder, key)
                return
        raise self.unsupported(site)

    def disconnect(self, site: EditSite) -> None:
        """Remove the bridge at the given source location."""
        names: list[str] = []
        for part, index in self.around(site):
            if part.kind == "map":
                names.append(part.keys[index].lower())
                if names[0] in ("bridges", "bridge") and names[1:2] == ["mqtt"] and len(names) == 3:
                    self.cut(part, index)
                    return
        raise self.unsupported(site)

    def add_filter(self, site: EditSite, filter_: str) -> None:
        """Append a filter to the topic list at the given source location."""
        chain = self.around(site)
        for (holder, key), (part, _) in pairwise(chain):
            name = holder.keys[key].lower() if holder.kind == "map" else ""
            if name in ("forwards", "subscription") and part.kind == "list" and '"' not in filter_:
                self.add_item(part, _entry_like(part, filter_, outward=name == "forwards"))
                return
        raise self.unsupported(site)


def _entry_like(entries: TreeNode, filter_: str, *, outward: bool) -> str:
    """Return an entry in the format that the list already uses.

    The format tells the broker's version: NanoMQ 0.20 and later ignore an entry without both topics.
    """
    if all(item.kind == "scalar" for item in entries.parts):
        return f'"{filter_}"'
    if not any("local_topic" in item.keys for item in entries.parts):
        return f'{{ topic = "{filter_}" }}'
    source, target = ("local_topic", "remote_topic") if outward else ("remote_topic", "local_topic")
    return f'{{ {source} = "{filter_}", {target} = "" }}'

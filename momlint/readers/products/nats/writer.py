"""Edits the leaf nodes and imports of ``nats-server.conf``."""

from __future__ import annotations

import re
from itertools import pairwise

from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.syntax import read_conf
from momlint.readers.products.tree_writer import ConfWriter, TreeNode
from momlint.source.patching import Unpatchable
from momlint.source.writer import EditSite


class NatsWriter(ConfWriter):
    """Edits ``nats-server.conf``."""

    def read(self) -> TreeNode:
        """Parse the nats-server configuration."""
        return self.part(read_conf(BrokerBuilder("nats", [("", self.patches.text)]), None)[0])

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove the denied subject, leaf node remote or import at the given source location."""
        chain = self.around(site)
        span = self.patches.range(site.span)
        for (holder, key), (part, index) in pairwise(chain):
            denies = holder.kind == "map" and holder.keys[key].lower().startswith("deny_")
            if denies and part.kind == "list" and (part.parts[index].start, part.parts[index].end) == span:
                self.cut(part, index)
                return
        self.disconnect(site)

    def disconnect(self, site: EditSite) -> None:
        """Remove the leaf node remote or import at the given source location."""
        item = self.item_around(site)
        if item is None:
            raise self.unsupported(site)
        self.cut(*item)

    def remove_rejected(self, site: EditSite) -> None:
        """Remove a leaf node remote without TLS or standby URLs. Start order decides which remote is rejected."""
        remote = self.map_at(site)
        text = self.patches.text.text[remote.start : remote.end]
        if re.search(r"(?i)\b(?:tls|wss)\b", text) or text.count("://") > 1:
            raise Unpatchable("this remote has TLS or a standby URL; choose which remote of the cycle to remove")
        self.disconnect(site)

    def prefix_import(self, site: EditSite) -> None:
        """Prefix an import with its account name, using `prefix` for a stream and `to` for a service."""
        block = self.map_at(site)
        stream, service = block.get("stream"), block.get("service")
        origin = stream or service
        account = origin.get("account") if origin is not None else None
        subject = origin.get("subject") if origin is not None else None
        # The import must name its account and its subject, and must not rename the subject already.
        if account is None or subject is None or block.get("to") is not None or block.get("prefix") is not None:
            raise self.unsupported(site)
        if not re.fullmatch(r"[A-Za-z_][\w-]*", account.text):
            raise self.unsupported(site)
        if stream is not None:
            self.add_entry(block, "prefix", f'"{account.text}"')
        else:
            self.add_entry(block, "to", f'"{account.text}.{subject.text}"')

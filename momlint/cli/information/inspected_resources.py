"""Describes the resources of a managed service for ``momlint inspect``.

This adds the kind of each node, its deployed name, and whether the check covers each link.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.base.nouns import BROKER, Noun
from momlint.findings.verdict import Coverage, total_coverage
from momlint.model.network.content import passage_of
from momlint.model.network.declared import coverage_of, self_links
from momlint.model.opened import real_location
from momlint.report.link_coverage import OMISSIONS
from momlint.tools.overview import LinkInfo

if TYPE_CHECKING:
    from momlint.model.network.model import Passage
    from momlint.model.opened import Opened
    from momlint.model.topology import LoadedTopology
    from momlint.source.node_names import NodeNames


class ManagedResources:
    """The nodes and links of one deployment that belong to a managed service."""

    def __init__(self) -> None:
        #: The links from a node to itself, which no topology has.
        self.self_links: list[LinkInfo] = []
        self._names: dict[str, NodeNames] = {}
        self._passages: dict[tuple[int, str], Passage] = {}

    @classmethod
    def of(cls, opened: Opened, topologies: Sequence[LoadedTopology]) -> ManagedResources:
        """Collect the resources from the topologies of a deployment."""
        resources = cls()
        for loaded in topologies:
            if loaded.index in opened.joined and loaded.topology is not None:
                resources._names.update((broker.id, loaded.topology.names) for broker in loaded.topology.brokers)
                resources._add_links(opened, loaded.index)
        return resources

    def _add_links(self, opened: Opened, index: int) -> None:
        network = opened.joined[index].network
        for link in (*network.all_links(), *self_links(network)):
            if link.route.passage is None:
                continue
            id_ = f"{network.peers.name_of(link.owner)}.{link.route.id}"
            self._passages[index, id_] = passage_of(link)
            if link.tail == link.head:
                file, span = real_location(opened, link.owner.file_of(link.route.at), link.route.at.span)
                self.self_links.append(
                    LinkInfo(
                        source=link.tail, target=link.head, file=file, line=span.start.line, topology=index, id=id_
                    )
                )

    @property
    def coverage(self) -> Coverage:
        """Return the counts of the links."""
        return total_coverage(map(coverage_of, self._passages.values()))

    def noun(self, id_: str) -> Noun:
        """Return the noun for a node's kind, such as ``queue``."""
        return self._names[id_].noun(id_) if id_ in self._names else BROKER

    def shown(self, id_: str) -> str:
        """Return the name of a node in text."""
        return self._names[id_].shown(id_) if id_ in self._names else id_

    def node_keys(self, id_: str) -> dict[str, object]:
        """Return the further JSON keys of a node."""
        noun = self.noun(id_)
        return {} if noun == BROKER else {"noun": noun.singular, "shown": self.shown(id_)}

    def link_keys(self, link: LinkInfo) -> dict[str, object]:
        """Return the further JSON keys of a link."""
        passage = self._passages.get((link.topology, link.id))
        if passage is None:
            return {}
        keys: dict[str, object] = {"covered": passage.omission is None, "internal": passage.is_internal}
        return keys if passage.omission is None else keys | {"omission": passage.omission.value}

    def omission(self, link: LinkInfo) -> str:
        """Return the reason why a link is not covered, or an empty string."""
        passage = self._passages.get((link.topology, link.id))
        if passage is None or passage.omission is None:
            return ""
        return f"not covered: {OMISSIONS[passage.omission]}"

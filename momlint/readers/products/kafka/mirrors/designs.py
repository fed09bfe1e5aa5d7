"""Gives the links of a Kafka design the flows that MirrorMaker 2 would run. A broker's name is its cluster's alias."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.regex import expression_in
from momlint.model.network.designed_links import DesignedLink
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.kafka.mirrors.flows import FlowClients, FlowReader, ListValue, Value
from momlint.source.decoding import Text
from momlint.source.files import NoFiles

#: The name with which the id of each flow begins.
_MIRROR = "mirror"


def mirror_of(links: Sequence[DesignedLink]) -> Sequence[BrokerBuilder]:
    """Return one MirrorMaker that runs a flow for each direction of each link."""
    broker = BrokerBuilder("mm2", [(_MIRROR, Text(""))], shares_nodes=True)
    reader = _DesignReader(broker, ReaderContext(_MIRROR, NoFiles(), variables={}))
    for link in links:
        reader.add_link(link)
    return [broker]


class _DesignReader(FlowReader):
    def __init__(self, broker: BrokerBuilder, context: ReaderContext) -> None:
        super().__init__(broker, context)
        #: The settings of each flow.
        self._settings: dict[str, dict[str, Value]] = {}

    def add_link(self, link: DesignedLink) -> None:
        for alias in (link.tail, link.head):
            self.add_cluster(alias, link.at, hosts=())
        self._add_direction(link, link.tail, link.head)
        if not link.one_way:
            self._add_direction(link, link.head, link.tail)

    def _add_direction(self, link: DesignedLink, source: str, target: str) -> None:
        name = f"{source}->{target}"
        if name in self._settings:
            name = f"{name} {link.number}"
        settings = self._settings[name] = {}
        if link.kind == "identity":
            settings["replication.policy.class"] = ListValue("IdentityReplicationPolicy", link.at)
        # With only `topics.exclude`, a flow copies all other topics.
        if link.allowed is not None and (link.allowed or not link.denied):
            settings["topics"] = _list_of(link.allowed, link)
        if link.denied:
            settings["topics.exclude"] = _list_of(link.denied, link)
        flow = self.read_flow(name, source, target, link.at, is_tls=False)
        if flow is not None:
            # Parallel links are separate connectors, which each send a copy.
            self.add_flow(flow._replace(connector=name, emits=True), FlowClients())

    def value(self, flow: str, key: str) -> Value | None:
        return self._settings[flow].get(key)

    def has_own_topics(self, flow: str) -> bool:
        return True

    def topic_list(self, value: Value, key: str) -> tuple[list[Token], list[Token]]:
        """Return the filters of a list. A design writes globs, and puts a regular expression between slashes."""
        filters: list[Token] = []
        for text, at in value.items():
            expression = expression_in(text)
            if expression is None:
                filters.append(Token(text, at))
            else:
                filters += super().topic_list(ListValue(expression, at, [Token(expression, at)]), key)[0]
        return filters, []


def _list_of(filters: Sequence[str], link: DesignedLink) -> ListValue:
    return ListValue(", ".join(filters), link.at, [Token(text, link.at) for text in filters])

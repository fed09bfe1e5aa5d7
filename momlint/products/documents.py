"""Converts connected brokers to documents in the topology language.

Each node keeps the position of the setting that it comes from. Later stages therefore treat broker configuration and
topology files alike.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.network.locations import TOP
from momlint.products.comments import suppressions_of
from momlint.products.form import NativeFile
from momlint.products.nodes import mapping_node, number_node, sequence_node, value_node
from momlint.products.wiring import Wire, Wiring
from momlint.source import Node, Source, Tree


class Documents:
    """Builds one document for each text of each broker. `in_manifest` says that a manifest declares the brokers."""

    def __init__(self, wiring: Wiring, *, in_manifest: bool) -> None:
        self._wiring = wiring
        self._in_manifest = in_manifest
        self._guard_per_broker = len(wiring.guards) > 1 and "guard" not in wiring.manifest.routing
        self._declared: set[str] = set()

    def sources(self) -> Iterator[Source]:
        """Yield the documents. The first one has the ``routing`` section."""
        routing = self._routing()
        for native in self._wiring.files.values():
            for number, (file, text) in enumerate(native.texts):
                root: dict[str, Node] = {"momlint": number_node(1, TOP)}
                if routing:
                    root["routing"], routing = value_node(routing, TOP), {}
                if brokers := self._brokers(native, number):
                    root["brokers"] = mapping_node(brokers, TOP)
                if wires := [wire for wire in self._wiring.wires[native.id] if wire.link.at.text == number]:
                    root["links"] = sequence_node([self._link(native, wire) for wire in wires], TOP)
                if subscriptions := list(self._subscriptions(native, number)):
                    root["subscriptions"] = sequence_node(subscriptions, TOP)
                tree = Tree(mapping_node(root, TOP), 0, TOP.span)
                yield Source(file, text, [tree], [], suppressions_of(text, native.kind), 0)

    def _routing(self) -> dict[str, object]:
        routing: dict[str, object] = {"protocol": "relay", "syntax": self._wiring.syntax}
        if not self._guard_per_broker:
            routing["guard"] = next(iter(self._wiring.guards.values()))
        return {key: value for key, value in routing.items() if key not in self._wiring.manifest.routing}

    def _syntax(self, native: NativeFile, stated: str | None = None) -> str | None:
        """Return the topic syntax of a setting, or None if it is the topology's syntax."""
        syntax = stated or native.family.syntax
        return None if syntax == self._wiring.syntax else syntax

    def _brokers(self, native: NativeFile, number: int) -> dict[str, Node]:
        wiring = self._wiring
        guard = wiring.guards[native.family.name] if self._guard_per_broker else None
        shared = _present({"guard": guard, "prefix": wiring.prefix(native) or None})
        nodes: dict[str, Node] = {}
        for broker in native.brokers:
            name = wiring.name(native.id, broker.key)
            fields = shared if broker.transit else {**shared, "transit": False}
            adds_nothing = self._in_manifest and not (broker.key or fields or wiring.routed)
            if broker.at.text == number and name not in self._declared and not adds_nothing:
                self._declared.add(name)
                nodes[name] = value_node(fields, broker.at)
        for one in sorted(wiring.implied[native.id], key=lambda one: not one.external):
            if one.at.text == number:
                nodes[one.name] = value_node(_present({"external": one.external, "guard": guard}), one.at)
        return nodes

    def _subscriptions(self, native: NativeFile, number: int) -> Iterator[Node]:
        for one in () if self._wiring.manifest.declares_interest else native.subscriptions:
            if one.at.text == number:
                broker = self._wiring.name(native.id, one.broker)
                fields = _present({"at": broker, "filter": one.filter, "local": True, "syntax": self._syntax(native)})
                yield value_node(fields, one.at)

    def _link(self, native: NativeFile, wire: Wire) -> Node:
        link, owner = wire.link, self._wiring.name_of(native)
        is_local = link.connection is not None and not link.global_connection
        remote = wire.head if link.outward else wire.tail
        fields: dict[str, object] = {
            "id": f"{owner}.{link.id}",
            "from": wire.tail,
            "to": wire.head,
            "connection": f"{owner}.{link.connection}" if is_local else link.connection,
            "max_hops": link.max_hops,
            "counter": link.counter,
            "demand_hops": link.demand_hops,
            "per_subscription": link.per_subscription,
            "unguarded": link.unguarded,
            "forgets": link.forgets,
            "syntax": self._syntax(native, link.syntax),
            "echo": link.echoes,
            "alternatives": {remote: wire.alternatives} if wire.alternatives else None,
        }
        entries = {key: value_node(value, link.at) for key, value in _present(fields).items()}
        if not link.unfiltered:
            topics = []
            for one in link.passes:
                topic = {"filter": one.filter, "strip": one.strip, "add": one.add, "deny": one.denied}
                topics.append(value_node({key: value for key, value in topic.items() if value}, one.at))
            entries["topics"] = sequence_node(topics, link.at)
        return mapping_node(entries, link.at)


class RoutedDocuments(Documents):
    """Builds the documents of routers, whose links have a cost and no filters."""

    def _routing(self) -> dict[str, object]:
        return {} if "protocol" in self._wiring.manifest.routing else {"protocol": "shortest-path"}

    def _link(self, native: NativeFile, wire: Wire) -> Node:
        name = f"{self._wiring.name_of(native)}.{wire.link.id}"
        return value_node({"id": name, "between": [wire.tail, wire.head], "cost": wire.link.cost}, wire.link.at)


def _present(fields: dict[str, object]) -> dict[str, object]:
    return {key: value for key, value in fields.items() if value is not None and value is not False}

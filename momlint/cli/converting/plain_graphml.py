"""Rewrites GraphML as one flat graph with explicit values.

networkx applies no default of a key, makes a node of each frame, and skips most nested graphs.
"""

from __future__ import annotations

from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from momlint.base.errors import UsageError


def plain_graphml(data: bytes) -> bytes:
    """Return an equivalent document without defaults and nested graphs. `data` must be XML without a DOCTYPE.

    Raise `UsageError` if the document has several graphs.
    """
    root = ElementTree.fromstring(data)
    graphs = root.findall("{*}graph")
    if not graphs:
        return data
    if len(graphs) > 1:
        raise UsageError(f"this file has {len(graphs)} graphs; save each in a file of its own")
    _flatten(graphs[0])
    for key in root.findall("{*}key"):
        _apply_default(key, graphs[0])
    document: bytes = ElementTree.tostring(root)
    return document


def _flatten(graph: Element) -> None:
    """Move all nested nodes and edges into `graph`. Omit a node that only frames others, and has no edge."""
    nodes: list[Element] = []
    edges: list[Element] = []
    parts = [graph]
    for part in parts:
        own_nodes, own_edges = part.findall("{*}node"), part.findall("{*}edge") + part.findall("{*}hyperedge")
        if direction := part.get("edgedefault"):
            for edge in own_edges:
                edge.attrib.setdefault("directed", "true" if direction == "directed" else "false")
        nodes += own_nodes
        edges += own_edges
        for element in (*own_nodes, *own_edges):
            parts += element.findall("{*}graph")
    linked = {edge.get("source") for edge in edges} | {edge.get("target") for edge in edges}
    brokers = []
    for node in nodes:
        is_frame = node.attrib.pop("yfiles.foldertype", None) is not None or node.find("{*}graph") is not None
        if not is_frame or node.get("id") in linked:
            brokers.append(node)
    graph[:] = [*brokers, *edges]
    for element in graph:
        element[:] = element.findall("{*}data")


def _apply_default(key: Element, graph: Element) -> None:
    """Give the default of a key to each node or edge that has no value for it."""
    default = key.find("{*}default")
    if default is None:
        return
    key.remove(default)
    if not default.text or default.text.isspace():
        return
    key_id, domain = key.get("id", ""), key.get("for", "all")
    namespace = key.tag.removesuffix("key")
    for element in graph:
        applies = domain == "all" or element.tag == namespace + domain
        if applies and all(value.get("key") != key_id for value in element):
            ElementTree.SubElement(element, namespace + "data", key=key_id).text = default.text.strip()

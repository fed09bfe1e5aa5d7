"""Imports topologies from GraphML and node-link JSON, and exports them as GraphML.

Nodes are brokers and edges are links. An import produces an ordinary topology file, which the user can review and
check. Only this module imports networkx.

Nodes keep ``address``, ``site``, ``processing_ms`` and ``availability``. Nodes with equal labels get their id as a
suffix, as in ``Marlow #2``. The edge attribute ``link`` becomes the ``id``, and two opposite edges with the same
``link`` become one two-way link. The result requires delivery between all brokers.
"""

from __future__ import annotations

import io
import json
import math
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final
from xml.etree import ElementTree
from xml.etree.ElementTree import Element
from xml.parsers import expat

from momlint.base.errors import UsageError
from momlint.model.topology.export import masked_names
from momlint.source.quoting import masked_yaml_name, yaml_name

if TYPE_CHECKING:
    import networkx as nx

    from momlint.model.topology.resolved import Broker, Link
    from momlint.model.topology.resolved import Topology as ResolvedTopology


#: The edge attributes for each link field. The first attribute that an edge has is used.
LINK_NUMBERS: Final = {
    "cost": ("cost", "weight"),
    "latency_ms": ("latency_ms", "latency"),
    "availability": ("availability",),
}
BROKER_NUMBERS: Final = ("processing_ms", "availability")
BROKER_TEXTS: Final = ("address", "site")
#: The edge attribute that names a link. Opposite edges with the same name form one two-way link.
LINK_ID: Final = "link"

# Characters that XML 1.0 forbids, even as character references.
_NOT_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


# Import


def read_topology(data: bytes, label: str | None = None) -> ImportedGraph:
    """Parse GraphML or node-link JSON, detecting the format from the first character.

    `label` is the node attribute to use as the broker name, instead of the node id. Raises `UsageError` for invalid
    input.
    """
    text = data.removeprefix(b"\xef\xbb\xbf").lstrip()
    graph = _from_json(data) if text[:1] in (b"{", b"[") else _from_graphml(data)
    return _topology(graph, label)


def topology_text(topology: ImportedGraph, name: str) -> Iterator[str]:
    """Yield the text of a topology file with shortest-path routing, in chunks."""
    yield f"momlint: 1\nname: {masked_yaml_name(name)}\nbrokers:\n"
    for broker, attributes in topology.brokers.items():
        yield f"  {yaml_name(broker)}:{_flow(attributes, ' {', '}')}\n"
    if topology.links:
        yield "links:\n"
    for link in topology.links:
        ends = (yaml_name(link.tail), yaml_name(link.head))
        yield "  - {"
        if link.id is not None:
            yield f"id: {masked_yaml_name(link.id)}, "
        yield "from: {}, to: {}".format(*ends) if link.one_way else "between: [{}, {}]".format(*ends)
        yield f"{_flow(link.numbers, ', ', '')}}}\n"
    yield "routing: {protocol: shortest-path}\n"


# Export


def graphml(topology: ResolvedTopology) -> str:
    """Return the brokers and links as GraphML that `read_topology` can read back.

    If any link is one-way, the graph is directed and each two-way link becomes two edges with the same ``link``
    attribute. Raises `UsageError` if a name contains characters that XML forbids.
    """
    import networkx as nx

    directed = any(link.one_way for link in topology.links)
    graph: nx.Graph[str] = nx.MultiDiGraph() if directed else nx.MultiGraph()
    names = [_xml(broker.id) for broker in topology.brokers]
    for name, broker in zip(names, topology.brokers, strict=True):
        texts = {key: _xml(text) for key in BROKER_TEXTS if (text := getattr(broker, key)) is not None}
        graph.add_node(name, **_attributes(broker, "processing_ms", texts))
    for link in topology.links:
        attributes = _attributes(link, "latency_ms", {LINK_ID: _xml(link.id), "cost": float(link.cost)})
        tail, head = names[link.tail], names[link.head]
        graph.add_edge(tail, head, **attributes)
        if directed and not link.one_way:
            graph.add_edge(head, tail, **attributes)
    stream = io.BytesIO()
    # Avoid `write_graphml`, whose output changes if lxml is installed.
    nx.write_graphml_xml(graph, stream, named_key_ids=True)
    return stream.getvalue().decode("utf-8").rstrip("\n") + "\n"


@dataclass(slots=True)
class _Link:
    tail: str
    head: str
    one_way: bool
    id: str | None
    numbers: dict[str, float]


@dataclass(slots=True)
class ImportedGraph:
    """The brokers, broker attributes and links of an imported graph."""

    brokers: dict[str, dict[str, str | float]] = field(default_factory=dict)
    links: list[_Link] = field(default_factory=list)


def _from_graphml(data: bytes) -> nx.Graph[Any]:
    import networkx as nx

    _check_xml(data)
    try:
        # Pass bytes, so that the document's encoding declaration applies.
        graph: nx.Graph[Any] = nx.read_graphml(io.BytesIO(plain_graphml(data)))
    except (
        nx.NetworkXException,
        SyntaxError,
        LookupError,
        ValueError,
        TypeError,
        AttributeError,
        RecursionError,
    ) as error:
        # networkx does little validation, so invalid input raises many exception types.
        raise UsageError(f"this is not valid GraphML: {_first_line(error)}") from error
    return graph


def _check_xml(data: bytes) -> None:
    """Reject malformed XML and any DOCTYPE, whose entities could read files or exhaust memory."""

    def refuse(*_: object) -> None:
        raise UsageError("this XML has a DOCTYPE, which GraphML does not need and which can pull in other files")

    parser = expat.ParserCreate()
    parser.StartDoctypeDeclHandler = refuse
    parser.EntityDeclHandler = refuse
    try:
        parser.Parse(data, True)  # noqa: FBT003
    except (expat.ExpatError, LookupError, ValueError) as error:
        raise UsageError(f"this is neither GraphML nor node-link JSON: {_first_line(error)}") from error


def _from_json(data: bytes) -> nx.Graph[Any]:
    """Parse node-link JSON as a multigraph. Raise `UsageError` if the JSON or its structure is invalid."""
    import networkx as nx

    try:
        document = json.loads(data)
    except (ValueError, RecursionError) as error:
        raise UsageError(f"this is not valid JSON: {_first_line(error)}") from error
    if not isinstance(document, dict) or not isinstance(document.get("nodes"), list):
        raise UsageError("this is not node-link data: it needs a list `nodes`, and a list `links` or `edges`")
    edges = "links" if "links" in document else "edges"
    if not isinstance(document.get(edges), list):
        raise UsageError("this is not node-link data: it has no list `links` or `edges`")
    for noun, key, required in (("node", "nodes", ("id",)), ("link", edges, ("source", "target"))):
        for number, entry in enumerate(document[key], 1):
            if not isinstance(entry, dict):
                raise UsageError(f"{noun} {number} is not a mapping")
            for needed in required:
                if not isinstance(entry.get(needed), str | int) or isinstance(entry.get(needed), bool):
                    raise UsageError(f"{noun} {number} has no `{needed}` that is a string or a whole number")
    for flag in ("directed", "multigraph"):
        if not isinstance(document.get(flag, False), bool):
            raise UsageError(f"`{flag}` is neither true nor false")
    # Keep parallel edges even if the file does not declare a multigraph.
    document = {**document, "multigraph": True, "graph": {}}
    for entry in document[edges]:
        entry.pop("key", None)
    graph: nx.Graph[Any] = nx.node_link_graph(document, edges=edges)
    return graph


def _topology(graph: nx.Graph[Any], label: str | None) -> ImportedGraph:
    """Convert nodes to brokers and edges to links. `label` is the node attribute that holds a broker's name.

    Two opposite directed edges with the same link id and the same numbers become one two-way link.
    """
    topology = ImportedGraph()
    names = _names(graph, label)
    names = dict(zip(names, masked_names(names.values()), strict=True))
    for node, attributes in graph.nodes(data=True):
        name = names[node]
        if not name:
            raise UsageError("a node has an empty id")
        if name in topology.brokers:
            raise UsageError(f"two nodes are called `{name}`")
        topology.brokers[name] = {
            **{key: str(attributes[key]) for key in BROKER_TEXTS if attributes.get(key) not in (None, "")},
            **_numbers(attributes, {key: (key,) for key in BROKER_NUMBERS}, f"node `{name}`"),
        }
    if not topology.brokers:
        raise UsageError("this graph has no nodes")
    directed = graph.is_directed()
    opposite: dict[tuple[str, str, str], int] = {}
    for tail, head, attributes in graph.edges(data=True):
        source, target = names[tail], names[head]
        where = f"the edge from `{source}` to `{target}`"
        if source == target:
            raise UsageError(f"{where} joins a broker to itself")
        link_id = attributes.get(LINK_ID)
        link = _Link(
            source,
            target,
            directed,
            None if link_id is None else str(link_id),
            _numbers(attributes, LINK_NUMBERS, where),
        )
        if link.id == "":
            raise UsageError(f"{where} has an empty `{LINK_ID}`")
        back = None if link.id is None else opposite.pop((target, source, link.id), None)
        if back is not None and topology.links[back].numbers == link.numbers:
            topology.links[back].one_way = False
            continue
        if directed and link.id is not None:
            opposite[(source, target, link.id)] = len(topology.links)
        topology.links.append(link)
    _name_parallel(topology.links)
    return topology


def _names(graph: nx.Graph[Any], label: str | None) -> dict[Any, str]:
    """Name each node by its `label`, or else by its id. Equal labels get the id as a suffix, as in ``Marlow #2``."""
    names = {node: str(node) for node in graph}
    if label is None or not names:
        return names
    labels = {node: str(text) for node, text in graph.nodes(data=label) if text not in (None, "")}
    if not labels:
        raise UsageError(f"node `{next(iter(names))}` has no `{label}` attribute to use as its name")
    names |= labels
    counts = Counter(names.values())
    taken = set(counts)
    for node, text in labels.items():
        if counts[text] > 1:
            while names[node] in taken:
                names[node] += f" #{node}"
            taken.add(names[node])
    return names


def _numbers(attributes: Mapping[str, Any], wanted: Mapping[str, Sequence[str]], where: str) -> dict[str, float]:
    numbers: dict[str, float] = {}
    for key, names in wanted.items():
        name = next((name for name in names if attributes.get(name) not in (None, "")), None)
        if name is None:
            continue
        value = attributes[name]
        try:
            number = math.nan if isinstance(value, bool) else float(value)
        except (TypeError, ValueError, OverflowError):
            number = math.nan
        if not math.isfinite(number):
            raise UsageError(f"{where} has a `{name}` that is not a number: {value!r:.40}")
        numbers[key] = number
    return numbers


def _name_parallel(links: Sequence[_Link]) -> None:
    """Give each unnamed parallel link a unique id, such as ``a--b #2``."""
    alike: dict[tuple[frozenset[str], str], list[_Link]] = {}
    for link in links:
        if link.id == _default_name(link):
            link.id = None
        # The order of the endpoints does not matter for a two-way link.
        alike.setdefault((frozenset((link.tail, link.head)), link.tail if link.one_way else ""), []).append(link)
    taken = {link.id for link in links}
    for parallel in alike.values():
        unnamed = [link for link in parallel if link.id is None] if len(parallel) > 1 else []
        number = 0
        for link in unnamed:
            number += 1
            while f"{_default_name(link)} #{number}" in taken:
                number += 1
            link.id = f"{_default_name(link)} #{number}"


def _default_name(link: _Link) -> str:
    """Return the default name of a link."""
    return f"{link.tail}{'->' if link.one_way else '--'}{link.head}"


def _first_line(error: Exception) -> str:
    lines = str(error).strip().splitlines()
    return lines[0][:200] if lines else type(error).__name__


def _flow(attributes: Mapping[str, str | float], before: str, after: str) -> str:
    if not attributes:
        return ""
    # momlint preserves 15 significant digits.
    written = (
        f"{key}: {masked_yaml_name(value) if isinstance(value, str) else format(value, '.15g')}"
        for key, value in attributes.items()
    )
    return before + ", ".join(written) + after


def _attributes(element: Broker | Link, delay: str, own: Mapping[str, str | float]) -> dict[str, str | float]:
    """Add the delay and the availability of a broker or link to its `own` attributes, if it has them."""
    numbers = {delay: getattr(element, delay) or None, "availability": element.availability}
    return {**own, **{key: float(number) for key, number in numbers.items() if number is not None}}


def _xml(text: str) -> str:
    if _NOT_XML.search(text) or "\r" in text:
        raise UsageError(f"{text!r} cannot be written as GraphML: XML does not allow such characters")
    return text


def plain_graphml(data: bytes) -> bytes:
    """Return an equivalent document without defaults and nested graphs. `data` must be XML without a DOCTYPE.

    Raise `UsageError` if the document has several graphs.

    networkx needs this form. It applies no default of a key, makes a node of each frame, and skips most nested graphs.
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

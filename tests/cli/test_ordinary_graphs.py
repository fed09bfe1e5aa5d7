"""``import`` reads the defaults and nested graphs of GraphML, and labels that repeat."""

import pytest

from momlint.base.errors import UsageError
from momlint.cli.converting.graphml import read_topology

pytestmark = pytest.mark.every_case


def read(keys, body, label=None, namespace=' xmlns="http://graphml.graphdrawing.org/xmlns"'):
    text = f'<graphml{namespace}>{keys}<graph edgedefault="undirected">{body}</graph></graphml>'
    return read_topology(text.encode(), label)


@pytest.mark.parametrize(("domain", "latency"), [('for="edge"', 40), ('for="all"', 40), ("", 40), ('for="node"', None)])
def test_an_edge_without_a_value_has_the_default(domain, latency):
    key = f'<key id="ms" {domain} attr.name="latency_ms" attr.type="double"><default>40</default></key>'
    nodes = '<node id="a"/><node id="b"/><node id="c"/>'
    edges = '<edge source="a" target="b"><data key="ms">0</data></edge><edge source="b" target="c"/>'
    assert [link.numbers.get("latency_ms") for link in read(key, nodes + edges).links] == [0, latency]


@pytest.mark.parametrize(("default", "attributes"), [("Malmö", {"site": "Malmö"}), ("", {})])
def test_a_node_has_the_default_even_without_a_namespace(default, attributes):
    key = f'<key id="s" for="node" attr.name="site" attr.type="string"><default>{default}</default></key>'
    assert read(key, '<node id="a"/>', namespace="").brokers == {"a": attributes}


@pytest.mark.parametrize("kind", ['yfiles.foldertype="group"', 'yfiles.foldertype="folder"', ""])
def test_a_frame_is_a_broker_only_if_it_has_an_edge(kind):
    inner = f'<node id="inner" {kind}><graph><node id="b"/><node id="c"/><edge source="b" target="c"/></graph></node>'
    body = f'<node id="a"/><node id="outer" {kind}><graph>{inner}</graph></node>'
    graph = read("", body)
    assert set(graph.brokers) == {"a", "b", "c"}
    assert [(link.tail, link.head) for link in graph.links] == [("b", "c")]
    assert set(read("", body + '<edge source="a" target="inner"/>').brokers) == {"a", "b", "c", "inner"}


def test_a_nested_graph_does_not_lose_its_direction():
    nested = '<graph edgedefault="directed"><node id="a"/><node id="b"/><edge source="a" target="b"/></graph>'
    with pytest.raises(UsageError, match="directed"):
        read("", f'<node id="frame">{nested}</node>')


def test_a_second_graph_is_not_dropped():
    with pytest.raises(UsageError, match="2 graphs"):
        read("", '<node id="a"/></graph><graph><node id="b"/>')


def test_ids_tell_equal_labels_apart():
    labels = ["Fernby", "Marlow", "Marlow", "Marlow #1", ""]
    nodes = "".join(f'<node id="{number}"><data key="l">{text}</data></node>' for number, text in enumerate(labels))
    graph = read('<key id="l" for="node" attr.name="label" attr.type="string"/>', nodes, "label")
    assert [*graph.brokers] == ["Fernby", "Marlow #1 #1", "Marlow #2", "Marlow #1", "4"]

"""The ``Interconnect`` resources of the Qpid Dispatch operator."""

import pytest

from tests.formats.manifests import GAP, dump, links, resource
from tests.inputs.support import check, codes, verdict, write

pytestmark = pytest.mark.slow


def router(name, size=1, role="interior", **spec):
    spec["deploymentPlan"] = {"size": size, "role": role}
    return resource("Interconnect", name, apiVersion="interconnectedcloud.github.io/v1alpha1", spec=spec)


def test_an_edge_router_needs_the_edge_port():
    for port, expected in ((45672, "Proved"), (55672, "Failed")):
        edge = router("shop", role="edge", edgeConnectors=[{"host": "hub", "port": port}])
        write({"x.yaml": dump(router("hub", 2), edge)})
        assert verdict(check()).startswith(expected)


def test_exposed_listener():
    west = router("west", interRouterConnectors=[{"host": "hub-55671-a.apps.example", "port": 443}])
    write({"a/x.yaml": dump(router("hub"), namespace="a"), "b/x.yaml": dump(west, namespace="b")})
    assert links() == [["hub>west", "west>hub"]]


def test_meshes_without_connectors_are_separate_networks():
    write({"x.yaml": dump(router("one", 3), router("two", 3))})
    report = check()
    assert (codes(report), report.summary.links) == ([], 6)


@pytest.mark.parametrize("spec", [{"size": 33}, {"size": "${N}"}, {"listeners": ["x"]}])
def test_unreadable_resource(spec):
    write({"x.yaml": dump(router("one", **spec))})
    assert codes(check()) == GAP

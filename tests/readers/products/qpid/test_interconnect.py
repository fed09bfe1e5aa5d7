"""The ``Interconnect`` resources of the Qpid Dispatch operator."""

import pytest

from tests.readers.formats.kubernetes.manifests import GAP, LOOP, dump, links, resource
from tests.support.repositories import check, codes, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]


def router(name, size=1, role="interior", placement="Any", **spec):
    spec["deploymentPlan"] = {"size": size, "role": role, "placement": placement}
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


def auto_link(direction, address="jobs", connection="store", **fields):
    return {"address": address, "direction": direction, "connection": connection, **fields}


def shards(address):
    return [auto_link(direction, address, store) for store in ("store", "spare") for direction in ("out", "in")]


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"autoLinks": [auto_link("out"), auto_link("in")]}, []),
        ({"autoLinks": [auto_link("out"), auto_link("in", phase=0)]}, LOOP),
        ({"autoLinks": shards("jobs")}, []),
        ({"autoLinks": shards("broadcast.jobs")}, ["MOM804 warning"]),
        ({"autoLinks": shards("broadcast.jobs"), "addresses": [{"prefix": "other", "priority": 1}]}, []),
        ({"autoLinks": [auto_link("out"), auto_link("in", selector="x")]}, GAP),
        ({"autoLinks": [auto_link("out"), auto_link("in")], "placement": "Every"}, GAP),
        ({"placement": "Every", "issuer": "ca"}, []),
    ],
    ids=["waypoint", "phase-0", "shards", "default-multicast", "own-addresses", "unlisted", "every-node", "no-links"],
)
def test_auto_links(spec, expected):
    stores = [
        {"name": name, "host": f"{name}.example", "port": 5672, "routeContainer": True} for name in ("store", "spare")
    ]
    write({"x.yaml": dump(router("hub", connectors=stores, **spec))})
    assert codes(check()) == expected

"""Streams that copy other streams across accounts and leaf nodes."""

from __future__ import annotations

from tests.readers.products.nats.jetstream import server, source, stream

ORDERS = ("edge", stream("ORDERS", "order.>"))
IMPORTS = {
    "api": ('{service: "$JS.edge.API.>"}', '{service: {account: EDGE, subject: "$JS.edge.API.>"}, to: "far.API.>"}'),
    "deliver": ('{stream: "copy.>"}', '{stream: {account: EDGE, subject: "copy.>"}}'),
    "flow control": ('{service: "$JS.FC.>"}', '{service: {account: EDGE, subject: "$JS.FC.>"}}'),
}
FAR_COPY = stream("COPY", mirror={"name": "ORDERS", "external": {"api": "far.API", "deliver": "copy.edge"}})


def across_accounts(without=""):
    """Return a hub whose account OFFICE imports what a mirror of a leaf node's stream needs."""
    exports, imports = zip(*(pair for name, pair in IMPORTS.items() if name != without), strict=True)
    accounts = f"""accounts {{
      EDGE {{jetstream: enabled, users: [{{user: edge, password: pw}}], exports: [{", ".join(exports)}]}}
      OFFICE {{jetstream: enabled, users: [{{user: office, password: pw}}], imports: [{", ".join(imports)}]}}
    }}"""
    return {"hub": server("hub", more=accounts), "edge": server("edge", hub="hub", login="edge:pw@")}


def restricted_leaf(subscribe):
    """Return servers whose leaf node may send anything, and receive `subscribe` and what a source delivers."""
    rights = f'{{subscribe: ["$JS.>", "order.>", "{subscribe}"]}}'
    users = f"[{{user: edge, password: pw, permissions: {rights}}}, {{user: office, password: pw}}]"
    accounts = f"accounts {{SHOP {{jetstream: enabled, users: {users}}}}}"
    return {"hub": server("hub", more=accounts), "edge": server("edge", hub="hub", login="edge:pw@")}


DOWNWARDS = [("office:pw@hub", ORDERS[1]), ("edge", stream("COPY", mirror=source("ORDERS", "hub")))]

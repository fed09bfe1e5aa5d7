"""The expected edits for each field case."""

from __future__ import annotations

#: The manifests that declare subscriptions, and the expected edits.
WANTED = {
    "11-mosq-hub-does-not-relay-between-out-only-edges": (
        """\
closed: true
brokers: {hub: {config: hub.conf}, east: {config: east.conf}, west: {config: west.conf}}
subscriptions: [{at: east, filter: "news/#"}]
publications: [{at: hub, filter: "news/#"}]
ignore: [{code: MOM805, file: west.conf}]
""",
        {"east.conf": "-topic # out 0\n+topic # both 0"},
    ),
    "15-mosq-shadowed-mapping": (
        """\
closed: true
brokers: {hub: {config: hub.conf}, edge: {config: edge.conf}}
subscriptions: [{at: hub, filter: "p1/alarm/door/#"}, {at: hub, filter: "p2/alarm/fire/#"}]
publications: [{at: edge, filter: "alarm/#"}]
""",
        {
            # The line moves above the one that shadowed it.
            "edge.conf": '+topic alarm/fire/# out 1 "" p2/\n-topic alarm/fire/# out 1 "" p2/',
        },
    ),
}

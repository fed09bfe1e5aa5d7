"""Builds small topologies whose entries `alarms` and `logs` can have their own `tolerate`."""

import pytest

ROUTED = """momlint: 1
brokers: [hq, oslo, bern, lab]
links: [[hq, oslo], [hq, bern], [oslo, bern], [bern, lab]]
topics:
  alarms: {publishers: [hq], subscribers: [oslo, bern]ALARMS}
  logs: {publishers: [lab], subscribers: [hq]LOGS}
"""
BRIDGED = """momlint: 1
routing: {protocol: relay}
brokers: [proxy, east, west, edge]
topics:
  alarms: {publishers: [proxy], subscribers: [edge]ALARMS}
  logs: {publishers: [proxy], subscribers: [edge]LOGS}
links:
  - {from: proxy, to: east}
  - {from: proxy, to: west}
  - {from: east, to: edge, deduplicated: true}
  - {from: west, to: edge, deduplicated: true, topics: [alarms]}
"""
both_kinds = pytest.mark.parametrize("network", [ROUTED, BRIDGED], ids=["routed", "bridged"])


def topology(network, alarms=None, logs=None, more=""):
    for name, value in (("ALARMS", alarms), ("LOGS", logs)):
        network = network.replace(name, "" if value is None else f", tolerate: {value}")
    return network + more

"""Run routed designs on real Zenoh routers, and record the links that each message crosses.

Run this module in a network namespace that has only loopback. It reads a JSON list of designs, each with its proved
topics, and prints the topics that fail in each design. Every link passes through a TCP relay, which can be cut.
"""

from __future__ import annotations

import json
import re
import selectors
import socket
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import zenoh

from tests.support.ports import free_ports

_MARK = re.compile(rb"<<([^<>]+)>>")
_ROUND_SECONDS = 0.03
#: The time in which the routers must settle after a change.
_PATIENCE_SECONDS = 30


def exceeds(topic, failed, links):
    """Return whether an observed path exceeds a budget of its topic."""
    latency = sum(link["latency_ms"] for link in links)
    budget = topic.get("max_latency_ms", latency)
    if isinstance(budget, dict):
        budget = budget["failure" if failed else "normal"]
    return latency > budget or len(links) > topic.get("max_hops", len(links))


class Relays:
    """The TCP relays of one network. `crossed` holds the links that have carried each marked payload."""

    def __init__(self):
        self.down = set()
        self.crossed = defaultdict(set)
        self._selector = selectors.DefaultSelector()
        self._peers = {}

    def add(self, link, port):
        """Start the relay of a link to a port, and return its endpoint."""
        listener = socket.create_server(("127.0.0.1", 0))
        self._selector.register(listener, selectors.EVENT_READ, (link, port))
        return f"tcp/127.0.0.1:{listener.getsockname()[1]}"

    def connected(self):
        """Return the links that have a connection."""
        return {self._selector.get_key(end).data[0] for end in self._peers}

    def cut(self, links):
        """Close and refuse the connections of these links."""
        self.down = links
        for end in [*self._peers]:
            if end in self._peers and self._selector.get_key(end).data[0] in links:
                self._disconnect(end)

    def forward(self, seconds):
        """Pass data on for some time."""
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            for key, _ in self._selector.select(left):
                link, port = key.data
                if port is not None:
                    self._accept(key.fileobj, link, port)
                elif key.fileobj in self._peers:
                    self._copy(key.fileobj, link)

    def _accept(self, listener, link, port):
        near, _ = listener.accept()
        if link in self.down:
            near.close()
            return
        far = socket.create_connection(("127.0.0.1", port))
        self._peers |= {near: far, far: near}
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._selector.register(end, selectors.EVENT_READ, (link, None))

    def _copy(self, end, link):
        try:
            data = end.recv(1 << 20)
            self._peers[end].sendall(data)
        except ConnectionError:
            data = b""
        if not data:
            self._disconnect(end)
        for mark in _MARK.findall(data):
            self.crossed[mark].add(link)

    def _disconnect(self, end):
        for closing in (end, self._peers[end]):
            del self._peers[closing]
            self._selector.unregister(closing)
            closing.close()

    def close(self):
        """Close all sockets."""
        for key in self._selector.get_map().values():
            key.fileobj.close()
        self._selector.close()


class Network:
    """The sessions of one design. A hub is a router, and an edge is a client that lists its uplinks."""

    def __init__(self, design, stack):
        self._design = design
        self._relays = Relays()
        self._hubs = [name for name, broker in design["brokers"].items() if broker.get("transit", True)]
        self._ports = dict(zip(self._hubs, free_ports(len(self._hubs)), strict=True))
        self._received = set()
        self._round = 0
        self._sessions = {}
        with ThreadPoolExecutor(1) as opener:
            # The first end of a link connects, so the later hubs start first.
            for name in dict.fromkeys([*reversed(self._hubs), *design["brokers"]]):
                opening = opener.submit(zenoh.open, self._config(name))
                while not opening.done():
                    self._relays.forward(0.005)
                self._sessions[name] = stack.enter_context(opening.result())
        stack.callback(self._relays.close)
        for key, topic in design["topics"].items():
            callback = zenoh.handlers.Callback(self._receive, indirect=False)
            stack.callback(self._sessions[topic["subscribers"][0]].declare_subscriber(key, callback).undeclare)

    def _receive(self, sample):
        self._received.update(_MARK.findall(sample.payload.to_bytes()))

    def _config(self, name):
        ids = {broker: f"a{number}" for number, broker in enumerate(self._design["brokers"])}
        endpoints, weights = [], []
        for link in self._design["links"]:
            first, second = link["between"]
            if first == name:
                endpoints.append(self._relays.add(link["id"], self._ports[second]))
            if name in (first, second) and first in self._hubs:
                weights.append({"dst_zid": ids[second if name == first else first], "weight": 100 * link["cost"]})
        settings = {
            "id": ids[name],
            "mode": "router" if name in self._hubs else "client",
            "connect": {"endpoints": endpoints, "retry": {"period_init_ms": 50, "period_max_ms": 50}},
            "scouting": {"multicast": {"enabled": False}, "gossip": {"enabled": False}, "delay": 0},
            "transport": {"shared_memory": {"enabled": False}},
        }
        if name in self._hubs:
            settings["listen"] = {"endpoints": [f"tcp/127.0.0.1:{self._ports[name]}"]}
            settings["routing"] = {"router": {"linkstate": {"transport_weights": weights}}}
        return zenoh.Config.from_json5(json.dumps(settings))

    def faults(self, failed, proved):
        """Fail some links and brokers, and return the fault of each topic once two rounds of messages agree.

        A fault of a `proved` topic counts only if it lasts, because the routers may still be converging.
        """
        links = self._design["links"]
        self._relays.cut({link["id"] for link in links if not failed.isdisjoint((link["id"], *link["between"]))})
        deadline = time.monotonic() + _PATIENCE_SECONDS
        while not self._is_connected():
            assert time.monotonic() < deadline, "the links do not connect"
            self._relays.forward(_ROUND_SECONDS)
        self._relays.forward(0.15)  # A router computes its routes 100 ms after a change.
        earlier, seconds = None, _ROUND_SECONDS
        while True:
            paths, faults = self._publish(failed, seconds), {}
            for key, path in paths.items():
                if path is None:
                    faults[key] = "lost"
                elif exceeds(self._design["topics"][key], failed, path):
                    faults[key] = "late"
            if (paths == earlier and proved.isdisjoint(faults)) or time.monotonic() > deadline:
                return faults
            earlier, seconds = paths, seconds * 1.3

    def _is_connected(self):
        """Return whether each working link has a connection, or belongs to an edge that has another one."""
        working = [link for link in self._design["links"] if link["id"] not in self._relays.down]
        connected = self._relays.connected()
        attached = {link["between"][0] for link in working if link["id"] in connected}.difference(self._hubs)
        return all(link["id"] in connected or link["between"][0] in attached for link in working)

    def _publish(self, failed, seconds):
        """Send a message on each topic whose ends are up. Return its links, or None if it does not arrive."""
        self._round += 1
        marks, paths = {}, {}
        for key, topic in self._design["topics"].items():
            if failed.isdisjoint(topic["publishers"] + topic["subscribers"]):
                marks[key] = f"{key} {self._round}".encode()
                self._sessions[topic["publishers"][0]].put(key, b"<<%s>>" % marks[key])
        self._relays.forward(seconds)
        for key, mark in marks.items():
            crossed = [link for link in self._design["links"] if link["id"] in self._relays.crossed[mark]]
            paths[key] = crossed if mark in self._received else None
            assert paths[key] != [], "a message has bypassed the relays"
        return paths


def colour_faults(design, failed, proved):
    """Start new routers, let them converge, and return the faults after one failure.

    Colours cannot share routers. Links close faster than they reconnect, so the failures of two colours would overlap
    for a moment. If that cuts a router off, Zenoh can lose its subscriptions.
    """
    with ExitStack() as stack:
        network = Network(design, stack)
        normal_faults = network.faults(set(), proved)
        return network.faults(failed, proved) if failed else normal_faults


def main():
    for design, proved in json.load(sys.stdin):
        faults = {}
        for colour, failed in design["failures"]["colours"].items():
            for key, fault in colour_faults(design, set(failed), set(proved)).items():
                faults.setdefault(key, f"{fault} in {colour}")
        print(json.dumps(faults), flush=True)


if __name__ == "__main__":
    main()

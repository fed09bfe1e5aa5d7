"""Runs real brokers that fail and return, and draws Mosquitto designs whose edges have standby hubs.

Each pair of brokers has a topic of its own. Only one broker has subscribers at a time, so that no other subscription
draws a message along.
"""

from __future__ import annotations

import json
import random
import subprocess
import time
from contextlib import ExitStack
from itertools import permutations
from typing import NamedTuple

from tests.brokers import mosquitto
from tests.brokers.processes import program
from tests.brokers.wire import Login, Refused, connect
from tests.support.timing import HANG_SECONDS

#: A route that should arrive counts as lost after this many rounds. A round takes at least `_PAUSE` seconds.
_PATIENT_ROUNDS, _PAUSE = 200, 0.15
#: Any other route gets this many further rounds.
_LAST_ROUNDS = 4
_NEXT_FILE = "# next file\n"


class Connection(NamedTuple):
    """A bridge. `order` is ``returns`` or ``stays``."""

    near: str
    addresses: tuple[str, ...]
    order: str = "returns"
    direction: str = "both"


class Design:
    """Some hubs and edges. The hubs in `failing` may fail one at a time, and `takeover` moves their clients."""

    def __init__(self, seed):
        draw = random.Random(f"repairs mosquitto {seed}")
        self.connections = []
        self.hubs = [f"h{number}" for number in range(draw.randint(2, 3))]
        self.edges = [f"e{number}" for number in range(draw.randint(2, 3))]
        self._draw_bridges(draw)
        self.failing = sorted(draw.sample(self.hubs, draw.randint(1, len(self.hubs))))
        self.takeover = {}
        if draw.random() < 0.7:
            self.takeover = {hub: draw.choice([other for other in self.hubs if other != hub]) for hub in self.failing}
        self.failures = draw.choice(self.failing), draw.choice(self.failing)
        self.routes = {"/".join(("t", *ends)): ends for ends in permutations(self.hubs + self.edges, 2)}

    def _draw_bridges(self, draw):
        for number, hub in enumerate(self.hubs[1:], 1):
            if draw.random() < 0.75:
                direction = draw.choice(["both", "both", "both", "in", "out"])
                self.connections.append(Connection(hub, (draw.choice(self.hubs[:number]),), direction=direction))
        for edge in self.edges:
            addresses = tuple(draw.sample(self.hubs, draw.choice([1, 2, 2, len(self.hubs)])))
            direction = draw.choice(["both", "both", "both", "in", "out"])
            self.connections.append(Connection(edge, addresses, draw.choice(["returns", "stays"]), direction))

    def text(self):
        """Return the topology file."""
        links = [*map(self._link, self.connections)]
        failures = {"tolerate": {"brokers": 1, "among": self.failing}}
        if self.takeover:
            failures["takeover"] = {hub: [target] for hub, target in self.takeover.items()}
        topics = {topic: {"publishers": [ends[0]], "subscribers": [ends[1]]} for topic, ends in self.routes.items()}
        document = {"momlint": 1, "brokers": self.hubs + self.edges, "routing": {"product": "mosquitto"}}
        return json.dumps(document | {"links": links, "topics": topics, "failures": failures}, indent=1)

    def _link(self, connection):
        near, (first, *standbys), order, direction = connection
        ends = {
            "both": {"between": [near, first]},
            "out": {"from": near, "to": first},
            "in": {"from": first, "to": near},
        }
        link = ends[direction] | {"topics": ["t/#"]}
        if standbys:
            link["alternatives"] = {first: standbys}
        if standbys and order == "stays":
            link["returns"] = False
        return link

    def places_of(self, broker):
        """Return the hubs at which failures may have left the connection of a broker. None leaves it as it is."""
        connection = next((connection for connection in self.connections if connection.near == broker), None)
        if connection is None or connection.order == "returns" or broker in self.hubs:
            return [None]
        places = []
        for hub in connection.addresses:
            places.append(hub)
            if hub not in self.failing:
                break
        return places

    def file_of(self, name, place=None):
        """Return the configuration of a broker. With a `place`, its connection starts at that address."""
        connections = [connection for connection in self.connections if connection.near == name]
        if place is not None:
            addresses = connections[0].addresses
            rotated = addresses[addresses.index(place) :] + addresses[: addresses.index(place)]
            connections = [connections[0]._replace(addresses=rotated, order="stays")]
        return _mosquitto_file(connections)


def _mosquitto_file(connections):
    text = "listener 1883\nallow_anonymous true\n"
    for near, addresses, order, direction in connections:
        text += f"connection {near}\naddress {' '.join(f'{hub}.example' for hub in addresses)}\n"
        text += f"round_robin {json.dumps(order == 'stays')}\nnotifications false\n"
        text += f"topic t/# {direction}\ntopic probe-{near} out\n"
    return text


class Brokers:
    """The processes of one product, for the duration of a `with` block. `takeover` moves their clients."""

    def __init__(self, command, logins, takeover, folder):
        self._command, self._logins, self._takeover, self._folder = command, logins, takeover, folder
        self._processes = {}

    def __enter__(self):
        with ExitStack() as stack:
            stack.push(self)
            self._start_all()
            stack.pop_all()
        return self

    def __exit__(self, *_):
        for name in [*self._processes]:
            self.stop(name)

    def _start_all(self):
        raise NotImplementedError

    def _run(self, name, text):
        """Start a broker on a configuration, and wait until it accepts clients."""
        path = self._folder / f"{name}.conf"
        path.write_text(text)
        with (self._folder / f"{name}.log").open("ab") as log:
            command = [program(self._command), "-c", path]
            self._processes[name] = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        deadline = time.monotonic() + HANG_SECONDS
        while not self._accepts_clients(name):
            assert self._processes[name].poll() is None, (self._folder / f"{name}.log").read_text()
            assert time.monotonic() < deadline
            time.sleep(0.02)

    def stop(self, name):
        process = self._processes.pop(name)
        process.kill()
        process.wait()

    def _client(self, name):
        return connect(self._logins[name])

    def _accepts_clients(self, name):
        try:
            with self._client(name):
                return True
        except Refused:
            return False

    def _server_of(self, home):
        """Return the broker that serves the clients of `home` now, or None."""
        return home if home in self._processes else self._takeover.get(home)


class Network(Brokers):
    """The running brokers of a Mosquitto design."""

    def __init__(self, design, folder):
        self._design = design
        names = design.hubs + design.edges
        files = {name: design.file_of(name) for name in names}
        # Each variant of an edge's file needs the same ports, so they are all rewritten as one text.
        self._places = {name: [None, *filter(None, design.places_of(name))] for name in names}
        for name in design.edges:
            files[name] = _NEXT_FILE.join(design.file_of(name, place) for place in self._places[name])
        self._files, ports = mosquitto.on_loopback(files)
        logins = {name: Login("mqtt", port) for name, port in ports.items()}
        super().__init__("mosquitto", logins, design.takeover, folder)

    def _start_all(self):
        for name in self._files:
            self.start(name)

    def start(self, name, place=None):
        """Start a broker. With a `place`, its connection starts at that address."""
        text = self._files[name].split(_NEXT_FILE)[self._places[name].index(place)]
        self._run(name, text.replace("log_type all\n", ""))

    def lost(self, expected):
        """Return the topics that do not arrive although both ends are served. Wait for the `expected` ones."""
        self.wait_for_links()
        by_subscriber = {}
        for topic, ends in self._design.routes.items():
            publisher, subscriber = map(self._server_of, ends)
            if publisher and subscriber:
                by_subscriber.setdefault(subscriber, {})[topic] = publisher
        lost = set()
        for subscriber, publishers in by_subscriber.items():
            lost |= publishers.keys() - self._arriving(publishers, [subscriber], expected & publishers.keys())
        return lost

    def wait_for_links(self):
        """Wait until each link with a working address carries messages. One that returns must be at the first."""
        design = self._design
        probes = []
        for connection in design.connections:
            hubs = [hub for hub in connection.addresses if hub in self._processes]
            probes.append((connection.near, hubs[:1] if connection.order == "returns" else hubs))
        for sender, receivers in probes:
            if receivers and sender in self._processes:
                topic = f"probe-{sender}"
                assert self._arriving({topic: sender}, receivers, {topic}), f"{sender} does not connect to {receivers}"

    def _arriving(self, publishers, subscribers, expected):
        """Publish each topic at its broker in `publishers` again and again. Return those that any subscriber gets."""
        with ExitStack() as stack:
            readers = [stack.enter_context(self._client(name)) for name in subscribers]
            writers = {name: stack.enter_context(self._client(name)) for name in set(publishers.values())}
            for reader in readers:
                reader.subscribe([*publishers])
            arrived, last_rounds = set(), _LAST_ROUNDS
            for attempt in range(_PATIENT_ROUNDS):
                for topic, name in publishers.items():
                    writers[name].publish([topic])
                time.sleep(min(_PAUSE, 0.005 * 3**attempt))
                for reader in readers:
                    reader.flush()
                    arrived |= reader.received
                last_rounds -= expected <= arrived
                if last_rounds < 0 or arrived == publishers.keys():
                    break
        return arrived

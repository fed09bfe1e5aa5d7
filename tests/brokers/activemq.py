"""Runs networks of ActiveMQ Classic brokers on loopback, all in one JVM."""

import re
import select
import socket
import subprocess
import time
from collections import Counter
from contextlib import contextmanager
from pathlib import Path

from tests.brokers.processes import program
from tests.support.ports import free_ports

_LIBRARIES = "/usr/share/activemq/lib/*:/usr/share/activemq/lib/optional/*"
_SECONDS = 120


class Refused(Exception):
    """The broker rejected a command."""


def destinations(names):
    """Return the elements for names such as ``prices`` and ``queue://orders``."""
    return "".join(
        f'<{"queue" if name.startswith("queue://") else "topic"} physicalName="{name.removeprefix("queue://")}"/>'
        for name in names
    )


def connector(peer, attributes="", *, name=None, static=(), dynamic=(), excluded=()):
    lists = {"staticallyIncluded": static, "dynamicallyIncluded": dynamic, "excluded": excluded}
    inner = "".join(
        f"<{key}Destinations>{destinations(names)}</{key}Destinations>" for key, names in lists.items() if names
    )
    uri = f"static:(tcp://{peer}:61616)"
    return f'<networkConnector name="{name or peer}" uri="{uri}" {attributes}>{inner}</networkConnector>\n'


def composite(name, *targets, attributes=""):
    kind = "compositeQueue" if name.startswith("queue://") else "compositeTopic"
    name = name.removeprefix("queue://")
    return f'<{kind} name="{name}" {attributes}><forwardTo>{destinations(targets)}</forwardTo></{kind}>'


def broker(name, *connectors, virtual="", attributes='useJmx="false"', more=""):
    if virtual:
        more += (
            "<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>"
            f"{virtual}</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>"
        )
    return f"""<beans xmlns="http://www.springframework.org/schema/beans">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}" persistent="false" {attributes}>
<managementContext><managementContext createConnector="false"/></managementContext>{more}
<networkConnectors>
{"".join(connectors)}</networkConnectors>
<transportConnectors><transportConnector uri="tcp://{name}:61616"/></transportConnectors>
</broker></beans>
"""


class Driver:
    """Sends commands to ``ActiveMqDriver.java``."""

    def __init__(self, process, folder):
        self._process, self._folder = process, folder

    def _ask(self, *words):
        print(*words, sep="\t", file=self._process.stdin, flush=True)
        assert select.select([self._process.stdout], [], [], _SECONDS)[0], f"no answer to {words}"
        status, _, answer = self._process.stdout.readline().rstrip("\n").partition("\t")
        if status != "ok":
            raise Refused(answer or (self._folder / "log").read_text())
        return answer

    def start(self, name, text):
        """Start one broker whose configuration already has loopback addresses."""
        path = self._folder / f"{name}.xml"
        path.write_text(text)
        self._ask("start", name, path)

    def store(self, name, topic):
        """Register a durable subscriber of a topic, and send one persistent message that the broker acknowledges."""
        self._ask("register", name, topic)
        self._ask("send", name, topic)

    def has_message(self, name, destination):
        """Return whether a queue, or the durable subscriber of a topic, gets a message."""
        return self._ask("take", name, destination) == "true"

    def subscribe(self, name, destination):
        self._ask("subscribe", name, destination)

    def delivered(self, sender, receiver, destination, count):
        """Send messages one at a time, and return how many reach the subscriber at `receiver`."""
        delivery = f"{sender} {destination} {receiver} {destination}"
        before = self._ask("received").split("\t").count(delivery)
        for _ in range(count):
            self._ask("send", sender, destination)
            self._ask("settle")
        return self._ask("received").split("\t").count(delivery) - before

    def halt(self, name):
        """Shut down one broker."""
        self._ask("halt", name)

    def kill(self):
        """End all brokers without a shutdown."""
        self._process.kill()
        self._process.wait()

    def _start(self, files, seconds=_SECONDS):
        """Start the brokers, and return whether all connectors connect in time."""
        ports = dict(zip(files, free_ports(len(files)), strict=True))
        for name, text in files.items():
            local = re.sub(r"//(\w+):61616", lambda match: f"//127.0.0.1:{ports[match[1]]}", text)
            self.start(name, local.replace(')"', ')?initialReconnectDelay=50&amp;maxReconnectDelay=50"'))
        deadline = time.monotonic() + seconds
        while int(self._ask("bridges")) < sum(text.count("static:") for text in files.values()):
            if time.monotonic() > deadline:
                return False
            time.sleep(0.02)
        self._ask("settle")
        return True

    def connects(self, files, seconds):
        """Return whether all connectors connect within `seconds`."""
        try:
            return self._start(files, seconds)
        finally:
            self._ask("stop")

    def observe(self, files, sent, subscribed, late=()):
        """Count the deliveries by (producer's broker, destination, consumer's broker, subscription).

        `sent` and `subscribed` hold pairs of a broker and a destination. Raise `Refused` if a broker does not start.
        The `late` subscriptions start after the messages were sent.
        """
        try:
            assert self._start(files), "the connectors do not connect"
            for command, pairs in (("subscribe", subscribed), ("send", sent), *[("subscribe", late)] * bool(late)):
                for pair in pairs:
                    self._ask(command, *pair)
                self._ask("settle")
            return Counter(tuple(delivery.split()) for delivery in self._ask("received").split("\t") if delivery)
        finally:
            self._ask("stop")


@contextmanager
def driver(folder, *properties, libraries=""):
    """Start the JVM with additional ``-D`` options. `libraries` extends the class path."""
    program("activemq")
    source = Path(__file__).with_name("ActiveMqDriver.java")
    (folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
    options = [
        "-XX:TieredStopAtLevel=1",
        "-XX:+UseSerialGC",
        "-Xmx400m",
        "-Djdk.net.hosts.file=hosts",
        "-Dactivemq.idgenerator.localport=1",
    ]
    command = [program("java"), *options, *properties, "-cp", f"{_LIBRARIES}:{libraries}".rstrip(":"), source]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (
        (folder / "log").open("w") as log,
        subprocess.Popen(command, cwd=folder, stderr=log, text=True, **pipes) as process,
    ):
        try:
            yield Driver(process, folder)
        finally:
            process.kill()

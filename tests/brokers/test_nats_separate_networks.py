"""Two real servers learn of each other from a seed. They exchange no messages from separate networks."""

import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.brokers.edits.compose import services_of
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.processes import program
from tests.readers.products.nats.seeded_networks import seeded_networks
from tests.support.repositories import check, write
from tests.support.timing import HANG_SECONDS

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


def wait_until(condition):
    until = time.monotonic() + HANG_SECONDS
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.05)


class Client:
    """Subscribes to every subject at one server, and gets none of its own messages."""

    def __init__(self, sandbox, server, stack):
        connection = stack.enter_context(sandbox.connect(server, server, 4222, HANG_SECONDS))
        self._stream = stack.enter_context(connection.makefile("rw", newline=""))
        self._subjects = set()
        self.send('CONNECT {"verbose": false, "echo": false, "protocol": 1}\r\nSUB > 1\r\n')

    def send(self, commands):
        """Send commands, and return the subjects of all messages that have arrived."""
        self._stream.write(f"{commands}PING\r\n")
        self._stream.flush()
        while (line := self._stream.readline()) != "PONG\r\n":
            assert line, "the server closed the connection"
            if line.startswith("MSG "):
                self._subjects.add(line.split()[1])
            elif line == "PING\r\n":
                self._stream.write("PONG\r\n")
        return self._subjects

    def reaches(self, other, subject):
        self.send(f"PUB {subject} 0\r\n\r\n")
        return subject in other.send("")


@pytest.mark.parametrize("is_repaired", [False, True])
def test_separate_networks_lose_messages_until_the_help_is_followed(is_repaired, tmp_path):
    files = seeded_networks("[left, right]", ",nats://west:6222") if is_repaired else seeded_networks()
    services, server = services_of(files), Path(program("nats-server")).resolve()
    logs = {service.name: tmp_path / f"{service.name}.log" for service in services}
    with ExitStack() as stack:
        sandbox = Sandbox(services, [server.parent], tmp_path, stack)
        for service in services:
            log = stack.enter_context(logs[service.name].open("w"))
            sandbox.start(service.name, [str(server), *service.command], stdout=log, stderr=subprocess.STDOUT)
            wait_until(lambda name=service.name: "Server is ready" in logs[name].read_text())
        seed, west, east = (Client(sandbox, name, stack) for name in ("seed", "west", "east"))
        wait_until(lambda: west.reaches(seed, "first") and seed.reaches(east, "first"))
        if is_repaired:
            wait_until(lambda: west.reaches(east, "orders"))
        else:
            wait_until(lambda: "network is unreachable" in logs["west"].read_text() + logs["east"].read_text())
            wait_until(lambda: west.reaches(seed, "orders"))
            # A message that the seed had relayed would arrive before this one.
            wait_until(lambda: seed.reaches(east, "last"))
            assert "orders" not in east.send("")
    write(files)
    assert (check().verdict.status.value == "proved") == is_repaired

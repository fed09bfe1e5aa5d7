"""Interrupt a link between two real brokers, both of which stay up, and see which messages arrive afterwards."""

from __future__ import annotations

import select
import socket
import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Literal, NamedTuple

from tests.support.timing import stretched

#: The time limit for one condition. Only a failing test waits this long.
PATIENCE = 120.0
#: The payloads that are published before the brokers notice an outage, and after that.
UNNOTICED, NOTICED = "while-unnoticed", "while-noticed"


def wait_until(condition: Callable[[], object], what: str) -> None:
    """Poll until `condition` is true."""
    until = time.monotonic() + stretched(PATIENCE)
    while not condition():
        assert time.monotonic() < until, f"timed out waiting until {what}"
        time.sleep(0.25)


class Proxy:
    """Forwards the connections to `port` on 127.0.0.1 to the port `target`.

    A ``silent`` proxy keeps its connections and moves their bytes to `dropped`. A ``cut`` one closes all connections,
    and counts the new ones in `refused`.
    """

    def __init__(self, listener: socket.socket, target: int) -> None:
        self.port: int = listener.getsockname()[1]
        self.state: Literal["up", "silent", "cut", "closed"] = "up"
        self.dropped = b""
        self.refused = 0
        self._listener = listener
        self._target = target
        self._partners: dict[socket.socket, socket.socket] = {}

    @property
    def is_connected(self) -> bool:
        """Return whether a connection is open."""
        return bool(self._partners)

    def run(self) -> None:
        """Serve until the state is ``closed``."""
        while self.state != "closed":
            for ready in select.select([self._listener, *self._partners], [], [], 0.1)[0]:
                if ready is self._listener:
                    self._accept()
                elif ready in self._partners:
                    self._forward(ready)
            while self._partners and self.state in ("cut", "closed"):
                self._close(next(iter(self._partners)))

    def _accept(self) -> None:
        client = self._listener.accept()[0]
        server = socket.socket()
        self._partners |= {client: server, server: client}
        if self.state != "up" or server.connect_ex(("127.0.0.1", self._target)):
            self._close(client)
            self.refused += self.state == "cut"

    def _forward(self, source: socket.socket) -> None:
        with suppress(ConnectionError):  # A reset ends the connection like an orderly close.
            if data := source.recv(65536):
                if self.state == "up":
                    self._partners[source].sendall(data)
                else:
                    self.dropped += data
                return
        self._close(source)

    def _close(self, end: socket.socket) -> None:
        partner = self._partners.pop(end)
        del self._partners[partner]
        end.close()
        partner.close()


@contextmanager
def proxy_to(target: int) -> Iterator[Proxy]:
    """Run a proxy for the duration of a `with` block."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        proxy = Proxy(listener, target)
        thread = threading.Thread(target=proxy.run)
        thread.start()
        try:
            yield proxy
        finally:
            proxy.state = "closed"
            thread.join()


class Path(NamedTuple):
    """Publishes a payload at one broker, and returns all the payloads that have arrived at another."""

    publish: Callable[[str], object]
    received: Callable[[], Collection[str]]


def flush(paths: Mapping[str, Path], marker: str) -> None:
    """Publish `marker` until it arrives on every path. Brokers keep the order, so no earlier message is on its way."""
    waiting = {**paths}

    def have_arrived() -> bool:
        for name, path in [*waiting.items()]:
            if marker in path.received():
                del waiting[name]
            else:
                path.publish(marker)
        return not waiting

    try:
        wait_until(have_arrived, f"`{marker}` arrives")
    except AssertionError as error:
        error.add_note(f"missing on: {', '.join(waiting)}")
        raise


def survivors(paths: Mapping[str, Path], proxies: Mapping[str, Proxy], retries: int = 0) -> dict[str, set[str]]:
    """Interrupt the proxy of each path. Return which of `UNNOTICED` and `NOTICED` arrive once it is back.

    After the last publication, the outage lasts until each link has tried to reconnect `retries` times.
    """

    def wait_for_retries(more: int) -> None:
        before = {name: proxy.refused for name, proxy in proxies.items()}
        wait_until(lambda: all(proxies[name].refused >= count + more for name, count in before.items()), "links retry")

    flush(paths, "connected")
    flush(paths, "before")  # A backlog of unacknowledged markers would hold the next message back.
    for name, path in paths.items():
        proxies[name].state = "silent"
        path.publish(UNNOTICED)
    wait_until(lambda: all(UNNOTICED.encode() in proxy.dropped for proxy in proxies.values()), "each link sends")
    for proxy in proxies.values():
        proxy.state = "cut"
    wait_for_retries(1)
    for path in paths.values():
        path.publish(NOTICED)
    wait_for_retries(retries)
    for proxy in proxies.values():
        proxy.state = "up"
    flush(paths, "after")
    return {name: {UNNOTICED, NOTICED} & {*path.received()} for name, path in paths.items()}


def arrivals(paths: Mapping[str, Path], payload: str, working: Collection[str]) -> set[str]:
    """Publish `payload` on all paths once the `working` ones deliver. Return the paths on which it arrives."""
    flush({name: paths[name] for name in working}, f"before {payload}")
    for path in paths.values():
        path.publish(payload)
    flush({name: paths[name] for name in working}, f"after {payload}")
    return {name for name, path in paths.items() if payload in path.received()}

"""Forwards the connections between servers on loopback, so that a test can list them and cut some."""

from __future__ import annotations

import os
import selectors
import socket
import struct
import threading
from contextlib import suppress
from typing import NamedTuple

from tests.support.timing import HANG_SECONDS

_NETLINK_SOCK_DIAG, _SOCK_DIAG_BY_FAMILY = 4, 20


class Call(NamedTuple):
    """A connection that the server `caller` has opened to one `kind` of port of the server `callee`."""

    kind: str
    caller: str
    callee: str


class Switchboard:
    """Listens for the duration of a `with` block. It asks Linux for the caller of a connection.

    `ports` maps each (server, kind) to the port at which the others dial it, and to its real one. `processes` returns
    the running process of each server.
    """

    def __init__(self, ports, processes):
        self._ports, self._processes = ports, processes
        self._selector = selectors.DefaultSelector()
        self._lock = threading.Lock()
        self._calls: dict[tuple[socket.socket, socket.socket], Call] = {}
        self._is_cut = lambda _: False
        self._is_closing = False
        #: The refused connections that stay open and silent, so that their callers do not dial again at once.
        self._held: list[socket.socket] = []
        self._idle = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)

    def __enter__(self):
        for target, (dialled, _) in self._ports.items():
            listener = socket.create_server(("127.0.0.1", dialled))
            self._selector.register(listener, selectors.EVENT_READ, lambda own, to=target: self._accept(own, *to))
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._is_closing = True
        self._thread.join()
        for key in [*self._selector.get_map().values()]:
            key.fileobj.close()
        self._selector.close()
        self._release()

    def calls(self):
        """Return the open connections."""
        with self._lock:
            return [*self._calls.values()]

    def hang_up(self, is_selected):
        """Close some connections. Their callers dial again."""
        with self._lock:
            for ends in [ends for ends, call in self._calls.items() if is_selected(call)]:
                self._close(ends)

    def cut(self, is_cut):
        """Close some connections, and refuse their like until the next call of this method."""
        self._is_cut = is_cut
        self.hang_up(is_cut)
        self._release()

    def wait_until_idle(self):
        """Wait until no server has sent anything for a moment."""
        self._idle.clear()
        assert self._idle.wait(HANG_SECONDS)

    def _release(self):
        with self._lock:
            while self._held:
                self._held.pop().close()

    def _serve(self):
        while not self._is_closing:
            events = self._selector.select(0.03)
            if not events:
                self._idle.set()
            for key, _ in events:
                with self._lock:
                    if key.fileobj.fileno() >= 0:
                        key.data(key.fileobj)

    def _accept(self, listener, callee, kind):
        near, (_, port) = listener.accept()
        far = socket.socket()
        is_up = far.connect_ex(("127.0.0.1", self._ports[callee, kind][1])) == 0
        call = Call(kind, self._owner_of(port, listener.getsockname()[1]) if is_up else None, callee)
        if call.caller is None or self._is_cut(call):
            far.close()
            # A leaf node would take silence for a slow hub.
            if call.caller is None or kind == "leaf":
                near.close()
            else:
                self._held.append(near)
            return
        ends = near, far
        self._calls[ends] = call
        for own, other in (ends, ends[::-1]):
            own.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._selector.register(own, selectors.EVENT_READ, lambda own, to=other: self._forward(own, to, ends))

    def _forward(self, source, target, ends):
        try:
            data = source.recv(65536)
            target.sendall(data)
        except OSError:
            data = b""
        if not data:
            self._close(ends)

    def _close(self, ends):
        del self._calls[ends]
        for end in ends:
            self._selector.unregister(end)
            end.close()

    def _owner_of(self, port, dialled):
        """Return the server whose connection leads from one port to another, or None if it has stopped."""
        wanted = f"socket:[{_inode_of(port, dialled)}]"
        for name, process in self._processes().items():
            with suppress(FileNotFoundError):  # The process has ended.
                for descriptor in os.scandir(f"/proc/{process.pid}/fd"):
                    with suppress(FileNotFoundError):  # It has closed this file.
                        if os.readlink(descriptor) == wanted:
                            return name
        return None


def _inode_of(port, dialled):
    """Return the inode of the socket that leads from one loopback port to another, or None. See sock_diag(7).

    ``/proc/net/tcp`` has it too, but takes so long to read that a leaf node would give up.
    """
    host = socket.inet_aton("127.0.0.1")
    identity = struct.pack("!HH16s16sI", port, dialled, host, host, 0) + b"\xff" * 8
    request = struct.pack("BBxxi", socket.AF_INET, socket.IPPROTO_TCP, -1) + identity
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("IHHII", 16 + len(request), _SOCK_DIAG_BY_FAMILY, 1, 0, 0) + request)
        answer = kernel.recv(4096)
    is_found = struct.unpack_from("H", answer, 4)[0] == _SOCK_DIAG_BY_FAMILY
    return struct.unpack_from("I", answer, 84)[0] if is_found else None

"""A small AMQP 0-9-1 client that asks a broker what a user may do. The numbers are those of the specification."""

from __future__ import annotations

import socket
import struct

from tests.support.timing import HANG_SECONDS

_METHOD, _HEADER, _BODY = 1, 2, 3
_CONNECTION_CLOSE, _CHANNEL_CLOSE, _GET_EMPTY, _ACK = (10, 50), (20, 40), (60, 72), (60, 80)
_NO_TICKET, _NO_ARGUMENTS = b"\0\0", b"\0\0\0\0"
_NO_PROPERTIES, _PERSISTENT = b"\0\0", b"\x10\0\2"
_ACCESS_REFUSED, _NOT_FOUND, NOT_ALLOWED = 403, 404, 530


class ClosedError(Exception):
    """The broker has closed the channel or the connection. The arguments are its reply code and text."""


def short(text: str) -> bytes:
    """Encode a short string."""
    return bytes([len(text.encode())]) + text.encode()


class Client:
    """A connection to loopback with one channel. Each operation returns whether the broker accepted it."""

    def __init__(self, port: int, vhost: str, user: str, password: str) -> None:
        """Log in, or raise `ClosedError`."""
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=HANG_SECONDS)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._stream = self._socket.makefile("rb")
        self._log_in(vhost, user, password)

    def _log_in(self, vhost: str, user: str, password: str, mechanism: str = "PLAIN") -> None:
        self._socket.sendall(b"AMQP\0\0\x09\x01")
        self._frame()
        login = f"\0{user}\0{password}".encode()
        self._call((10, 11), _NO_ARGUMENTS + short(mechanism) + struct.pack(">I", len(login)) + login + short("en_US"))
        self._send((10, 31), struct.pack(">HIH", 1, 131_072, 0))
        try:
            self._call((10, 40), short(vhost) + b"\0\0")
        except ClosedError:
            self._stream.close()
            self._socket.close()
            raise
        self._open_channel()

    def close(self) -> None:
        self._call(_CONNECTION_CLOSE, struct.pack(">H", 200) + short("") + b"\0\0\0\0")
        self.drop()

    def drop(self) -> None:
        """End the connection without a word to the broker."""
        self._stream.close()
        self._socket.close()

    def declare(self, kind: str, name: str, *, is_passive: bool = False) -> bool:
        """Declare a durable queue or topic exchange."""
        flags = bytes([2 + is_passive])
        if kind == "queue":
            return self._accepts((50, 10), _NO_TICKET + short(name) + flags + _NO_ARGUMENTS)
        return self._accepts((40, 10), _NO_TICKET + short(name) + short("topic") + flags + _NO_ARGUMENTS)

    def bind(self, queue: str, exchange: str, key: str) -> bool:
        names = short(queue) + short(exchange) + short(key)
        return self._accepts((50, 20), _NO_TICKET + names + b"\0" + _NO_ARGUMENTS)

    def publish(self, exchange: str, key: str, text: str = "", *, is_persistent: bool = False) -> bool:
        """Publish a message, and wait for its confirmation."""
        self.send(exchange, key, text, is_persistent=is_persistent)
        return self._attempt() is not None

    def send(self, exchange: str, key: str, text: str, *, is_persistent: bool) -> None:
        """Publish a message without waiting."""
        body = text.encode()
        self._send((60, 40), _NO_TICKET + short(exchange) + short(key) + b"\0")
        properties = _PERSISTENT if is_persistent else _NO_PROPERTIES
        self._write(_HEADER, 1, struct.pack(">HHQ", 60, 0, len(body)) + properties)
        if body:
            self._write(_BODY, 1, body)

    def is_confirmed(self) -> bool:
        """Wait for the answer to one `send`. Return False if the broker refuses it, or the connection ends."""
        try:
            return self._reply() == _ACK
        except (OSError, struct.error):
            return False

    def drain(self, queue: str) -> list[str] | None:
        """Return the texts in a queue, or None if the broker refuses."""
        texts: list[str] = []
        while True:
            self._send((60, 70), _NO_TICKET + short(queue) + b"\1")
            if (reply := self._attempt()) in (None, _GET_EMPTY):
                return texts if reply else None
            if struct.unpack(">4xQ", self._frame()[:12])[0]:
                texts.append(self._frame().decode())

    def _open_channel(self) -> None:
        self._call((20, 10), short(""))
        self._call((85, 10), b"\0")

    def _accepts(self, method: tuple[int, int], arguments: bytes) -> bool:
        self._send(method, arguments)
        return self._attempt() is not None

    def _attempt(self) -> tuple[int, int] | None:
        """Return the next method. After a refusal, open a new channel and return None."""
        try:
            return self._reply()
        except ClosedError as error:
            if error.args[0] not in (_ACCESS_REFUSED, _NOT_FOUND):
                raise
        self._send((20, 41), b"")
        self._open_channel()
        return None

    def _call(self, method: tuple[int, int], arguments: bytes) -> None:
        self._send(method, arguments)
        self._reply()

    def _reply(self) -> tuple[int, int]:
        payload = self._frame()
        method = struct.unpack(">HH", payload[:4])
        if method in (_CONNECTION_CLOSE, _CHANNEL_CLOSE):
            raise ClosedError(int.from_bytes(payload[4:6]), payload[7 : 7 + payload[6]].decode())
        return method

    def _send(self, method: tuple[int, int], arguments: bytes) -> None:
        self._write(_METHOD, int(method[0] != 10), struct.pack(">HH", *method) + arguments)

    def _write(self, kind: int, channel: int, payload: bytes) -> None:
        self._socket.sendall(struct.pack(">BHI", kind, channel, len(payload)) + payload + b"\xce")

    def _frame(self) -> bytes:
        (size,) = struct.unpack(">3xI", self._stream.read(7))
        return self._stream.read(size + 1)[:-1]

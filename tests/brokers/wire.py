"""Minimal NATS and MQTT clients. Each call ends with a ping, so a test never waits for a message that may not come."""

from __future__ import annotations

import json
import socket
import ssl
import struct
from collections import Counter
from typing import NamedTuple

from tests.support.timing import HANG_SECONDS


class Refused(Exception):
    """The broker refused or closed the connection."""


class Login(NamedTuple):
    """How a client connects to a port on loopback. Empty credentials are not sent."""

    protocol: str
    port: int
    user: str = ""
    password: str = ""
    uses_tls: bool = False
    client_id: str = ""


class _Client:
    def __init__(self, login: Login) -> None:
        #: The payloads that have arrived.
        self.received: set[str] = set()
        self._socket = socket.socket()
        self._socket.settimeout(HANG_SECONDS)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._buffer = b""
        #: The number of times that each payload has arrived. Only the NATS client counts them.
        self.copies: Counter[str] = Counter()
        try:
            self._socket.connect(("127.0.0.1", login.port))
            self._log_in(login)
        except (OSError, Refused) as error:
            self._socket.close()
            raise Refused from error

    def __enter__(self):
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.close()

    def _start_tls(self) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self._socket = context.wrap_socket(self._socket)

    def _fill(self) -> None:
        data = self._socket.recv(65536)
        if not data:
            raise Refused
        self._buffer += data

    def _take(self, size: int) -> bytes:
        while len(self._buffer) < size:
            self._fill()
        data, self._buffer = self._buffer[:size], self._buffer[size:]
        return data


class NatsClient(_Client):
    """Like the official clients, it starts TLS if the server asks, and sends a name without a password as a token."""

    def _log_in(self, login: Login) -> None:
        info = json.loads(self._line().removeprefix("INFO"))
        if login.uses_tls and not info.get("tls_required"):
            raise Refused
        if info.get("tls_required"):
            self._start_tls()
        fields = {"user": login.user, "pass": login.password} if login.password else {"auth_token": login.user}
        self._subscriptions = 0
        self._send(f"CONNECT {json.dumps({'verbose': False, **fields})}\r\n")

    def subscribe(self, subjects: list[str], group: str = "") -> None:
        first, self._subscriptions = self._subscriptions, self._subscriptions + len(subjects)
        self._send("".join(f"SUB {subject} {group} {number}\r\n" for number, subject in enumerate(subjects, first)))

    def publish(self, subjects: list[str], suffix: str = "") -> None:
        """Publish each subject with itself and a suffix as the payload."""
        self._send("".join(f"PUB {subject} {len(subject + suffix)}\r\n{subject}{suffix}\r\n" for subject in subjects))

    def flush(self) -> None:
        self._send("")

    def _send(self, commands: str) -> None:
        self._socket.sendall(f"{commands}PING\r\n".encode())
        while (line := self._line()) != "PONG":
            if line.startswith("MSG"):
                payload = self._line()
                self.received.add(payload)
                self.copies[payload] += 1
            elif line == "PING":
                self._socket.sendall(b"PONG\r\n")
            elif line.startswith("-ERR") and "Permissions Violation" not in line:
                raise Refused(line)

    def _line(self) -> str:
        while b"\r\n" not in self._buffer:
            self._fill()
        return self._take(self._buffer.index(b"\r\n") + 2).decode().strip()


def _text(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode()


def _packet(kind: int, body: bytes) -> bytes:
    assert len(body) < 128
    return bytes((kind, len(body))) + body


class MqttClient(_Client):
    """Speaks MQTT 3.1.1 with QoS 0."""

    def _log_in(self, login: Login) -> None:
        if login.uses_tls:
            self._start_tls()
        flags = 0x02 | 0x80 * bool(login.user) | 0x40 * bool(login.password)
        credentials = b"".join(_text(text) for text in (login.user, login.password) if text)
        body = _text("MQTT") + bytes((4, flags, 0, 0)) + _text(login.client_id) + credentials
        self._socket.sendall(_packet(0x10, body))
        if self._take(4) != b"\x20\x02\x00\x00":
            raise Refused

    def subscribe(self, filters: list[str], _group: str = "") -> None:
        self._send(b"".join(_packet(0x82, b"\0\1" + _text(filter_) + b"\0") for filter_ in filters))

    def publish(self, topics: list[str]) -> None:
        """Publish each topic with itself as the payload."""
        self._send(b"".join(_packet(0x30, _text(topic) + topic.encode()) for topic in topics))

    def flush(self) -> None:
        self._send(b"")

    def _send(self, packets: bytes) -> None:
        self._socket.sendall(packets + _packet(0xC0, b""))
        while (header := self._take(2))[0] != 0xD0:
            body = self._take(header[1])
            if header[0] >> 4 == 3:
                self.received.add(body[2 + int.from_bytes(body[:2]) :].decode())


def connect(login: Login) -> NatsClient | MqttClient:
    """Connect and log in, or raise `Refused`."""
    return NatsClient(login) if login.protocol == "nats" else MqttClient(login)


def delivered(publisher: Login, topics: list[str], subscriber: Login, filters: list[str], group: str = "") -> set[str]:
    """Return the published topics whose messages reach a subscriber."""
    with connect(subscriber) as receiver, connect(publisher) as sender:
        receiver.subscribe(filters, group)
        sender.publish(topics)
        receiver.flush()
        return receiver.received.intersection(topics)

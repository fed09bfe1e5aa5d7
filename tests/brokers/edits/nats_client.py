"""The test's own NATS client. It has no thread, so each call returns after the server's answer."""

from __future__ import annotations

import json
import socket

from tests.brokers.edits.observation import CLIENT_PASSWORD
from tests.support.timing import HANG_SECONDS


class NatsClient:
    """Speaks the text protocol. `errors` lists the server's ``-ERR`` lines and the loss of the connection."""

    def __init__(self, address: str, port: int, user: str) -> None:
        self.received: set[tuple[str, bytes]] = set()
        self.errors: list[str] = []
        self._subjects: set[str] = set()
        self._socket = socket.create_connection((address, port), timeout=HANG_SECONDS)
        self._reader = self._socket.makefile("rb")
        login = {"verbose": False, "name": "app-test", "user": user, "pass": CLIENT_PASSWORD}
        self._send(f"CONNECT {json.dumps(login)}")
        self.synchronise()

    def subscribe(self, topic: str) -> bool:
        """Subscribe to a subject, and return whether the server allows it."""
        if topic not in self._subjects and self._is_allowed(f"SUB {topic} {topic}"):
            self._subjects.add(topic)
        return topic in self._subjects

    def may_publish(self, topic: str) -> bool:
        """Return whether the server accepts a control message on a subject."""
        return self._is_allowed(f"PUB {topic} 7\r\ncontrol")

    def publish(self, topic: str, payload: bytes) -> None:
        """Send a message."""
        self._send(f"PUB {topic} {len(payload)}\r\n{payload.decode()}")

    def synchronise(self) -> None:
        """Send a PING, and read until its PONG."""
        self._send("PING")
        while (line := self._read()) not in {"PONG", ""}:
            if line.startswith("MSG "):
                self.received.add((line.split()[1], self._read().encode()))
            elif line == "PING":
                self._send("PONG")
            elif line.startswith("-ERR"):
                self.errors.append(line)
        if not line:
            self.errors.append("the connection is closed")

    def close(self) -> None:
        """Disconnect."""
        self._reader.close()
        self._socket.close()

    def _is_allowed(self, request: str) -> bool:
        known = len(self.errors)
        self._send(request)
        self.synchronise()
        return len(self.errors) == known

    def _send(self, request: str) -> None:
        try:
            self._socket.sendall(f"{request}\r\n".encode())
        except ConnectionError as error:
            self.errors.append(str(error))

    def _read(self) -> str:
        try:
            return self._reader.readline().decode(errors="replace").strip()
        except ConnectionError as error:
            self.errors.append(str(error))
            return ""

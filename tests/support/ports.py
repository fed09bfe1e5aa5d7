"""Chooses loopback ports for the servers that the tests start.

A port is unbound until its server starts, and again while the server restarts. Nothing else may take it in that time.
The kernel gives ephemeral ports to outgoing connections, so the servers use lower ones. Each test process also has its
own block of ports.
"""

from __future__ import annotations

import atexit
import errno
import itertools
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache

BLOCK_SIZE = 1_000
#: By default, the ephemeral ports start at 32768 on Linux and at 49152 on macOS.
_BLOCK_STARTS = range(16_000, 32_000, BLOCK_SIZE)
_LOCK = threading.Lock()


def free_ports(count: int) -> list[int]:
    """Return `count` unused ports on 127.0.0.1. A port is offered again only after all the others of the block."""
    ports: list[int] = []
    with _LOCK:
        for port in itertools.islice(_own_ports(), BLOCK_SIZE - 1):
            if probe := _bind(port):
                probe.close()
                ports.append(port)
            if len(ports) == count:
                return ports
    raise AssertionError(f"the block of this process has fewer than {count} unused ports")


@contextmanager
def closed_port() -> Iterator[int]:
    """Reserve a port on loopback at which nothing listens."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@cache
def _own_ports() -> Iterator[int]:
    """Claim a block by holding its first port until the process exits. Return an endless cycle of its other ports."""
    for start in _BLOCK_STARTS:
        if claim := _bind(start):
            atexit.register(claim.close)
            return itertools.cycle(range(start + 1, start + BLOCK_SIZE))
    raise AssertionError(f"all blocks of ports are in use; run at most {len(_BLOCK_STARTS)} test processes")


def _bind(port: int) -> socket.socket | None:
    """Return a socket that is bound to `port`, or None if the port is in use."""
    bound = socket.socket()
    try:
        bound.bind(("127.0.0.1", port))
    except OSError as error:
        bound.close()
        if error.errno != errno.EADDRINUSE:
            raise
        return None
    return bound

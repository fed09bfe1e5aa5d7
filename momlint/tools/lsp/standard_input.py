"""Offers standard input as a stream that the server can end.

pygls reads in a pool thread, and Python waits for that thread when it exits. A read of standard input itself would
keep an interrupted server alive until the editor closes it.
"""

from __future__ import annotations

import io
import os
import socket
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import BinaryIO


@contextmanager
def closable_input() -> Iterator[BinaryIO]:
    """Yield a copy of standard input. Its reader gets the end of the file when the block ends."""
    sender, receiver = socket.socketpair()

    def end() -> None:
        with suppress(OSError):  # The other thread has ended it already.
            sender.shutdown(socket.SHUT_WR)

    def copy() -> None:
        try:
            with suppress(BrokenPipeError):  # The server has stopped.
                while chunk := os.read(sys.stdin.fileno(), io.DEFAULT_BUFFER_SIZE):
                    sender.sendall(chunk)
        finally:
            end()

    threading.Thread(target=copy, name="standard input", daemon=True).start()
    try:
        yield receiver.makefile("rb")
    finally:
        end()

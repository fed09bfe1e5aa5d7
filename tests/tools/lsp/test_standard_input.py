"""The server ends although the editor keeps its standard input open."""

import json
import signal
import subprocess
import sys

import pytest

from tests.support.timing import HANG_SECONDS


@pytest.mark.slow
def test_an_interrupt_ends_the_server(tmp_path):
    request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": {"capabilities": {}}})
    with subprocess.Popen(
        [sys.executable, "-m", "momlint", "lsp"],
        cwd=tmp_path,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        # A background job inherits a handler that ignores interrupts.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
    ) as server:
        server.stdin.write(f"Content-Length: {len(request)}\r\n\r\n{request}".encode())
        server.stdin.flush()
        assert server.stdout.readline().startswith(b"Content-Length")
        server.send_signal(signal.SIGINT)
        assert server.wait(HANG_SECONDS) == 128 + signal.SIGINT

"""Tests the cancellation of the language server's jobs."""

import signal
import time

import pytest

from momlint.tools.lsp.server import Worker


def test_a_cancellation_that_overlaps_another_does_not_stop_the_worker(monkeypatch):
    # The first signal to be handled arrives during an import, so the job goes on.
    importing = iter([True])
    monkeypatch.setattr("momlint.tools.lsp.server.is_importing", lambda _: next(importing, False))
    worker = Worker()

    handle, overlaps = worker._interrupted, iter([True])

    def handle_after_another_cancellation(number, frame):
        """Act as if the editor's thread ran just as Python entered the handler."""
        if next(overlaps, False):
            worker.drop(job)
        handle(number, frame)

    def action():
        for _ in range(100):
            worker.drop(job)
            time.sleep(0)
        return "not cancelled"

    monkeypatch.setattr(worker, "_interrupted", handle_after_another_cancellation)
    job, later = worker.submit(action), worker.submit(lambda: "checked")
    worker.stop()
    try:
        worker.run()
    except KeyboardInterrupt:
        pytest.fail("the worker took a cancellation for Ctrl-C")
    assert (job.future.result(), later.future.result()) == (None, "checked")


def test_ctrl_c_stops_the_worker():
    worker = Worker()
    worker.submit(lambda: signal.raise_signal(signal.SIGINT))
    worker.stop()
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            worker.run()
    finally:
        signal.signal(signal.SIGINT, before)

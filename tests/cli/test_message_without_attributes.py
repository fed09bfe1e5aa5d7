"""Tests that `trace --message` says when a filter reads attributes that the message lacks."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.cli.client_deployments import GRANTED
from tests.support.commands import Run


@pytest.mark.parametrize(
    ("message", "reason"),
    [
        ('{"event_type": "order.created"}', "the filter reads `MessageAttributes`, and the message has none"),
        ('{"MessageAttributes": {"event_type": "order.paid"}}', "the filter does not match"),
    ],
)
def test_the_reason_names_the_missing_attributes(run: Run, folder: Path, message: str, reason: str) -> None:
    (folder / "main.tf").write_text(GRANTED)
    (folder / "message.json").write_text(message)
    assert reason in run("trace", "main.tf", "--from", "topic/orders", "--message", "message.json").out

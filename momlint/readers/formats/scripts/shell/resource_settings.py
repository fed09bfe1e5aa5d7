"""Recognises the settings that only size a broker's resources. Their values cannot add, remove or redirect a link."""

from __future__ import annotations

import re
from typing import Final

#: Words in the name of such a setting.
TUNING: Final = (
    r"(?:(?<![\w-])limit|heap|usage|memory|threads|buffer|watermark|heartbeat|global-max-size"
    r"|max_(?:payload|connections|pending|mem|file|inflight|packet)|message_size|channel_max)"
)
#: A setting and its value, as in ``limit="10 gb"``, ``<max-disk-usage>90`` or ``max_payload: 2MB``.
_SETTING: Final = re.compile(
    rf"""(?i)({TUNING}[\w.-]{{0,60}}+"?)(?: *[=:] *"[^"<>\n]*"|(?: *[=:>] *| +)[^\s"<>=,;/|]++(?!=))"""
)


def without_tuning(text: str) -> str:
    """Remove the values of these settings from a text."""
    return _SETTING.sub(r"\1", text)

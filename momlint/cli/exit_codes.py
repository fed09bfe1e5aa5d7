"""Defines the exit codes of all commands."""

from __future__ import annotations

#: Nothing at or above the threshold.
OK = 0
#: Findings at or above the threshold.
FINDINGS = 1
#: Invalid usage, an unreadable file or an internal error.
FAULT = 2
#: A check is undecided, a guess or a gap leaves a requirement unproved, or any input is incomplete under ``--strict``.
UNDECIDED = 3
#: Interrupted by Ctrl-C (128 + SIGINT).
INTERRUPTED = 130

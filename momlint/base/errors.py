"""Defines momlint's exceptions. Errors in the checked files are findings, not exceptions."""

from __future__ import annotations


class MomlintError(Exception):
    """The base class of momlint's exceptions. `text` is one sentence for the user, and `more` holds extra lines."""

    def __init__(self, text: str = "", *more: str) -> None:
        super().__init__(text, *more)
        self.more = more

    def __str__(self) -> str:
        return str(self.args[0])


class UsageError(MomlintError):
    """The command line or the configuration is invalid (exit code 2)."""


class InputTooLarge(UsageError):
    """Some arrays cannot fit. A check reports the `reason` as MOM901, and any other command stops."""

    def __init__(self, reason: str, advice: str) -> None:
        super().__init__(reason, advice)
        self.reason, self.advice = reason, advice


class TooLarge(Exception):
    """A search exceeded its size limit."""


class InternalError(MomlintError):
    """A bug in momlint (exit code 2). The message explains how to report it."""


class ReplayError(InternalError):
    """An engine's counterexample failed to replay on the topology. MOM902 is reported instead of the finding."""

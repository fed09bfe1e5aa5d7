"""Turns a failure while checking one input into a result, so that the other inputs are still checked."""

from __future__ import annotations

import os
import re
from collections.abc import Callable

from momlint.analysers.solving.contexts import own_contexts
from momlint.base.access import reason
from momlint.base.errors import InternalError, UsageError
from momlint.base.memory import is_near_memory_limit
from momlint.base.phrasing import phrase
from momlint.findings import (
    OWN_FAULT,
    Position,
    Span,
    Summary,
)
from momlint.lint.options import Options
from momlint.lint.results import FileResult, make_finding
from momlint.source.workspace import ReadTimeout

_REPORT_IT = (
    "this is a bug in momlint: please report it with this file and this message; "
    "set `MOMLINT_DEBUG=1` to see the traceback"
)


#: The longest exception text that is shown. The text may quote the file.
_LONGEST_FAULT = 200


#: A memory address, which differs between processes.
_ADDRESS = re.compile(r"\b0x[0-9a-fA-F]{6,}")


class UnreadableInput(Exception):
    """The main file of a unit cannot be read. The argument is the message for the report."""


def undecided_file(path: str, reason: str, help_text: str, options: Options) -> FileResult:
    """Return a result with one MOM901, for a file whose check was abandoned."""
    result = FileResult(summary=Summary(files=1, undecided=1, complete=False), sources={path: ()})
    start, is_hidden = Position(1, 1), not options.selects_in(path, "MOM901")
    message = phrase("file-undecided", why=reason)
    result.findings.append(make_finding("MOM901", path, Span(start, start), message, help_text, is_hidden=is_hidden))
    return result


def guarded(check: Callable[[], FileResult], file: str, options: Options) -> FileResult:
    """Run `check`, and convert a timeout, a system error or an internal error to a result."""
    import gc

    # Most objects live until the end, and cycle collection would take a tenth of the time on a large file.
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        with own_contexts():
            return check()
    except (MemoryError, UsageError):
        raise  # The caller handles these.
    except UnreadableInput as error:
        return FileResult(failure=error.args[0])
    except ReadTimeout as error:
        return undecided_file(file, str(error), "allow more time with `--timeout`", options)
    except OSError as error:  # A full disk or a process limit is not a bug.
        return FileResult(failure=phrase("system-error", file=file, why=reason(error)))
    except Exception as error:  # noqa: BLE001  reported as MOM902
        return internal_error(file, error)
    finally:
        if was_enabled:
            gc.enable()


def internal_error(file: str, error: Exception) -> FileResult:
    """Report an exception as MOM902. Raise `MemoryError` if a lack of memory may have caused it."""
    if os.environ.get("MOMLINT_DEBUG"):
        raise error
    if is_near_memory_limit():
        raise MemoryError from error
    start = Position(1, 1)
    result = FileResult(summary=Summary(files=1, complete=False), sources={file: ()})
    result.findings.append(make_finding(OWN_FAULT, file, Span(start, start), _fault(error), _REPORT_IT))
    return result


def _fault(error: Exception) -> str:
    """Describe an exception in the same words in every process."""
    lines = str(error).splitlines()
    text = _ADDRESS.sub("0x...", lines[0]) if lines else ""
    if len(text) > _LONGEST_FAULT and not isinstance(error, InternalError):
        text = text[:_LONGEST_FAULT] + "..."
    # An InternalError explains itself, so its type is omitted.
    parts = [text] if isinstance(error, InternalError) else [type(error).__name__, text]
    return ": ".join(["internal error in this file", *filter(None, parts)])

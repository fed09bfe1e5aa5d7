"""Writes to standard output and standard error, and detects terminals.

`Progress` shows the current step of a long run. `Estimate` derives the step's remaining time from its progress
messages.
"""

from __future__ import annotations

import contextlib
import os
import re
import stat
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from pathlib import PurePath
from typing import TYPE_CHECKING, Self, TextIO, TypeAlias

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, read_stream, reason
from momlint.base.errors import UsageError
from momlint.base.escaping import printable
from momlint.base.progress import LISTENERS, ProgressCount, ProgressStep

if TYPE_CHECKING:
    from momlint.cli.output_files import FileKind


#: An option that names a file to write, and its value. None means that the option was not given.
Output: TypeAlias = tuple[str, str | None]

_STDIN_DESCRIPTOR = 0
#: Seconds before the progress line appears.
PATIENCE = 1.0
#: Seconds between two lines of progress if standard error is not a terminal.
LOG_INTERVAL = 30.0
_REFRESH = 0.25
# ASCII replacements for momlint's own symbols, for terminals that cannot encode them.
_SIGNS = (("\u2192", "->"), ("\u2013", "-"), ("\u201c", '"'), ("\u201d", '"'))

#: A count must come before any colon, because a file name can follow the colon.
_COUNT = re.compile(r"([^:\d]*)(\d[\d,]{0,12}) of (\d[\d,]{0,12})\b")
#: The minimum number of measurements, and the minimum seconds between two of them.
_SAMPLES, _INTERVAL = 5, 0.25
#: The largest accepted ratio between the recent pace and the overall pace.
_STEADY = 1.5


def write(text: str, output: str | None = None, *, force: bool = False, kind: FileKind | None = None) -> None:
    """Write `text` as UTF-8 to the file `output` or to standard output, without changing line ends.

    The caller masks secrets, because a patch must keep them. Raise `UsageError` if writing fails; an existing file then
    stays unchanged. A closed pipe (``| head``) is not an error. `momlint.cli.output_files` explains `force` and `kind`.
    """
    # A file name that is not UTF-8 contains lone surrogates. Escape them so that JSON can restore them.
    data = text.encode("utf-8", "backslashreplace")
    if output is not None:
        from momlint.cli.output_files import write_output

        write_output(output, data, force=force, kind=kind)
        return
    if sys.stdout is None:  # the parent process closed it
        raise UsageError("the report cannot be written: standard output is closed")
    try:
        with _LINE.hidden():
            if _is_terminal(sys.stdout):
                sys.stdout.write(_showable(text, sys.stdout.encoding or "utf-8"))
            elif hasattr(sys.stdout, "buffer"):
                sys.stdout.flush()
                sys.stdout.buffer.write(data)
            else:  # A caller has redirected the output to a stream of text, such as `io.StringIO`.
                sys.stdout.write(data.decode("utf-8"))
            sys.stdout.flush()
    except BrokenPipeError:
        # Python flushes again at exit. Send that output to the null device.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    except (OSError, ValueError) as error:
        raise UsageError(f"the report cannot be written: {getattr(error, 'strerror', None) or error}") from error


def refuse_input(outputs: Iterable[Output], inputs: Iterable[str]) -> None:
    """Raise `UsageError` if one of the `outputs` would overwrite an input. Every command that writes a file calls this.

    Files are compared by identity, so symbolic and hard links count. An output folder covers everything below it.
    `inputs` is consumed only if an output exists, and ``-`` in it stands for a file behind standard input.
    """
    existing: dict[tuple[int, int], Output] = {}
    has_folder = False
    for option, path in outputs:
        if path is not None and (identity := _identity(path)) is not None:
            existing.setdefault(identity, (option, path))
            has_folder = has_folder or os.path.isdir(path)
    if not existing:
        return
    for file in inputs:
        folders = map(str, PurePath(os.path.realpath(file)).parents) if has_folder else ()
        for place in (_STDIN_DESCRIPTOR if file == "-" else file, *folders):
            if (identity := _identity(place)) is None or identity not in existing:
                continue
            option, path = existing[identity]
            if place not in (file, _STDIN_DESCRIPTOR):
                raise UsageError(f"{option}: {path} holds {file}, which is read by this run; choose another folder")
            raise UsageError(f"{option}: {path} is read by this run and would be overwritten; choose another file")


def _identity(path: str | int) -> tuple[int, int] | None:
    """Return the device and inode of a file or folder. Return None if it is missing, or is a device or a pipe."""
    try:
        status = os.stat(path)
    except (OSError, ValueError):
        return None
    return (status.st_dev, status.st_ino) if stat.S_ISREG(status.st_mode) or stat.S_ISDIR(status.st_mode) else None


def read_stdin(most: int = MAX_MEGABYTES * MEGABYTE) -> bytes:
    """Read all of standard input. Raise `UsageError` if it is closed, unreadable or longer than `most` bytes."""
    try:
        if sys.stdin is None:
            raise UsageError("standard input is closed")
        with _LINE.hidden():
            return read_stream(sys.stdin.buffer, most)
    except OSError as error:
        raise UsageError(f"standard input: {reason(error)}") from error


def complain(*lines: str) -> None:
    """Write `lines` to standard error, with secrets masked and control characters escaped.

    Long lines wrap on a terminal. Write errors are ignored, because there is nowhere left to report them.
    """
    from momlint.findings.masking import mask

    encoding = getattr(sys.stderr, "encoding", None) or "utf-8"
    with _LINE.hidden(), contextlib.suppress(OSError, ValueError, AttributeError):
        shown = [_showable(printable(mask(line)), encoding) for line in lines]
        if _is_terminal(sys.stderr):
            from momlint.report.worded_verdict import folded

            width = _width_of(sys.stderr)
            # Indent continuation lines.
            shown = [folded(line, width, len(line) - len(line.lstrip()) + 2) for line in shown]
        sys.stderr.write("".join(line + "\n" for line in shown))
        sys.stderr.flush()


def _width_of(terminal: TextIO) -> int:
    """Return the terminal width from ``COLUMNS`` or from the terminal itself. The default is 80."""
    setting = os.environ.get("COLUMNS", "")
    if re.fullmatch("[0-9]{1,5}", setting) and int(setting) > 0:
        return int(setting)
    try:
        return os.get_terminal_size(terminal.fileno()).columns or 80
    except (OSError, ValueError):
        return 80


def _showable(text: str, encoding: str) -> str:
    """Replace the characters of `text` that `encoding` cannot represent."""
    for sign, plain in _SIGNS:
        if sign in text:
            try:
                sign.encode(encoding)
            except UnicodeEncodeError:
                text = text.replace(sign, plain)
    return text.encode(encoding, "backslashreplace").decode(encoding)


def _is_terminal(stream: TextIO | None) -> bool:
    try:
        return stream is not None and stream.isatty()
    except ValueError:  # the stream is closed
        return False


def coloured() -> bool:
    """Decide whether to colour standard output. ``NO_COLOR`` and ``FORCE_COLOR`` override terminal detection."""
    if os.environ.get("NO_COLOR"):
        return False
    if os.environ.get("FORCE_COLOR"):
        return True
    return _is_terminal(sys.stdout) and os.environ.get("TERM") != "dumb"


def clear() -> None:
    """Clear the screen if standard output is a terminal."""
    if _is_terminal(sys.stdout) and os.environ.get("TERM") != "dumb":
        sys.stdout.write("\x1b[2J\x1b[3J\x1b[H")
        sys.stdout.flush()


def columns() -> int | None:
    """Return the terminal width, or None if standard output is not a terminal."""
    if not _is_terminal(sys.stdout):
        return None
    import shutil

    return shutil.get_terminal_size().columns


class _StatusLine:
    """The terminal line that all `Progress` objects share. Only the last one in `active` may draw on it."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.active: list[Progress] = []
        #: The time of the last line of progress in a log, or else of the start.
        self.logged_at = 0.0
        self._is_shown = False

    def show(self, text: str) -> None:
        """Replace the line with `text`, or erase it if `text` is empty."""
        # A terminal that has gone away must not stop the command.
        with self.lock, contextlib.suppress(OSError, ValueError):
            if text or self._is_shown:
                self._is_shown = bool(text)
                sys.stderr.write("\r\x1b[K" + text)
                sys.stderr.flush()

    @contextlib.contextmanager
    def hidden(self) -> Iterator[None]:
        """Erase the line while other input or output uses the terminal."""
        with self.lock:
            self.show("")
            yield


class Estimate:
    """Measures the pace of messages such as ``file 3 of 40``, which means that the third file has started.

    Items can differ greatly in cost. There is an estimate only while the pace is steady.
    """

    def __init__(self) -> None:
        self._step: tuple[str, int] | None = None
        # Each measurement is a time in seconds and the number of the item that started then.
        self._first = self._last = (0.0, 0)
        self._recent: deque[tuple[float, int]] = deque(maxlen=_SAMPLES)

    def record(self, message: str, now: float) -> None:
        """Record a progress message. A different activity, another total or a lower count starts a new step."""
        count = _COUNT.match(message)
        if count is None:
            self._step = None
            return
        item, total = (int(count[group].replace(",", "")) for group in (2, 3))
        if (count[1], total) != self._step or item < self._last[1]:
            self._step, self._first = (count[1], total), (now, item)
            self._recent.clear()
        elif item == self._last[1]:
            return
        self._last = now, item
        if not self._recent or now - self._recent[-1][0] >= _INTERVAL:
            self._recent.append(self._last)

    def text(self, now: float) -> str:
        """Return a suffix such as ``, about 40 s left in this step``, or an empty string if the time is unknown."""
        if self._step is None or len(self._recent) < _SAMPLES:
            return ""
        started, item = self._last
        overall, recent = ((started - then) / (item - earlier) for then, earlier in (self._first, self._recent[0]))
        seconds = overall * (self._step[1] - item + 1) - (now - started)
        is_stalled = now - started > max(1.0, 2 * overall)
        if is_stalled or seconds < 2 or not 1 / _STEADY <= recent / overall <= _STEADY:
            return ""
        amount = f"{seconds / 60:.0f} min" if seconds >= 90 else f"{seconds:.0f} s"
        return f", about {amount} left in this step"


_LINE = _StatusLine()


class Progress:
    """Shows on standard error what a slow command is doing.

    On a terminal, one line appears after a second and is then kept up to date. Anywhere else, such as in a CI log, a
    new line follows every `LOG_INTERVAL` seconds. Nothing appears unless `enabled` is true.

    Call the object with the current activity. A count such as ``file 3 of 40`` can add an `Estimate`. Use it as a
    context manager, which clears the line on exit. A nested one takes over the line and continues the elapsed time. An
    activity that lasts a second also shows its latest `ProgressStep` and `ProgressCount`.
    """

    def __init__(self, enabled: bool = True, clock: Callable[[], float] = time.monotonic) -> None:
        self._is_enabled = enabled
        self._is_logged = not _is_terminal(sys.stderr) or os.environ.get("TERM") == "dumb"
        self._clock = clock
        self._doing = ""
        self._estimate = Estimate()
        self._doing_since = clock()
        self._step = ""
        self._count = ""
        self._step_estimate = Estimate()
        self._started: float = next((progress._started for progress in _LINE.active if progress._is_enabled), clock())
        self._done = threading.Event()
        # A thread keeps the elapsed time moving during one long query.
        self._thread = threading.Thread(target=self._run, name="progress", daemon=True)

    def __call__(self, doing: str) -> None:
        if not self._is_enabled:
            return
        now = self._clock()
        with _LINE.lock:
            if isinstance(doing, ProgressCount):
                self._count = doing
                self._step_estimate.record(doing, now)
            elif isinstance(doing, ProgressStep):
                self._step = doing
                self._count = ""
                self._step_estimate.record(doing, now)
            else:
                self._doing = doing
                self._doing_since = now
                self._step = self._count = ""
                self._estimate.record(doing, now)

    def __enter__(self) -> Self:
        with _LINE.hidden():
            if not any(progress._is_enabled for progress in _LINE.active):
                _LINE.logged_at = self._started
            _LINE.active.append(self)
        if self._is_enabled:
            LISTENERS.append(self)
            # A limit on processes can forbid the thread. The command then runs without showing its progress.
            with contextlib.suppress(RuntimeError):
                self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        with _LINE.hidden():
            _LINE.active.remove(self)
        if self._is_enabled:
            LISTENERS.remove(self)
        self._done.set()
        if self._thread.is_alive():
            self._thread.join()

    def refresh(self) -> None:
        """Write the line if it is due."""
        with _LINE.lock:
            if not self._is_enabled or _LINE.active[-1:] != [self] or self._seconds_until_due() > 0:
                return
            if self._is_logged:
                _LINE.logged_at = self._clock()
                complain("".join(self._text()))
            else:
                # Shorten the activity if needed, so that the times stay visible.
                activity, times = self._text()
                width = _width_of(sys.stderr) - 1
                _LINE.show((activity[: max(0, width - len(times))] + times)[:width])

    def _run(self) -> None:
        while not self._done.wait(max(_REFRESH, self._seconds_until_due())):
            self.refresh()

    def _seconds_until_due(self) -> float:
        due = _LINE.logged_at + LOG_INTERVAL if self._is_logged else self._started + PATIENCE
        return due - self._clock()

    def _text(self) -> tuple[str, str]:
        """Return the two parts of the line: the activity and the times."""
        from momlint.findings.masking import mask

        now = self._clock()
        parts = [self._doing]
        estimate = self._estimate.text(now)
        if (self._step or self._count) and now - self._doing_since >= PATIENCE:
            parts = [self._count, self._step, self._doing]
            estimate = estimate or self._step_estimate.text(now)
        doing = "; ".join(filter(None, parts))
        activity = f"momlint: {printable(mask(doing)) or 'working'}".encode("ascii", "replace").decode()
        return activity, f" ({int(now - self._started)} s{estimate})"

"""Implements ``check --watch``: repeats the check whenever an input changes.

It polls file names, times and sizes. Polling a few files is cheap, and also works on network drives, in containers and
in virtual machines, where change notifications may be missing.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NoReturn, TypeAlias

from momlint.base.access import CONFIGURATIONS
from momlint.base.drives import relative_path
from momlint.readers.inputs.discovery import discover

#: The minimum number of seconds between polls. The pause grows so that polling uses at most a tenth of the time.
PAUSE = 0.3
_SHARE = 10
#: The maximum number of subfolders listed for each folder that holds watched files.
_MAX_FOLDERS = 200

#: The state of a file (modification time, size, inode) or of a folder (entry names). None means missing.
Seen: TypeAlias = "tuple[int, int, int] | tuple[str, ...] | None"


@dataclass(slots=True)
class Watched:
    """The files and folders to poll.

    `paths` come from the command line, and `files` were read by the last check. Changes to the check's own outputs,
    `written`, are ignored.
    """

    paths: tuple[str, ...]
    named: tuple[str, ...] = ()
    written: frozenset[str] = frozenset()
    files: set[str] = field(default_factory=set)

    def look(self) -> dict[str, Seen]:
        """Return the current state of each watched file and folder."""
        files = {*self.files, *self.named, *discover.looked_at(self.paths), *self._configurations()}
        seen: dict[str, Seen] = {file: _of_file(file) for file in files if os.path.realpath(file) not in self.written}
        # A new file in one of these folders could match an `include`.
        for folder in {os.path.dirname(file) or os.curdir for file in self.files}:
            seen.update(self._names(folder))
        return seen

    def _configurations(self) -> Iterator[str]:
        """Yield every path at which a configuration file would apply, whether or not it exists."""
        start = Path(os.path.abspath(self.paths[0]))
        return (str(folder / name) for folder in (start, *start.parents) for name in CONFIGURATIONS)

    def _names(self, folder: str, *, with_inner: bool = True) -> Iterator[tuple[str, Seen]]:
        try:
            entries = [entry for entry in os.scandir(folder) if self._is_relevant(entry)]
            inner = sorted(entry.path for entry in entries if entry.is_dir())[:_MAX_FOLDERS] if with_inner else []
        except OSError:
            yield folder + os.sep, None
            return
        yield folder + os.sep, tuple(sorted(entry.name for entry in entries))
        for name in inner:
            yield from self._names(name, with_inner=False)

    def _is_relevant(self, entry: os.DirEntry[str]) -> bool:
        """Return whether to watch a folder entry. Hidden files, temporary files and reports are ignored."""
        return not (
            entry.name.startswith(".")
            or entry.name.endswith(("~", ".part", ".tmp", ".swp"))
            or os.path.realpath(entry.path) in self.written
        )


def _of_file(file: str) -> Seen:
    try:
        seen = os.stat(file)
    except (OSError, ValueError):
        return None
    return seen.st_mtime_ns, seen.st_size, seen.st_ino


def watch(
    watched: Watched,
    once: Callable[[], Collection[str]],
    say: Callable[[str], None],
    pause: float = PAUSE,
) -> NoReturn:
    """Call `once` now and after every change, until interrupted.

    `once` runs the check and returns the files that it read. `say` receives status messages.
    """
    while True:
        before = watched.look()
        started = time.time_ns()
        watched.files = set(once())
        now = watched.look()
        # Check again at once if a file changed during the check.
        if _has_changed(before, now, started):
            continue
        files = sum(1 for file in watched.files if os.path.exists(file))
        say(f"watching {files} {'file' if files == 1 else 'files'} for changes; press Ctrl-C to stop")
        changed = _wait(watched, now, pause)
        say(f"{_summarise(changed)} changed")


def _has_changed(before: Mapping[str, Seen], now: Mapping[str, Seen], started: int) -> bool:
    """Return whether a known path differs, or a newly watched file was modified after the time `started`."""
    for name, seen in now.items():
        is_changed = seen != before[name] if name in before else _is_newer(seen, started)
        if is_changed:
            return True
    return False


def _is_newer(seen: Seen, started: int) -> bool:
    when = seen[0] if seen else 0
    return isinstance(when, int) and when > started


def _wait(watched: Watched, known: Mapping[str, Seen], pause: float) -> list[str]:
    """Wait until the files differ from `known` and have stopped changing. Return the changed paths, sorted."""
    last = dict(known)
    while True:
        begun = time.monotonic()
        now = watched.look()
        if now != known and now == last:
            return sorted(name for name in {*known, *now} if known.get(name) != now.get(name))
        last = now
        time.sleep(max(pause, _SHARE * (time.monotonic() - begun)))


def _summarise(changed: Sequence[str]) -> str:
    """Summarise the changed paths, as in ``topology.yaml and 2 more``. Prefer files to folders."""
    names = [name for name in changed if not name.endswith(os.sep)] or list(changed)
    first = relative_path(names[0]) if os.path.isabs(names[0]) else names[0]
    return first if len(names) == 1 else f"{first} and {len(names) - 1} more"

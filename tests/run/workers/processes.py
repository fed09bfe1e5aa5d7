"""Inspect processes through /proc."""

from __future__ import annotations

from pathlib import Path

#: Runs momlint with SIGINT enabled. Background shell jobs and their children ignore it by default.
INTERRUPTIBLE = (
    "import signal, sys\n"
    "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
    "if hasattr(signal, 'SIGHUP'): signal.signal(signal.SIGHUP, signal.SIG_DFL)\n"
    "from momlint.cli import main\n"
    "sys.exit(main(sys.argv[1:]))\n"
)


def children() -> dict[int, int]:
    """Map every live process to its parent."""
    found = {}
    for folder in Path("/proc").iterdir():
        if folder.name.isdigit():
            try:
                rest = (folder / "stat").read_text().rsplit(")", 1)[1].split()
            except (FileNotFoundError, ProcessLookupError):
                continue  # the process has just exited
            if rest[0] != "Z":
                found[int(folder.name)] = int(rest[1])
    return found


def descendants(pid: int) -> set[int]:
    """Return the live descendants of a process."""
    parents = children()
    below = {pid}
    while True:
        more = {child for child, parent in parents.items() if parent in below} - below
        if not more:
            return below - {pid}
        below |= more


def is_running(pid: int) -> bool:
    """Return whether a process exists and is not a zombie."""
    return pid in children()

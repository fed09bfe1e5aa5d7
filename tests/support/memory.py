"""Measure the peak memory of the current process, on Linux."""

from pathlib import Path


def peak_bytes():
    """Return the peak resident size since this program started.

    `ru_maxrss` does not serve, because a process inherits it from its parent, and a pytest worker can be large.
    """
    fields = dict(line.split(":", 1) for line in Path("/proc/self/status").read_text().splitlines())
    return int(fields["VmHWM"].split()[0]) * 1024

"""Simulate a file that blocks when opened. A named pipe would not work, because momlint rejects it first."""

from __future__ import annotations

from pathlib import Path

#: The name suffix of the blocking file.
HANGING = "hangs.mom.yaml"

_SITE = f"""\
import os, sys, time, traceback

def hang(event, arguments):
    if event == "open" and isinstance(arguments[0], str) and arguments[0].endswith({HANGING!r}):
        # The driver also opens a topology file, to find its `deployment` and its tables. Only the check must hang.
        if not any(frame.f_code.co_name in ("units_of", "_mentions") for frame, _ in traceback.walk_stack(None)):
            time.sleep(10_000)

def hang_on_text(path, split=os.path.split):
    # A Spark worker receives the text, and opens no file. It still resolves the path.
    if str(path).endswith({HANGING!r}):
        callers = [frame.f_code.co_name for frame, _ in traceback.walk_stack(sys._getframe())]
        if "check_on_worker" in callers:
            time.sleep(10_000)
    return split(path)

sys.addaudithook(hang)
os.path.split = hang_on_text
"""


def hanging_site(folder: Path) -> str:
    """Create and return a folder that, on PYTHONPATH, makes Python block when it opens a `HANGING` file."""
    site = folder / "site"
    site.mkdir()
    (site / "sitecustomize.py").write_text(_SITE)
    return str(site)

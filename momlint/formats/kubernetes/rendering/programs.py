"""Runs a renderer on a private copy of its input, with limits and without the user's environment."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from momlint.base.clock import with_timer_paused
from momlint.base.phrasing import phrase
from momlint.base.process_limit import POLL_SECONDS, ProcessLimit
from momlint.base.read_cache import once_per_run
from momlint.formats.kubernetes.rendering.errors import reason

MAX_SECONDS = 20
MAX_OUTPUT = 20_000_000
#: Applies on Linux only.
MAX_MEMORY = 1_000_000_000
_HELM_HELP = (
    "make `helm template` succeed, such as with `--values FILE` or `helm dependency build`, or exclude the chart"
)


class RenderError(Exception):
    """Explains why a chart or overlay was not rendered."""

    def __init__(self, why: str, help_: str = "correct the error, or exclude the folder") -> None:
        super().__init__(why)
        self.help = help_


def run(command: Sequence[str], files: Mapping[str, bytes]) -> bytes:
    """Run a command in a folder that holds only `files`, and return its output. Raise `RenderError` on failure."""
    result = with_timer_paused(lambda: _run_once(tuple(command), tuple(files.items())))
    if isinstance(result, RenderError):
        raise result
    return result


@once_per_run
def _run_once(command: tuple[str, ...], files: tuple[tuple[str, bytes], ...]) -> bytes | RenderError:
    name = command[0]
    program = _installed(name)
    if program is None:
        return RenderError(phrase("not-installed", name=name), f"install `{name}` and add it to PATH")
    try:
        with tempfile.TemporaryDirectory(prefix="momlint-") as temporary:
            home = Path(temporary).resolve()
            for path, data in files:
                target = home / "input" / path
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(data)
            if _execute([program, *command[1:]], home) == 0:
                return (home / "output").read_bytes()
            errors = (home / "errors").read_text("utf-8", "replace").replace(f"{home / 'input'}{os.sep}", "")
            failure = phrase("program-failed", name=name, why=reason(errors, (data for _, data in files)))
            return RenderError(failure, _HELM_HELP) if name == "helm" else RenderError(failure)
    except OSError as error:
        return RenderError(
            phrase("program-not-run", name=name, why=error.strerror), f"check the installation of `{name}`"
        )
    except RenderError as error:
        return error


def _installed(name: str) -> str | None:
    """Find a program on PATH. Relative entries are skipped, because they lead into the checked repository."""
    file_name = f"{name}.exe" if os.name == "nt" else name
    names = (os.path.join(folder, file_name) for folder in os.get_exec_path())
    return next(filter(shutil.which, filter(os.path.isabs, names)), None)


def _execute(command: Sequence[str], home: Path) -> int:
    # With these folders, the program finds no Git, plugins, repositories or cluster credentials.
    environment = dict.fromkeys(("PATH", "HOME", "USERPROFILE", "APPDATA", "TMPDIR", "TEMP"), str(home))
    if os.name == "nt":
        environment["SYSTEMROOT"] = os.environ.get("SYSTEMROOT", "")
    with (home / "output").open("wb") as output, (home / "errors").open("wb") as errors:
        process = subprocess.Popen(
            command, cwd=home / "input", env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=errors
        )
        try:
            _limit_memory(process.pid)
            limit = ProcessLimit(process.pid, MAX_SECONDS)
            while not limit.is_reached():
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(POLL_SECONDS)
                if sum(os.fstat(stream.fileno()).st_size for stream in (output, errors)) > MAX_OUTPUT:
                    raise RenderError(phrase("output-too-large", limit=MAX_OUTPUT))
                if process.returncode is not None:
                    return process.returncode
            raise RenderError(phrase("renderer-timeout", limit=MAX_SECONDS))
        finally:
            process.kill()
            process.wait()


def _limit_memory(pid: int) -> None:
    if sys.platform != "linux":
        return
    # The program may have finished, and a system may lack or refuse the limit.
    with contextlib.suppress(ImportError, OSError, ValueError):
        import resource

        inherited = resource.getrlimit(resource.RLIMIT_DATA)[0]
        if inherited == resource.RLIM_INFINITY or inherited > MAX_MEMORY:
            resource.prlimit(pid, resource.RLIMIT_DATA, (MAX_MEMORY, MAX_MEMORY))

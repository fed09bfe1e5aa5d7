"""The command line. `main` is the entry point, and imports other modules only when a command needs them.

`momlint.cli.commands` declares the commands and their options. The other subpackages implement them, grouped by job.
`plan` and `simulate` have a module each. The remaining modules at this level are shared, such as `console` for output.
Start with `momlint.cli.app`.
"""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Sequence

from momlint.cli.exit_codes import FAULT, INTERRUPTED, OK
from momlint.version import __version__

__all__ = ["main"]

#: The number of allocations that triggers cyclic garbage collection. Python's default is 700.
_COLLECT_AFTER = 200_000


def main(argv: Sequence[str] | None = None) -> int:
    """Run momlint with `argv` (without the program name) and return the exit code.

    Invalid input never raises, and tracebacks appear only if ``MOMLINT_DEBUG`` is set. Without `argv`, use the
    arguments of the process and exit it afterwards.
    """
    if argv is not None:
        return _run(list(argv))
    # Objects created by imports stay alive, so collecting garbage during start-up only wastes time.
    gc.set_threshold(_COLLECT_AFTER, *gc.get_threshold()[1:])
    _fill_streams()
    code = _run(sys.argv[1:])
    _flush_streams()
    # Python collects garbage when it exits, which would take as long as a small check.
    gc.freeze()
    sys.exit(code)


def _fill_streams() -> None:
    """Open the null device for closed standard streams, so that no other file gets their descriptors."""
    for descriptor in (0, 1, 2):
        try:
            os.fstat(descriptor)
        except OSError:
            os.open(os.devnull, os.O_RDWR)


def _flush_streams() -> None:
    """Flush the output, and drop what a broken stream refuses. Python would otherwise change the exit code to 120."""
    for stream in (sys.stdout, sys.stderr):
        if stream is None or stream.closed:
            continue
        try:
            stream.flush()
        except OSError:
            # The code that wrote to this stream has already handled the error.
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def _run(arguments: list[str]) -> int:
    if arguments in (["--version"], ["-V"]):  # Answer before the slow imports.
        try:
            print(f"momlint {__version__}", flush=True)  # noqa: T201
        except BrokenPipeError:
            return OK
        except OSError as error:
            return _fail(FAULT, f"momlint: error: the version cannot be written: {error.strerror}")
        return OK

    # Stop pydantic from scanning every installed package for plug-ins.
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "__all__")

    # OpenBLAS would start one thread per core, which costs more time than it saves here.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

    from momlint.base.errors import InternalError, MomlintError
    from momlint.base.signals import Ended
    from momlint.cli.console import Progress
    from momlint.findings.masking.text import remembering_secrets

    try:
        with Progress(_shows_progress(arguments)), remembering_secrets():
            return _dispatch(arguments)
    except InternalError as error:
        return _internal_error(str(error))
    except MomlintError as error:
        return _fail(FAULT, f"momlint: error: {error}", *error.more)
    except KeyboardInterrupt:
        return _fail(INTERRUPTED, "momlint: interrupted")
    except Ended as end:
        return _fail(128 + end.number, f"momlint: terminated by signal {end.number}")
    except OSError as error:
        return _system_error(error)
    except Exception as error:  # noqa: BLE001  any remaining exception is a bug in momlint
        return _internal_error(f"{type(error).__name__}: {error}")


def _shows_progress(arguments: list[str]) -> bool:
    """Decide whether the whole command gets a progress line.

    Servers and watch mode are idle most of the time. typer prints help and completion without erasing the line.
    """
    if not arguments or arguments[0] in ("lsp", "studio") or arguments[0].startswith("-"):
        return False
    return not any(word in ("--quiet", "--watch", "--help") or word[:2] in ("-q", "-w", "-h") for word in arguments)


def _dispatch(arguments: list[str]) -> int:
    from momlint.cli.app import run

    if arguments[:1] == ["check"] and "--deletions" in arguments:
        from momlint.cli.checking.hook import with_plain_paths

        arguments = ["check", *with_plain_paths(arguments[1:])]
    return run(arguments)


def _internal_error(description: str) -> int:
    if os.environ.get("MOMLINT_DEBUG"):
        import traceback

        traceback.print_exc()
    first = description.splitlines()[0] if description else "no details"
    return _fail(
        FAULT,
        f"momlint: internal error: {first}",
        "This is a bug in momlint, not in your files. Please report it with the input that caused it. "
        "Set MOMLINT_DEBUG=1 to see the traceback.",
    )


def _system_error(error: OSError) -> int:
    """Report an operating system error, such as a full disk or a deleted folder, and return the exit code."""
    if os.environ.get("MOMLINT_DEBUG"):
        import traceback

        traceback.print_exc()
    try:
        os.getcwd()
    except OSError:
        return _fail(FAULT, "momlint: error: the current folder no longer exists; change to another folder")
    file_prefix = f"{error.filename}: " if error.filename else ""
    return _fail(FAULT, f"momlint: error: {file_prefix}system error: {error.strerror or error or type(error).__name__}")


def _fail(code: int, *lines: str) -> int:
    from momlint.cli.console import complain

    complain(*lines)
    return code

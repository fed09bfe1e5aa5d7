"""Implements ``momlint studio``: serves a topology editor to the browser."""

from __future__ import annotations

import os

from momlint.base.errors import UsageError
from momlint.base.extras import install_advice
from momlint.cli import exit_codes
from momlint.cli.console import Progress, complain, write
from momlint.cli.report_files import note_printer
from momlint.run.checking import Run
from momlint.run.options import Arguments

#: The initial content of a new file.
_START = "momlint: 1\nname: {name}\nbrokers:\n  a:\n"


def studio(arguments: Arguments, port: int, *, opens: bool) -> int:
    """Serve the editor for a folder, a file or a new topology until Ctrl-C, and return the exit code.

    Port 0 selects a free port. `opens` also starts a browser.
    """
    (path,) = arguments.paths
    is_new = path.endswith((".yaml", ".yml")) and not os.path.lexists(path)
    with Progress(not arguments.quiet):
        run = Run(arguments, note_printer(arguments))
        options, files, failures = run.options, run.inputs.files, run.inputs.failures
    if is_new:
        parent = os.path.dirname(path) or os.curdir
        if not os.path.isdir(parent):
            raise UsageError(f"{path}: there is no folder {parent}")
        files, failures = [path], []
    if failures:
        raise UsageError(failures[0])
    if path == "-":
        raise UsageError("the studio cannot read standard input; pass a file or folder")
    if not files:
        raise UsageError(f"{path}: found no topology or broker configuration")
    file = files[0] if len(files) == 1 else os.path.normpath(path)
    try:
        from momlint.tools.studio.server import address, listen, new_token, serve
    except ImportError as error:
        raise UsageError(f"the studio needs {error.name}; {install_advice('studio')}") from error
    from momlint.source.quoting import yaml_name
    from momlint.tools.studio.session import StudioSession

    name = os.path.basename(file).partition(".")[0]
    try:
        with Progress(not arguments.quiet) as progress:
            progress(f"checking and drawing {file}")
            session = StudioSession(
                file, options, _START.format(name=yaml_name(name)).encode() if is_new else None, files
            )
    except OSError as error:
        raise UsageError(f"{file}: {error.strerror or error}") from error
    try:
        listening = listen(port)
    except (OSError, OverflowError) as error:
        raise UsageError(f"--port {port}: {getattr(error, 'strerror', None) or error}") from error
    token = new_token()
    place = address(listening, token)
    write(f"{place}\n")
    if not arguments.quiet:
        complain("momlint: the studio is at the address above, for this machine only; press Ctrl-C to stop")
    if opens:
        import webbrowser

        webbrowser.open(place)
    try:
        serve(session, listening, token)
    except KeyboardInterrupt:
        pass
    finally:
        listening.close()
    changed = session.changed()
    if changed:
        complain(f"momlint: note: changes to {', '.join(changed)} were not saved")
    return exit_codes.OK

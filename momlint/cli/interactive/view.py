"""Implements ``momlint view``: writes an HTML report or an SVG diagram."""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Sequence
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import reason
from momlint.base.errors import UsageError
from momlint.cli import exit_codes
from momlint.cli.console import Progress, complain, read_stdin, refuse_input, write
from momlint.cli.report_files import note_printer
from momlint.cli.topologies import full_name, index_of, input_files
from momlint.readers.inputs.discovery import discover
from momlint.run.checking import Run
from momlint.run.options import Arguments
from momlint.run.settings import did_you_mean

if TYPE_CHECKING:
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.tools.view.diagram import DrawnPath, Picture


class Drawing(NamedTuple):
    """The topology, failure scenario and path that ``--svg`` draws. `None` means that an option was not given."""

    topology: str | None = None
    colour: str | None = None
    source: str | None = None
    dest: str | None = None


class _NamedFailure:
    """The values of ``--fail``. Among several topologies, they apply to those that know them."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = names
        self._errors: list[UsageError] = []

    def within(self, opened: Opened, loaded: LoadedTopology) -> Sequence[str]:
        """Return the elements of one topology that fail, as ``trace`` finds them."""
        from momlint.tools.flow.topology import OpenedTopology

        part = OpenedTopology(opened, loaded)
        if not part.brokers or loaded.content is not None:
            return ()
        try:
            if part.bridged:
                from momlint.answers.bridged.routes import BridgedAnswers
                from momlint.cli.queries import bridged_failures

                return bridged_failures.failed_names(part, BridgedAnswers(part.topology), self._names)
            from momlint.answers.routed.routes import RoutedAnswers
            from momlint.cli.queries import routed

            return routed.failed_names(RoutedAnswers(part.topology), self._names)
        except UsageError as error:
            self._errors.append(error)
            return ()

    def require_in(self, pictures: Sequence[Picture]) -> None:
        """Raise `UsageError` if there are names, and no diagram shows their failure."""
        if self._names and all(picture.asked is None for picture in pictures):
            raise self._errors[0] if self._errors else UsageError("--fail: this diagram cannot show failures")


def view(arguments: Arguments, drawing: Drawing | None, fail: Sequence[str] = ()) -> int:
    """Write the HTML report, or an SVG if `drawing` is given. Return 2 if a file is unreadable, or else 0."""
    if drawing is not None and (drawing.source is None) != (drawing.dest is None):
        raise UsageError("--from and --to must be used together")
    if drawing is not None and drawing.colour is not None and fail:
        raise UsageError("--scenario and --fail both select a failure scenario; choose one")
    run = Run(arguments, note_printer(arguments))
    options, files, failures = run.options, run.inputs.files, run.inputs.failures
    outputs = [("--output", arguments.output)]
    refuse_input(outputs, run.inputs.all_files())
    piped = {}
    if discover.STDIN in files:
        files = [options.stdin_name if file == discover.STDIN else file for file in files]
        piped[options.stdin_name] = read_stdin(options.max_bytes)
    from momlint.tools.view.gathering import PageOptions, gather
    from momlint.tools.view.image import svg
    from momlint.tools.view.page import page, title_of

    wanted: tuple[tuple[str, str], ...] = ()
    if drawing is not None and drawing.source is not None and drawing.dest is not None:
        wanted = ((drawing.source, drawing.dest),)
    with Progress(not arguments.quiet) as progress, run.inputs.reading():
        looking = PageOptions()
        if drawing is not None:
            is_one_case = drawing.colour is None and not wanted
            looking = PageOptions(part=drawing.topology, is_overview=not (wanted or fail), is_one_case=is_one_case)
        failure = _NamedFailure(fail)
        looking = looking._replace(failed=failure.within if fail else None)
        gathered = gather(files, options, piped, wanted, looking=looking, progress=progress)
    gathered.report.failures[:0] = failures
    refuse_input(outputs, chain(gathered.report.sources, input_files(gathered.places.units)))
    if drawing is None:
        failure.require_in(gathered.pictures)
        text = page(gathered, title_of(gathered))
    else:
        picture = _chosen(gathered.pictures, drawing)
        failure.require_in([picture])
        state = picture.asked if fail else _state(picture, drawing.colour)
        if drawing.source is not None:
            state = state or 0
        text = svg(picture, state, _chosen_path(picture, state or 0, drawing))
    if arguments.output is None and sys.stdout is not None and not sys.stdout.closed and sys.stdout.isatty():
        _write_temporary(text, ".html" if drawing is None else ".svg")
    else:
        write(text, arguments.output, force=arguments.force)
    for warning in dict.fromkeys(drawn.warning for drawn in gathered.pictures if drawn.warning):
        complain(f"momlint: warning: {warning}")
    for error in gathered.report.failures:
        complain(f"momlint: error: {error}")
    return exit_codes.FAULT if gathered.report.failures else exit_codes.OK


def _write_temporary(text: str, suffix: str) -> None:
    """Write `text` to a new temporary file and print its address, because the markup would flood a terminal."""
    try:
        file = Path(tempfile.mkdtemp(prefix="momlint-view-"), f"report{suffix}")
    except OSError as error:
        raise UsageError(f"cannot create a temporary file: {reason(error)}; name a file with --output") from error
    write(text, str(file))
    write(f"Wrote {file.absolute().as_uri()}\nOpen it in a browser, or choose another file with --output.\n")


def _chosen(pictures: list[Picture], drawing: Drawing) -> Picture:
    drawn = [picture for picture in pictures if picture.brokers]
    names = [picture.name for picture in drawn]
    if not drawn:
        raise UsageError("there is nothing to draw here: no topology has brokers or sites")
    if drawing.topology is None:
        if len(drawn) > 1:
            raise UsageError(f"found several topologies; choose one with --topology: {', '.join(names)}")
        return drawn[0]
    name = drawing.topology
    if name not in names:
        raise UsageError(f"there is no topology `{name}` to draw{did_you_mean(name, names)}")
    return drawn[names.index(name)]


def _state(picture: Picture, colour: str | None) -> int | None:
    if colour is None:
        return None
    numbers = [number for number, state in enumerate(picture.states) if state.kind != "supposed" and state.name]
    return numbers[index_of(colour, [picture.states[number].name for number in numbers], "--scenario", "scenario")]


def _drawn_name(picture: Picture, name: str, option: str) -> str:
    """Return the name in the diagram for an id, an unambiguous deployed name or a short name."""
    name = full_name(name, [*(broker.id for broker in picture.brokers), *picture.names.aliases], option)
    id_, *others = picture.names.aliases.get(name, [name])
    return name if others else picture.names.shown(id_)


def _chosen_path(picture: Picture, state: int, drawing: Drawing) -> DrawnPath | None:
    if drawing.source is None or drawing.dest is None:
        return None
    names = [broker.id for broker in picture.brokers]
    tail = index_of(_drawn_name(picture, drawing.source, "--from"), names, "--from", picture.noun.singular)
    head = index_of(_drawn_name(picture, drawing.dest, "--to"), names, "--to", picture.noun.singular)
    for pair in (*picture.routes, *picture.pairs):
        if (pair.tail, pair.head) == (tail, head):
            delivery = pair.others.get(state, pair.usual)
            return picture.ways[delivery.ways[0]] if delivery.ways else None
    raise UsageError(f"no message goes from {drawing.source} to {drawing.dest} here")

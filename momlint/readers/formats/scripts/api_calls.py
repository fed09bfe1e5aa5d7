"""Turns the recorded calls of a script into set-ups, one for each broker.

A call's guards are the undecidable conditions around it. An *unlikely* call lies on a path that the script normally
does not take, such as an error handler.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from momlint.base.hosts import is_loopback
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.scripts import http_calls
from momlint.readers.formats.scripts.certainty import open_guards, selects_subcommand, shared_subcommand, undecided
from momlint.readers.formats.scripts.history import TOOL, History
from momlint.readers.formats.scripts.shell.disk import REMOTE
from momlint.readers.formats.scripts.shell.parameters import ARGUMENT
from momlint.readers.formats.scripts.shell.state import ProgramCall, Shell
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.setups import Setup, plain_value
from momlint.source.values import Scalar

#: The number of characters that all calls of a script may read from files. Further files count as unknown.
MAX_BODIES = 10_000_000

#: Programs that run a tool once with the given arguments.
_RUNNER = re.compile(r"python[\d.]*|(?:docker|podman)(?:-compose)?|kubectl")


@dataclass
class Translation:
    """The set-ups of a script. `done` holds the ids of the calls that were understood, and `inputs` what they read."""

    setups: list[Setup] = field(default_factory=list)
    done: set[int] = field(default_factory=set)
    inputs: list[Str] = field(default_factory=list)
    size: int = 0


def translate(shell: Shell, caller: str = "") -> Translation:
    """Translate the calls of a shell that runs in the service `caller`, or on the user's machine."""
    result, history = Translation(), History(shell)
    found = [(call, setup) for call in shell.calls for setup in _translate_call(shell, history, call, result)]
    _remove_uncertain(found, shell.products.scripts.queries)
    unlikely = [
        (call, setup) for call in shell.unlikely for setup in _translate_call(shell, history, call, Translation())
    ]
    for call, setup in found + unlikely:
        _address(setup, call, caller)
    _report_moved_targets(found)
    previous = None
    for call, setup in [*found, *_further_links(unlikely, [setup for _, setup in found])]:
        key = (setup.product, setup.container, setup.host, setup.port, setup.name, setup.aliases, call.state.target)
        # Different addresses may reach one broker, so only consecutive calls are merged.
        if key == previous:
            result.setups[-1].requests += setup.requests
            result.setups[-1].problems += setup.problems
        elif setup.requests or setup.problems:
            previous = key
            result.setups.append(setup)
    for setup in result.setups:
        link = next(filter(setup.api.is_remote_end, setup.requests), None)
        if link and link.method != "DELETE" and (name := link.at.with_value(setup.container or setup.host).unset):
            message = phrase("call-target-depends-on", name=name)
            setup.problems.append(link.at.problem(message, f"name the broker, or pass `--var {name}=VALUE`"))
    return result


def link_calls(shell: Shell) -> list[ProgramCall]:
    """Return the calls that can create a link, whatever their conditions are."""
    result, history = Translation(), History(shell)
    return [
        call
        for call in shell.calls
        if any(
            request.method != "DELETE" and setup.api.may_link(request)
            for setup in _translate_call(shell, history, call, result)
            for request in setup.requests
        )
    ]


def _translate_call(shell: Shell, history: History, call: ProgramCall, result: Translation) -> list[Setup]:
    """Translate one call to set-ups, and record in `result` that it was understood, and what it has read."""
    scripts, pattern = shell.products.scripts, re.compile(TOOL % shell.products.tool_pattern)
    # Find the first word that names a tool. A runner such as `docker run IMAGE` may precede it.
    tools = (pattern.fullmatch(posixpath.basename(word.value)) for word in call.words)
    index, tool = next(((index, match[1]) for index, match in enumerate(tools) if match), (0, ""))
    inner, inputs = call._replace(words=call.words[index:]), []

    def read(name: str) -> Str:
        content = call.stdin if name in ("-", "/dev/stdin") else call.state.read(name, shell.disk)
        if content is None and name.startswith("/"):
            content = shell.disk.read(REMOTE + name)  # The script may be meant to run on the broker's host.
        result.size += len(content.value) if content else 0
        if result.size > MAX_BODIES or (name != "-" and history.may_be_edited(call, name)):
            content = None
        inputs.append(content or call.words[0].with_value("").doubted(call.words[0]))
        return inputs[-1]

    def read_known(name: Scalar) -> Scalar | None:
        content = read(name.value)
        return None if content.doubt else content.scalar()

    if not tool:
        return []
    if tool in ("curl", "wget"):
        setups = [*http_calls.translate(inner, read, [*map(load, scripts.apis)])]
    else:
        words = history.with_presets(call, tool, [word.scalar() for word in inner.words])
        setups = [*filter(None, [load(scripts.tools[tool])(words, read_known)])]
    if call.words[-1].text == f"${{{ARGUMENT}1}}" and not re.search(r"set_|import|declare|curl|wget", call.line):
        return []  # The script only passes its arguments on.
    if index and not _RUNNER.fullmatch(call.program):
        # An unknown program runs the tool, so it may do so any number of times.
        for setup in setups:
            if setup.problems or any(map(setup.api.routes, setup.requests)):
                message = phrase("command-context-unknown")
                setup.problems = [setup.at.problem(message, "call the tool directly or in a loop")]
            setup.requests = setup.api.doubts(setup.requests)
        setups = [setup for setup in setups if setup.problems or setup.requests]
    if setups or (not index and tool in scripts.tools):
        result.done.add(id(call))
        result.inputs += inputs
    return setups


def _address(setup: Setup, call: ProgramCall, caller: str) -> None:
    """Point a local call at the container or machine in which it runs."""
    target = call.state.target
    if setup.host == "${HOSTNAME}":
        setup.host = "localhost"
    # In a container or on another machine, a missing or loopback host means that container or machine.
    if (target.container or target.host) and (not setup.host or is_loopback(setup.host)):
        setup.container, setup.host, setup.port = target.container, http_calls.host_name(target.host), None
        setup.compose_name, setup.compose_path = target.compose_name, target.compose_path
        qualifiers = ".".join(filter(None, (target.namespace, target.context)))
        setup.aliases = frozenset([f"{target.container}.{qualifiers}"] if qualifiers else ())
    else:
        setup.caller = caller
        if target.container and not setup.api.has_links:  # The host is on the network of that container's project.
            setup.compose_name, setup.compose_path = target.compose_name, target.compose_path


def _report_moved_targets(found: Sequence[tuple[ProgramCall, Setup]]) -> None:
    """Report the calls that define links on one broker name, but may reach different brokers.

    That happens if the script changes its context, tunnel, port or machine between the calls.
    """
    selections: dict[object, object] = {}
    for call, setup in found:
        target = call.state.target
        # Check the calls that run in a container or on another machine, and the calls to a local address.
        if setup.defines_links and (any(target) or not setup.host or is_loopback(setup.host)):
            name = setup.container, setup.host, setup.port, setup.name, target.namespace, target.compose_name
            ports = re.findall(r"(?:localhost|127\.0\.0\.1):(\d+)/", call.line) if any(target) else []
            selection = target.selection, call.state.selection(), call.switch, {*ports} - {str(setup.api.port)}
            if selections.setdefault(name, selection) != selection:
                help_ = "address each broker by its own host name, or check the brokers' exported definitions"
                setup.requests, setup.problems = [], [setup.at.problem(phrase("call-target-changes"), help_)]


def _further_links(
    unlikely: Sequence[tuple[ProgramCall, Setup]], made: Sequence[Setup]
) -> Iterator[tuple[ProgramCall, Setup]]:
    """Report the unlikely calls that can add a route, unless the script makes the same request anyway."""

    def effects(setup: Setup) -> set[str]:
        adding = (request for request in setup.requests if request.method != "DELETE" and setup.api.routes(request))
        places = setup.container, setup.host, setup.port
        return {repr((places, [part.value for part in new.path], plain_value(new.body))) for new in adding}

    known = {effect for setup in made for effect in effects(setup)} if unlikely else set()
    reported = {problem.span for setup in made for problem in setup.problems}
    for call, setup in unlikely:
        if not setup.api.has_links:
            setup.requests = setup.api.doubts(setup.requests)
            yield call, setup
        elif not effects(setup) <= known or any(problem.span not in reported for problem in setup.problems):
            help_ = "export the broker's resulting configuration and check that file, then exclude this script"
            setup.requests, setup.problems = [], [setup.at.problem(phrase("link-after-failure"), help_)]
            yield call, setup


def _remove_uncertain(found: Sequence[tuple[ProgramCall, Setup]], queries: str) -> None:
    """Keep only the links that exist whatever the undecidable conditions are, and report the others."""
    adding = [
        call
        for call, setup in found
        if any(request.method != "DELETE" and setup.api.routes(request) for request in setup.requests)
    ]
    assumed = shared_subcommand(adding or [call for call, setup in found if not setup.api.has_links])
    created = set()
    for call, setup in found:
        requests, setup.requests = setup.requests, []
        for request in requests:
            name, removes = setup.api.name_of(request), request.method == "DELETE"
            guards = open_guards(call, assumed, name, queries)
            may_be_absent = name not in created or not setup.api.has_links
            # Skip a conditional removal that only cleans up, or that belongs to another subcommand.
            if guards and removes and (may_be_absent or any(map(selects_subcommand, guards))):
                continue
            if guards and (removes or setup.api.routes(request)):
                setup.problems.append(undecided(call, guards[0]))
            if not guards or removes or not setup.api.routes(request):
                setup.requests.append(request._replace(is_certain=request.is_certain and not guards))
                if guards and setup.api.has_links:
                    setup.requests += setup.api.doubts([request])
                if not removes:
                    created.add(name)

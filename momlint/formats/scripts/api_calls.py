"""Turns the recorded calls of a script into set-ups, one for each broker."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from momlint.base.hosts import is_loopback
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.formats.scripts import http_calls
from momlint.formats.scripts.certainty import open_guards, selects_subcommand, shared_subcommand, undecided
from momlint.formats.scripts.shell.disk import REMOTE
from momlint.formats.scripts.shell.parameters import ARGUMENT
from momlint.formats.scripts.shell.patterns import matches
from momlint.formats.scripts.shell.state import Call, Shell
from momlint.formats.scripts.shell.strings import MARKER, Str
from momlint.formats.setups import Setup
from momlint.source.values import Scalar

#: The number of characters that all calls of a script may read from files. Further files count as unknown.
MAX_BODIES = 10_000_000

_TOOL = r"(%s|curl|wget)(?:\.py|\.bat|-ng|-?v?2)?"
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
    result = Translation()
    found = [(call, setup) for call in shell.calls for setup in _setups(shell, call, result)]
    _remove_uncertain(found, shell.products.scripts.queries)
    previous = None
    for call, setup in found:
        _address(setup, call, caller)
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


def link_calls(shell: Shell) -> list[Call]:
    """Return the calls that can create a link, whatever their conditions are."""
    result = Translation()
    return [
        call
        for call in shell.calls
        if any(
            request.method != "DELETE" and setup.api.may_link(request)
            for setup in _setups(shell, call, result)
            for request in setup.requests
        )
    ]


def _setups(shell: Shell, call: Call, result: Translation) -> list[Setup]:
    scripts, pattern = shell.products.scripts, re.compile(_TOOL % shell.products.tool_pattern)
    tools = (pattern.fullmatch(posixpath.basename(word.value)) for word in call.words)
    index, tool = next(((index, match[1]) for index, match in enumerate(tools) if match), (0, ""))
    inner, inputs = call._replace(words=call.words[index:]), []

    def read(name: str) -> Str:
        content = call.stdin if name in ("-", "/dev/stdin") else call.state.read(name, shell.disk)
        if content is None and name.startswith("/"):
            content = shell.disk.read(REMOTE + name)  # The script may be meant to run on the broker's host.
        result.size += len(content.value) if content else 0
        content = content if result.size <= MAX_BODIES else None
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
        setups = [*filter(None, [load(scripts.tools[tool])([word.scalar() for word in inner.words], read_known)])]
    if call.words[-1].text == f"${{{ARGUMENT}1}}" and not re.search(r"set_|import|declare|curl|wget", call.line):
        return []  # The script only passes its arguments on.
    if _selects_connector_file(shell, call):
        setups = []
    if index and not _RUNNER.fullmatch(call.program):
        setups = [setup for setup in setups if setup.problems or any(map(setup.api.routes, setup.requests))]
        for setup in setups:
            message = phrase("command-context-unknown")
            setup.requests, setup.problems = [], [setup.at.problem(message, "call the tool directly or in a loop")]
    if setups or (not index and tool in scripts.tools):
        result.done.add(id(call))
        result.inputs += inputs
    return setups


def _selects_connector_file(shell: Shell, call: Call) -> bool:
    """Return whether an unknown value selects one of the repository's connector files, which are checked anyway."""
    names = [word.value[1:] for word in call.words if word.value.startswith("@") and not word.known]
    if not names or "/connectors" not in call.line:
        return False
    folder, pattern = posixpath.split(call.state.path(MARKER.sub("*", names[0])))
    return any(one.endswith(".json") and matches(one, pattern) for one in shell.disk.names(shell.disk.locate(folder)))


def _address(setup: Setup, call: Call, caller: str) -> None:
    """Point a local call at the container or machine in which it runs."""
    target = call.state.target
    if setup.host == "${HOSTNAME}":
        setup.host = "localhost"
    if (target.container or target.host) and (not setup.host or is_loopback(setup.host)):
        setup.container, setup.host, setup.port = target.container, http_calls.host_name(target.host), None
        setup.compose_name, setup.compose_path = target.compose_name, target.compose_path
        qualifiers = ".".join(filter(None, (target.namespace, target.context)))
        setup.aliases = frozenset([f"{target.container}.{qualifiers}"] if qualifiers else ())
    else:
        setup.caller = caller


def _remove_uncertain(found: Sequence[tuple[Call, Setup]], queries: str) -> None:
    """Keep only the links that exist whatever the undecidable conditions are, and report the others."""
    adding = [
        call
        for call, setup in found
        if any(request.method != "DELETE" and setup.api.routes(request) for request in setup.requests)
    ]
    assumed = shared_subcommand(adding)
    created = set()
    for call, setup in found:
        requests, setup.requests = setup.requests, []
        for request in requests:
            name, removes = setup.api.name_of(request), request.method == "DELETE"
            guards = open_guards(call, assumed, name, queries)
            if guards and removes and (name not in created or any(map(selects_subcommand, guards))):
                continue
            if guards and (removes or setup.api.routes(request)):
                setup.problems.append(undecided(call, guards[0]))
            if not guards or removes or not setup.api.routes(request):
                setup.requests.append(request)
                created.update([] if removes else [name])

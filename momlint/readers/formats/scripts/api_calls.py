"""Turns the recorded calls of a script into set-ups, one for each broker.

`translate_http` translates the calls of ``curl`` and ``wget`` to the management APIs of the products. `History` looks
up the effects of the calls that precede a call, and examines each of them once.

A call's guards are the undecidable conditions around it. An *unlikely* call lies on a path that the script normally
does not take, such as an error handler.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NamedTuple, Protocol
from urllib.parse import unquote

from momlint.base.hosts import is_loopback
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import ApiRequest, is_harmless
from momlint.readers.formats.scripts.certainty import (
    not_modelled,
    open_guards,
    selects_subcommand,
    shared_subcommand,
    undecided,
)
from momlint.readers.formats.scripts.shell.arithmetic import integer
from momlint.readers.formats.scripts.shell.expansion import ARGUMENT
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import REMOTE, ProgramCall, Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.setups import Api, Setup, plain_value
from momlint.readers.formats.strings import unknown_value
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Value

#: The number of characters that all calls of a script may read from files. Further files count as unknown.
MAX_BODIES = 10_000_000

#: Programs that run a tool once with the given arguments.
_RUNNER = re.compile(r"python[\d.]*|(?:docker|podman)(?:-compose)?|kubectl")

#: The options of curl that send a body. `CommandOptions` takes alternative names in one string.
_DATA = "d data data-binary data-ascii json"
#: A URL such as ``http://guest@[::1]:15672/api/queues?page=1``. The scheme, the login and the port are optional.
_URL = re.compile(r"(?:[^/]*://)?(?:[^/]*@)?(?P<host>\[[^\]]*\]|[^/:]*)(?::(?P<port>[^/]*))?(?P<path>[^?#]*)")

#: The names of the programs that may call a broker. ``%s`` stands for the tools of the products.
TOOL = r"(%s|curl|wget)(?:\.py|\.bat|-ng|-?v?2)?"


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
        setups = [*translate_http(inner, read, [*map(load, scripts.apis)])]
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
        setup.container, setup.host, setup.port = target.container, host_name(target.host), None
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


class _HttpRequest(NamedTuple):
    """An HTTP request. A `body` with a doubt is unknown."""

    method: str
    urls: list[Str]
    body: Str | None
    #: An option or a URL pattern that is not modelled.
    gap: str
    user: str | None = None


def translate_http(call: ProgramCall, read: Callable[[str], Str], apis: Sequence[Api]) -> Iterator[Setup]:
    """Yield a set-up for each URL of the call that changes a broker. `read` returns the content of a file."""
    method, urls, body, gap, user = _curl(call, read) if call.program == "curl" else _wget(call, read)
    if method in ("GET", "HEAD"):
        return
    for url in urls:
        if setup := _setup(call, method, url, body, apis):
            if gap and (setup.problems or any(map(setup.api.routes, setup.requests))):
                setup.requests, setup.problems = [], [not_modelled(call.words[0], gap)]
            setup.requests = [request._replace(user=user) for request in setup.requests]
            yield setup


def host_name(text: str) -> str:
    """Normalise a host name, but keep the spelling of an unknown variable."""
    return text if "${" in text else text.strip("[]").lower()


def _curl(call: ProgramCall, read: Callable[[str], Str]) -> _HttpRequest:
    """Return the request that a ``curl`` call sends. `read` returns the content of a file.

    Without ``-X``, an upload implies PUT. Other data implies POST, unless the call has ``-G``.
    """
    options = CommandOptions.of("curl", call.words[1:])
    parts = [read(option.value[1:]) if option.value.startswith("@") else option for option in options.all(_DATA)]
    parts += options.all("data-raw") + [read(option.value) for option in options.all("T upload-file")]
    parts += [
        read(option.value[6:].partition(";")[0])
        for option in options.all("F form")
        if option.value.startswith("file=@")
    ]
    if options.get("T upload-file"):
        default = "PUT"
    elif parts and not options.get("G get"):
        default = "POST"
    else:
        default = "GET"
    body = parts[0].join(parts, "&") if parts else None
    urls = options.operands + options.all("url")
    has_pattern = not options.get("g globoff") and any(re.search(r"\{[^}]*,|\[\w+-\w+", url.value) for url in urls)
    method, login = options.text("X request", default).upper(), options.get("u user")
    user = login.text.partition(":")[0] if login else None
    gap = options.gap or ("curl {...}" if has_pattern else "")
    return _HttpRequest(method, urls, body, gap, user)


def _wget(call: ProgramCall, read: Callable[[str], Str]) -> _HttpRequest:
    options = CommandOptions.of("wget", call.words[1:])
    body = read(file.value) if (file := options.get("body-file post-file")) else options.get("body-data post-data")
    return _HttpRequest(options.text("method", "POST" if body else "GET").upper(), options.operands, body, options.gap)


def _setup(call: ProgramCall, method: str, url: Str, body: Str | None, apis: Sequence[Api]) -> Setup | None:
    """Return the set-up for a request to one URL, or None if no broker's API has that path."""
    address = _URL.match(url.text)
    if address is None:
        return None
    path, at = address["path"].rstrip("/"), call.words[0].scalar()
    host, port = host_name(address["host"]), integer(address["port"])
    matches = ((api, api.find_path(path, has_unknown_base=bool(MARKER.match(url.value)))) for api in apis)
    api, match = next((pair for pair in matches if pair[1]), (None, None))
    if api is None or match is None:
        name = at.with_value(path).unset
        if name and (api := next((api for api in apis if api.hides_path(url.text)), None)):
            problem = unknown_value(url.scalar(), "the path of this API call", name)
            return Setup(api, at, host=host, port=port, problems=[problem])
        # Unknown code may have set both the URL and the body, so the call may be a request to any API.
        if call.state.is_overridden and MARKER.fullmatch(url.value) and body and MARKER.fullmatch(body.value):
            return Setup(apis[0], at, problems=[at.problem(phrase("call-unknown"), "pass the values with `--var`")])
        return None
    context = f"{call.line} {body.value if body else ''} {at.source.file} {at.source.text.text}".lower()
    if not api.accepts(match[1], context, has_body=body is not None):
        return None
    setup = Setup(api, at, host=host, port=port)
    segments = url.cut(*address.span("path")).cut(*match.span(1)).find_all("[^/]+")
    parts = tuple(segment.scalar().with_value(unquote(segment.text)) for segment in segments)
    try:
        if method not in ("PUT", "POST", "DELETE", "PATCH"):
            raise Invalid(at, phrase("method-unknown"))
        setup.requests.append(ApiRequest(method, parts, _body(body), at))
    except Invalid as error:
        if api.is_optional(match[1]):
            setup.requests = api.doubts([ApiRequest(method, parts, None, at)])
            return setup if setup.requests else None
        help_ = "send valid JSON, inline or from a file in the repository"
        setup.problems.append(replace(error.problem, message=phrase("call-not-evaluated", why=error), help=help_))
    return setup


def _body(body: Str | None) -> Value:
    if body and body.doubt:
        raise Invalid(body.doubt.scalar(), phrase("body-unknown"))
    return parse_json(body.scalar()) if body and body.value.strip() else None


class Presets(Protocol):
    """The settings that a tool keeps between its calls, such as saved connections. They are immutable."""

    def after(self, words: Sequence[Scalar]) -> Presets:
        """Return the settings after a call."""

    def apply(self, words: Sequence[Scalar], environment: Mapping[str, str]) -> list[Scalar]:
        """Return a command line that states the options which the settings and the environment supply."""


class History:
    """The calls of an evaluated script. A call that is only unlikely comes after all of them."""

    def __init__(self, shell: Shell) -> None:
        self._shell = shell
        self._positions = {id(call): position for position, call in enumerate(shell.calls)}
        #: By tool, its presets before each call and after the last.
        self._presets: dict[str, list[Presets]] = {}

    def with_presets(self, call: ProgramCall, tool: str, words: list[Scalar]) -> list[Scalar]:
        """Add the options that variables and the earlier calls of a tool supply to its `words`."""
        if tool not in self._shell.products.scripts.tool_presets:
            return words
        if tool not in self._presets:
            self._presets[tool] = self._follow_presets(tool)
        environment = {name: text.text for name, text in call.state.environment().items()}
        return self._presets[tool][self._position(call)].apply(words, environment)

    def may_be_edited(self, call: ProgramCall, name: str) -> bool:
        """Return whether an earlier program that is not on the allow-list was given a file."""
        first = self._first_edits.get(call.state.path(name))
        return first is not None and first < self._position(call)

    def _position(self, call: ProgramCall) -> int:
        return self._positions.get(id(call), len(self._shell.calls))

    def _follow_presets(self, tool: str) -> list[Presets]:
        presets: Presets = load(self._shell.products.scripts.tool_presets[tool])()
        history = [presets]
        for call in self._shell.calls:
            if call.program == tool:
                presets = presets.after([word.scalar() for word in call.words])
            history.append(presets)
        return history

    @cached_property
    def _first_edits(self) -> dict[str, int]:
        """Return the position of the first call that may edit each path."""
        tools = re.compile(rf"{TOOL % self._shell.products.tool_pattern}|docker.*|podman|kubectl|oc")
        positions: dict[str, int] = {}
        for position, call in enumerate(self._shell.calls):
            if is_harmless(call.program) or tools.fullmatch(call.program):
                continue
            for word in call.words[1:]:
                positions.setdefault(call.state.path(word.value.rpartition("=")[2]), position)
        return positions

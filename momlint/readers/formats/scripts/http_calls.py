"""Translates ``curl`` and ``wget`` calls to the management APIs of the products."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.scripts.certainty import not_modelled
from momlint.readers.formats.scripts.shell.arithmetic import integer
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import ProgramCall
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.setups import Api, Setup
from momlint.readers.formats.strings import unknown_value
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Value

#: The options of curl that send a body. `CommandOptions` takes alternative names in one string.
_DATA = "d data data-binary data-ascii json"
#: A URL such as ``http://guest@[::1]:15672/api/queues?page=1``. The scheme, the login and the port are optional.
_URL = re.compile(r"(?:[^/]*://)?(?:[^/]*@)?(?P<host>\[[^\]]*\]|[^/:]*)(?::(?P<port>[^/]*))?(?P<path>[^?#]*)")


class _HttpRequest(NamedTuple):
    """An HTTP request. A `body` with a doubt is unknown."""

    method: str
    urls: list[Str]
    body: Str | None
    #: An option or a URL pattern that is not modelled.
    gap: str
    user: str | None = None


def translate(call: ProgramCall, read: Callable[[str], Str], apis: Sequence[Api]) -> Iterator[Setup]:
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

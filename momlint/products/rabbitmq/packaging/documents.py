"""Evaluates the commands in a document as one script, if they form a single set of instructions."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import dropwhile, pairwise

from momlint.base.access import Access
from momlint.formats.containers import Request
from momlint.formats.known_products import Products
from momlint.formats.model import Project
from momlint.formats.request_bodies import plain_value
from momlint.formats.scripts import api_calls
from momlint.formats.scripts.leftovers import unread_calls
from momlint.formats.scripts.projects import run_script
from momlint.formats.scripts.runs import record_inputs
from momlint.formats.scripts.shell.strings import Piece, Str
from momlint.formats.setups import Setup
from momlint.products.rabbitmq.packaging import LINK_COMMAND
from momlint.products.rabbitmq.packaging.api import remote_hosts, uri_hosts
from momlint.source.decoding import decode
from momlint.source.values import Scalar, Source, folder_of

MAX_CHARACTERS = 200_000

#: A command at the start of a line, a list item or inline code, with an optional prompt.
_COMMAND = re.compile(
    r"(?m)(?:^[ \t]*+(?:[-*] +|\d+\. +)?|`)(?:[$>] )?"
    r"((?:(?:sudo|docker(?:-compose)?|podman|kubectl|curl|export|(?:\./)?rabbitmq(?:ctl|admin)) |\w+=|exit\b)"
    r"""(?:\\\r?\n|\\.|'[^'`]*'|"(?:\\.|[^"`\\])*"|[^\r\n`'"\\])*+)(?=[\r\n`]|\Z)"""
)
_NEEDED = re.compile(r"rabbitmq(?:ctl|admin)|/api/|^export |^\w+=")
#: A command that opens a shell in a container, or that leaves it.
_SHELL = re.compile(r"\bexec\b.{0,200}? (\w[\w./-]*) +(?:-- +)?(?:/?bin/)?(?:ba)?sh *$|^exit\b")
#: Text outside the evaluated commands that asks for further routing changes.
_FURTHER_STEPS = re.compile(
    rf"{LINK_COMMAND}|set_policy|declare binding|/api/(?:bindings|policies|definitions)|import_definitions"
    r"|(?i:\b(?:repeat|vice.versa|likewise|similarly|do the same|(?:on|in) (?:each|every|both))\b)"
    r"|(?m:(?:^|;)[ \t]*(?:done|fi|esac)[ \r]*$)"
)
#: Words between two links that say that only one of them is set up.
_ALTERNATIVE = re.compile(r"(?i)\b(?:alternative(?:ly)?|instead|(?:option|variant) [b2]|do not|don't|never)\b")


class _Reader:
    """The `momlint.formats.documents.DocumentReader` for RabbitMQ."""

    def read(self, file: str, access: Access, variables: Mapping[str, str], products: Products) -> Project | None:
        return _project(file, access, variables, products)

    def hosts_in(self, text: str) -> set[str]:
        return uri_hosts(text)

    def needs_second_broker(self, text: str) -> bool:
        return "federation-upstream" in text

    def adds_links(self, text: str, servers: Sequence[object]) -> bool:
        """Return whether a document federates brokers that other files link only with shovels."""
        if "federation-upstream" not in text:
            return False
        from momlint.products.rabbitmq.model import Rabbit

        brokers = [server for server in servers if isinstance(server, Rabbit)]
        return any(broker.shovels for broker in brokers) and not any(broker.federations for broker in brokers)

    def is_temporary(self, request: Request) -> bool:
        return request.method == "DELETE" or "queue-length" in repr(plain_value(request.body))


READER = _Reader()


def _project(file: str, access: Access, variables: Mapping[str, str], products: Products) -> Project | None:
    text = decode(access.read(file))[0]
    if len(text.text) > MAX_CHARACTERS:
        return None
    prose = _COMMAND.sub("", text.text)
    if _FURTHER_STEPS.search(prose) or _has_optional_links(text.text):
        return None
    source, commands = Source(file, text, folder_of(file)), [*_COMMAND.finditer(text.text)]
    # The replacement keeps the length, and so the locations.
    pieces = [Piece(one[1].replace("\\\r\n", " \\\n"), source, *one.span(1)) for one in commands]
    at = Scalar("", source)
    code = Str.of(at).join((Str([one]) for one in pieces if _NEEDED.search(one.text)), "\n")
    run = run_script(at, access, variables, products, code=code)
    found = api_calls.translate(run.shell)
    unread = unread_calls((call for call in run.shell.calls if id(call) not in found.done), products)
    if run.problem or run.shell.abort or any(unread) or any(one.problems for one in found.setups):
        return None
    shells = {one.start(): shell[1] or "" for one in commands if (shell := _SHELL.search(one[1]))}
    setups = [*_sections(_without_clean_up(found.setups), shells)]
    if not uri_hosts(prose.replace("`", " ")) <= remote_hosts([request for one in setups for request in one.requests]):
        return None  # The prose may describe another link, for example in the management UI.
    project = Project(file, texts={file: text}, setups=setups, covers={file})
    record_inputs(project, run, found.inputs)
    return project


def _has_optional_links(text: str) -> bool:
    """Return whether a link is in an HTML comment, or is presented as an alternative to an earlier one."""
    starts = [one.start() for one in re.finditer(LINK_COMMAND, text)]
    is_hidden = any(text.rfind("<!--", 0, one) > text.rfind("-->", 0, one) for one in starts)
    between = (_COMMAND.sub("", text[start:end]) for start, end in pairwise(starts))
    return is_hidden or any(map(_ALTERNATIVE.search, between))


def _without_clean_up(setups: Sequence[Setup]) -> list[tuple[Setup, Request]]:
    """Return each request with its set-up, except for the deletions at the end."""
    calls = [(setup, request) for setup in setups for request in setup.requests]
    return [*dropwhile(lambda call: call[1].method == "DELETE", reversed(calls))][::-1]


def _sections(calls: Sequence[tuple[Setup, Request]], shells: Mapping[int, str]) -> Iterator[Setup]:
    """Group the requests by the broker that they are typed into. `shells` maps offsets to the container entered there.

    An upstream that follows a complete federation link starts a new section, which may be for another broker.
    """
    current, previous = None, None
    for setup, request in calls:
        is_inside = not setup.container and not setup.host
        entered = max((offset for offset in shells if is_inside and offset < request.at.start), default=-1)
        if current is None or previous != (id(setup), entered) or (remote_hosts([request]) and _is_whole(current)):
            yield from filter(None, [current])
            current = replace(setup, at=request.at, requests=[], container=shells.get(entered, setup.container))
        previous = id(setup), entered
        current.requests.append(request)
    yield from filter(None, [current])


def _is_whole(setup: Setup) -> bool:
    policies = [plain_value(one.body) for one in setup.requests if one.path[0].value == "policies"]
    return bool(remote_hosts(setup.requests)) and "federation-upstream" in repr(policies)

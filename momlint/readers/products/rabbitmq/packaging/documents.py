"""Evaluates the RabbitMQ commands in a document, such as a README, as one script.

Readers may or may not have run the commands, so the links that they create are marked as possible. The reader returns
None for a document that it cannot evaluate completely.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.access import Access
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.scripts import api_calls
from momlint.readers.formats.scripts.leftovers import unread_calls
from momlint.readers.formats.scripts.projects import run_script
from momlint.readers.formats.scripts.runs import record_inputs
from momlint.readers.formats.scripts.shell.strings import Str, StringPiece
from momlint.readers.formats.setups import Setup, plain_value
from momlint.readers.products.rabbitmq.packaging import LINK_COMMAND
from momlint.readers.products.rabbitmq.packaging.api import remote_hosts, uri_hosts
from momlint.source.decoding import decode
from momlint.source.values import PackagingFile, Scalar, folder_of

MAX_CHARACTERS = 200_000

#: A command at the start of a line, a list item or inline code, with an optional prompt.
_COMMAND = re.compile(
    r"(?m)(?:^[ \t]*+(?:[-*] +|\d+\. +)?|`)(?:[$>] )?"
    r"((?:(?:sudo|docker(?:-compose)?|podman|kubectl|curl|export|(?:\./)?rabbitmq(?:ctl|admin|-plugins)) |\w+=|exit\b)"
    r"""(?:\\\r?\n|\\.|'[^'`]*'|"(?:\\.|[^"`\\])*"|[^\r\n`'"\\])*+)(?=[\r\n`]|\Z)"""
)
_NEEDED = re.compile(r"rabbitmq(?:ctl|admin|-plugins)|/api/|^export |^\w+=")
#: A command that opens a shell in a container, or that leaves it.
_SHELL = re.compile(r"\bexec\b.{0,200}? (\w[\w./-]*) +(?:-- +)?(?:/?bin/)?(?:ba)?sh *$|^exit\b")
#: Routing commands and shell keywords outside the evaluated commands.
_OTHER_CODE = re.compile(
    rf"{LINK_COMMAND}|set_policy|declare binding|/api/(?:bindings|policies|definitions)|import_definitions"
    r"|(?m:(?:^|;)[ \t]*(?:done|fi|esac)[ \r]*$)"
)


class _Reader:
    """The `momlint.readers.formats.documents.DocumentReader` for RabbitMQ."""

    def read(self, file: str, access: Access, variables: Mapping[str, str], products: Products) -> Project | None:
        """Return the set-ups that a document's commands create, or None if any relevant command is not understood."""
        text = decode(access.read(file))[0]
        if len(text.text) > MAX_CHARACTERS:
            return None
        if _OTHER_CODE.search(_COMMAND.sub("", text.text)):
            return None
        source, commands = PackagingFile(file, text, folder_of(file)), [*_COMMAND.finditer(text.text)]
        # The replacement keeps the length, and so the locations.
        pieces = [StringPiece(command[1].replace("\\\r\n", " \\\n"), source, *command.span(1)) for command in commands]
        at = Scalar("", source)
        code = Str.of(at).join((Str([piece]) for piece in pieces if _NEEDED.search(piece.text)), "\n")
        run = run_script(at, access, variables, products, code=code)
        translated = api_calls.translate(run.shell)
        unread = unread_calls((call for call in run.shell.calls if id(call) not in translated.done), products)
        # Give up on the whole document if the script fails or any call is not translated completely.
        if run.problem or run.shell.abort or any(unread) or any(setup.problems for setup in translated.setups):
            return None
        shells = {command.start(): shell[1] or "" for command in commands if (shell := _SHELL.search(command[1]))}
        # The worst case is that no deletion is run.
        calls = [
            (setup, request) for setup in translated.setups for request in setup.requests if request.method != "DELETE"
        ]
        setups = [replace(setup, is_possible=True) for setup in _sections(calls, shells)]
        project = Project(file, texts={file: text}, setups=setups, covers={file})
        record_inputs(project, run, translated.inputs)
        return project

    def hosts_in(self, text: str) -> set[str]:
        return uri_hosts(text)

    def needs_second_broker(self, text: str) -> bool:
        return "federation-upstream" in text

    def adds_links(self, text: str, servers: Sequence[object]) -> bool:
        """Return whether a document federates brokers that other files link only with shovels."""
        if "federation-upstream" not in text:
            return False
        from momlint.readers.products.rabbitmq.model import Rabbit

        brokers = [server for server in servers if isinstance(server, Rabbit)]
        return any(broker.shovels for broker in brokers) and not any(broker.federations for broker in brokers)

    def is_temporary(self, request: ApiRequest) -> bool:
        return "queue-length" in repr(plain_value(request.body))


READER = _Reader()


def _sections(calls: Sequence[tuple[Setup, ApiRequest]], shells: Mapping[int, str]) -> Iterator[Setup]:
    """Group the requests by the broker that they are typed into. `shells` maps offsets to the container entered there.

    An upstream that follows a complete federation link starts a new section, which may be for another broker.
    """
    current, previous = None, None
    for setup, request in calls:
        is_inside = not setup.container and not setup.host
        entered = max((offset for offset in shells if is_inside and offset < request.at.start), default=-1)
        # A section starts with another set-up, another shell, or a remote upstream after a complete link.
        if current is None or previous != (id(setup), entered) or (remote_hosts([request]) and _is_whole(current)):
            if current is not None:
                yield current
            current = replace(setup, at=request.at, requests=[], container=shells.get(entered, setup.container))
        previous = id(setup), entered
        current.requests.append(request)
    if current is not None:
        yield current


def _is_whole(setup: Setup) -> bool:
    """Return whether a set-up already has both parts of a federation link: a remote upstream and a policy."""
    policies = [plain_value(request.body) for request in setup.requests if request.path[0].value == "policies"]
    return bool(remote_hosts(setup.requests)) and "federation-upstream" in repr(policies)

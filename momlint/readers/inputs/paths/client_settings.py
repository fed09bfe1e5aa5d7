"""Finds out where a client gets an address from. A fault is certain only if the client certainly uses that value."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.spelling import WORD
from momlint.findings import Span
from momlint.model.network.addresses import Address
from momlint.readers.formats.commands import commands_of
from momlint.readers.formats.model import Project, Service
from momlint.readers.inputs.addresses.endpoints import ClientEnd, workload_of

#: ``${NAME}``, ``${NAME:-default}`` or Spring's ``${name:default}``. The groups hold the name and the default.
_REFERENCE: Final = re.compile(r"\$\{([\w.]+)(?:[:-]([^{}]*))?\}")
#: A variable with one of these words holds an address that the container hands to a browser or another client.
_FOR_OTHERS: Final = frozenset(
    ("advertise", "advertised", "browser", "public", "react", "vite", "vue", "ws", "websocket")
)
#: A command that only keeps a container alive, such as ``sleep infinity`` or ``sh -c "tail -f /dev/null"``.
_IDLE: Final = re.compile(r"(?:\S*sh -c )?(?:\S*/)?(?:sleep|tail) [^;&|\n]*")
_BUILD_FILE: Final = re.compile(r"(?i)(?:docker|container)file")


class AddressSource(NamedTuple):
    """Where an address comes from. Each doubt is a clause that follows "unless", or an empty string."""

    is_for_others: bool = False
    #: The value is a default or unused, or unread input may replace it.
    default_doubt: str = ""
    #: Other workloads get the value from the same file.
    sharing_doubt: str = ""
    #: The value may be meant for runs outside a container, and be replaced inside one.
    override_doubt: str = ""


class ClientSettings:
    """The variables of all containers in some projects."""

    def __init__(self, projects: Sequence[Project]) -> None:
        self._projects = projects

    def of(self, client: ClientEnd, address: Address) -> AddressSource:
        """Return where a client gets one of its addresses from."""
        service = client.service
        if service is None:
            return AddressSource()
        if any(session.is_final and session.at == address.at for session in client.application.sessions):
            return AddressSource(default_doubt=_idle_doubt(service))
        file, text = client.application.owner.texts[address.at.text]
        span, environment = address.at.span, service.container.environment
        written = "\n".join(text.lines[span.start.line - 1 : span.end.line])
        variable = next((name for name, value in environment.items() if (value.file, value.span) == (file, span)), "")
        is_inline = file == service.container.service.file or file in client.home.project.compose_files
        # A ConfigMap may lie in the file of the workloads that share it.
        is_shared = (client.is_in_kubernetes or not is_inline) and len(self._users.get((file, span), ())) > 1
        default_doubt = _idle_doubt(service) or _default_doubt(written, file, address.host)
        if not default_doubt and not is_inline and (not service.environment_known or "*" in environment):
            default_doubt = "variables that the repository lacks replace the address"
        return AddressSource(
            is_for_others=not _FOR_OTHERS.isdisjoint(WORD.findall(variable.lower())),
            default_doubt=default_doubt,
            sharing_doubt=f"`{client.name}` does not use this setting, which other services share" if is_shared else "",
            override_doubt=_override_doubt(client, address, written, is_variable=bool(variable)),
        )

    @cached_property
    def _users(self) -> Mapping[tuple[str, Span], set[str]]:
        """Map the location of each variable's value to the workloads that get it."""
        users = defaultdict(set)
        for service in (service for project in self._projects for service in project.services):
            workload = workload_of(service)
            for value in service.container.environment.values():
                users[value.file, value.span].add(workload)
        return users


def _idle_doubt(service: Service) -> str:
    commands = [" ".join(word.value for word in command) for command in commands_of(service.container)]
    return "nothing in this idle container connects" if commands and all(map(_IDLE.fullmatch, commands)) else ""


def _default_doubt(written: str, file: str, host: str) -> str:
    for name, default in _REFERENCE.findall(written):
        if host in default.lower():
            return f"`{name}` is set to another address"
    return "the image's default is replaced or unused" if _BUILD_FILE.search(os.path.basename(file)) else ""


def _override_doubt(client: ClientEnd, address: Address, written: str, *, is_variable: bool) -> str:
    if "$" in written and address.host not in written.lower():
        return "the variable has another value when the container starts"
    if not is_variable:
        return "a variable or an argument overrides this setting"
    if client.home.package.format == "helm":
        return "the release sets another address"
    sessions = client.application.sessions
    protocols = {session.protocol for session in sessions if session.at == address.at}
    others = (
        connection.address
        for session in sessions
        if session.protocol in protocols
        for connection in session.connections
    )
    if any(other and other.at != address.at and other.host != address.host for other in others):
        return f"`{client.name}` uses only its other address"
    return ""

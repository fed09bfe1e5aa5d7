"""Finds the addresses in a file, and those in the variables, commands and embedded files of a container."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import Final, Literal, NamedTuple

from momlint.deployments.changes.connections.addresses import (
    Setting,
    WrittenAddress,
    addresses_in,
    setting_of,
    variable_key,
)
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.sites import Client, Site
from momlint.deployments.changes.renames import scanning
from momlint.deployments.changes.renames.files import is_markup, is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.services import Service, with_workloads
from momlint.readers.products.applications.keys import read_key, words_of
from momlint.source.decoding import Text
from momlint.source.placeholders import PLACEHOLDER, expand, unknown_names

_VARIABLE: Final = re.compile(r"\b[A-Z][A-Z0-9_]{2,}\b")
#: The key of a setting such as ``Brokers log:9092``, and the space after it.
_SPACED: Final = re.compile(r"(?m)^([ \t]*[A-Za-z][\w.]*)[ \t](?=[ \t]*\w\S*$)")


class AddressMention(NamedTuple):
    """An address, and who has it. Those with the same `slot` are under one key, in whichever revision."""

    address: WrittenAddress
    slot: Hashable
    source: Literal["variable", "setting", "code"]
    service: Service = Service()
    #: The container that has it, if a site shows that.
    client: Client | None = None

    @property
    def host(self) -> str:
        """Return the host in lower case."""
        return self.address.host.value

    @property
    def place(self) -> EditableSpan:
        """Return the location of the host."""
        return self.address.host.place


def mentions_of(site: Site) -> Iterator[AddressMention]:
    """Yield the addresses of a site's containers."""
    for address, source, client in site.addresses:
        slot = site.key, client.container.name, address.host.group, address.host.key
        yield AddressMention(address, slot, source, client.service, client)


def mentions_in(file: str, lines: Sequence[str], host_in: Callable[[str], str]) -> Iterator[AddressMention]:
    """Yield the addresses in the lines of a settings file or of code.

    `host_in` returns the host that the deployment puts in the variable with a `variable_key`, or an empty string.
    """
    text, suffix = Text("\n".join(lines)), suffix_of(file)
    scanned = _SPACED.sub(r"\1=", text.text) if suffix in word_lists()["spaced_settings"] else text.text
    literals = [*scanning.literals_in(scanned, suffix)]
    if not (is_settings(file) or is_markup(file)):
        for address in addresses_in(_code_settings(file, text, literals)):
            yield AddressMention(address, (file, address.host.group, address.host.key), "code")
        return
    owned: dict[Service, list[Setting]] = {}
    for literal, service in with_workloads(file, literals, word_lists()["client_kinds"]):
        place = EditableSpan(file, text.span(literal.start, literal.start + len(literal.value)))
        setting = setting_of(literal, place, is_variable=_is_variable(literal, service))
        if not service.platform and (setting.has_expression or read_key(setting.key).role == "host"):
            setting = _with_supplied_host(setting, literal.value, host_in)
        owned.setdefault(service, []).append(setting)
    for service, settings in owned.items():
        for address in addresses_in(settings):
            slot = file, service.workloads, address.host.group, address.host.key
            yield AddressMention(address, slot, "setting", service)


def _with_supplied_host(setting: Setting, written: str, host_in: Callable[[str], str]) -> Setting:
    """Take a setting's host from the deployment. The port and the password beside it then belong to that host."""
    if read_key(setting.key).role == "host" and (host := host_in(variable_key(setting.key))):
        return setting._replace(value=host)
    hosts = {name: host for name in unknown_names(written) if (host := host_in(variable_key(name)))}
    return setting._replace(value=expand(written, hosts)) if hosts else setting


def _is_variable(literal: scanning.Literal, service: Service) -> bool:
    return bool(service.platform) and literal.keys[-2:-1] in (("env",), ("environment",), ("data",))


def _code_settings(file: str, text: Text, literals: Sequence[scanning.Literal]) -> Iterator[Setting]:
    lists = word_lists()
    for literal in literals:
        if not literal.value or re.search(r"\s", literal.value) or PLACEHOLDER.search(literal.value):
            continue
        calls = (key for key in literal.keys if key.endswith("("))
        if not literal.is_whole or any(not lists["other_calls"].isdisjoint(words_of(call)) for call in calls):
            continue
        before = f"{' '.join(literal.keys[-2:])} {literal.previous}"
        yield Setting(
            key=_code_key(literal),
            value=literal.value,
            place=EditableSpan(file, text.span(literal.start, literal.start + len(literal.value))),
            group=literal.keys[:-1],
            overridden_by=frozenset(map(variable_key, _VARIABLE.findall(before))),
        )


def _code_key(literal: scanning.Literal) -> str:
    """Return the name before a literal: that of its variable or keyword, of the setting that it replaces, or a call."""
    if words_of(literal.keys[-1]):
        return ".".join(words_of(literal.keys[-1])[-3:])
    if literal.position:
        return literal.previous if read_key(literal.previous).role and literal.previous[:1] in "\"'" else ""
    called = words_of(literal.keys[-2])[-2:] if len(literal.keys) > 1 else ()
    return "host" if not word_lists()["connecting_calls"].isdisjoint(called[-1:]) else ".".join(called)

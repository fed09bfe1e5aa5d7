"""Finds the names in clients' settings that nearly match another name at the same broker (MOM808).

For example, a client reads ``order.created``, which nothing declares or writes, while another writes
``orders.created``. A name without such a neighbour is no fault, because application code may write it.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_slip
from momlint.findings import Problem, Related
from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientHop, ClientName, NameKind
from momlint.model.facts.stores import Location
from momlint.readers.checks.certainty import graded

_SEPARATOR: Final = re.compile(r"[._/:-]")
_WILDCARD: Final = re.compile(r"[*>#+]")


class _Names:
    """The names of one kind at one broker, as its MQTT clients or its other clients spell them."""

    def __init__(self, declared: Mapping[str, Location], *, is_mqtt: bool) -> None:
        self._is_mqtt = is_mqtt
        self.declared = {self._spelt(name, is_mqtt=False): location for name, location in declared.items()}
        #: The clients that may write or read each name, with the setting that names it.
        self.writers: dict[str, dict[str, Location]] = defaultdict(dict)
        self.readers: dict[str, dict[str, Location]] = defaultdict(dict)

    def add(self, text: str, name: ClientName, hop: ClientHop) -> None:
        """Record that a client uses a name."""
        spelt = self._spelt(text, is_mqtt=_is_mqtt_topic(name, hop))
        if name.direction != "reads":
            self.writers[spelt][hop.client] = name.location
        if name.direction != "writes":
            self.readers[spelt][hop.client] = name.location

    def _spelt(self, name: str, *, is_mqtt: bool) -> str:
        """Translate a name. A broker with several protocols treats MQTT's ``a/b`` as ``a.b``."""
        if is_mqtt == self._is_mqtt:
            return name
        source, target = ("/", ".") if is_mqtt else (".", "/")
        return name if target in name else name.replace(source, target)

    @cached_property
    def _by_key(self) -> Mapping[str, list[str]]:
        by_key = defaultdict(list)
        for name in {*self.declared, *self.writers, *self.readers}:
            for key in _keys(name):
                by_key[key].append(name)
        return by_key

    def counterpart(self, name: str, client: str, *, is_written: bool) -> Location | None:
        """Return where a name is declared, or where another client may use it in the opposite direction."""
        users = (self.readers if is_written else self.writers).get(name, {})
        return self.declared.get(name) or next((at for user, at in users.items() if user != client), None)

    def similar_to(self, name: str) -> list[str]:
        """Return the names that differ by one typing error, or only in case and separators."""
        candidates = {other for key in _keys(name) for other in self._by_key[key]} - {name}
        return sorted(other for other in candidates if _plain(other) == _plain(name) or is_slip(name, other))


def _plain(name: str) -> str:
    return _SEPARATOR.sub("", name).lower()


def _keys(name: str) -> set[str]:
    """Return the name, and its forms without one letter. Similar names share a key, so few pairs are compared."""
    plain = _plain(name)
    return {plain, *(plain[:index] + plain[index + 1 :] for index, letter in enumerate(plain) if letter.isalpha())}


def with_near_misses(
    hops: Sequence[ClientHop], declared: Mapping[tuple[str, NameKind], Mapping[str, Location]]
) -> tuple[list[ClientHop], list[Problem]]:
    """Return the hops with `ClientName.near_miss`, and a warning for each name that a client reads in vain.

    `declared` has the names that the configuration creates, by broker and kind.
    """
    tables: dict[tuple[str, NameKind], dict[bool, _Names]] = {}
    for hop in hops:
        for text, name in _literal_names(hop):
            key = hop.node, name.kind
            if key not in tables:
                tables[key] = {is_mqtt: _Names(declared.get(key, {}), is_mqtt=is_mqtt) for is_mqtt in (False, True)}
            for table in tables[key].values():
                table.add(text, name, hop)

    marked, problems = [], []
    for hop in hops:
        meant_for = {}
        for text, name in _literal_names(hop):
            table = tables[hop.node, name.kind][_is_mqtt_topic(name, hop)]
            if match := _meant(text, name, hop, table):
                meant, location = match
                meant_for[name.kind, text] = meant
                if _is_reported(name, hop, is_declared=meant in table.declared):
                    problems.append(_problem(hop, name, meant, location))
        if meant_for:
            names = (name._replace(near_miss=meant_for.get((name.kind, name.name or ""), "")) for name in hop.names)
            marked.append(hop._replace(names=tuple(names)))
        else:
            marked.append(hop)
    return marked, problems


def _is_mqtt_topic(name: ClientName, hop: ClientHop) -> bool:
    return hop.protocol == "mqtt" and name.kind == "topic"


def _literal_names(hop: ClientHop) -> Iterator[tuple[str, ClientName]]:
    for name in hop.names:
        if hop.node and name.name and name.kind != "group" and not _WILDCARD.search(name.name):
            yield name.name, name


def _meant(text: str, name: ClientName, hop: ClientHop, table: _Names) -> tuple[str, Location] | None:
    """Return the name that `text` probably misspells, with its location. A client that has both names means both."""
    is_written = name.direction == "writes"
    if table.counterpart(text, hop.client, is_written=is_written):
        return None
    if not name.direction and table.counterpart(text, hop.client, is_written=True):
        return None
    own_names = {other.name for other in hop.names if other.kind == name.kind}
    for similar in table.similar_to(text):
        if similar not in own_names and (location := table.counterpart(similar, hop.client, is_written=is_written)):
            return similar, location
    return None


def _is_reported(name: ClientName, hop: ClientHop, *, is_declared: bool) -> bool:
    """Return whether a near miss gets a warning.

    Between two clients, only the reader gets one. A name that the client cannot use has a finding already.
    """
    if name.direction == "writes" or name.standing is Standing.BROKEN:
        return False
    return name.direction == "reads" or is_declared or any(other.kind == "group" for other in hop.names)


def _problem(hop: ClientHop, name: ClientName, meant: str, location: Location) -> Problem:
    file, span = name.location
    problem = Problem(
        code="MOM808",
        span=span,
        message=phrase("client-near-miss", client=hop.client, kind=name.kind, name=name.name, meant=meant),
        help=f"use `{meant}` here, or correct the name on the other side",
        related=(Related(*location, f"`{meant}` is named here"),),
        file=file,
        label="probably misspelt",
        data={"client": hop.client, name.kind: name.name or ""},
    )
    return graded(problem, f"application code writes to `{name.name}`")

"""Finds the addresses in a settings file or a command: in a URL, in ``HOST:PORT``, or under neighbouring keys.

The values of the file and the words of the command first become `Setting` records.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.renames import scanning
from momlint.deployments.changes.renames.files import word_lists
from momlint.model.network.addresses import read_port
from momlint.readers.products.applications.addresses import ServerAddress, read_servers
from momlint.readers.products.applications.keys import SettingKey, connection_name, key_table, read_key, words_of
from momlint.source.placeholders import expand, unknown_names

#: A value that the application looks up or decrypts, such as ``!secret mqtt`` or ``ENC(...)``.
_REFERENCE: Final = re.compile(r"!\w+ |\$\w|[#%]?\{|ENC\(|(?:file|vault|env|secret)\w*:|/run/secrets/")

_ADDRESS_ROLES: Final = ("host", "address", "bootstrap")
#: A smaller number after a colon is a version or a time.
_FIRST_PORT: Final = 1024
#: One entry of a connection string, such as ``host=bus;username=shop``.
_ENTRY: Final = re.compile(r"\s*([A-Za-z][\w. ]*)=([^;]*)")
_SCHEME: Final = re.compile(r"\b([A-Za-z][\w+]*)://")


class Setting(NamedTuple):
    """A key and its value. Only the settings of one `group` can form an address."""

    key: str
    value: str
    place: EditableSpan
    group: Hashable = ()
    #: The `variable_key` of each variable that would take its place.
    overridden_by: frozenset[str] = frozenset()
    #: Whether the value is written with a variable or another expression.
    has_expression: bool = False


class WrittenAddress(NamedTuple):
    """An address. Each part is the setting that gives it, with only that part as its value."""

    host: Setting
    port: Setting | None = None
    user: str | None = None
    password: Setting | None = None
    #: The port of its scheme.
    default_port: int | None = None
    #: Whether its scheme or its port is that of a broker, and whether at least its key names one.
    shows_broker: bool = False
    has_marker: bool = False

    @property
    def port_number(self) -> int | None:
        """Return the port that it dials, or None if that is unknown."""
        return read_port(self.port.value) if self.port else self.default_port

    @property
    def text(self) -> str:
        """Return the host and any stated port."""
        return f"{self.host.value}:{self.port.value}" if self.port and self.port_number else self.host.value

    @property
    def parts(self) -> list[Setting]:
        """Return the host, and the port and the password if it has them."""
        return [part for part in (self.host, self.port, self.password) if part]

    @property
    def secret_place(self) -> EditableSpan | None:
        """Return the location of the password, if that is a value of its own."""
        return self.password.place if self.password and self.password.place != self.host.place else None

    @property
    def values(self) -> tuple[str | None, ...]:
        """Return what it consists of, without the locations."""
        return self.text, self.user, self.password.value if self.password else None


def addresses_in(settings: Iterable[Setting]) -> Iterator[WrittenAddress]:
    """Yield the addresses of some settings. Only the brokers that they name show whether the unmarked ones count."""
    hosts: list[tuple[Setting, Sequence[ServerAddress]]] = []
    neighbours: dict[Hashable, list[Setting]] = defaultdict(list)
    for setting in _with_entries(settings):
        key = read_key(setting.key)
        if key.role in ("port", "user", "password"):
            neighbours[setting.group, _connection(key), key.role].append(setting)
        elif servers := _servers_in(setting.value, key):
            hosts.append((setting, servers))
    repeats = Counter((setting.group, setting.key) for setting, _ in hosts)
    seen: Counter[Hashable] = Counter()
    for setting, servers in hosts:
        # The entries of a list repeat their keys.
        slot = setting.group, setting.key
        entry = _ListEntry(seen[slot], repeats[slot])
        seen[slot] += 1
        key = read_key(setting.key)
        port, user, password = (_neighbour(setting, entry, role, neighbours) for role in ("port", "user", "password"))
        for server in servers:
            is_bare = not (server.is_url or server.address.port or port)
            if is_bare and key.protocol is None and key.words[-1] in word_lists()["kind_keys"]:
                continue  # `MESSAGE_BROKER: kafka` chooses a product.
            yield _address(setting, server, port, user, password)


def setting_of(literal: scanning.Literal, place: EditableSpan, *, is_variable: bool = False) -> Setting:
    """Convert a value of a settings file. A reference to a variable stands for its default."""
    key = literal.keys[-1] if is_variable else ".".join(literal.keys)
    value = literal.value.replace("\\:", ":").removeprefix(">").strip(" \"'")  # Logstash assigns with `=>`.
    if re.match(r"[^=;]*;\s*[\w ]+=", value) and read_key(literal.keys[-1]).role:
        # The scanner has taken the first entry of a connection string for a key.
        key, value = ".".join(literal.keys[:-1]), f"{literal.keys[-1]}={value}"
    names = unknown_names(value)
    return Setting(
        key=key,
        value=expand(value, {}) if names else value,
        place=place,
        group=literal.document,
        overridden_by=frozenset(map(variable_key, (key, *names))),
        has_expression=bool(names or _REFERENCE.match(value)),
    )


def settings_in_words(words: Sequence[Setting]) -> Iterator[Setting]:
    """Yield the values in a command or a script, each under the flag or the name before it."""
    flag = ""
    for word in words:
        for part in re.findall(r"""[^\s"'&|]+""", re.sub(r"(?m)(?:^|\s)#.*", "", word.value)):
            name, is_assigned, value = part.rstrip(";").partition("=")
            if is_assigned and "://" not in name:
                yield word._replace(key=name.removeprefix("-D").lstrip("-"), value=value)
            elif not part.startswith("-"):
                yield word._replace(key=flag, value=part.rstrip(";"))
            flag = part.lstrip("-") if part.startswith("--") and not is_assigned else ""


class _ListEntry(NamedTuple):
    """The position of a host among all that have its key."""

    position: int
    total: int


def variable_key(name: str) -> str:
    """Return what a key shares with the variable that overrides it, as ``rabbit.host`` and ``APP_RABBIT_HOST`` do."""
    return "".join(words_of(name)[-2:])


def _address(
    setting: Setting, server: ServerAddress, port: Setting | None, user: Setting | None, password: Setting | None
) -> WrittenAddress:
    table, key = key_table(), read_key(setting.key)
    if server.address.port:
        port = setting._replace(value=str(server.address.port))
    elif server.is_url:
        port = None
    if server.user is not None:
        user = setting._replace(value=server.user)
        password = None if server.password is None else setting._replace(value=server.password)
    schemes = {scheme.lower().rpartition("+")[2] for scheme in _SCHEME.findall(setting.value)}
    has_scheme = not schemes.isdisjoint((*table.schemes, *word_lists()["broker_schemes"]))
    number = read_port(port.value) if port else None
    is_other = number in table.other_ports or not table.words["other_services"].isdisjoint(key.details)
    return WrittenAddress(
        host=setting._replace(value=server.address.host),
        port=port,
        user=user.value if user and not unknown_names(user.value) else None,
        password=password if password and password.value and not unknown_names(password.value) else None,
        default_port=server.scheme.port if schemes & table.schemes.keys() else None,
        shows_broker=has_scheme or number in table.ports,
        has_marker=key.protocol is not None and not is_other,
    )


def _with_entries(settings: Iterable[Setting]) -> Iterator[Setting]:
    """Replace each connection string with its entries."""
    for setting in settings:
        is_candidate = "=" in setting.value and "://" not in setting.value.partition("=")[0]
        entries = [*filter(None, map(_ENTRY.fullmatch, setting.value.split(";")))] if is_candidate else []
        if not any(read_key(entry[1]).role in _ADDRESS_ROLES for entry in entries):
            yield setting
            continue
        for entry in entries:
            yield setting._replace(key=entry[1], value=entry[2].strip(), group=(setting.group, setting.key))


def _servers_in(text: str, key: SettingKey) -> Sequence[ServerAddress]:
    lists = word_lists()
    is_address_key = key.role in _ADDRESS_ROLES or not lists["host_keys"].isdisjoint(key.words[-1:])
    if not (is_address_key or ":" in text) or not lists["no_address_keys"].isdisjoint(key.words[-1:]):
        return ()
    schemes = {scheme.lower() for scheme in _SCHEME.findall(text)}
    if servers := schemes and read_servers(text, None):
        return servers
    transports = lists["transports"].union(lists["broker_schemes"], (name for _, name in key_table().transports))
    # A Kafka listener has any name as its scheme.
    if not (schemes <= transports or not lists["listener_keys"].isdisjoint(key.words)):
        return ()
    # Only this protocol has a notation for lists of its own, and it accepts the plain ones too.
    servers = read_servers(_SCHEME.sub("tcp://", text), "jms") or ()
    if is_address_key or schemes:
        return servers
    return [server for server in servers if (server.address.port or 0) >= _FIRST_PORT]


def _connection(key: SettingKey) -> tuple[str, ...]:
    return tuple(word for word in connection_name(key) if word != "default")


def _neighbour(
    host: Setting, entry: _ListEntry, role: str, neighbours: Mapping[Hashable, Sequence[Setting]]
) -> Setting | None:
    """Return the setting with a role that belongs to a host."""
    key = read_key(host.key)
    if not key.role:
        key = read_key(f"{host.key.rpartition('.')[0]}.host") if "." in host.key else key
    candidates = neighbours.get((host.group, _connection(key), role), ())
    fitting = [other for other in candidates if read_key(other.key).scope == key.scope]
    if not fitting and key.protocol:
        fitting = [other for other in candidates if read_key(other.key).protocol == key.protocol]
    if len(fitting) == entry.total:
        return fitting[entry.position]
    return fitting[0] if len(fitting) == 1 and fitting[0].place.line == host.place.line else None

"""Pairs a broker address with its companion settings: the port, login, TLS switch and virtual host.

For example, ``MQTT_PORT`` and ``MQTT_USER`` are companions of ``MQTT_HOST``.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple, TypeVar

from momlint.model.facts.clients import ClientProtocol, Direction
from momlint.model.network.addresses import Address, read_port
from momlint.model.network.hop_facts import ANY_MECHANISM
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials
from momlint.readers.products.applications.addresses import AddressSetting, ServerAddress
from momlint.readers.products.applications.keys import connection_name, directions_in, is_beside, key_table
from momlint.readers.products.applications.settings import COMMAND, Binding, ClientSetting
from momlint.readers.products.java_security import USES_TLS, login_in_entry, shown
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

T = TypeVar("T")

_ROLES: Final = ("port", "user", "password", "virtual_host", "tls", "security_protocol", "jaas", "mechanism")
#: An application may translate any other spelling, such as ``scram512``.
_MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI", "OAUTHBEARER", "AWS_MSK_IAM")
#: A key with one of these words may start TLS although the scheme is plain.
_TLS_WORD: Final = re.compile(r"tls|ssl|cert|cafile|truststore|\bca\b")
_INTERPOLATION: Final = re.compile(r"%%|%\([^()]+\)s")


class ConnectionTarget(NamedTuple):
    """An address with its port, and whether the client uses TLS there. The location of `address` is not set."""

    address: Address
    uses_tls: bool | None
    #: False if the address is that of another service of the broker, such as its management API.
    is_for_messages: bool = True
    #: The setting that gives the port, if the address has none.
    port_at: Sourced | None = None


class ClientConnection(NamedTuple):
    """How a client connects to one broker. `targets` is empty if the address is unknown."""

    protocol: ClientProtocol
    at: Sourced
    targets: tuple[ConnectionTarget, ...]
    login: Credentials = UNKNOWN_CREDENTIALS
    #: The user name, if it is known and is not a token.
    user: str | None = None
    user_at: Sourced | None = None
    virtual_host: str | None = None
    #: Whether no setting mentions TLS.
    omits_tls: bool = False
    #: The value of `Connection.mechanism`, at the setting that decides it.
    mechanism: Sourced | None = None
    #: These are as in the `ClientSetting` of its address.
    doubt: str = ""
    is_final: bool = False
    #: These are as in `ClientSession`.
    is_bound: bool = False
    login_doubt: str = ""
    virtual_host_doubt: str = ""


class Companions:
    """The settings of one client that may belong to one of its addresses."""

    def __init__(self, settings: Iterable[ClientSetting]) -> None:
        self._by_connection: dict[tuple[str, ...], list[ClientSetting]] = defaultdict(list)
        self._tls_hints: list[ClientSetting] = []
        for setting in settings:
            if setting.key.role in _ROLES and setting.text:
                self._by_connection[connection_name(setting.key)].append(setting)
            if _TLS_WORD.search(" ".join(setting.key.words)) and setting.text and setting.is_on is not False:
                self._tls_hints.append(setting)

    def dialling(self, endpoint: AddressSetting) -> ClientConnection:
        """Return how the client uses an address."""
        beside = self._beside(endpoint)
        has_tls_hint = any(hint.key.protocol in (None, endpoint.protocol) for hint in self._tls_hints)
        targets = tuple(
            ConnectionTarget(
                _with_port(server, beside["port"]),
                _uses_tls(server, beside, has_hint=has_tls_hint),
                port_at=beside["port"][0].value if beside["port"] and server.address.port is None else None,
            )
            for server in endpoint.servers
        )
        login, user = _login(endpoint, beside)
        user_at = next((setting.value for setting in (*beside["user"], *beside["jaas"])), None)
        virtual_host = _virtual_host(endpoint.servers, beside["virtual_host"]) if endpoint.protocol == "amqp" else None
        if _may_be_interpolated(endpoint.setting):
            login, user, virtual_host = UNKNOWN_CREDENTIALS, None, None
        has_options = any(server.has_options for server in endpoint.servers)
        return ClientConnection(
            endpoint.protocol,
            at=endpoint.setting.value,
            targets=targets,
            login=login,
            user=user,
            user_at=user_at,
            virtual_host=virtual_host,
            omits_tls=not (has_tls_hint or has_options or beside["tls"] or beside["security_protocol"]),
            mechanism=_mechanism(beside) if endpoint.protocol == "kafka" else None,
            doubt=endpoint.setting.doubt,
            is_final=endpoint.setting.is_final,
            is_bound=endpoint.setting.binding is Binding.BOUND,
            login_doubt=_doubt_about_defaults([*beside["user"], *beside["password"]]),
            virtual_host_doubt=_doubt_about_defaults(beside["virtual_host"]),
        )

    def _beside(self, endpoint: AddressSetting) -> dict[str, list[ClientSetting]]:
        """Return the settings that belong to an address, by role. Those of another file do not count."""
        address = endpoint.setting
        beside: dict[str, list[ClientSetting]] = defaultdict(list)
        for setting in self._by_connection.get(connection_name(address.key), ()):
            is_near = (
                not {setting.document, address.document}.isdisjoint(("", COMMAND))
                or setting.document == address.document
            )
            if is_near and (is_beside(setting.key, address.key, endpoint.protocol) or _are_top_level(setting, address)):
                beside[setting.key.role].append(setting)
        for role, settings in beside.items():
            deployed = [setting for setting in settings if not setting.is_built_in]
            beside[role] = _of_direction(deployed or settings, directions_in(address.key))
        return beside


def _doubt_about_defaults(settings: Sequence[ClientSetting]) -> str:
    defaults = (setting for setting in settings if setting.binding is Binding.DEFAULT)
    return next((f"its code replaces the default of `{setting.name}`" for setting in defaults), "")


def _are_top_level(setting: ClientSetting, address: ClientSetting) -> bool:
    """Return whether two keys of one file or command have no prefix, as ``--port`` and ``--host`` have none."""
    is_together = bool(address.document) and setting.document == address.document
    return is_together and address.key.role == "host" and not address.key.scope and not setting.key.scope


def _of_direction(settings: list[ClientSetting], directions: frozenset[Direction]) -> list[ClientSetting]:
    """Return the settings for a producer's or consumer's address. Specific settings replace general ones."""
    if not directions:
        return settings
    specific = [setting for setting in settings if directions_in(setting.key) == directions]
    return specific or [setting for setting in settings if not directions_in(setting.key)]


def agreed(values: Iterable[T | None]) -> T | None:
    """Return the value on which all sources agree, or None if there is none."""
    distinct = set(values)
    return distinct.pop() if len(distinct) == 1 else None


def _credential(setting: ClientSetting) -> str | None:
    """Return the user name or the password that the client sends, or None if that is unknown."""
    if _may_be_interpolated(setting):
        return None
    is_in_properties = setting.value.file.endswith(".properties") and setting.is_literal
    if is_in_properties and setting.key.flat in key_table().words["verbatim_logins"]:
        return setting.value.value if shown(setting.text.strip("\"'")) else None
    return shown(setting.text)


def _may_be_interpolated(setting: ClientSetting) -> bool:
    """Return whether Python's configparser would change a value. Other readers of INI files leave it as it is."""
    return setting.document.endswith((".ini", ".cfg", ".conf")) and _INTERPOLATION.search(setting.text) is not None


def _with_port(server: ServerAddress, ports: Sequence[ClientSetting]) -> Address:
    """Return the address with its port. A host without one may get any port from the application's code."""
    if server.address.port is not None:
        return server.address
    port = agreed(read_port(setting.text) for setting in ports) if ports else server.scheme.port
    return server.address._replace(port=port)


def _uses_tls(server: ServerAddress, beside: dict[str, list[ClientSetting]], *, has_hint: bool) -> bool | None:
    stated = [setting.is_on for setting in beside["tls"]]
    stated += [USES_TLS.get(setting.text.upper()) for setting in beside["security_protocol"]]
    if server.scheme.tls is None:
        return agreed(stated)
    if not server.scheme.tls and (has_hint or server.has_options):
        return None
    return agreed([server.scheme.tls, *stated])


def _mechanism(beside: dict[str, list[ClientSetting]]) -> Sourced | None:
    """Return the SASL mechanism of a Kafka client. Without a security protocol, a stated mechanism may be unused."""
    protocols, mechanisms = beside["security_protocol"], beside["mechanism"]
    protocol = agreed(setting.text.upper() for setting in protocols)
    if protocol is None or protocol not in USES_TLS:
        return None
    if not protocol.startswith("SASL_"):
        return protocols[0].value._replace(value="")
    mechanism = agreed(setting.text.upper() for setting in mechanisms)
    if mechanism is not None and (mechanism in _MECHANISMS or _is_mistyped(mechanism)):
        return mechanisms[0].value._replace(value=mechanism)
    return protocols[0].value._replace(value=ANY_MECHANISM)


def _is_mistyped(mechanism: str) -> bool:
    """Return whether a mechanism is one typing error away from a real one. Other separators are no error."""
    from momlint.base.spelling import is_near

    written, *known = (re.sub("[^A-Z0-9]", "", name) for name in (mechanism, *_MECHANISMS))
    return written not in known and any(is_near(written, name, 1) for name in known)


def _login(endpoint: AddressSetting, beside: dict[str, list[ClientSetting]]) -> tuple[Credentials, str | None]:
    """Return the credentials, and the user name if it is not a token. The code may set a login that no key shows."""
    servers = endpoint.servers
    is_without_sasl = any(setting.text.upper() in ("PLAINTEXT", "SSL") for setting in beside["security_protocol"])
    if is_without_sasl or any(server.has_options and server.user is None for server in servers):
        return UNKNOWN_CREDENTIALS, None
    users = [_credential(setting) for setting in beside["user"]]
    passwords = [_credential(setting) for setting in beside["password"]]
    for setting in beside["jaas"]:
        login = login_in_entry(setting.text)
        if login.is_malformed:
            return login, None
        users.append(login.user)
        passwords.append(login.password)
    passwords += [shown(server.password) for server in servers if server.password is not None]
    may_be_token = not users and not passwords
    users += [shown(server.user) for server in servers if server.user is not None]
    user = agreed(users)
    if user is None:
        return UNKNOWN_CREDENTIALS, None
    if may_be_token:
        return Credentials(user, ""), None
    return Credentials(user, agreed(passwords)), user


def _virtual_host(servers: Sequence[ServerAddress], settings: Sequence[ClientSetting]) -> str | None:
    """Return the virtual host on which the settings and the URL paths agree, or None if it is unknown.

    If none is stated, the virtual host is ``/``, provided that every server is given as a URL.
    """
    stated = [None if _may_be_path(setting) else setting.known for setting in settings]
    paths = [server.address.path for server in servers if server.address.path]
    stated += [None if unknown_names(path) else path for path in paths]
    if stated:
        return agreed(stated)
    return "/" if servers and all(server.is_url for server in servers) else None


def _may_be_path(setting: ClientSetting) -> bool:
    """Return whether an application may append its own setting, such as ``vhost: /shop``, to a URL."""
    return setting.key.protocol is None and setting.text.startswith("/") and setting.text != "/"

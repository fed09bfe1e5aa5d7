"""States how an input or an output connects and logs in to each of its addresses."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Connection, Mismatch, RefusalWording
from momlint.model.network.protocols import Protocol
from momlint.model.network.users import ANONYMOUS, UNKNOWN_CREDENTIALS, Credentials
from momlint.readers.products.container_files import is_stand_in
from momlint.source.template_variables import unknown_names
from momlint.source.values import Table

#: Whether each scheme has TLS. Any other scheme, such as ``ws``, leaves the service and TLS unknown.
_SCHEMES: Final[dict[Protocol, dict[str, bool]]] = {
    "mqtt": {"": False, "tcp": False, "mqtt": False, "ssl": True, "tls": True, "mqtts": True, "tcps": True},
    "nats": {"": False, "nats": False, "tls": True},
    "amqp091": {"amqp": False, "amqps": True},
    "amqp10": {"amqp": False, "amqps": True},
}
_WORDING: Final = {
    Mismatch.TLS_EXPECTED: RefusalWording(
        phrase("tls-expected"), "use a URL with a TLS scheme, such as `ssl` or `amqps`"
    ),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(phrase("client-certificate-required"), "set `tls.client_certs`"),
}


def connection_of(
    protocol: Protocol, address: Address, url: str, settings: Table, filled: Callable[[str], str]
) -> Connection:
    """Return the connection to an address. `url` is its full text. `filled` fills in the variables that are set."""
    scheme, _, rest = url.rpartition("://")
    uses_tls = _SCHEMES.get(protocol, {}).get(scheme.lower())
    if uses_tls is None:
        return Connection(address.at, address, "")
    tls = settings.table("tls")
    enabled = filled(tls.string("enabled")).lower()
    if not uses_tls and enabled not in ("", "false"):
        # Only the NATS client starts TLS for this setting whatever the scheme is.
        uses_tls = (protocol == "nats" and enabled == "true") or None
    has_certificate = tls.get("client_certs") not in (None, [])
    login = _login(protocol, rest.rpartition("@")[0], settings, filled)
    if login is None:
        login = Credentials("guest", "guest") if protocol == "amqp091" else ANONYMOUS
        # A broker may take the user from a certificate.
        login = UNKNOWN_CREDENTIALS if has_certificate else login
    return Connection(
        address.at,
        address,
        protocol,
        uses_tls,
        follows_tls=protocol == "nats",
        has_certificate=has_certificate,
        logins=(login,),
        wording=_WORDING,
    )


def _login(protocol: Protocol, user_info: str, settings: Table, filled: Callable[[str], str]) -> Credentials | None:
    """Return the login in a URL or in the settings, or None if neither has one."""
    block = {"nats": settings.table("auth"), "amqp10": settings.table("sasl")}.get(protocol, settings)
    user, password = (filled(block.string(key)) for key in ("user", "password"))
    has_other_method = (protocol == "nats" and any(block.get(key) for key in block.keys() - {"user", "password"})) or (
        protocol == "amqp10" and user and block.string("mechanism") != "plain"
    )
    # A NATS URL without a password holds a token.
    is_token = protocol == "nats" and user_info and ":" not in user_info
    # The login is unknown unless it is a user name and password from exactly one place: the URL or the settings.
    if has_other_method or is_token or (user_info and user):
        return UNKNOWN_CREDENTIALS
    if user_info:
        name, has_password, secret = user_info.partition(":")
        return Credentials(_shown(unquote(name)), _shown(unquote(secret)) if has_password else None)
    return Credentials(_shown(user), _shown(password)) if user else None


def _shown(text: str) -> str | None:
    return None if unknown_names(text) or is_stand_in(text) else text

"""States the TLS and SASL settings of listeners and connectors, and what a stock image needs for them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Connection, Mismatch, Prerequisite, RefusalWording
from momlint.model.network.model import Listener
from momlint.model.network.users import ANONYMOUS, UNKNOWN_CREDENTIALS, UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.config_loading import is_predictable
from momlint.readers.products.container_files import StockImage, file_prerequisite
from momlint.readers.products.qpid.addresses import is_enabled, may_be_enabled
from momlint.readers.products.qpid.model import RouterConnector
from momlint.readers.products.qpid.syntax import RouterSection
from momlint.source.placeholders import unknown_names

_SERVICE: Final = "amqp10"
_STOCK_IMAGE: Final = re.compile(r"quay\.io/(?:interconnectedcloud/qdrouterd|skupper/skupper-router)")
_IMAGE: Final = StockImage(unknown_folders=("/etc/qpid-dispatch", "/etc/skupper-router", "/home", "/opt", "/tmp"))
_FILES: Final = ("caCertFile", "certFile", "privateKeyFile")
_WORDING: Final = {
    Mismatch.TLS_EXPECTED: RefusalWording(phrase("tls-expected"), "give the connector an `sslProfile`"),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(
        phrase("client-certificate-required"), "add `certFile` and `privateKeyFile` to the connector's `sslProfile`"
    ),
    Mismatch.ANONYMOUS: RefusalWording(
        phrase("credentials-required"), "set `saslUsername` and `saslPassword`, or give the connector a certificate"
    ),
}


def is_stock(container: Container) -> bool:
    """Return whether a container runs a router's own image without changing its files."""
    return _STOCK_IMAGE.fullmatch(container.repository) is not None and is_predictable(container)


def with_security(listener: Listener, section: RouterSection) -> Listener:
    """Add the service, the TLS settings and the users of a ``listener`` section."""
    if section.partial or may_be_enabled(section.text("http")):
        return listener
    has_profile, mechanisms = bool(section.text("sslProfile")), section.text("saslMechanisms")
    # With a profile and without `requireSsl`, the listener takes connections with and without TLS.
    uses_tls = (is_enabled(section.text("requireSsl")) or None) if has_profile else False
    if not has_profile and may_be_enabled(section.text("requireSsl")):
        uses_tls = None
    return listener._replace(
        services=frozenset((_SERVICE,)),
        uses_tls=uses_tls,
        requires_certificate=bool(uses_tls) and "EXTERNAL" in mechanisms,
        users=UserList(section.at, admits_anonymous=_admits_anonymous(section), has_unread_users=True),
    )


def _admits_anonymous(listener: RouterSection) -> bool | None:
    mechanisms = listener.text("saslMechanisms")
    if listener.text("saslPlugin") or "GSS" in mechanisms or unknown_names(mechanisms):
        return None
    if is_enabled(listener.text("authenticatePeer")):
        return False
    is_open = not may_be_enabled(listener.text("authenticatePeer")) and (not mechanisms or "ANONYMOUS" in mechanisms)
    return is_open or None


def connection_of(connector: RouterConnector, section: RouterSection, sections: Sequence[RouterSection]) -> Connection:
    """Return the connection of a ``connector`` section. momlint reads no SASL database, so it states no user."""
    address = connector.address
    if section.partial or section.text("proxyProfile") or unknown_names(section.text("sslProfile")):
        return Connection(address.at, address, "", links=(connector.at,))
    profile = _profile(section, sections)
    has_certificate: bool | None = False
    if profile:
        has_certificate = bool(profile.text("certFile"))
    elif connector.uses_tls:
        has_certificate = None
    has_login = section.text("saslUsername") or "GSS" in section.text("saslMechanisms") or has_certificate is not False
    return Connection(
        address.at,
        address,
        _SERVICE,
        connector.uses_tls,
        has_certificate=has_certificate,
        logins=(UNKNOWN_CREDENTIALS if has_login else ANONYMOUS,),
        links=(connector.at,),
        wording=_WORDING,
    )


def _profile(section: RouterSection, sections: Sequence[RouterSection]) -> RouterSection | None:
    name = section.text("sslProfile")
    profiles = (other for other in sections if other.kind == "sslProfile" and other.text("name") == name)
    return next((profile for profile in profiles if not profile.partial), None) if name else None


def certificate_prerequisites(container: Container, sections: Sequence[RouterSection]) -> Iterator[Prerequisite]:
    """Yield the files that the connectors of a stock container need for TLS."""
    connectors = [section for section in sections if section.kind == "connector"]
    for connector in connectors:
        profile = _profile(connector, sections)
        for key in _FILES:
            if profile is not None and (path := profile.get(key)):
                yield file_prerequisite(container, path.text, _IMAGE, setting=key, at=path.at, links=(connector.at,))

"""Reads a router's identity, listeners and connectors, with their TLS and SASL settings.

`certificate_prerequisites` states what a stock image needs for these settings.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import joined, phrase
from momlint.model.network.addresses import Address, read_address, read_port
from momlint.model.network.hop_facts import Connection, Mismatch, Prerequisite, RefusalWording
from momlint.model.network.locations import TOP, At, Token
from momlint.model.network.model import Listener, Node
from momlint.model.network.users import ANONYMOUS, UNKNOWN_CREDENTIALS, UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import StockImage, file_prerequisite, is_predictable
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.qpid.addresses import (
    check_containers,
    diversions,
    is_enabled,
    may_be_enabled,
    read_address_rules,
)
from momlint.readers.products.qpid.model import ROUTER_ROLES, QpidRouter, RouterConnector, RouterListener
from momlint.readers.products.qpid.syntax import RouterSection, parse
from momlint.readers.products.settings import MAX_UNKNOWN, open_config, peer_address, refuse, report_unknown_setting
from momlint.readers.products.support import support_of
from momlint.source.files import File
from momlint.source.placeholders import unknown_names

_MODES: Final = ("standalone", "interior", "edge")
_ROLES: Final = ("normal", "route-container", "inter-network", *ROUTER_ROLES)
_SERVICE_PORTS: Final = {"": "5672", "amqp": "5672", "amqps": "5671", "http": "80", "https": "443"}
_MAX_COST: Final = 2**31 - 1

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


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read a router's configuration file."""
    broker, is_text = open_config("qpid", file, context)
    sections = parse(broker, 0, context.variables) if is_text else []
    is_main = "routerd." in file.name.rpartition("/")[2] or any(section.kind == "router" for section in sections)
    if not is_main and any(section.text("role") in ROUTER_ROLES for section in sections):
        broker.fragment = True
        help_ = "check the complete file, or the container whose `QDROUTERD_CONF` lists this part"
        broker.incomplete(sections[0].at, phrase("no-router-section"), help_)
    read_router(broker, sections, context, TOP)
    return broker


def read_router(
    broker: BrokerBuilder, sections: Sequence[RouterSection], context: ReaderContext, at: At, *, is_final: bool = True
) -> None:
    """Add the router that `sections` describe to `broker`. `at` locates it if it has no ``router`` section.

    Unless the sections are final, an operator or a script may add TLS and SASL settings to them.
    """
    broker.ports_known = not broker.problems
    router_sections = [section for section in sections if section.kind == "router"]
    main, *repeated = router_sections or [RouterSection("router", at, {}, partial=not broker.ports_known)]
    for section in repeated:
        refuse(broker, section.at, phrase("several-router-sections"), "merge the sections")
    router = broker.settings = QpidRouter(_choice(broker, main, "mode", _MODES), _id(broker, main))
    hosts = {_host(section) for section in sections if section.kind == "listener"}
    hosts = {host for host in hosts if host not in ANY_HOST and not is_loopback(host)}
    if router.id:
        broker.called = router.id.text
        hosts.update(re.sub(r"[._]", joiner, router.id.text.lower()) for joiner in ("-", ""))
    broker.nodes.append(Node("", main.at, frozenset(hosts), transit=router.mode != "edge"))
    uses: Counter[str] = Counter()
    containers: dict[str, Address] = {}
    for section in sections:
        if section.kind == "listener":
            router.listeners.append(
                _read_listener(broker, section, _role(broker, section, router.mode), is_final=is_final)
            )
        elif section.kind == "connector":
            connector = _connector(broker, section, _role(broker, section, router.mode), context)
            if connector.role == "route-container" and section.text("name"):
                containers.setdefault(section.text("name"), connector.address)
            if is_final and not connector.address.unknown:
                broker.connections.append(connection_of(connector, section, sections))
            uses[connector.name] += 1
            suffix = f" #{uses[connector.name]}" if uses[connector.name] > 1 else ""
            router.connectors.append(connector._replace(name=connector.name + suffix))
    broker.peers += [connector.address for connector in router.connectors]
    broker.peers += [address for listener in router.listeners for address in listener.failover]
    router.diversions += diversions(sections)
    read_address_rules(router, sections, containers)
    if broker.ports_known:
        check_containers(broker, sections)
    _check_names(broker, sections)


def _id(broker: BrokerBuilder, section: RouterSection) -> Token | None:
    token = section.get("id", "routerId")
    if token is None or not token.text or unknown_names(token.text):
        return None
    if re.search(r"\s", token.text) or not token.text.isprintable():
        refuse(broker, token.at, phrase("invalid-router-id"), "remove it")
        return None
    return token


def _choice(broker: BrokerBuilder, section: RouterSection, name: str, choices: Sequence[str]) -> str | None:
    """Return the value of an enumeration whose default is the first choice, or None if it is unknown or invalid."""
    token = section.get(name)
    if token is None:
        return None if section.partial else choices[0]
    if token.text in choices:
        return token.text
    if (name, token.text) == ("role", "on-demand"):  # Early releases use this role for brokers.
        return "route-container"
    if not broker.is_unknown(token.text, token.at, f"{section.kind}'s {name}"):
        help_ = f"use {joined([f'`{choice}`' for choice in choices], 'or')}"
        refuse(broker, token.at, phrase("invalid-attribute", value=token.text[:80], name=name), help_)
    return None


def _role(broker: BrokerBuilder, section: RouterSection, mode: str | None) -> str | None:
    role = _choice(broker, section, "role", _ROLES)
    needs_interior = role == "inter-router" or (role == "edge" and section.kind == "listener")
    # An edge router may open edge connections but not accept them. A standalone router links to no other router.
    if (mode == "edge" and needs_interior) or (mode == "standalone" and role in ("inter-router", "edge")):
        message = phrase("role-not-allowed", mode=mode, role=role, kind=section.kind)
        help_ = f"set `mode: {'interior' if needs_interior else 'edge'}` in the `router` section, or change the role"
        refuse(broker, section.attributes["role"].at, message, help_)
    return role


def _cost(broker: BrokerBuilder, section: RouterSection, role: str | None) -> int:
    token = section.get("cost")
    if token is None or role != "inter-router" or broker.is_unknown(token.text, token.at, "cost"):
        return 1
    if re.fullmatch(r"\+?[0-9]{1,10}", token.text) and 1 <= int(token.text) <= _MAX_COST:
        return int(token.text)
    refuse(broker, token.at, phrase("invalid-cost", limit=_MAX_COST), "correct or remove `cost`")
    return 1


def _port(broker: BrokerBuilder, section: RouterSection, role: str | None) -> int | None:
    """Return a section's port. Report an unknown port only if it could link routers."""
    text, at = section.get("port") or Token("", section.at)
    port = read_port(_SERVICE_PORTS.get(text, text))
    if port is None and role in ROUTER_ROLES and not broker.is_unknown(text, at, "port"):
        broker.incomplete(at, phrase("unknown-port", port=text[:80]), "write the port as a number")
    return port


def _host(listener: RouterSection) -> str:
    return listener.text("host", "addr").lower().strip("[]")


def _read_listener(
    broker: BrokerBuilder, section: RouterSection, role: str | None, *, is_final: bool
) -> RouterListener:
    """Read the listener that a section describes, and add it to `broker.listeners` if its port is known.

    Its bind address and security settings are recorded only if `is_final`. See `read_router`.
    """
    host, port = _host(section), _port(broker, section, role)
    is_local = host not in ANY_HOST and is_loopback(host)
    if port is not None:
        listener = Listener(port, section.at)
        if is_final:
            bound = section.get("host", "addr") if is_local else None
            listener = with_security(listener._replace(loopback=bound and bound.at, bind=host), section)
        broker.listeners.append(listener)
    elif role in ROUTER_ROLES:
        broker.ports_known = False
    urls = section.get("failoverUrls", "failoverList") if role in ROUTER_ROLES else None
    failover = [read_address(url, urls.at) for url in urls.text.split(",") if url.strip()] if urls else []
    return RouterListener(
        port,
        role,
        _cost(broker, section, role),
        is_local=is_local,
        requires_tls=is_enabled(section.text("requireSsl")),
        failover=tuple(address._replace(port=address.port or 5672) for address in failover),
        is_multi_tenant=may_be_enabled(section.text("multiTenant")),
    )


def _connector(
    broker: BrokerBuilder, section: RouterSection, role: str | None, context: ReaderContext
) -> RouterConnector:
    """Return the connector that a section describes. The host defaults to 127.0.0.1, and the name to the host."""
    text, at = section.get("host", "addr") or Token("127.0.0.1", section.at)
    if role in ROUTER_ROLES:
        host = peer_address(broker, text, at, "connector's host", context.variables)
    else:
        host = read_address(text, at)
    port = _port(broker, section, role)
    is_unknown = host.unknown or port is None or section.partial
    shown = f"[{host.host}]" if ":" in host.host and not host.unknown else host.host
    address = Address(f"{shown}:{port or section.text('port')}", host.host, port, at, unknown=is_unknown)
    name = section.text("name") or host.host
    name = "connector" if unknown_names(name) else name
    return RouterConnector(
        name, address, role, cost=_cost(broker, section, role), uses_tls=bool(section.text("sslProfile")), at=section.at
    )


def _check_names(broker: BrokerBuilder, sections: Sequence[RouterSection]) -> None:
    """Report the sections and attributes that neither router's schema lists."""
    support = support_of("qpid")
    unknown = []
    for section in sections:
        if section.kind in support.sections:
            unknown += [
                (token.at, name, f" of `{section.kind}`")
                for name, token in section.attributes.items()
                if support.find(section.kind, name) is None
            ]
        elif support.check(broker, "other sections", section.kind, section.at) is None:
            unknown.append((section.at, section.kind, ""))
    for at, name, section_clause in unknown[:MAX_UNKNOWN]:
        report_unknown_setting(broker, at, name, section_clause, "check the spelling; a router refuses an unknown name")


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

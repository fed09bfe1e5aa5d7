"""Reports the Mosquitto bridges that another Mosquitto refuses. Passwords and certificates are not compared."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.network.addresses import Address
from momlint.network.model import ClientId
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.mqtt.server import Admission, server_of
from momlint.products.refused_links import report_refused
from momlint.source.template_variables import unknown_names

_TRUE: Final = ("true", "1")
_FALSE: Final = ("false", "0")
_LOG_IN: Final = "set `remote_username` and `remote_password`; from Mosquitto 2, `allow_anonymous` defaults to false"
_BRIDGE_TLS: Final = ("bridge_cafile", "bridge_capath", "bridge_psk", "bridge_tls_use_os_certs")
_BRIDGE_KEYS: Final = ("bridge_certfile", "bridge_psk")
_CERTIFICATE_LOGINS: Final = ("use_identity_as_username", "use_subject_as_username")
#: With one of these settings, the global `allow_anonymous` does not decide alone.
_OTHER_LOGINS: Final = (
    *_CERTIFICATE_LOGINS,
    *("plugin", "auth_plugin", "global_plugin", "plugin_use", "per_listener_settings", "listener_allow_anonymous"),
)


def check_handshakes(broker: BrokerBuilder, linker: Linker) -> None:
    """Report the first reason for which each address of each bridge fails, and record replaced client ids."""
    for addresses, bridge in server_of(broker).handshakes:
        for address in addresses:
            remote = linker.broker_at(broker, address)
            listeners = server_of(remote).admissions.get(linker.peers.port_at(broker, address), []) if remote else []
            if remote is None or len(listeners) != 1 or not remote.ports_known:
                continue
            if fault := next(_faults(broker, bridge, address, remote, listeners[0]), None):
                if broker.is_fully_read and remote.is_fully_read:
                    report_refused(
                        broker,
                        address.at,
                        phrase("peer-refuses", broker=linker.peers.name_of(remote), fault=fault[0]),
                        fault[1],
                    )
            elif address is addresses[0]:
                _replace_client_id(broker, bridge, address, listeners[0].settings)


def _faults(
    broker: BrokerBuilder, bridge: Mapping[str, str], address: Address, remote: BrokerBuilder, listener: Admission
) -> Iterator[tuple[str, str]]:
    """Yield what the listener does to refuse a bridge, and the advice."""
    settings = listener.settings
    if listener.is_local_only and remote.has_own_network and not is_loopback(address.host):
        yield phrase("loopback-only"), "give that broker a `listener` on a reachable interface"
    yield from _tls_faults(bridge, settings)
    # A standalone file may get its credentials when it is deployed.
    is_anonymous = broker.has_own_network and "username" not in bridge
    if is_anonymous and settings.get("allow_anonymous") in _FALSE and not _has_any(settings, _OTHER_LOGINS):
        yield phrase("bridge-without-user"), _LOG_IN
    if settings.get("retain_available") in _FALSE and _has_retained_will(bridge):
        fault = phrase("retained-will")
        yield fault, "set `bridge_outgoing_retain false` on the bridge"


def _has_retained_will(bridge: Mapping[str, str]) -> bool:
    is_retained = all(bridge.get(key, "true") in _TRUE for key in ("notifications", "bridge_outgoing_retain"))
    return is_retained and not _has_any(bridge, ("notifications_local_only",))


def _tls_faults(bridge: Mapping[str, str], settings: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    has_certificate = "certfile" in settings and "keyfile" in settings
    expects, uses = has_certificate or "psk_hint" in settings, _has_any(bridge, _BRIDGE_TLS)
    if expects and not uses:
        yield "expects TLS on this port, but the bridge does not use it", "set `bridge_cafile` or `bridge_psk`"
    elif uses and not expects:
        yield phrase("bridge-uses-tls"), "use the port of a TLS listener"
    elif has_certificate and settings.get("require_certificate") in _TRUE and not _has_any(bridge, _BRIDGE_KEYS):
        yield "requires a client certificate on this port", "set `bridge_certfile` and `bridge_keyfile`"


def _replace_client_id(
    broker: BrokerBuilder, bridge: Mapping[str, str], to: Address, settings: Mapping[str, str]
) -> None:
    """Apply ``use_username_as_clientid``."""
    if settings.get("use_username_as_clientid") not in _TRUE:
        return
    broker.client_ids[:] = [client for client in broker.client_ids if client.address != to]
    user = bridge.get("username")
    if user and not unknown_names(user) and not _has_any(settings, _CERTIFICATE_LOGINS):
        effect = phrase("user-name-as-client-id")
        advice = "give each bridge its own `remote_username`"
        broker.client_ids.append(ClientId(user, True, to, to.at, effect, advice, is_user_name=True))


def _has_any(settings: Mapping[str, str], keys: tuple[str, ...]) -> bool:
    return any(settings.get(key, "false") not in _FALSE for key in keys)

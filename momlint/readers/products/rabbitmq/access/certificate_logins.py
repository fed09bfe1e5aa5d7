"""Follows a login by certificate, which a URI asks for with ``auth_mechanism=external``.

    amqps://hub?auth_mechanism=external&certfile=/run/secrets/shop.pem&keyfile=/run/secrets/shop.pem

With ``ssl_cert_login_from = common_name`` at `hub`, the user is ``shop``. By default it is the subject, ``CN=shop``.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.hop_facts import Feature, FeatureNeed, RefusalWording
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import CertificateName
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import Plugins
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig

_FEATURE: Final = "logins by certificate"
_PLUGIN: Final = "auth_mechanism_ssl"
_NAME_KEY: Final = "ssl_cert_login_from"
_SUBJECT, _COMMON_NAME = "distinguished_name", "common_name"


def certificate_need() -> FeatureNeed:
    """Return what such a login needs from the node."""
    advice = f"at that broker, enable `rabbitmq_{_PLUGIN}`, list `EXTERNAL` in `auth_mechanisms`"
    wording = RefusalWording(phrase("certificate-login-disabled"), f"{advice}, and verify each peer")
    return FeatureNeed(_FEATURE, Condition.LOGIN, wording)


def certificate_features(broker: BrokerBuilder, config: NodeConfig, plugins: Plugins) -> dict[str, Feature]:
    """Return whether a node accepts such logins, with the setting that prevents them."""
    if not config.is_exhaustive or config.erlang_sets("auth_mechanisms|ssl_options"):
        return {}
    mechanisms = [setting for key, setting in config.settings.items() if key.startswith("auth_mechanisms.")]
    verification = config.settings.get("ssl_options.verify")
    is_offered, cause = plugins.offers(_PLUGIN), plugins.source
    if not any(setting.value == "EXTERNAL" for setting in mechanisms):
        is_offered, cause = False, next(iter(mechanisms), None)
    elif verification is None or verification.value != "verify_peer":
        is_offered, cause = False, verification
    is_shown = config.distribution == "official" and not config.has_unread_line
    is_shown &= all(re.fullmatch(r"[\w-]+", setting.value) for setting in (*mechanisms, verification) if setting)
    return {_FEATURE: Feature(is_offered if is_offered or is_shown else None, broker.at(cause) if cause else None)}


def takes_certificates(broker: Broker) -> bool:
    """Return whether a node certainly accepts logins by certificate."""
    return _FEATURE in broker.features and broker.features[_FEATURE].is_offered is True


def name_source(config: NodeConfig) -> str:
    """Return the part of a certificate that a node takes as the user, or an empty string if that is unknown."""
    if config.erlang_sets(_NAME_KEY):
        return ""
    return config.value(_NAME_KEY, _SUBJECT if config.is_exhaustive else "")


def user_in(name: CertificateName, remote: BrokerView) -> str | None:
    """Return the user as whom a certificate logs in at a broker, or None if the input does not show it."""
    server = rabbit(remote)
    source, users = server.node.certificate_name_source if server.node else "", server.definitions.users.names
    if source == _COMMON_NAME:
        return name.common_name
    subject = _whole_subject(name, users) if name.is_assumed else name.subject
    if source == _SUBJECT:
        return subject
    listed = {name.common_name, subject, *name.dns_names, *name.emails}.intersection(users)
    return listed.pop() if len(listed) == 1 else None


def _whole_subject(name: CertificateName, users: Collection[str]) -> str:
    """Return the one user whose name has the common name of a certificate. A file's name shows no other field."""
    fitting = [user for user in users if name.subject in user.split(",")]
    return fitting[0] if len(fitting) == 1 else name.subject

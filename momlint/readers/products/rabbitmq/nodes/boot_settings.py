"""Finds the settings and plugins of a RabbitMQ node that momlint does not know to be safe.

`setting_checks` reports the settings that the node refuses. Many valid values can still stop its links.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.versions import Version
from momlint.readers.products.catalogues import catalogue_of
from momlint.readers.products.rabbitmq.nodes.loading import DEFINITIONS_KEYS
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.readers.products.rabbitmq.nodes.setting_checks import catalogue_version
from momlint.source.origin import Sourced

_BACKEND_KEY: Final = "definitions.import_backend"
_NEEDS_BACKEND: Final = ("definitions.local.path", "definitions.skip_if_unchanged")

_TEXT: Final = ".+"
_BOOLEAN: Final = "true|false"
_POSITIVE: Final = "[1-9][0-9]{0,8}"
_SIZE: Final = "[1-9][0-9]*(?:[KMG]i?B)?"
_PORT: Final = "[1-9][0-9]{3}|[1-5][0-9]{4}"
_ADDRESS: Final = r"0\.0\.0\.0|127\.0\.0\.1|::1?"
_LISTENER: Final = f"(?:(?:{_ADDRESS}):)?(?:{_PORT})"
_LEVEL: Final = "debug|info|warning|error|critical|none"
#: The safe values of each key. Both are regular expressions.
_SAFE: Final = {
    r"(?:mqtt\.)?listeners\.(?:tcp|ssl)\.\w+": _LISTENER,
    r"(?:mqtt\.)?listeners\.tcp": "none",
    r"(?:management|prometheus)\.tcp\.port|management\.listener\.port": _PORT,
    r"(?:management|prometheus)\.tcp\.ip": _ADDRESS,
    r"management_agent\.disable_metrics_collector": _BOOLEAN,
    r"management\.listener\.ssl|proxy_protocol": "false",
    r"(?:management\.)?load_definitions|definitions\.local\.path": _TEXT,
    r"definitions\.import_backend": "local_filesystem",
    r"definitions\.skip_if_unchanged": _BOOLEAN,
    r"default_(?:user|pass|vhost)|cluster_name|mqtt\.(?:exchange|vhost)": _TEXT,
    r"default_permissions\.(?:configure|read|write)": r"\.\*",
    r"default_user_tags\.\w+|loopback_users\.[\w-]+|mqtt\.allow_anonymous": _BOOLEAN,
    r"loopback_users": "none",
    r"auth_backends\.[0-9]+": "internal|rabbit_auth_backend_internal",
    r"auth_mechanisms\.[0-9]+": "PLAIN|AMQPLAIN|EXTERNAL",
    r"ssl_cert_login_from": "common_name|distinguished_name",
    r"password_hashing_module": "rabbit_password_hashing_(?:sha256|sha512|md5)",
    r"ssl_options\.(?:cacertfile|certfile|keyfile)": _TEXT,
    r"ssl_options\.verify": "verify_peer|verify_none",
    r"ssl_options\.fail_if_no_peer_cert": _BOOLEAN,
    r"heartbeat": "[0-9]{1,4}",
    r"channel_max": "0|[1-9][0-9]{1,3}",
    r"frame_max": "131072",
    r"max_message_size": "[1-9][0-9]{0,7}|[1-4][0-9]{8}|536870912",
    r"consumer_timeout|collect_statistics_interval": "[1-9][0-9]{3,9}",
    r"tcp_listen_options\.backlog": _POSITIVE,
    r"tcp_listen_options\.(?:nodelay|keepalive)": _BOOLEAN,
    r"deprecated_features\.permit\.(?:transient_nonexcl_queues|queue_master_locator|amqp_address_v1)": "true",
    r"default_queue_type": "classic|quorum",
    r"queue_(?:leader|master)_locator": "client-local",
    r"cluster_partition_handling": "ignore|autoheal|pause_minority",
    r"vm_memory_high_watermark\.relative": r"0\.[1-9][0-9]*",
    r"vm_memory_high_watermark\.absolute|disk_free_limit\.absolute": _SIZE,
    r"log\.console": _BOOLEAN,
    r"log\.file": "false",
    r"log\.(?:console|file|default|connection|channel|queue|federation)\.level": _LEVEL,
}
#: The bundled plugins that boot without settings, by the first release in which they are known to be bundled.
_PLUGINS_SINCE: Final = {
    (3, 8): (
        "amqp1_0", "auth_mechanism_ssl", "consistent_hash_exchange", "event_exchange", "federation",
        "federation_management", "management", "management_agent", "mqtt", "peer_discovery_common",
        "peer_discovery_k8s", "prometheus", "random_exchange", "recent_history_exchange", "shovel", "shovel_management",
        "stomp", "top", "tracing", "web_dispatch", "web_mqtt", "web_stomp",
    ),
    (3, 9): ("stream", "stream_management"),
    (4, 0): ("federation_prometheus", "shovel_prometheus"),
    (4, 2): ("exchange_federation", "federation_common", "queue_federation"),
}  # fmt: skip


def unchecked_settings(config: NodeConfig) -> Iterator[tuple[str, Sourced]]:
    """Yield the key and the value of each setting that is not known to be safe."""
    version = catalogue_version(config)
    for key, setting in config.settings.items():
        catalogue = catalogue_of("rabbitmq")
        releases = catalogue.releases_for(version) if version.numbers else catalogue.releases[-1:]
        pattern = next((values for keys, values in _SAFE.items() if re.fullmatch(keys, key)), None)
        is_supported = all(catalogue.find(key, release) for release in releases)
        # A safe setting has a key that this version knows, a listed value, and no conflict with other settings.
        if not (pattern and is_supported and re.fullmatch(pattern, setting.value) and _fits_others(config, key)):
            yield key, setting


def unchecked_plugins(names: frozenset[str], version: Version) -> list[str]:
    """Return the plugins that the release may lack, or that may need settings."""
    bundled = (plugins for since, plugins in _PLUGINS_SINCE.items() if version.at_least(*since))
    return sorted(names - {f"rabbitmq_{name}" for plugins in bundled for name in plugins})


def setting_without_backend(config: NodeConfig) -> Sourced | None:
    """Return a ``definitions.*`` setting that certainly stops the node, because no import back end is set."""
    is_known = config.distribution == "official" and config.is_exhaustive and config.has_plain_entrypoint
    is_confirmed = config.startup.context.version.at_least(4)
    # The failure is certain only for the official image from 4.0, and only if no setting can select a back end.
    if _BACKEND_KEY in config.settings or config.erlang_sets("definitions") or not (is_known and is_confirmed):
        return None
    return next((config.settings[key] for key in _NEEDS_BACKEND if key in config.settings), None)


def _fits_others(config: NodeConfig, key: str) -> bool:
    """Return whether the other settings have what a key needs, and do not conflict with it."""
    settings = config.settings
    if key in _NEEDS_BACKEND and _BACKEND_KEY not in settings:
        return False
    if key == _BACKEND_KEY:
        return "definitions.local.path" in settings
    if key in DEFINITIONS_KEYS:
        # Only one of the paths is read.
        return all(config.value(other) == config.value(key) for other in DEFINITIONS_KEYS if other in settings)
    if key.startswith("auth_mechanisms."):
        mechanisms = {config.value(other) for other in settings if other.startswith("auth_mechanisms.")}
        return not mechanisms.isdisjoint(("PLAIN", "EXTERNAL"))
    if key.endswith("listeners.tcp"):
        return not any(other.startswith(f"{key}.") for other in settings)
    if "listeners.ssl." in key and not ("ssl_options.certfile" in settings and "ssl_options.keyfile" in settings):
        return False
    if _is_port(key):
        ports = [config.value(other).rpartition(":")[2] for other in settings if _is_port(other)]
        return ports.count(config.value(key).rpartition(":")[2]) == 1
    return True


def _is_port(key: str) -> bool:
    return re.search(r"listeners\.(?:tcp|ssl)\.|\.port$", key) is not None

"""Reports the lines of a node's ``.conf`` files with which it refuses to boot (MOM813)."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import permutations
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Problem
from momlint.readers.checks.certainty import graded
from momlint.readers.products.catalogues import catalogue_of
from momlint.readers.products.catalogues.checking import (
    SettingRule,
    WrittenSetting,
    broken_rules,
    needs,
    only,
    setting_problems,
)
from momlint.readers.products.container_files import doubt_about_container
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import Plugins
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.readers.products.rabbitmq.syntax.conf_syntax import ConfFile, ConfSetting
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

#: The plugins whose settings the catalogue has.
_KNOWN_PLUGIN: Final = re.compile(
    r"rabbitmq_(?:amqp1_0|auth_backend_(?:cache|http|internal_loopback|ldap|oauth2)|auth_mechanism_ssl|aws|mqtt|stomp"
    r"|(?:consistent_hash|event|jms_topic|random|recent_history)_exchange|(?:exchange|queue)_federation|prometheus"
    r"|(?:federation|shovel|stream)(?:_management|_prometheus|_common)?|management(?:_agent)?|sharding|top|tracing"
    r"|peer_discovery_(?:aws|common|consul|etcd|k8s)|trust_store|web_dispatch|web_(?:mqtt|stomp)(?:_examples)?)"
)
#: Text that a script replaces, such as ``SSL_DEPTH``.
_STAND_IN: Final = re.compile(r"[A-Z]+(?:_[A-Z]+)+")
#: The last release of version 3 that has an image.
_LAST_OF_3: Final = (3, 13, 7)
_PARTITIONS: Final = "cluster_partition_handling"
_PERMISSIONS: Final = ("default_permissions.configure", "default_permissions.read", "default_permissions.write")
_POSITIVE_LIMITS: Final = (
    "channel_max_per_node",
    "cluster_formation.discovery_retry_limit",
    "cluster_queue_limit",
    "consumer_max_per_channel",
    "socket_writer.gc_threshold",
)
#: What the translations in the schemas refuse. A key that ends in ``*`` stands for the first key with that start.
_RULES: Final[tuple[SettingRule, ...]] = (
    *(needs(key, other) for key, other in permutations(_PERMISSIONS, 2)),
    needs("auth_ldap.dn_lookup_bind.user_dn", "auth_ldap.dn_lookup_bind.password"),
    needs(_PARTITIONS, f"{_PARTITIONS}.pause_if_all_down.nodes.*", when="pause_if_all_down"),
    *(only(key, r"(?!-|\+?0+$).*", "write a positive number, or remove the setting") for key in _POSITIVE_LIMITS),
    only("classic_queue.default_version", "(?!1$).*", "remove it; only version 2 remains", since=(4, 0)),
    only("mqtt.subscription_ttl", "", "use `mqtt.max_session_expiry_interval_seconds`, in seconds", since=(3, 13)),
    only("mqtt.max_session_expiry_interval_seconds", "(?!-0*[1-9]).*", "write a number of at least 0"),
)


def refused_settings(config: NodeConfig, plugins: Plugins) -> Iterator[Problem]:
    """Yield a problem for the first invalid line of each file, and for each refused setting."""
    version = catalogue_version(config)
    if not version.at_least(3, 7):
        return  # Earlier releases do not read these files.
    doubt = _doubt(config)
    files = [file for file in config.files if _is_loaded(config, file) and not file.has_blocks]
    for file in files:
        yield from (graded(problem, doubt) for problem in file.encoding_problems)
        yield from (graded(_syntax_problem(line), doubt) for line in _invalid_lines(file)[:1])
    settings = {setting.key.value: _written(setting) for file in files for setting in file.settings}
    refused = set()
    for setting, problem in setting_problems(
        catalogue_of("rabbitmq"),
        settings.values(),
        version,
        doubt=doubt,
        has_unknown_plugin=_may_have_other_schemas(config, plugins),
    ):
        refused.add(setting.location)
        yield problem
    # Bitnami's image and the operator add settings of their own.
    is_whole = config.is_exhaustive and config.distribution == "official" and not (config.has_unread_line or refused)
    rules = (rule for rule in _RULES if rule.keys[0] in settings)
    for values, message, advice in broken_rules(rules, lambda key: _value(settings, key, is_whole=is_whole), version):
        name, span = values[0].location
        if (name, span) not in refused:
            yield graded(Problem("MOM813", span, message, advice, file=name), doubt)
            return  # One missing setting may break several rules.


def catalogue_version(config: NodeConfig) -> Version:
    """Return the node's version, with the release that a tag such as ``3`` or ``management`` stands for."""
    version = config.startup.context.version
    if version.numbers in (_LAST_OF_3[:1], _LAST_OF_3[:2]):
        return version._replace(numbers=_LAST_OF_3)
    if not version.numbers and config.distribution == "official" and config.has_plain_entrypoint:
        return version._replace(numbers=(4,))
    return version


def file_settings(config: NodeConfig) -> Iterator[tuple[str, Sourced]]:
    """Yield the key and the value of each setting that names a file without which the node does not boot."""
    if not config.settings:
        return
    catalogue = catalogue_of("rabbitmq")
    releases = catalogue.releases_for(catalogue_version(config))
    for key, value in config.settings.items():
        definitions = [definition for release, definition in catalogue.history(key).items() if release in releases]
        if definitions and all(definition.types[0].name == "file" for definition in definitions):
            yield key, value


def _doubt(config: NodeConfig) -> str:
    if any(file.has_include for file in config.files):
        return "an included file replaces the setting"
    if any(path.endswith("rabbitmq-env.conf") and _selects_file(config, path) for path in config.container.paths):
        return "`rabbitmq-env.conf` selects another file"
    return "" if config.distribution == "operator" else doubt_about_container(config.container)


def _selects_file(config: NodeConfig, path: str) -> bool:
    file = config.startup.optional(path)
    return file is None or re.search(rb"(?m)^[^#\n]*CONFIG_FILE", file.data) is not None


def _is_loaded(config: NodeConfig, file: ConfFile) -> bool:
    """Return whether the node reads a file. ``rabbitmq.config`` takes the place of a ``rabbitmq.conf`` beside it."""
    if f"{file.path}ig" in config.container.paths:
        return False
    is_bitnami_file = "/bitnami/" in file.path or file.path == "/etc/rabbitmq/custom.conf"
    return config.distribution != "official" or not is_bitnami_file


def _may_have_other_schemas(config: NodeConfig, plugins: Plugins) -> bool:
    """Return whether another plugin or a vendor's build may add settings. A plugin need not be enabled for that."""
    container = config.container
    paths = (*container.paths, *(mount.target for mount in container.mounts or ()))
    return (
        config.distribution == "custom"
        or re.search("tanzu|vmware|broadcom", container.image) is not None
        or not all(map(_KNOWN_PLUGIN.fullmatch, plugins.names))
        or any(re.search(r"\.ez$|/plugins(?:/|$)", path) for path in paths)
        or config.startup.variable("RABBITMQ_PLUGINS_DIR", "RABBITMQ_COMMUNITY_PLUGINS") is not None
    )


def _invalid_lines(file: ConfFile) -> list[Sourced]:
    return [line for line in file.invalid_lines if not unknown_names(line.value)]


def _syntax_problem(line: Sourced) -> Problem:
    help_ = "write `key = value`, or start a comment with `#`"
    if line.value.startswith(("[{", "{", "%")) or line.value == "[":
        help_ += "; Erlang terms belong in `advanced.config`"
    return Problem("MOM813", line.span, phrase("line-is-no-setting"), help_, file=line.file)


def _written(setting: ConfSetting) -> WrittenSetting:
    key, value = setting.key, setting.value.value
    is_unknown = not value or "$(" in value or bool(unknown_names(value) or _STAND_IN.fullmatch(value))
    # An escaped dot belongs to one part of the key.
    return WrittenSetting(key.value.replace("\\.", "_"), None if is_unknown else value, key.value, (key.file, key.span))


def _value(settings: Mapping[str, WrittenSetting], key: str, *, is_whole: bool) -> WrittenSetting:
    if key.endswith("*"):
        key = next((other for other in settings if other.startswith(key[:-1])), key)
    if key in settings:
        return settings[key]
    return next(iter(settings.values()))._replace(key=key, text="" if is_whole else None, name=key)

"""Reads the broker-wide settings of EMQX and NanoMQ, and reports those that are not modelled."""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Items, Map
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.hocon_values import entry_at, is_off, is_set, last_entries, map_of, value_of
from momlint.readers.products.mqtt.server import Echo, ListenerAccess, server_of
from momlint.readers.products.settings import MAX_UNKNOWN, NOT_MODELLED, report_unknown_setting
from momlint.readers.products.support import support_of

#: The values at which an unmodelled setting has no effect. `report_clusters` checks static discovery.
_DEFAULTS: Final = {
    "cluster.discovery": ("manual", "k8s", "static"),
    "cluster.discovery_strategy": ("manual", "singleton", "k8s", "static"),
    "mqtt.wildcard_subscription": ("true",),
    "mqtt.max_subscriptions": ("0", "infinity"),
    "mqtt.max_topic_levels": ("0", "128", "65535"),
}
#: The ACL settings of EMQX, which `_read_authorisation` evaluates together, and those of NanoMQ.
_EMQX_ACL: Final = ("authorization", "acl_file", "acl_nomatch")
_NANOMQ_ACL: Final = ("auth.acl", "auth.http_auth.acl_req", "acl_enable")
#: The path of EMQX's stock ACL file, such as ``etc/acl.conf`` or ``${EMQX_ETC_DIR}/acl.conf``, or an empty path.
_STOCK_PATH: Final = re.compile(r"(?:.*(?:etc|etc/emqx|(?i:etc_dir) ?\}+)/acl\.conf)?")
#: The denial in the stock ACL file, without white space: ``{deny,all,subscribe,["$SYS/#",{eq,"#"}]}``.
_STOCK_DENIAL: Final = re.compile(r'\{deny,all,subscribe,\["\$SYS/#",\{eq,"#"\}(?:,\{eq,"\+/#"\})?\]\}')


def read_settings(broker: BrokerBuilder, root: Map, context: ReaderContext, *, flat: bool) -> None:
    """Record how the broker treats incoming bridges. `flat` is true if the file has the older format."""
    _report_unmodelled(broker, root)
    _report_unknown(broker, root)
    server = server_of(broker)
    if broker.kind == "nanomq":
        server.echo = Echo.SENT
        return
    server.echo, server.duplicates = _echo(broker, root, flat=flat), True
    if (at := _read_authorisation(broker, root, context)) is not None:
        server.access[None] = ListenerAccess(at)
    _check_version(broker, root, context)


def _in_effect(root: Map, path: str) -> ConfigEntry | None:
    """Return the setting at a dotted path, unless it is absent, turned off or at a harmless value."""
    entry = entry_at(root, *path.split("."))
    # The older NanoMQ format has separate switches.
    if path == "rule.repub" and value_of(entry_at(root, "rule_option", "repub")) != "enable":
        return None
    if path == "aws.bridge":
        bridges = last_entries(map_of(entry_at(map_of(entry), "mqtt")))
        return entry if any(value_of(entry_at(map_of(bridge), "bridge_mode")) == "true" for bridge in bridges) else None
    if entry is None:
        return None
    has_effect = value_of(entry) not in _DEFAULTS[path] if path in _DEFAULTS else is_set(entry)
    return entry if has_effect else None


def _report_unmodelled(broker: BrokerBuilder, root: Map) -> None:
    """Report the settings in effect that are not modelled.

    A setting that affects only incoming bridges is recorded instead, because it matters only if a bridge connects.
    """
    sections = support_of(broker.kind).sections
    for path, setting in sections["root"].items():
        if setting.status == "not_modelled" and (entry := _in_effect(root, path)):
            if path.startswith("cluster.discovery"):
                broker.incomplete(entry.value.at, phrase("emqx-cluster"), NOT_MODELLED)
            else:
                broker.incomplete(entry.key_at, phrase("routing-setting", key=path), NOT_MODELLED)
    for path in sections["incoming"]:
        if path not in _EMQX_ACL and (entry := _in_effect(root, path)):
            if path in _NANOMQ_ACL:
                server_of(broker).access[None] = ListenerAccess(entry.key_at)
            else:
                server_of(broker).incoming.append(("incoming", path, entry.key_at))


def _report_unknown(broker: BrokerBuilder, root: Map) -> None:
    """Report unknown blocks, except those that substitutions refer to."""
    support = support_of(broker.kind)
    known = {path.partition(".")[0] for section in ("root", "incoming") for path in support.sections[section]}
    known.update(name.lower() for _, text in broker.texts for name in re.findall(r"\$\{\??([\w-]+)", text.text))
    blocks = (block for block in last_entries(root) if map_of(block) and block.key.lower() not in known)
    for entry in [block for block in blocks if not support.find("root", block.key.lower())][:MAX_UNKNOWN]:
        report_unknown_setting(broker, entry.key_at, entry.key)


def echo_of(ignore_loop_deliver: str) -> Echo:
    """Return the effect of a value of ``ignore_loop_deliver``."""
    return {"true": Echo.SUPPRESSED, "false": Echo.SENT}.get(ignore_loop_deliver, Echo.UNKNOWN)


def _echo(broker: BrokerBuilder, root: Map, *, flat: bool) -> Echo:
    """Return whether MQTT 3 clients get their own messages. That is unknown if it depends on the zone."""
    # EMQX 4 defaults to true, but the `emqx.conf` that comes with it says false.
    default = "true" if flat and broker.file.endswith("emqx.conf") else "false"
    general = value_of(entry_at(root, "mqtt", "ignore_loop_deliver")) or ("" if root.partial else default)
    values = {general}
    for zone in map(map_of, last_entries(map_of(root.get("zones", "zone")))):
        zone_setting = entry_at(zone, "mqtt", "ignore_loop_deliver") or entry_at(zone, "ignore_loop_deliver")
        values.add(value_of(zone_setting) or general)
    return echo_of(general) if len(values) == 1 else Echo.UNKNOWN


def _read_authorisation(broker: BrokerBuilder, root: Map, context: ReaderContext) -> At | None:
    """Return the location of an authorisation setting that may block more than the stock ACL file does."""
    sources = entry_at(root, "authorization", "sources")
    no_match = entry_at(root, "authorization", "no_match") or root.get("acl_nomatch")
    paths = [root.get("acl_file")]
    if sources is not None:
        items = sources.value.values if isinstance(sources.value, Items) else [sources.value]
        blocks = [source if isinstance(source, Map) else None for source in items]
        enabled = [source for source in blocks if not is_off(entry_at(source, "enable"))]
        if any(value_of(entry_at(source, "type")) != "file" for source in enabled):
            return sources.key_at
        paths = [entry_at(source, "path") for source in enabled]
    for path in paths:
        rules = _acl_text(broker, value_of(path), context)
        if rules is None and _STOCK_PATH.fullmatch(value_of(path)):
            server_of(broker).stock_acl = True
            return None
        rules, allow_all, _ = ("{deny" if rules is None else rules).partition("{allow,all}")
        rules, denials = _STOCK_DENIAL.subn("", rules)
        server_of(broker).stock_acl |= denials > 0
        if "{deny" in rules:
            return path.at if path else broker.nodes[0].at
        if allow_all:
            return None
    return no_match.at if no_match and value_of(no_match) != "allow" else None


def _acl_text(broker: BrokerBuilder, path: str, context: ReaderContext) -> str | None:
    """Return an ACL file without comments and white space, or None if it is not available."""
    names = ("acl.conf", "/opt/emqx/etc/acl.conf") if _STOCK_PATH.fullmatch(path) else (path,)
    for name in names:
        try:
            data = context.files.read(broker.file, name).data
        except (OSError, ValueError):
            continue  # The caller reports a missing file, unless the image provides it.
        return re.sub(r"%.*|\s+", "", data.decode("utf-8", "replace"))
    return None


def _check_version(broker: BrokerBuilder, root: Map, context: ReaderContext) -> None:
    """Report bridges in the format of another release. Without a version, the format identifies the release."""
    version = context.version
    if not version.numbers:
        return
    loaded = {
        "bridge": not version.at_least(5),
        "bridges": version.at_least(5) and not version.at_least(6),
        "actions": version.at_least(5),
        "sources": version.at_least(5),
    }
    for key, is_loaded in loaded.items():
        if not is_loaded and (entry := _in_effect(root, f"{key}.mqtt")):
            message = phrase(
                "unsupported-bridge-section", key=key, assumption=version.assumed("EMQX", support_of("emqx").current)
            )
            help_ = "use connectors, actions and sources" if version.at_least(5) else "use `bridge.mqtt` settings"
            broker.report("MOM813", entry.key_at, message, help_)

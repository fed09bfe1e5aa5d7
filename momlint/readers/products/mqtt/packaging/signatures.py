"""Recognises MQTT bridges in input that has no reader."""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    ALL,
    DESCRIBE,
    FILLED,
    KEY,
    LAUNCHERS,
    LINE,
    PACKAGED,
    RENDER,
    LinkSignature,
)
from momlint.readers.products.mqtt import RSMB_LISTENER

SIGNATURES = (
    LinkSignature(
        what="the RSMB bridge",
        help=DESCRIBE,
        kinds=("config",),
        keywords=(b"connection &address",),
        pattern=r"^[ \t]*connection ",
        context=RSMB_LISTENER,
    ),
    LinkSignature(
        what="the Mosquitto bridge",
        help=RENDER,
        kinds=ALL,
        keywords=(b"connection &address", b"connection &topic", b"connection\t"),
        pattern=rf"""{LINE}connection[ \t]+(?:[\w.-]*(?:\{{|<%|[$@]|%\w+%)|[\w.-]+ *(?:$|\\n|["'>]))""",
        context=rf"\A(?!(?s:.*?){RSMB_LISTENER})(?s:.*?)"
        rf"""{LINE}(?:address(?:es)?[ \t]+(?:[\w.-]*(?:\{{|<%|[$@]|%\w+%|:\d)|[\w.-]+ *(?:$|\\n|["']? *>))"""
        r"""|topic +\S+ +(?:in|out|both)\b)""",
    ),
    LinkSignature(
        "the Mosquitto bridge topic",
        RENDER,
        PACKAGED,
        (b"topic ",),
        rf"""{LINE}topic +\S+ +(?:in|out|both)(?: +[012]\b| *(?:$|["']|\\n))""",
    ),
    LinkSignature(
        "the MQTT bridge settings",
        RENDER,
        LAUNCHERS,
        (b"bridge&mqtt", b"vmq_bridge", b"mosquitto_bridge", b"emqx_c"),
        r"\bbridges?\.mqtt\.[\w{$]|\bvmq_bridge\.(?:tcp|ssl)\.|VMQ_BRIDGE(?:__|\.)|EMQX_(?:BRIDGES?|CONNECTORS)__MQTT"
        rf"|EMQX_CLUSTER__LINKS|\bmosquitto_bridges?{FILLED}",
    ),
    LinkSignature(
        "the MQTT bridge",
        RENDER,
        PACKAGED,
        (b"mqtt",),
        r"\b(?:bridges|connectors)(?:\.|[ =]*\{\s*)mqtt(?:\.[\w-]+)?[ =]*\{",
    ),
    LinkSignature(
        what="the MQTT bridge settings",
        help=RENDER,
        kinds=("yaml",),
        keywords=(b"mosquitto", b"emqx", b"vernemq", b"nanomq", b"hivemq"),
        pattern=r"^( *)bridges?: *\n(?!\s*enabled: false)(?:\1[ -].*\n){0,12}?"
        r"\1[ -]+(?:address(?:es)?|server|host|topics?):",
        context=r"^(?:mosquitto|emqx|vernemq|nanomq|hivemq):|repository:.*(?:mosquitto|emqx|vernemq|nanomq|hivemq)|\A.*mosquitto",
    ),
    LinkSignature(
        what="the EMQX bridge set-up",
        help=RENDER,
        kinds=PACKAGED,
        keywords=(b"api/v5/",),
        pattern=r"api/v5/(?:bridges|connectors|cluster/links)",
        context=rf"""type{KEY} *\\?["']mqtt|(?:-d|--data\S*) +["']?@|cluster/links""",
        is_command=True,
    ),
    LinkSignature(
        "the HiveMQ bridge",
        DESCRIBE,
        ALL,
        (b"hivemq", b"<mqtt-bridge"),
        r"<hivemq-bridge-extension\b|<mqtt-bridge[\s>]",
        has_reader=False,
    ),
    LinkSignature(
        "the HiveMQ bridge",
        DESCRIBE,
        PACKAGED,
        (b"hivemq", b"/management/bridges"),
        r"hivemq-(?:enterprise-)?bridge-extension(?![\"' ]*\n(?: +\w.*\n){0,3} +enabled: false)"
        r"|/api/v1/management/bridges\b",
    ),
)

"""Recognises RabbitMQ links in input that has no reader."""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    ALL,
    DESCRIBE,
    EXCLUDE,
    KEY,
    KIND,
    MANIFESTS,
    NEXT,
    PACKAGED,
    RENDER,
    LinkSignature,
)

_EXPORT = "export the result with `rabbitmqctl export_definitions` where momlint can check it" + EXCLUDE
_HTTP_WRITE = r"(?i)\b(?:-?X)?(?:put|post)\b"

SIGNATURES = (
    LinkSignature(
        "the RabbitMQ federation or shovel command",
        _EXPORT,
        PACKAGED,
        (b"federation", b"shovel"),
        r"\bset_parameter\b(?s:.{0,200}?)\b(?:federation-upstream|shovel)\b|\bset_policy\b(?s:.{0,300}?)federation-upstream"
        rf"""|\bcomponent[= ]["']?(?:federation-upstream|shovel)|\b(?:shovels|federation){NEXT}declare_\w+""",
        is_command=True,
    ),
    LinkSignature(
        what="the RabbitMQ federation or shovel request",
        help=_EXPORT,
        kinds=PACKAGED,
        keywords=(b"parameters/",),
        pattern=r"parameters/(?:federation-upstream|shovel)",
        context=_HTTP_WRITE,
        is_command=True,
    ),
    LinkSignature(
        what="the RabbitMQ operator resource",
        help=_EXPORT,
        kinds=MANIFESTS,
        keywords=(b"rabbitmq.com/v",),
        pattern=rf"{KIND}(?:Federation|Shovel|Binding)\b|\b(?:dead-letter|alternate)-exchange{KEY}",
        context=r"""apiVersion"? *: *["']?rabbitmq\.com/v""",
    ),
    LinkSignature(
        "the RabbitMQ routing resource",
        _EXPORT,
        MANIFESTS,
        (b"rabbitmq_",),
        r"""\bresource +"?rabbitmq_(?:federation_upstream|shovel|binding)\b"""
        r"""|"rabbitmq_(?:federation_upstream|shovel)" *:[\s\[]*\{"""
        r"|\brabbitmq_binding:",
    ),
    LinkSignature(
        "the RabbitMQ federation or shovel definition",
        _EXPORT,
        PACKAGED,
        (b"federation-upstream", b"shovel", b"src-uri"),
        rf"""\bcomponent{KEY} *\\?["']?federation-upstream|\bcomponent\\?"{KEY} *\\?"shovel\\?"|"""
        rf"""\b(?:src-uri|federation-upstream(?:-set)?){KEY}"""
        r"|\brabbitmq_parameter:(?s:.{0,300}?)shovel",
    ),
    LinkSignature(
        "the static RabbitMQ shovel",
        RENDER,
        ALL,
        (b"shovels",),
        r"\{\s*shovels\s*,\s*\[\s*[{<]",
    ),
    LinkSignature(
        what="the RabbitMQ 2.x federation",
        help=DESCRIBE,
        kinds=ALL,
        keywords=(b"upstream_sets",),
        pattern=r"\{\s*upstream_sets\s*,\s*\[\s*[{<]",
        context="rabbitmq_federation",
        has_reader=False,
    ),
    LinkSignature(
        what="the application's shovel or federation settings",
        help=_EXPORT,
        kinds=("config",),
        keywords=(b"shovel&amqp", b"federation&amqp"),
        pattern=r"(?i)^[\w.-]{0,80}(?:shovel|federation)[\w.-]{0,80}ur[il] *=.{0,80}amqps?://",
        context=r"(?i)rabbit",
    ),
    LinkSignature(
        what="the RabbitMQ definitions",
        help=_EXPORT,
        kinds=("yaml", "template"),
        keywords=(b"definition",),
        pattern=r"""^ +"?(?:load_)?definitions?\.json"? *:\s""",
        context=r"(?i)rabbit",
        is_fallback=True,
    ),
)

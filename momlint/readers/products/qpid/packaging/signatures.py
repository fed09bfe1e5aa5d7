"""Recognises the links of AMQP routers in input that has no reader."""

from __future__ import annotations

from momlint.readers.formats.packaging import DESCRIBE, LAUNCHERS, PACKAGED, RENDER, LinkSignature

SIGNATURES = (
    LinkSignature(
        "the Qpid Dispatch or Skupper router config",
        RENDER,
        (*LAUNCHERS, "config"),
        (b"connector&inter-router", b"connector&role&edge"),
        r"""\bconnector(?:\\?["'],)? *\{[\s\S]{0,400}?\brole\\?["']?: *\\?["']?(?:inter-router|edge)""",
    ),
    LinkSignature(
        "the router or broker link command",
        DESCRIBE,
        PACKAGED,
        (b"skupper", b"qpid-route", b"qdmanage", b"skmanage"),
        r"\bskupper +(?:link +create|token +redeem)\b|\bqpid-route\b.{0,100}\badd\b"
        r"|\b(?:qd|sk)manage\b.{0,200}\b(?:create|CREATE)\b.{0,200}\b(?:connector|listener)\b",
        is_command=True,
    ),
)

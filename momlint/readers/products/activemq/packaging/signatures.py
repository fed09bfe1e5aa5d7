"""Recognises ActiveMQ networks in input that has no reader."""

from __future__ import annotations

from momlint.readers.formats.packaging import ALL, MANIFESTS, RENDER, LinkSignature

SIGNATURES = (
    LinkSignature(
        "the ActiveMQ network connector",
        RENDER,
        ALL,
        (b"networkconnector",),
        r"(?:<|&lt;|\\u003c)(?:\w+:)?networkConnector\s",
    ),
    LinkSignature(
        "the broker config",
        RENDER,
        MANIFESTS,
        (b"amazonmq", b"aws_mq_"),
        r'''AWS::AmazonMQ::Configuration\b|\bresource +"aws_mq_configuration"''',
        is_fallback=True,
    ),
)

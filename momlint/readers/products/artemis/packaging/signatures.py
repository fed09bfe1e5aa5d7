"""Recognises Artemis links in input that has no reader."""

from __future__ import annotations

from momlint.readers.formats.packaging import ALL, EXCLUDE, LAUNCHERS, RENDER, LinkSignature

SIGNATURES = (
    LinkSignature(
        what="the Artemis broker connection",
        help=RENDER,
        kinds=ALL,
        keywords=(b"<cluster-connection", b"<amqp-connection", b"<federation", b"<bridge"),
        pattern=r"<(?:cluster-connection|amqp-connection|federation|bridge)\s[^<>]{0,300}\bname=",
        context=r"connector|discovery-group|amqp-connection",
    ),
    LinkSignature(
        "the Artemis broker properties",
        "describe the same connections in `broker.properties`" + EXCLUDE,
        ALL,
        (b"amqpconnections.", b"configurations."),
        r"(?<!-Dbrokerconfig\.)"
        r"""\b(?:AMQPConnections|(?:bridge|federation|cluster)Configurations)\.[\w"\\${}-]+\.\S{1,300} *[=:]""",
    ),
    LinkSignature(
        "the Artemis broker properties",
        "describe the same connections in `broker.properties`" + EXCLUDE,
        LAUNCHERS,
        (b"-dbrokerconfig.",),
        r"-Dbrokerconfig\.(?:AMQPConnections|(?:bridge|federation|cluster)Configurations)\.",
    ),
    LinkSignature(
        what="the Artemis cluster set-up",
        help=RENDER,
        kinds=LAUNCHERS,
        keywords=(b"--clustered", b"--static"),
        pattern=r"--(?:clustered|static-?[cC]luster)\b",
        context=r"(?i)artemis|amq",
        is_command=True,
    ),
)

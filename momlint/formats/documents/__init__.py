"""Recognises documents, such as a README, with commands that link RabbitMQ brokers."""

from __future__ import annotations

import re

SUFFIXES = (".md", ".txt", ".rst", ".adoc", "readme")
LINK_COMMAND = (
    r"\b(?:rabbitmq(?:ctl|admin)|curl)\b(?:\\\r?\n|.){0,600}?"
    r"(?:set_parameter\b(?:\\\r?\n|.){0,100}?\s|component=|/api/parameters/)[\"']?(?:federation-upstream|shovel)\b"
    r"|/api/parameters/(?:federation-upstream|shovel)/|\brabbitmqadmin\b.{0,300}?\b(?:shovels|federation) declare_"
)


def detect(_name: str, data: bytes) -> bool:
    """Return whether a document has a command that declares a shovel or a federation upstream."""
    has_uri = b"amqp://" in data or b"amqps://" in data
    return has_uri and re.search(LINK_COMMAND.encode(), data) is not None

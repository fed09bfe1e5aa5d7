"""Expands a SAM template with AWS's own translator."""

import json
import socket

import pytest


@pytest.fixture
def translate(monkeypatch):
    """Return the translator, without a network."""
    monkeypatch.setenv("AWS_DEFAULT_REGION", "eu-west-2")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setattr(socket.socket, "connect", lambda *_: pytest.fail("the translator opened a connection"))
    from samtranslator.parser.parser import Parser
    from samtranslator.translator.translator import Translator

    return lambda template: Translator({}, Parser()).translate(json.loads(json.dumps(template)), {})

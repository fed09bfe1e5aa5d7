"""Tests ``why`` and ``trace`` for the clients of a broker that does not start."""

import json

import pytest

from tests.support.repositories import run, write

COMPOSE = """\
services:
  bus: {image: "nats:2.10", command: -c /n.conf, volumes: ["./bus.conf:/n.conf"]}
  shop: {image: example/shop, environment: {NATS_URL: "nats://bus:4222", NATS_PUBLISH_SUBJECT: orders}}
  billing: {image: example/billing, environment: {NATS_URL: "nats://bus:4222", NATS_SUBSCRIBE_SUBJECT: orders}}
"""


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("command", ["why", "trace"])
@pytest.mark.parametrize(("source", "target"), [("shop", "billing"), ("bus", "billing"), ("shop", "bus")])
def test_nothing_arrives(command, source, target):
    for gateway, arrives in (("east", True), ("west", False)):
        settings = f"cluster {{ name: east, port: 6222 }}\ngateway {{ name: {gateway}, port: 7222 }}\n"
        write({"compose.yaml": COMPOSE, "bus.conf": settings})
        code, output = run(command, ".", "--from", source, "--to", target, "--topic", "orders", "--format", "json")
        assert (code, json.loads(output)["arrives"]) == (0 if arrives else 1, arrives)

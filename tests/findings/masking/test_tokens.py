"""Test that webhook keys and the tokens of the `nats` command appear in no output and not in the cache."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.report import FORMATS

TOKEN = "4f9c1e7ab2d84c60"
_TOPIC = 'resource "aws_sns_topic" "alerts" {\n  name = "alerts"\n}\n'
_SUBSCRIPTION = """resource "aws_sns_topic_subscription" "pager" {
  topic_arn     = aws_sns_topic.alerts.arn
  protocol      = "https"
  filter_policy = jsonencode({ level = [{ numeric = [">", 5, "<", 2] }] })
  %s
}
"""
_TEMPLATE = """Parameters: {Pager: {Type: String, Default: "https://pager.example/v1/TOKEN"}}
Resources: {Alerts: {Type: "AWS::SNS::Topic", Properties: {Subscription: [{Protocol: https, Endpoint: !Ref Pager}]}}}
"""
_NATS = "jetstream {}\nauthorization { token: secret }\n"
_STREAM = "stream add COPY --mirror MISSING --defaults --storage file"
_COMPOSE = """services:
  hub: {image: nats, command: [-c, /nats.conf], volumes: ["./nats.conf:/nats.conf"]}
  setup: {image: natsio/nats-box, %s}
"""
FILES = {
    "literal": {"main.tf": _TOPIC + _SUBSCRIPTION % 'endpoint = "https://pager.example/v1/TOKEN/enqueue"'},
    "query": {"main.tf": _TOPIC + _SUBSCRIPTION % 'endpoint = format("%s?k=%s", "https://pager.example", "TOKEN")'},
    "for-each": {
        "main.tf": _TOPIC + _SUBSCRIPTION % 'for_each = toset(["https://pager.example/TOKEN"])\n  endpoint = each.key'
    },
    "parameter": {"template.yaml": _TEMPLATE},
    "nats-user": {
        "nats.conf": _NATS,
        "compose.yaml": _COMPOSE % f'command: "nats -s hub:4222 --user TOKEN {_STREAM}"',
    },
    "nats-server": {"nats.conf": _NATS, "compose.yaml": _COMPOSE % f'command: "nats -s TOKEN@hub:4222 {_STREAM}"'},
    "nats-variable": {
        "nats.conf": _NATS,
        "compose.yaml": _COMPOSE % f'environment: {{NATS_USER: TOKEN}}, command: "nats -s hub:4222 {_STREAM}"',
    },
    "nats-script": {
        "setup.sh": f'#!/bin/sh\nT=TOKEN\nnats --user "$T" {_STREAM}\nnats --user "$T" stream add A --zzz\n'
    },
    "nats-context": {"setup.sh": f"#!/bin/sh\nnats context add prod -s hub --user TOKEN --select; nats {_STREAM}\n"},
}


@pytest.mark.slow
@pytest.mark.parametrize("case", FILES)
@pytest.mark.sample(3)
def test_a_token_is_in_no_output_and_not_in_the_cache(case, tmp_path, monkeypatch, capsys):
    repository, cache = tmp_path / "repository", tmp_path / "cache"
    repository.mkdir()
    monkeypatch.chdir(repository)
    monkeypatch.delenv("MOMLINT_NO_CACHE", raising=False)
    for name, text in FILES[case].items():
        Path(name).write_text(text.replace("TOKEN", TOKEN), encoding="utf-8")
    main(["check", ".", "--format", "json", "--no-cache"])
    assert json.loads(capsys.readouterr().out)["summary"]["brokers"]
    commands = [["check", ".", "--format", name, "--cache-dir", str(cache)] for name in FORMATS]
    commands += [["inspect", "."], ["inspect", ".", "--format", "json"], ["view", "."], ["import", "."]]
    commands += [["trace", ".", "--from", "topic/alerts"], ["init", "--requirements"], ["baseline", "write", "."]]
    for command in commands:
        main(command)
        assert TOKEN not in "".join(capsys.readouterr()), command
    for file in tmp_path.rglob("*"):
        if file.is_file() and file.name not in FILES[case]:
            assert TOKEN.encode() not in file.read_bytes(), file

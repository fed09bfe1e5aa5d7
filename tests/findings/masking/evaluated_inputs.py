"""Inputs whose credentials only evaluation reveals."""

from __future__ import annotations

import json

from tests.readers.formats.kubernetes.manifests import broker, dump, service, workload

FIRST, SECOND = "Plum4", "Kiwi9"
PASSWORD = FIRST + SECOND


def shovel(target: str) -> str:
    ends = {"src-uri": "amqp://", "src-exchange": "amq.topic", "src-exchange-key": "#", "dest-exchange": "amq.topic"}
    return json.dumps({"value": ends | {"dest-uri": f"amqp://{target}"}})


def script(login: str, arguments: str = "", before: str = "") -> dict[str, str]:
    define = f'put() {{ {before} curl {login} -X PUT "http://$1:15672/api/parameters/shovel/%2F/s" -d "$2"; }}'
    calls = [f"put {host} '{shovel(peer)}' {arguments}" for host, peer in (("north", "south"), ("south", "north"))]
    return {"setup.sh": "\n".join(["#!/bin/bash", define, *calls, ""])}


def terraform(password: str, local: str = '""') -> dict[str, str]:
    blocks = [
        f'provider "rabbitmq" {{\n alias = "{host}"\n endpoint = "http://{host}:15672"\n}}\n'
        f'resource "rabbitmq_shovel" "{host}" {{\n provider = rabbitmq.{host}\n name = "s"\n vhost = "/"\n info {{\n'
        ' source_uri = "amqp://"\n source_exchange = "amq.topic"\n source_exchange_key = "#"\n'
        f' destination_uri = format("amqp://%s:%s@{peer}", "app", {password})\n'
        ' destination_exchange = "amq.topic"\n }\n}\n'
        for host, peer in (("north", "south"), ("south", "north"))
    ]
    return {"main.tf": "".join(blocks) + f"locals {{\n word = {local}\n}}\n"}


def kubernetes(setting: str, other: str = "a: b") -> dict[str, str]:
    config = f'"listener 1883\\nconnection c\\naddress south\\nremote_username u\\n{setting}\\ntopic t/# out\\n"'
    secret = (
        f"apiVersion: v1\nkind: Secret\nmetadata: {{name: north}}\nstringData: {{{other}, mosquitto.conf: {config}}}\n"
    )
    pods = workload("north", volume={"secret": {"secretName": "north"}})
    return {"north.yaml": secret, "rest.yaml": dump(pods, service("north"), *broker("south", "north"))}


def generated() -> dict[str, str]:
    config = "mosquitto.conf=listener 1883\nconnection c\naddress south\ntopic t/# out\n"
    generator = {"name": "north", "literals": [f"code={PASSWORD}", config]}
    overlay = json.dumps({"resources": ["rest.yaml"], "secretGenerator": [generator]})
    return {"kustomization.yaml": overlay, "rest.yaml": kubernetes("")["rest.yaml"]}


INPUTS = {
    "generator": generated(),
    "argument": script('-u "app:$3"', PASSWORD),
    "two arguments": script('--user "app:$3$4"', f"{FIRST} '{SECOND}'"),
    "local variable": script('-su"$login"', f"app:{PASSWORD}", 'local login="$3";'),
    "format": terraform(f'"{PASSWORD}"'),
    "join": terraform(f'join("", ["{FIRST}", "{SECOND}"])'),
    "urlencode": terraform(f'urlencode("{FIRST}/{SECOND}")'),
    "replace": terraform(f'replace("{FIRST}-{SECOND}", "-", local.word)'),
    "folded": kubernetes(f"remote_password\n  {PASSWORD}"),
    "folded inside": kubernetes(f"remote_password {FIRST}\\\n  {SECOND}"),
    "escaped": kubernetes(f"remote_pa\\x73sword {PASSWORD}"),
    "other key": kubernetes("qos 1", f"phrase: '{FIRST} {SECOND}'"),
}

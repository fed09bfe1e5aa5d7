"""Deploys two RabbitMQ nodes with a shovel, and reads the state of that link."""

import json

import yaml

from tests.readers.checks.hops.chains import standings
from tests.support.repositories import check, write

LOAD = "load_definitions = /etc/rabbitmq/definitions.json\n"
USER = {"name": "k7user", "password": "k7right", "tags": []}
URI = "amqp://k7user:k7right@hub"
SHOVEL_PLUGIN = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_shovel"}


def definitions(users=(USER,), **sections):
    rights = {"vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}
    permissions = [{"user": user["name"], **rights} for user in users]
    return json.dumps({"vhosts": [{"name": "/"}], "users": users, "permissions": permissions} | sections, indent=1)


def shovel(uri):
    ends = {"src-uri": "amqp://", "src-exchange": "amq.topic", "src-exchange-key": "#"}
    return {**ends, "dest-uri": uri, "dest-exchange": "amq.topic"}


def node(name, files, **settings):
    write({f"{name}/{file}": text for file, text in files.items()})
    volumes = [f"./{name}/{file}:/etc/rabbitmq/{file}" for file in files]
    return {"image": "rabbitmq:4.2", "volumes": volumes, **settings}


def deploy(uri=URI, settings=LOAD, users=(USER,), *, hub=(), edge=(), **sections):
    """Write a project in which `edge` shovels to `hub`. The hub has no definitions unless `settings` load them."""
    files = {"rabbitmq.conf": settings} | (
        {"definitions.json": definitions(users, **sections)} if "load_definitions" in settings else {}
    )
    parameter = {"vhost": "/", "component": "shovel", "name": "up", "value": shovel(uri)}
    own = {"rabbitmq.conf": LOAD, "definitions.json": definitions(parameters=[parameter])}
    services = {"hub": node("hub", files, **dict(hub)), "edge": node("edge", own, environment=SHOVEL_PLUGIN)}
    services["edge"].update(edge)
    write({"compose.yaml": yaml.safe_dump({"services": services})})


def reasons():
    report = check()
    assert not report.failures
    return [finding.reason for finding in report.findings if finding.severity != "note"]


def standing(condition):
    return standings("edge", "hub")[condition]


def queues(**arguments):
    named = {f"x-{name.replace('_', '-')}": value for name, value in arguments.items()}
    return {"queues": [{"vhost": "/", "name": "q", "durable": True, "arguments": named}]}


def parameters(component, value):
    return {"parameters": [{"vhost": "/", "component": component, "name": "p", "value": value}]}
